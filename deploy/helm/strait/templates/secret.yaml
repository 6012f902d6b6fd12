{{- /* A Secret, since a configuration may hold passwords. */ -}}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "strait.fullname" . | quote }}
  labels: {{- include "strait.labels" . | nindent 4 }}
stringData:
  {{ include "strait.configFile" . }}: {{ required "config is missing: --set-file config=strait.toml" .Values.config | quote }}

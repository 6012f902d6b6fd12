{{- if .Values.dashboards.enabled }}
{{- range $path, $dashboard := .Files.Glob "dashboards/*.json" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ printf "%s-%s" (include "strait.fullname" $) (base $path | trimSuffix ".json") | quote }}
  labels:
    {{- include "strait.labels" $ | nindent 4 }}
    {{- with $.Values.dashboards.labels }}{{ toYaml . | nindent 4 }}{{ end }}
data:
  {{ base $path }}: {{ $dashboard | toString | quote }}
{{- end }}
{{- end }}

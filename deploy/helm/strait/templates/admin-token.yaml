{{- /* All daemons share one token, so that it works whichever pod answers. An upgrade keeps it. */ -}}
{{- $name := include "strait.adminTokenSecret" . }}
{{- $existing := (lookup "v1" "Secret" .Release.Namespace $name).data | default dict }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name | quote }}
  labels: {{- include "strait.labels" . | nindent 4 }}
data:
  token: {{ $existing.token | default (randAlphaNum 43 | b64enc) | quote }}
  # A command in the pod sends the token only to this address.
  token.address: {{ b64enc "0.0.0.0:8080" | quote }}

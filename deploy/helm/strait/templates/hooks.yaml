{{- with (.Values.hooks).scripts }}
{{- /* This is a Secret, because a script may hold passwords. */}}
apiVersion: v1
kind: Secret
metadata:
  name: {{ printf "%s-hooks" (include "strait.fullname" $) | quote }}
  labels: {{- include "strait.labels" $ | nindent 4 }}
data:
  {{- range $name, $script := . }}
  {{ $name | quote }}: {{ $script | b64enc | quote }}
  {{- end }}
{{- end }}

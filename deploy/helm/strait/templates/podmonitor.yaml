{{- if .Values.podMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "strait.fullname" . | quote }}
  labels:
    {{- include "strait.labels" . | nindent 4 }}
    {{- with .Values.podMonitor.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels: {{- include "strait.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - {{ include "strait.metricsEndpoint" (dict "values" .Values "job" "strait") | indent 6 | trim }}
{{- end }}

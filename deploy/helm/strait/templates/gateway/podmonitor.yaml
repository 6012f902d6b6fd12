{{- if and (.Values.gateway).enabled .Values.podMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "strait.gateway.fullname" . | quote }}
  labels:
    {{- include "strait.gateway.labels" . | nindent 4 }}
    {{- with .Values.podMonitor.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels: {{- include "strait.gateway.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - {{ include "strait.metricsEndpoint" (dict "values" .Values "job" "strait-gateway") | indent 6 | trim }}
{{- end }}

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
    - port: http
      interval: {{ .Values.podMonitor.interval }}
      scheme: {{ .Values.podMonitor.scheme | default (.Values.https | ternary "https" "http") }}
      {{- with .Values.podMonitor.tokenSecret }}
      authorization:
        credentials: {{- toYaml . | nindent 10 }}
      {{- end }}
      {{- with .Values.podMonitor.tlsConfig }}
      tlsConfig: {{- toYaml . | nindent 8 }}
      {{- end }}
      relabelings:
        # The rules expect this name.
        - { targetLabel: job, replacement: strait }
{{- end }}

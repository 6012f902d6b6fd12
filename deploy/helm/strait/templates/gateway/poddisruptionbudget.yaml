{{- if (.Values.gateway).enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "strait.gateway.fullname" . | quote }}
  labels: {{- include "strait.gateway.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  # A pod that is not ready gets no new clients, so it must not keep a node from being drained.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "strait.gateway.selector" . | nindent 6 }}
{{- end }}

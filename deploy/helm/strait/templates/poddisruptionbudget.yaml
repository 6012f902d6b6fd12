{{- if gt (int .Values.replicas) 1 }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "strait.fullname" . | quote }}
  labels: {{- include "strait.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  # While a cluster is away no pod is ready, and nodes must be drained all the same.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "strait.selector" . | nindent 6 }}
{{- end }}

{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "strait.fullname" . | quote }}
  labels: {{- include "strait.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "strait.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  {{- /* A rule without `from` would let everybody in. */}}
  {{- with .Values.networkPolicy.from }}
  ingress:
    - ports:
        - port: http
      from: {{- toYaml . | nindent 8 }}
  {{- end }}
{{- end }}

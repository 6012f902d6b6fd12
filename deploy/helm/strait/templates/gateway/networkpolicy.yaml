{{- if and (.Values.gateway).enabled .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "strait.gateway.fullname" . | quote }}
  labels: {{- include "strait.gateway.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "strait.gateway.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  {{- /* A rule without `from` would let everybody in. */}}
  ingress:
    {{- with .Values.networkPolicy.from }}
    - ports:
        - port: http
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
    {{- with .Values.gateway.clientsFrom }}
    - ports:
        {{- range include "strait.gateway.ports" $ | fromYamlArray }}
        - port: {{ .port }}
        {{- end }}
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
{{- end }}

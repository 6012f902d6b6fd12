{{- if (.Values.gateway).enabled }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "strait.gateway.fullname" . | quote }}
  labels: {{- include "strait.gateway.labels" . | nindent 4 }}
  {{- with .Values.gateway.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.gateway.service.type }}
  {{- with .Values.gateway.service.externalTrafficPolicy }}
  externalTrafficPolicy: {{ . }}
  {{- end }}
  {{- with .Values.gateway.service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{- toYaml . | nindent 4 }}
  {{- end }}
  selector: {{- include "strait.gateway.selector" . | nindent 4 }}
  # The HTTP port is left out, so that a load balancer does not publish it.
  ports:
    {{- range include "strait.gateway.ports" . | fromYamlArray }}
    - { name: {{ .name }}, port: {{ .port }}, targetPort: {{ .name }} }
    {{- end }}
{{- end }}

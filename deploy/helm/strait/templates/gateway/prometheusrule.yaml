{{- if and (.Values.gateway).enabled .Values.prometheusRule.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "strait.gateway.fullname" . | quote }}
  labels:
    {{- include "strait.gateway.labels" . | nindent 4 }}
    {{- with .Values.prometheusRule.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec: {{- .Files.Get "rules/strait-gateway.yml" | nindent 2 }}
    - name: strait-gateway-pods
      rules:
        # A pod that cannot be scheduled has no address, and so Prometheus has no target that could be down.
        - alert: StraitGatewayPodMissing
          expr: (count(up{job="strait-gateway", namespace={{ .Release.Namespace | quote }}, pod=~"{{ printf "%s-" (include "strait.gateway.fullname" .) | trunc 58 }}.+"}) or vector(0)) < {{ int .Values.gateway.replicas }}
          for: 10m
          labels:
            severity: warning
          annotations:
            summary: A pod of {{ include "strait.gateway.fullname" . }} does not run
            description: Run `kubectl describe` on the Deployment and its pending pods to see why.
{{- end }}

{{- define "strait.gateway.fullname" -}}
{{ include "strait.fullname" . }}-gateway
{{- end -}}

{{/* The name differs from the daemons', because their Service, PodMonitor and policies would otherwise select gateways too. */}}
{{- define "strait.gateway.selector" -}}
app.kubernetes.io/name: {{ printf "%s-gateway" (include "strait.name" .) | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "strait.gateway.labels" -}}
{{ include "strait.gateway.selector" . }}
{{ include "strait.releaseLabels" . }}
{{- end -}}

{{- define "strait.gateway.host" -}}
{{- .Values.gateway.advertisedHost | default (printf "%s.%s.svc" (include "strait.gateway.fullname" .) .Release.Namespace) -}}
{{- end -}}

{{/* The name and the number of each port for clients, as a YAML list. */}}
{{- define "strait.gateway.ports" -}}
{{- $gateway := .Values.gateway }}
{{- $ports := list (dict "name" "kafka" "port" (int $gateway.port)) }}
{{- if not (contains "{id}" (include "strait.gateway.host" .)) }}
{{- range splitList "," (toString $gateway.brokerIds) }}
{{- $ends := splitList "-" . }}
{{- if gt (atoi (first $ends)) (atoi (last $ends)) }}
{{- fail (printf "gateway.brokerIds has the range %s, which ends before it begins" .) }}
{{- end }}
{{- range untilStep (atoi (first $ends)) (int (add1 (atoi (last $ends)))) 1 }}
{{- $ports = append $ports (dict "name" (printf "broker-%d" .) "port" (add $gateway.port 1 .)) }}
{{- end }}
{{- end }}
{{- end }}
{{- range $ports }}
{{- if or (eq (int .port) 8080) (gt (int .port) 65535) }}
{{- fail (printf "gateway.port and gateway.brokerIds need port %d, but 8080 serves HTTP and 65535 is the last port" .port) }}
{{- end }}
{{- end }}
{{- uniq $ports | toYaml }}
{{- end -}}

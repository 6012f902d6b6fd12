{{- define "strait.name" -}}
{{- .Values.nameOverride | default .Chart.Name | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{/* The release's name, with the chart's unless it is in it. 52 letters: a pod's name gets a number, and a label takes 63. */}}
{{- define "strait.fullname" -}}
{{- $name := include "strait.name" . -}}
{{- $full := contains $name .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name $name) -}}
{{- .Values.fullnameOverride | default $full | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{- define "strait.selector" -}}
app.kubernetes.io/name: {{ include "strait.name" . | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "strait.labels" -}}
{{ include "strait.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end -}}

{{/*
Parentheses, as in `(.Values.hooks).urls`, allow a section to be missing. That happens when `helm upgrade --reuse-values`
takes the values of a chart that did not have the section.
*/}}

{{/* The result is empty for the namespace's default account. */}}
{{- define "strait.serviceAccountName" -}}
{{- if (.Values.serviceAccount).name -}}
{{- .Values.serviceAccount.name -}}
{{- else if (.Values.serviceAccount).create -}}
{{- include "strait.fullname" . -}}
{{- end -}}
{{- end -}}

{{- define "strait.configFile" -}}
{{- get (dict "yaml" "strait.yaml" "mm2" "mm2.properties") (toString .Values.configFormat) | default "strait.toml" -}}
{{- end -}}

{{/* Kubernetes replaces $(NAME) and $$ in a container's arguments. With each $ doubled, the argument arrives unchanged. */}}
{{- define "strait.literalArgument" -}}
{{- replace "$" "$$" . | quote -}}
{{- end -}}

{{- define "strait.arguments" -}}
- replicate
- {{ eq (toString .Values.configFormat) "mm2" | ternary "--mm2" "--config" }}
- /etc/strait/config/{{ include "strait.configFile" . }}
{{- range $name, $_ := (.Values.hooks).scripts }}
- {{ include "strait.literalArgument" (print "--hook-command=/etc/strait/hooks/" $name) }}
{{- end }}
{{- range (.Values.hooks).urls }}
- {{ include "strait.literalArgument" (print "--hook-url=" .) }}
{{- end }}
{{- range $index, $_ := (.Values.hooks).urlSecrets }}
- --hook-url=$(HOOK_URL_{{ $index }})
{{- end }}
{{- range .Values.extraArgs }}
- {{ include "strait.literalArgument" . }}
{{- end }}
{{- end -}}

{{- define "strait.probe" -}}
{{- if .values.tcpProbes -}}
tcpSocket: { port: http }
{{- else -}}
httpGet: { path: {{ .path }}, port: http, scheme: {{ .values.https | ternary "HTTPS" "HTTP" }} }
{{- end -}}
{{- end -}}

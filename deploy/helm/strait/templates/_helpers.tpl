{{- define "strait.name" -}}
{{- .Values.nameOverride | default .Chart.Name | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{/* The release's name, with the chart's unless it is in it. 52 letters: a pod's name gets a number, and a label takes 63. */}}
{{- define "strait.fullname" -}}
{{- $name := include "strait.name" . -}}
{{- $full := contains $name .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name $name) -}}
{{- .Values.fullnameOverride | default $full | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{- define "strait.adminTokenSecret" -}}
{{ include "strait.fullname" . }}-admin-token
{{- end -}}

{{- define "strait.selector" -}}
app.kubernetes.io/name: {{ include "strait.name" . | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "strait.labels" -}}
{{ include "strait.selector" . }}
{{ include "strait.releaseLabels" . }}
{{- end -}}

{{- define "strait.releaseLabels" -}}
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

{{/* The following parts are the same for daemons and gateways. `own` is the section of the values that has the pod's settings. */}}

{{- define "strait.podMetadata" -}}
labels:
  {{- .labels | nindent 2 }}
  {{- $labels := deepCopy (.own.podLabels | default dict) }}
  {{- /* AKS ignores the service account's identity unless the pod has this label. */}}
  {{- if hasKey ((.values.serviceAccount).annotations | default dict) "azure.workload.identity/client-id" }}
  {{- $labels = merge $labels (dict "azure.workload.identity/use" "true") }}
  {{- end }}
  {{- with $labels }}{{ toYaml . | nindent 2 }}{{ end }}
annotations:
  checksum/config: {{ .values.config | sha256sum }}
  {{- with .own.podAnnotations }}{{ toYaml . | nindent 2 }}{{ end }}
{{- end -}}

{{- define "strait.podIdentity" -}}
# Strait does not call the Kubernetes API. EKS and AKS mount their own tokens for the cloud's login.
automountServiceAccountToken: false
{{- with include "strait.serviceAccountName" . }}
serviceAccountName: {{ . | quote }}
{{- end }}
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
securityContext:
  runAsNonRoot: true
  runAsUser: 65534
  runAsGroup: 65534
  seccompProfile: { type: RuntimeDefault }
{{- end -}}

{{- define "strait.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
# Live whether or not clusters answer: a restart does not bring them back.
livenessProbe:
  {{- include "strait.probe" (dict "values" .Values "path" "/livez") | nindent 2 }}
  periodSeconds: 10
  timeoutSeconds: 5
readinessProbe:
  {{- include "strait.probe" (dict "values" .Values "path" "/readyz") | nindent 2 }}
  periodSeconds: 5
  timeoutSeconds: 5
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end -}}

{{- define "strait.placement" -}}
topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {{- .selector | nindent 8 }}
{{- with .own.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .own.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .own.affinity }}
affinity: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{- define "strait.metricsEndpoint" -}}
port: http
interval: {{ .values.podMonitor.interval }}
scheme: {{ .values.podMonitor.scheme | default (.values.https | ternary "https" "http") }}
{{- with .values.podMonitor.tokenSecret }}
authorization:
  credentials: {{- toYaml . | nindent 4 }}
{{- end }}
{{- with .values.podMonitor.tlsConfig }}
tlsConfig: {{- toYaml . | nindent 2 }}
{{- end }}
relabelings:
  # The rules expect this name.
  - { targetLabel: job, replacement: {{ .job }} }
{{- end -}}

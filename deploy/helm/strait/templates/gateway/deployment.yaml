{{- if (.Values.gateway).enabled }}
{{- if eq (toString .Values.configFormat) "mm2" }}
{{- fail "gateway.enabled needs the configFormat toml or yaml; `strait config import` converts MirrorMaker 2's file" }}
{{- end }}
{{- $gateway := .Values.gateway }}
{{- $selector := include "strait.gateway.selector" . }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "strait.gateway.fullname" . | quote }}
  labels: {{- include "strait.gateway.labels" . | nindent 4 }}
spec:
  replicas: {{ $gateway.replicas }}
  # An old pod stops only when a new one serves.
  strategy:
    rollingUpdate: { maxUnavailable: 0, maxSurge: 1 }
  selector:
    matchLabels: {{- $selector | nindent 6 }}
  template:
    metadata:
      {{- include "strait.podMetadata" (dict "values" .Values "own" $gateway "labels" (include "strait.gateway.labels" .)) | nindent 6 }}
    spec:
      {{- include "strait.podIdentity" . | nindent 6 }}
      # After the delay, the gateway closes its connections within 5 s. The rest is for requests in flight.
      terminationGracePeriodSeconds: {{ add $gateway.shutdownDelaySeconds 15 }}
      containers:
        - name: gateway
          {{- include "strait.container" . | nindent 10 }}
          args:
            - gateway
            - --config
            - /etc/strait/config/{{ include "strait.configFile" . }}
            {{- range $gateway.extraArgs }}
            - {{ include "strait.literalArgument" . }}
            {{- end }}
          env:
            - name: STRAIT_GATEWAY__LISTEN
              value: "0.0.0.0:{{ int $gateway.port }}"
            - name: STRAIT_GATEWAY__ADVERTISED_HOST
              value: {{ include "strait.gateway.host" . | quote }}
            {{- if not (contains "{id}" (include "strait.gateway.host" .)) }}
            - name: STRAIT_GATEWAY__BROKER_IDS
              value: {{ $gateway.brokerIds | quote }}
            {{- end }}
            - name: STRAIT_GATEWAY__HTTP_LISTEN
              value: "0.0.0.0:8080"
            - name: STRAIT_GATEWAY__SHUTDOWN_DELAY_MS
              value: {{ mul $gateway.shutdownDelaySeconds 1000 | quote }}
            {{- with .Values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - { name: http, containerPort: 8080 }
            {{- range include "strait.gateway.ports" . | fromYamlArray }}
            - { name: {{ .name }}, containerPort: {{ .port }} }
            {{- end }}
          {{- with $gateway.resources }}
          resources: {{- toYaml . | nindent 12 }}
          {{- end }}
          volumeMounts:
            - { name: config, mountPath: /etc/strait/config, readOnly: true }
            {{- range $index, $name := .Values.secretFiles }}
            - { name: secret-{{ $index }}, mountPath: "/etc/strait/secrets/{{ $name }}", readOnly: true }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - name: config
          secret: { secretName: {{ include "strait.fullname" . | quote }} }
        {{- range $index, $name := .Values.secretFiles }}
        - name: secret-{{ $index }}
          secret: { secretName: {{ $name | quote }} }
        {{- end }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- include "strait.placement" (dict "own" $gateway "selector" $selector) | nindent 6 }}
{{- end }}

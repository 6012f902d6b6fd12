{{- /* A StatefulSet without volumes: the names of its pods are the workers' stable names. */ -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "strait.fullname" . | quote }}
  labels: {{- include "strait.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ include "strait.fullname" . | quote }}
  # No pod waits for another one to be ready, which it is not while a cluster is away.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "strait.selector" . | nindent 6 }}
  template:
    metadata:
      {{- include "strait.podMetadata" (dict "values" .Values "own" .Values "labels" (include "strait.labels" .)) | nindent 6 }}
    spec:
      {{- include "strait.podIdentity" . | nindent 6 }}
      # The daemon stops within 5 s.
      terminationGracePeriodSeconds: 10
      containers:
        - name: strait
          {{- include "strait.container" . | nindent 10 }}
          args: {{- include "strait.arguments" . | nindent 12 }}
          env:
            - name: STRAIT_INSTANCE_ID
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: STRAIT_HTTP__LISTEN
              value: "0.0.0.0:8080"
            - name: STRAIT_HTTP__ADMIN_TOKEN_FILE
              value: /run/strait/token
            - name: STRAIT_CACHE_DIR
              value: /var/cache/strait
            {{- range $index, $secret := (.Values.hooks).urlSecrets }}
            - name: HOOK_URL_{{ $index }}
              valueFrom: { secretKeyRef: {{ toJson $secret }} }
            {{- end }}
            {{- with .Values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - { name: http, containerPort: 8080 }
          {{- with .Values.resources }}
          resources: {{- toYaml . | nindent 12 }}
          {{- end }}
          volumeMounts:
            - { name: config, mountPath: /etc/strait/config, readOnly: true }
            - { name: admin-token, mountPath: /run/strait, readOnly: true }
            - { name: cache, mountPath: /var/cache/strait }
            {{- range $index, $name := .Values.secretFiles }}
            - { name: secret-{{ $index }}, mountPath: "/etc/strait/secrets/{{ $name }}", readOnly: true }
            {{- end }}
            {{- if (.Values.hooks).scripts }}
            - { name: hooks, mountPath: /etc/strait/hooks, readOnly: true }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - name: config
          secret: { secretName: {{ include "strait.fullname" . | quote }} }
        - name: admin-token
          secret: { secretName: {{ include "strait.adminTokenSecret" . | quote }} }
        - name: cache
          emptyDir: {}
        {{- range $index, $name := .Values.secretFiles }}
        - name: secret-{{ $index }}
          secret: { secretName: {{ $name | quote }} }
        {{- end }}
        {{- if (.Values.hooks).scripts }}
        - name: hooks
          secret: { secretName: {{ printf "%s-hooks" (include "strait.fullname" .) | quote }}, defaultMode: 0555 }
        {{- end }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- include "strait.placement" (dict "own" .Values "selector" (include "strait.selector" .)) | nindent 6 }}

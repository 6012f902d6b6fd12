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
      labels:
        {{- include "strait.labels" . | nindent 8 }}
        {{- $labels := deepCopy (.Values.podLabels | default dict) }}
        {{- /* AKS ignores the service account's identity unless the pod has this label. */}}
        {{- if hasKey ((.Values.serviceAccount).annotations | default dict) "azure.workload.identity/client-id" }}
        {{- $labels = merge $labels (dict "azure.workload.identity/use" "true") }}
        {{- end }}
        {{- with $labels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations:
        checksum/config: {{ .Values.config | sha256sum }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- with include "strait.serviceAccountName" . }}
      serviceAccountName: {{ . | quote }}
      {{- end }}
      # Strait does not call the Kubernetes API. EKS and AKS mount their own tokens for the cloud's login.
      automountServiceAccountToken: false
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        runAsGroup: 65534
        seccompProfile: { type: RuntimeDefault }
      # The daemon stops within 5 s.
      terminationGracePeriodSeconds: 10
      containers:
        - name: strait
          image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: {{- include "strait.arguments" . | nindent 12 }}
          env:
            - name: STRAIT_INSTANCE_ID
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: STRAIT_HTTP__LISTEN
              value: "0.0.0.0:8080"
            - name: STRAIT_CACHE_DIR
              value: /var/cache/strait
            {{- range $index, $secret := (.Values.hooks).urlSecrets }}
            - name: HOOK_URL_{{ $index }}
              valueFrom: { secretKeyRef: {{ toJson $secret }} }
            {{- end }}
            {{- with .Values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - { name: http, containerPort: 8080 }
          # Live whether or not clusters answer: a restart does not bring them back.
          livenessProbe:
            {{- include "strait.probe" (dict "values" .Values "path" "/livez") | nindent 12 }}
            periodSeconds: 10
            timeoutSeconds: 5
          readinessProbe:
            {{- include "strait.probe" (dict "values" .Values "path" "/readyz") | nindent 12 }}
            periodSeconds: 5
            timeoutSeconds: 5
          {{- with .Values.resources }}
          resources: {{- toYaml . | nindent 12 }}
          {{- end }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: config, mountPath: /etc/strait/config, readOnly: true }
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
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "strait.selector" . | nindent 14 }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}

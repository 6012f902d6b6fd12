apiVersion: v1
kind: Service
metadata:
  name: {{ include "strait.fullname" . | quote }}
  labels: {{- include "strait.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # REST is needed most while a cluster is away.
  publishNotReadyAddresses: true
  selector: {{- include "strait.selector" . | nindent 4 }}
  ports:
    - { name: http, port: 8080, targetPort: http }

# The configuration, as `strait config explain --template` prints it: --set-file config=strait.toml
config: ""
# The format of `config`: toml, yaml, or mm2 for a properties file of MirrorMaker 2.
configFormat: toml
# Further arguments of `strait replicate`, such as --file-wins. They are passed unchanged, so $(NAME) is not replaced.
extraArgs: []

# A failover operation calls each hook when it blocks or allows writes, and when it moves consumer groups.
hooks:
  # Scripts by name. Each must begin with #!, and runs in Strait's container: --set-file hooks.scripts.dns=switch-dns.sh
  scripts: {}
  # URLs that receive each event in a POST request.
  urls: []
  # Keys of Secrets that each hold a confidential URL. It stays out of the pod's spec, but shows in the node's process list:
  # - { name: chat, key: url }
  urlSecrets: []

serviceAccount:
  create: false
  # If this is empty, a created account is named like the StatefulSet. Without `create`, the pods then use the default account.
  name: ""
  # The annotations of a created account, such as eks.amazonaws.com/role-arn or azure.workload.identity/client-id.
  annotations: {}

image:
  repository: strait
  # The chart's appVersion if empty.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# More than one: the others stand by, or share the flows if the configuration has `worker_group`.
replicas: 1

# Secrets whose keys are files in /etc/strait/secrets/NAME, such as:
#   password_file = "/etc/strait/secrets/west/password"
# Changed ones are read at the next connection to a cluster.
secretFiles: []
# Further volumes and their mounts, as in a pod. Use them for /etc/krb5.conf or for a projected token.
extraVolumes: []
extraVolumeMounts: []
# Set this if the configuration has `http.tls`, so that the probes and the PodMonitor use HTTPS.
https: false
# Set this if `http.tls.client_auth` is "required", because Kubernetes' probes cannot present a certificate.
# The probes then check only that the port is open.
tcpProbes: false
# Variables for references such as "${env:WEST_PASSWORD}", as in a container:
# - name: WEST_PASSWORD
#   valueFrom: { secretKeyRef: { name: west, key: password } }
env: []

resources:
  requests: { cpu: 250m, memory: 256Mi }
  # `limits.memory_bytes` counts for each flow and shard.
  limits: { memory: 1Gi }

# Only these reach the HTTP port, where metrics need no token unless `http.tokens_file` is set. Prometheus in another namespace:
# - namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: monitoring } }
networkPolicy:
  enabled: true
  from:
    - podSelector: {}

# For the Prometheus operator and for Grafana's sidecar. Their labels decide who takes them.
podMonitor:
  enabled: false
  labels: {}
  interval: 15s
  # http or https. If this is empty, the value `https` decides.
  scheme: ""
  # With `http.tokens_file`, the key of a Secret that holds a token with the role `viewer`, such as { name: strait-scrape, key: token }.
  tokenSecret: {}
  # As in a PodMonitor. Prometheus connects to the pod's IP address, so set `serverName` to a name in the certificate.
  tlsConfig: {}
prometheusRule:
  enabled: false
  labels: {}
dashboards:
  enabled: false
  labels: { grafana_dashboard: "1" }

podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
affinity: {}

# `strait gateway`, through which running clients change clusters: docs/gateway.md. Its pods share the daemons' configuration,
# image, account, secrets, volumes, variables and monitoring. These values override `listen`, `http_listen`, `advertised_host`,
# `broker_ids` and `shutdown_delay_ms` under [gateway] in the configuration.
gateway:
  enabled: false
  # At least 2, because clients cannot reach Kafka while no instance runs.
  replicas: 2
  # The name at which clients reach the Service. If this is empty, it is the Service's name within Kubernetes.
  # With {id}, as in "b{id}.kafka.example", all brokers share `port`. That needs [gateway.tls] and a wildcard DNS name.
  advertisedHost: ""
  port: 9092
  # Without {id}, clients see the brokers under these ids, each at port + 1 + id. The larger cluster needs one for each broker.
  brokerIds: "0-15"
  # How long a stopping pod still accepts connections. The load balancer must notice the stop within this time.
  shutdownDelaySeconds: 10
  # Further arguments of `strait gateway`. If you need --assume=CLUSTER, remove it once the standby is back.
  extraArgs: []
  service:
    # ClusterIP or LoadBalancer.
    type: ClusterIP
    annotations: {}
    # These two are for a LoadBalancer. With `Local`, `clientsFrom` sees the clients' addresses instead of the nodes'.
    externalTrafficPolicy: ""
    loadBalancerSourceRanges: []
  # With `networkPolicy.enabled`, only these clients reach the Kafka ports. To admit others than the namespace's pods, add:
  # - namespaceSelector: {}
  # - ipBlock: { cidr: 10.0.0.0/8 }
  clientsFrom:
    - podSelector: {}
  resources:
    requests: { cpu: 500m, memory: 1Gi }
    # This fits the defaults of `memory_bytes`, and of `max_connections` at 64 KiB each.
    limits: { memory: 2Gi }
  podAnnotations: {}
  podLabels: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}

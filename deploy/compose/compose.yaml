# Two clusters of Apache Kafka, Strait between them, and its monitoring: docs/deploy.md.
name: strait

x-kafka: &kafka
  image: docker.io/apache/kafka:4.3.1
  healthcheck:
    test: ["CMD", "nc", "-z", "localhost", "9092"]
    interval: 2s
    timeout: 2s
    retries: 60
  # Kafka ends in an orderly way within this time.
  stop_grace_period: 30s

x-kafka-settings: &kafka-settings
  KAFKA_NODE_ID: 1
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT
  KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@localhost:9093
  KAFKA_LOG_DIRS: /var/lib/kafka/data
  KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
  KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 1
  KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 1
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR: 1
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR: 1
  KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0

services:
  east:
    <<: *kafka
    environment:
      <<: *kafka-settings
      CLUSTER_ID: ZWFzdC1zdHJhaXQtZGVtbw
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://east:9092
    volumes: ["east:/var/lib/kafka/data"]

  west:
    <<: *kafka
    environment:
      <<: *kafka-settings
      CLUSTER_ID: d2VzdC1zdHJhaXQtZGVtbw
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://west:9092
    volumes: ["west:/var/lib/kafka/data"]

  # Strait and its monitoring are one host, as the files of Prometheus and Grafana expect. Its network is Prometheus' own,
  # so that Strait can be restarted alone.
  prometheus:
    image: docker.io/prom/prometheus:v3.5.0
    ports:
      - "127.0.0.1:8080:8080"
      - "127.0.0.1:9090:9090"
      - "127.0.0.1:9093:9093"
      - "127.0.0.1:3000:3000"
    volumes:
      - ../prometheus/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../prometheus/rules:/etc/prometheus/rules:ro
      - prometheus:/prometheus

  strait:
    image: strait
    build:
      context: ../..
      dockerfile: deploy/container/Containerfile
    network_mode: service:prometheus
    depends_on:
      east: { condition: service_healthy }
      west: { condition: service_healthy }
    volumes: ["./strait.toml:/etc/strait/strait.toml:ro"]
    # Each start creates a new token. To sign in to the console, print it: docker compose exec strait cat /run/strait/token
    environment:
      STRAIT_HTTP__ADMIN_TOKEN_FILE: /run/strait/token
    tmpfs: ["/run/strait:uid=65534,gid=65534,mode=0700"]
    restart: on-failure
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    # The daemon stops within 5 s.
    stop_grace_period: 10s

  alertmanager:
    image: docker.io/prom/alertmanager:v0.28.1
    network_mode: service:prometheus
    volumes: ["../prometheus/alertmanager.yml:/etc/alertmanager/alertmanager.yml:ro"]

  grafana:
    image: docker.io/grafana/grafana:12.1.0
    network_mode: service:prometheus
    environment:
      # Only this machine reaches the port.
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer
    volumes:
      - ../../grafana/provisioning:/etc/grafana/provisioning:ro
      - ../../grafana/dashboards:/var/lib/grafana/dashboards/strait:ro

volumes:
  east:
  west:
  prometheus:

# Scrapes daemons, brokers and gateways, and sends alerts to Alertmanager. Put in the addresses of yours.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - rules/*.yml

alerting:
  alertmanagers:
    - static_configs:
        - targets: [127.0.0.1:9093]

scrape_configs:
  # The alerts expect the names of these jobs.
  - job_name: strait
    static_configs:
      - targets: [127.0.0.1:8080]
  # Brokers with `--http`. Without any, delete this and rules/strait-broker.yml.
  - job_name: strait-broker
    static_configs:
      - targets: []
  # Each instance of `strait gateway`, at its `http_listen`. Without any, delete this and rules/strait-gateway.yml.
  - job_name: strait-gateway
    static_configs:
      - targets: []

# Alerts for `strait gateway`. docs/runbooks/alerts.md has a section for each alert.
# They use no metric of a daemon, because gateways keep serving, or holding, without one.
groups:
  - name: strait-gateway-alerts
    rules:
      # A planned switch is aborted if it has not drained within 7 s, and a standby daemon resumes one within 10 s.
      # The metric is already a duration, so this alert has no `for`.
      - alert: StraitGatewayHoldsWrites
        expr: max by (flow, instance) (strait_gateway_held_seconds) > 30
        labels:
          severity: critical
        annotations:
          summary: 'Gateway {{ $labels.instance }} holds the writes of {{ $labels.flow }}'
          description: 'Its clients have been unable to write for {{ $value | humanizeDuration }}. A switch is stuck, or the instance cannot tell which cluster is active.'
          runbook_url: docs/runbooks/alerts.md#straitgatewayholdswrites
          dashboard_url: '/d/strait-gateway'
      # A deleted pod has no `up`, and an installation without gateways must not page. So this alert looks back for an hour.
      - alert: StraitGatewayAllDown
        expr: count by (job) (last_over_time(up{job="strait-gateway"}[1h])) unless on (job) up == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'No gateway answers'
          description: 'No instance of the job strait-gateway answers Prometheus. Its clients probably can''t reach Kafka.'
          runbook_url: docs/runbooks/alerts.md#straitgatewayalldown
          dashboard_url: '/d/strait-gateway'
      - alert: StraitGatewayDown
        expr: up{job="strait-gateway"} == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'Gateway {{ $labels.instance }} does not answer'
          description: 'Prometheus has failed to scrape this instance for 2 minutes. Its clients depend on the other instances.'
          runbook_url: docs/runbooks/alerts.md#straitgatewaydown
          dashboard_url: '/d/strait-gateway'
      - alert: StraitGatewayClusterUnreachable
        expr: max by (flow, instance, cluster) (strait_gateway_cluster_reachable) == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'Gateway {{ $labels.instance }} cannot reach cluster {{ $labels.cluster }}'
          description: 'The instance cannot renew its presence at this cluster. If it also loses the other one, it holds all writes.'
          runbook_url: docs/runbooks/alerts.md#straitgatewayclusterunreachable
          dashboard_url: '/d/strait-gateway'
      # Instances are scraped at different times, so their terms seem to differ after each switch.
      - alert: StraitGatewayTermsDiffer
        expr: max by (flow) (strait_gateway_term) != min by (flow) (strait_gateway_term)
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'The gateways of {{ $labels.flow }} disagree about the term'
          description: 'Some instances have missed the switch to term {{ $value }}, and may send their clients to the old cluster.'
          runbook_url: docs/runbooks/alerts.md#straitgatewaytermsdiffer
          dashboard_url: '/d/strait-gateway'
      - alert: StraitGatewayBrokersWithoutPort
        expr: max by (flow) (strait_gateway_brokers_without_port) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'Brokers have no port at the gateways of {{ $labels.flow }}'
          description: 'The gateway has no id in broker_ids left for {{ $value }} brokers. Clients cannot use the partitions and groups of these brokers.'
          runbook_url: docs/runbooks/alerts.md#straitgatewaybrokerswithoutport
          dashboard_url: '/d/strait-gateway'
      - alert: StraitGatewayRefusesConnections
        expr: sum by (flow, instance, reason) (increase(strait_gateway_connections_closed_total{reason=~"limit|memory"}[5m])) > 0
        labels:
          severity: warning
        annotations:
          summary: 'Gateway {{ $labels.instance }} refuses connections ({{ $labels.reason }})'
          description: 'Within 5 minutes, the instance has closed about {{ $value | printf "%.0f" }} connections because it had reached max_connections or memory_bytes.'
          runbook_url: docs/runbooks/alerts.md#straitgatewayrefusesconnections
          dashboard_url: '/d/strait-gateway'

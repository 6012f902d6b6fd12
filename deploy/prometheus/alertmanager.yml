# Who is told of alerts: put in your receivers.
route:
  receiver: team
  group_by: [alertname, flow]
  routes:
    - matchers: [severity="critical"]
      receiver: on-call
      repeat_interval: 1h

receivers:
  - name: on-call
  - name: team

inhibit_rules:
  # Without a daemon nothing is known about flows. Brokers and gateways report on themselves.
  - source_matchers: [alertname="StraitDown"]
    target_matchers: [alertname=~"Strait.+", alertname!~"StraitDown|StraitBroker.+|StraitGateway.+"]
  # If Prometheus scrapes the gateways, it has already paged for what the daemons notice too.
  - source_matchers: [alertname="StraitGatewayAllDown"]
    target_matchers: [alertname="StraitGatewaySilent"]
  - source_matchers: [alertname="StraitGatewaySilent"]
    target_matchers: [alertname="StraitGatewayHoldsWrites"]
    equal: [flow]

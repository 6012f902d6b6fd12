# `promtool test rules`: in each test all is well for 9 minutes, and then the fault begins. tests/monitoring/run starts it.
rule_files:
  - ../../deploy/prometheus/rules/strait.yml
  - ../../deploy/prometheus/rules/strait-broker.yml
  - ../../deploy/prometheus/rules/strait-gateway.yml
evaluation_interval: 1m
group_eval_order: [strait-recording, strait-alerts]

tests:
  - name: StraitDown
    interval: 1m
    input_series:
      - series: 'up{instance="a:8080", job="strait"}'
        values: 1x9 0x20
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="StraitDown", alertstate="firing"}) or vector(0)'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 0
      - expr: 'count(ALERTS{alertname="StraitDown", alertstate="firing"}) or vector(0)'
        eval_time: 20m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: StraitDaemonDown
    interval: 1m
    input_series:
      - series: 'up{instance="a:8080", job="strait"}'
        values: 1x9 0x20
      - series: 'up{instance="b:8080", job="strait"}'
        values: 1x9 0 1x19
    promql_expr_test:
      - expr: 'count by (instance) (ALERTS{alertname="StraitDaemonDown", alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
      - expr: 'count by (instance) (ALERTS{alertname="StraitDaemonDown", alertstate="firing"})'
        eval_time: 11m
        exp_samples: []
      - expr: 'count by (instance) (ALERTS{alertname="StraitDaemonDown", alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - labels: '{instance="a:8080"}'
            value: 1
  - name: StraitFlowMissing
    interval: 1m
    input_series:
      - series: 'strait_flow_state{instance="a:8080", job="strait", flow="vanished", state="running"}'
        values: 1x9 stale
      - series: 'strait_flow_state{instance="a:8080", job="strait", flow="taken-over", state="running"}'
        values: 1x9 stale
      - series: 'strait_flow_state{instance="b:8080", job="strait", flow="taken-over", state="running"}'
        values: _x10 1x120
      - series: 'strait_flow_state{instance="a:8080", job="strait", flow="paused-then-deleted", state="running"}'
        values: 1x7 stale
      - series: 'strait_flow_state{instance="a:8080", job="strait", flow="paused-then-deleted", state="paused"}'
        values: _x8 1 1 stale
      - series: 'strait_flow_state{instance="a:8080", job="strait", flow="retired", state="running"}'
        values: 1x7 stale
      - series: 'strait_flow_retired{instance="a:8080", job="strait", flow="retired"}'
        values: _x8 1 1 stale
      - series: 'strait_flow_state{instance="a:8080", job="strait", flow="resumed-then-vanished", state="paused"}'
        values: 1x7 stale
      - series: 'strait_flow_state{instance="a:8080", job="strait", flow="resumed-then-vanished", state="running"}'
        values: _x8 1 1 stale
    promql_expr_test:
      - expr: 'count by (flow) (ALERTS{alertname="StraitFlowMissing", alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
      - expr: 'count by (flow) (ALERTS{alertname="StraitFlowMissing", alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - labels: '{flow="vanished"}'
            value: 1
          - labels: '{flow="resumed-then-vanished"}'
            value: 1
      - expr: 'count by (flow) (ALERTS{alertname="StraitFlowMissing", alertstate="firing"})'
        eval_time: 2h
        exp_samples:
          - labels: '{flow="vanished"}'
            value: 1
          - labels: '{flow="resumed-then-vanished"}'
            value: 1
  - name: StraitRestarting for missed scrapes
    interval: 1m
    input_series:
      - series: 'up{instance="a:8080", job="strait"}'
        values: 1 0 1 0 1 0 1 1 1
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="StraitRestarting", alertstate="firing"}) or vector(0)'
        eval_time: 8m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: StraitRestarting
    interval: 1m
    input_series:
      - series: 'process_start_time_seconds{instance="a:8080", job="strait"}'
        values: 100x9 200x2 300x2 400x20
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="StraitRestarting", alertstate="firing"}) or vector(0)'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 0
      - expr: 'count(ALERTS{alertname="StraitRestarting", alertstate="firing"}) or vector(0)'
        eval_time: 18m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: StraitClusterDown
    interval: 1m
    input_series:
      - series: 'strait_cluster_up{instance="a:8080", job="strait", cluster="east"}'
        values: 1x9 0x30
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="cluster_down", subject="east"}'
        values: _x10 1x30
      - series: 'strait_cluster_up{instance="a:8080", job="strait", cluster="west"}'
        values: 1x40
      - series: 'strait_cluster_up{instance="a:8080", job="strait", cluster="unused"}'
        values: 1x9 0x30
    promql_expr_test:
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitClusterDown", alertstate="firing"})'
        eval_time: 10m
        exp_samples: []
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitClusterDown", alertstate="firing"})'
        eval_time: 11m
        exp_samples:
          - labels: '{cluster="east"}'
            value: 1
          - labels: '{cluster="unused"}'
            value: 1
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitClusterUnreachable", alertstate="firing"})'
        eval_time: 20m
        exp_samples: []
  - name: StraitRpoBreached
    interval: 1m
    input_series:
      - series: 'strait_replication_rpo_seconds{instance="a:8080", job="strait", flow="east--west", topic="orders"}'
        values: 5x9 90x20
      - series: 'strait_flow_rpo_target_seconds{instance="a:8080", job="strait", flow="east--west"}'
        values: 60x30
      - series: 'strait_replication_rpo_seconds{instance="b:8080", job="strait", flow="east--west", topic="orders"}'
        values: 900x30
      - series: 'strait_flow_state{instance="b:8080", job="strait", flow="east--west", state="standby"}'
        values: 1x30
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="rpo_breached"}'
        values: _x10 1x30
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="StraitRpoBreached", alertstate="firing"}) or vector(0)'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 0
      - expr: 'count(ALERTS{alertname="StraitRpoBreached", alertstate="firing"}) or vector(0)'
        eval_time: 20m
        exp_samples:
          - labels: '{}'
            value: 1
    alert_rule_test:
      - alertname: StraitRpoBreached
        eval_time: 12m
        exp_alerts:
          - exp_labels: {flow: east--west, severity: critical}
            exp_annotations:
              summary: east--west is further behind than allowed
              description: If the source failed now, more records would be lost than rpo_target_ms allows. The flow is 1m 30s behind.
              runbook_url: docs/runbooks/alerts.md#straitrpobreached
              dashboard_url: /d/strait
  - name: a timed pause is quiet until it is overdue
    interval: 1m
    input_series:
      - series: 'strait_replication_rpo_seconds{instance="a:8080", job="strait", flow="timed", topic="orders"}'
        values: 0+60x120
      - series: 'strait_replication_rpo_seconds{instance="a:8080", job="strait", flow="open-ended", topic="orders"}'
        values: 0+60x120
      - series: 'strait_flow_rpo_target_seconds{instance="a:8080", job="strait", flow="timed"}'
        values: 60x120
      - series: 'strait_flow_rpo_target_seconds{instance="a:8080", job="strait", flow="open-ended"}'
        values: 60x120
      - series: 'strait_flow_lag_records{instance="a:8080", job="strait", flow="timed"}'
        values: 0+100x120
      - series: 'strait_flow_state{instance="a:8080", job="strait", flow="timed", state="paused"}'
        values: 1x120
      - series: 'strait_flow_pause_end_timestamp_seconds{instance="a:8080", job="strait", flow="timed"}'
        values: 3600x120
      - series: 'strait_problem{instance="a:8080", job="strait", flow="open-ended", code="rpo_breached"}'
        values: _x2 1x118
    promql_expr_test:
      - expr: 'count by (flow) (ALERTS{flow!=""})'
        eval_time: 69m
        exp_samples:
          - labels: '{flow="open-ended"}'
            value: 1
      - expr: 'count by (alertname) (ALERTS{flow="timed", alertstate="firing"})'
        eval_time: 75m
        exp_samples:
          - labels: '{alertname="StraitRpoBreached"}'
            value: 1
  - name: a flow is counted once
    interval: 1m
    input_series:
      - series: 'strait_flow_lag_records{instance="a:8080", job="strait", flow="paused"}'
        values: 870x10
      - series: 'strait_flow_lag_records{instance="b:8080", job="strait", flow="paused"}'
        values: 870x10
      - series: 'strait_flow_state{instance="a:8080", job="strait", flow="paused", state="paused"}'
        values: 1x10
      - series: 'strait_flow_state{instance="b:8080", job="strait", flow="paused", state="paused"}'
        values: 1x10
      - series: 'strait_flow_lag_records{instance="a:8080", job="strait", flow="two-workers"}'
        values: 600-60x10
      - series: 'strait_flow_lag_records{instance="b:8080", job="strait", flow="two-workers"}'
        values: 600-60x10
      - series: 'strait_flow_lag_records{instance="c:8080", job="strait", flow="two-workers"}'
        values: 5000x10
      - series: 'strait_flow_state{instance="c:8080", job="strait", flow="two-workers", state="standby"}'
        values: 1x10
    promql_expr_test:
      - expr: 'sum by (flow) (flow:strait_flow_lag_records:sum)'
        eval_time: 5m
        exp_samples:
          - labels: '{flow="paused"}'
            value: 870
          - labels: '{flow="two-workers"}'
            value: 600
      - expr: 'round(flow:strait_time_to_drain_seconds:estimate)'
        eval_time: 5m
        exp_samples:
          - labels: '{flow="two-workers"}'
            value: 300
  - name: StraitCopyDiffers
    interval: 1m
    input_series:
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="copy_differs", subject="missing_at_target"}'
        values: _x10 1x30
      - series: 'strait_problem{instance="b:8080", job="strait", flow="east--west", code="copy_differs", subject="missing_at_target"}'
        values: _x10 1x30
    promql_expr_test:
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitCopyDiffers", alertstate="firing"})'
        eval_time: 14m
        exp_samples: []
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitCopyDiffers", alertstate="firing"})'
        eval_time: 15m
        exp_samples:
          - labels: '{flow="east--west", kind="missing_at_target"}'
            value: 1
  - name: StraitFailoverNotReady
    interval: 1m
    input_series:
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="not_ready", subject="groups"}'
        values: _x10 1x30
      - series: 'strait_problem{instance="b:8080", job="strait", flow="east--west", code="not_ready", subject="groups"}'
        values: _x10 1x30
    promql_expr_test:
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitFailoverNotReady", alertstate="firing"})'
        eval_time: 14m
        exp_samples: []
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitFailoverNotReady", alertstate="firing"})'
        eval_time: 15m
        exp_samples:
          - labels: '{flow="east--west", check="groups"}'
            value: 1
  - name: StraitSplitBrain
    interval: 1m
    input_series:
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="split_brain", subject="east"}'
        values: _x10 1x30
      - series: 'strait_problem{instance="b:8080", job="strait", flow="east--west", code="split_brain", subject="east"}'
        values: _x10 1x30
    promql_expr_test:
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitSplitBrain", alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitSplitBrain", alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - labels: '{flow="east--west"}'
            value: 1
  - name: StraitReplicationStalled
    interval: 1m
    input_series:
      - series: 'strait_flow_lag_records{instance="a:8080", job="strait", flow="east--west"}'
        values: 100x40
      - series: 'strait_flow_records_total{instance="a:8080", job="strait", flow="east--west"}'
        values: 0+60x9 540x30
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="StraitReplicationStalled", alertstate="firing"}) or vector(0)'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 0
      - expr: 'count(ALERTS{alertname="StraitReplicationStalled", alertstate="firing"}) or vector(0)'
        eval_time: 25m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: StraitLagNotMeasured
    interval: 1m
    input_series:
      - series: 'strait_flow_lag_measured_timestamp_seconds{instance="a:8080", job="strait", flow="east--west"}'
        values: 0+60x9 540x30
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="StraitLagNotMeasured", alertstate="firing"}) or vector(0)'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 0
      - expr: 'count(ALERTS{alertname="StraitLagNotMeasured", alertstate="firing"}) or vector(0)'
        eval_time: 20m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: StraitRecordsLost
    interval: 1m
    input_series:
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="records_lost", subject="truncated"}'
        values: _x10 1x30
      - series: 'strait_problem{instance="b:8080", job="strait", flow="east--west", code="records_lost", subject="truncated"}'
        values: _x10 1x30
    promql_expr_test:
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitRecordsLost", alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitRecordsLost", alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - labels: '{flow="east--west", reason="truncated"}'
            value: 1
  - name: StraitOffsetsShifted
    interval: 1m
    input_series:
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="offsets_shifted", subject="shifted"}'
        values: _x10 1x30
      - series: 'strait_problem{instance="b:8080", job="strait", flow="east--west", code="offsets_shifted", subject="shifted"}'
        values: _x10 1x30
      - series: 'strait_shifted_first_offset{instance="a:8080", job="strait", flow="east--west", topic="orders", partition="0"}'
        values: _x10 0x30
    promql_expr_test:
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitOffsetsShifted", alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitOffsetsShifted", alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - labels: '{flow="east--west", topic="orders", partition="0"}'
            value: 1
  - name: StraitPartitionStopped
    interval: 1m
    input_series:
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="partition_stopped", subject="refused"}'
        values: _x10 1x30
      - series: 'strait_problem{instance="b:8080", job="strait", flow="east--west", code="partition_stopped", subject="refused"}'
        values: _x10 1x30
    promql_expr_test:
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitPartitionStopped", alertstate="firing"})'
        eval_time: 14m
        exp_samples: []
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitPartitionStopped", alertstate="firing"})'
        eval_time: 15m
        exp_samples:
          - labels: '{flow="east--west", state="refused"}'
            value: 1
  - name: StraitTopicNotCopied
    interval: 1m
    input_series:
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="topic_not_copied", subject="conflict"}'
        values: _x10 1x30
      - series: 'strait_problem{instance="b:8080", job="strait", flow="east--west", code="topic_not_copied", subject="conflict"}'
        values: _x10 1x30
    promql_expr_test:
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitTopicNotCopied", alertstate="firing"})'
        eval_time: 19m
        exp_samples: []
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitTopicNotCopied", alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - labels: '{flow="east--west", state="conflict"}'
            value: 1
  - name: StraitTopicDeleted
    interval: 1m
    input_series:
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="topic_deleted"}'
        values: _x10 1x30
    promql_expr_test:
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitTopicDeleted", alertstate="firing"})'
        eval_time: 10m
        exp_samples: []
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitTopicDeleted", alertstate="firing"})'
        eval_time: 11m
        exp_samples:
          - labels: '{flow="east--west"}'
            value: 1
  - name: StraitGatewaySilent
    interval: 1m
    input_series:
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="gateway_down"}'
        values: _x10 1x30
    promql_expr_test:
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitGatewaySilent", alertstate="firing"})'
        eval_time: 10m
        exp_samples: []
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitGatewaySilent", alertstate="firing"})'
        eval_time: 11m
        exp_samples:
          - labels: '{flow="east--west"}'
            value: 1
  - name: StraitClientsLockedOut
    interval: 1m
    input_series:
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="clients_locked_out"}'
        values: _x10 1x30
    promql_expr_test:
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitClientsLockedOut", alertstate="firing"})'
        eval_time: 10m
        exp_samples: []
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitClientsLockedOut", alertstate="firing"})'
        eval_time: 11m
        exp_samples:
          - labels: '{flow="east--west"}'
            value: 1
  - name: StraitClientsRefused
    interval: 1m
    input_series:
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="clients_refused"}'
        values: _x10 1x30
    promql_expr_test:
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitClientsRefused", alertstate="firing"})'
        eval_time: 14m
        exp_samples: []
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitClientsRefused", alertstate="firing"})'
        eval_time: 15m
        exp_samples:
          - labels: '{flow="east--west"}'
            value: 1
  - name: StraitFirstCopySlow
    interval: 1m
    input_series:
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="first_copy"}'
        values: _x10 1x730
    promql_expr_test:
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitFirstCopySlow", alertstate="firing"})'
        eval_time: 12h9m
        exp_samples: []
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitFirstCopySlow", alertstate="firing"})'
        eval_time: 12h10m
        exp_samples:
          - labels: '{flow="east--west"}'
            value: 1
  - name: The first copy of an old backlog pages nobody
    interval: 1m
    input_series:
      - series: 'up{instance="a:8080", job="strait"}'
        values: 1x60
      - series: 'strait_problem{instance="a:8080", job="strait", flow="copying", code="first_copy"}'
        values: 1x60
      - series: 'strait_replication_rpo_seconds{instance="a:8080", job="strait", flow="copying"}'
        values: 345600-600x60
      - series: 'strait_flow_rpo_target_seconds{instance="a:8080", job="strait", flow="copying"}'
        values: 60x60
      - series: 'strait_flow_lag_records{instance="a:8080", job="strait", flow="copying"}'
        values: 900000-1000x60
      - series: 'strait_flow_records_total{instance="a:8080", job="strait", flow="copying"}'
        values: 0+1000x60
      - series: 'strait_flow_state{instance="a:8080", job="strait", flow="padding", state="padding"}'
        values: 1x60
      - series: 'strait_flow_lag_records{instance="a:8080", job="strait", flow="padding"}'
        values: 1000x60
      - series: 'strait_flow_records_total{instance="a:8080", job="strait", flow="padding"}'
        values: 0x60
    promql_expr_test:
      - expr: 'ALERTS{severity="critical"}'
        eval_time: 50m
        exp_samples: []
  - name: StraitBacklogGrowing
    interval: 1m
    input_series:
      - series: 'strait_flow_lag_records{instance="a:8080", job="strait", flow="east--west"}'
        values: 1000-50x9 600+100x90
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="StraitBacklogGrowing", alertstate="firing"}) or vector(0)'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 0
      - expr: 'count(ALERTS{alertname="StraitBacklogGrowing", alertstate="firing"}) or vector(0)'
        eval_time: 65m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: StraitGroupsNotSynced
    interval: 1m
    input_series:
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="sync_failed", subject="groups"}'
        values: _x10 1x30
      - series: 'strait_problem{instance="b:8080", job="strait", flow="east--west", code="sync_failed", subject="groups"}'
        values: _x10 1x30
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="sync_failed", subject="acls"}'
        values: 1x40
    promql_expr_test:
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitGroupsNotSynced", alertstate="firing"})'
        eval_time: 14m
        exp_samples: []
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitGroupsNotSynced", alertstate="firing"})'
        eval_time: 15m
        exp_samples:
          - labels: '{flow="east--west"}'
            value: 1
  - name: StraitSyncFailed
    interval: 1m
    input_series:
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="sync_failed", subject="acls"}'
        values: _x10 1x30
      - series: 'strait_problem{instance="b:8080", job="strait", flow="east--west", code="sync_failed", subject="acls"}'
        values: _x10 1x30
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="sync_failed", subject="groups"}'
        values: 1x40
    promql_expr_test:
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitSyncFailed", alertstate="firing"})'
        eval_time: 19m
        exp_samples: []
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitSyncFailed", alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - labels: '{flow="east--west", kind="acls"}'
            value: 1
  - name: StraitFlowFenced
    interval: 1m
    input_series:
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="flow_fenced"}'
        values: _x10 1x30
    promql_expr_test:
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitFlowFenced", alertstate="firing"})'
        eval_time: 14m
        exp_samples: []
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitFlowFenced", alertstate="firing"})'
        eval_time: 15m
        exp_samples:
          - labels: '{flow="east--west", instance="a:8080"}'
            value: 1
  - name: StraitWorkersRebalancing
    interval: 1m
    input_series:
      - series: 'strait_rebalances_total{instance="a:8080", job="strait", target="west", group="strait"}'
        values: 2x9 2+1x40
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="StraitWorkersRebalancing", alertstate="firing"}) or vector(0)'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 0
      - expr: 'count(ALERTS{alertname="StraitWorkersRebalancing", alertstate="firing"}) or vector(0)'
        eval_time: 30m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: StraitAwaitingApproval
    interval: 1m
    input_series:
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="awaiting_approval"}'
        values: _x10 1x30
      - series: 'strait_problem{instance="b:8080", job="strait", flow="east--west", code="awaiting_approval"}'
        values: _x10 1x30
    promql_expr_test:
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitAwaitingApproval", alertstate="firing"})'
        eval_time: 14m
        exp_samples: []
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitAwaitingApproval", alertstate="firing"})'
        eval_time: 15m
        exp_samples:
          - labels: '{flow="east--west"}'
            value: 1
  - name: StraitActiveSideUnknown
    interval: 1m
    input_series:
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="active_side_unknown"}'
        values: _x10 1x30
    promql_expr_test:
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitActiveSideUnknown", alertstate="firing"})'
        eval_time: 14m
        exp_samples: []
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitActiveSideUnknown", alertstate="firing"})'
        eval_time: 15m
        exp_samples:
          - labels: '{flow="east--west", instance="a:8080"}'
            value: 1
  - name: StraitFlowPaused
    interval: 1m
    input_series:
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="flow_paused"}'
        values: _x10 1x30
      - series: 'strait_problem{instance="b:8080", job="strait", flow="east--west", code="flow_paused"}'
        values: _x10 1x30
    promql_expr_test:
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitFlowPaused", alertstate="firing"})'
        eval_time: 24m
        exp_samples: []
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitFlowPaused", alertstate="firing"})'
        eval_time: 25m
        exp_samples:
          - labels: '{flow="east--west"}'
            value: 1
  - name: StraitFlowError
    interval: 1m
    input_series:
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="flow_error"}'
        values: _x10 1x30
    promql_expr_test:
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitFlowError", alertstate="firing"})'
        eval_time: 14m
        exp_samples: []
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitFlowError", alertstate="firing"})'
        eval_time: 15m
        exp_samples:
          - labels: '{flow="east--west", instance="a:8080"}'
            value: 1
  - name: StraitIdlePattern
    interval: 1m
    input_series:
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="idle_pattern", subject="payment*"}'
        values: _x10 1x30
      - series: 'strait_problem{instance="b:8080", job="strait", flow="east--west", code="idle_pattern", subject="payment*"}'
        values: _x10 1x30
    promql_expr_test:
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitIdlePattern", alertstate="firing"})'
        eval_time: 19m
        exp_samples: []
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitIdlePattern", alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - labels: '{flow="east--west", pattern="payment*"}'
            value: 1
  - name: a flow may catch up after a timed pause
    interval: 1m
    input_series:
      - series: 'strait_flow_pause_end_timestamp_seconds{instance="a:8080", job="strait", flow="east--west"}'
        values: 600x9 stale
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="rpo_breached"}'
        values: _x10 1x30
    promql_expr_test:
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitRpoBreached", alertstate="firing"})'
        eval_time: 19m
        exp_samples: []
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitRpoBreached", alertstate="firing"})'
        eval_time: 22m
        exp_samples:
          - labels: '{flow="east--west"}'
            value: 1
  - name: StraitClusterUnreachable
    interval: 1m
    input_series:
      - series: 'strait_cluster_up{instance="a:8080", job="strait", cluster="east"}'
        values: 1x9 0x30
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="cluster_down", subject="east"}'
        values: _x10 1x30
      - series: 'strait_cluster_up{instance="b:8080", job="strait", cluster="east"}'
        values: 1x40
    promql_expr_test:
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitClusterUnreachable", alertstate="firing"})'
        eval_time: 14m
        exp_samples: []
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitClusterUnreachable", alertstate="firing"})'
        eval_time: 15m
        exp_samples:
          - labels: '{cluster="east", instance="a:8080"}'
            value: 1
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitClusterDown", alertstate="firing"})'
        eval_time: 20m
        exp_samples: []
  - name: a daemon that alone cannot reach a cluster pages only if it has records to copy
    interval: 1m
    input_series:
      - series: 'strait_cluster_up{instance="standby:8080", job="strait", cluster="east"}'
        values: 0x10
      - series: 'strait_flow_state{instance="standby:8080", job="strait", flow="cut-off-standby", state="unreachable"}'
        values: 1x10
      - series: 'strait_problem{instance="standby:8080", job="strait", flow="cut-off-standby", code="rpo_breached"}'
        values: 1x10
      - series: 'strait_flow_state{instance="other:8080", job="strait", flow="cut-off-standby", state="running"}'
        values: 1x10
      - series: 'strait_cluster_up{instance="owner:8080", job="strait", cluster="east"}'
        values: 0x10
      - series: 'strait_flow_state{instance="owner:8080", job="strait", flow="cut-off-owner", state="unreachable"}'
        values: 1x10
      - series: 'strait_problem{instance="owner:8080", job="strait", flow="cut-off-owner", code="rpo_breached"}'
        values: 1x10
      - series: 'strait_flow_state{instance="other:8080", job="strait", flow="cut-off-owner", state="standby"}'
        values: 1x10
      - series: 'strait_cluster_up{instance="worker:8080", job="strait", cluster="east"}'
        values: 0x10
      - series: 'strait_flow_state{instance="worker:8080", job="strait", flow="cut-off-worker", state="unreachable"}'
        values: 1x10
      - series: 'strait_problem{instance="worker:8080", job="strait", flow="cut-off-worker", code="rpo_breached"}'
        values: 1x10
      - series: 'strait_flow_state{instance="other:8080", job="strait", flow="cut-off-worker", state="running"}'
        values: 1x10
      - series: 'strait_worker_shares{instance="worker:8080", job="strait", target="west", group="strait"}'
        values: 1x10
      - series: 'strait_cluster_up{instance="other:8080", job="strait", cluster="east"}'
        values: 1x10
      - series: 'up{instance="other:8080", job="strait"}'
        values: 1x10
    promql_expr_test:
      - expr: 'count by (flow) (ALERTS{severity="critical", alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - labels: '{flow="cut-off-owner"}'
            value: 1
          - labels: '{flow="cut-off-worker"}'
            value: 1
  - name: StraitNoCopy
    interval: 1m
    input_series:
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="no_copy", subject="west"}'
        values: _x10 1x9 stale
      - series: 'strait_protection{instance="a:8080", job="strait", flow="east--west", verdict="unprotected"}'
        values: 1x40
      - series: 'strait_problem{instance="a:8080", job="strait", flow="momentary", code="no_copy", subject="west"}'
        values: _x10 1 stale
    promql_expr_test:
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitNoCopy", alertstate="firing"})'
        eval_time: 10m
        exp_samples: []
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitNoCopy", alertstate="firing"})'
        eval_time: 11m
        exp_samples:
          - labels: '{flow="east--west", cluster="west"}'
            value: 1
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitNoCopy", alertstate="firing"})'
        eval_time: 19m
        exp_samples:
          - labels: '{flow="east--west", cluster="west"}'
            value: 1
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitNoCopy", alertstate="firing"})'
        eval_time: 20m
        exp_samples: []
  - name: a missing copy takes over the page from an outage
    interval: 1m
    input_series:
      - series: 'strait_cluster_up{instance="a:8080", job="strait", cluster="east"}'
        values: 1x9 0x4 1x20
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="cluster_down", subject="east"}'
        values: _x10 1x4 stale
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="no_copy", subject="west"}'
        values: _x15 1x20
      - series: 'strait_protection{instance="a:8080", job="strait", flow="east--west", verdict="unprotected"}'
        values: 1x40
    promql_expr_test:
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitClusterDown", alertstate="firing"})'
        eval_time: 14m
        exp_samples:
          - labels: '{cluster="east"}'
            value: 1
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitNoCopy", alertstate="firing"})'
        eval_time: 15m
        exp_samples:
          - labels: '{flow="east--west", cluster="west"}'
            value: 1
  - name: a missing copy pages through a restart, but not long after the flow is deleted
    interval: 1m
    input_series:
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="no_copy", subject="west"}'
        values: 1x9 stale _ _ 1x6 stale
      - series: 'strait_protection{instance="a:8080", job="strait", flow="east--west", verdict="unprotected"}'
        values: 1x9 stale _ 1x7 stale
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="active_side_unknown"}'
        values: _x12 1 stale
    promql_expr_test:
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitNoCopy", alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - labels: '{flow="east--west", cluster="west"}'
            value: 1
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitNoCopy", alertstate="firing"})'
        eval_time: 12m
        exp_samples:
          - labels: '{flow="east--west", cluster="west"}'
            value: 1
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitNoCopy", alertstate="firing"})'
        eval_time: 13m
        exp_samples:
          - labels: '{flow="east--west", cluster="west"}'
            value: 1
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitNoCopy", alertstate="firing"})'
        eval_time: 25m
        exp_samples: []
  - name: a restart does not revive a page that has ended
    interval: 1m
    input_series:
      - series: 'strait_problem{instance="a:8080", job="strait", flow="east--west", code="no_copy", subject="west"}'
        values: 1x9 stale
      - series: 'strait_protection{instance="a:8080", job="strait", flow="east--west", verdict="unprotected"}'
        values: 1x10 stale
    promql_expr_test:
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitNoCopy", alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - labels: '{flow="east--west", cluster="west"}'
            value: 1
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitNoCopy", alertstate="firing"})'
        eval_time: 12m
        exp_samples: []
  - name: StraitHealthMissing
    interval: 1m
    input_series:
      - series: 'strait_flow_state{instance="a:8080", job="strait", flow="east--west", state="running"}'
        values: 1x40
      - series: 'strait_protection{instance="a:8080", job="strait", flow="east--west", verdict="protected"}'
        values: 1x9 stale
    promql_expr_test:
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitHealthMissing", alertstate="firing"})'
        eval_time: 14m
        exp_samples: []
      - expr: 'count without (alertname, alertstate, severity) (ALERTS{alertname="StraitHealthMissing", alertstate="firing"})'
        eval_time: 15m
        exp_samples:
          - labels: '{instance="a:8080"}'
            value: 1
  - name: a standby and a finished move that dropped unsent records are quiet
    interval: 1m
    input_series:
      - series: 'up{instance="a:8080", job="strait"}'
        values: 1x40
      - series: 'strait_flow_state{instance="a:8080", job="strait", flow="east--west", state="running"}'
        values: 1x40
      - series: 'strait_flow_state{instance="a:8080", job="strait", flow="west--east", state="paused"}'
        values: 1x40
      - series: 'strait_flow_state{instance="b:8080", job="strait", flow="east--west", state="standby"}'
        values: 1x40
      - series: 'strait_protection{instance="a:8080", job="strait", flow="east--west", verdict="protected"}'
        values: 1x40
      - series: 'strait_protection{instance="b:8080", job="strait", flow="east--west", verdict="unknown"}'
        values: 1x40
      - series: 'strait_flow_lag_records{instance="b:8080", job="strait", flow="east--west"}'
        values: 0+100x40
      - series: 'strait_failover_ready{instance="b:8080", job="strait", flow="east--west", check="lag"}'
        values: 0x40
      - series: 'strait_flow_lost_ranges_total{instance="a:8080", job="strait", flow="east--west", reason="refused"}'
        values: 0x9 1x30
    promql_expr_test:
      - expr: 'count_over_time(ALERTS[40m])'
        eval_time: 40m
        exp_samples: []
  - name: StraitBrokerDown
    interval: 1m
    input_series:
      - series: 'up{instance="b:9100", job="strait-broker"}'
        values: 1x9 0x20
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="StraitBrokerDown", alertstate="firing"}) or vector(0)'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 0
      - expr: 'count(ALERTS{alertname="StraitBrokerDown", alertstate="firing"}) or vector(0)'
        eval_time: 20m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: StraitBrokerOfflinePartitions
    interval: 1m
    input_series:
      - series: 'strait_broker_offline_partitions{instance="b:9100", job="strait-broker"}'
        values: 0x9 2x20
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="StraitBrokerOfflinePartitions", alertstate="firing"}) or vector(0)'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 0
      - expr: 'count(ALERTS{alertname="StraitBrokerOfflinePartitions", alertstate="firing"}) or vector(0)'
        eval_time: 20m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: StraitBrokerErrors
    interval: 1m
    input_series:
      - series: 'strait_broker_errors_total{instance="b:9100", job="strait-broker", api="Produce", error="CORRUPT_MESSAGE"}'
        values: 0x9 0+60x40
      - series: 'strait_broker_errors_total{instance="b:9100", job="strait-broker", api="Fetch", error="NOT_LEADER_OR_FOLLOWER"}'
        values: 0+600x50
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="StraitBrokerErrors", alertstate="firing"}) or vector(0)'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 0
      - expr: 'count(ALERTS{alertname="StraitBrokerErrors", alertstate="firing"}) or vector(0)'
        eval_time: 20m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: StraitGatewayHoldsWrites
    interval: 1m
    input_series:
      - series: 'strait_gateway_held_seconds{instance="g:8081", job="strait-gateway", flow="east--west"}'
        values: 0x9 20+60x10 0x5
      - series: 'strait_gateway_held_seconds{instance="h:8081", job="strait-gateway", flow="east--west"}'
        values: 0x30
    promql_expr_test:
      - expr: 'count by (instance, severity) (ALERTS{alertname="StraitGatewayHoldsWrites", alertstate="firing"})'
        eval_time: 10m
        exp_samples: []
      - expr: 'count by (instance, severity) (ALERTS{alertname="StraitGatewayHoldsWrites", alertstate="firing"})'
        eval_time: 11m
        exp_samples:
          - labels: '{instance="g:8081", severity="critical"}'
            value: 1
      - expr: 'count by (instance, severity) (ALERTS{alertname="StraitGatewayHoldsWrites", alertstate="firing"})'
        eval_time: 21m
        exp_samples: []
  - name: StraitGatewayAllDown
    interval: 1m
    input_series:
      - series: 'up{instance="g:8081", job="strait-gateway"}'
        values: 1x4 0x20
      - series: 'up{instance="h:8081", job="strait-gateway"}'
        values: 1x9 0x15
    promql_expr_test:
      - expr: 'count by (severity) (ALERTS{alertname="StraitGatewayAllDown", alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
      - expr: 'count by (severity) (ALERTS{alertname="StraitGatewayAllDown", alertstate="firing"})'
        eval_time: 11m
        exp_samples:
          - labels: '{severity="critical"}'
            value: 1
  - name: gateways whose pods have vanished page for an hour
    interval: 1m
    input_series:
      - series: 'up{instance="g:8081", job="strait-gateway"}'
        values: 1x9 stale
    promql_expr_test:
      - expr: 'count by (severity) (ALERTS{alertname="StraitGatewayAllDown", alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
      - expr: 'count by (severity) (ALERTS{alertname="StraitGatewayAllDown", alertstate="firing"})'
        eval_time: 11m
        exp_samples:
          - labels: '{severity="critical"}'
            value: 1
      - expr: 'count by (severity) (ALERTS{alertname="StraitGatewayAllDown", alertstate="firing"})'
        eval_time: 71m
        exp_samples: []
  - name: StraitGatewayDown
    interval: 1m
    input_series:
      - series: 'up{instance="g:8081", job="strait-gateway"}'
        values: 1x9 0x20
      - series: 'up{instance="h:8081", job="strait-gateway"}'
        values: 1x9 0 1x19
    promql_expr_test:
      - expr: 'count by (instance) (ALERTS{alertname="StraitGatewayDown", alertstate="firing"})'
        eval_time: 11m
        exp_samples: []
      - expr: 'count by (instance) (ALERTS{alertname="StraitGatewayDown", alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - labels: '{instance="g:8081"}'
            value: 1
  - name: StraitGatewayClusterUnreachable
    interval: 1m
    input_series:
      - series: 'strait_gateway_cluster_reachable{instance="g:8081", job="strait-gateway", flow="east--west", cluster="east"}'
        values: 1x9 0 1x19
      - series: 'strait_gateway_cluster_reachable{instance="g:8081", job="strait-gateway", flow="east--west", cluster="west"}'
        values: 1x9 0x20
      - series: 'strait_gateway_cluster_reachable{instance="h:8081", job="strait-gateway", flow="east--west", cluster="west"}'
        values: 1x30
    promql_expr_test:
      - expr: 'count by (instance, cluster) (ALERTS{alertname="StraitGatewayClusterUnreachable", alertstate="firing"})'
        eval_time: 11m
        exp_samples: []
      - expr: 'count by (instance, cluster) (ALERTS{alertname="StraitGatewayClusterUnreachable", alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - labels: '{instance="g:8081", cluster="west"}'
            value: 1
  - name: StraitGatewayTermsDiffer
    interval: 1m
    input_series:
      - series: 'strait_gateway_term{instance="g:8081", job="strait-gateway", flow="east--west"}'
        values: 0x9 1x20
      - series: 'strait_gateway_term{instance="h:8081", job="strait-gateway", flow="east--west"}'
        values: 0x30
      - series: 'strait_gateway_term{instance="i:8081", job="strait-gateway", flow="north--south"}'
        values: 4x30
    promql_expr_test:
      - expr: 'count by (flow) (ALERTS{alertname="StraitGatewayTermsDiffer", alertstate="firing"})'
        eval_time: 11m
        exp_samples: []
      - expr: 'count by (flow) (ALERTS{alertname="StraitGatewayTermsDiffer", alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - labels: '{flow="east--west"}'
            value: 1
  - name: StraitGatewayBrokersWithoutPort
    interval: 1m
    input_series:
      - series: 'strait_gateway_brokers_without_port{instance="g:8081", job="strait-gateway", flow="east--west"}'
        values: 0x9 2x20
      - series: 'strait_gateway_brokers_without_port{instance="h:8081", job="strait-gateway", flow="east--west"}'
        values: 0x9 2x20
    promql_expr_test:
      - expr: 'count by (flow) (ALERTS{alertname="StraitGatewayBrokersWithoutPort", alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
      - expr: 'count by (flow) (ALERTS{alertname="StraitGatewayBrokersWithoutPort", alertstate="firing"})'
        eval_time: 20m
        exp_samples:
          - labels: '{flow="east--west"}'
            value: 1
  - name: StraitGatewayRefusesConnections
    interval: 1m
    input_series:
      - series: 'strait_gateway_connections_closed_total{instance="g:8081", job="strait-gateway", flow="east--west", reason="limit"}'
        values: 0x9 1x20
      - series: 'strait_gateway_connections_closed_total{instance="g:8081", job="strait-gateway", flow="east--west", reason="memory"}'
        values: 0x9 3x20
      - series: 'strait_gateway_connections_closed_total{instance="g:8081", job="strait-gateway", flow="east--west", reason="idle"}'
        values: 0+50x30
    promql_expr_test:
      - expr: 'count by (reason) (ALERTS{alertname="StraitGatewayRefusesConnections", alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
      - expr: 'count by (reason) (ALERTS{alertname="StraitGatewayRefusesConnections", alertstate="firing"})'
        eval_time: 11m
        exp_samples:
          - labels: '{reason="limit"}'
            value: 1
          - labels: '{reason="memory"}'
            value: 1
      - expr: 'count by (reason) (ALERTS{alertname="StraitGatewayRefusesConnections", alertstate="firing"})'
        eval_time: 20m
        exp_samples: []
  - name: a switch and a replaced gateway raise no alert
    interval: 1m
    input_series:
      - series: 'up{instance="a:8080", job="strait"}'
        values: 1x30
      - series: 'up{instance="g:8081", job="strait-gateway"}'
        values: 1x30
      - series: 'up{instance="h:8081", job="strait-gateway"}'
        values: 1x19 0 stale
      - series: 'up{instance="i:8081", job="strait-gateway"}'
        values: _x20 1x10
      - series: 'strait_gateway_held_seconds{instance="g:8081", job="strait-gateway", flow="east--west"}'
        values: 0x9 8 0x19
      - series: 'strait_gateway_held_seconds{instance="h:8081", job="strait-gateway", flow="east--west"}'
        values: 0x9 18 0x8 stale
      - series: 'strait_gateway_term{instance="g:8081", job="strait-gateway", flow="east--west"}'
        values: 0x10 1x19
      - series: 'strait_gateway_term{instance="h:8081", job="strait-gateway", flow="east--west"}'
        values: 0x11 1x7 stale
      - series: 'strait_gateway_connections_closed_total{instance="g:8081", job="strait-gateway", flow="east--west", reason="switch"}'
        values: 0x10 500x19
    promql_expr_test:
      - expr: 'count_over_time(ALERTS{alertstate="firing"}[30m])'
        eval_time: 30m
        exp_samples: []
  - name: a gateway is not taken for a daemon
    interval: 1m
    input_series:
      - series: 'up{instance="g:8081", job="strait-gateway"}'
        values: 1x30
      - series: 'up{instance="h:8081", job="strait-gateway"}'
        values: 1 0 1 0 1 0 1 0x23
      - series: 'process_start_time_seconds{instance="g:8081", job="strait-gateway"}'
        values: 0+60x30
    promql_expr_test:
      - expr: 'count by (alertname) (count_over_time(ALERTS{alertname!~"StraitGateway.+", alertstate="firing"}[30m]))'
        eval_time: 30m
        exp_samples:
          - labels: '{alertname="StraitDown"}'
            value: 1

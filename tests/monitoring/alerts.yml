# `promtool test rules`: in each test all is well for 9 minutes, and then the fault begins. tests/monitoring/run starts it.
rule_files:
  - ../../deploy/prometheus/rules/strait.yml
  - ../../deploy/prometheus/rules/strait-broker.yml
evaluation_interval: 1m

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
        values: 1x9 0x20
      - series: 'strait_cluster_up{instance="a:8080", job="strait", cluster="west"}'
        values: 1x30
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="StraitClusterDown", alertstate="firing"}) or vector(0)'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 0
      - expr: 'count(ALERTS{alertname="StraitClusterDown", alertstate="firing"}) or vector(0)'
        eval_time: 20m
        exp_samples:
          - labels: '{}'
            value: 1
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
  - name: StraitFailoverNotReady
    interval: 1m
    input_series:
      - series: 'strait_failover_ready{instance="a:8080", job="strait", flow="east--west", check="groups"}'
        values: 1x9 0x20
      - series: 'strait_failover_ready{instance="a:8080", job="strait", flow="east--west", check="lag"}'
        values: 1x30
      - series: 'strait_failover_ready{instance="b:8080", job="strait", flow="east--west", check="lag"}'
        values: 0x30
      - series: 'strait_flow_state{instance="b:8080", job="strait", flow="east--west", state="standby"}'
        values: 1x30
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="StraitFailoverNotReady", alertstate="firing"}) or vector(0)'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 0
      - expr: 'count(ALERTS{alertname="StraitFailoverNotReady", alertstate="firing"}) or vector(0)'
        eval_time: 20m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: StraitSplitBrain
    interval: 1m
    input_series:
      - series: 'strait_failover_split_brain{instance="a:8080", job="strait", flow="east--west"}'
        values: 0x9 1x20
      - series: 'strait_failover_split_brain{instance="b:8080", job="strait", flow="east--west"}'
        values: 0x30
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="StraitSplitBrain", alertstate="firing"}) or vector(0)'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 0
      - expr: 'count(ALERTS{alertname="StraitSplitBrain", alertstate="firing"}) or vector(0)'
        eval_time: 11m
        exp_samples:
          - labels: '{}'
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
      - series: 'strait_flow_lost_ranges_total{instance="a:8080", job="strait", flow="east--west", reason="truncated"}'
        values: 0x9 1x20
      - series: 'strait_flow_lost_ranges_total{instance="a:8080", job="strait", flow="east--west", reason="refused"}'
        values: 0x30
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="StraitRecordsLost", alertstate="firing"}) or vector(0)'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 0
      - expr: 'count(ALERTS{alertname="StraitRecordsLost", alertstate="firing"}) or vector(0)'
        eval_time: 20m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: StraitOffsetsShifted
    interval: 1m
    input_series:
      - series: 'strait_shifted_first_offset{instance="a:8080", job="strait", flow="east--west", topic="orders", partition="0"}'
        values: _x9 0x30
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="StraitOffsetsShifted", alertstate="firing"}) or vector(0)'
        eval_time: 8m
        exp_samples:
          - labels: '{}'
            value: 0
      - expr: 'count(ALERTS{alertname="StraitOffsetsShifted", alertstate="firing"}) or vector(0)'
        eval_time: 11m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: StraitPartitionStopped
    interval: 1m
    input_series:
      - series: 'strait_partitions{instance="a:8080", job="strait", flow="east--west", state="running"}'
        values: 5x40
      - series: 'strait_partitions{instance="a:8080", job="strait", flow="east--west", state="refused"}'
        values: _x9 1x30
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="StraitPartitionStopped", alertstate="firing"}) or vector(0)'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 0
      - expr: 'count(ALERTS{alertname="StraitPartitionStopped", alertstate="firing"}) or vector(0)'
        eval_time: 20m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: StraitTopicNotCopied
    interval: 1m
    input_series:
      - series: 'strait_topics{instance="a:8080", job="strait", flow="east--west", state="conflict"}'
        values: 0x9 1x40
      - series: 'strait_topics{instance="a:8080", job="strait", flow="east--west", state="excluded"}'
        values: 7x50
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="StraitTopicNotCopied", alertstate="firing"}) or vector(0)'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 0
      - expr: 'count(ALERTS{alertname="StraitTopicNotCopied", alertstate="firing"}) or vector(0)'
        eval_time: 25m
        exp_samples:
          - labels: '{}'
            value: 1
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
      - series: 'strait_groups_failed{instance="a:8080", job="strait", flow="east--west"}'
        values: 0x9 1x40
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="StraitGroupsNotSynced", alertstate="firing"}) or vector(0)'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 0
      - expr: 'count(ALERTS{alertname="StraitGroupsNotSynced", alertstate="firing"}) or vector(0)'
        eval_time: 20m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: StraitSyncFailed
    interval: 1m
    input_series:
      - series: 'strait_acls_state{instance="a:8080", job="strait", flow="east--west", state="synced"}'
        values: 1x9 _x40
      - series: 'strait_acls_state{instance="a:8080", job="strait", flow="east--west", state="unauthorized"}'
        values: _x9 1x40
      - series: 'strait_scram_users_state{instance="a:8080", job="strait", flow="east--west", state="off"}'
        values: 1x50
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="StraitSyncFailed", alertstate="firing"}) or vector(0)'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 0
      - expr: 'count(ALERTS{alertname="StraitSyncFailed", alertstate="firing"}) or vector(0)'
        eval_time: 25m
        exp_samples:
          - labels: '{}'
            value: 1
  - name: StraitFlowFenced
    interval: 1m
    input_series:
      - series: 'strait_flow_state{instance="a:8080", job="strait", flow="east--west", state="running"}'
        values: 1x9 _x40
      - series: 'strait_flow_state{instance="a:8080", job="strait", flow="east--west", state="fenced"}'
        values: _x9 1x40
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="StraitFlowFenced", alertstate="firing"}) or vector(0)'
        eval_time: 9m
        exp_samples:
          - labels: '{}'
            value: 0
      - expr: 'count(ALERTS{alertname="StraitFlowFenced", alertstate="firing"}) or vector(0)'
        eval_time: 20m
        exp_samples:
          - labels: '{}'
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

# Recording rules and alerts for `strait replicate`. docs/runbooks/alerts.md has a section for each alert.
# An instance on standby measures a flow from outside, so what it shows is left out.
groups:
  - name: strait-recording
    rules:
      - record: flow:strait_replication_rpo_seconds:max
        expr: max by (flow) (strait_replication_rpo_seconds unless on (instance, flow) strait_flow_state{state="standby"})
      # Workers each report their own shards, but every daemon reports the whole of a paused flow.
      - record: flow:strait_flow_lag_records:sum
        expr: sum by (flow) (strait_flow_lag_records unless on (instance, flow) strait_flow_state{state=~"standby|fenced|paused"}) or max by (flow) (strait_flow_lag_records and on (instance, flow) strait_flow_state{state="paused"})
      # Exists during a timed pause, and for up to 10 minutes after it, in which the flow can catch up.
      - record: flow:strait_flow_planned_pause:present
        expr: max by (flow) (max_over_time(strait_flow_pause_end_timestamp_seconds[10m])) > time() - 600
      - record: flow:strait_flow_records:rate5m
        expr: sum by (flow) (rate(strait_flow_records_total[5m]))
      - record: flow:strait_flow_bytes:rate5m
        expr: sum by (flow) (rate(strait_flow_bytes_total[5m]))
      - record: flow:strait_time_to_drain_seconds:estimate
        expr: flow:strait_flow_lag_records:sum == 0 or flow:strait_flow_lag_records:sum / (-deriv(flow:strait_flow_lag_records:sum[10m]) > 0)
      # These two let StraitFlowMissing tell whether a flow was paused when it was last seen.
      - record: flow:strait_flow_seen_timestamp_seconds:max
        expr: max by (flow) (timestamp(strait_flow_state))
      - record: flow:strait_flow_seen_unpaused_timestamp_seconds:max
        expr: max by (flow) (timestamp(strait_flow_state{state!="paused"}))
  - name: strait-alerts
    rules:
      - alert: StraitDown
        expr: absent(up{job="strait"} == 1)
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: 'No Strait daemon answers'
          description: 'No instance of the job strait answers Prometheus. Nothing is copied, or nobody sees whether it is.'
          runbook_url: docs/runbooks/alerts.md#straitdown
          dashboard_url: '/d/strait'
      - alert: StraitDaemonDown
        expr: up{job="strait"} == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: 'The Strait daemon {{ $labels.instance }} does not answer'
          description: 'Prometheus has failed to scrape this daemon for 2 minutes. Its flows are not copied unless another daemon has taken them over.'
          runbook_url: docs/runbooks/alerts.md#straitdaemondown
          dashboard_url: '/d/strait'
      - alert: StraitFlowMissing
        expr: (max_over_time(flow:strait_flow_seen_unpaused_timestamp_seconds:max[24h]) >= max_over_time(flow:strait_flow_seen_timestamp_seconds:max[24h])) unless on (flow) strait_flow_state
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'No daemon runs {{ $labels.flow }}'
          description: 'No daemon has reported this flow for 5 minutes, and it was not paused before. Its records are not copied, and its other alerts cannot fire.'
          runbook_url: docs/runbooks/alerts.md#straitflowmissing
          dashboard_url: '/d/strait'
      - alert: StraitRestarting
        expr: changes(process_start_time_seconds{job="strait"}[15m]) > 2
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} restarts again and again'
          description: 'The daemon started {{ $value }} times within 15 minutes.'
          runbook_url: docs/runbooks/alerts.md#straitrestarting
          dashboard_url: '/d/strait'
      - alert: StraitClusterDown
        expr: max by (cluster) (strait_cluster_up) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Cluster {{ $labels.cluster }} does not answer'
          description: 'No daemon reaches cluster {{ $labels.cluster }}, or it refuses the login. Its flows stand still.'
          runbook_url: docs/runbooks/alerts.md#straitclusterdown
          dashboard_url: '/d/strait'
      - alert: StraitRpoBreached
        expr: (flow:strait_replication_rpo_seconds:max > on (flow) max by (flow) (strait_flow_rpo_target_seconds)) unless on (flow) flow:strait_flow_planned_pause:present
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.flow }} is further behind than allowed'
          description: 'If the source failed now, the last {{ $value | humanizeDuration }} of records would be lost, which is more than rpo_target_ms allows.'
          runbook_url: docs/runbooks/alerts.md#straitrpobreached
          dashboard_url: '/d/strait'
      - alert: StraitFailoverNotReady
        expr: (min by (flow, check) (strait_failover_ready unless on (instance, flow) strait_flow_state{state="standby"}) == 0) unless on (flow) strait_flow_state{state="paused"}
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.flow }} can''t fail over ({{ $labels.check }})'
          description: 'The check {{ $labels.check }} has failed for 5 minutes. `strait flow readiness {{ $labels.flow }}` shows the fix.'
          runbook_url: docs/runbooks/alerts.md#straitfailovernotready
          dashboard_url: '/d/strait-flow'
      - alert: StraitSplitBrain
        expr: max by (flow) (strait_failover_split_brain) == 1
        labels:
          severity: critical
        annotations:
          summary: 'Applications write at both clusters of {{ $labels.flow }}'
          description: 'Clients have moved to the target, but applications have written at the source within the last 5 minutes. These records are not copied.'
          runbook_url: docs/runbooks/alerts.md#straitsplitbrain
          dashboard_url: '/d/strait-flow'
      - alert: StraitReplicationStalled
        expr: (flow:strait_flow_lag_records:sum > 0 and flow:strait_flow_records:rate5m == 0) unless on (flow) strait_flow_state{state="paused"}
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.flow }} copies nothing'
          description: '{{ $value }} records wait at the source, and none was copied for 5 minutes.'
          runbook_url: docs/runbooks/alerts.md#straitreplicationstalled
          dashboard_url: '/d/strait'
      - alert: StraitLagNotMeasured
        expr: time() - max by (flow) (strait_flow_lag_measured_timestamp_seconds) > 120
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'The lag of {{ $labels.flow }} is unknown'
          description: 'The source has not told where its partitions end for {{ $value | humanizeDuration }}.'
          runbook_url: docs/runbooks/alerts.md#straitlagnotmeasured
          dashboard_url: '/d/strait'
      - alert: StraitRecordsLost
        expr: sum by (flow, reason) (increase(strait_flow_lost_ranges_total[15m])) > 0
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.flow }} lost records ({{ $labels.reason }})'
          description: 'Source offsets were found that will never be copied. `strait flow losses {{ $labels.flow }}` lists them.'
          runbook_url: docs/runbooks/alerts.md#straitrecordslost
          dashboard_url: '/d/strait'
      - alert: StraitPartitionStopped
        expr: sum by (flow, state) (strait_partitions{state=~"retention_gap|recreated|truncated|diverged|refused|unauthorized"}) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'Partitions of {{ $labels.flow }} are stopped ({{ $labels.state }})'
          description: '{{ $value }} partitions are not copied until somebody acts.'
          runbook_url: docs/runbooks/alerts.md#straitpartitionstopped
          dashboard_url: '/d/strait'
      - alert: StraitOffsetsShifted
        expr: min by (flow, topic, partition) (strait_shifted_first_offset)
        labels:
          severity: critical
        annotations:
          summary: 'Records of {{ $labels.topic }}-{{ $labels.partition }} have other offsets at the target of {{ $labels.flow }}'
          description: 'From source offset {{ $value | printf "%.0f" }} on, an application that resumes by its stored offsets reads records twice.'
          runbook_url: docs/runbooks/alerts.md#straitoffsetsshifted
          dashboard_url: '/d/strait'
      - alert: StraitTopicNotCopied
        expr: max by (flow, state) (strait_topics{state=~"conflict|refused"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Topics of {{ $labels.flow }} are not copied ({{ $labels.state }})'
          description: '{{ $value }} topics that `topics` includes have no remote topic, or are hidden by the source.'
          runbook_url: docs/runbooks/alerts.md#straittopicnotcopied
          dashboard_url: '/d/strait'
      - alert: StraitBacklogGrowing
        expr: (flow:strait_flow_lag_records:sum > 0 and deriv(flow:strait_flow_lag_records:sum[15m]) > 0) unless on (flow) flow:strait_flow_planned_pause:present
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.flow }} falls further behind'
          description: 'The lag has grown for half an hour and is {{ $value }} records.'
          runbook_url: docs/runbooks/alerts.md#straitbackloggrowing
          dashboard_url: '/d/strait'
      - alert: StraitGroupsNotSynced
        expr: max by (flow) (strait_groups_failed) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Group offsets of {{ $labels.flow }} are not synced'
          description: 'After a failover consumers would resume where their groups were when this began.'
          runbook_url: docs/runbooks/alerts.md#straitgroupsnotsynced
          dashboard_url: '/d/strait'
      - alert: StraitSyncFailed
        expr: max by (flow, kind) (label_replace(strait_acls_state{state=~"failed|unauthorized"}, "kind", "acls", "", "") or label_replace(strait_client_quotas_state{state=~"failed|unauthorized"}, "kind", "client_quotas", "", "") or label_replace(strait_scram_users_state{state=~"failed|unauthorized"}, "kind", "scram_users", "", "")) == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.kind }} of {{ $labels.flow }} are not synced'
          description: 'A cluster refuses or does not answer, so that the target may lack {{ $labels.kind }} of the source.'
          runbook_url: docs/runbooks/alerts.md#straitsyncfailed
          dashboard_url: '/d/strait'
      - alert: StraitFlowFenced
        expr: max by (flow, instance) (strait_flow_state{state="fenced"}) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.flow }} is fenced on {{ $labels.instance }}'
          description: 'The instance was suspended and lost the flow to another one. It copies nothing until it is restarted.'
          runbook_url: docs/runbooks/alerts.md#straitflowfenced
          dashboard_url: '/d/strait'
      - alert: StraitWorkersRebalancing
        expr: increase(strait_rebalances_total[15m]) > 5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Workers of {{ $labels.group }} rebalance again and again'
          description: '{{ $labels.instance }} took part in {{ $value }} rebalances within 15 minutes. Shards that move are not copied meanwhile.'
          runbook_url: docs/runbooks/alerts.md#straitworkersrebalancing
          dashboard_url: '/d/strait'

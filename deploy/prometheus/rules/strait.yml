# Recording rules and alerts for `strait replicate`. docs/runbooks/alerts.md has a section for each alert.
# The daemons decide what is wrong and export it as strait_problem. An alert adds how long that must last, and combines the daemons.
groups:
  - name: strait-recording
    rules:
      # An instance on standby measures a flow from outside, so what it shows is left out.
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
      # A standby that cannot reach a cluster leaves the state `standby`, and assumes that the flow stands still, although another daemon runs it.
      - record: instance_flow:strait_flow_cut_off_standby:present
        expr: |-
          max by (instance, flow) (strait_flow_state{state!~"running|throttled"})
          and on (instance) strait_cluster_up == 0
          and on (flow) strait_flow_state{state=~"running|throttled"}
          unless on (instance) strait_worker_shares > 0
      # These two let StraitFlowMissing tell whether a flow was paused or retired when it was last seen.
      - record: flow:strait_flow_seen_timestamp_seconds:max
        expr: max by (flow) (timestamp(strait_flow_state) or timestamp(strait_flow_retired))
      - record: flow:strait_flow_seen_unpaused_timestamp_seconds:max
        expr: max by (flow) (timestamp(strait_flow_state{state!="paused"}))
  - name: strait-alerts
    rules:
      # The problems of `strait status`, each with the severity that it has there.
      # A worker knows only its own shards, so one daemon that reports a problem is enough.
      - alert: StraitAwaitingApproval
        expr: max by (flow) (strait_problem{code="awaiting_approval"})
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'A move of {{ $labels.flow }} waits for an approval'
          description: 'Nothing happens until another user runs `strait failover approve`. `strait status {{ $labels.flow }} operation` shows the request.'
          runbook_url: docs/runbooks/alerts.md#straitawaitingapproval
          dashboard_url: '/d/strait'
      - alert: StraitSplitBrain
        expr: max by (flow) (strait_problem{code="split_brain"})
        labels:
          severity: critical
        annotations:
          summary: 'Applications write at both clusters of {{ $labels.flow }}'
          description: 'Clients have moved to the target, but applications have written at the source within the last 5 minutes. These records are not copied.'
          runbook_url: docs/runbooks/alerts.md#straitsplitbrain
          dashboard_url: '/d/strait-flow'
      # A cluster is down only if no daemon reaches it. Problems belong to flows, so strait_cluster_up adds the clusters that no flow uses.
      - alert: StraitClusterDown
        expr: |-
          (max by (cluster) (label_replace(strait_problem{code="cluster_down"}, "cluster", "$1", "subject", "(.*)")) or max by (cluster) (strait_cluster_up))
          unless on (cluster) strait_cluster_up == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Cluster {{ $labels.cluster }} does not answer'
          description: 'No daemon reaches cluster {{ $labels.cluster }}, or it refuses the login. Its flows stand still. `strait status` shows the next step.'
          runbook_url: docs/runbooks/alerts.md#straitclusterdown
          dashboard_url: '/d/strait'
      - alert: StraitGatewaySilent
        expr: max by (flow) (strait_problem{code="gateway_down"})
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: 'No gateway of {{ $labels.flow }} is serving'
          description: 'All instances of the gateway are stopped or silent, or hold writes. Its clients probably cannot use Kafka.'
          runbook_url: docs/runbooks/alerts.md#straitgatewaysilent
          dashboard_url: '/d/strait-gateway'
      - alert: StraitClientsLockedOut
        expr: max by (flow) (strait_problem{code="clients_locked_out"})
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: 'Clients of {{ $labels.flow }} cannot log in since the last move'
          description: 'The active cluster refuses logins that worked before the gateway switched to it. `strait status {{ $labels.flow }} gateway` names them.'
          runbook_url: docs/runbooks/alerts.md#straitclientslockedout
          dashboard_url: '/d/strait-gateway'
      - alert: StraitClientsRefused
        expr: max by (flow) (strait_problem{code="clients_refused"})
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The gateway of {{ $labels.flow }} keeps turning clients away'
          description: '`strait status {{ $labels.flow }} gateway` names these clients and the reasons.'
          runbook_url: docs/runbooks/alerts.md#straitclientsrefused
          dashboard_url: '/d/strait-gateway'
      # This alert has no `for`, which would leave gaps in the page. It waits a minute, except after an outage, when it takes over from
      # StraitClusterDown at once. While no daemon can tell, as during a restart, it keeps firing for up to 5 minutes.
      - alert: StraitNoCopy
        expr: |-
          max by (flow, cluster) (label_replace(
            strait_problem{code="no_copy"} and on (flow) (
              strait_problem{code="no_copy"} offset 1m
              or max_over_time(strait_problem{code="cluster_down"}[2m])
              or ALERTS{alertname="StraitNoCopy"}
            )
            or (
              max_over_time(strait_problem{code="no_copy"}[5m]) and on (flow) ALERTS{alertname="StraitNoCopy"}
              unless on (flow) (strait_protection unless on (instance, flow) strait_problem{code="active_side_unknown"})
            ),
            "cluster", "$1", "subject", "(.*)"
          ))
        labels:
          severity: critical
        annotations:
          summary: 'New records at {{ $labels.cluster }} have no copy ({{ $labels.flow }})'
          description: 'Clients work at {{ $labels.cluster }}, and nothing copies their records to the other cluster. `strait status {{ $labels.flow }}` shows the next step.'
          runbook_url: docs/runbooks/alerts.md#straitnocopy
          dashboard_url: '/d/strait'
      - alert: StraitActiveSideUnknown
        expr: max by (flow, instance) (strait_problem{code="active_side_unknown"})
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} does not know where the clients of {{ $labels.flow }} work'
          description: 'This daemon cannot read the record of the active side, so it cannot tell whether the active cluster has a copy.'
          runbook_url: docs/runbooks/alerts.md#straitactivesideunknown
          dashboard_url: '/d/strait'
      - alert: StraitPartitionStopped
        expr: max by (flow, state) (label_replace(strait_problem{code="partition_stopped"}, "state", "$1", "subject", "(.*)"))
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'Partitions of {{ $labels.flow }} are stopped ({{ $labels.state }})'
          description: 'These partitions are not copied until somebody acts. `strait status {{ $labels.flow }} partitions` lists them.'
          runbook_url: docs/runbooks/alerts.md#straitpartitionstopped
          dashboard_url: '/d/strait'
      - alert: StraitFlowPaused
        expr: max by (flow) (strait_problem{code="flow_paused"})
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.flow }} is paused indefinitely'
          description: 'The flow or some of its topics have been paused for 15 minutes without an end time, so their new records have no copy.'
          runbook_url: docs/runbooks/alerts.md#straitflowpaused
          dashboard_url: '/d/strait'
      - alert: StraitFlowFenced
        expr: max by (flow, instance) (strait_problem{code="flow_fenced"})
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.flow }} is fenced on {{ $labels.instance }}'
          description: 'The instance was suspended and lost the flow to another one. It copies nothing until it is restarted.'
          runbook_url: docs/runbooks/alerts.md#straitflowfenced
          dashboard_url: '/d/strait'
      - alert: StraitFlowError
        expr: max by (flow, instance) (strait_problem{code="flow_error"})
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.flow }} has an error on {{ $labels.instance }}'
          description: 'The flow has had an error for 5 minutes, although its clusters answer. `strait status {{ $labels.flow }}` on that daemon shows it.'
          runbook_url: docs/runbooks/alerts.md#straitflowerror
          dashboard_url: '/d/strait'
      # A flow has time to catch up after a timed pause. The second operand covers a daemon that fails to end such a pause.
      - alert: StraitRpoBreached
        expr: |-
          (
            max by (flow) (strait_problem{code="rpo_breached"} unless on (instance, flow) instance_flow:strait_flow_cut_off_standby:present)
            or (flow:strait_replication_rpo_seconds:max > on (flow) max by (flow) (strait_flow_rpo_target_seconds) and on (flow) strait_flow_pause_end_timestamp_seconds)
          ) unless on (flow) flow:strait_flow_planned_pause:present
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.flow }} is further behind than allowed'
          description: 'If the source failed now, more records would be lost than rpo_target_ms allows.{{ with printf "flow:strait_replication_rpo_seconds:max{flow=%q}" $labels.flow | query }} The flow is {{ . | first | value | humanizeDuration }} behind.{{ end }}'
          runbook_url: docs/runbooks/alerts.md#straitrpobreached
          dashboard_url: '/d/strait'
      - alert: StraitRecordsLost
        expr: max by (flow, reason) (label_replace(strait_problem{code="records_lost"}, "reason", "$1", "subject", "(.*)"))
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.flow }} lost records ({{ $labels.reason }})'
          description: 'Source offsets were found that will never be copied. `strait status {{ $labels.flow }} losses` lists them.'
          runbook_url: docs/runbooks/alerts.md#straitrecordslost
          dashboard_url: '/d/strait'
      - alert: StraitOffsetsShifted
        expr: min by (flow, topic, partition) (strait_shifted_first_offset) and on (flow) strait_problem{code="offsets_shifted"}
        labels:
          severity: critical
        annotations:
          summary: 'Records of {{ $labels.topic }}-{{ $labels.partition }} have other offsets at the target of {{ $labels.flow }}'
          description: 'From source offset {{ $value | printf "%.0f" }} on, an application that resumes by its stored offsets reads records twice.'
          runbook_url: docs/runbooks/alerts.md#straitoffsetsshifted
          dashboard_url: '/d/strait'
      - alert: StraitIdlePattern
        expr: max by (flow, pattern) (label_replace(strait_problem{code="idle_pattern"}, "pattern", "$1", "subject", "(.*)"))
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The pattern {{ $labels.pattern }} of {{ $labels.flow }} matches no topic'
          description: 'The topics that it was meant to select are not copied. `strait status {{ $labels.flow }}` shows the fix.'
          runbook_url: docs/runbooks/alerts.md#straitidlepattern
          dashboard_url: '/d/strait'
      - alert: StraitTopicNotCopied
        expr: max by (flow, state) (label_replace(strait_problem{code="topic_not_copied"}, "state", "$1", "subject", "(.*)"))
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Topics of {{ $labels.flow }} are not copied ({{ $labels.state }})'
          description: 'Topics that `topics` includes have no remote topic, or are hidden by the source. `strait status {{ $labels.flow }} topics` lists them.'
          runbook_url: docs/runbooks/alerts.md#straittopicnotcopied
          dashboard_url: '/d/strait'
      - alert: StraitTopicDeleted
        expr: max by (flow) (strait_problem{code="topic_deleted"})
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'A topic of {{ $labels.flow }} has vanished at the active cluster'
          description: 'Only its copy is left. `strait status {{ $labels.flow }}` names the topic, and the command that restores it.'
          runbook_url: docs/runbooks/alerts.md#straittopicdeleted
          dashboard_url: '/d/strait'
      # A first copy is expected to be far behind. If it stops, StraitReplicationStalled pages.
      - alert: StraitFirstCopySlow
        expr: max by (flow) (strait_problem{code="first_copy"})
        for: 12h
        labels:
          severity: warning
        annotations:
          summary: 'The first copy of {{ $labels.flow }} has not ended after 12 hours'
          description: 'Its topics are not protected until it ends. `strait status {{ $labels.flow }}` shows what is left.'
          runbook_url: docs/runbooks/alerts.md#straitfirstcopyslow
          dashboard_url: '/d/strait-flow'
      - alert: StraitGroupsNotSynced
        expr: max by (flow) (strait_problem{code="sync_failed", subject="groups"})
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Group offsets of {{ $labels.flow }} are not synced'
          description: 'After a failover consumers would resume where their groups were when this began.'
          runbook_url: docs/runbooks/alerts.md#straitgroupsnotsynced
          dashboard_url: '/d/strait'
      - alert: StraitSyncFailed
        expr: max by (flow, kind) (label_replace(strait_problem{code="sync_failed", subject!="groups"}, "kind", "$1", "subject", "(.*)"))
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.kind }} of {{ $labels.flow }} are not synced'
          description: 'The target may lack {{ $labels.kind }} of the source. `strait status {{ $labels.flow }}` shows the error.'
          runbook_url: docs/runbooks/alerts.md#straitsyncfailed
          dashboard_url: '/d/strait'
      - alert: StraitCopyDiffers
        expr: max by (flow, kind) (label_replace(strait_problem{code="copy_differs"}, "kind", "$1", "subject", "(.*)"))
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The copy of {{ $labels.flow }} differs from its source ({{ $labels.kind }})'
          description: 'A move would lose records. `strait status {{ $labels.flow }} losses` lists the differences.'
          runbook_url: docs/runbooks/alerts.md#straitcopydiffers
          dashboard_url: '/d/strait'
      - alert: StraitFailoverNotReady
        expr: max by (flow, check) (label_replace(strait_problem{code="not_ready"}, "check", "$1", "subject", "(.*)"))
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.flow }} can''t fail over ({{ $labels.check }})'
          description: 'The check {{ $labels.check }} has failed for 5 minutes. `strait status {{ $labels.flow }} readiness` shows the fix.'
          runbook_url: docs/runbooks/alerts.md#straitfailovernotready
          dashboard_url: '/d/strait-flow'

      # What no daemon can say about itself.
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
      - alert: StraitClusterUnreachable
        expr: max by (cluster, instance) (strait_cluster_up) == 0 and on (cluster) strait_cluster_up == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} cannot reach cluster {{ $labels.cluster }}'
          description: 'Other daemons reach this cluster. This one can neither copy the flows of the cluster nor take them over.'
          runbook_url: docs/runbooks/alerts.md#straitclusterunreachable
          dashboard_url: '/d/strait'
      - alert: StraitHealthMissing
        expr: max by (instance) (strait_flow_state) unless on (instance) strait_protection
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} does not report its problems'
          description: 'The daemon is older than these rules, or Prometheus drops some of its metrics. Most alerts cannot fire for its flows.'
          runbook_url: docs/runbooks/alerts.md#straithealthmissing
          dashboard_url: '/d/strait'

      # What shows only over time.
      - alert: StraitRestarting
        expr: changes(process_start_time_seconds{job="strait"}[15m]) > 2 or changes(up{job="strait"}[15m]) > 5
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} restarts or misses scrapes again and again'
          description: 'The daemon has restarted, or failed to answer Prometheus, more than twice within 15 minutes.'
          runbook_url: docs/runbooks/alerts.md#straitrestarting
          dashboard_url: '/d/strait'
      # A flow that pads its remote partitions copies no records yet.
      - alert: StraitReplicationStalled
        expr: (flow:strait_flow_lag_records:sum > 0 and flow:strait_flow_records:rate5m == 0) unless on (flow) strait_flow_state{state=~"paused|padding"}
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

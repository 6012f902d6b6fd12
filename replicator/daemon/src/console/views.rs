//! The daemon's status as pages take it.

use strait_console::view::{
    Check, Clients, Cluster, Flow, FlowDetails, FlowError, Group, Loss, NotCopied, Overview, Partition,
    Replay,
};
use strait_failover::readiness::Readiness;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::status::{FlowStatus, PartitionStatus};

use super::history::FlowHistory;

pub(super) fn overview<'a>(
    flows: &'a [FlowStatus],
    clusters: &'a [(String, bool)],
    histories: impl Iterator<Item = FlowHistory>,
) -> Overview<'a> {
    let mut shown = Overview { now_ms: unix_ms(), ..Overview::default() };
    for (status, history) in flows.iter().zip(histories) {
        for alias in [&status.source, &status.target] {
            if !shown.clusters.iter().any(|cluster| cluster.alias == *alias) {
                let known = clusters.iter().find(|(known, _)| known == alias);
                shown.clusters.push(Cluster { alias, is_reached: known.map(|(_, is_reached)| *is_reached) });
            }
        }
        shown.events.extend(history.events.iter().cloned());
        shown.flows.push(flow(status, history));
    }
    shown
}

/// Without groups where a page does not show them: there can be thousands, each with its offsets.
pub(super) fn details(status: &FlowStatus, mut history: FlowHistory, has_groups: bool) -> FlowDetails<'_> {
    let groups = status.groups.statuses().take(if has_groups { usize::MAX } else { 0 });
    let groups =
        groups.map(|group| Group { state: group.state.as_str(), id: group.id, reason: group.reason });
    let losses = status.ledger().iter().map(|loss| Loss {
        topic: &loss.topic,
        partition: loss.partition,
        reason: &loss.reason,
        first_offset: loss.first_offset,
        last_offset: loss.last_offset,
        at_ms: loss.at_ms,
    });
    let not_copied = status.not_copied.iter().map(|topic| NotCopied {
        topic: &topic.topic,
        remote_topic: &topic.remote_topic,
        state: topic.state.as_str(),
        reason: &topic.reason,
    });
    FlowDetails {
        now_ms: unix_ms(),
        partitions: status.partitions.iter().map(partition).collect(),
        not_copied: not_copied.collect(),
        topic_rates: std::mem::take(&mut history.topic_rates),
        topic_history: std::mem::take(&mut history.topic),
        groups: groups.collect(),
        group_count: status.groups.states().count(),
        groups_error: status.groups_error(),
        losses: losses.collect(),
        events: std::mem::take(&mut history.events),
        settings: None,
        failover: Default::default(),
        flow: flow(status, history),
    }
}

fn flow(status: &FlowStatus, history: FlowHistory) -> Flow<'_> {
    let errors = status.errors.iter();
    let errors = errors.map(|one| FlowError { error: &one.error, since_ms: one.since_ms, at_ms: one.at_ms });
    Flow {
        id: &status.id,
        source: &status.source,
        target: &status.target,
        state: status.shown_state(),
        lag_records: status.lag_records,
        lag_seconds: status.lag_seconds,
        records_per_second: status.records_per_second,
        bytes_per_second: status.bytes_per_second,
        partition_count: status.partition_count,
        records_total: status.records_total,
        errors: errors.collect(),
        history: history.flow,
        readiness: None,
        clients: Clients::default(),
    }
}

/// As the pages show it.
pub(super) fn readiness(found: Readiness) -> strait_console::view::Readiness {
    let checks = found.checks.into_iter().map(|result| Check {
        name: result.check.as_str().to_owned(),
        level: result.level.into(),
        found: result.found,
        fix: result.fix,
    });
    let replay = found.replay.into_iter();
    let replay =
        replay.map(|group| Replay { group: group.group, records: group.records, reason: group.reason });
    strait_console::view::Readiness {
        is_ready: found.is_ready,
        evaluated_at_ms: found.evaluated_at_ms,
        checks: checks.collect(),
        loss_records: found.loss.records,
        loss_seconds: found.loss.seconds,
        drain_seconds: found.drain_seconds,
        replay: replay.collect(),
    }
}

fn partition(status: &PartitionStatus) -> Partition<'_> {
    Partition {
        topic: &status.topic,
        partition: status.partition,
        remote_topic: &status.remote_topic,
        state: status.state.as_str(),
        detail: &status.detail,
        position: status.position,
        source_end: status.source_end,
        lag_records: status.lag_records,
        lag_seconds: status.lag_seconds,
    }
}

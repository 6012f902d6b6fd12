//! The daemon's status as pages take it.

use std::collections::HashMap;

use strait_console::view::{
    Acl, Check, Cluster, ClusterDifference, Config, Flow, FlowDetails, FlowError, Group, GroupOffset, Loss,
    NotCopied, Overview, Partition, Replay, Setting,
};
use strait_failover::readiness::Readiness;
use strait_replicator_core::copy::StateName;
use strait_replicator_core::group::{GroupState, PartitionSync};
use strait_replicator_core::rename::is_canary_topic;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::status::{
    BrokerStatus, ClusterStatus, FlowStatus, GroupPartitionStatus, GroupStatus, LedgerEntry, PartitionStatus,
};
use strait_replicator_operations::control::DesiredFlow;

use super::history::{FlowHistory, is_problem, lag_seconds};
use crate::settings;

pub(super) fn overview<'a>(
    flows: &'a [FlowStatus],
    clusters: &'a [ClusterStatus],
    histories: impl Iterator<Item = FlowHistory>,
) -> Overview<'a> {
    let clusters = clusters.iter().map(cluster).collect();
    let mut shown = Overview { now_ms: unix_ms(), clusters, ..Overview::default() };
    for (status, mut history) in flows.iter().zip(histories) {
        shown.events.append(&mut history.events);
        shown.flows.push(flow(status, history));
    }
    shown
}

fn cluster(status: &ClusterStatus) -> Cluster<'_> {
    let broker = |BrokerStatus { id, host, port, rack }: &BrokerStatus| {
        let rack = rack.as_ref().map(|rack| format!(", rack {rack}"));
        format!("{id}: {host}:{port}{}", rack.unwrap_or_default())
    };
    Cluster {
        alias: &status.alias,
        is_reached: status.reached,
        error: status.error.as_deref().zip(status.error_since_ms),
        bootstrap: &status.addresses,
        id: status.cluster_id.as_deref(),
        brokers: status.brokers.iter().map(broker).collect(),
    }
}

/// Without partitions, groups, configs, ACLs and whatever else only one page shows.
pub(super) fn details(status: &FlowStatus, mut history: FlowHistory) -> FlowDetails<'_> {
    let not_copied = status.not_copied.iter().map(|topic| NotCopied {
        topic: &topic.topic,
        remote_topic: &topic.remote_topic,
        state: topic.state.as_str(),
        reason: &topic.reason,
    });
    FlowDetails {
        now_ms: unix_ms(),
        not_copied: not_copied.collect(),
        topic_rates: std::mem::take(&mut history.topic_rates),
        topic_history: std::mem::take(&mut history.topic),
        groups_read_at_ms: Some(status.groups.at_ms).filter(|at_ms| *at_ms > 0),
        groups_error: status.groups_error(),
        losses: status.ledger().iter().map(|entry| loss(entry, false)).collect(),
        events: std::mem::take(&mut history.events),
        is_synced_elsewhere: status.is_synced_elsewhere,
        configs_compared_at_ms: Some(status.configs.at_ms).filter(|at_ms| *at_ms > 0),
        acl_sync: (status.acls.state.as_str(), &status.acls.reason),
        flow: flow(status, history),
        ..FlowDetails::default()
    }
}

pub(super) fn loss(entry: &LedgerEntry, is_open: bool) -> Loss<'_> {
    let LedgerEntry { ref topic, partition, ref reason, first_offset, last_offset, at_ms } = *entry;
    Loss {
        topic,
        partition,
        reason,
        first_offset,
        last_offset,
        at_ms,
        is_open,
        skipped_by: None,
        saved_in: None,
        is_still_there: None,
    }
}

/// Those of one topic, or of all. Strait's own topics are shown only if they have stopped.
pub(super) fn partitions<'a>(
    status: &'a FlowStatus,
    topic: Option<&str>,
    is_own: impl Fn(&str) -> bool,
) -> Vec<Partition<'a>> {
    let asked = status.partitions.iter().filter(|one| topic.is_none_or(|topic| one.topic == topic));
    asked
        .filter(|one| is_problem(one.state) || !is_own(&one.topic))
        .map(|one| partition(status, one))
        .collect()
}

/// The status calls a flow that a move holds paused, and counts the copies at its source as lag.
pub(super) fn show_as_held(details: &mut FlowDetails<'_>) {
    if details.flow.state == "paused" {
        details.flow.state = "held";
    }
    for partition in details.partitions.iter_mut().filter(|partition| partition.state == "paused") {
        (partition.state, partition.detail, partition.lag_records, partition.lag_seconds) =
            ("held", "", None, None);
    }
}

/// The ends of the source's partitions that are being measured.
struct Ends<'a>(HashMap<(&'a str, i32), i64>);

impl<'a> Ends<'a> {
    /// Old offsets of groups must not be compared with them.
    fn of(flow: &'a FlowStatus, are_groups_old: bool) -> Self {
        let measured = flow.partitions.iter().filter(|one| one.lag_records.is_some() && !are_groups_old);
        Self(
            measured.filter_map(|one| Some(((one.topic.as_str(), one.partition), one.source_end?))).collect(),
        )
    }

    fn lag(&self, place: &GroupPartitionStatus) -> Option<i64> {
        self.0
            .get(&(&*place.topic, place.partition))
            .map(|end| end.saturating_sub(place.source_offset).max(0))
    }
}

pub(super) fn groups(flow: &FlowStatus, are_old: bool) -> Vec<Group> {
    let ends = Ends::of(flow, are_old);
    flow.groups.statuses().map(|status| group(status, &ends, are_old)).collect()
}

fn group(status: GroupStatus, ends: &Ends<'_>, is_old: bool) -> Group {
    let (state, reason) =
        if is_old { ("outdated", String::new()) } else { (status.state.as_str(), status.reason) };
    let lags = status.partitions.iter().map(|place| ends.lag(place));
    let lag_records = lags.reduce(|sum, lag| Some(sum?.saturating_add(lag?))).flatten();
    Group {
        id: status.id,
        state,
        reason,
        partition_count: status.partitions.len(),
        lag_records,
        offsets: Vec::new(),
    }
}

pub(super) fn group_with_offsets(flow: &FlowStatus, status: GroupStatus, is_old: bool) -> Group {
    let ends = Ends::of(flow, is_old);
    let offsets = status.partitions.iter().map(|one| GroupOffset {
        topic: one.topic.to_string(),
        partition: one.partition,
        source_offset: one.source_offset,
        translated_offset: one.target_offset,
        target_offset: committed_at_target(flow, &status.id, one),
        lag_records: ends.lag(one),
        translation: one.translation,
        sync: one.sync,
    });
    let offsets = offsets.collect();
    Group { offsets, ..group(status, &ends, is_old) }
}

/// The sync does not read the offsets of a group that has members at the target.
fn committed_at_target(flow: &FlowStatus, group: &str, place: &GroupPartitionStatus) -> Option<i64> {
    let outcome = flow.groups.outcomes.get(group)?;
    match outcome.partitions.get(&*place.remote_topic)?.get(&place.partition)? {
        PartitionSync::AheadAtTarget { committed } => Some(*committed),
        PartitionSync::Commit { offset } if outcome.state != GroupState::Failed => Some(*offset),
        PartitionSync::Synced => place.target_offset,
        _ => None,
    }
}

pub(super) fn configs(status: &FlowStatus, is_own: impl Fn(&str) -> bool) -> Vec<Config<'_>> {
    let configs = status.configs.configs.iter().filter(|one| !is_own(&one.topic));
    let configs = configs.map(|one| Config {
        topic: &one.topic,
        key: &one.setting,
        source_value: one.source_value.as_deref(),
        target_value: one.target_value.as_deref(),
        state: one.state.as_str(),
        reason: &one.reason,
    });
    configs.collect()
}

pub(super) fn acls(status: &FlowStatus) -> Vec<Acl<'_>> {
    let acls = status.acls.acls.iter().map(|one| Acl {
        topic: &one.topic,
        pattern: one.pattern,
        principal: &one.principal,
        host: &one.host,
        operation: &one.operation,
        permission: one.permission,
        state: serde_json::json!(one.state).as_str().unwrap_or_default().to_owned(),
        reason: &one.reason,
    });
    acls.collect()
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
        lag_seconds: lag_seconds(status, unix_ms()),
        records_per_second: status.records_per_second,
        partition_count: status
            .partitions
            .iter()
            .filter(|one| is_problem(one.state) || !is_canary_topic(&one.topic))
            .count(),
        stopped_partitions: status
            .partitions
            .iter()
            .filter(|one| is_problem(status.state) && is_problem(one.state))
            .count(),
        errors: errors.collect(),
        history: history.flow,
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
    let differences = found.differences.into_iter().map(|one| ClusterDifference {
        is_acceptable: one.accepted.is_none() && one.obstacle_to_acceptance().is_none(),
        found: one.describe(),
        name: one.name,
        state: one.state.into(),
        fix: one.fix,
    });
    strait_console::view::Readiness {
        differences: differences.collect(),
        unlisted_differences: found.unlisted_differences,
        is_ready: found.is_ready,
        evaluated_at_ms: found.evaluated_at_ms,
        checks: checks.collect(),
        drain_seconds: found.drain_seconds,
        replay: replay.collect(),
    }
}

fn partition<'a>(flow: &FlowStatus, status: &'a PartitionStatus) -> Partition<'a> {
    Partition {
        topic: &status.topic,
        partition: status.partition,
        remote_topic: &status.remote_topic,
        state: status.state.as_str(),
        detail: &status.detail,
        position: status.position,
        source_end: status.source_end,
        lag_records: status.lag_records,
        lag_seconds: status
            .lag_seconds
            .filter(|_| flow.state != StateName::Paused || status.lag_records == Some(0)),
    }
}

pub(super) fn settings(desired: &DesiredFlow) -> Vec<Setting> {
    let shown = |settings::Setting { key, value, origin, at_ms, by, reason }| Setting {
        key,
        value: value.to_string(),
        origin: <&str>::from(origin).to_owned(),
        at_ms,
        by,
        reason,
    };
    settings::of_flow(desired, str::to_owned).into_iter().map(shown).collect()
}

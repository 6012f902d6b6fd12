//! The daemon's status as pages take it.

use std::collections::HashMap;

use strait_console::view::{
    Acl, Check, Cluster, Config, Flow, FlowDetails, FlowError, Group, GroupOffset, Loss, NotCopied, Overview,
    Partition, Replay, Setting,
};
use strait_failover::readiness::Readiness;
use strait_replicator_core::rename::is_canary_topic;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::status::{
    BrokerStatus, ClusterStatus, FlowStatus, GroupPartitionStatus, GroupStatus, LedgerEntry, PartitionStatus,
};
use strait_replicator_operations::control::DesiredFlow;

use super::history::{FlowHistory, is_problem};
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
    Loss { topic, partition, reason, first_offset, last_offset, at_ms, is_open, skipped_by: None }
}

/// Those of one topic, or of all.
pub(super) fn partitions<'a>(status: &'a FlowStatus, topic: Option<&str>) -> Vec<Partition<'a>> {
    shown_partitions(status)
        .filter(|one| topic.is_none_or(|topic| one.topic == topic))
        .map(partition)
        .collect()
}

/// The topic for canary records is Strait's own, so it is shown only if it has stopped.
fn shown_partitions(status: &FlowStatus) -> impl Iterator<Item = &PartitionStatus> {
    status.partitions.iter().filter(|one| !is_canary_topic(&one.topic) || is_problem(one.state))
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
    fn of(flow: &'a FlowStatus) -> Self {
        let measured = flow.partitions.iter().filter(|one| one.lag_records.is_some());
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

pub(super) fn groups(flow: &FlowStatus) -> Vec<Group> {
    let ends = Ends::of(flow);
    flow.groups.statuses().map(|status| group(status, &ends)).collect()
}

fn group(status: GroupStatus, ends: &Ends<'_>) -> Group {
    let (state, partition_count) = (status.state.as_str(), status.partitions.len());
    let lags = status.partitions.iter().map(|place| ends.lag(place));
    let lag_records = lags.reduce(|sum, lag| Some(sum?.saturating_add(lag?))).flatten();
    Group { id: status.id, state, reason: status.reason, partition_count, lag_records, offsets: Vec::new() }
}

pub(super) fn group_with_offsets(flow: &FlowStatus, status: GroupStatus) -> Group {
    let ends = Ends::of(flow);
    let offsets = status.partitions.iter().map(|one| GroupOffset {
        topic: one.topic.to_string(),
        partition: one.partition,
        source_offset: one.source_offset,
        target_offset: one.target_offset,
        lag_records: ends.lag(one),
        translation: one.translation,
        sync: one.sync,
    });
    let offsets = offsets.collect();
    Group { offsets, ..group(status, &ends) }
}

pub(super) fn configs(status: &FlowStatus) -> Vec<Config<'_>> {
    let configs = status.configs.configs.iter().filter(|one| !is_canary_topic(&one.topic));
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
        lag_seconds: status.lag_seconds,
        records_per_second: status.records_per_second,
        partition_count: shown_partitions(status).count(),
        stopped_partitions: shown_partitions(status)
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
    strait_console::view::Readiness {
        is_ready: found.is_ready,
        evaluated_at_ms: found.evaluated_at_ms,
        checks: checks.collect(),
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

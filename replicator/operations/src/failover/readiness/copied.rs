//! What the status tells of the copy and of groups, as facts.

use std::collections::BTreeMap;
use std::sync::Mutex;

use strait_failover::readiness::facts::{
    CopyFacts, GroupFacts, GroupsFacts, PartitionFacts, SameOffsetsFacts,
};
use strait_replicator_core::copy::StateName;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::status::{FlowStatus, PartitionStatus, Rpo};

use super::history::KeptHistory;
use super::lock;
use super::topics::Copied;

/// How fast groups read.
#[derive(Default)]
pub(super) struct Rates {
    groups_at_ms: i64,
    /// By group: how many offsets it committed, and their sum.
    offsets: BTreeMap<String, (usize, i64)>,
    read_per_second: BTreeMap<String, f64>,
}

impl Rates {
    fn see_groups(&mut self, status: &FlowStatus) {
        let groups = &status.groups;
        if groups.at_ms == self.groups_at_ms {
            return;
        }
        let seconds = (groups.at_ms - self.groups_at_ms) as f64 / 1_000.0;
        let before = std::mem::take(&mut self.offsets);
        for group in &groups.groups {
            let offsets = group.topics.values().flat_map(|topic| topic.partitions.values());
            let offsets = offsets.map(|place| place.source_offset);
            let now = offsets.fold((0, 0), |(count, sum), offset| (count + 1, sum + offset));
            if let Some(known) =
                before.get(&group.id).filter(|known| known.0 == now.0 && self.groups_at_ms > 0)
            {
                let rate = (now.1 - known.1).max(0) as f64 / seconds;
                self.read_per_second.insert(group.id.clone(), rate);
            }
            self.offsets.insert(group.id.clone(), now);
        }
        self.read_per_second.retain(|group, _| self.offsets.contains_key(group));
        self.groups_at_ms = groups.at_ms;
    }
}

/// Topics with their remote topics.
pub(super) fn copied_topics(status: &FlowStatus) -> Copied {
    let mut copied = Copied::new();
    for partition in &status.partitions {
        if !copied.contains_key(&partition.topic) {
            copied.insert(partition.topic.clone(), partition.remote_topic.clone());
        }
    }
    copied
}

pub(super) fn copy_facts(status: FlowStatus, kept: &Mutex<KeptHistory>, now_ms: i64) -> CopyFacts {
    let counts = status.traffic.counts();
    let rpo_seconds = Rpo::of(&status, &counts, now_ms).of_flow();
    let copied = counts.values().flat_map(BTreeMap::values);
    let (records, bytes) =
        copied.fold((0, 0), |(records, bytes), one| (records + one.records, bytes + one.bytes));
    let only_stands_by =
        !status.errors.is_empty() && status.errors.iter().all(|error| status.only_names_owner(error));
    let mut kept = lock(kept);
    kept.partitions = status.partitions.len();
    CopyFacts {
        rpo_seconds,
        copied_per_second: status.records_per_second,
        bytes_per_record: (records > 0).then(|| bytes as f64 / records as f64),
        is_throttled: status.state == StateName::Throttled,
        last_loss: kept.last_loss().filter(|_| !status.is_copied_by_others()),
        topics_listed_at_ms: status.topics_listed_at_ms,
        has_hidden_topics: status.has_hidden_topics(),
        partitions: status.partitions.into_iter().map(partition_facts).collect(),
        error: status.last_error.filter(|_| !only_stands_by),
        ..CopyFacts::default()
    }
}

pub(super) fn same_offsets_facts(status: &FlowStatus, flow: &Flow) -> Vec<SameOffsetsFacts> {
    let partitions =
        status.partitions.iter().filter(|one| flow.may_keep_offsets() && flow.keeps_offsets(&one.topic));
    let facts = |one: &PartitionStatus| SameOffsetsFacts {
        topic: one.topic.clone(),
        partition: one.partition,
        alignment: one.same_offsets.as_ref().map(|status| status.alignment.clone()),
    };
    partitions.map(facts).collect()
}

fn partition_facts(partition: PartitionStatus) -> PartitionFacts {
    let held = partition.behind_transaction;
    PartitionFacts {
        topic: partition.topic,
        partition: partition.partition,
        state: partition.state,
        detail: if partition.state == StateName::Running { String::new() } else { partition.detail },
        // The position of such a partition says nothing about what the target has.
        position: partition.position.filter(|_| {
            ![StateName::Recreated, StateName::Truncated, StateName::Diverged].contains(&partition.state)
        }),
        source_end: partition.source_end,
        hidden_records: held.map_or(0, |held| held.hidden_records),
        blocked_since_ms: held.map(|held| held.since_ms),
        measured_at_ms: partition.lag_measured_at_ms,
        lag_seconds: partition.lag_seconds,
    }
}

pub(super) fn groups_facts(
    status: &FlowStatus,
    flow: &Flow,
    changelogs: BTreeMap<String, bool>,
    rates: &mut Rates,
) -> GroupsFacts {
    rates.see_groups(status);
    let (waiting, known): (Vec<_>, Vec<_>) = status
        .groups
        .reasons()
        .filter(|_| !status.is_synced_elsewhere)
        .partition(|(id, ..)| flow.sync_groups && !status.groups.is_judged(id));
    let groups = known.into_iter().map(|(id, state, reason)| {
        let read_per_second = rates.read_per_second.get(id).copied();
        let lacks_offsets = status.groups.outcomes.get(id).is_none_or(|outcome| outcome.lacks_offsets);
        GroupFacts { id: id.to_owned(), state, reason: reason.to_owned(), lacks_offsets, read_per_second }
    });
    GroupsFacts {
        groups: groups.collect(),
        changelogs,
        error: status.groups_error().map(str::to_owned),
        is_synced: flow.sync_groups,
        awaits_sync: status.awaits_group_sync() || !waiting.is_empty(),
        synced_at_ms: status.groups.at_ms,
        interval_ms: i64::try_from(status.groups.interval_ms(flow.group_interval_ms)).unwrap_or(i64::MAX / 8),
    }
}

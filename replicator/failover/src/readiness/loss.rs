//! What a failover would cost now: lost records, records that groups read again, and time.

use strait_replicator_core::copy::StateName;
use strait_replicator_core::group::GroupState;

use super::facts::{CopyFacts, Facts, GroupFacts, PartitionFacts};
use super::text::{between, seconds};
use super::{GroupReplay, LossEstimate, PartitionLoss};

/// Partitions that an estimate names.
pub(super) const MOST_PARTITIONS: usize = 10;
/// Groups that an estimate names.
const MOST_GROUPS: usize = 1_000;

impl PartitionFacts {
    /// Source offsets that are not at the target.
    fn missing(&self) -> Option<i64> {
        Some((self.source_end? - self.position?).max(0) + self.hidden_records)
    }

    /// The other partitions' rate says nothing about such a partition.
    fn has_stopped(&self) -> bool {
        use StateName::{Paused, Refused, RetentionGap, Unauthorized, Unreachable};
        [Paused, Refused, RetentionGap, Unauthorized, Unreachable].contains(&self.state)
    }

    fn loss(&self) -> Option<PartitionLoss> {
        let (records, first_offset) = (self.missing()?, self.position?);
        let (topic, end_offset) = (self.topic.clone(), self.source_end? + self.hidden_records);
        Some(PartitionLoss { topic, partition: self.partition, first_offset, end_offset, records })
    }
}

/// What would be lost if the source were gone now. Like the model of health, it counts only the records that Strait has seen.
pub(super) fn loss(copy: &CopyFacts) -> LossEstimate {
    let measured_at_ms = copy.partitions.iter().filter_map(|partition| partition.measured_at_ms).min();
    let measured_at_ms = measured_at_ms.or(copy.last_loss.map(|(_, at_ms)| at_ms));
    let records = known_records(copy);
    let mut worst: Vec<&PartitionFacts> = of_applications(copy)
        .filter(|partition| partition.missing().is_some_and(|records| records > 0))
        .collect();
    worst.sort_by_key(|partition| std::cmp::Reverse(partition.missing()));
    LossEstimate {
        records,
        bytes: records.zip(copy.bytes_per_record).map(|(records, bytes)| (records as f64 * bytes) as i64),
        seconds: copy
            .rpo_seconds
            .filter(|seconds| !copy.has_hidden_topics && (records.is_some() || *seconds > 0.0)),
        measured_at_ms,
        topics_listed_at_ms: copy.topics_listed_at_ms,
        partitions: worst.into_iter().take(MOST_PARTITIONS).filter_map(PartitionFacts::loss).collect(),
    }
}

fn of_applications(copy: &CopyFacts) -> impl Iterator<Item = &PartitionFacts> {
    copy.partitions.iter().filter(|partition| !copy.own_topics.contains(&partition.topic))
}

/// Unknown where a partition is unknown and nothing of the others is missing; a start without a source knows the last estimate.
fn known_records(copy: &CopyFacts) -> Option<i64> {
    if copy.has_hidden_topics {
        return None;
    }
    if copy.partitions.iter().all(|partition| partition.source_end.is_none()) {
        return copy.last_loss.map(|(records, _)| records);
    }
    let records: i64 = of_applications(copy).filter_map(PartitionFacts::missing).sum();
    let is_known = of_applications(copy).all(|partition| partition.missing().is_some());
    (is_known || records > 0).then_some(records)
}

/// Until everything is copied, if producers stop now.
pub(super) fn drain_seconds(facts: &Facts, loss: &LossEstimate) -> Option<f64> {
    match loss.records.filter(|_| facts.source.answers() && facts.target.answers())? {
        0 => Some(0.0),
        records => {
            let rate = facts.copy.copied_per_second;
            let is_stuck =
                of_applications(&facts.copy).any(|one| one.missing() > Some(0) && one.has_stopped());
            (rate > 0.0 && !is_stuck).then(|| records as f64 / rate)
        }
    }
}

/// What each group would read again, the worst first; what is not known may be the worst. Also returns their sum.
pub(super) fn replay(facts: &Facts) -> (Vec<GroupReplay>, Option<i64>) {
    // What was committed since the last sync is read again. A source that is gone commits nothing more.
    let until_ms = facts.source.outage.as_ref().map_or(facts.now_ms, |outage| outage.since_ms);
    let mut replays: Vec<GroupReplay> = facts
        .groups
        .groups
        .iter()
        .filter_map(|group| of_group(group, facts.groups.synced_at_ms, until_ms))
        .collect();
    replays.sort_by_key(|replay| std::cmp::Reverse(replay.records.unwrap_or(i64::MAX)));
    let sum = replays.iter().filter_map(|replay| replay.records).fold(0, i64::saturating_add);
    let is_known = !facts.is_synced_elsewhere
        && facts.groups.synced_at_ms > 0
        && replays.iter().all(|replay| replay.records.is_some());
    replays.truncate(MOST_GROUPS);
    (replays, (is_known || sum > 0).then_some(sum))
}

fn of_group(group: &GroupFacts, synced_at_ms: i64, until_ms: i64) -> Option<GroupReplay> {
    let unknown = |reason: &str| {
        let reason =
            if group.reason.is_empty() { reason.to_owned() } else { format!("{reason}: {}", group.reason) };
        GroupReplay { group: group.id.clone(), records: None, reason }
    };
    Some(match group.state {
        GroupState::Synced | GroupState::NotYetCopied => {
            let since_ms = (until_ms - synced_at_ms).max(0);
            let Some(rate) = group.read_per_second else { return Some(unknown("its rate is not known yet")) };
            let records = (rate * since_ms as f64 / 1_000.0).ceil() as i64;
            let age = between(synced_at_ms, until_ms);
            let reason = match records {
                0 => "it has not advanced since its offsets were synced".to_owned(),
                _ => format!("it reads {rate:.0} records/s, and its offsets were last synced {age} earlier"),
            };
            GroupReplay { group: group.id.clone(), records: Some(records), reason }
        }
        GroupState::AheadAtTarget => {
            let reason = "it is ahead at the target: it would skip records".to_owned();
            GroupReplay { group: group.id.clone(), records: Some(0), reason }
        }
        GroupState::ActiveAtTarget => {
            unknown("it has members at the target, and continues from their offsets")
        }
        GroupState::NoMapping | GroupState::NotSynced => {
            unknown("it has no offset at the target and begins where auto.offset.reset says")
        }
        GroupState::OtherProtocol | GroupState::Failed => unknown("its offsets are not at the target"),
        GroupState::NotCopied | GroupState::NoOffset => return None,
    })
}

impl LossEstimate {
    /// The same as [`Readiness::of`](super::Readiness::of) finds for a flow that is copying.
    pub fn of(copy: &CopyFacts) -> Self {
        loss(copy)
    }

    /// For people: `at most 12 records, 0.4 s`.
    pub fn describe(&self) -> String {
        let records = self.records.map(|records| match records {
            1 => "1 record".to_owned(),
            records => format!("{records} records"),
        });
        let known: Vec<String> = records.into_iter().chain(self.seconds.map(seconds)).collect();
        if known.is_empty() { "not known".to_owned() } else { known.join(", ") }
    }
}

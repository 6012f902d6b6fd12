//! Positions and sequences: how far a partition was copied, at the source and at the target.

// A remote partition that has lost its own records.
mod emptied;
// The last record before the position, on both sides.
mod fingerprint;
// The source offsets of the records beyond the position.
mod layout;
// A loss at which the partition has stopped.
mod noticed_loss;
// How far the source's producers had come.
mod source_producers;
// The form in which the state topic keeps a position.
mod stored;

use std::sync::Arc;

use bytes::Bytes;
use strait_wire::ids::Uuid;

use super::alignment::Alignment;
use super::deletions::PendingDeletion;
use super::identity::Origin;
pub use emptied::EmptiedTarget;
pub(super) use fingerprint::intact_records;
pub use fingerprint::{Fingerprint, TargetFingerprint};
pub use layout::Layout;
pub use noticed_loss::NoticedLoss;
pub(crate) use noticed_loss::{Truncation, TruncationKind};
pub(super) use source_producers::SourceProducers;
pub use source_producers::{ProducerRun, ProducerRuns};

/// A sequence number of an idempotent producer: counts records, wraps from 2^31 - 1 to 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Sequence(i32);

impl Sequence {
    /// The only sequence that Kafka 4.5 accepts on a partition that never had a record (KAFKA-15591).
    pub const FIRST: Self = Self(0);

    /// An offset or a count of records, modulo 2^31.
    pub fn from_offset(offset: i64) -> Self {
        Self((offset & i64::from(i32::MAX)) as i32)
    }

    /// The sequence of a batch; `None` when it is negative (not an idempotent batch).
    pub fn new(value: i32) -> Option<Self> {
        (value >= 0).then_some(Self(value))
    }

    pub fn value(self) -> i32 {
        self.0
    }

    /// The sequence `records` later.
    pub fn advance(self, records: i64) -> Self {
        Self::from_offset(i64::from(self.0) + records)
    }

    /// How many records are between `earlier` and this one, 0 to 2^31 - 1.
    pub fn since(self, earlier: Self) -> i64 {
        (i64::from(self.0) - i64::from(earlier.0)) & i64::from(i32::MAX)
    }
}

/// Sequences of the next record to write, by origin; an origin that is not listed begins at 0.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sequences(Vec<(Origin, Sequence)>);

impl Sequences {
    /// The source's own records continue with the sequence `offset` modulo 2^31.
    pub fn beginning_at(offset: i64) -> Self {
        Self(vec![(Origin::SOURCE, Sequence::from_offset(offset))])
    }

    pub fn get(&self, origin: Origin) -> Sequence {
        self.0.iter().find(|(known, _)| *known == origin).map_or(Sequence(0), |(_, sequence)| *sequence)
    }

    pub fn set(&mut self, origin: Origin, sequence: Sequence) {
        match self.0.iter_mut().find(|(known, _)| *known == origin) {
            Some((_, present)) => *present = sequence,
            None => self.0.push((origin, sequence)),
        }
    }

    pub(super) fn advance(&mut self, origin: Origin, records: i64) {
        self.set(origin, self.get(origin).advance(records));
    }

    /// No origin is listed: batches carried no producer.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn iter(&self) -> impl Iterator<Item = (Origin, Sequence)> {
        self.0.iter().copied()
    }
}

impl FromIterator<(Origin, Sequence)> for Sequences {
    fn from_iter<T: IntoIterator<Item = (Origin, Sequence)>>(listed: T) -> Self {
        Self(listed.into_iter().collect())
    }
}

/// Everything below is at the target. Kept in the target's state topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Position {
    /// Zero where the source has no topic ids.
    pub source_topic_id: Uuid,
    /// The topic that the target offsets refer to, if it is known. Operations do not store it.
    pub remote_topic: Option<Arc<str>>,
    /// Leader epoch of the last batch before `source_offset`, -1 when it is not known.
    pub leader_epoch: i32,
    /// `None` until the log was read, as after a move or a reset.
    pub fingerprint: Option<Fingerprint>,
    pub target_fingerprint: Option<TargetFingerprint>,
    /// Next source offset to copy.
    pub source_offset: i64,
    /// What the next batch is stamped with. Sequences continue when the producer ids change.
    pub sequences: Sequences,
    /// The source offset minus the sequence of the source's own records, as it was when copying began.
    pub sequence_shift: Sequence,
    /// The hash of the filter with which records beyond the position were written; 0 without a filter.
    pub filter_hash: i32,
    /// Everything that was copied is below this target offset.
    pub target_offset: i64,
    /// Selects the producer ids of the records beyond the position; see [`Identity::with_serial`](super::Identity::with_serial).
    pub producer_serial: u16,
    /// A request under these ids got no response, and nothing keeps it from arriving yet.
    pub has_late_requests: bool,
    /// The partition was reset or has left records out since, so that request may hold other records than those that come next.
    pub is_redirected: bool,
    /// If there is one, all records beyond the position have the source offsets that it gives.
    pub layout: Option<Layout>,
    /// The source has, or may have, lost records that were copied, so the remote partition may hold their only copy.
    pub outlives_source: bool,
    pub noticed_loss: NoticedLoss,
    pub emptied: Option<EmptiedTarget>,
    /// Set if the partition is copied with `offsets = "same"`.
    pub alignment: Option<Alignment>,
    /// The newest part of the offset map, where the position is stored or was.
    pub map: Bytes,
    /// With equal offsets: how far the source's producers had come, where the position is stored.
    pub producers: ProducerRuns,
    /// The oldest of the partition's [`PendingDeletions`](super::PendingDeletions).
    pub deletion: Option<PendingDeletion>,
}

impl Position {
    /// Of a partition that is copied from `offset` on and has written nothing yet.
    pub fn beginning_at(source_topic_id: Uuid, offset: i64) -> Self {
        Self {
            source_topic_id,
            remote_topic: None,
            leader_epoch: -1,
            fingerprint: None,
            target_fingerprint: None,
            source_offset: offset,
            sequences: Sequences::beginning_at(0),
            sequence_shift: Sequence::from_offset(offset),
            filter_hash: 0,
            target_offset: 0,
            producer_serial: 0,
            has_late_requests: false,
            is_redirected: false,
            layout: None,
            outlives_source: false,
            noticed_loss: NoticedLoss::default(),
            emptied: None,
            alignment: None,
            map: Bytes::new(),
            producers: ProducerRuns::default(),
            deletion: None,
        }
    }

    /// Of a partition whose earlier copy ends at these offsets. If the flow itself wrote that copy from source offset 0
    /// without gaps, the target expects exactly this sequence.
    pub fn resuming_at(source_topic_id: Uuid, source_offset: i64, target_offset: i64) -> Self {
        let sequences = Sequences::beginning_at(source_offset);
        Self { source_offset, sequences, target_offset, ..Self::beginning_at(source_topic_id, 0) }
    }

    /// Whether the position says nothing about this remote topic, because the flow copied to another one then.
    pub fn is_of_other_topic(&self, remote_topic: &str) -> bool {
        self.remote_topic.as_deref().is_some_and(|stored| stored != remote_topic)
    }

    /// No record was ever left out or written under another producer id, so sequences count source offsets.
    pub fn is_gap_free(&self) -> bool {
        self.sequences.get(Origin::SOURCE) == self.gap_free_sequence(self.source_offset)
    }

    /// The sequence that the record at a source offset has if the partition is gap-free.
    pub(super) fn gap_free_sequence(&self, source_offset: i64) -> Sequence {
        Sequence::from_offset(source_offset - i64::from(self.sequence_shift.0))
    }

    /// Numbers the source's own records from sequence 0 on. This is valid only while none of them was copied.
    pub(super) fn restart_sequences(&mut self) {
        self.sequence_shift = self.sequence_shift.advance(self.sequences.get(Origin::SOURCE).0.into());
        self.sequences.set(Origin::SOURCE, Sequence::FIRST);
    }
}

/// The end of a remote partition, and the flow's own batches in it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TargetEnd {
    /// Sequences behind the last batches of ours, for origins of which the broker or the log beyond the position knows.
    pub sequences: Sequences,
    pub log_end: i64,
    /// Our batches beyond the position in the order of the log, as far as they were searched; `None` when they were not.
    pub batches: Option<Vec<WrittenBatch>>,
    /// Only for a partition that keeps its offsets, or whose last look at the end was inconclusive.
    pub extent: Option<LogExtent>,
    /// The offset behind the last record of another writer that the search has found, or 0.
    pub foreign_end: i64,
    /// The serial numbers of the flow's producer ids that the leader remembers, whether they are retired or not.
    pub used_serials: Vec<u16>,
    /// The producer ids were retired as the question asked, and all in-sync replicas had the markers before the end was read.
    pub has_retired: bool,
}

/// What a partition may also need to know of the remote partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogExtent {
    pub log_start: i64,
    /// The leader's log end, with the offsets that are not replicated yet.
    pub leader_end: i64,
    /// The flow's markers beyond the position, if the log was searched to its end and has nobody else's batch there. Of
    /// the markers that retire a producer id, only one at the first searched offset counts.
    pub own_markers: Option<i64>,
}

/// A batch of ours in the target's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WrittenBatch {
    pub origin: Origin,
    pub base_sequence: Sequence,
    pub base_offset: i64,
    /// Offsets that it takes, with those that compaction emptied.
    pub records: i64,
}

impl WrittenBatch {
    pub(crate) fn contains(&self, target_offset: i64) -> bool {
        (self.base_offset..self.base_offset + self.records).contains(&target_offset)
    }
}

/// Half of the sequence space: a greater distance means "behind".
const HALF: i64 = 1 << 30;

/// What the target holds beyond a stored position.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Beyond {
    /// So many records of each origin after the position are already at the target.
    Records(Vec<(Origin, i64)>),
    /// The target has fewer records than the position records: `missing` of them were lost.
    Truncated { missing: i64 },
}

/// Compares a position with the target's end.
pub fn beyond(position: &Position, tail: &TargetEnd) -> Beyond {
    let mut written = Vec::new();
    let mut missing = (position.target_offset - tail.log_end).max(0);
    for (origin, sequence) in tail.sequences.iter() {
        let ahead = sequence.since(position.sequences.get(origin));
        if ahead >= HALF {
            missing = missing.max((1 << 31) - ahead);
        } else if ahead > 0 {
            written.push((origin, ahead));
        }
    }
    if missing > 0 { Beyond::Truncated { missing } } else { Beyond::Records(written) }
}

/// Finds the first place beyond the position at which our sequences jump further than the target's offsets do, which
/// compaction cannot cause. Returns the number of records that were never written, and the offset that follows them.
pub(super) fn skipped_sequences(position: &Position, tail: &TargetEnd) -> Option<(i64, i64)> {
    let (mut sequences, mut offset) = (position.sequences.clone(), position.target_offset);
    let batches = tail.batches.iter().flatten();
    for batch in batches.filter(|batch| batch.base_offset + batch.records > position.target_offset) {
        let jump = batch.base_sequence.since(sequences.get(batch.origin));
        if jump < HALF && jump > (batch.base_offset - offset).max(0) {
            return Some((jump, batch.base_offset));
        }
        sequences.set(batch.origin, batch.base_sequence.advance(batch.records));
        offset = batch.base_offset + batch.records;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    fn position(offset: i64, target_offset: i64) -> Position {
        Position::resuming_at(Uuid::default(), offset, target_offset)
    }

    fn tail(offset: i64, log_end: i64) -> TargetEnd {
        TargetEnd {
            sequences: Sequences::beginning_at(offset),
            log_end,
            batches: None,
            extent: None,
            ..TargetEnd::default()
        }
    }

    #[test]
    fn sequences_wrap_from_the_largest_to_zero() {
        let last = Sequence::from_offset(i64::from(i32::MAX));
        assert_eq!(last.advance(1).value(), 0);
        assert_eq!(last.advance(1).since(last), 1);
        assert_eq!(Sequence::from_offset(1 << 31).value(), 0);
    }

    #[test]
    fn the_tail_says_what_is_already_there() {
        let at = position(100, 40);
        assert_eq!(beyond(&at, &tail(100, 40)), Beyond::Records(Vec::new()));
        assert_eq!(beyond(&at, &tail(130, 70)), Beyond::Records(vec![(Origin::SOURCE, 30)]));
        assert_eq!(beyond(&at, &tail(90, 30)), Beyond::Truncated { missing: 10 });
    }

    #[test]
    fn an_origin_that_the_tail_does_not_know_has_written_nothing() {
        let silent = |log_end| TargetEnd { log_end, ..TargetEnd::default() };
        assert_eq!(beyond(&position(100, 40), &silent(40)), Beyond::Records(Vec::new()));
        assert_eq!(beyond(&position(100, 40), &silent(60)), Beyond::Records(Vec::new()), "others wrote");
        assert_eq!(beyond(&position(100, 40), &silent(0)), Beyond::Truncated { missing: 40 });
    }

    #[test]
    fn the_tail_is_compared_across_the_wrap() {
        let at = position(i64::from(i32::MAX) - 4, 0);
        assert_eq!(beyond(&at, &tail((1 << 31) + 5, 10)), Beyond::Records(vec![(Origin::SOURCE, 10)]));
    }

    #[test]
    fn each_origin_is_counted_by_itself() {
        let mut at = position(100, 40);
        at.sequences.set(Origin(1), Sequence::from_offset(7));
        let mut seen = tail(103, 45);
        seen.sequences.set(Origin(1), Sequence::from_offset(9));
        assert_eq!(beyond(&at, &seen), Beyond::Records(vec![(Origin::SOURCE, 3), (Origin(1), 2)]));
    }
}

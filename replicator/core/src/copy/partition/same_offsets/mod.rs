//! `offsets = "same"`: every record is written at the offset that it has at the source.
//!
//! A target gives a record the next free offset, so every source offset without a record has to be taken by something else:
//!
//! - the offsets below the first record by *fillers*, which DeleteRecords then removes (`padding`);
//! - transaction markers and aborted records by abort *markers* that belong to no transaction (`rounds`);
//! - the holes that compaction left by *copies* of the next record, which the target's log cleaner removes (`holes`).
//!
//! A batch is sent only when the target's replicas are known to have every offset below it, so no record is ever early. Markers have
//! no sequence, and foreign writers are not stopped by ours. Either can take a record's offset. The records that follow are then
//! *late*: the position names them, and later gaps stay unfilled until the offsets are equal again.

// Source offsets without a record, as they are queued and passed.
mod gaps;
// Copies of the next record.
mod holes;
// Filling the remote partition up to the position.
mod padding;
// What the end of the remote partition means after a start or a failure.
mod recovery;
// A batch and the markers behind it.
mod rounds;
// Records of the target that are passed over without being counted.
mod uncounted;

#[cfg(test)]
mod tests;

use std::sync::Arc;

use strait_wire::batch::Compression;

use super::{PartitionReplicator, Run};
use crate::copy::alignment::{Alignment, LateRange};
pub use padding::filler_batch;
use recovery::{Counting, Doubt};
pub use rounds::{Round, RoundOutcome, RoundRoom, marker_epoch};

/// What a target has shown that it can do. Each error says why it cannot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Abilities {
    /// It takes fillers and deletes them again.
    pub fillers: Result<(), String>,
    /// Each marker of WriteTxnMarkers takes one offset.
    pub markers: Result<(), String>,
    /// It closes the connection when it refuses a batch with `acks=0`, so that the markers behind that batch are not written.
    pub closes_on_refusal: bool,
}

impl Abilities {
    /// Those of Apache Kafka, for a principal with all permissions.
    pub const ALL: Self = Self { fillers: Ok(()), markers: Ok(()), closes_on_refusal: true };
}

/// How the offsets without a record are taken. These rules may change while a partition is copied.
#[derive(Clone, Debug)]
pub struct SameOffsetRules {
    pub abilities: Arc<Abilities>,
    /// The remote topic's `cleanup.policy` allows DeleteRecords.
    pub may_delete: bool,
    /// A retention gap is padded with fillers even if that deletes older records of the remote partition.
    pub deletes_older_records: bool,
    /// The codec of fillers and copies.
    pub codec: Compression,
}

#[derive(Debug)]
pub(super) struct SameOffsets {
    rules: SameOffsetRules,
    /// All in-sync replicas of the remote partition reach this offset.
    target_end: i64,
    log_start: i64,
    /// DeleteRecords has succeeded for this offset since the target's end was read.
    deleted_below: Option<i64>,
    /// Padding begins only when a fetch response has shown no need for an ability that the target lacks.
    has_fetched: bool,
    /// Nothing is written until the position is stored.
    must_store: bool,
    /// Others wrote beyond the position. The position is stored behind their offsets before the next record is written, because
    /// the records of a compacted topic could not be told from theirs after a crash.
    needs_anchor: bool,
    /// So many more batches are sent with `acks=all` and without markers. That shows why a round failed, and costs no wait if it fails again.
    batches_alone: u32,
    /// The newest record that was written is late.
    is_shifted: bool,
    /// A round found more offsets at the target than it wrote, so the markers there are not all where they belong.
    has_seen_excess: bool,
    /// The timestamp of the first record behind the padding. A later one would hide that record's segment from lookups by time.
    filler_timestamp: Option<i64>,
    /// The most fillers in a batch. It shrinks if the target refuses their size, which it measures in its own codec.
    most_fillers: i64,
    round: Option<rounds::RoundInFlight>,
    doubt: Option<Doubt>,
    counting: Option<Counting>,
}

impl PartitionReplicator {
    /// Makes the partition keep the source's offsets. The first call must come before the target's end is read.
    pub fn keep_offsets(&mut self, rules: SameOffsetRules) {
        match &mut self.same {
            Some(same) => same.rules = rules,
            None => {
                self.same = Some(Box::new(SameOffsets {
                    rules,
                    target_end: 0,
                    log_start: 0,
                    deleted_below: None,
                    has_fetched: false,
                    must_store: false,
                    needs_anchor: false,
                    batches_alone: 0,
                    is_shifted: self.position.target_offset > self.position.source_offset,
                    has_seen_excess: false,
                    filler_timestamp: None,
                    most_fillers: padding::MOST_BATCH_RECORDS,
                    round: None,
                    doubt: Some(Doubt::default()),
                    counting: None,
                }));
            }
        }
    }

    pub fn keeps_offsets(&self) -> bool {
        self.same.is_some()
    }

    /// The offset of a copy that was written and that the target's log cleaner may not have removed yet. The cleaner works from the
    /// start of the log, so no copy is left once this one is gone.
    pub fn last_copy(&self) -> Option<i64> {
        self.position.alignment.as_ref()?.last_copy.filter(|offset| *offset < self.position.source_offset)
    }

    /// The target no longer has a record at this offset.
    pub fn on_copy_removed(&mut self, offset: i64) {
        self.change_alignment(|alignment| _ = alignment.last_copy.take_if(|last| *last == offset));
    }

    /// Forgets the late records below a source offset: the source has deleted them, or an operator has accepted them. Nothing is
    /// forgotten while the next record would be late too.
    pub fn forget_late_below(&mut self, source_offset: i64) {
        let is_equal_again = self.position.target_offset <= self.position.source_offset;
        let is_forgotten = |late: &LateRange| is_equal_again && late.last_offset < source_offset;
        if self.position.alignment.as_ref().is_some_and(|alignment| alignment.late.iter().any(is_forgotten)) {
            self.change_alignment(|alignment| alignment.late.retain(|late| !is_forgotten(late)));
        }
    }

    /// An operator moves the partition, and thereby accepts the late records that it has shown, but none that the move passes over.
    pub(crate) fn reset_to(&mut self, source_offset: i64) {
        let passed = self.uncounted_range();
        // It is unknown how far the uncounted records reach at the source, so they may all come again.
        self.repeated += self.uncounted_records().unsigned_abs();
        self.move_to(source_offset);
        self.forget_late_below(i64::MAX);
        self.report_possibly_late(passed);
    }

    /// Whether the caller must store the position now. It is asked once.
    pub(crate) fn take_must_store(&mut self) -> bool {
        self.same.as_mut().is_some_and(|same| std::mem::take(&mut same.must_store))
    }

    pub(super) fn must_store(&self) -> bool {
        self.same.as_ref().is_some_and(|same| same.must_store)
    }

    /// Records are known to be at the target.
    pub(super) fn note_shift(&mut self, Run { source_base, target_base, count }: Run) {
        let Some(same) = &mut self.same else { return };
        let continues = std::mem::replace(&mut same.is_shifted, target_base != source_base);
        if same.is_shifted {
            let (last_offset, shift) = (source_base + count - 1, target_base - source_base);
            let range = LateRange { first_offset: source_base, last_offset, shift };
            self.change_alignment(|alignment| alignment.add_late(range, continues));
        }
    }

    fn change_alignment(&mut self, change: impl FnOnce(&mut Alignment)) {
        if let Some(alignment) = &mut self.position.alignment {
            change(alignment);
            self.position_changed = true;
        }
    }

    /// The source offset behind what is acknowledged or in flight.
    fn sent_end(&self) -> i64 {
        self.in_flight.back().map_or(self.position.source_offset, |sent| sent.source_next)
    }
}

//! Fills the remote partition up to a position that lies beyond its end: at the first start, after a retention gap, and after a reset.
//!
//! Fillers are written under the flow's sequence, so none is written twice. They are not counted: while the position says `is_padding`,
//! a restart takes over whatever sequence the target has. The position is therefore stored before and after padding.

use bytes::Bytes;
use strait_wire::batch::{BatchBuilder, BatchError, ClosedBatch, Compression, Stamp};

use super::super::intake::IntakeError;
use super::super::{PartitionReplicator, Phase, Sequence, Sequences, data_of};
use super::recovery::{LATE_REQUEST_MS, STAND_STILL_MS};
use super::rounds::{Round, RoundRoom};
use crate::copy::identity::{Identities, Origin};
use crate::copy::state::PartitionState;
use crate::rewrite::Prepared;

/// A broker holds an object for each record of a compressed batch, and validates the batch under the log's lock.
pub(super) const MOST_BATCH_RECORDS: i64 = 100_000;
/// Fillers are deleted whenever there are this many, which frees their segments.
const DELETE_EVERY: i64 = 50_000_000;

/// A batch of empty records. They have an empty key, because a compacted topic refuses records without one.
pub fn filler_batch(count: i64, timestamp: i64, codec: Compression) -> Result<ClosedBatch, BatchError> {
    let (mut builder, key) = (BatchBuilder::new(codec, timestamp), Bytes::new());
    (0..count).for_each(|_| builder.push(timestamp, Some(&key), None, &[]));
    builder.finish(Stamp::NONE, 0)
}

impl PartitionReplicator {
    /// While the partition is padded: where the remote partition ends, and the offset that it has to reach.
    pub fn padding(&self) -> Option<(i64, i64)> {
        let is_padding = self.keeps_offsets() && self.position.alignment.as_ref()?.is_padding;
        is_padding.then(|| (self.target_end().min(self.position.source_offset), self.position.source_offset))
    }

    /// Begins padding if the position has jumped beyond what was written.
    pub(in crate::copy::partition) fn pad_if_behind(&mut self) {
        let is_behind = self.position.target_offset < self.position.source_offset;
        let Some(same) = self.same.as_mut().filter(|_| is_behind && self.position.alignment.is_some()) else {
            return;
        };
        same.must_store = true;
        (self.position.sequences, self.adopt_sequences) = (Sequences::default(), true);
        self.change_alignment(|alignment| alignment.is_padding = true);
        if matches!(self.phase, Phase::Running) {
            self.recover_at(0);
        }
    }

    /// Whether a fetch now would only be dropped, because it has been examined and padding is not finished.
    pub(in crate::copy::partition) fn waits_for_padding(&self) -> bool {
        self.padding().is_some() && self.same.as_ref().is_some_and(|same| same.has_fetched)
    }

    /// Checks that the target can do what the padding and the first fetched records need, before anything is written.
    pub(in crate::copy::partition) fn prepare_padding(
        &mut self,
        fetched: &[Prepared],
    ) -> Result<(), IntakeError> {
        let has_gaps = !self.rules.source_is_compacted && fetched.iter().any(|item| item.records() == 0);
        if has_gaps
            || fetched.iter().filter_map(data_of).any(|batch| batch.header().attributes.is_transactional())
        {
            self.require_markers()?;
        }
        if !self.pads_with_fillers() {
            self.require_markers()?;
            self.require_quiet(STAND_STILL_MS)?;
        } else if let Some(Err(reason)) = self.same.as_ref().map(|same| &same.rules.abilities.fillers) {
            let offset = self.position.source_offset;
            return Err(IntakeError::Unable(format!(
                "`offsets = \"same\"` needs fillers and DeleteRecords to begin at offset {offset}, but {reason}"
            )));
        }
        let first = fetched.iter().find(|item| item.records() > 0);
        if first.is_some_and(|first| self.is_old(first)) {
            self.require_quiet(LATE_REQUEST_MS)?;
        }
        if let Some(same) = &mut self.same {
            same.has_fetched = true;
            same.filler_timestamp = first.and_then(data_of).map(|batch| batch.header().base_timestamp);
        }
        self.finish_padding_if_done();
        Ok(())
    }

    fn pads_with_fillers(&self) -> bool {
        self.same.as_ref().is_some_and(|same| {
            let has_no_records = same.log_start >= self.position.target_offset;
            same.rules.may_delete && (has_no_records || same.rules.deletes_older_records)
        })
    }

    /// The offset below which fillers are to be deleted now. The first call deletes none, but shows that it is allowed.
    fn due_deletion(&self) -> Option<i64> {
        let ((end, goal), same) = (self.padding()?, self.same.as_ref()?);
        let is_due =
            same.deleted_below.is_none_or(|below| end - below >= DELETE_EVERY || end == goal && below < goal);
        (is_due && self.pads_with_fillers()).then_some(end)
    }

    pub(super) fn padding_round(&mut self, identities: &Identities, room: RoundRoom) -> Option<Round> {
        let (end, goal) = self.padding()?;
        if let Some(offset) = self.due_deletion() {
            return Some(self.begin_round(None, 0, Some(offset)));
        }
        if !self.pads_with_fillers() {
            return Some(self.begin_round(None, room.markers(goal - end), None));
        }
        let (codec, most_bytes) =
            (self.same.as_ref()?.rules.codec, room.request.bytes.min(self.rules.coalesce.max_batch_bytes));
        let timestamp = self.same.as_ref()?.filler_timestamp.unwrap_or(room.unix_ms);
        let mut count = (goal - end).min(self.same.as_ref()?.most_fillers).min(room.offsets).max(1);
        let batch = loop {
            match filler_batch(count, timestamp, codec) {
                Ok(batch) if batch.size() <= most_bytes || count == 1 => break batch,
                Ok(_) => count /= 2,
                Err(error) => {
                    self.stop(PartitionState::Poisoned {
                        detail: format!("fillers can't be encoded: {error}"),
                    });
                    return None;
                }
            }
        };
        let item = Prepared::closed(batch.clone(), goal);
        let stamp = self.stamp(&item, count, identities);
        let outgoing = self.send(&batch, &item, stamp);
        Some(self.begin_round(Some(outgoing), 0, None))
    }

    pub(super) fn finish_padding_if_done(&mut self) {
        let Some((_, goal)) =
            self.padding().filter(|(end, goal)| end == goal && self.due_deletion().is_none())
        else {
            return;
        };
        let (has_no_records, sequence) = (self.pads_with_fillers(), self.track(Origin::SOURCE).next_sequence);
        self.position.sequences.set(Origin::SOURCE, sequence);
        (self.position.target_offset, self.adopt_sequences) = (goal, false);
        self.change_alignment(|alignment| alignment.is_padding = false);
        if has_no_records {
            self.position.sequence_shift = Sequence::from_offset(goal - i64::from(sequence.value()));
            self.restart_map();
        }
        if let Some(same) = &mut self.same {
            same.must_store = true;
        }
    }
}

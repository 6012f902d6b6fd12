//! Fetched batches: queued, or dropped where the target has them already.

use strait_wire::batch::BatchError;

use super::routing::InDoubt;
use super::{Origin, PartitionReplicator, Phase, Position, Stretch};
use crate::coalesce::coalesce;
use crate::copy::pieces;
use crate::copy::state::PartitionState;
use crate::rewrite::{Prepared, PreparedKind, SkipReason, SourceRun};

/// The largest batch that is made of the small ones of one response. It bounds the time of a single step.
const COALESCED_BATCH_BYTES: usize = 256 << 10;

/// Why a response cannot be taken in to its end.
pub(super) enum IntakeError {
    InDoubt,
    /// The target's end must be read again at this time.
    InDoubtUntil(u64),
    /// The target lacks an ability that the partition needs.
    Unable(String),
    Unreadable(BatchError),
}

impl From<BatchError> for IntakeError {
    fn from(error: BatchError) -> Self {
        Self::Unreadable(error)
    }
}

impl PartitionReplicator {
    /// Where to fetch next; `None` while nothing shall be fetched.
    pub fn fetch_offset(&self) -> Option<i64> {
        self.next_offset().filter(|_| self.queued_bytes < self.settings.queue_bytes)
    }

    /// The offset after what was fetched, however much is queued; `None` while the partition does not run.
    pub fn next_offset(&self) -> Option<i64> {
        let is_allowed = self.history_allows_fetch() && !self.waits_for_padding();
        (matches!(self.phase, Phase::Running) && is_allowed).then_some(self.fetch_offset)
    }

    /// Leader epoch of the batch before the fetch offset, for the source to compare; -1 when it is not known.
    pub fn fetched_epoch(&self) -> i32 {
        self.fetched_epoch
    }

    /// Takes in the batches of a fetch of this generation, in order; `fetch_offset` is where the next one begins.
    pub fn on_fetched(&mut self, prepared: Vec<Prepared>, fetch_offset: i64) {
        assert!(fetch_offset >= self.fetch_offset, "a fetch goes forward");
        let taken = match self.padding() {
            Some(_) => self.prepare_padding(&prepared),
            None => self.take_in(prepared, fetch_offset),
        };
        match taken {
            Ok(()) => self.rewind_to_admitted(),
            Err(IntakeError::InDoubt) => self.wait_out_late_requests(),
            Err(IntakeError::InDoubtUntil(at_ms)) => self.wait_until(at_ms),
            Err(IntakeError::Unable(detail)) => self.stop(PartitionState::Poisoned { detail }),
            Err(IntakeError::Unreadable(error)) => {
                self.stop(PartitionState::Poisoned { detail: error.to_string() })
            }
        }
    }

    fn take_in(&mut self, prepared: Vec<Prepared>, fetch_offset: i64) -> Result<(), IntakeError> {
        let fetched_from = std::mem::replace(&mut self.fetch_offset, fetch_offset);
        let queued_before = self.queue.len();
        self.enqueue_all(prepared, fetched_from)?;
        self.enqueue_trailing_hole()?;
        self.coalesce_from(queued_before.min(self.queue.len()))
    }

    fn enqueue_all(&mut self, prepared: Vec<Prepared>, mut expected_offset: i64) -> Result<(), IntakeError> {
        for item in prepared {
            if self.rules.source_is_compacted && was_compacted(&item, expected_offset) {
                if self.keeps_offsets() && self.uncounted_records() > 0 {
                    self.note_holes(&item, expected_offset);
                }
                self.stop_counting();
            }
            expected_offset = item.source_next;
            self.fetched_epoch = item.leader_epoch;
            if self.cuts.is_empty() {
                self.enqueue(item)?;
            } else {
                let pieces = pieces::cut(item, &self.cuts, self.settings.decompression_limit)?;
                pieces.into_iter().try_for_each(|piece| self.enqueue(piece))?;
            }
        }
        Ok(())
    }

    /// Compaction may have removed records that the target holds beyond the position, and counting on would then drop
    /// later ones in their place. Except in a stretch, the rest is copied again and reported as repeated.
    pub(super) fn stop_counting(&mut self) {
        if self.written_stretch_end().is_some() || !self.history_allows_fetch() {
            return;
        }
        self.report_uncounted();
        for (origin, track) in self.tracks.iter_mut().filter(|(_, track)| track.already_written > 0) {
            let written = std::mem::take(&mut track.already_written);
            track.next_sequence = track.next_sequence.advance(written);
            self.position.sequences.set(*origin, track.next_sequence);
            self.position.target_offset += written;
            self.position_changed = true;
            self.repeated += written.unsigned_abs();
        }
    }

    fn enqueue(&mut self, item: Prepared) -> Result<(), IntakeError> {
        if !self.history_admits(&item) {
            return Ok(());
        }
        let Some(mut item) = self.without_written(item)? else { return Ok(()) };
        if self.keeps_offsets() {
            return self.enqueue_aligned(item);
        }
        self.route(&mut item).map_err(|InDoubt| IntakeError::InDoubt)?;
        // A range without data moves the position at once when nothing before it waits.
        if item.records() == 0 && self.is_idle() {
            self.pass(&item);
        } else {
            self.push_back(item);
        }
        Ok(())
    }

    /// Combines the small batches of one response, so that the queue does not hold thousands of them.
    fn coalesce_from(&mut self, first: usize) -> Result<(), IntakeError> {
        let fetched = Vec::from_iter(self.queue.drain(first..));
        fetched.iter().for_each(|item| self.count_dequeued(item));
        let mut rules = self.rules.coalesce;
        rules.max_batch_bytes = rules.max_batch_bytes.min(COALESCED_BATCH_BYTES);
        for item in coalesce(fetched, &rules) {
            let pieces = pieces::cut(item, &self.cuts, self.settings.decompression_limit)?;
            pieces.into_iter().for_each(|piece| self.push_back(piece));
        }
        Ok(())
    }

    /// Moves the position over what the target already holds of `item`, and returns the rest.
    fn without_written(&mut self, mut item: Prepared) -> Result<Option<Prepared>, BatchError> {
        let limit = self.settings.decompression_limit;
        if let Some(written_end) = self.written_stretch_end() {
            self.count_offsets(written_end.min(item.source_next), item.leader_epoch);
            if item.source_next == written_end && self.is_old(&item) {
                self.finish_stretch();
                self.on_moved();
            }
            if item.source_next <= written_end {
                return Ok(None);
            }
            item = pieces::from_offset(item, written_end, limit)?;
        }
        let records = item.records();
        let written = if records == 0 { 0 } else { self.track(item.origin).already_written.min(records) };
        if written == 0 {
            return Ok(Some(item));
        }
        let first = usize::try_from(written).unwrap_or(usize::MAX);
        let rest = (written < records).then(|| pieces::without_first(&item, first, limit)).transpose()?;
        let counted = first_of(item.runs(), written);
        let counted_end = counted.last().map_or(item.source_base, |run| run.source_base + run.count);
        self.count_written(item.origin, &counted, written);
        self.finish_stretch();
        self.position.source_offset = rest.as_ref().map_or(item.source_next, |rest| rest.source_base);
        self.position.leader_epoch = item.leader_epoch;
        if self.keeps_offsets() {
            // The offsets behind the last record that was counted may not be filled yet.
            self.position.source_offset = counted_end;
            self.position.target_offset = self.position.target_offset.max(counted_end);
        }
        self.on_moved();
        Ok(rest)
    }

    /// The source offset up to which the target holds a stretch of a compacted topic beyond the position.
    pub(super) fn written_stretch_end(&self) -> Option<i64> {
        let next = if self.keeps_offsets() { Some(self.position.source_offset) } else { self.open_stretch() };
        let next = next.filter(|_| self.rules.source_is_compacted)?;
        let (_, track) = self.tracks.iter().find(|(origin, _)| *origin == Origin::SOURCE)?;
        (track.already_written > 0).then_some(next + track.already_written)
    }

    /// How many records of a stretch the target holds before `item`, although compaction has removed them at the source.
    pub(super) fn written_and_compacted_before(&self, item: &Prepared) -> i64 {
        self.written_stretch_end()
            .map_or(0, |end| (end.min(item.source_base) - self.position.source_offset).max(0))
    }

    /// The target holds a record for each source offset below `end`, whether or not the source still has it.
    pub(super) fn count_offsets(&mut self, end: i64, leader_epoch: i32) {
        let (source_base, count) = (self.position.source_offset, end - self.position.source_offset);
        if count > 0 {
            self.count_written(Origin::SOURCE, &[SourceRun { source_base, index: 0, count }], count);
            (self.position.source_offset, self.position.leader_epoch) = (end, leader_epoch);
            self.stretch = Stretch::starting_at(&self.position);
            self.on_offsets_counted();
            self.on_moved();
        }
    }

    /// Moves the position over a range without data.
    pub(super) fn pass(&mut self, item: &Prepared) {
        self.position.source_offset = item.source_next;
        self.position.leader_epoch = item.leader_epoch;
        self.on_moved();
    }

    /// The target holds these runs, which follow the position and have so many records.
    pub(super) fn count_written(&mut self, origin: Origin, runs: &[SourceRun], records: i64) {
        self.map_written(origin, runs);
        let track = self.track(origin);
        track.already_written -= records;
        track.next_sequence = track.next_sequence.advance(records);
        let Position { sequences, target_offset, .. } = &mut self.position;
        sequences.set(origin, sequences.get(origin).advance(records));
        *target_offset = (*target_offset + records).max(self.map.end().target);
    }
}

/// Whether records are missing before or inside an item that should begin at `expected_offset`.
fn was_compacted(item: &Prepared, expected_offset: i64) -> bool {
    item.source_base > expected_offset
        || match item.kind {
            PreparedKind::Data { .. } => item.source_base + item.records() < item.source_next,
            PreparedKind::Skipped(reason) => reason == SkipReason::Empty,
        }
}

/// The runs of the first `records` records.
fn first_of(mut runs: Vec<SourceRun>, records: i64) -> Vec<SourceRun> {
    runs.retain_mut(|run| {
        run.count = run.count.min(records - run.index);
        run.count > 0
    });
    runs
}

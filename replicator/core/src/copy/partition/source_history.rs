//! What a partition does when the source's log no longer has the records that were fetched from it.
//!
//! The source reports a truncation against the *fetch offset*, which is ahead of the position by whatever is queued or in flight. So the
//! partition fetches nothing beyond the truncation, writes what it holds, and only then moves back. It never moves forward.
//!
//! The source can't report a truncation that lies between the position and the end of the copy, because the partition fetches from the
//! position after a restart or a failed request. Counting off the records that the target already has would then drop new records in
//! place of the lost ones. New records always have a later leader epoch, so the count only enters a later epoch once the target has
//! shown that it holds that epoch's first record.
//!
//! With `offsets = "same"`, the target's log cleaner may have removed that record. Any later one proves as much, so the partition
//! searches for an offset at which both sides have a record. A true copy has one: the record that replaced the first.

use bytes::Bytes;
use strait_wire::batch::{BatchError, DecompressionLimit, Entry, Record, closed_batches, open};

use super::{PartitionReplicator, Phase, data_of};
use crate::copy::identity::{Identities, Origin};
use crate::copy::position::Sequence;
use crate::copy::state::PartitionState;
use crate::rewrite::Prepared;

/// The offset from which the source's log differs from what was fetched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Truncation {
    pub(crate) offset: i64,
    /// The source's leader epoch just before `offset`, or -1 if it is unknown.
    pub(crate) leader_epoch: i32,
    pub(crate) kind: TruncationKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TruncationKind {
    /// The log ends at the offset.
    Shortened,
    /// The log has other records from the offset on.
    Replaced,
    /// The log has other records from some earlier offset on, which the source can't name.
    ReplacedEarlier,
}

/// A record of the target, to be compared with the source record of which it should be the copy.
#[derive(Clone, Debug)]
pub struct TargetRecord {
    pub record: Record,
    /// The target replaced its timestamp.
    pub has_append_time: bool,
    /// Its origin and sequence, if the flow wrote it outside a transaction.
    pub written_as: Option<(Origin, Sequence)>,
}

/// What a remote partition has at an offset.
#[derive(Clone, Debug)]
pub enum AtTarget {
    Record(TargetRecord),
    /// Compaction has removed the record, and any others below `next_offset`.
    Compacted {
        next_offset: i64,
    },
    /// The offset is outside the log.
    Deleted,
}

impl AtTarget {
    /// Reads the successful response to a fetch from `offset`.
    pub fn find(
        fetched: Bytes,
        offset: i64,
        identities: &Identities,
        limit: DecompressionLimit,
    ) -> Result<Self, BatchError> {
        let Some(Entry::Closed(batch)) = closed_batches(fetched).next().transpose()? else {
            return Ok(Self::Compacted { next_offset: offset.saturating_add(1) });
        };
        let header = batch.header();
        let sequence = Sequence::new(header.base_sequence)
            .map(|first| first.advance(offset.saturating_sub(header.base_offset)));
        let written_as = identities.origin_of(header.producer_id).zip(sequence);
        let has_append_time = header.attributes.is_log_append_time();
        Ok(match open(&batch, limit)?.into_iter().find(|record| record.offset >= offset) {
            Some(record) if record.offset == offset => {
                Self::Record(TargetRecord { record, has_append_time, written_as })
            }
            Some(later) => Self::Compacted { next_offset: later.offset },
            None => Self::Compacted { next_offset: header.next_offset() },
        })
    }
}

impl TargetRecord {
    /// Whether the flow wrote it for this origin, with this sequence or a later one.
    fn is_written_from(&self, origin: Origin, first: Sequence) -> bool {
        self.written_as
            .is_some_and(|(of, sequence)| of == origin && sequence.since(first) <= first.since(sequence))
    }
}

/// The first record of a later leader epoch, which the count says is already at the target.
#[derive(Debug)]
struct Comparison {
    /// Any reset of the partition voids the comparison.
    generation: u64,
    /// That record, or a later one if the target has compacted it.
    record: Record,
    origin: Origin,
    /// Where the position moves if the target has the record.
    source_offset: i64,
    leader_epoch: i32,
    /// `None` if the target has no record for it at all.
    target_offset: Option<i64>,
    is_requested: bool,
}

/// The target has compacted the record of a [`Comparison`], so the source is read on for another one. The position stays meanwhile.
#[derive(Clone, Copy, Debug)]
struct Search {
    /// A reset voids the search, and so does a retention gap that moves the position.
    generation: u64,
    position: i64,
    /// Those of the comparison.
    source_offset: i64,
    leader_epoch: i32,
    /// The target has no record to compare below this offset.
    from: i64,
}

#[derive(Debug, Default)]
pub(super) struct SourceHistory {
    /// It outlives resets: a source that keeps its leader epoch can't report it again once its log has grown.
    truncation: Option<Truncation>,
    comparison: Option<Box<Comparison>>,
    search: Option<Search>,
    /// The position has jumped. Records written from there on could not be counted from the stored position.
    is_jump_unstored: bool,
}

impl PartitionReplicator {
    /// Whether [`LossRules::poll`](crate::copy::LossRules::poll) has something to do for this partition.
    pub fn needs_loss_rules(&self) -> bool {
        self.must_store()
            || self.due_truncation().is_some()
            || self.comparison().is_some_and(|asked| !asked.is_requested)
    }

    /// Whether the position has jumped and the state topic does not have it yet. Nothing is fetched until it does.
    pub fn awaits_stored_position(&self) -> bool {
        self.history.is_jump_unstored
    }

    pub(crate) fn set_awaits_stored_position(&mut self, awaits: bool) {
        self.history.is_jump_unstored = awaits;
    }

    pub(super) fn history_allows_fetch(&self) -> bool {
        !self.history.is_jump_unstored
            && self.comparison().is_none()
            && self.history.truncation.is_none_or(|truncation| self.fetch_offset < truncation.offset)
    }

    /// Takes note of a truncation, which is dealt with once everything before it and everything in memory has been written.
    pub(crate) fn on_truncation(&mut self, truncation: Truncation) {
        if self.history.truncation.is_none_or(|known| truncation.offset <= known.offset) {
            self.history.truncation = Some(truncation);
            self.cuts.insert(truncation.offset);
        }
    }

    /// The truncation, once the partition has drained.
    pub(crate) fn due_truncation(&self) -> Option<Truncation> {
        let truncation = self.history.truncation?;
        let is_drained = matches!(self.phase, Phase::Running) && self.is_idle();
        (is_drained && self.fetch_offset >= truncation.offset).then_some(truncation)
    }

    /// Records that the target holds beyond the position and that are not counted off yet.
    pub(crate) fn uncounted_records(&self) -> i64 {
        self.tracks.iter().map(|(_, track)| track.already_written).sum()
    }

    /// Continues from the position as if there had been no truncation. The partition must be idle.
    pub(crate) fn forget_truncation(&mut self) {
        self.history.truncation = None;
        self.fetch_from_position();
    }

    /// Continues with the source's new records. The partition must be drained.
    pub(crate) fn move_back_to(&mut self, truncation: Truncation, now_ms: u64) {
        if self.position.leader_epoch < 0 {
            // The count may have been wrong for another reason, and then these are records that the source still has.
            self.repeated += self.uncounted_records().unsigned_abs();
        }
        self.history.truncation = None;
        self.move_to(truncation.offset.min(self.position.source_offset));
        // With the epoch the source can report a second truncation before any new record has been fetched.
        self.position.leader_epoch = truncation.leader_epoch;
        self.resume(now_ms);
    }

    /// Whether a fetched item may be queued or counted off.
    pub(super) fn history_admits(&mut self, item: &Prepared) -> bool {
        let is_truncated = self.history.truncation.is_some_and(|known| item.source_base >= known.offset);
        if is_truncated || self.comparison().is_some() {
            return false;
        }
        if let Some(search) = self.search() {
            self.search_in(item, search);
            return false;
        }
        let is_counted = self.uncounted_records() > self.written_and_compacted_before(item);
        if item.leader_epoch <= self.position.leader_epoch || !is_counted || !self.is_idle() {
            return true;
        }
        // A range without records must not take the position into the later epoch: the next record will.
        let Some(batch) = data_of(item) else { return false };
        match open(batch, self.settings.decompression_limit).map(|records| records.into_iter().next()) {
            Ok(Some(record)) => {
                self.history.comparison = Some(Box::new(Comparison {
                    generation: self.generation,
                    record,
                    origin: item.origin,
                    source_offset: item.source_base,
                    leader_epoch: item.leader_epoch,
                    target_offset: self.next_uncounted_offset(item),
                    is_requested: false,
                }));
                false
            }
            // The batch can only be passed on closed, so the count is all there is.
            Ok(None) | Err(_) => true,
        }
    }

    /// Takes the fetch offset back to the first item that was not admitted.
    pub(super) fn rewind_to_admitted(&mut self) {
        if self.comparison().is_some() {
            return self.fetch_from_position();
        }
        let search_end = self.search().and(self.counted_offsets_end());
        if search_end.is_some_and(|end| self.fetch_offset >= end.min(self.source_end)) {
            // Both sides have no offset with a record in common.
            self.on_replaced();
        }
        if let Some(truncation) = self.history.truncation {
            self.fetch_offset = self.fetch_offset.min(truncation.offset);
        }
    }

    /// The end of the offsets that remain to be counted, if they are the same on both sides and the target may compact them.
    fn counted_offsets_end(&self) -> Option<i64> {
        self.written_stretch_end().filter(|_| self.keeps_offsets())
    }

    fn search(&self) -> Option<Search> {
        let now = (self.generation, self.position.source_offset);
        self.history.search.filter(|search| (search.generation, search.position) == now)
    }

    /// Asks for a comparison if the item has a record that the target may have too.
    fn search_in(&mut self, item: &Prepared, search: Search) {
        let Search { generation, source_offset, leader_epoch, from, .. } = search;
        let Some(batch) = data_of(item).filter(|_| item.source_next > from) else { return };
        let wanted = from..self.counted_offsets_end().unwrap_or(from);
        let offsets = item.runs().into_iter().flat_map(|run| run.source_base..run.source_base + run.count);
        let records = open(batch, self.settings.decompression_limit).unwrap_or_default();
        if let Some((record, offset)) =
            records.into_iter().zip(offsets).find(|(_, offset)| wanted.contains(offset))
        {
            self.history.comparison = Some(Box::new(Comparison {
                generation,
                record,
                origin: item.origin,
                source_offset,
                leader_epoch,
                target_offset: Some(offset),
                is_requested: false,
            }));
        }
    }

    /// Where the target has the first record that is not counted off yet, among those of the item's origin.
    fn next_uncounted_offset(&self, item: &Prepared) -> Option<i64> {
        if self.counted_offsets_end().is_some() {
            return Some(item.source_base);
        }
        self.tracks.iter().find(|(origin, track)| *origin == item.origin && track.already_written > 0)?;
        let compacted = self.written_and_compacted_before(item);
        let Some(batches) = &self.written_batches else {
            return Some(self.position.target_offset + compacted);
        };
        let sequence = self.position.sequences.get(item.origin).advance(compacted);
        let mut of_origin = batches.iter().filter(|batch| batch.origin == item.origin);
        let holder = of_origin.find(|batch| sequence.since(batch.base_sequence) < batch.records);
        Some(holder.map_or(-1, |batch| batch.base_offset + sequence.since(batch.base_sequence)))
    }

    fn comparison(&self) -> Option<&Comparison> {
        self.history.comparison.as_deref().filter(|comparison| comparison.generation == self.generation)
    }

    /// The target offset of a record that must be read now. The answer goes to `on_target_record`.
    pub(crate) fn poll_comparison(&mut self) -> Option<i64> {
        let target_offset = self.comparison().filter(|comparison| !comparison.is_requested)?.target_offset;
        self.history.comparison.as_mut()?.is_requested = true;
        match target_offset {
            Some(offset) if offset >= 0 => return Some(offset),
            // The search of the target's log ended before it reached the record.
            Some(_) => self.end_comparison(true),
            None => self.end_comparison(false),
        }
        None
    }

    /// The answer to `poll_comparison` in a generation. Returns true if the count is trusted because the target no longer has the record.
    pub fn on_target_record(&mut self, generation: u64, found: &AtTarget) -> bool {
        let Some(asked) = self.comparison().filter(|asked| asked.generation == generation) else {
            return false;
        };
        match (found, self.counted_offsets_end().is_some()) {
            // The flow alone has written these offsets, so a marker here differs from the record too.
            (AtTarget::Record(copy), true) => self.end_comparison(is_copy_of(copy, &asked.record)),
            (AtTarget::Record(copy), false) => {
                // While our last batch is not replicated, records of other writers can make the copy seem to be at an earlier target
                // offset. The record there says nothing about the source.
                let is_ours = copy.is_written_from(asked.origin, self.position.sequences.get(asked.origin));
                self.end_comparison(!is_ours || is_copy_of(copy, &asked.record));
            }
            (AtTarget::Compacted { next_offset }, true) => {
                self.history.search = Some(Search {
                    generation,
                    position: self.position.source_offset,
                    source_offset: asked.source_offset,
                    leader_epoch: asked.leader_epoch,
                    from: (*next_offset).max(asked.target_offset.map_or(0, |offset| offset + 1)),
                });
                self.history.comparison = None;
            }
            (AtTarget::Compacted { .. } | AtTarget::Deleted, _) => {
                self.end_comparison(true);
                return true;
            }
        }
        false
    }

    /// The record that `poll_comparison` asked for could not be read: the partition starts over from the target's end.
    pub fn on_target_record_failed(&mut self, generation: u64, state: PartitionState, now_ms: u64) {
        if self.comparison().is_some_and(|asked| asked.generation == generation) {
            self.on_target_end_failed(now_ms, state);
        }
    }

    fn end_comparison(&mut self, is_same: bool) {
        let Some(comparison) = self.history.comparison.take() else { return };
        if is_same {
            self.history.search = None;
            if let Some(end) = self.written_stretch_end() {
                self.count_offsets(end.min(comparison.source_offset), comparison.leader_epoch);
            }
            self.position.source_offset = comparison.source_offset;
            self.position.leader_epoch = comparison.leader_epoch;
            self.on_moved();
            self.fetch_from_position();
        } else {
            self.on_replaced();
        }
    }

    /// What the target has beyond the position is not what the source has there.
    fn on_replaced(&mut self) {
        self.history.search = None;
        let (offset, leader_epoch) = (self.position.source_offset, self.position.leader_epoch);
        self.on_truncation(Truncation { offset, leader_epoch, kind: TruncationKind::Replaced });
    }

    fn fetch_from_position(&mut self) {
        self.fetch_offset = self.position.source_offset;
        self.fetched_epoch = self.position.leader_epoch;
    }
}

fn is_copy_of(copy: &TargetRecord, original: &Record) -> bool {
    let Record { timestamp, key, value, headers, .. } = &copy.record;
    (key, value, headers) == (&original.key, &original.value, &original.headers)
        && (copy.has_append_time || *timestamp == original.timestamp)
}

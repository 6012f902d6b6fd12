//! Checks that the source still has the records that the target holds beyond the position.
//!
//! The source can't report a truncation that lies between the position and the end of the copy, because the partition fetches from the
//! position after a restart or a failed request. Counting off the records that the target already has would then drop new records in
//! place of the lost ones. New records always have a later leader epoch, so the count only enters a later epoch once the target has
//! shown that it holds that epoch's first record.
//!
//! In a compacted topic, the target's log cleaner may have removed that record. Any later one proves as much, so the partition
//! searches for a record that both sides have. A true copy has one: the record that replaced the first.

use std::ops::ControlFlow;

use bytes::Bytes;
use strait_wire::batch::{BatchError, DecompressionLimit, Entry, Record, closed_batches, open};

use crate::copy::end_search::not_returned;
use crate::copy::identity::{Identities, Origin};
use crate::copy::position::{Position, Sequence};
use crate::matching::{Likeness, Timestamps};
use crate::rewrite::Prepared;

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
    /// Reads the successful response to a fetch from `offset`. One without a batch shows nothing, and is an error.
    pub fn find(
        fetched: Bytes,
        offset: i64,
        identities: &Identities,
        limit: DecompressionLimit,
    ) -> Result<Self, BatchError> {
        let Entry::Closed(batch) = closed_batches(fetched).next().ok_or_else(|| not_returned(offset))??
        else {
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

/// Where a later leader epoch begins at the source. The position moves there if the target has the epoch's records.
#[derive(Clone, Copy, Debug)]
pub(super) struct EpochStart {
    pub(super) source_offset: i64,
    pub(super) leader_epoch: i32,
}

/// The first record of a later leader epoch, which the count says is already at the target.
#[derive(Debug)]
struct Comparison {
    /// That record, or a later one if the target has compacted it.
    record: Record,
    origin: Origin,
    start: EpochStart,
    /// `None` if the target has no record for it at all, and negative if the search of the target's log did not reach it.
    target_offset: Option<i64>,
    is_requested: bool,
}

/// The target has compacted the record of a [`Comparison`], so the source is read on for another one. The position stays meanwhile.
#[derive(Clone, Copy, Debug)]
struct Search {
    /// A retention gap that moves the position from this source offset voids the search.
    position: i64,
    start: EpochStart,
    /// There is no record to compare below this target offset.
    from: i64,
}

/// The result of a check.
#[derive(Clone, Copy, Debug)]
pub(super) enum Finding {
    Same(EpochStart),
    /// The target no longer has the record, so the count is trusted.
    Trusted(EpochStart),
    /// What the target has beyond the position is not what the source has there.
    Replaced,
}

/// The check of one leader epoch, if any is under way.
#[derive(Debug, Default)]
pub(super) struct EpochCheck {
    comparison: Option<Box<Comparison>>,
    search: Option<Search>,
}

impl EpochCheck {
    pub(super) fn is_comparing(&self) -> bool {
        self.comparison.is_some()
    }

    /// Whether [`Self::poll`] has something to do.
    pub(super) fn is_due(&self) -> bool {
        self.comparison.as_ref().is_some_and(|comparison| !comparison.is_requested)
    }

    pub(super) fn is_searching(&self, position: &Position) -> bool {
        self.search.is_some_and(|search| search.position == position.source_offset)
    }

    /// Asks to compare the first record of `item` with the one at `target_offset`. Returns false if the batch can't be opened.
    pub(super) fn begin(
        &mut self,
        item: &Prepared,
        target_offset: Option<i64>,
        limit: DecompressionLimit,
    ) -> bool {
        let Some(record) = records_of(item, limit).into_iter().next() else { return false };
        let start = EpochStart { source_offset: item.source_base, leader_epoch: item.leader_epoch };
        self.ask(record, item.origin, start, target_offset);
        true
    }

    /// Asks for a comparison if the item has a record that the target may have too. `counted` gives the target offset for
    /// a source offset that remains to be counted off.
    pub(super) fn search_in(
        &mut self,
        item: &Prepared,
        counted: impl Fn(i64) -> Option<i64>,
        limit: DecompressionLimit,
    ) {
        let Some(Search { start, from, .. }) = self.search else { return };
        let offsets = item.runs().into_iter().flat_map(|run| run.source_base..run.source_base + run.count);
        let mut copies = offsets.map(counted).enumerate();
        if let Some((index, target_offset)) = copies.find(|(_, copy)| copy.is_some_and(|copy| copy >= from))
            && let Some(record) = records_of(item, limit).into_iter().nth(index)
        {
            self.ask(record, item.origin, start, target_offset);
        }
    }

    fn ask(&mut self, record: Record, origin: Origin, start: EpochStart, target_offset: Option<i64>) {
        self.comparison =
            Some(Box::new(Comparison { record, origin, start, target_offset, is_requested: false }));
    }

    /// Continues with the target offset of a record that must be read now, or ends with a finding if there is no such record.
    pub(super) fn poll(&mut self) -> Option<ControlFlow<Finding, i64>> {
        let asked = self.comparison.as_mut().filter(|asked| !asked.is_requested)?;
        asked.is_requested = true;
        Some(match asked.target_offset {
            Some(offset) if offset >= 0 => ControlFlow::Continue(offset),
            Some(_) => ControlFlow::Break(Finding::Same(asked.start)),
            None => ControlFlow::Break(Finding::Replaced),
        })
    }

    /// Takes in what the target has at the requested offset. `counts_offsets` means that the target may compact what is counted,
    /// and `keeps_offsets` that the offsets are the same on both sides.
    pub(super) fn on_target_record(
        &mut self,
        found: &AtTarget,
        counts_offsets: bool,
        keeps_offsets: bool,
        position: &Position,
    ) -> Option<Finding> {
        let asked = self.comparison.take()?;
        match found {
            AtTarget::Record(copy) => {
                // The flow alone has written equal offsets that are counted, so a marker there differs from the record too. Otherwise, while our last
                // batch is not replicated, records of other writers can make the copy seem to be at an earlier target offset. The
                // record there says nothing about the source.
                let is_ours = counts_offsets && keeps_offsets
                    || copy.is_written_from(asked.origin, position.sequences.get(asked.origin));
                let is_same = !is_ours || is_copy_of(copy, &asked.record);
                Some(if is_same { Finding::Same(asked.start) } else { Finding::Replaced })
            }
            AtTarget::Compacted { next_offset } if counts_offsets => {
                let from = (*next_offset).max(asked.target_offset.map_or(0, |offset| offset + 1));
                self.search = Some(Search { position: position.source_offset, start: asked.start, from });
                None
            }
            AtTarget::Compacted { .. } | AtTarget::Deleted => Some(Finding::Trusted(asked.start)),
        }
    }
}

/// None if the item is a range without data, or a batch that can't be opened.
fn records_of(item: &Prepared, limit: DecompressionLimit) -> Vec<Record> {
    item.batch().and_then(|batch| open(batch, limit).ok()).unwrap_or_default()
}

fn is_copy_of(copy: &TargetRecord, original: &Record) -> bool {
    Likeness::Whole(if copy.has_append_time { Timestamps::Replaced } else { Timestamps::Kept })
        .matches(&copy.record, original)
}

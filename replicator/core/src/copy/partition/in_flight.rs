//! Batches that were sent and have no outcome yet. They outlive a reset, because the target's end is read only after the last one.

use std::collections::VecDeque;

use strait_wire::batch::ClosedBatch;

use crate::copy::identity::Origin;
use crate::copy::position::Position;
use crate::rewrite::{Prepared, PreparedKind, SourceOffsets, SourceRun};

/// One batch in flight.
#[derive(Debug)]
pub(super) struct Sent {
    pub(super) origin: Origin,
    /// It is set when the batch is stamped.
    pub(super) producer_id: i64,
    pub(super) records: i64,
    pub(super) size: usize,
    pub(super) source_base: i64,
    pub(super) source_next: i64,
    /// Source offset of the record in the middle: where a refused batch is cut.
    pub(super) middle: i64,
    /// The timestamp by which the target expires the producer if this batch is its last one.
    pub(super) max_timestamp: i64,
    pub(super) leader_epoch: i32,
    pub(super) runs: Vec<SourceRun>,
}

impl Sent {
    pub(super) fn of(item: &Prepared, batch: &ClosedBatch) -> Self {
        let records = item.records();
        Self {
            origin: item.origin,
            producer_id: -1,
            records,
            size: batch.size(),
            source_base: item.source_base,
            source_next: item.source_next,
            middle: middle_of(item, records),
            max_timestamp: batch.header().max_timestamp,
            leader_epoch: item.leader_epoch,
            runs: item.runs(),
        }
    }

    /// Stands for a round without a batch.
    pub(super) fn empty_at(position: &Position) -> Self {
        let offset = position.source_offset;
        Self {
            origin: Origin::SOURCE,
            producer_id: -1,
            records: 0,
            size: 0,
            source_base: offset,
            source_next: offset,
            middle: offset,
            max_timestamp: i64::MAX,
            leader_epoch: position.leader_epoch,
            runs: Vec::new(),
        }
    }
}

/// The batches in flight, oldest first.
#[derive(Debug, Default)]
pub(super) struct InFlight {
    batches: VecDeque<Sent>,
    bytes: usize,
}

impl InFlight {
    pub(super) fn shrink(&mut self) {
        self.batches.shrink_to_fit();
    }

    pub(super) fn push(&mut self, sent: Sent) {
        self.bytes += sent.size;
        self.batches.push_back(sent);
    }

    pub(super) fn pop_oldest(&mut self) -> Option<Sent> {
        self.batches.pop_front().inspect(|sent| self.bytes -= sent.size)
    }

    pub(super) fn newest(&self) -> Option<&Sent> {
        self.batches.back()
    }

    pub(super) fn newest_mut(&mut self) -> Option<&mut Sent> {
        self.batches.back_mut()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Sent> {
        self.batches.iter()
    }

    pub(super) fn len(&self) -> usize {
        self.batches.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.batches.is_empty()
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(super) fn check_invariants(&self, most_batches: usize) {
        assert_eq!(
            self.bytes,
            self.iter().map(|sent| sent.size).sum::<usize>(),
            "the bytes in flight are counted"
        );
        assert!(self.len() <= most_batches, "no more batches are in flight than the window allows");
        let origin = self.newest().map(|newest| newest.origin);
        assert!(self.iter().all(|sent| Some(sent.origin) == origin), "batches in flight have one origin");
    }
}

fn middle_of(item: &Prepared, records: i64) -> i64 {
    match &item.kind {
        PreparedKind::Data { offsets: SourceOffsets::Listed(listed), .. } => {
            listed.get(listed.len() / 2).copied().unwrap_or(item.source_base)
        }
        PreparedKind::Data { .. } | PreparedKind::Skipped(_) => item.source_base + records / 2,
    }
}

//! Proves that the source's log still leads up to the fetch offset, after a start and after each new connection or leader.
//!
//! An ordinary fetch comes first, because the source can reject that with the exact offset of a truncation. If it does not, its records
//! are dropped, and a *probe* fetches the last batch before them, which is compared with its [`Fingerprint`]. A partition without new
//! records waits for its turn instead, so that a reconnect reads little at once. A position without a fingerprint gets one that way.
//!
//! The fetch offset is ahead of the position by whatever is queued or in flight. So after a truncation, the partition fetches nothing
//! beyond it, writes what it holds, and only then moves back. It never moves forward.

use std::collections::VecDeque;

use bytes::Bytes;
use strait_wire::batch::{ClosedBatch, DecompressionLimit};

use super::window::Window;
use crate::copy::position::{Fingerprint, Position, Truncation};

/// The newest batch is kept for the hash of its last record if it has at most this size.
const MOST_KEPT_BYTES: usize = 64 << 10;

/// How far the proof has got.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Proof {
    #[default]
    Doubted,
    /// The probe waits for new records, or for the partition's turn.
    Postponed,
    Probing {
        /// The turns that have passed without a batch.
        turns: u32,
        /// The source lacks the leader epoch that was fetched last, while an earlier one reaches the fetch offset. That is this
        /// truncation if the probe finds the earlier epoch. Otherwise the log cleaner had removed the epoch before this replica was built.
        missing_epoch: Option<Truncation>,
    },
    Complete,
}

impl Proof {
    pub(super) const PROBE: Self = Self::Probing { turns: 0, missing_epoch: None };
}

/// What keeps a partition from reading on at the source. It outlives resets.
#[derive(Debug, Default)]
pub(super) struct Continuity {
    pub(super) proof: Proof,
    /// What the target holds beyond the position may not be from this log, or not from this flow, so it is [read back](super::read_back).
    pub(super) doubts_target: bool,
    /// A source that keeps its leader epoch can't report it again once its log has grown.
    pub(super) truncation: Option<Truncation>,
    /// The position has jumped. Records written from there on could not be counted from the stored position.
    pub(super) is_jump_unstored: bool,
}

impl Continuity {
    pub(super) fn allows_fetch(&self, window: &Window) -> bool {
        self.is_settled(window) && !window.read_back.is_waiting()
    }

    /// Whether the partition will continue from its fetch offset.
    pub(super) fn is_settled(&self, window: &Window) -> bool {
        !self.is_jump_unstored && !self.has_lost(window.fetch_offset)
    }

    /// Whether the source is known to have lost this offset.
    pub(super) fn has_lost(&self, offset: i64) -> bool {
        self.truncation.is_some_and(|truncation| offset >= truncation.offset)
    }

    /// The truncation, once the partition has drained.
    pub(super) fn due_truncation(&self, window: &Window) -> Option<Truncation> {
        self.truncation.filter(|_| window.is_idle() && self.has_lost(window.fetch_offset))
    }
}

/// The fingerprints of the fetched batches that the position has not reached. They come from the headers, so no batch is opened for them.
#[derive(Debug, Default)]
pub(super) struct Fetched {
    ahead: VecDeque<Fingerprint>,
    /// A copy of the newest batch, because the batch itself would keep its whole response in memory.
    newest: Option<Bytes>,
}

impl Fetched {
    /// Takes in the batches of a fetch. After a reset of the partition, they replace those that were fetched before.
    pub(super) fn extend<'a>(&mut self, from: i64, batches: impl Iterator<Item = &'a ClosedBatch>) {
        while self.ahead.pop_back_if(|known| known.first_offset >= from).is_some() {}
        let mut newest = None;
        for batch in batches.filter(|batch| batch.header().next_offset() > from) {
            self.ahead.push_back(Fingerprint::of(batch));
            newest = Some(batch.bytes());
        }
        if let Some(bytes) = newest {
            self.newest = (bytes.len() <= MOST_KEPT_BYTES).then(|| Bytes::copy_from_slice(bytes));
        }
    }

    /// Gives a position that has moved forward the fingerprint of the last batch that it has entered.
    pub(super) fn follow(&mut self, position: &mut Position) {
        while let Some(batch) = self.ahead.pop_front_if(|batch| batch.first_offset < position.source_offset) {
            position.fingerprint = Some(batch);
        }
    }

    /// The last batch that is known before an offset at or beyond the position.
    pub(super) fn before(&self, offset: i64, position: &Position) -> Option<Fingerprint> {
        self.ahead.iter().rev().find(|batch| batch.first_offset < offset).copied().or(position.fingerprint)
    }

    /// The fingerprint with the hash of its last record, if it is of the newest batch.
    pub(super) fn complete(&self, known: Fingerprint, limit: DecompressionLimit) -> Fingerprint {
        let newest = self.newest.clone().and_then(|bytes| ClosedBatch::new(bytes).ok());
        newest.filter(|batch| known.is_of(batch)).map_or(known, |batch| Fingerprint::opening(&batch, limit))
    }

    /// Frees the newest batch once the position has reached it, and returns its size. With a `limit`, its last record is hashed first.
    pub(super) fn settle(
        &mut self,
        position: &mut Position,
        limit: Option<DecompressionLimit>,
    ) -> Option<usize> {
        if !self.ahead.is_empty() {
            return None;
        }
        position.fingerprint =
            position.fingerprint.map(|known| limit.map_or(known, |limit| self.complete(known, limit)));
        std::mem::take(self).newest.map(|bytes| bytes.len())
    }
}

//! What a partition does when the source's log no longer has the records that were fetched from it.
//!
//! The source reports a truncation against the *fetch offset*, which is ahead of the position by whatever is queued or in flight. So the
//! partition fetches nothing beyond the truncation, writes what it holds, and only then moves back. It never moves forward.
//!
//! One report is no proof of a truncation: that the source lacks the leader epoch which was fetched last, while an earlier epoch reaches
//! the fetch offset. A replica learns epochs from the batches that it copies, so it also answers like that if the log cleaner had removed
//! the whole epoch before the replica was built. The last fetched offset tells the two apart: after a truncation it holds a batch of the
//! earlier epoch, and after cleaning it holds none.

use super::window::Window;
use crate::copy::position::Truncation;
use crate::rewrite::Prepared;

/// The source of a compacted topic does not know the leader epoch that was fetched last.
#[derive(Clone, Copy, Debug)]
pub(super) struct MissingEpoch {
    /// What has happened unless the log cleaner has removed that epoch.
    pub(super) suspected: Truncation,
}

impl MissingEpoch {
    /// The offset that is fetched, without a leader epoch, to find out.
    pub(super) fn probed_offset(self) -> i64 {
        self.suspected.offset - 1
    }

    /// Whether the first item at or behind the probed offset proves the truncation.
    pub(super) fn is_proven_by(self, first: &Prepared) -> bool {
        first.leader_epoch <= self.suspected.leader_epoch
    }
}

/// What keeps a partition from reading on at the source. It outlives resets.
#[derive(Debug, Default)]
pub(super) struct SourceHistory {
    /// A source that keeps its leader epoch can't report it again once its log has grown.
    pub(super) truncation: Option<Truncation>,
    /// Nothing else is fetched until it is explained.
    pub(super) missing_epoch: Option<MissingEpoch>,
    /// The position has jumped. Records written from there on could not be counted from the stored position.
    pub(super) is_jump_unstored: bool,
}

impl SourceHistory {
    pub(super) fn allows_fetch(&self, window: &Window) -> bool {
        !self.is_jump_unstored && !window.epoch_check.is_comparing() && !self.has_lost(window.fetch_offset)
    }

    /// Whether the source is known to have lost this offset.
    pub(super) fn has_lost(&self, offset: i64) -> bool {
        self.truncation.is_some_and(|truncation| offset >= truncation.offset)
    }

    /// Takes note of a truncation unless an earlier one is known, and returns whether it did.
    pub(super) fn note(&mut self, truncation: Truncation) -> bool {
        let is_earliest = self.truncation.is_none_or(|known| truncation.offset <= known.offset);
        if is_earliest {
            self.truncation = Some(truncation);
        }
        is_earliest
    }

    pub(super) fn forget_truncation(&mut self) {
        (self.truncation, self.missing_epoch) = (None, None);
    }

    /// The truncation, once the partition has drained.
    pub(super) fn due_truncation(&self, window: &Window) -> Option<Truncation> {
        self.truncation.filter(|_| window.is_idle() && self.has_lost(window.fetch_offset))
    }
}

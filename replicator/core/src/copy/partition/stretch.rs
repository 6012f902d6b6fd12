//! A *stretch* lets records that would need a transaction be written by sequence.
//!
//! It begins at a committed position that is marked `continues_by_sequence`, and covers consecutive source offsets only. Its
//! sequences therefore count offsets, whatever compaction removes later. It ends at the first gap, and behind an old record, which it
//! may hold only as a batch of its own with nothing else in flight.

use super::late_requests::LateRequests;
use crate::copy::position::Position;

/// The consecutive source offsets from the position on that are written outside of transactions.
#[derive(Clone, Copy, Debug)]
pub(super) enum Stretch {
    None,
    /// The batch at `next` may still join it.
    Open {
        next: i64,
    },
    /// It has ended before `next`.
    Closed {
        next: i64,
    },
}

impl Stretch {
    pub(super) fn starting_at(position: &Position) -> Self {
        if position.continues_by_sequence { Self::Open { next: position.source_offset } } else { Self::None }
    }

    /// Whether batches of the stretch may follow a position at this offset.
    pub(super) fn continues_at(self, source_offset: i64) -> bool {
        match self {
            Self::None => false,
            Self::Open { next } => source_offset <= next,
            Self::Closed { next } => source_offset < next,
        }
    }

    /// The offset at which the stretch can continue.
    pub(super) fn open_end(self) -> Option<i64> {
        if let Self::Open { next } = self { Some(next) } else { None }
    }

    /// Closes the stretch at a place where any earlier attempt has closed it too, so that no late request reaches beyond it.
    pub(super) fn finish(&mut self, late: &mut LateRequests) {
        if let Some(next) = self.open_end() {
            late.end_at(next);
        }
        self.close();
    }

    pub(super) fn close(&mut self) {
        if let Self::Open { next } = *self {
            *self = Self::Closed { next };
        }
    }
}

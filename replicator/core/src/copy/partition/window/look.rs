//! A running partition looks at the target's end without dropping its queue: to see the marker of a commit or an abort, and before it
//! tries a refused transaction again.

use crate::copy::position::Position;

/// The pause between two looks for a marker doubles up to this time.
const LONGEST_PAUSE_MS: u64 = 500;
/// After this many looks, about half a minute, the partition continues without having seen the marker.
const MOST_LOOKS: u32 = 70;

/// The looks since the last commit.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::copy::partition) struct Looks {
    is_reading: bool,
    /// Nothing is sent before the next look has ended.
    is_required: bool,
    retry_at_ms: u64,
    attempts: u32,
}

impl Looks {
    pub(in crate::copy::partition) fn is_reading(self) -> bool {
        self.is_reading
    }

    pub(in crate::copy::partition) fn is_required(self) -> bool {
        self.is_required
    }

    /// Holds the partition back until a look that begins at this time or later.
    pub(in crate::copy::partition) fn require(&mut self, at_ms: u64) {
        (self.is_required, self.retry_at_ms) = (true, at_ms);
    }

    /// Begins a look, unless one is under way or the pause is not over.
    pub(in crate::copy::partition) fn begin(&mut self, now_ms: u64) -> bool {
        let is_due = !self.is_reading && now_ms >= self.retry_at_ms;
        self.is_reading |= is_due;
        is_due
    }

    pub(in crate::copy::partition) fn on_looked(&mut self, position: &mut Position, now_ms: u64) {
        (self.is_reading, self.is_required) = (false, false);
        if position.marker_follows {
            self.attempts += 1;
            self.retry_at_ms = now_ms + (1 << self.attempts.min(10)).min(LONGEST_PAUSE_MS);
            position.marker_follows = self.attempts < MOST_LOOKS;
        }
    }
}

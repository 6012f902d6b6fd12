//! Markers have no sequence, and an old batch may expire the producer. So before it writes either, the partition waits until requests
//! without a response, and those of an earlier instance, can no longer reach the target.

use crate::copy::partition::outcome::Interruption;

/// How long the end of the remote partition must have been left alone before markers are written. Requests of a dead process or a
/// lost connection that are queued at the broker have been served by then.
pub(super) const STAND_STILL_MS: u64 = 2_000;
pub(super) use crate::copy::partition::late_requests::LONGEST_DELAY_MS as LATE_REQUEST_MS;

/// Whether a request may still reach the target.
#[derive(Clone, Copy, Debug)]
pub(in crate::copy::partition) enum Doubt {
    None,
    Raised {
        /// When the target's end was first read afterwards.
        since_ms: Option<u64>,
        /// How much later it was last read.
        waited_ms: u64,
    },
}

impl Doubt {
    pub(in crate::copy::partition) const RAISED: Self = Self::Raised { since_ms: None, waited_ms: 0 };

    pub(in crate::copy::partition) fn on_reading_end(&mut self, now_ms: u64) {
        if let Self::Raised { since_ms, waited_ms } = self {
            *waited_ms = now_ms.saturating_sub(*since_ms.get_or_insert(now_ms));
        }
    }

    /// Fails unless the target's end was read at least this long after the last request that may still arrive.
    pub(super) fn require_quiet(self, duration_ms: u64) -> Result<(), Interruption> {
        match self {
            Self::Raised { since_ms, waited_ms } if waited_ms < duration_ms => {
                Err(Interruption::WaitUntil(since_ms.unwrap_or(0) + duration_ms))
            }
            Self::Raised { .. } | Self::None => Ok(()),
        }
    }
}

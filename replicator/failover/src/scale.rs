//! How time limits and the pauses of background tasks grow with the size of a flow.
//!
//! Much of the work lists every partition. With a fixed limit it could never finish for a very large flow, and with a fixed pause it
//! would keep a core busy.

use std::time::Duration;

/// A duration grows by its own length for each so many partitions.
const PARTITIONS_PER_STEP: usize = 20_000;

/// The factor for the durations of one flow.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Scale {
    steps: u32,
}

impl Scale {
    pub fn of(partitions: usize) -> Self {
        Self { steps: u32::try_from(partitions / PARTITIONS_PER_STEP).unwrap_or(u32::MAX) }
    }

    /// Whether durations are longer than for a small flow.
    pub fn is_large(self) -> bool {
        self.steps > 0
    }

    /// What a duration gains.
    pub fn extra(self, duration: Duration) -> Duration {
        duration.saturating_mul(self.steps)
    }

    pub fn apply(self, duration: Duration) -> Duration {
        duration.saturating_add(self.extra(duration))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_large_flows_get_more_time() {
        for (partitions, seconds) in [(0, 5), (19_999, 5), (20_000, 10), (200_000, 55)] {
            let scale = Scale::of(partitions);
            assert_eq!(scale.apply(Duration::from_secs(5)), Duration::from_secs(seconds), "{partitions}");
            assert_eq!(scale.is_large(), seconds > 5, "{partitions}");
        }
    }
}

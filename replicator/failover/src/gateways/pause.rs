//! Estimates how long a planned move holds the clients of a gateway.

use std::time::Duration;

/// The wait for other writers, and the intervals at which the daemon and the instances look for each other's records.
const FIXED: Duration = Duration::from_millis(400);
/// The requests that follow one another during the hold. Most store a step, or read what others have stored.
const ROUND_TRIPS: u32 = 150;
/// How many of them are about every partition.
const LISTINGS: u32 = 15;

/// What the pause depends on, as measured at the slower cluster.
#[derive(Clone, Copy, Debug)]
pub struct PauseFacts {
    pub round_trip: Duration,
    /// Listing all topics, or the ends of all partitions.
    pub listing: Duration,
    /// Copying what the destination lacks.
    pub drain: Duration,
}

impl PauseFacts {
    /// Transactional producers also wait until all transactions have ended.
    pub fn estimate(self) -> Duration {
        let requests =
            self.round_trip * ROUND_TRIPS + self.listing.saturating_sub(self.round_trip) * LISTINGS;
        (FIXED + requests).saturating_add(self.drain)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn distance_partitions_and_lag_each_lengthen_the_pause() {
        for (measured_ms, expected_ms) in
            [([1, 1, 0], 550), ([20, 20, 0], 3_400), ([1, 101, 0], 2_050), ([1, 1, 9_000], 9_550)]
        {
            let [round_trip, listing, drain] = measured_ms.map(Duration::from_millis);
            assert_eq!(
                PauseFacts { round_trip, listing, drain }.estimate(),
                Duration::from_millis(expected_ms)
            );
        }
    }
}

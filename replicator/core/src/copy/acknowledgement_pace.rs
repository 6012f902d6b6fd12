//! Finds out whether a connection is limited by the number of its requests and not by their bytes.

use super::combining_trial::{Carried, CombiningTrial};

/// A broker that takes this long for a request waits for something, usually for its followers.
const SLOW_MS: u64 = 4;
/// The time of a larger request may all be transfer, so it does not count as slow.
const LARGEST_SLOW_BYTES: usize = 1 << 20;
/// At this rate opening batches would cost more time than it saves.
const FAST_BYTES_PER_MS: u64 = 200_000;
/// The same for the batches of a backlog. A broker that takes this many is busy with them, and is not waiting.
const FAST_BATCHES_PER_MS: u64 = 10;
/// What a slow response adds to the evidence, and what a fast one takes back.
const STEPS: (u32, u32) = (8, 16);
/// Eight slow responses make a connection slow, and ten are the most that count.
const EVIDENCE: (u32, u32) = (64, 80);

/// What a produce request carried.
#[derive(Clone, Copy, Debug)]
pub struct RequestLoad {
    pub bytes: usize,
    /// Its partitions that had further batches queued.
    pub backlogged: usize,
    /// Most of its partitions had further records, whether queued or still at the source.
    pub is_behind: bool,
    /// It was made while [`AcknowledgementPace::pays_to_combine`].
    pub is_combined: bool,
}

/// Follows how long a broker takes for each produce request of one connection.
#[derive(Clone, Copy, Debug, Default)]
pub struct AcknowledgementPace {
    answered_at_ms: u64,
    evidence: u32,
    trial: CombiningTrial,
}

impl AcknowledgementPace {
    /// A request was answered now, `elapsed_ms` after it was sent.
    pub fn on_response(&mut self, load: RequestLoad, elapsed_ms: u64, round_trip_ms: u64, now_ms: u64) {
        // The broker begins with a request when it has arrived and the one before is answered.
        let service_ms =
            elapsed_ms.saturating_sub(round_trip_ms).min(now_ms.saturating_sub(self.answered_at_ms));
        self.answered_at_ms = now_ms;
        // A large request can take the whole backlog of its few partitions, while many others wait for their turn.
        let is_behind = load.is_behind || load.bytes >= LARGEST_SLOW_BYTES;
        self.trial
            .on_response(Carried { bytes: load.bytes, is_behind, is_combined: load.is_combined }, now_ms);
        if service_ms < SLOW_MS
            || load.bytes as u64 / service_ms >= FAST_BYTES_PER_MS
            || load.backlogged as u64 / service_ms >= FAST_BATCHES_PER_MS
        {
            self.evidence = self.evidence.saturating_sub(STEPS.1);
        } else if load.bytes < LARGEST_SLOW_BYTES {
            self.evidence = (self.evidence + STEPS.0).min(EVIDENCE.1);
        } else if load.backlogged > 0 {
            // Combining makes requests large, so only an occasional small one can show whether it is still needed.
            self.evidence = self.evidence.saturating_sub(1);
        }
    }

    /// A request of so many bytes was made while [`Self::pays_to_combine`], which took `spent_ms`.
    pub fn on_combined(&mut self, bytes: usize, spent_ms: u64, now_ms: u64) {
        self.trial.on_combined(bytes, spent_ms, now_ms);
    }

    pub fn is_slow(self) -> bool {
        self.evidence >= EVIDENCE.0
    }

    /// Whether batches that are not small should be opened and combined.
    pub fn pays_to_combine(self, now_ms: u64) -> bool {
        self.is_slow() && self.trial.allows_combining(now_ms)
    }

    /// Whether new records should wait until no request is in flight. A slow broker that is near would only queue a further request,
    /// and the records that arrive meanwhile would have to wait behind both.
    pub fn prefers_one_request(self, round_trip_ms: u64) -> bool {
        self.is_slow() && round_trip_ms < SLOW_MS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_broker_that_takes_long_for_small_requests_is_slow() {
        for ((bytes, backlogged), elapsed_ms, round_trip_ms, interval_ms, is_slow) in [
            ((16_000, 1), 100, 0, 20, true),
            ((16_000, 1), 1, 0, 500, false),
            // A far broker that answers at once, with few or with many requests in flight.
            ((16_000, 1), 61, 60, 500, false),
            ((16_000, 1), 90, 60, 1, false),
            ((4 << 20, 4), 200, 0, 40, false),
            // A broker that is busy with a backlog in many partitions, and one that lets a single busy partition wait.
            ((400_000, 64), 25, 0, 5, false),
            ((400_000, 1), 25, 0, 5, true),
        ] {
            let (mut pace, load) = (
                AcknowledgementPace::default(),
                RequestLoad { bytes, backlogged, is_behind: true, is_combined: false },
            );
            (1..=20).for_each(|count| pace.on_response(load, elapsed_ms, round_trip_ms, count * interval_ms));
            assert_eq!(pace.is_slow(), is_slow, "{load:?} in {elapsed_ms} ms, every {interval_ms} ms");
            assert_eq!((pace.prefers_one_request(0), pace.prefers_one_request(60)), (is_slow, false));
        }
    }

    #[test]
    fn a_backlog_at_a_slow_broker_is_combined_in_most_requests_but_not_in_all() {
        let (mut pace, mut combined) = (AcknowledgementPace::default(), 0);
        for count in 1..=1_000 {
            let is_combined = pace.pays_to_combine(count * 20);
            combined += u32::from(is_combined);
            let bytes = if is_combined { 2 << 20 } else { 32_000 };
            pace.on_response(
                RequestLoad { bytes, backlogged: 2, is_behind: true, is_combined },
                20,
                0,
                count * 20,
            );
        }
        assert!((850..950).contains(&combined), "{combined}");
    }
}

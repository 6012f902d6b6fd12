//! Finds out whether a connection is limited by the number of its requests and not by their bytes.

/// A broker that takes this long for a request waits for something, usually for its followers.
const SLOW_MS: u64 = 4;
/// The time of a larger request may all be transfer, so it does not count as slow.
const LARGEST_SLOW_BYTES: usize = 1 << 20;
/// At this rate opening batches would cost more time than it saves.
const FAST_BYTES_PER_MS: u64 = 200_000;
/// So many slow responses make a connection slow. A fast one takes two of them back.
const SLOW_RESPONSES: u32 = 8;

/// Follows how long a broker takes for each produce request of one connection.
#[derive(Clone, Copy, Debug, Default)]
pub struct AcknowledgementPace {
    answered_at_ms: u64,
    slow_responses: u32,
}

impl AcknowledgementPace {
    /// A request of `bytes` was answered now, `elapsed_ms` after it was sent.
    pub fn on_response(&mut self, bytes: usize, elapsed_ms: u64, round_trip_ms: u64, now_ms: u64) {
        // The broker begins with a request when it has arrived and the one before is answered.
        let service_ms =
            elapsed_ms.saturating_sub(round_trip_ms).min(now_ms.saturating_sub(self.answered_at_ms));
        self.answered_at_ms = now_ms;
        if service_ms < SLOW_MS || bytes as u64 / service_ms >= FAST_BYTES_PER_MS {
            self.slow_responses = self.slow_responses.saturating_sub(2);
        } else if bytes < LARGEST_SLOW_BYTES {
            self.slow_responses = (self.slow_responses + 1).min(2 * SLOW_RESPONSES);
        }
    }

    pub fn is_slow(self) -> bool {
        self.slow_responses >= SLOW_RESPONSES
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
        for (bytes, elapsed_ms, round_trip_ms, interval_ms, is_slow) in [
            (16_000, 100, 0, 20, true),
            (16_000, 1, 0, 500, false),
            // A far broker that answers at once, with few or with many requests in flight.
            (16_000, 61, 60, 500, false),
            (16_000, 90, 60, 1, false),
            (4 << 20, 200, 0, 40, false),
        ] {
            let mut pace = AcknowledgementPace::default();
            (1..=20)
                .for_each(|count| pace.on_response(bytes, elapsed_ms, round_trip_ms, count * interval_ms));
            assert_eq!(pace.is_slow(), is_slow, "{bytes} bytes in {elapsed_ms} ms, every {interval_ms} ms");
            assert_eq!((pace.prefers_one_request(0), pace.prefers_one_request(60)), (is_slow, false));
        }
    }
}

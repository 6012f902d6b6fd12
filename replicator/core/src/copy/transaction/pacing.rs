//! How fast one broker gets the batches of a transaction.
//!
//! A quota delays a client for as long as its last requests exceeded it, and the client learns of the quota only from that delay. A
//! burst could thus outlast the transaction's timeout, and all of it would be aborted. So the bytes in flight start small, grow while
//! the broker does not throttle, and shrink when it does.
//!
//! The leader also asks the coordinator about each partition's first batch. Kafka queues one such question for a transactional id, and
//! refuses the older request with `NOT_ENOUGH_REPLICAS` when a second arrives. So connections take turns with their first batches.

const FIRST_WINDOW_BYTES: usize = 256 << 10;
const LEAST_WINDOW_BYTES: usize = 32 << 10;
/// The window shrinks after a longer delay, and grows only after one of less than half of this.
const TOLERATED_THROTTLE_MS: u64 = 1_000;
/// The part of the acknowledged bytes by which the window grows: before the first long delay, and after it.
const GROWTH_DIVISORS: (usize, usize) = (2, 16);
/// A broker's question to its coordinator takes a few milliseconds. A refusal despite this pause is retried.
const VERIFICATION_MS: u64 = 15;

/// Paces the transactional requests to one broker.
#[derive(Clone, Copy, Debug)]
pub struct TransactionPacing {
    window_bytes: usize,
    in_flight_bytes: usize,
    has_met_quota: bool,
    /// The connection that last sent a first batch, and when another one may follow.
    verifying: Option<(usize, u64)>,
}

impl Default for TransactionPacing {
    fn default() -> Self {
        Self { window_bytes: FIRST_WINDOW_BYTES, in_flight_bytes: 0, has_met_quota: false, verifying: None }
    }
}

impl TransactionPacing {
    /// A request takes no further batch once it has this many bytes.
    pub fn room(&self) -> usize {
        self.window_bytes.saturating_sub(self.in_flight_bytes)
    }

    /// If this connection must not send a partition's first batch now: the time at which it may.
    pub fn next_turn(&self, connection: usize, now_ms: u64) -> Option<u64> {
        let (verifying, until_ms) = self.verifying?;
        (verifying != connection && now_ms < until_ms).then_some(until_ms)
    }

    pub fn on_request(&mut self, connection: usize, bytes: usize, has_first_batch: bool, now_ms: u64) {
        self.in_flight_bytes += bytes;
        if has_first_batch {
            self.verifying = Some((connection, now_ms + VERIFICATION_MS));
        }
    }

    pub fn on_response(&mut self, bytes: usize, throttle_ms: u64) {
        if throttle_ms > TOLERATED_THROTTLE_MS {
            self.window_bytes = (self.window_bytes.min(self.in_flight_bytes) / 2).max(LEAST_WINDOW_BYTES);
            self.has_met_quota = true;
        } else if throttle_ms < TOLERATED_THROTTLE_MS / 2 && self.in_flight_bytes >= self.window_bytes / 2 {
            self.window_bytes +=
                bytes / if self.has_met_quota { GROWTH_DIVISORS.1 } else { GROWTH_DIVISORS.0 };
        }
        self.on_lost(bytes);
    }

    /// A request will get no response.
    pub fn on_lost(&mut self, bytes: usize) {
        self.in_flight_bytes = self.in_flight_bytes.saturating_sub(bytes);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Fills the window with one request, and returns its size.
    fn round_trip(pacing: &mut TransactionPacing, throttle_ms: impl FnOnce(usize) -> u64) -> usize {
        let bytes = pacing.room();
        pacing.on_request(0, bytes, false, 0);
        pacing.on_response(bytes, throttle_ms(bytes));
        bytes
    }

    #[test]
    fn the_window_opens_within_a_few_round_trips_unless_it_is_unused() {
        let mut pacing = TransactionPacing::default();
        for _ in 0..1_000 {
            pacing.on_request(0, 1_000, false, 0);
            pacing.on_response(1_000, 0);
        }
        assert_eq!(pacing.room(), FIRST_WINDOW_BYTES);
        (0..12).for_each(|_| _ = round_trip(&mut pacing, |_| 0));
        assert!(pacing.room() > 32_000_000, "{pacing:?}");
    }

    #[test]
    fn no_delay_by_a_quota_comes_near_the_timeout_of_a_transaction() {
        for quota in [50_000, 100_000, 1_000_000, 20_000_000] {
            // Kafka lets a client that was idle send the bytes of ten seconds at once.
            let (mut pacing, mut credit) = (TransactionPacing::default(), 10 * quota);
            for _ in 0..200 {
                round_trip(&mut pacing, |bytes| {
                    let excess = bytes.saturating_sub(credit);
                    credit -= bytes - excess;
                    let throttle_ms = (excess * 1_000 / quota) as u64;
                    assert!(throttle_ms < 8_000, "{throttle_ms} ms at {quota} bytes a second");
                    throttle_ms
                });
            }
        }
    }

    #[test]
    fn connections_take_turns_with_first_batches() {
        let mut pacing = TransactionPacing::default();
        pacing.on_request(1, 100, true, 1_000);
        assert_eq!([1, 2].map(|connection| pacing.next_turn(connection, 1_001)), [None, Some(1_015)]);
        assert_eq!(pacing.next_turn(2, 1_015), None);
    }
}

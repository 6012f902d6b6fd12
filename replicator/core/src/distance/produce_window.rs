//! How many produce requests are in flight on one connection.
//!
//! Kafka's producers stop at five, since a broker recognizes only the last five batches when they are sent again. We
//! never send a batch again without reading the end of its partition first, so only the line sets the limit.

use super::{FAR_MS, Limit};

/// Requests in flight on one connection, and so batches in flight of one partition.
pub const MOST_IN_FLIGHT: usize = 1_024;
/// Added for each prompt response while the window is in use: it triples with each round trip.
const GROWTH: usize = 2;
/// What a broker may take for a response that counts as prompt, besides half a round trip.
const PROCESSING_MS: u64 = 10;

/// Grows while responses take about a round trip, and shrinks when requests queue up.
#[derive(Clone, Copy, Debug, Default)]
pub struct ProduceWindow {
    added: usize,
}

impl ProduceWindow {
    pub fn size(self, limit: Limit) -> usize {
        limit.raised_to((limit.value + self.added).min(MOST_IN_FLIGHT))
    }

    /// `in_flight`: the requests on the connection, with the one that was answered.
    pub fn on_response(&mut self, in_flight: usize, elapsed_ms: u64, round_trip_ms: u64) {
        if round_trip_ms < FAR_MS {
            self.added = 0;
        } else if elapsed_ms > round_trip_ms + round_trip_ms / 2 + PROCESSING_MS {
            self.added = self.added.saturating_sub(1);
        } else if self.added < in_flight * (1 + GROWTH) {
            self.added = (self.added + GROWTH).min(MOST_IN_FLIGHT);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DEFAULT: Limit = Limit { value: 5, is_set: false };

    fn after(responses: usize, in_flight: usize, elapsed_ms: u64, round_trip_ms: u64) -> ProduceWindow {
        let mut window = ProduceWindow::default();
        (0..responses).for_each(|_| window.on_response(in_flight, elapsed_ms, round_trip_ms));
        window
    }

    #[test]
    fn it_grows_only_while_far_prompt_and_in_use() {
        for (window, size) in [
            (after(5, 5, 105, 100), 15),
            (after(5_000, 1_000, 105, 100), MOST_IN_FLIGHT),
            (after(5_000, 1, 105, 100), 9),
            (after(5_000, 5, 400, 100), 5),
            (after(5_000, 5, 1, 1), 5),
        ] {
            assert_eq!(window.size(DEFAULT), size);
        }
    }

    #[test]
    fn it_shrinks_when_requests_queue_up() {
        let mut window = after(50, 100, 105, 100);
        (0..40).for_each(|_| window.on_response(100, 300, 100));
        assert_eq!(window.size(DEFAULT), 65);
    }

    #[test]
    fn a_limit_that_is_set_holds() {
        assert_eq!(after(50, 100, 105, 100).size(Limit { value: 5, is_set: true }), 5);
    }
}

//! The rate at which one cluster delivers or accepts bytes, and how many must be in flight for it.

use super::FAR_MS;

/// In flight is this much more than the rate needs, so that a higher rate is found.
const GAIN: f64 = 1.25;
/// A higher rate is believed so many times sooner than a lower one.
const RISE: f64 = 2.0;
/// No more is requested than the line carries in this time.
const LONGEST_QUEUE_MS: f64 = 8_000.0;
/// What may be in flight before anything is known of the line.
const FIRST_BYTES: usize = 8 << 20;
/// Measurements are forgotten after this time without requests.
const FORGET_AFTER_MS: u64 = 10_000;

/// A request in flight.
#[derive(Clone, Copy, Debug)]
pub struct Sent {
    at_ms: u64,
    /// Bytes that had arrived by then.
    delivered: u64,
}

/// Measurements of the requests to one cluster. Rates are in bytes a millisecond.
#[derive(Clone, Debug, Default)]
pub struct Throughput {
    /// To its farthest broker.
    pub round_trip_ms: u64,
    delivered: u64,
    rate: f64,
    /// The most that a single request reached: socket buffers and packet loss limit each connection.
    connection_rate: f64,
    request_bytes: f64,
    active_at_ms: u64,
}

impl Throughput {
    pub fn is_far(&self) -> bool {
        self.round_trip_ms >= FAR_MS
    }

    pub fn on_request(&mut self, now_ms: u64) -> Sent {
        self.active_at_ms = now_ms;
        Sent { at_ms: now_ms, delivered: self.delivered }
    }

    /// A sample is all that arrived while the request was in flight. It counts by the request's part of that, so
    /// the mean is over about one round trip, however many requests there are.
    pub fn on_response(&mut self, sent: Sent, bytes: usize, now_ms: u64) {
        self.active_at_ms = now_ms;
        self.delivered += bytes as u64;
        let elapsed_ms = now_ms.saturating_sub(sent.at_ms).max(self.round_trip_ms).max(1) as f64;
        let meanwhile = (self.delivered - sent.delivered).max(1) as f64;
        let (sample, bytes) = (meanwhile / elapsed_ms, bytes as f64);
        let weight = bytes / meanwhile * if sample > self.rate { RISE } else { 1.0 };
        self.rate += (sample - self.rate) * weight.min(1.0);
        self.request_bytes += (bytes - self.request_bytes) * weight.min(1.0);
        self.connection_rate = self.connection_rate.max(bytes / elapsed_ms);
    }

    pub fn on_tick(&mut self, now_ms: u64) {
        if now_ms >= self.active_at_ms + FORGET_AFTER_MS {
            (self.rate, self.connection_rate, self.request_bytes) = (0.0, 0.0, 0.0);
        }
    }

    /// Bytes in flight where each request takes one round trip.
    pub(super) fn round_trip_bytes(&self) -> usize {
        self.bytes_in(self.round_trip_ms as f64)
    }

    /// Bytes in flight where each request takes as long as the fastest connection needs for it. The time that
    /// requests really take is not used: it grows with a queue, which more requests would only make longer.
    pub(super) fn transfer_bytes(&self) -> usize {
        let transfer_ms = self.request_bytes / self.connection_rate.max(1.0);
        self.bytes_in(transfer_ms.max(self.round_trip_ms as f64))
    }

    pub(super) fn most_in_flight(&self) -> usize {
        FIRST_BYTES.max((self.rate * LONGEST_QUEUE_MS) as usize)
    }

    fn bytes_in(&self, milliseconds: f64) -> usize {
        if self.is_far() { (self.rate * milliseconds * GAIN) as usize } else { 0 }
    }
}

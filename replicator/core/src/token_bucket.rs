//! The token bucket behind `rate_limit_bytes`.

/// A request may ask for the bytes of this time even if the bucket is empty.
const STEP_SECONDS: f64 = 0.1;
/// A broker cuts a response in the middle of a batch, which is then read again. So a request for fewer batches asks for just one.
const FEWEST_BATCHES: usize = 8;

/// Limits how many bytes a flow reads in a second.
///
/// The bucket fills at its rate and holds at most one second's worth, which bounds the burst after an idle time. The size of a fetch
/// response is only known when it arrives, so its bytes are taken afterwards and can put the bucket into debt. The caller fetches
/// nothing until the debt is repaid, which keeps the average at the rate however large the responses are.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct TokenBucket {
    /// Zero means that there is no limit.
    bytes_per_second: f64,
    tokens: f64,
    refilled_at_ms: u64,
    /// The size of a batch that was read recently.
    batch_bytes: usize,
}

impl TokenBucket {
    /// An empty bucket for one of `shards` equal parts of a limit. A limit of zero allows everything.
    pub fn new(limit: u64, shards: u32, now_ms: u64) -> Self {
        let mut bucket = Self { refilled_at_ms: now_ms, ..Self::default() };
        bucket.set_limit(limit, shards);
        bucket
    }

    /// Changes the rate. A debt stays, unless the limit is lifted.
    pub fn set_limit(&mut self, limit: u64, shards: u32) {
        self.bytes_per_second = limit as f64 / f64::from(shards.max(1));
        self.tokens = if self.is_limited() { self.tokens.min(self.bytes_per_second) } else { 0.0 };
    }

    /// Adds the tokens for the time that has passed since the last refill.
    pub fn refill(&mut self, now_ms: u64) {
        let seconds = now_ms.saturating_sub(self.refilled_at_ms) as f64 / 1_000.0;
        self.refilled_at_ms = self.refilled_at_ms.max(now_ms);
        self.tokens = (self.tokens + self.bytes_per_second * seconds).min(self.bytes_per_second);
    }

    /// Pays for bytes that were read.
    pub fn take(&mut self, bytes: usize) {
        if self.is_limited() {
            self.tokens -= bytes as f64;
        }
    }

    /// Whether the bucket could pay for so many bytes without getting into debt.
    pub fn covers(&self, bytes: usize) -> bool {
        !self.is_limited() || self.tokens >= bytes as f64
    }

    /// How much of `bytes` each of so many simultaneous requests should ask for. A larger response would hold every partition up until
    /// its debt is repaid.
    pub fn request_bytes(&self, bytes: usize, requests: usize) -> usize {
        if !self.is_limited() {
            return bytes;
        }
        let share = (self.tokens as usize).max(self.step_bytes()) / requests.max(1);
        if share < bytes.min(self.batch_bytes.saturating_mul(FEWEST_BATCHES)) {
            1
        } else {
            share.min(bytes).max(1)
        }
    }

    pub(crate) fn step_bytes(&self) -> usize {
        (self.bytes_per_second * STEP_SECONDS) as usize
    }

    /// Tells [`Self::request_bytes`] how large batches are.
    pub fn note_batch(&mut self, bytes: usize) {
        self.batch_bytes = bytes;
    }

    /// Whether more was read than the rate allows so far.
    pub fn is_in_debt(&self) -> bool {
        !self.covers(0)
    }

    pub fn is_limited(&self) -> bool {
        self.bytes_per_second > 0.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_average_is_the_limit_whatever_the_size_of_responses() {
        for response_bytes in [10, 999, 25_000] {
            let (mut bucket, mut read) = (TokenBucket::new(2_000, 2, 0), 0);
            for now_ms in (0..=100_000).step_by(100) {
                bucket.refill(now_ms);
                while !bucket.is_in_debt() {
                    bucket.take(response_bytes);
                    read += response_bytes;
                }
            }
            assert!((100_000..=100_000 + response_bytes).contains(&read), "{response_bytes}: {read}");
        }
    }

    #[test]
    fn simultaneous_requests_share_what_the_bucket_holds() {
        let mut bucket = TokenBucket::new(200_000, 1, 0);
        assert_eq!([1, 4].map(|requests| bucket.request_bytes(4 << 20, requests)), [20_000, 5_000]);
        bucket.refill(60_000);
        assert_eq!([1, 4].map(|requests| bucket.request_bytes(4 << 20, requests)), [200_000, 50_000]);
        bucket.note_batch(16_000);
        assert_eq!([1, 4].map(|requests| bucket.request_bytes(4 << 20, requests)), [200_000, 1]);
        assert_eq!(TokenBucket::default().request_bytes(4 << 20, 4), 4 << 20);
    }

    #[test]
    fn an_idle_time_saves_up_one_second() {
        let mut bucket = TokenBucket::new(1_000, 1, 0);
        bucket.refill(60_000);
        assert!(bucket.covers(1_000) && !bucket.covers(1_001));
        bucket.set_limit(10, 1);
        assert!(bucket.covers(10) && !bucket.covers(11));
    }

    #[test]
    fn bytes_that_were_read_without_a_limit_are_not_owed_when_one_begins() {
        let mut bucket = TokenBucket::new(0, 1, 0);
        bucket.take(1 << 30);
        assert!(bucket.covers(usize::MAX));
        bucket.set_limit(1_000, 1);
        assert!(!bucket.is_in_debt());
    }

    #[test]
    fn lifting_the_limit_cancels_the_debt() {
        let mut bucket = TokenBucket::new(1_000, 1, 0);
        bucket.take(5_000);
        bucket.set_limit(2_000, 1);
        assert!(bucket.is_in_debt());
        bucket.set_limit(0, 1);
        bucket.set_limit(1_000, 1);
        assert!(!bucket.is_in_debt());
    }
}

//! Learns how large the produce requests to one broker may be.
//!
//! A broker closes the connection without a response when a request exceeds `socket.request.max.bytes`. Apache Kafka
//! reports that setting when it is asked; for a service that does not, the limit is guessed from repeated closings.
//! A quota limits the size too: the broker delays all of the client's requests for as long as the last one exceeded
//! it, also those that renew the flow's lease.

/// Requests are never limited to less than this by a guess or a quota.
const LEAST_BYTES: usize = 16 << 10;
/// The first guess is at most this, which is just below the limit of most services that have one.
const FIRST_GUESS_BYTES: usize = 1_000_000;
/// So many connections in a row must be closed, because a restart or a broken network closes one too.
const CLOSINGS: u32 = 3;
/// A guess may be wrong, so it is dropped after an hour.
const GUESS_MS: u64 = 3_600_000;
/// Under a quota, requests are sized so that each is delayed for about this time.
const WANTED_THROTTLE_MS: u64 = 1_000;
/// A quota counts as lifted when no request was delayed for this time.
const QUOTA_MS: u64 = 15_000;

/// The largest produce request for one broker.
#[derive(Clone, Copy, Debug, Default)]
pub struct RequestLimit {
    reported: Option<usize>,
    /// A size, and the time until which it applies.
    guessed: Option<(usize, u64)>,
    /// The smallest request that was followed by a closing since one of that size was answered, and how many were.
    closings: Option<(usize, u32)>,
    /// When the last of them was counted.
    closed_at_ms: Option<u64>,
    /// The size that suits the broker's quota.
    paced: Option<usize>,
    throttled_until_ms: Option<u64>,
}

impl RequestLimit {
    /// The largest request to send now.
    pub fn bytes(&self, now_ms: u64) -> usize {
        let guessed = self.guessed.filter(|(_, until_ms)| now_ms < *until_ms).map(|(bytes, _)| bytes);
        let paced = self.paced.filter(|_| self.is_throttled(now_ms));
        [self.reported, guessed, paced].into_iter().flatten().min().unwrap_or(usize::MAX)
    }

    /// The broker's `socket.request.max.bytes`, if it was asked for it and told it.
    pub fn reported(&self) -> Option<usize> {
        self.reported
    }

    /// Whether the broker's quota has delayed a request lately.
    pub fn is_throttled(&self, now_ms: u64) -> bool {
        self.throttled_until_ms.is_some_and(|until_ms| now_ms < until_ms + QUOTA_MS)
    }

    /// Whether the broker should be asked for its limit before another connection is opened. It may have restarted with a new limit if
    /// that is its first connection.
    pub fn should_ask(&self, is_first: bool) -> bool {
        self.closings.is_some() || is_first && self.reported.is_some()
    }

    /// Returns whether the reported limit explains why the last connection was closed.
    pub fn on_reported(&mut self, bytes: usize) -> bool {
        let is_cause = self.closings.take_if(|(closed_at, _)| *closed_at > bytes).is_some();
        self.reported = Some(bytes);
        is_cause
    }

    pub fn on_response(&mut self, bytes: usize, throttle_ms: u64, now_ms: u64) {
        self.closings.take_if(|(closed_at, _)| bytes >= *closed_at);
        if !self.is_throttled(now_ms) {
            self.paced = None;
        }
        if throttle_ms > 0 {
            self.throttled_until_ms = Some(now_ms + throttle_ms);
        }
        if throttle_ms > 2 * WANTED_THROTTLE_MS {
            let share = usize::try_from(throttle_ms / WANTED_THROTTLE_MS).unwrap_or(usize::MAX);
            self.paced = Some((bytes / share).max(LEAST_BYTES));
        } else if throttle_ms < WANTED_THROTTLE_MS / 2 {
            self.paced = self.paced.map(|paced| paced.max(bytes + bytes / 4));
        }
    }

    /// A connection was closed that had had requests in flight since `sent_ms`, the largest one of `bytes`. Returns a new guess, if any.
    pub fn on_closed(&mut self, bytes: usize, sent_ms: u64, now_ms: u64) -> Option<usize> {
        // Only a single record makes a request exceed the limit, and a lower limit would not change that.
        let is_reducible = bytes > 2 * LEAST_BYTES && bytes <= self.bytes(now_ms);
        // A distant broker has several connections, and one event closes them all.
        let is_counted = self.closings.is_some() && Some(sent_ms) <= self.closed_at_ms;
        if !is_reducible || is_counted {
            return None;
        }
        self.closed_at_ms = Some(now_ms);
        let (smallest, count) =
            self.closings.map_or((bytes, 1), |(before, count)| (before.min(bytes), count + 1));
        self.closings = (count < CLOSINGS).then_some((smallest, count));
        let guess = (count >= CLOSINGS).then_some((smallest / 2).min(FIRST_GUESS_BYTES))?;
        self.guessed = Some((guess, now_ms + GUESS_MS));
        Some(guess)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FULL: usize = 4 << 20;

    #[test]
    fn the_guess_falls_until_a_broker_that_reports_nothing_accepts_the_requests() {
        for accepted in [1_046_528, 300_000, 40_000] {
            let (mut limit, mut guessed_at_ms) = (RequestLimit::default(), 0);
            for ms in 0..20 {
                match limit.bytes(0).min(FULL) {
                    bytes if bytes > accepted => {
                        if limit.on_closed(bytes, ms, ms).is_some() {
                            guessed_at_ms = ms;
                        }
                    }
                    bytes => limit.on_response(bytes, 0, 0),
                }
                limit.on_response(100, 0, 0);
            }
            assert!((accepted / 2..=accepted).contains(&limit.bytes(0)), "{limit:?} for {accepted}");
            assert_eq!(limit.bytes(guessed_at_ms + GUESS_MS), usize::MAX);
        }
    }

    #[test]
    fn a_broken_network_does_not_lower_the_limit() {
        let mut limit = RequestLimit::default();
        for ms in (0..20).step_by(2) {
            assert_eq!([ms, ms + 1].map(|ms| limit.on_closed(FULL, ms, ms)), [None, None]);
            limit.on_response(FULL, 0, 0);
        }
        assert_eq!(limit.bytes(0), usize::MAX);
    }

    #[test]
    fn a_reported_limit_applies_at_once() {
        for (reported, is_cause) in [(1_046_528, true), (100 << 20, false)] {
            let mut limit = RequestLimit::default();
            assert!(!limit.should_ask(true));
            limit.on_closed(FULL, 0, 0);
            assert!(limit.should_ask(true) && limit.should_ask(false));
            assert_eq!((limit.on_reported(reported), limit.bytes(0)), (is_cause, reported));
        }
    }

    #[test]
    fn requests_shrink_to_a_second_of_the_quota_until_it_is_lifted() {
        const QUOTA: usize = 100_000;
        let (mut limit, mut now_ms) = (RequestLimit::default(), 0);
        for request in 0..20 {
            let bytes = limit.bytes(now_ms).min(FULL);
            assert!(request == 0 || (QUOTA / 2..=2 * QUOTA).contains(&bytes), "{bytes} bytes");
            let throttle_ms = (bytes * 1_000 / QUOTA) as u64;
            limit.on_response(bytes, throttle_ms, now_ms);
            now_ms += throttle_ms;
        }
        assert!(limit.is_throttled(now_ms) && !limit.is_throttled(now_ms + QUOTA_MS));
        assert_eq!(limit.bytes(now_ms + QUOTA_MS), usize::MAX);
    }

    #[test]
    fn connections_that_are_closed_together_count_once() {
        let mut limit = RequestLimit::default();
        for now_ms in 10..20 {
            assert_eq!(limit.on_closed(FULL, 5, now_ms), None);
        }
        assert!(limit.should_ask(false) && limit.on_reported(100_000));
        assert_eq!((limit.should_ask(false), limit.should_ask(true)), (false, true));
    }
}

//! Finds out whether combining batches raises the rate of a connection that has a backlog.
//!
//! A broker that waits for its followers takes about as long for a large request as for a small one, so combining multiplies the rate.
//! A broker that is busy, or whose JVM is still cold, is just as slow for a small request, but needs its time for each byte. There,
//! opening batches costs several times the CPU time and gains nothing.

/// Each kind of request must have been answered so often before their rates are compared.
const RESPONSES: u32 = 3;
/// The rate of closed batches is that of about so many of the last requests.
const MOST_CLOSED_RESPONSES: u32 = 8;
/// Combining must raise the rate by this factor.
const LEAST_GAIN: f64 = 1.5;
/// After a trial without that gain, batches stay closed for this time. It doubles with each further one, up to the second value.
const PAUSE_MS: (u64, u64) = (2_000, 64_000);
/// A broker warms up, so closed batches are measured again after a gain. The requests in between double each time, up to so many times.
const MOST_DOUBLINGS: u32 = 5;

/// The time for combining a smaller request is too short to measure.
const LEAST_TIMED_BYTES: usize = 256 << 10;
/// What remains of the highest rate of closed batches with each further request of them.
const PEAK_DECAY: f64 = 0.95;

/// What an answered request carried. See [`RequestLoad`](super::RequestLoad).
#[derive(Clone, Copy, Debug)]
pub(super) struct Carried {
    pub(super) bytes: usize,
    pub(super) is_behind: bool,
    pub(super) is_combined: bool,
}

#[derive(Clone, Copy, Debug, Default)]
struct Sample {
    bytes: f64,
    ms: f64,
    responses: u32,
}

/// The trials of one connection.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct CombiningTrial {
    closed: Sample,
    combined: Sample,
    /// The highest recent rate of closed batches, in bytes per millisecond.
    closed_peak: f64,
    /// When the last request was answered, if it left a backlog. Only then is the time until the next response spent on copying.
    behind_since_ms: Option<u64>,
    pause_ms: u64,
    closed_until_ms: u64,
    /// The combined requests that were answered since the last closed one.
    combined_in_a_row: u32,
    doublings: u32,
    /// The closed requests that the next comparison still needs.
    awaited_closed: u32,
}

impl CombiningTrial {
    pub(super) fn allows_combining(self, now_ms: u64) -> bool {
        now_ms >= self.closed_until_ms && self.awaited_closed == 0
    }

    /// Combining cannot be faster than the thread that does it. The responses do not show that, because the thread combines while
    /// earlier requests are in flight, whose responses then seem late.
    pub(super) fn on_combined(&mut self, bytes: usize, spent_ms: u64, now_ms: u64) {
        self.combined.ms += spent_ms as f64;
        self.behind_since_ms = self.behind_since_ms.map(|since_ms| since_ms + spent_ms);
        if bytes >= LEAST_TIMED_BYTES && (bytes as f64) < LEAST_GAIN * self.closed_peak * spent_ms as f64 {
            self.pause(now_ms);
        }
    }

    pub(super) fn on_response(&mut self, request: Carried, now_ms: u64) {
        if request.is_combined {
            self.combined_in_a_row = self.combined_in_a_row.saturating_add(1);
        } else {
            (self.combined_in_a_row, self.awaited_closed) = (0, self.awaited_closed.saturating_sub(1));
            self.closed_peak *= PEAK_DECAY;
        }
        let since_ms = std::mem::replace(&mut self.behind_since_ms, request.is_behind.then_some(now_ms));
        let Some(since_ms) = since_ms.filter(|_| request.is_behind) else {
            // Combined requests that keep up with the source need no further proof.
            self.combined = Sample::default();
            return;
        };
        let sample = if request.is_combined { &mut self.combined } else { &mut self.closed };
        if sample.responses == MOST_CLOSED_RESPONSES {
            *sample =
                Sample { bytes: sample.bytes / 2.0, ms: sample.ms / 2.0, responses: sample.responses / 2 };
        }
        sample.bytes += request.bytes as f64;
        sample.ms += now_ms.saturating_sub(since_ms) as f64;
        sample.responses += 1;
        if !request.is_combined && sample.responses >= RESPONSES {
            self.closed_peak = self.closed_peak.max(sample.bytes / sample.ms.max(1.0));
        }
        if self.combined.responses >= RESPONSES {
            self.judge(now_ms);
        }
    }

    fn judge(&mut self, now_ms: u64) {
        let (combined, closed) = (std::mem::take(&mut self.combined), self.closed);
        if now_ms < self.closed_until_ms {
            // These requests were still in flight when the trial ended.
            return;
        }
        if closed.responses < RESPONSES
            || combined.bytes * closed.ms >= LEAST_GAIN * closed.bytes * combined.ms
        {
            self.pause_ms = 0;
            if self.awaited_closed == 0 && self.combined_in_a_row >= RESPONSES << self.doublings {
                (self.closed, self.awaited_closed) = (Sample::default(), RESPONSES);
                self.doublings = (self.doublings + 1).min(MOST_DOUBLINGS);
            }
        } else if self.allows_combining(now_ms) {
            self.pause(now_ms);
        }
    }

    fn pause(&mut self, now_ms: u64) {
        self.doublings = 0;
        self.pause_ms = (2 * self.pause_ms).clamp(PAUSE_MS.0, PAUSE_MS.1);
        self.closed_until_ms = now_ms + self.pause_ms;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The percentage of a backlog's bytes that is combined, if a request takes a fixed time and one for each byte.
    fn combined_percent(fixed_ms: u64, bytes_per_ms: u64, is_behind: bool) -> u64 {
        let (mut trial, mut now_ms, mut bytes) = (CombiningTrial::default(), 0, [0, 0]);
        for count in 0..20_000 {
            let is_combined = count >= 8 && trial.allows_combining(now_ms);
            let size = if is_combined { 4_000_000 } else { 400_000 };
            now_ms += fixed_ms + size / bytes_per_ms;
            bytes[usize::from(is_combined)] += size;
            trial.on_response(Carried { bytes: size as usize, is_behind, is_combined }, now_ms);
        }
        100 * bytes[1] / (bytes[0] + bytes[1])
    }

    #[test]
    fn batches_are_combined_only_where_that_raises_the_rate() {
        assert_eq!(combined_percent(20, 500_000, true), 99, "a broker that waits for its followers");
        assert!(combined_percent(1, 40_000, true) <= 2, "a cold broker");
        assert_eq!(combined_percent(1, 40_000, false), 99, "requests that keep up with the source");
    }

    #[test]
    fn combining_ends_at_once_if_it_is_too_slow_to_gain_anything() {
        for (closed_bytes, continues) in [(16_000, true), (1_000_000, false)] {
            let mut trial = CombiningTrial::default();
            for count in 0..8 {
                trial.on_response(
                    Carried { bytes: closed_bytes, is_behind: true, is_combined: false },
                    20 * count,
                );
            }
            trial.on_combined(4_000_000, 60, 200);
            assert_eq!(trial.allows_combining(200), continues, "{closed_bytes} bytes in 20 ms");
        }
    }

    #[test]
    fn a_broker_that_has_warmed_up_is_no_gain_of_combining() {
        let (mut trial, mut now_ms, mut combined) = (CombiningTrial::default(), 0, 0);
        for count in 0..200 {
            let is_combined = count >= 8 && trial.allows_combining(now_ms);
            let bytes = if is_combined { 4_000_000 } else { 400_000 };
            now_ms += bytes / if count < 8 { 4_000 } else { 40_000 };
            combined += u32::from(is_combined);
            trial.on_response(Carried { bytes: bytes as usize, is_behind: true, is_combined }, now_ms);
        }
        assert_eq!(combined, 2 * RESPONSES);
    }
}

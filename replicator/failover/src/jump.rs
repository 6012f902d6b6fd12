//! How far the offsets of a target jump in a failover with `offsets = "same"`.
//!
//! The lost source may have records that were never copied, and applications may have stored their offsets. If new records got those
//! offsets, such an application would skip them without an error. So the target's log is extended past the source's likely end.

/// Covers a partition whose rate was too low to measure.
const LEAST_JUMP: i64 = 1_000;
/// The measured rate is a mean, and the source may have been at a peak.
const MARGIN: f64 = 2.0;

/// What is known of a partition when its source is lost.
#[derive(Clone, Copy, Debug)]
pub struct LastKnown {
    pub target_end: i64,
    /// Where the source ended when it last answered, and how long ago that was.
    pub source_end: Option<(i64, u64)>,
    /// How fast the copy grew shortly before.
    pub offsets_per_second: f64,
}

impl LastKnown {
    /// The offset of the target's next record, if the source accepted records for at most `longest_ms` without contact.
    pub fn jump_to(self, longest_ms: u64) -> i64 {
        let (source_end, unseen_ms) = self.source_end.unwrap_or((0, longest_ms));
        let unseen = MARGIN * self.offsets_per_second * unseen_ms.min(longest_ms) as f64 / 1_000.0;
        self.target_end.max(source_end) + unseen.ceil() as i64 + LEAST_JUMP
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_jump_covers_the_lag_and_the_time_without_contact() {
        for (source_end, offsets_per_second, expected) in [
            (Some((500, 3_000)), 0.0, 1_500),
            (Some((700, 3_000)), 100.0, 2_300),
            (Some((700, 3_600_000)), 100.0, 13_700),
            (None, 100.0, 13_500),
        ] {
            assert_eq!(
                LastKnown { target_end: 500, source_end, offsets_per_second }.jump_to(60_000),
                expected
            );
        }
    }
}

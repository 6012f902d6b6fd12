//! Up to what time a partition is copied. With a far cluster and steady traffic something is always in flight, so
//! there may never be a moment without lag.

/// A copy has come near the source's end once it reaches an end that is no older than this.
const NEAR_MS: u64 = 10_000;

/// Times are milliseconds of the copy task's clock.
#[derive(Clone, Copy, Debug)]
pub(super) struct CaughtUp {
    /// All that the source had at this time is copied; at first, when the partition was assigned.
    pub(super) at_ms: u64,
    /// The backlog with which the partition began is copied, and so is what has arrived meanwhile.
    pub(super) was_near: bool,
    /// An end of the source that is not reached yet, and when it was told.
    awaited: Option<(i64, u64)>,
}

impl CaughtUp {
    pub(super) fn new(now_ms: u64) -> Self {
        Self { at_ms: now_ms, was_near: false, awaited: None }
    }

    /// `newest`: the source's end, and when it was told.
    pub(super) fn update(&mut self, position: i64, newest: (i64, u64)) {
        let is_reached = |(end, _): &(i64, u64)| position >= *end;
        if let Some((_, told_at_ms)) = Some(newest).filter(is_reached).or(self.awaited.filter(is_reached)) {
            let was_near = self.was_near || newest.1.saturating_sub(told_at_ms) <= NEAR_MS;
            *self = Self { at_ms: self.at_ms.max(told_at_ms), was_near, awaited: None };
        }
        // After a truncation the awaited end may be gone.
        if !is_reached(&newest) && self.awaited.is_none_or(|(end, _)| end > newest.0) {
            self.awaited = Some(newest);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_that_is_always_a_little_behind_is_never_long_behind() {
        let mut caught_up = CaughtUp::new(0);
        for now_ms in (100..60_000).step_by(10) {
            // One record a millisecond, acknowledged after 100 ms.
            caught_up.update(now_ms as i64 - 100, (now_ms as i64, now_ms));
            assert!((100..=200).contains(&(now_ms - caught_up.at_ms)), "{caught_up:?} at {now_ms}");
        }
    }

    #[test]
    fn a_first_copy_ends_when_what_has_arrived_meanwhile_is_copied_too() {
        let mut caught_up = CaughtUp::new(0);
        for (position, end, now_ms, was_near) in
            [(0, 90, 0, false), (90, 120, 60_000, false), (120, 125, 65_000, true), (125, 900, 900_000, true)]
        {
            caught_up.update(position, (end, now_ms));
            assert_eq!(caught_up.was_near, was_near, "at {now_ms}");
        }
    }

    #[test]
    fn a_backlog_counts_until_its_end_is_copied() {
        let mut caught_up = CaughtUp::new(0);
        for (position, end, now_ms, at_ms) in [(0, 90, 1, 0), (89, 95, 2, 0), (90, 99, 3, 1), (99, 99, 4, 4)]
        {
            caught_up.update(position, (end, now_ms));
            assert_eq!(caught_up.at_ms, at_ms);
        }
    }
}

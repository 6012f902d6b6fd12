//! Deadlines by name: one for each key, the earliest first.

use std::collections::{BTreeMap, BTreeSet};

use crate::clocks::Clocks;

/// Deadlines in milliseconds. Callers pass times of the wall clock, which they also need for timestamps, but deadlines are
/// kept on the monotonic clock, so that they stay where they are when somebody sets the wall clock.
#[derive(Clone, Debug)]
pub(crate) struct Timers<K> {
    deadlines: BTreeMap<K, i64>,
    order: BTreeSet<(i64, K)>,
    /// By how much the wall clock is ahead of the monotonic one.
    clock_offset_ms: i64,
}

impl<K: Ord + Clone> Timers<K> {
    pub(crate) fn new() -> Self {
        Self { deadlines: BTreeMap::new(), order: BTreeSet::new(), clock_offset_ms: 0 }
    }

    pub(crate) fn set_clocks(&mut self, now: Clocks) {
        self.clock_offset_ms = now.offset_ms();
    }

    /// Sets the deadline of `key`; an earlier one is replaced.
    pub(crate) fn schedule(&mut self, key: K, deadline_ms: i64) {
        let deadline_ms = deadline_ms.saturating_sub(self.clock_offset_ms);
        self.cancel(&key);
        self.order.insert((deadline_ms, key.clone()));
        self.deadlines.insert(key, deadline_ms);
    }

    /// The same where the key has no deadline yet.
    pub(crate) fn schedule_if_absent(&mut self, key: K, deadline_ms: i64) {
        if !self.deadlines.contains_key(&key) {
            self.schedule(key, deadline_ms);
        }
    }

    pub(crate) fn cancel(&mut self, key: &K) {
        if let Some((key, deadline_ms)) = self.deadlines.remove_entry(key) {
            self.order.remove(&(deadline_ms, key));
        }
    }

    /// The earliest deadline, on the monotonic clock.
    pub(crate) fn next_deadline(&self) -> Option<i64> {
        self.order.first().map(|(deadline_ms, _)| *deadline_ms)
    }

    /// Takes the earliest key whose deadline is reached.
    pub(crate) fn pop_due(&mut self, now_ms: i64) -> Option<K> {
        let (deadline_ms, _) = self.order.first()?;
        if *deadline_ms > now_ms.saturating_sub(self.clock_offset_ms) {
            return None;
        }
        let (_, key) = self.order.pop_first()?;
        self.deadlines.remove(&key);
        Some(key)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn setting_the_wall_clock_moves_no_deadline() {
        for step_ms in [-3_600_000, 3_600_000] {
            let mut timers = Timers::new();
            timers.set_clocks(Clocks { wall_ms: 5_000_000, monotonic_ms: 0 });
            timers.schedule("a", 5_000_010);
            for (monotonic_ms, due) in [(9, None), (10, Some("a"))] {
                let wall_ms = 5_000_000 + monotonic_ms + step_ms;
                timers.set_clocks(Clocks { wall_ms, monotonic_ms });
                assert_eq!((timers.next_deadline(), timers.pop_due(wall_ms)), (Some(10), due));
            }
        }
    }

    #[test]
    fn the_earliest_comes_first_and_a_key_has_one_deadline() {
        let mut timers = Timers::new();
        timers.schedule("a", 10);
        timers.schedule("b", 5);
        timers.schedule("a", 3);
        timers.schedule_if_absent("a", 7);
        assert_eq!(timers.next_deadline(), Some(3));
        assert_eq!(timers.pop_due(2), None);
        assert_eq!(timers.pop_due(10), Some("a"));
        timers.cancel(&"b");
        assert_eq!((timers.pop_due(10), timers.next_deadline()), (None, None));
    }
}

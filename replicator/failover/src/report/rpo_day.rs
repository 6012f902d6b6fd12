//! What is remembered of a flow's RPO once the samples of each minute are gone.
//!
//! A summary has one bit for each minute, so that merging it twice changes nothing. Any daemon can therefore add what it has measured
//! to the stored day, whatever it has added before, and the two directions of a pair add up to one history.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

const MINUTE_MS: i64 = 60_000;
const HOUR_MS: i64 = 60 * MINUTE_MS;
const DAY_MS: i64 = 24 * HOUR_MS;

/// One hour. The lowest bit stands for its first minute.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct RpoSummary {
    /// The minutes in which the RPO was known.
    pub measured: u64,
    /// The minutes in which it was above the target of that time.
    pub missed: u64,
    pub worst_ms: i64,
}

/// One day in UTC.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct RpoDay {
    /// By their number since 1970.
    pub hours: BTreeMap<i64, RpoSummary>,
    /// The flow's `rpo_target_ms` at the last sample.
    pub target_ms: i64,
}

impl RpoDay {
    /// The number of a time's day since 1970.
    pub fn number(at_ms: i64) -> i64 {
        at_ms.div_euclid(DAY_MS)
    }

    /// When the day with this number begins.
    pub fn start_ms(number: i64) -> i64 {
        number.saturating_mul(DAY_MS)
    }

    /// A day that has only this sample.
    pub fn of_sample(at_ms: i64, rpo_ms: i64, target_ms: i64) -> Self {
        let measured = 1_u64 << (at_ms.rem_euclid(HOUR_MS) / MINUTE_MS);
        let missed = if rpo_ms > target_ms { measured } else { 0 };
        let summary = RpoSummary { measured, missed, worst_ms: rpo_ms };
        Self { hours: BTreeMap::from([(at_ms.div_euclid(HOUR_MS), summary)]), target_ms }
    }

    pub fn merge(&mut self, newer: &Self) {
        self.target_ms = newer.target_ms;
        for (hour, other) in &newer.hours {
            let own = self.hours.entry(*hour).or_default();
            own.measured |= other.measured;
            own.missed |= other.missed;
            own.worst_ms = own.worst_ms.max(other.worst_ms);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_minute_counts_once_and_has_missed_the_target_if_any_sample_has() {
        let mut day = RpoDay::default();
        for (at_ms, rpo_ms) in
            [(0, 100), (10_000, 1_000), (120_000, 1_001), (130_000, 5), (HOUR_MS - 1, 0), (HOUR_MS, 7)]
        {
            day.merge(&RpoDay::of_sample(DAY_MS + at_ms, rpo_ms, 1_000));
        }
        let first = RpoSummary { measured: 0b101 | (1 << 59), missed: 0b100, worst_ms: 1_001 };
        let second = RpoSummary { measured: 1, missed: 0, worst_ms: 7 };
        assert_eq!(day.hours, BTreeMap::from([(24, first), (25, second)]));
        let mut stored: RpoDay =
            serde_json::from_str(&serde_json::to_string(&day).expect("JSON")).expect("a day");
        stored.merge(&day);
        assert_eq!(stored, day);
    }
}

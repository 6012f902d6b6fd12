//! What a failover would have lost, over a day: the worst of each minute.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

const MINUTE_MS: i64 = 60_000;
const HOUR_MINUTES: i64 = 60;
/// A day.
const MOST_MINUTES: i64 = 24 * HOUR_MINUTES;

/// The worst of a minute.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct RpoSample {
    /// When it was measured, milliseconds since 1970.
    pub at_ms: i64,
    /// Age of the oldest record that was not at the target; null where it was not known, or nobody measured.
    pub seconds: Option<f64>,
    /// Records that were not at the target.
    pub records: Option<i64>,
}

/// An hour of samples, as it is written down. Minutes count from 1970.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct RpoHour {
    pub minutes: BTreeMap<i64, RpoSample>,
    /// The newest sample, which need not be the worst of its minute.
    pub last: Option<RpoSample>,
}

/// A day in memory: 1,440 samples at most.
#[derive(Clone, Debug, Default)]
pub struct RpoHistory {
    minutes: BTreeMap<i64, RpoSample>,
    last: Option<RpoSample>,
}

impl RpoHistory {
    /// Takes a sample in.
    pub fn add(&mut self, sample: RpoSample) {
        self.last = Some(sample);
        self.add_to_minute(sample);
    }

    /// Takes in a sample that lacks some shards of the flow. It does not replace an earlier proof, because those shards may have
    /// stood still since.
    pub fn add_partial(&mut self, sample: RpoSample) {
        if self.proven_at_ms().is_some() { self.add_to_minute(sample) } else { self.add(sample) }
    }

    fn add_to_minute(&mut self, sample: RpoSample) {
        let minute = sample.at_ms.div_euclid(MINUTE_MS);
        let worst = self.minutes.entry(minute).or_insert(sample);
        if worst.seconds < sample.seconds {
            *worst = sample;
        }
        self.minutes = self.minutes.split_off(&(minute - MOST_MINUTES + 1));
    }

    /// Takes in what was written down before; what was measured here counts more.
    pub fn restore(&mut self, hour: RpoHour) {
        for (minute, sample) in hour.minutes {
            self.minutes.entry(minute).or_insert(sample);
        }
        let newest = self.last.map_or(i64::MIN, |last| last.at_ms);
        self.last = hour.last.filter(|last| last.at_ms > newest).or(self.last);
        if let Some((newest, _)) = self.minutes.last_key_value() {
            self.minutes = self.minutes.split_off(&(newest - MOST_MINUTES + 1));
        }
    }

    /// The hour of a time, by its number since 1970.
    pub fn hour_of(at_ms: i64) -> i64 {
        at_ms.div_euclid(MINUTE_MS * HOUR_MINUTES)
    }

    /// What is to be written down of an hour.
    pub fn hour(&self, hour: i64) -> RpoHour {
        let minutes = self.minutes.range(hour * HOUR_MINUTES..(hour + 1) * HOUR_MINUTES);
        let minutes = minutes.map(|(minute, sample)| (*minute, *sample)).collect();
        RpoHour { minutes, last: self.last }
    }

    /// When everything older was at the target, as the newest sample proves.
    pub fn proven_at_ms(&self) -> Option<i64> {
        let last = self.last?;
        Some(last.at_ms - (last.seconds? * 1_000.0) as i64)
    }

    /// The newest sample.
    pub fn last(&self) -> Option<RpoSample> {
        self.last
    }

    /// All minutes from the first one to now, the oldest first. One that nobody measured has no values.
    pub fn samples(&self, now_ms: i64) -> Vec<RpoSample> {
        let now = now_ms.div_euclid(MINUTE_MS);
        let Some(first) = self.minutes.keys().find(|minute| **minute > now - MOST_MINUTES) else {
            return Vec::new();
        };
        let gap = |minute: i64| RpoSample { at_ms: minute * MINUTE_MS, seconds: None, records: None };
        (*first..=now)
            .map(|minute| self.minutes.get(&minute).copied().unwrap_or_else(|| gap(minute)))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample(at_ms: i64, seconds: f64) -> RpoSample {
        RpoSample { at_ms, seconds: Some(seconds), records: Some(1) }
    }

    #[test]
    fn the_worst_of_each_minute_is_kept_and_gaps_are_shown() {
        let mut history = RpoHistory::default();
        for (at_ms, seconds) in [(0, 1.0), (10_000, 9.0), (50_000, 2.0), (180_000, 3.0)] {
            history.add(sample(at_ms, seconds));
        }
        let shown: Vec<_> = history.samples(240_000).iter().map(|one| (one.at_ms, one.seconds)).collect();
        let expected =
            [(10_000, Some(9.0)), (60_000, None), (120_000, None), (180_000, Some(3.0)), (240_000, None)];
        assert_eq!(shown, expected);
        assert_eq!(history.proven_at_ms(), Some(177_000));
    }

    #[test]
    fn a_sample_of_some_shards_does_not_replace_a_proof() {
        let mut history = RpoHistory::default();
        history.add_partial(sample(5_000, 1.0));
        assert_eq!(history.proven_at_ms(), Some(4_000));
        history.add(sample(10_000, 2.0));
        history.add_partial(sample(20_000, 3.0));
        assert_eq!(history.proven_at_ms(), Some(8_000));
        assert_eq!(history.samples(20_000), [sample(20_000, 3.0)]);
    }

    #[test]
    fn a_day_is_kept() {
        let mut history = RpoHistory::default();
        (0..3_000).for_each(|minute| history.add(sample(minute * MINUTE_MS, 1.0)));
        assert_eq!(history.minutes.len(), 1_440);
        assert_eq!(history.samples(2_999 * MINUTE_MS).len(), 1_440);
        assert!(history.samples(10_000 * MINUTE_MS).is_empty(), "all of it is older than a day");
    }

    #[test]
    fn another_start_continues_what_was_written_down() {
        let mut before = RpoHistory::default();
        before.add(sample(3_599_000, 1.0));
        before.add(sample(3_660_000, 2.0));
        let hours: Vec<RpoHour> = (0..2).map(|hour| before.hour(hour)).collect();
        assert_eq!(hours.iter().map(|hour| hour.minutes.len()).collect::<Vec<_>>(), [1, 1]);
        let text = serde_json::to_string(&hours).expect("JSON");
        let read: Vec<RpoHour> = serde_json::from_str(&text).expect("the same");
        let mut after = RpoHistory::default();
        read.into_iter().for_each(|hour| after.restore(hour));
        assert_eq!((after.last(), after.proven_at_ms()), (before.last(), Some(3_658_000)));
        assert_eq!(after.samples(3_660_000), before.samples(3_660_000));
    }
}

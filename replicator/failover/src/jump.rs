//! How far the offsets of a target jump in a failover with `offsets = "same"`.
//!
//! The lost source may have records that were never copied, and applications may have stored their offsets. If new records got those
//! offsets, such an application would skip them without an error. So the target's log is extended past the source's likely end.

use serde::{Deserialize, Serialize};

use crate::switch_point::SwitchPoint;
use crate::{Offsets, Place};

/// Covers a partition whose rate was too low to measure.
pub const LEAST_JUMP: i64 = 1_000;
/// The source may have been faster than it was measured to be.
const MARGIN: f64 = 2.0;
/// The mean rate is that of about this time.
const MEAN_OVER_MS: i64 = 60_000;

/// How a source partition was growing when it last answered. The times are those of the answers, because the timestamps of records
/// can be anything.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Growth {
    high_watermark: i64,
    seen_at_ms: i64,
    /// The time that the mean covers. It is 0 after the first answer.
    measured_ms: i64,
    /// Offsets per second, over that time and between the last two answers.
    mean_rate: f64,
    last_rate: f64,
}

impl Growth {
    /// Takes in an answer. A high watermark that went back is that of another log, so the measurement begins again.
    pub fn after(earlier: Option<Self>, high_watermark: i64, now_ms: i64) -> Self {
        let first =
            Self { high_watermark, seen_at_ms: now_ms, measured_ms: 0, mean_rate: 0.0, last_rate: 0.0 };
        let continued =
            earlier.filter(|earlier| earlier.high_watermark <= high_watermark && earlier.seen_at_ms < now_ms);
        let Some(earlier) = continued else { return first };
        let interval_ms = now_ms - earlier.seen_at_ms;
        let last_rate = (high_watermark - earlier.high_watermark) as f64 * 1_000.0 / interval_ms as f64;
        let measured_ms = (earlier.measured_ms + interval_ms).min(MEAN_OVER_MS);
        let weight = (interval_ms as f64 / measured_ms as f64).min(1.0);
        let mean_rate = earlier.mean_rate + weight * (last_rate - earlier.mean_rate);
        Self { measured_ms, mean_rate, last_rate, ..first }
    }

    fn rate(self) -> f64 {
        self.mean_rate.max(self.last_rate)
    }

    /// The highest end that the source is assumed to have now, if it accepted records for at most `longest_ms` after its last answer.
    pub fn likely_end(self, now_ms: i64, longest_ms: u64) -> i64 {
        let unseen_ms = u64::try_from(now_ms.saturating_sub(self.seen_at_ms)).unwrap_or(0).min(longest_ms);
        let unseen = MARGIN * self.rate() * unseen_ms as f64 / 1_000.0;
        self.high_watermark.saturating_add(unseen.ceil() as i64)
    }

    /// Whether this must replace the `stored` measurement: at once if a jump by that one might be too short, and otherwise if that
    /// one differs and is `refresh_ms` old.
    pub fn outdates(self, stored: Option<Self>, longest_ms: u64, refresh_ms: i64) -> bool {
        let Some(stored) = stored else { return true };
        let is_overtaken =
            self.high_watermark - LEAST_JUMP / 2 > stored.likely_end(self.seen_at_ms, longest_ms);
        let differs = self.high_watermark != stored.high_watermark || stored.rate() - self.rate() >= 1.0;
        is_overtaken || differs && self.measured_ms > 0 && self.seen_at_ms - stored.seen_at_ms >= refresh_ms
    }
}

/// A partition that keeps its offsets, and whose clients move.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Jumping {
    pub source: Place,
    pub remote: Place,
    /// The source offset up to which it is stored as copied.
    pub position: i64,
}

impl Jumping {
    pub fn new(source: Place, remote: Place, position: i64) -> Self {
        Self { source, remote, position }
    }
}

/// Where the remote partitions continue.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Jump {
    /// The offset of each one's next record.
    pub goals: Offsets,
    /// Those of the goals that may be too low, because the end of their source partitions was never measured.
    pub unmeasured: Offsets,
    /// The number of offsets by which each one ends behind the offset at which its source continued when that was last opened.
    pub overlaps: Offsets,
}

impl Jump {
    /// `ends` are those of the remote partitions, and `likely_ends` those of the source. `opened` says where the source was last opened.
    pub fn of(partitions: &[Jumping], ends: &Offsets, likely_ends: &Offsets, opened: &SwitchPoint) -> Self {
        let mut jump = Self::default();
        jump.goals.extend(ends.iter().map(|(remote, end)| (remote.clone(), end + LEAST_JUMP)));
        for Jumping { source, remote, position } in partitions {
            let Some(&end) = ends.get(remote) else { continue };
            // The copy may not have reached the offset to which an earlier failover made the source jump.
            let continued_at = opened.ends.get(&source.0).and_then(|ends| ends.get(&source.1)).copied();
            let likely_end = likely_ends.get(source).copied();
            let goal = [continued_at, likely_end].into_iter().flatten().fold(end.max(*position), i64::max)
                + LEAST_JUMP;
            jump.goals.insert(remote.clone(), goal);
            jump.unmeasured.extend(likely_end.is_none().then(|| (remote.clone(), goal)));
            let overlap = continued_at.filter(|offset| (*position..end).contains(offset));
            jump.overlaps.extend(overlap.map(|offset| (remote.clone(), end - offset)));
        }
        jump
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The source answers every 2 s from time 0 on.
    fn measured(high_watermarks: impl IntoIterator<Item = i64>) -> Growth {
        let answers = high_watermarks.into_iter().zip((0..).step_by(2_000));
        answers
            .fold(None, |earlier, (end, now_ms)| Some(Growth::after(earlier, end, now_ms)))
            .expect("an answer")
    }

    #[test]
    fn the_likely_end_covers_the_time_without_contact() {
        // The answers, the time since the last one, and the likely end.
        for (answers, unseen_ms, expected) in [
            (vec![500], 3_000, 500),
            (vec![500, 500], 3_600_000, 500),
            (vec![300, 500, 700], 3_000, 1_300),
            (vec![300, 500, 700], 3_600_000, 12_700),
            (vec![300, 700, 700], 3_000, 1_300),
            (vec![500, 500, 500, 700], 3_000, 1_300),
            (vec![300, 900, 100], 3_000, 100),
            (vec![300, 500, 700], -5_000, 700),
        ] {
            let growth = measured(answers.clone());
            assert_eq!(growth.likely_end(growth.seen_at_ms + unseen_ms, 60_000), expected, "{answers:?}");
        }
    }

    #[test]
    fn a_burst_is_forgotten_within_minutes() {
        let growth = measured([0].into_iter().chain([50_000; 300]));
        assert!(growth.likely_end(i64::MAX, 60_000) < 50_100, "{growth:?}");
    }

    #[test]
    fn a_measurement_is_stored_when_the_stored_one_is_short_or_old() {
        let stored = measured([0, 200]);
        for (answers, is_stored) in [
            (vec![0, 200, 400], false),
            (vec![0, 200, 2_000], true),
            (vec![0, 200, 400, 600, 800, 1_000, 1_200], true),
            (vec![0, 200, 200, 200, 200, 200, 200], true),
        ] {
            assert_eq!(
                measured(answers.clone()).outdates(Some(stored), 60_000, 10_000),
                is_stored,
                "{answers:?}"
            );
        }
        let after_restart = Growth::after(None, 300, 20_000);
        assert!(!after_restart.outdates(Some(stored), 60_000, 10_000), "it has no rate yet");
        assert!(after_restart.outdates(None, 60_000, 10_000));
        assert!(
            !measured([7; 20]).outdates(Some(measured([7])), 60_000, 10_000),
            "an idle partition costs no writes"
        );
    }

    #[test]
    fn a_partition_jumps_past_everything_that_its_source_may_have() {
        let (source, remote) = (("orders".to_owned(), 0), ("east.orders".to_owned(), 0));
        // The position, the source's likely end, where the source was last opened; the goal, and the overlap. The remote log ends at 50.
        for (position, likely_end, continued_at, goal, overlap) in [
            (50, Some(700), None, 1_700, None),
            (50, None, None, 1_050, None),
            (90, Some(70), None, 1_090, None),
            (0, Some(70), Some(2_000), 3_000, None),
            (10, Some(70), Some(30), 1_070, Some(20)),
            (40, Some(70), Some(30), 1_070, None),
        ] {
            let mut opened = SwitchPoint::default();
            opened.ends.extend(continued_at.map(|offset| (source.0.clone(), [(0, offset)].into())));
            let jump = Jump::of(
                &[Jumping::new(source.clone(), remote.clone(), position)],
                &[(remote.clone(), 50)].into(),
                &likely_end.map(|end| (source.clone(), end)).into_iter().collect(),
                &opened,
            );
            assert_eq!((jump.goals[&remote], jump.overlaps.get(&remote).copied()), (goal, overlap));
            assert_eq!(jump.unmeasured.is_empty(), likely_end.is_some());
        }
    }
}

//! Decides what a returning source has lost, and from where the other cluster refills it.

use std::collections::BTreeMap;
use std::ops::Range;

use serde::{Deserialize, Serialize};

use crate::Place;

/// How many offsets before the position are tried to find a record that was copied. The others are markers or aborted records.
pub const PROBED_OFFSETS: i64 = 4;

/// What a source has lost.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Repair {
    pub source_cluster_id: String,
    /// It has none of the topics that were copied.
    pub is_rebuilt: bool,
    /// By topic and partition of the source.
    damages: BTreeMap<String, BTreeMap<i32, Damage>>,
    /// The reverse flow has the positions at which it refills the source.
    pub is_refill_begun: bool,
}

/// What one partition has lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Damage {
    /// The first source offset that no longer holds the record which was copied from it.
    pub lost_from: i64,
    /// The target offset of that record.
    pub refill_from: i64,
}

impl Repair {
    /// `None` if nothing is damaged.
    pub fn of(
        source_cluster_id: String,
        is_rebuilt: bool,
        damages: impl Iterator<Item = (Place, Damage)>,
    ) -> Option<Self> {
        let mut repair = Self { source_cluster_id, is_rebuilt, ..Self::default() };
        for ((topic, partition), damage) in damages {
            repair.damages.entry(topic).or_default().insert(partition, damage);
        }
        (!repair.damages.is_empty()).then_some(repair)
    }

    /// What remains to be done for the other topics.
    pub fn without(mut self, is_repaired: impl Fn(&str) -> bool) -> Option<Self> {
        self.damages.retain(|topic, _| !is_repaired(topic));
        (!self.damages.is_empty()).then_some(self)
    }

    pub fn damage(&self, (topic, partition): &Place) -> Option<Damage> {
        self.damages.get(topic)?.get(partition).copied()
    }

    pub fn places(&self) -> impl Iterator<Item = (Place, Damage)> {
        let topics = self.damages.iter();
        topics.flat_map(|(topic, damages)| {
            damages.iter().map(move |(partition, damage)| ((topic.clone(), *partition), *damage))
        })
    }
}

impl Damage {
    pub fn new(lost_from: i64, refill_from: i64) -> Self {
        Self { lost_from, refill_from }
    }
}

/// What the metadata says about a partition from which the flow has copied.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Survey {
    /// The source has the topic under the id that it had then.
    pub is_same_topic: bool,
    /// `None` if the source has no such partition.
    pub end: Option<i64>,
    /// The remote topic was deleted and created again.
    pub is_copy_recreated: bool,
}

/// What a partition needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Need {
    Nothing,
    /// Only its records can tell.
    Comparison {
        end: i64,
    },
    Everything,
}

impl Survey {
    pub fn need(self, is_rebuilt: bool) -> Need {
        match (self.is_same_topic, self.end) {
            _ if is_rebuilt => Need::Everything,
            // A recreated remote topic has other records, so comparing it would blame the source.
            (true, _) if self.is_copy_recreated => Need::Nothing,
            (true, Some(end)) => Need::Comparison { end },
            (true, None) | (false, Some(0)) => Need::Everything,
            // On a cluster that has kept other topics, this one was deleted on purpose.
            (false, _) => Need::Nothing,
        }
    }
}

/// How the first record at or after an offset compares with its copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Probe {
    Same,
    Differs,
    /// There is no copy to compare it with.
    Unknown,
    /// The same, but its timestamp is from after the failover. Producers choose timestamps, so this alone proves no damage.
    Newer,
}

/// Searches for the first offset at which a log has another record than the one that was copied. A log loses records from its end, so the
/// last copied record tells whether there is one.
#[derive(Clone, Debug)]
pub struct Bisection {
    /// The result is in this range, or is its end.
    offsets: Range<i64>,
    /// The offsets at the end that are yet to be tried. `None` once a difference was found.
    last: Option<Range<i64>>,
}

impl Bisection {
    pub fn new(offsets: Range<i64>) -> Self {
        Self { last: Some(offsets.start.max(offsets.end - PROBED_OFFSETS)..offsets.end), offsets }
    }

    /// The offset to compare next.
    pub fn question(&self) -> Option<i64> {
        match self.last.clone() {
            Some(mut last) => last.next_back(),
            None => (!self.offsets.is_empty()).then(|| self.offsets.start.midpoint(self.offsets.end)),
        }
    }

    pub fn answer(&mut self, offset: i64, probe: Probe) {
        match (&mut self.last, probe) {
            (_, Probe::Differs) | (None, Probe::Newer) => (self.offsets.end, self.last) = (offset, None),
            (Some(last), Probe::Same) => last.end = last.start,
            (Some(last), _) => last.end = offset,
            (None, _) => self.offsets.start = offset + 1,
        }
    }

    /// The end of the searched offsets, if no record was replaced.
    pub fn first_replaced(&self) -> i64 {
        self.offsets.end
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_topic_that_was_deleted_on_purpose_is_not_refilled() {
        for (is_same_topic, end, is_copy_recreated, need) in [
            (true, Some(5), false, Need::Comparison { end: 5 }),
            (true, Some(5), true, Need::Nothing),
            (false, Some(0), false, Need::Everything),
            (false, Some(5), false, Need::Nothing),
            (false, None, false, Need::Nothing),
        ] {
            let survey = Survey { is_same_topic, end, is_copy_recreated };
            assert_eq!((survey.need(false), survey.need(true)), (need, Need::Everything), "{survey:?}");
        }
    }

    #[test]
    fn the_first_replaced_offset_is_found() {
        for (log, expected) in [
            ("", 0),
            ("=====", 5),
            ("===xx", 3),
            ("xxxxx", 0),
            ("=xx??", 1),
            ("??==x", 4),
            ("?????", 5),
            ("nnnnn", 5),
            ("?nnxx", 1),
        ] {
            let mut search = Bisection::new(0..log.len() as i64);
            while let Some(offset) = search.question() {
                let probe = match log.as_bytes()[offset as usize] {
                    b'=' => Probe::Same,
                    b'x' => Probe::Differs,
                    b'n' => Probe::Newer,
                    _ => Probe::Unknown,
                };
                search.answer(offset, probe);
            }
            assert_eq!(search.first_replaced(), expected, "{log}");
        }
    }
}

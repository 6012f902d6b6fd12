//! Decides what a returning source has lost, and from where the other cluster refills it.

use std::collections::BTreeMap;
use std::ops::Range;

use serde::{Deserialize, Serialize};
use strait_replicator_core::matching::{Likeness, Timestamps};
use strait_wire::batch::Record;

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
pub struct Damage {
    /// The first source offset that no longer holds the record which was copied from it.
    pub lost_from: i64,
    /// The target offset of that record.
    pub refill_from: i64,
    /// The source still has the originals of the copies below this target offset. A replay of release 0.4.0 has put them behind records that it has lost.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept_copies_until: Option<i64>,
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

    /// Adds a partition whose topic has another id than the flow's position names. A rebuilt source has lost it too, even if the flow
    /// did not select the topic when the damage was found.
    pub fn add_replaced(&mut self, (topic, partition): &Place) {
        if self.is_rebuilt {
            self.damages.entry(topic.clone()).or_default().entry(*partition).or_insert(Damage::new(0, 0));
        }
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
        Self { lost_from, refill_from, kept_copies_until: None }
    }
}

/// What is known of a returning source as a whole.
#[derive(Clone, Copy, Debug, Default)]
pub struct SourceSurvey {
    /// The flow has no position under the cluster id that it has now.
    pub is_unknown_cluster: bool,
    /// It has a moved topic under the id that the flow knows, or one that the opposite flow has filled since, as after a recopy.
    pub keeps_moved_topic: bool,
    /// The same for any topic of the flow.
    pub keeps_any_topic: bool,
    /// Applications had deleted all moved topics before the move.
    pub were_moved_topics_deleted: bool,
    /// It has no records left after a failover.
    pub is_emptied: bool,
}

impl SourceSurvey {
    pub fn is_rebuilt(self) -> bool {
        let has_kept_topics =
            self.keeps_moved_topic || self.were_moved_topics_deleted && self.keeps_any_topic;
        self.is_unknown_cluster || self.is_emptied || !has_kept_topics
    }
}

/// What the metadata says about a partition from which the flow has copied.
#[derive(Clone, Copy, Debug, Default)]
pub struct Survey {
    /// The source has the topic under the id that it had then.
    pub is_same_topic: bool,
    /// `None` if the source has no such partition.
    pub end: Option<i64>,
    /// The remote topic was deleted and created again.
    pub is_copy_recreated: bool,
    /// Nobody has seen this topic being deleted, and the source has lost another one in the same way.
    pub may_be_wiped: bool,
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
            // The topics that applications have created on a wiped cluster look like kept ones.
            (false, None) if self.may_be_wiped => Need::Everything,
            // On a cluster that has kept other topics, this one was deleted on purpose.
            (false, _) => Need::Nothing,
        }
    }
}

/// The offsets of the target at which the records that a partition has lost may begin.
#[derive(Clone, Copy, Debug, Default)]
pub struct RefillClues {
    /// The first lost record that the flow had copied, by its map.
    pub copied: Option<i64>,
    /// The first lost record that the reverse flow had brought, by that flow's map. The source may have lost this map too.
    pub returned: Option<i64>,
    /// Where that map ends, if it has no lost record.
    pub returned_until: Option<i64>,
    /// Behind the original of the last record that the source has kept, if a search has found it.
    pub behind_original: Option<i64>,
    /// Behind the copy of the last record that the source has kept, if the flow has copied that record.
    pub behind_kept: Option<i64>,
    /// The log has never had more than markers and aborted records below the damage.
    pub has_kept_nothing: bool,
}

impl RefillClues {
    /// Whether the target has to be searched for the original of the last kept record.
    pub fn needs_search(self) -> bool {
        !self.has_kept_nothing
            && self.behind_kept.is_none()
            && self.returned.is_none_or(|returned| self.copied.is_some_and(|copied| returned > copied))
    }

    /// `None` if nothing says where the lost records begin.
    pub fn damage(self, lost_from: i64) -> Option<Damage> {
        let behind_kept = self.behind_kept.or(self.has_kept_nothing.then_some(0));
        // The map of a restored source ends before the records that the reverse flow has brought since the snapshot.
        let returned = self.returned.or(self.returned_until.filter(|_| behind_kept.is_none()));
        let refill_from =
            self.behind_original.or([self.copied, returned, behind_kept].into_iter().flatten().min())?;
        Some(Damage {
            lost_from,
            refill_from,
            kept_copies_until: self.copied.filter(|until| *until > refill_from && !self.has_kept_nothing),
        })
    }
}

/// Where to learn what an offset of the source should hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Witness {
    /// The flow has copied it to this offset of the target.
    Copy(i64),
    /// It may be a copy itself. A way back begins behind the copies of the opposite flow, so its own map does not have them.
    OppositeMap,
    /// The flow has passed it without finding a record.
    Passed,
    None,
}

impl Witness {
    /// `next_copied` is the first offset from this one on that the flow has copied, with the offset of its copy. `is_left_out` says that the
    /// ledger lists this offset.
    pub fn of(
        offset: i64,
        next_copied: Option<(i64, i64)>,
        is_left_out: bool,
        has_anonymous_copies: bool,
    ) -> Self {
        match next_copied {
            Some((copied, at)) if copied == offset => Self::Copy(at),
            // Copies without a producer id look like the records of applications.
            _ if has_anonymous_copies => Self::None,
            Some(_) if is_left_out => Self::None,
            Some(_) => Self::Passed,
            None => Self::OppositeMap,
        }
    }
}

/// What an offset of the source holds now.
#[derive(Clone, Debug)]
pub enum Found {
    Record(Record),
    /// It was committed when the flow read it, so the log has lost the marker of its transaction.
    LostCommit,
    /// The log has no record there or later.
    Nothing,
}

/// What an offset of the source should hold, according to the offset maps and the other log.
#[derive(Clone, Debug)]
pub enum Expected {
    Record(Record),
    /// No application has committed a record there: it held a marker, an aborted record or a copy.
    NoRecord,
    Unknown,
}

/// How an offset of the source compares with what it should hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Probe {
    Same,
    Differs,
    /// There is nothing to compare it with.
    Unknown,
    /// It proves no damage, but counts as damaged if a later offset is.
    Suspect,
}

impl Probe {
    /// `moved_at_ms` is the time of the failover.
    pub fn of(found: &Found, expected: &Expected, moved_at_ms: Option<i64>) -> Self {
        match found {
            Found::Record(record) => Self::of_record(record, expected, moved_at_ms),
            Found::LostCommit => Self::Differs,
            Found::Nothing => Self::of_hole(expected),
        }
    }

    fn of_record(record: &Record, expected: &Expected, moved_at_ms: Option<i64>) -> Self {
        match expected {
            // The target may stamp its own time.
            Expected::Record(copy) if Likeness::Whole(Timestamps::Replaced).matches(record, copy) => {
                Self::Same
            }
            Expected::Record(_) | Expected::NoRecord => Self::Differs,
            // Producers choose their timestamps.
            Expected::Unknown if moved_at_ms.is_some_and(|at_ms| record.timestamp > at_ms) => Self::Suspect,
            Expected::Unknown => Self::Unknown,
        }
    }

    /// For an offset behind the last record of the source. Compaction removes only a tombstone without leaving a later record.
    fn of_hole(expected: &Expected) -> Self {
        match expected {
            Expected::Record(copy) if copy.value.is_some() => Self::Differs,
            Expected::Record(_) => Self::Suspect,
            Expected::NoRecord | Expected::Unknown => Self::Unknown,
        }
    }
}

/// Searches for the first offset at which a log has another record than the one that was copied. A log loses records from its end, so the
/// last copied record tells whether there is one.
#[derive(Clone, Debug)]
pub struct Bisection {
    /// The offsets that remain to be searched.
    offsets: Range<i64>,
    /// The offsets at the end that are yet to be tried. `None` once a difference was found.
    last: Option<Range<i64>>,
    first_replaced: i64,
    /// A later offset is known to be damaged, so that a suspect one counts too.
    has_damage: bool,
}

impl Bisection {
    /// `has_damage` says that the log is known to have lost what followed these offsets.
    pub fn new(offsets: Range<i64>, has_damage: bool) -> Self {
        Self {
            last: Some(offsets.start.max(offsets.end - PROBED_OFFSETS)..offsets.end),
            first_replaced: offsets.end,
            has_damage,
            offsets,
        }
    }

    /// The offset from which to look for something to compare next.
    pub fn question(&self) -> Option<i64> {
        match self.last.clone() {
            Some(mut last) => last.next_back(),
            None => (!self.offsets.is_empty()).then(|| self.offsets.start.midpoint(self.offsets.end)),
        }
    }

    /// `found` is the result with the offset that it is about, or `None` if nothing from `asked` on can be compared.
    pub fn answer(&mut self, asked: i64, found: Option<(i64, Probe)>) {
        match (&mut self.last, found) {
            (_, Some((offset, probe)))
                if probe == Probe::Differs || probe == Probe::Suspect && self.has_damage =>
            {
                self.has_damage = true;
                (self.offsets.end, self.last, self.first_replaced) =
                    (asked, None, offset.min(self.first_replaced))
            }
            (Some(last), Some((_, Probe::Same))) => last.end = last.start,
            (Some(last), _) => last.end = asked,
            (None, None) => self.offsets.end = asked,
            (None, Some(_)) => self.offsets.start = asked + 1,
        }
    }

    /// The end of the searched offsets, if no record was replaced.
    pub fn first_replaced(&self) -> i64 {
        self.first_replaced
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
            let survey = Survey { is_same_topic, end, is_copy_recreated, may_be_wiped: false };
            let after_wipe = if (is_same_topic, end) == (false, None) { Need::Everything } else { need };
            assert_eq!(Survey { may_be_wiped: true, ..survey }.need(false), after_wipe, "{survey:?}");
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
            ("x.....xx", 0),
            ("=.....xx", 6),
            ("=x...", 1),
        ] {
            assert_eq!(first_replaced(log, false), expected, "{log}");
        }
    }

    #[test]
    fn suspect_records_at_the_end_of_a_shortened_log_count_as_replaced() {
        for (log, expected) in [("===nn", 3), ("==n??", 2), ("n====", 5), ("?????", 5)] {
            assert_eq!(first_replaced(log, true), expected, "{log}");
        }
    }

    fn first_replaced(log: &str, has_damage: bool) -> i64 {
        let mut search = Bisection::new(0..log.len() as i64, has_damage);
        while let Some(offset) = search.question() {
            let found = (0..).zip(log.chars()).find(|(at, sign)| *at >= offset && *sign != '.');
            let probe = |sign| match sign {
                '=' => Probe::Same,
                'x' => Probe::Differs,
                'n' => Probe::Suspect,
                _ => Probe::Unknown,
            };
            search.answer(offset, found.map(|(at, sign)| (at, probe(sign))));
        }
        search.first_replaced()
    }

    #[test]
    fn only_a_known_record_proves_damage() {
        let record = |value: Option<&'static str>, timestamp| Record {
            offset: 0,
            timestamp,
            key: None,
            value: value.map(Into::into),
            headers: Vec::new(),
        };
        for (expected, moved_at_ms, of_record, of_hole) in [
            (Expected::Record(record(Some("a"), 9)), 1, Probe::Same, Probe::Differs),
            (Expected::Record(record(None, 5)), 9, Probe::Differs, Probe::Suspect),
            (Expected::NoRecord, 9, Probe::Differs, Probe::Unknown),
            (Expected::Unknown, 9, Probe::Unknown, Probe::Unknown),
            (Expected::Unknown, 1, Probe::Suspect, Probe::Unknown),
        ] {
            assert_eq!(
                Probe::of_record(&record(Some("a"), 5), &expected, Some(moved_at_ms)),
                of_record,
                "{expected:?}"
            );
            assert_eq!(Probe::of_hole(&expected), of_hole, "{expected:?}");
        }
    }

    #[test]
    fn the_target_is_searched_unless_a_clue_rules_out_earlier_losses() {
        let copied = RefillClues { copied: Some(9), ..RefillClues::default() };
        for (clues, refill_from, needs_search) in [
            (RefillClues::default(), None, true),
            (copied, Some(9), true),
            (RefillClues { returned: Some(12), ..copied }, Some(9), true),
            (RefillClues { returned: Some(4), ..copied }, Some(4), false),
            (RefillClues { returned_until: Some(3), ..copied }, Some(3), true),
            (RefillClues { returned_until: Some(3), behind_original: Some(5), ..copied }, Some(5), true),
            (RefillClues { returned_until: Some(3), behind_kept: Some(6), ..copied }, Some(6), false),
            (RefillClues { has_kept_nothing: true, ..copied }, Some(0), false),
        ] {
            assert_eq!(
                (clues.damage(1).map(|damage| damage.refill_from), clues.needs_search()),
                (refill_from, needs_search),
                "{clues:?}"
            );
        }
    }

    #[test]
    fn an_offset_that_the_flow_has_passed_must_be_empty_unless_something_explains_its_record() {
        for (next_copied, is_left_out, has_anonymous_copies, expected) in [
            (Some((5, 20)), false, true, Witness::Copy(20)),
            (Some((6, 20)), false, false, Witness::Passed),
            (Some((6, 20)), true, false, Witness::None),
            (Some((6, 20)), false, true, Witness::None),
            (None, false, false, Witness::OppositeMap),
        ] {
            assert_eq!(Witness::of(5, next_copied, is_left_out, has_anonymous_copies), expected);
        }
    }

    #[test]
    fn a_deleted_topic_is_no_sign_of_a_rebuilt_source_that_has_kept_others() {
        let nothing = SourceSurvey::default();
        let intact = SourceSurvey { keeps_moved_topic: true, keeps_any_topic: true, ..nothing };
        for (survey, is_rebuilt) in [
            (intact, false),
            (nothing, true),
            (SourceSurvey { is_unknown_cluster: true, ..intact }, true),
            (SourceSurvey { is_emptied: true, ..intact }, true),
            (SourceSurvey { keeps_any_topic: true, ..nothing }, true),
            (SourceSurvey { were_moved_topics_deleted: true, ..nothing }, true),
            (SourceSurvey { were_moved_topics_deleted: true, keeps_any_topic: true, ..nothing }, false),
        ] {
            assert_eq!(survey.is_rebuilt(), is_rebuilt, "{survey:?}");
        }
    }
}

//! What the audit of a partition looks at next. It has three levels:
//!
//! 1. In every round, the bounds of both logs are set against the offset map. Records are read only where the two disagree.
//! 2. Source offsets below the map are compared once: all of a copy that the flow has continued, and the last ones before any later
//!    restart of the map. Those from before a move are not, because the move has accounted for them. The keys of a compacted partition
//!    are compared after the flow has read it late, or may have written to it late.
//! 3. A slow walk compares the offsets in the map, and begins again a day later at the earliest.

use std::ops::Range;

use serde::{Deserialize, Serialize};
use strait_replicator_core::offset_map::MapOutline;

use super::late_reads::{Began, Beginning, Compaction, LateRead, LateReads};
use super::progress::OffsetPair;

/// Source offsets before a restart of the map that are compared.
const BEFORE_INCIDENT: i64 = 10_000;
const DAY_MS: i64 = 24 * 3_600 * 1_000;
/// A walk that has reached the end of a partition returns for its new records after this time.
const REST_MS: i64 = 10 * 60 * 1_000;

/// What one round knows about a partition.
#[derive(Clone, Debug, Default)]
pub struct Look {
    /// Changes when the remote topic is recreated.
    pub remote_topic_id: u64,
    /// Changes with each move that involves one of the flow's clusters; 0 if there has been none.
    pub era: i64,
    /// Such a move has involved the target, so applications may rightly have written there.
    pub may_have_served: bool,
    /// When clients last moved between the flow's clusters; 0 if they have not.
    pub moved_at_ms: i64,
    pub at_ms: i64,
    pub compaction: Option<Compaction>,
    pub map: MapOutline,
    pub position: OffsetPair,
    pub source_start: i64,
    /// If the partition's latest loss is a retention gap, the flow has seen the source's log start here. Otherwise 0.
    pub gap_end: i64,
    pub target_log: Range<i64>,
    /// The flow has left out the records from before its first start, as with `initial_offset = "latest"`.
    pub omits_history: bool,
}

/// What the target must not delete before the source does. That is whatever it held at the first look, whoever had written it there, and all
/// later copies. After a move it is the whole log, because nobody has watched the target while the flow rested.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Deletions {
    /// The deletion of the target's offsets below this one has been examined.
    pub examined_until: i64,
    /// The source offset from which on the flow has copied everything.
    pub copied_from: i64,
    /// The time of the target's first record at the first look, or [`Self::NO_RECORD`]. `None` until the target has told it.
    pub oldest_ms: Option<i64>,
}

impl Deletions {
    pub const NO_RECORD: i64 = i64::MAX;

    fn new(look: &Look) -> Self {
        let (begin, start) = (look.map.begin, look.target_log.start);
        match look.era {
            0 => Self {
                examined_until: start.min(begin.target),
                copied_from: begin.source,
                oldest_ms: (begin.target <= start).then_some(Self::NO_RECORD),
            },
            _ if !look.omits_history => {
                Self { examined_until: 0, copied_from: 0, oldest_ms: Some(Self::NO_RECORD) }
            }
            _ => Self { examined_until: start, copied_from: look.position.source, oldest_ms: None },
        }
    }
}

/// How far a partition has been audited.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionAudit {
    remote_topic_id: u64,
    era: i64,
    /// Where the offset map begins.
    begin: OffsetPair,
    pub deletions: Deletions,
    /// The target's offsets below this one have been searched for other writers.
    writers_until: i64,
    /// The target's offsets below this one have records of others by right: a copy that the flow has continued, or those from before a move.
    #[serde(default)]
    others_until: i64,
    /// The target's offsets from this one to the start of the map are searched too, unless level 2 finds them to be copies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    earlier_from: Option<i64>,
    /// Before this target offset, a compacted partition has records without a producer id and without a place in the map. They may come
    /// from a late request, and have replaced newer values.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    anonymous_until: Option<i64>,
    /// Where level 2 continues. A target offset of -1 has to be searched for.
    pub due: Option<OffsetPair>,
    /// The source offset that the present pass of level 3 has reached.
    walked: Option<i64>,
    has_reached_end: bool,
    pass_began_at_ms: i64,
    pub compared_at_ms: Option<i64>,
    /// The target offset of the position in the last round.
    #[serde(skip)]
    last_position: Option<i64>,
    /// The map has restarted since the first look, so an earlier copy of any range may precede it.
    #[serde(skip)]
    pub has_restarted: bool,
    /// These two are those of the last round.
    #[serde(skip)]
    source_start: i64,
    #[serde(skip)]
    gap_end: i64,
    /// Source offsets that were deleted, and exist again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    returned: Option<Range<i64>>,
    #[serde(skip)]
    skipped_at_ms: Option<i64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    late_reads: Option<LateReads>,
}

impl PartitionAudit {
    /// The audit of a partition that is seen for the first time.
    pub fn new(look: &Look) -> Self {
        let begin = begin_of(look);
        let continues_copy = look.era == 0 && begin.target > 0 && begin.source > look.source_start;
        let copies_all = [0, look.source_start].contains(&begin.source);
        let earlier_from = (look.era == 0 && begin.target > 0 && copies_all).then_some(0);
        let writers_until = if look.may_have_served { look.target_log.end } else { begin.target };
        Self {
            remote_topic_id: look.remote_topic_id,
            era: look.era,
            begin,
            deletions: Deletions::new(look),
            writers_until,
            others_until: earlier_from.unwrap_or(writers_until),
            earlier_from,
            due: continues_copy.then_some(OffsetPair { source: look.source_start, target: -1 }),
            ..Self::default()
        }
    }

    /// Takes in a round. If the flow has begun to copy source offsets again, it returns the first of them.
    pub fn follow(&mut self, look: &Look) -> Option<i64> {
        let (before, begin) = (self.begin, begin_of(look));
        // A map forgets what the source has deleted.
        let has_restarted =
            begin != before && !(before.source < begin.source && begin.source < look.source_start);
        // A flow that was not running may have had the active side as its target.
        let has_kept_watch = self.remote_topic_id == look.remote_topic_id
            && (self.era == look.era || self.last_position.is_some());
        let deleted_until = self.returned.as_ref().map_or(self.source_start, |offsets| offsets.end);
        let deleted_until = deleted_until.max(if look.gap_end == self.gap_end { 0 } else { look.gap_end });
        let deletions = has_kept_watch.then_some(self.deletions);
        let late_reads = self.late_reads_after(look, has_kept_watch);
        if (self.remote_topic_id, self.era) != (look.remote_topic_id, look.era) {
            let is_same_log = self.remote_topic_id == look.remote_topic_id && !has_restarted;
            let searched_until = if is_same_log { self.writers_until } else { 0 };
            *self = Self::new(look);
            self.writers_until = self.writers_until.max(searched_until);
        } else if has_restarted {
            let has_passed_copy = self.has_passed_other_copy(begin) && look.era == 0;
            let from = match has_passed_copy {
                true => look.source_start,
                false => before.source.max(begin.source - BEFORE_INCIDENT),
            };
            let from = self.due.map_or(from, |due| due.source.min(from));
            // The new map lacks the gaps of the old one, and a target that has lost records has given their offsets to others.
            let reused_from =
                (self.writers_until - BEFORE_INCIDENT).max(self.others_until).min(self.writers_until);
            *self = Self {
                has_restarted,
                writers_until: self.writers_until.min(begin.target),
                others_until: if has_passed_copy {
                    begin.target
                } else {
                    self.others_until.min(begin.target)
                },
                earlier_from: self.earlier_from.or(Some(reused_from)).filter(|from| *from < begin.target),
                // A target whose offsets begin at 0 again has lost what it had.
                due: (begin.target > 0 || self.last_position > Some(0))
                    .then_some(OffsetPair { source: from, target: -1 }),
                ..Self::new(look)
            };
        }
        if let Some(Deletions { examined_until, copied_from, oldest_ms }) = deletions {
            // Either log may have gone back.
            self.deletions = Deletions {
                examined_until: examined_until.min(look.target_log.start),
                copied_from: copied_from.min(look.position.source),
                oldest_ms,
            };
        }
        (self.begin, self.late_reads) = (begin, late_reads);
        (self.source_start, self.gap_end) = (look.source_start, look.gap_end);
        self.returned = Some(look.source_start..deleted_until).filter(|offsets| !offsets.is_empty());
        self.due = self.due.filter(|due| due.source.max(look.source_start) < begin.source);
        self.writers_until = self.writers_until.min(look.target_log.end);
        has_restarted.then_some(begin.source)
    }

    /// Whether a map that begins here has passed records of only one log since the last round, as it does when the flow takes over a copy.
    /// One that has forgotten its start has passed records of both.
    pub fn has_passed_other_copy(&self, begin: OffsetPair) -> bool {
        let (source, target) = (begin.source - self.begin.source, begin.target - self.begin.target);
        source.min(target) == 0 && source.max(target) > 0 && begin.source.min(begin.target) > 0
    }

    fn late_reads_after(&mut self, look: &Look, has_kept_watch: bool) -> Option<LateReads> {
        let is_same_topic = self.remote_topic_id == look.remote_topic_id;
        let earlier = self.late_reads.take().filter(|_| is_same_topic);
        let Some(compaction) = &look.compaction else { return earlier.filter(LateReads::is_pending) };
        let first = LateReads::new(compaction, look.moved_at_ms, look.at_ms);
        let mut reads = match earlier {
            Some(earlier) if has_kept_watch => earlier,
            Some(earlier) => first.succeeding(earlier),
            // The audit has seen the remote topic being recreated, or the source topic becoming compacted.
            None if self.last_position.is_some() => {
                let began =
                    Began { source_offset: look.position.source, cause: Beginning::Afresh, number: 0 };
                LateReads::new(&Compaction { began, ..*compaction }, 0, look.at_ms)
            }
            None => first,
        };
        reads.follow(compaction, look.position.source, look.at_ms);
        Some(reads)
    }

    /// Whether level 2 has something left to compare.
    pub fn has_due(&self) -> bool {
        self.is_due() || self.late_reads.as_ref().is_some_and(LateReads::is_pending)
    }

    /// Whether level 2 can compare something now.
    pub fn is_due(&self) -> bool {
        self.due.is_some()
            || self.anonymous_until.is_some()
            || self.returned.is_some()
            || self.late_read().is_some()
    }

    /// The offsets for whose sake the keys are to be compared now.
    pub fn late_read(&self) -> Option<&LateRead> {
        self.late_reads.as_ref()?.due()
    }

    pub fn on_keys_compared(&mut self, compared: &LateRead) {
        self.late_reads.iter_mut().for_each(|reads| reads.on_compared(compared));
    }

    /// Whether a comparison that was planned for `earlier` still says something about this partition.
    pub fn continues(&self, earlier: &Self) -> bool {
        (self.remote_topic_id, self.era, self.begin) == (earlier.remote_topic_id, earlier.era, earlier.begin)
    }

    /// Whether the target has deleted records that nobody has looked for at the source yet.
    pub fn has_new_deletions(&self, look: &Look) -> bool {
        look.target_log.start > self.deletions.examined_until
    }

    /// The target offsets that hold no copy and have not been read yet. Those behind the position count only if it has stood still
    /// for a round, because the flow's own batches arrive there first. Call this once in each round.
    pub fn unexplained(&mut self, look: &Look) -> Vec<Range<i64>> {
        let stands_still = self.last_position.replace(look.position.target) == Some(look.position.target);
        let behind = stands_still.then_some(look.position.target..look.target_log.end);
        let earlier = self.earlier_from.filter(|_| self.due.is_none()).map(|from| from..self.begin.target);
        let later = look.map.gaps.iter().rev().cloned().chain(behind);
        let all =
            earlier.into_iter().chain(later.map(|range| range.start.max(self.writers_until)..range.end));
        all.map(|range| range.start.max(look.target_log.start)..range.end.min(look.target_log.end))
            .filter(|range| !range.is_empty())
            .collect()
    }

    /// The source offsets that were deleted, and exist again.
    pub fn returned(&self) -> Option<Range<i64>> {
        self.returned.clone()
    }

    pub fn on_returned_compared(&mut self, compared: &Range<i64>) {
        self.returned.take_if(|offsets| offsets == compared);
    }

    /// The target offset up to which the keys are to be compared, because a late request may have replaced newer values.
    pub fn anonymous_until(&self) -> Option<i64> {
        self.anonymous_until
    }

    pub fn on_overwritten_compared(&mut self, until: i64) {
        self.anonymous_until.take_if(|end| *end == until);
    }

    /// These [`Self::unexplained`] offsets have been read. Before `anonymous_until`, they may have copies without a producer id.
    pub fn on_searched(&mut self, look: &Look, ranges: &[Range<i64>], anonymous_until: Option<i64>) {
        self.anonymous_until =
            self.anonymous_until.max(anonymous_until.filter(|_| look.compaction.is_some()));
        self.earlier_from.take_if(|_| ranges.iter().any(|range| range.start < self.begin.target));
        self.writers_until = ranges.iter().map(|range| range.end).fold(self.writers_until, i64::max);
    }

    /// Level 2 has compared the offsets below `next`. Where the logs differ, another producer's record can pass for an altered copy.
    pub fn on_compared(&mut self, next: OffsetPair, are_equal: bool, now_ms: i64) {
        self.due = Some(next).filter(|next| next.source < self.begin.source);
        self.earlier_from.take_if(|_| are_equal && self.due.is_none());
        self.compared_at_ms = Some(now_ms);
    }

    /// Where level 2 ends.
    pub fn begin(&self) -> OffsetPair {
        self.begin
    }

    /// The source offset at which the walk continues, if it has something to compare now. A compacted partition is compared as a whole.
    pub fn next_walk(&self, look: &Look, is_compacted: bool, now_ms: i64) -> Option<i64> {
        let first = self.begin.source.max(look.source_start);
        let is_rested = self.compared_at_ms.is_none_or(|at_ms| now_ms - at_ms >= REST_MS);
        let from = match self.walked {
            Some(walked) if !self.has_reached_end => walked,
            Some(_) if now_ms - self.pass_began_at_ms >= DAY_MS => first,
            Some(walked) if is_rested && !is_compacted => walked,
            Some(_) => return None,
            None => first,
        };
        let is_skipped = self.skipped_at_ms.is_some_and(|at_ms| now_ms - at_ms < DAY_MS);
        Some(from.max(first)).filter(|from| *from < look.position.source && !is_skipped)
    }

    /// The walk has compared these source offsets.
    pub fn on_walked(&mut self, offsets: Range<i64>, has_reached_end: bool, now_ms: i64) {
        if self.walked.is_none_or(|walked| offsets.start < walked)
            || now_ms - self.pass_began_at_ms >= DAY_MS && self.has_reached_end
        {
            self.pass_began_at_ms = now_ms;
        }
        (self.walked, self.has_reached_end, self.compared_at_ms) =
            (Some(offsets.end), has_reached_end, Some(now_ms));
    }

    /// The walk cannot compare the partition, and leaves it alone for a day.
    pub fn on_skipped(&mut self, now_ms: i64) {
        self.skipped_at_ms = Some(now_ms);
    }

    /// Whether it knows more than the first look at a new copy would show.
    pub fn is_worth_storing(&self) -> bool {
        self.stored() != Self::new(&Look { remote_topic_id: self.remote_topic_id, ..Look::default() })
    }

    /// As it is after a restart.
    pub fn stored(&self) -> Self {
        let late_reads = self.late_reads.as_ref().map(LateReads::stored);
        Self {
            last_position: None,
            source_start: 0,
            gap_end: 0,
            has_restarted: false,
            skipped_at_ms: None,
            late_reads,
            ..self.clone()
        }
    }

    /// The source offset up to which records have been compared.
    pub fn compared_until(&self) -> Option<i64> {
        self.compared_at_ms
            .map(|_| self.due.map(|due| due.source).or(self.walked).unwrap_or(self.begin.source))
    }
}

fn begin_of(look: &Look) -> OffsetPair {
    OffsetPair { source: look.map.begin.source, target: look.map.begin.target }
}

#[cfg(test)]
mod tests {
    use strait_replicator_core::offset_map::Bound;

    use super::*;

    /// A partition that is copied up to offset 50,000 of both logs.
    fn look((source, target): (i64, i64), source_start: i64, era: i64) -> Look {
        Look {
            era,
            may_have_served: era > 0,
            map: MapOutline { begin: Bound { source, target }, gaps: Vec::new() },
            position: OffsetPair { source: 50_000, target: 50_000 },
            source_start,
            target_log: 0..50_000,
            ..Look::default()
        }
    }

    #[test]
    fn what_the_flow_has_not_copied_itself_is_compared_once() {
        for (case, first, due) in [
            ("a new copy", look((0, 0), 0, 0), None),
            ("a start at the latest offset", look((900, 0), 0, 0), None),
            ("unrelated records at the target", look((7, 900), 7, 0), None),
            ("another tool's copy", look((900, 800), 7, 0), Some(7)),
            ("a position that a move has chosen", look((900, 800), 7, 1), None),
        ] {
            let mut audit = PartitionAudit::new(&first);
            assert_eq!((audit.follow(&first), audit.due.map(|due| due.source)), (None, due), "{case}");
        }
    }

    #[test]
    fn the_offsets_before_a_restart_of_the_map_are_compared() {
        for (case, next, restart, due) in [
            ("nothing has changed", look((100, 0), 100, 0), None, None),
            ("the map has forgotten its start", look((500, 400), 600, 0), None, None),
            ("an early incident", look((500, 400), 100, 0), Some(500), Some(100)),
            ("a late incident", look((40_000, 39_900), 100, 0), Some(40_000), Some(30_000)),
            ("a reset to the earliest offset", look((100, 50_000), 100, 0), Some(100), None),
            ("a move", look((40_000, 39_900), 100, 1), Some(40_000), None),
        ] {
            let mut audit = PartitionAudit::new(&look((100, 0), 100, 0));
            assert_eq!((audit.follow(&next), audit.due.map(|due| due.source)), (restart, due), "{case}");
        }
        for (case, before) in
            [("a reset behind another tool's copy", (100, 39_900)), ("its end is read", (40_000, 0))]
        {
            let mut audit = PartitionAudit::new(&look(before, 100, 0));
            audit.follow(&look((40_000, 39_900), 100, 0));
            assert_eq!(audit.due.map(|due| due.source), Some(100), "{case}");
        }
    }

    #[test]
    fn the_offsets_before_a_map_that_restarts_at_0_are_compared_if_the_target_had_copies() {
        for (copies, due) in [(0, None), (9, Some(100))] {
            let first = Look {
                position: OffsetPair { source: 100 + copies, target: copies },
                ..look((100, 0), 100, 0)
            };
            let mut audit = PartitionAudit::new(&first);
            audit.unexplained(&first);
            audit.follow(&look((500, 0), 100, 0));
            assert_eq!(audit.due.map(|due| due.source), due, "{copies}");
        }
    }

    #[test]
    fn offsets_without_a_copy_are_read_once_and_not_from_before_a_move() {
        let with_gaps = |era| {
            let mut look = Look { target_log: 0..50_003, ..look((0, 0), 0, era) };
            look.map.gaps = vec![700..720, 10..11];
            look
        };
        let mut audit = PartitionAudit::new(&with_gaps(0));
        assert_eq!(audit.unexplained(&with_gaps(0)), [10..11, 700..720]);
        audit.writers_until = 11;
        assert_eq!(audit.unexplained(&with_gaps(0)), [700..720, 50_000..50_003]);
        for _ in 0..2 {
            audit.follow(&with_gaps(1));
            assert_eq!(audit.unexplained(&with_gaps(1)), []);
        }
    }

    #[test]
    fn a_move_of_the_source_alone_leaves_the_search_for_other_writers_where_it_was() {
        let with_gaps = |era| {
            let mut look = Look { may_have_served: false, ..look((0, 0), 0, era) };
            look.map.gaps = vec![700..720, 100..120, 10..11];
            look
        };
        let mut audit = PartitionAudit { writers_until: 11, ..PartitionAudit::new(&with_gaps(0)) };
        audit.follow(&with_gaps(1));
        assert_eq!(audit.unexplained(&with_gaps(1)), [100..120, 700..720]);
    }

    #[test]
    fn records_before_the_map_are_read_once_unless_they_are_compared() {
        for (case, first, next, expected) in [
            ("nothing at the source precedes them", look((0, 6), 0, 0), None, Some(0..6)),
            ("nor does anything now", look((7, 6), 7, 0), None, Some(0..6)),
            ("a copy that is continued", look((7, 6), 0, 0), None, None),
            ("a map that has forgotten its start", look((7, 6), 9, 0), None, None),
            ("a move", look((0, 6), 0, 1), None, None),
            ("a restart that cannot be compared", look((0, 0), 0, 0), Some(look((2, 14), 0, 0)), Some(0..14)),
        ] {
            let (mut audit, next) = (PartitionAudit::new(&first), next.unwrap_or(first));
            if audit.follow(&next).is_some() {
                assert_eq!(audit.unexplained(&next), [], "{case}");
                audit.due = None;
            }
            let ranges = audit.unexplained(&next);
            assert_eq!(ranges, Vec::from_iter(expected), "{case}");
            audit.on_searched(&next, &ranges, None);
            assert_eq!(audit.unexplained(&next), [], "{case}");
        }
    }

    #[test]
    fn offsets_that_the_target_may_have_reused_are_read_again_after_an_incident() {
        for (case, first, expected) in [
            ("its own copies", look((0, 0), 0, 0), 0..90),
            ("other records before them", look((0, 8), 0, 0), 0..90),
            ("a copy that is continued", look((7, 8), 0, 0), 8..90),
        ] {
            let mut audit = PartitionAudit::new(&first);
            audit.on_searched(&first, &[0..1, 20..30], None);
            let next = look((50, 90), 0, 0);
            audit.follow(&next);
            audit.on_compared(audit.begin(), false, 0);
            assert_eq!(audit.unexplained(&next), [expected], "{case}");
        }
    }

    #[test]
    fn anonymous_records_in_a_compacted_partition_make_its_keys_due_until_the_newest_are_compared() {
        let began = Began { source_offset: 0, cause: Beginning::Afresh, number: 0 };
        let compaction = Some(Compaction { delete_retention_ms: DAY_MS, began, source_end: None });
        let (plain, mut audit) = (look((0, 0), 0, 0), PartitionAudit::default());
        audit.on_searched(&plain, &[], Some(7));
        assert!(!audit.is_due());
        for until in [7, 9] {
            audit.on_searched(&Look { compaction, ..plain.clone() }, &[], Some(until));
        }
        for (compared_until, left) in [(7, Some(9)), (9, None)] {
            audit.on_overwritten_compared(compared_until);
            assert_eq!((audit.anonymous_until(), audit.is_due()), (left, left.is_some()));
        }
    }

    #[test]
    fn offsets_that_the_source_had_deleted_are_compared_once_when_they_return() {
        let mut audit = PartitionAudit::new(&look((30, 0), 30, 0));
        for (next, expected) in [
            (look((30, 0), 30, 0), None),
            (look((30, 0), 10, 0), Some(10..30)),
            (look((30, 0), 10, 0), Some(10..30)),
            (look((30, 7), 5, 0), Some(5..30)),
        ] {
            audit.follow(&next);
            assert_eq!(audit.returned(), expected);
        }
        for (compared, left) in [(10..30, Some(5..30)), (5..30, None)] {
            audit.on_returned_compared(&compared);
            assert_eq!(audit.returned(), left);
        }
        for expected in [Some(5..40), None] {
            audit.follow(&Look { gap_end: 40, ..look((30, 7), 5, 0) });
            assert_eq!(audit.returned(), expected, "only the flow has seen this start");
            audit.on_returned_compared(&(5..40));
        }
    }

    #[test]
    fn deletions_count_from_the_first_look_on_and_those_of_own_copies_always() {
        let starting = |start, era| Look { target_log: start..50_000, ..look((0, 400), 0, era) };
        // Each look has the start of the target's log, and the era.
        for (case, first, has_rested, next, is_new) in [
            ("nothing", (0, 0), false, (0, 0), false),
            ("records below the map", (0, 0), false, (300, 0), true),
            ("those before the first look", (300, 0), false, (300, 0), false),
            ("own copies before the first look", (401, 0), false, (401, 0), true),
            ("while the flow has rested", (0, 0), true, (900, 1), true),
            ("the same during a move of other topics", (0, 0), false, (900, 1), true),
            ("records from before a move", (0, 1), true, (300, 1), true),
        ] {
            let (first, next) = (starting(first.0, first.1), starting(next.0, next.1));
            let mut audit = PartitionAudit::new(&first);
            audit.unexplained(&first);
            let mut audit = if has_rested { audit.stored() } else { audit };
            audit.follow(&next);
            assert_eq!(audit.has_new_deletions(&next), is_new, "{case}");
        }
        let without_history = Look { omits_history: true, ..starting(900, 1) };
        assert!(!PartitionAudit::new(&without_history).has_new_deletions(&without_history));
    }

    #[test]
    fn the_walk_continues_rests_and_begins_again_after_a_day() {
        let look = look((0, 0), 5, 0);
        let mut audit = PartitionAudit::new(&look);
        assert_eq!((audit.next_walk(&look, false, 0), audit.compared_until()), (Some(5), None));
        audit.on_walked(5..900, false, 0);
        assert_eq!((audit.next_walk(&look, false, 1), audit.compared_until()), (Some(900), Some(900)));
        audit.on_walked(900..40_000, true, 1);
        for (is_compacted, now_ms, from) in [
            (false, 2, None),
            (false, 1 + REST_MS, Some(40_000)),
            (true, 1 + REST_MS, None),
            (true, DAY_MS, Some(5)),
        ] {
            assert_eq!(audit.next_walk(&look, is_compacted, now_ms), from, "{is_compacted} {now_ms}");
        }
        audit.on_walked(5..50_000, true, DAY_MS);
        assert_eq!(audit.next_walk(&look, false, DAY_MS + REST_MS), None);
    }
}

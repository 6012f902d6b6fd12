//! Whether the target has certain records of the source, wherever they are in its log and whoever wrote them.

use std::collections::{BTreeMap, BTreeSet};

use super::buckets::At;
use super::{Difference, DifferenceKind, Known, Mark, Tally};

/// Records that are looked for at once: about 10 MB.
const MOST_WANTED: usize = 100_000;
/// Runs of used target records that are remembered. A log in the order of its source has few.
const MOST_USED_RUNS: usize = 100_000;

/// Looks for source records in passes over the target's log. The caller adds records whenever there is room, so a single pass finds
/// any number of them if they are roughly in order. A record is missing only if a whole pass has not found it.
#[derive(Debug)]
pub struct Presence {
    known: Known,
    /// By source offset, each with the first pass that it takes part in from the beginning.
    wanted: BTreeMap<i64, (Mark, u32)>,
    /// The same records, as mark and source offset.
    by_mark: BTreeSet<(u64, i64)>,
    passes: u32,
    /// The source offset of the oldest record that was found.
    first_found: Option<i64>,
    used: UsedRecords,
    tally: Tally,
}

/// The records of the target that already stand for a record of the source, in any pass of any search.
#[derive(Debug, Default)]
pub struct UsedRecords {
    /// The first and last offset of each run.
    runs: BTreeMap<i64, i64>,
    /// The first offset of the run that ends with the previous record of this pass.
    open_run: Option<i64>,
}

impl Presence {
    /// Continues a tally.
    pub fn new(known: Known, tally: Tally) -> Self {
        Self {
            known,
            wanted: BTreeMap::new(),
            by_mark: BTreeSet::new(),
            passes: 0,
            first_found: None,
            used: UsedRecords::default(),
            tally,
        }
    }

    /// Exchanges the used records with those of another search in the same log.
    pub fn swap_used(&mut self, used: &mut UsedRecords) {
        std::mem::swap(&mut self.used, used);
    }

    pub fn has_room(&self) -> bool {
        self.wanted.len() < MOST_WANTED
    }

    /// Whether no record is being looked for.
    pub fn is_idle(&self) -> bool {
        self.wanted.is_empty()
    }

    /// Adds the source's next record.
    pub fn want(&mut self, record: Mark) {
        self.wanted.insert(record.offset, (record, self.passes + 1));
        self.by_mark.insert((record.mark, record.offset));
    }

    pub fn begin_pass(&mut self) {
        self.passes += 1;
        self.used.open_run = None;
    }

    /// Takes in the target's next record. It stands for at most one record of the source.
    pub fn on_target_record(&mut self, record: Mark) {
        let run = self.used.open_run.take().unwrap_or(record.offset);
        if self.used.runs.range(..=record.offset).next_back().is_some_and(|(_, last)| *last >= record.offset)
        {
            return;
        }
        let same_offset =
            self.by_mark.get(&(record.mark, record.offset)).filter(|_| self.known.keeps_offsets);
        let oldest = || self.by_mark.range((record.mark, i64::MIN)..=(record.mark, i64::MAX)).next();
        let Some(&(mark, source_offset)) = same_offset.or_else(oldest) else { return };
        self.by_mark.remove(&(mark, source_offset));
        self.wanted.remove(&source_offset);
        if self.used.runs.len() < MOST_USED_RUNS {
            self.used.runs.insert(run, record.offset);
            self.used.open_run = Some(run);
        }
        self.first_found = Some(self.first_found.map_or(source_offset, |first| first.min(source_offset)));
        self.tally.add(At::Both, record.time_ms, 1, mark);
        if self.known.keeps_offsets && source_offset != record.offset {
            let (kind, target_offset) = (DifferenceKind::Shifted, record.offset);
            self.tally.differences.add(Difference { kind, source_offset, target_offset, records: 1 });
        }
    }

    /// Decides on the records that the pass has not found. Returns the first and last source offset of those that `doubt` keeps from
    /// counting as lost.
    pub fn end_pass(&mut self, target_end: i64, doubt: Option<Doubt>) -> Option<(i64, i64)> {
        let doubtful_below = match doubt {
            None => i64::MIN,
            Some(Doubt::DeletedStart) => self.first_found.unwrap_or(i64::MAX),
            Some(Doubt::UnknownRules) => i64::MAX,
        };
        let mut doubtful: Option<(i64, i64)> = None;
        while let Some(oldest) = self.wanted.first_entry().filter(|oldest| oldest.get().1 <= self.passes) {
            let (Mark { offset, time_ms, mark }, _) = oldest.remove();
            self.by_mark.remove(&(mark, offset));
            if self.known.losses.iter().any(|(first, last)| (*first..=*last).contains(&offset)) {
                self.tally.known_losses += 1;
            } else if offset < doubtful_below {
                doubtful = Some((doubtful.map_or(offset, |(first, _)| first), offset));
            } else {
                let kind = DifferenceKind::Lost;
                self.tally.add(At::Source, time_ms, 1, mark);
                self.tally.differences.add(Difference {
                    kind,
                    source_offset: offset,
                    target_offset: target_end,
                    records: 1,
                });
            }
        }
        doubtful
    }

    /// The tally, and the source offset from which on records are still undecided.
    pub fn finish(self) -> (Tally, Option<i64>) {
        (self.tally, self.wanted.into_keys().next())
    }
}

/// Why a record that was not found need not be lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Doubt {
    /// The start of the target's log was deleted, and may have had the oldest records.
    DeletedStart,
    /// The flow that brought the records to the source may have edited them.
    UnknownRules,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log(letters: &str) -> impl Iterator<Item = Mark> {
        (0..).zip(letters.bytes()).map(|(offset, letter)| Mark { offset, time_ms: 0, mark: letter.into() })
    }

    fn after_pass(known: Known, source: &str, target: &str) -> Presence {
        let mut presence = Presence::new(known, Tally::default());
        log(source).for_each(|record| presence.want(record));
        presence.begin_pass();
        log(target).for_each(|record| presence.on_target_record(record));
        presence
    }

    fn differing_offsets(presence: Presence, kind: DifferenceKind) -> Vec<i64> {
        let named = presence.finish().0.differences.named.into_iter().filter(|one| one.kind == kind);
        named.flat_map(|one| (one.source_offset..).take(one.records as usize)).collect()
    }

    #[test]
    fn a_record_is_found_lost_or_doubtful() {
        for (source, target, doubt, lost, doubtful) in [
            ("abc", "xcxbxa", None, vec![], None),
            ("abc", "", None, vec![0, 1, 2], None),
            ("aaa", "aa", None, vec![2], None),
            ("abcde", "ce", Some(Doubt::DeletedStart), vec![3], Some((0, 1))),
            ("abcde", "ce", Some(Doubt::UnknownRules), vec![], Some((0, 3))),
        ] {
            let mut presence = after_pass(Known::default(), source, target);
            assert_eq!(presence.end_pass(9, doubt), doubtful, "{source} in {target}");
            assert_eq!(differing_offsets(presence, DifferenceKind::Lost), lost, "{source} in {target}");
        }
    }

    #[test]
    fn a_record_that_is_added_during_a_pass_gets_another_one() {
        let mut presence = after_pass(Known::default(), "", "a");
        log("a").for_each(|record| presence.want(record));
        presence.end_pass(1, None);
        assert!(!presence.is_idle());
        presence.begin_pass();
        presence.end_pass(1, None);
        assert_eq!(differing_offsets(presence, DifferenceKind::Lost), [0]);
    }

    #[test]
    fn the_ledger_explains_a_missing_record() {
        let mut presence = after_pass(Known { losses: vec![(0, 0)], ..Known::default() }, "ab", "");
        presence.end_pass(0, None);
        assert_eq!(presence.tally.known_losses, 1);
        assert_eq!(differing_offsets(presence, DifferenceKind::Lost), [1]);
    }

    #[test]
    fn equal_offsets_are_compared() {
        let presence = after_pass(Known { keeps_offsets: true, ..Known::default() }, "aab", "xaxb");
        assert_eq!(differing_offsets(presence, DifferenceKind::Shifted), [2]);
    }

    #[test]
    fn a_record_of_the_target_is_used_by_only_one_search() {
        let (mut used, mut second) =
            (UsedRecords::default(), Presence::new(Known::default(), Tally::default()));
        after_pass(Known::default(), "abd", "abcd").swap_used(&mut used);
        second.swap_used(&mut used);
        log("bcd").for_each(|record| second.want(record));
        second.begin_pass();
        log("abcd").for_each(|record| second.on_target_record(record));
        second.end_pass(4, None);
        assert_eq!(differing_offsets(second, DifferenceKind::Lost), [0, 2]);
    }
}

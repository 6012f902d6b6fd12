//! The records that a standby has and the active side lacks, whatever the reason. A recopy saves them before it deletes the standby's
//! topic, and a restore also produces them at the active side.
//!
//! The logs are compared by their contents, because these commands are for the cases in which no offset map can be trusted.

use std::collections::BTreeMap;
use std::ops::Range;

use strait_replicator_core::matching::{Fingerprint, Likeness, Timestamps};
use strait_wire::batch::Record;

/// The active side's records that one pass keeps in mind: about 250 MB.
const MOST_IN_A_PASS: usize = 5_000_000;
const KEY: Likeness = Likeness::Key(Timestamps::Replaced);

/// Compares the two logs of a partition. Each pass reads the active log and then the standby's, and decides on a range of buckets. All
/// records of a compacted key are in one bucket.
#[derive(Debug)]
pub struct SurplusSearch {
    timestamps: Timestamps,
    is_compacted: bool,
    most_in_a_pass: usize,
    first_bucket: Fingerprint,
    last_bucket: Fingerprint,
    /// By bucket and content: how many of the active side's records the standby has not shown yet.
    unmatched: BTreeMap<(Fingerprint, Fingerprint), u32>,
    /// For the compacted keys that both sides have: the standby's last record, if the active side lacks it.
    last_values: BTreeMap<Fingerprint, i64>,
    first_common: Option<i64>,
    found: Surplus,
}

/// The result, in offsets of the standby.
#[derive(Debug, Default)]
pub struct Surplus {
    pub all: OffsetSet,
    /// Those that applications would want back. The others repeat a record of the active side, precede a newer value of their key, or
    /// were removed there by retention or on purpose, or have never been there.
    pub restorable: OffsetSet,
    pub active: ActiveRecords,
}

/// What the active partition holds, apart from padding. Unless it has records of its own, a restore can use the earlier offsets.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum ActiveRecords {
    #[default]
    None,
    /// The standby has all of them, as after half a restore.
    Common,
    Own,
}

impl SurplusSearch {
    pub fn new(timestamps: Timestamps, is_compacted: bool) -> Self {
        Self {
            timestamps,
            is_compacted,
            most_in_a_pass: MOST_IN_A_PASS,
            first_bucket: 0,
            last_bucket: Fingerprint::MAX,
            unmatched: BTreeMap::new(),
            last_values: BTreeMap::new(),
            first_common: None,
            found: Surplus::default(),
        }
    }

    /// `None` for padding, and if another pass decides on the record. Headers do not count, because flows can edit them.
    fn mark(&self, record: &Record) -> Option<(Fingerprint, Fingerprint)> {
        let is_padding = record.value.is_none() && record.key.as_ref().is_some_and(|key| key.is_empty());
        let content = Likeness::KeyAndValue(self.timestamps).fingerprint(record);
        let bucket = if self.is_compacted { KEY.fingerprint(record) } else { content };
        (!is_padding && (self.first_bucket..=self.last_bucket).contains(&bucket)).then_some((bucket, content))
    }

    fn counts_in(&self, bucket: Fingerprint) -> impl Iterator<Item = u32> {
        self.unmatched.range((bucket, 0)..=(bucket, Fingerprint::MAX)).map(|(_, count)| *count)
    }

    pub fn add_active(&mut self, record: &Record) {
        let Some(mark) = self.mark(record) else { return };
        let count = self.unmatched.entry(mark).or_default();
        *count = count.saturating_add(1);
        let ends = self.unmatched.first_key_value().zip(self.unmatched.last_key_value());
        if let Some(((&(first, _), _), (&(last, _), _))) = ends
            && self.unmatched.len() > self.most_in_a_pass
            && first < last
        {
            self.unmatched.split_off(&(last, 0));
            self.last_bucket = last - 1;
        }
    }

    pub fn add_standby(&mut self, record: &Record) {
        let Some(mark @ (bucket, _)) = self.mark(record) else { return };
        let offset = record.offset;
        match self.unmatched.get_mut(&mark) {
            Some(count @ 1..) => {
                *count -= 1;
                self.first_common = Some(self.first_common.map_or(offset, |first| first.min(offset)));
                self.last_values.remove(&bucket);
                return;
            }
            // Without their timestamps, equal records may well be different events.
            Some(0) if self.timestamps == Timestamps::Kept => {}
            _ => match self.is_compacted && self.counts_in(bucket).next().is_some() {
                true => _ = self.last_values.insert(bucket, offset),
                false => self.found.restorable.insert(offset),
            },
        }
        self.found.all.insert(offset);
    }

    /// Returns whether both logs have to be read once more.
    pub fn end_pass(&mut self) -> bool {
        for (bucket, offset) in std::mem::take(&mut self.last_values) {
            // A value that has not been copied may be the newer one.
            if self.counts_in(bucket).all(|count| count == 0) {
                self.found.restorable.insert(offset);
            }
        }
        let kind = |count| if count > 0 { ActiveRecords::Own } else { ActiveRecords::Common };
        let kinds = std::mem::take(&mut self.unmatched).into_values().map(kind);
        self.found.active = kinds.fold(self.found.active, Ord::max);
        let Some(next) = self.last_bucket.checked_add(1) else { return false };
        (self.first_bucket, self.last_bucket) = (next, Fingerprint::MAX);
        true
    }

    /// `active_start` is the log start offset of the active partition.
    pub fn finish(mut self, active_start: i64) -> Surplus {
        assert!(self.unmatched.is_empty() && self.last_bucket == Fingerprint::MAX, "a pass has not ended");
        if let Some(first_common) = self.first_common.filter(|_| active_start > 0) {
            self.found.restorable.remove(0..first_common);
        }
        self.found
    }
}

/// Takes about a bit for each offset.
#[derive(Debug, Default)]
pub struct OffsetSet(BTreeMap<i64, u64>);

impl OffsetSet {
    fn place_of(offset: i64) -> (i64, u64) {
        (offset >> 6, 1 << (offset & 63))
    }

    fn insert(&mut self, offset: i64) {
        let (word, bit) = Self::place_of(offset);
        *self.0.entry(word).or_default() |= bit;
    }

    pub fn remove(&mut self, offsets: Range<i64>) {
        let words = offsets.start >> 6..=offsets.end.max(offsets.start) >> 6;
        let is_emptied = |word: &i64, bits: &mut u64| {
            (0..64).filter(|bit| offsets.contains(&((word << 6) + bit))).for_each(|bit| *bits &= !(1 << bit));
            *bits == 0
        };
        self.0.extract_if(words, is_emptied).for_each(drop);
    }

    pub fn contains(&self, offset: i64) -> bool {
        let (word, bit) = Self::place_of(offset);
        self.0.get(&word).is_some_and(|bits| bits & bit != 0)
    }

    pub fn first(&self) -> Option<i64> {
        self.0.first_key_value().map(|(word, bits)| (word << 6) + i64::from(bits.trailing_zeros()))
    }

    pub fn count(&self) -> u64 {
        self.count_from(0)
    }

    pub fn count_from(&self, offset: i64) -> u64 {
        let (first, bit) = Self::place_of(offset);
        let words =
            self.0.range(first..).map(|(word, bits)| if *word == first { bits & !(bit - 1) } else { *bits });
        words.map(|bits| u64::from(bits.count_ones())).sum()
    }
}

/// A group that has read records which are being restored. It passes them, but never a record that it has not read.
#[derive(Debug, PartialEq, Eq)]
pub struct Passing {
    /// Its offset at the standby.
    pub read_until: i64,
    /// Its offset at the active side.
    pub next: i64,
}

impl Passing {
    /// The record at an offset of the `standby` has got this offset at the `active` side.
    pub fn on_restored(&mut self, standby: i64, active: Option<i64>) {
        if active == Some(self.next) && standby < self.read_until {
            self.next += 1;
        }
    }

    /// These offsets of the active side have been taken by fillers or markers.
    pub fn on_gap(&mut self, gap: &Range<i64>) {
        if gap.start == self.next {
            self.next = gap.end;
        }
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;

    /// A word such as `a1` is a record with the key `a` and the value `1`.
    fn log(words: &str) -> impl Iterator<Item = Record> {
        words.split_whitespace().zip(0..).map(|(word, offset)| {
            let (key, value) = word.split_at(1);
            let [key, value] = [key, value].map(|part| Some(Bytes::copy_from_slice(part.as_bytes())));
            Record { offset, timestamp: 0, key, value, headers: Vec::new() }
        })
    }

    /// All of the surplus and its restorable part.
    fn search(mut search: SurplusSearch, active: &str, standby: &str, active_start: i64) -> [String; 2] {
        loop {
            log(active).for_each(|record| search.add_active(&record));
            log(standby).for_each(|record| search.add_standby(&record));
            if !search.end_pass() {
                break;
            }
        }
        let Surplus { all, restorable, .. } = search.finish(active_start);
        [all, restorable].map(|set| {
            let words = standby.split_whitespace().zip(0..).filter(|(_, offset)| set.contains(*offset));
            let (words, offsets): (Vec<_>, Vec<_>) = words.unzip();
            assert_eq!((set.count(), set.first()), (offsets.len() as u64, offsets.first().copied()));
            words.join(" ")
        })
    }

    #[test]
    fn the_result_is_the_same_in_any_number_of_passes() {
        use Timestamps::{Kept, Replaced};
        for (case, (timestamps, is_compacted, start), active, standby, expected) in [
            ("a lag", (Kept, false, 0), "a1 b1 c1", "a1 b1", ["", ""]),
            ("a deleted topic", (Kept, false, 0), "", "a1 a1 b1", ["a1 a1 b1", "a1 a1 b1"]),
            ("a recreated topic", (Kept, false, 0), "c1 d1", "a1 b1 c1", ["a1 b1", "a1 b1"]),
            ("a lost end", (Kept, false, 0), "a1 d1", "a1 b1 c1 d1", ["b1 c1", "b1 c1"]),
            ("retention", (Kept, false, 1), "b1", "a1 b1 c1", ["a1 c1", "c1"]),
            ("an emptied topic", (Kept, false, 2), "c1", "a1 b1", ["a1 b1", "a1 b1"]),
            ("half a restore", (Kept, false, 0), "c1 a1", "a1 b1", ["b1", "b1"]),
            ("a repeated copy", (Kept, false, 0), "a1 b1", "a1 a1 b1", ["a1", ""]),
            ("equal events", (Replaced, false, 0), "a1 b1", "a1 a1 b1", ["a1", "a1"]),
            ("a cleaned value", (Kept, true, 0), "a2", "a1 a2 b1", ["a1 b1", "b1"]),
            ("lost values", (Kept, true, 0), "a1", "a1 a2 a3", ["a2 a3", "a3"]),
            ("a newer value", (Kept, true, 0), "a3", "a1 b1 b2", ["a1 b1 b2", "b1 b2"]),
        ] {
            for most_in_a_pass in [1, 2, MOST_IN_A_PASS] {
                let begun = SurplusSearch { most_in_a_pass, ..SurplusSearch::new(timestamps, is_compacted) };
                assert_eq!(search(begun, active, standby, start), expected, "{case}, {most_in_a_pass}");
            }
        }
    }

    #[test]
    fn only_a_record_that_the_standby_lacks_is_the_active_sides_own() {
        for (active, expected) in [
            ("", ActiveRecords::None),
            ("a1", ActiveRecords::Common),
            ("a1 a1", ActiveRecords::Own),
            ("c1", ActiveRecords::Own),
        ] {
            let mut search = SurplusSearch::new(Timestamps::Kept, false);
            let filler =
                Record { offset: 0, timestamp: 0, key: Some(Bytes::new()), value: None, headers: Vec::new() };
            log(active).chain([filler]).for_each(|record| search.add_active(&record));
            log("a1 b1").for_each(|record| search.add_standby(&record));
            assert!(!search.end_pass());
            let Surplus { active: found, restorable, .. } = search.finish(0);
            assert_eq!((found, restorable.count_from(1)), (expected, 1), "{active}");
        }
    }

    #[test]
    fn a_group_passes_only_the_gap_at_which_it_stands() {
        let mut group = Passing { read_until: 0, next: 0 };
        group.on_gap(&(0..100));
        group.on_restored(100, Some(100));
        group.on_gap(&(101..103));
        assert_eq!(group.next, 100);
    }

    #[test]
    fn a_pass_keeps_to_its_bound() {
        let words = Vec::from_iter((0..200).map(|number| format!("k{number}")));
        let begun = || SurplusSearch { most_in_a_pass: 16, ..SurplusSearch::new(Timestamps::Kept, false) };
        let (active, mut bounded) = (words[70..130].join(" "), begun());
        log(&active).for_each(|record| bounded.add_active(&record));
        assert_eq!(bounded.unmatched.len(), 16);
        assert_eq!(search(begun(), &active, &words.join(" "), 70)[1], words[130..].join(" "));
    }

    #[test]
    fn a_group_passes_only_what_it_has_read() {
        for (active, next) in [([5, 6, 7], 7), ([5, 7, 8], 6), ([6, 7, 8], 5)] {
            let mut group = Passing { read_until: 12, next: 5 };
            (10..).zip(active).for_each(|(standby, active)| group.on_restored(standby, Some(active)));
            assert_eq!(group.next, next, "{active:?}");
        }
    }

    #[test]
    fn a_removal_takes_exactly_its_offsets() {
        for removed in [0..0, 0..64, 3..5, 60..130, 128..500] {
            let mut set = OffsetSet::default();
            (0..200).for_each(|offset| set.insert(offset));
            set.remove(removed.clone());
            assert!((0..200).all(|offset| set.contains(offset) != removed.contains(&offset)), "{removed:?}");
            assert_eq!(set.first(), (0..200).find(|offset| !removed.contains(offset)));
        }
    }
}

//! Compacted topics: each side may have removed other records, but both must have the last value of each key.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use bytes::Bytes;
use strait_replicator_core::copy::Identity;
use strait_wire::batch::{BatchError, ClosedBatch, Decompressor, RecordView};

use super::buckets::At;
use super::difference::{Difference, DifferenceKind};
use super::side::{Times, open, time_of};
use super::tally::Tally;
use super::unmatched::Known;

/// Keys of one side in memory: about 6 MB.
const MOST_KEYS: usize = 100_000;

/// The last header of the records that the audit writes to the target. It is not compared.
pub const REPAIR_HEADER: &str = "strait.repair";

/// Some of the keys. A partition with too many is read several times, each time for others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeySlice {
    /// From 0.
    pub index: u64,
    /// How many there are.
    pub of: u64,
}

impl KeySlice {
    pub const ALL: Self = Self { index: 0, of: 1 };

    fn has(self, key: u64) -> bool {
        key % self.of.max(1) == self.index
    }
}

/// The last record of a key.
#[derive(Clone, Copy, Debug)]
struct Last {
    offset: i64,
    time: i64,
    value: u64,
    producer_id: i64,
    /// It has no value, so that compaction removes the key.
    is_removal: bool,
    /// It has the [`REPAIR_HEADER`].
    is_repair: bool,
}

/// The last records of keys at one side.
#[derive(Debug)]
pub struct LastValues {
    slice: KeySlice,
    times: Times,
    keys: HashMap<u64, Last>,
    /// The keys of the records that are not compared, because they came from the other side.
    returned: HashSet<u64>,
    decompressor: Decompressor,
}

/// Which keys of a compacted partition both sides must have.
#[derive(Clone, Debug)]
pub struct Compacted {
    /// Below these offsets of source and target everything is copied. Keys with a later record are not compared.
    pub ends: (i64, i64),
    /// A key whose last record is below these offsets of source and target may be absent from the other side for a reason that
    /// cannot be checked: the offset map does not reach the record, or retention has deleted that part of the other log.
    pub begins: (i64, i64),
    /// Below these offsets of source and target, the settings of the topics or of the flow explain why the other side lacks a key.
    pub expected_from: (i64, i64),
    /// The producer ids under which the flow writes to the target; `None` if it writes without one.
    pub own_producers: Option<BTreeSet<i64>>,
}

impl Compacted {
    /// Whether the flow wrote a record of the target, in a topic that applications also write to; `None` if nothing tells.
    fn is_copy(&self, record: &Last) -> Option<bool> {
        match &self.own_producers {
            Some(own) => Some(own.contains(&record.producer_id)),
            None => (record.producer_id >= 0).then_some(false),
        }
    }
}

impl LastValues {
    /// `has_append_times` as in `Rules`; `ignores_times` where the target stamps its own.
    pub fn new(slice: KeySlice, ignores_times: bool, has_append_times: bool) -> Self {
        let times = Times { are_ignored: ignores_times, are_of_append: has_append_times };
        Self {
            slice,
            times,
            keys: HashMap::new(),
            returned: HashSet::new(),
            decompressor: Decompressor::default(),
        }
    }

    /// Adds the next batch of the log, and returns false if there are too many keys. A broker returns whole batches, so the first
    /// one may have records below `log_start`, which are deleted and do not count.
    pub fn add(&mut self, batch: &ClosedBatch, log_start: i64) -> Result<bool, BatchError> {
        let header = *batch.header();
        let opened: Bytes = open(&mut self.decompressor, batch)?;
        let mut rest: &[u8] = &opened;
        for index in 0..header.records_count {
            let (view, behind) = RecordView::read(&header, index, rest)?;
            rest = behind;
            let time = time_of(&header, &view, self.times);
            let (key, last) = last_of(&view, Identity::published_id(header.producer_id), time, self.times)
                .ok_or(BatchError::InvalidRecord {
                    base_offset: header.base_offset,
                    index,
                    what: "key, value or headers",
                })?;
            if self.slice.has(key) && last.offset >= log_start {
                self.keys.insert(key, last);
            }
        }
        Ok(self.keys.len() <= MOST_KEYS)
    }

    /// Takes in the source's records that came from the target. The flow may have copied them to a cluster that has replaced that one, so
    /// their keys are no proof of a missed tombstone.
    pub fn note_returned(&mut self, returned: Self) {
        self.returned.extend(returned.keys.into_keys());
    }

    /// Adds the keys that differ at the target to a tally. Returns the number of keys that only one side has, and of which it
    /// cannot be decided whether the other side should have them.
    pub fn compare(&self, target: &Self, compacted: &Compacted, known: &Known, tally: &mut Tally) -> u64 {
        let (mut found, mut undecided) = (Vec::new(), 0);
        for (key, ours) in &self.keys {
            let theirs = target.keys.get(key);
            // A repair is no copy, so it lies beyond the position until the next one. It must not have overtaken a new value of its key.
            let is_repaired = theirs.is_some_and(|theirs| theirs.is_repair);
            if ours.offset >= compacted.ends.0 {
                undecided += u64::from(is_repaired && !ours.is_removal);
                continue;
            }
            if !is_repaired && theirs.is_some_and(|theirs| theirs.offset >= compacted.ends.1) {
                continue;
            }
            match theirs {
                Some(theirs) if theirs.value == ours.value => {
                    tally.add(At::Both, ours.time, 1, ours.value);
                    if known.keeps_offsets && theirs.offset != ours.offset {
                        found.push((DifferenceKind::Shifted, ours.offset, theirs.offset));
                    }
                    continue;
                }
                Some(theirs) if theirs.is_removal && ours.is_removal => {}
                Some(theirs) => {
                    tally.add(At::Source, ours.time, 1, ours.value);
                    tally.add(At::Target, ours.time, 1, theirs.value);
                    found.push((DifferenceKind::Altered, ours.offset, theirs.offset));
                }
                None if ours.is_removal || ours.offset < compacted.expected_from.0 => {}
                None if known.losses.iter().any(|(first, last)| (*first..=*last).contains(&ours.offset)) => {
                    tally.known_losses += 1;
                }
                None if ours.offset < compacted.begins.0 => undecided += 1,
                None => {
                    tally.add(At::Source, ours.time, 1, ours.value);
                    found.push((DifferenceKind::Lost, ours.offset, compacted.ends.1));
                }
            }
        }
        let has_room = tally.kept_keys.len() < MOST_KEYS;
        let only_at_target = target.keys.iter().filter(|(key, theirs)| {
            !self.keys.contains_key(key)
                && !theirs.is_removal
                && (compacted.expected_from.1..compacted.ends.1).contains(&theirs.offset)
        });
        for (key, theirs) in only_at_target {
            // A key that the flow copied and that the source no longer has was deleted by a tombstone that the flow missed.
            let is_copy = if known.has_other_writers { compacted.is_copy(theirs) } else { Some(true) };
            match is_copy {
                Some(false) => tally.other_records += 1,
                Some(true) if theirs.offset >= compacted.begins.1 && !self.returned.contains(key) => {
                    tally.add(At::Target, theirs.time, 1, theirs.value);
                    found.push((DifferenceKind::Extra, compacted.ends.0, theirs.offset));
                    // Another writer's key may exist nowhere else.
                    if has_room && compacted.is_copy(theirs) == Some(true) {
                        tally.kept_keys.push(theirs.offset);
                    }
                }
                Some(true) | None => undecided += 1,
            }
        }
        found.sort_unstable_by_key(|(_, source_offset, target_offset)| (*source_offset, *target_offset));
        for (kind, source_offset, target_offset) in found {
            tally.differences.add(Difference { kind, source_offset, target_offset, records: 1 });
        }
        undecided
    }
}

fn last_of(view: &RecordView, producer_id: i64, time: i64, times: Times) -> Option<(u64, Last)> {
    let (mut hasher, mut key, mut parts, mut is_removal) = (DefaultHasher::new(), 0, 0, false);
    let mut is_repair = false;
    let is_record = view.visit(|part| {
        is_repair |= parts >= 2 && parts % 2 == 0 && part == Some(REPAIR_HEADER.as_bytes());
        if !is_repair {
            part.hash(&mut hasher);
        }
        match parts {
            0 => key = hasher.finish(),
            1 => is_removal = part.is_none(),
            _ => {}
        }
        parts += 1;
    });
    if !times.are_ignored {
        time.hash(&mut hasher);
    }
    is_record.then(|| {
        (key, Last { offset: view.offset, time, value: hasher.finish(), producer_id, is_removal, is_repair })
    })
}

#[cfg(test)]
mod tests {
    use strait_wire::batch::{BatchBuilder, Compression, Header, Stamp};

    use super::*;

    /// Records of keys, without a value where it is zero, from an offset on.
    fn last_values(slice: KeySlice, from: i64, records: &[(u8, u8)]) -> LastValues {
        let mut builder = BatchBuilder::new(Compression::Lz4, 7);
        for (key, value) in records {
            let value = (*value > 0).then(|| Bytes::from(vec![*value]));
            builder.push(7, Some(&Bytes::from(vec![*key])), value.as_ref(), &[]);
        }
        let batch = builder.finish(Stamp::NONE, from).expect("a batch");
        let mut last = LastValues::new(slice, false, false);
        assert_eq!(last.add(&batch, i64::MAX), Ok(true));
        assert!(last.keys.is_empty(), "records below the start of the log are deleted");
        assert_eq!(last.add(&batch, from), Ok(true));
        last
    }

    /// The differences with their offsets, and the number of undecided keys.
    fn compared(
        source: &[(u8, u8)],
        target: &[(u8, u8)],
        compacted: &Compacted,
        known: &Known,
    ) -> (Vec<(DifferenceKind, i64, i64)>, u64) {
        let (mut named, mut undecided) = (Vec::new(), 0);
        for index in 0..3 {
            let slice = KeySlice { index, of: 3 };
            let mut tally = Tally::default();
            let (ours, theirs) = (last_values(slice, 0, source), last_values(slice, 100, target));
            undecided += ours.compare(&theirs, compacted, known, &mut tally);
            let of_slice = tally.differences.named.iter();
            named.extend(of_slice.map(|one| (one.kind, one.source_offset, one.target_offset)));
        }
        named.sort_unstable();
        (named, undecided)
    }

    fn found(
        source: &[(u8, u8)],
        target: &[(u8, u8)],
        compacted: &Compacted,
    ) -> Vec<(DifferenceKind, i64, i64)> {
        let (named, undecided) = compared(source, target, compacted, &Known::default());
        assert_eq!(undecided, 0);
        named
    }

    fn all() -> Compacted {
        Compacted { ends: (50, 150), begins: (0, 0), expected_from: (0, 0), own_producers: None }
    }

    #[test]
    fn only_last_values_count() {
        let source = [(1, 1), (2, 1), (1, 2), (3, 1), (4, 0)];
        assert_eq!(found(&source, &[(2, 1), (1, 2), (3, 1)], &all()), []);
        assert_eq!(found(&source, &[(1, 1), (2, 1), (1, 2), (3, 1), (4, 1), (4, 0)], &all()), []);
        assert_eq!(
            found(&source, &[(2, 1), (1, 1), (5, 1)], &all()),
            [
                (DifferenceKind::Lost, 3, 150),
                (DifferenceKind::Altered, 2, 101),
                (DifferenceKind::Extra, 50, 102)
            ]
        );
    }

    #[test]
    fn old_keys_of_one_side_are_undecided_unless_a_setting_explains_them() {
        let (source, target) = ([(1, 1), (2, 1), (1, 2), (3, 1)], [(2, 1), (1, 2), (5, 1)]);
        let late = Compacted { begins: (4, 103), ..all() };
        assert_eq!(compared(&source, &target, &late, &Known::default()), (vec![], 2));
        assert_eq!(found(&source, &target, &Compacted { expected_from: (4, 103), ..late }), []);
    }

    #[test]
    fn a_deleted_key_in_a_shared_topic_is_told_from_a_key_of_an_application() {
        let known = Known { has_other_writers: true, ..Known::default() };
        let written_by = |own_producers| {
            compared(&[(1, 1)], &[(1, 1), (2, 1)], &Compacted { own_producers, ..all() }, &known)
        };
        let writer = Stamp::NONE.producer_id;
        assert_eq!(written_by(Some([writer].into())), (vec![(DifferenceKind::Extra, 50, 101)], 0));
        assert_eq!(written_by(Some([7].into())), (vec![], 0));
        assert_eq!(written_by(None), (vec![], 1));
    }

    #[test]
    fn a_key_that_the_source_has_among_returned_records_is_not_extra() {
        let (mut source, mut tally) = (last_values(KeySlice::ALL, 0, &[(1, 1)]), Tally::default());
        source.note_returned(last_values(KeySlice::ALL, 1, &[(2, 1)]));
        let target = last_values(KeySlice::ALL, 100, &[(1, 1), (2, 1), (3, 1)]);
        let undecided = source.compare(&target, &all(), &Known::default(), &mut tally);
        let extra = Vec::from_iter(tally.differences.named.iter().map(|one| one.target_offset));
        assert_eq!((extra, undecided), (vec![102], 1));
    }

    #[test]
    fn only_keys_under_the_producer_id_of_the_flow_may_be_deleted() {
        for (own, expected) in [(Stamp::NONE.producer_id, vec![101]), (7, vec![])] {
            let (compacted, mut tally) =
                (Compacted { own_producers: Some([own].into()), ..all() }, Tally::default());
            let target = last_values(KeySlice::ALL, 100, &[(1, 1), (2, 1)]);
            last_values(KeySlice::ALL, 0, &[(1, 1)]).compare(
                &target,
                &compacted,
                &Known::default(),
                &mut tally,
            );
            assert_eq!((tally.differences.records(), tally.kept_keys), (1, expected));
        }
    }

    #[test]
    fn a_repair_that_has_overtaken_a_new_value_is_a_difference() {
        // The source's last value of the key, the source offset of the position, the value of the repair, and the result.
        for (value, end, repair, differences, undecided) in
            [(1, 1, 0, 1, 0), (1, 0, 0, 0, 1), (1, 1, 1, 0, 0), (0, 1, 0, 0, 0), (0, 0, 0, 0, 0)]
        {
            let mut builder = BatchBuilder::new(Compression::None, 7);
            let header = Header { key: Bytes::from_static(REPAIR_HEADER.as_bytes()), value: None };
            let (time, repair) = if repair > 0 { (7, Some(Bytes::from(vec![repair]))) } else { (9, None) };
            builder.push(time, Some(&Bytes::from(vec![1])), repair.as_ref(), &[header]);
            let mut target = last_values(KeySlice::ALL, 100, &[(1, value)]);
            assert_eq!(target.add(&builder.finish(Stamp::NONE, 101).expect("a batch"), 0), Ok(true));
            let (compacted, mut tally) = (Compacted { ends: (end, 101), ..all() }, Tally::default());
            let source = last_values(KeySlice::ALL, 0, &[(1, value)]);
            let left = source.compare(&target, &compacted, &Known::default(), &mut tally);
            assert_eq!(
                (tally.differences.records(), left),
                (differences, undecided),
                "{value} {end} {repair:?}"
            );
        }
    }

    #[test]
    fn keys_that_are_written_meanwhile_are_left_out() {
        let early = Compacted { ends: (2, 150), ..all() };
        assert_eq!(found(&[(1, 1), (2, 1), (1, 2), (3, 3)], &[(1, 1), (2, 1)], &early), []);
        let early = Compacted { ends: (50, 101), ..all() };
        assert_eq!(found(&[(1, 1), (2, 1)], &[(2, 1), (1, 9), (8, 8)], &early), []);
    }
}

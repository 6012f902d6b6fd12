//! Finds the records that Strait must not append to a compacted partition, because it already has newer values for their keys.

use std::collections::BTreeMap;

use strait_replicator_core::matching::{Fingerprint, Likeness, Timestamps};
use strait_wire::batch::Record;

const KEY: Likeness = Likeness::Key(Timestamps::Replaced);
const WHOLE: Likeness = Likeness::Whole(Timestamps::Kept);

/// Takes in the partition's records behind its damage first, and then the records of the refill.
#[derive(Debug, Default)]
pub struct OutdatedValues {
    /// The last record of each key.
    newer: BTreeMap<Fingerprint, Fingerprint>,
    ranges: Vec<(i64, i64)>,
    was_last_outdated: bool,
}

impl OutdatedValues {
    pub fn add_newer(&mut self, record: &Record) {
        self.newer.insert(KEY.fingerprint(record), WHOLE.fingerprint(record));
    }

    pub fn add_older(&mut self, record: &Record) {
        let key = KEY.fingerprint(record);
        let newer = self.newer.get(&key).copied().filter(|_| record.key.is_some());
        // The partition has kept this very record, so the following ones are newer after all.
        if newer == Some(WHOLE.fingerprint(record)) {
            self.newer.remove(&key);
        }
        match self.ranges.last_mut() {
            _ if newer.is_none() => {}
            Some((_, last)) if self.was_last_outdated => *last = record.offset,
            _ => self.ranges.push((record.offset, record.offset)),
        }
        self.was_last_outdated = newer.is_some();
    }

    /// The first and last offset of each run of outdated records.
    pub fn ranges(&self) -> &[(i64, i64)] {
        &self.ranges
    }
}

/// The same for the unsent records of a failover. It takes them in first, so its memory does not grow with the newer ones.
#[derive(Debug, Default)]
pub struct OutdatedUnsent {
    /// The offset of each record, with its key.
    records: Vec<(i64, Option<Fingerprint>)>,
    /// Whether each of these keys has a newer value.
    keys: BTreeMap<Fingerprint, bool>,
}

impl OutdatedUnsent {
    pub fn add_unsent(&mut self, record: &Record) {
        let key = key_of(record);
        self.records.push((record.offset, key));
        self.keys.extend(key.map(|key| (key, false)));
    }

    /// Whether a newer record could make any difference.
    pub fn has_keys(&self) -> bool {
        !self.keys.is_empty()
    }

    pub fn add_newer(&mut self, record: &Record) {
        if let Some(is_outdated) = key_of(record).and_then(|key| self.keys.get_mut(&key)) {
            *is_outdated = true;
        }
    }

    /// The first and last offset of each run of outdated records.
    pub fn ranges(&self) -> Vec<(i64, i64)> {
        let is_outdated =
            |(_, key): &(i64, Option<Fingerprint>)| key.is_some_and(|key| self.keys.get(&key) == Some(&true));
        let runs = self.records.chunk_by(|one, next| is_outdated(one) == is_outdated(next));
        runs.filter_map(|run| Some((run.first().filter(|first| is_outdated(first))?.0, run.last()?.0)))
            .collect()
    }
}

fn key_of(record: &Record) -> Option<Fingerprint> {
    record.key.is_some().then(|| KEY.fingerprint(record))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each word has a key and a value.
    fn records(words: &'static str) -> impl Iterator<Item = Record> {
        words.split_whitespace().zip(0..).map(|(word, offset)| Record {
            offset,
            timestamp: 0,
            key: Some(word[..1].into()),
            value: Some(word[1..].into()),
            headers: Vec::new(),
        })
    }

    #[test]
    fn only_records_whose_keys_have_newer_values_are_left_out() {
        for (newer, older, expected) in [
            ("", "a1 b1", vec![]),
            ("a9 b9", "a1 b1 c1 a2", vec![(0, 1), (3, 3)]),
            ("a2", "a1 a2 a3", vec![(0, 1)]),
        ] {
            let mut outdated = OutdatedValues::default();
            records(newer).for_each(|record| outdated.add_newer(&record));
            records(older).for_each(|record| outdated.add_older(&record));
            assert_eq!(outdated.ranges(), expected, "{older} behind {newer}");
        }
    }

    #[test]
    fn a_replay_leaves_out_the_keys_that_were_written_since() {
        for (unsent, newer, expected) in [
            ("a1 b1", "", vec![]),
            ("a1 b1 c1 a2", "a9 b9 d9", vec![(0, 1), (3, 3)]),
            ("a1 a2", "a2", vec![(0, 1)]),
        ] {
            let mut outdated = OutdatedUnsent::default();
            records(unsent).for_each(|record| outdated.add_unsent(&record));
            records(newer).for_each(|record| outdated.add_newer(&record));
            assert_eq!(outdated.ranges(), expected, "{unsent} behind {newer}");
        }
    }
}

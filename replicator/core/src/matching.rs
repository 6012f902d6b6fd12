//! Finds the records of one log in another, where no offset map says which belong together.
//!
//! A [`Likeness`] says what makes two records the same, and a [`Window`] looks one up among the records of the other log. [`Runs`] follow
//! several of them in their order. Each caller decides for itself what a match or a miss proves.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};

use strait_wire::batch::Record;

/// The magic byte and the schema id with which the serializers of schema registries begin a key or a value.
const SCHEMA_PREFIX_BYTES: usize = 5;

/// A hash that is equal for records that count as the same. It is never stored.
pub type Fingerprint = u64;

/// Whether the records of a copy have the timestamps of their originals.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Timestamps {
    #[default]
    Kept,
    /// For example, because the remote topic uses `LogAppendTime`.
    Replaced,
}

/// The parts in which a record and its copy agree.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Likeness {
    /// Key, value and headers, as in Strait's own copies.
    Whole(Timestamps),
    /// MSK Replicator, Redpanda Migrator and Confluent Replicator add headers, and Kafka Connect rewrites the values of some.
    KeyAndValue(Timestamps),
    /// Key, value and timestamp, after a replicator has translated the schema ids.
    ExceptSchemaIds,
    Key(Timestamps),
}

impl Likeness {
    /// Whether one record is a copy of the other.
    pub fn matches(self, one: &Record, other: &Record) -> bool {
        self.fingerprint(one) == self.fingerprint(other)
    }

    pub fn fingerprint(self, record: &Record) -> Fingerprint {
        let (mut hasher, key, value) = (DefaultHasher::new(), record.key.as_deref(), record.value.as_deref());
        let time = |timestamps| (timestamps == Timestamps::Kept).then_some(record.timestamp);
        match self {
            Self::Whole(timestamps) => {
                (key, value, time(timestamps)).hash(&mut hasher);
                record.headers.iter().for_each(|header| (&header.key, &header.value).hash(&mut hasher));
            }
            Self::KeyAndValue(timestamps) => (key, value, time(timestamps)).hash(&mut hasher),
            Self::ExceptSchemaIds => {
                (key.map(payload), value.map(payload), record.timestamp).hash(&mut hasher)
            }
            Self::Key(timestamps) => (key, time(timestamps)).hash(&mut hasher),
        }
        hasher.finish()
    }
}

fn payload(bytes: &[u8]) -> &[u8] {
    if bytes.len() > SCHEMA_PREFIX_BYTES && bytes[0] == 0 { &bytes[SCHEMA_PREFIX_BYTES..] } else { bytes }
}

/// Some records of a log, numbered from 0 in their order.
#[derive(Clone, Debug, Default)]
pub struct Window {
    records: BTreeSet<(Fingerprint, usize)>,
    end: usize,
}

impl Window {
    pub fn push(&mut self, record: Fingerprint) {
        self.records.insert((record, self.end));
        self.end += 1;
    }

    /// The number that the next record gets.
    pub fn end(&self) -> usize {
        self.end
    }

    /// The number of the first such record at or after `from`.
    pub fn find(&self, record: Fingerprint, from: usize) -> Option<usize> {
        self.records.range((record, from)..=(record, usize::MAX)).next().map(|(_, number)| *number)
    }
}

impl FromIterator<Fingerprint> for Window {
    fn from_iter<Records: IntoIterator<Item = Fingerprint>>(records: Records) -> Self {
        let records = BTreeSet::from_iter(records.into_iter().zip(0..));
        Self { end: records.len(), records }
    }
}

/// Reads one log, and finds the records of a short [`Window`] of the other log that follow each other there too.
#[derive(Clone, Debug)]
pub struct Runs {
    window: Window,
    /// How many other records may stand between two records of a run.
    most_between: usize,
    /// For each record of the window: the length of the last run that has ended with it, and the value of `read` at that time.
    ends: Vec<(usize, usize)>,
    read: usize,
}

impl Runs {
    pub fn new(window: Window, most_between: usize) -> Self {
        Self { ends: vec![(0, 0); window.end], window, most_between, read: 0 }
    }

    /// Takes in the next record. Returns its first number in the window, if it is there.
    pub fn push(&mut self, record: Fingerprint) -> Option<usize> {
        self.read += 1;
        // Going backwards keeps one record from counting twice in a run of identical ones.
        for &(_, number) in self.window.records.range((record, 0)..=(record, usize::MAX)).rev() {
            let before =
                self.ends[..number].last().filter(|(_, read)| self.read - read - 1 <= self.most_between);
            self.ends[number] = (before.map_or(0, |(length, _)| *length) + 1, self.read);
        }
        self.window.find(record, 0)
    }

    /// The length of the last run that has ended with this record of the window. It is 0 if the log has not had that record.
    pub fn length_at(&self, number: usize) -> usize {
        self.ends.get(number).map_or(0, |(length, _)| *length)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_records_are_found_in_their_order() {
        let mut window = Window::from_iter([7, 8]);
        window.push(7);
        assert_eq!([0, 1, 3].map(|from| window.find(7, from)), [Some(0), Some(2), None]);
        assert_eq!(window.end(), 3);
    }

    #[test]
    fn a_run_ends_at_too_many_other_records() {
        for (window, log, most_between, length) in [
            (&[1, 2, 3][..], &[1, 2, 3][..], 0, 3),
            (&[1, 2, 3], &[1, 9, 2, 3], 0, 2),
            (&[1, 2, 3], &[1, 9, 2, 3], 1, 3),
            (&[1, 2, 3], &[3, 2, 1], 9, 1),
            (&[1, 2, 3], &[1, 2], 0, 0),
            (&[7, 7, 7], &[7, 7], 0, 2),
        ] {
            let mut runs = Runs::new(window.iter().copied().collect(), most_between);
            log.iter().for_each(|record| _ = runs.push(*record));
            assert_eq!(runs.length_at(2), length, "{window:?} in {log:?}");
        }
    }
}

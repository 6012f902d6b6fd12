//! Finds the records of one log in another, where no offset map says which belong together.
//!
//! A [`Likeness`] says what makes two records the same, and a [`Window`] looks one up among the records of the other log. Each caller
//! decides for itself what a match or a miss proves.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};

use strait_wire::batch::Record;

/// The magic byte and the schema id with which the serializers of schema registries begin a key or a value.
const SCHEMA_PREFIX_BYTES: usize = 5;

/// A hash that is equal for records that count as the same. It is never stored.
pub type Fingerprint = u64;

/// Whether the records of a copy have the timestamps of their originals.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Timestamps {
    #[default]
    Kept,
    /// For example, because the remote topic uses `LogAppendTime`.
    Replaced,
}

/// The parts in which a record and its copy agree.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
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

    /// Removes the first such record, so that it matches only once. Returns whether there was one.
    pub fn take(&mut self, record: Fingerprint) -> bool {
        self.find(record, 0).is_some_and(|number| self.records.remove(&(record, number)))
    }

    /// Whether no record is left to be taken.
    pub fn is_empty(&self) -> bool {
        self.records.is_empty()
    }
}

impl FromIterator<Fingerprint> for Window {
    fn from_iter<Records: IntoIterator<Item = Fingerprint>>(records: Records) -> Self {
        let records = BTreeSet::from_iter(records.into_iter().zip(0..));
        Self { end: records.len(), records }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_records_are_found_in_their_order_and_taken_one_by_one() {
        let mut window = Window::from_iter([7, 8]);
        window.push(7);
        assert_eq!([0, 1, 3].map(|from| window.find(7, from)), [Some(0), Some(2), None]);
        assert_eq!([7, 7, 7, 8].map(|record| window.take(record)), [true, true, false, true]);
        assert!(window.is_empty() && window.end() == 3);
    }
}

//! Whether a few records of one partition have counterparts in another partition.

use std::collections::BTreeSet;
use std::fmt;

use strait_wire::batch::Record;

use super::fingerprint::{Timestamps, fingerprint, hash, key_and_timestamp, without_schema_ids};
use crate::mirror_maker::Fingerprint;

/// Unrelated records can agree in some of their parts by chance, but not this many different ones of a small sample.
const PARTIAL_MATCHES: usize = 8;

/// The reason why one partition may be a copy of another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Resemblance {
    Equal,
    ExceptSchemaIds,
    ExceptValues,
    ExceptTimestamps,
}

impl fmt::Display for Resemblance {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Equal => "the remote partition contains records of the source",
            Self::ExceptSchemaIds => {
                "the remote partition contains records of the source with other schema ids"
            }
            Self::ExceptValues => {
                "the remote partition contains records with the keys and timestamps of the source's"
            }
            Self::ExceptTimestamps => {
                "the remote partition contains records of the source with other timestamps"
            }
        })
    }
}

/// A few records, compared with the records of the other partition one at a time.
#[derive(Clone, Debug)]
pub struct Sample {
    timestamps: Timestamps,
    equal: BTreeSet<Fingerprint>,
    without_schema_ids: BTreeSet<Fingerprint>,
    keys_and_timestamps: BTreeSet<Fingerprint>,
    keys_and_values: BTreeSet<Fingerprint>,
    matched_keys: BTreeSet<Fingerprint>,
    matched_contents: BTreeSet<Fingerprint>,
}

impl Sample {
    /// `is_shared` says that applications write to both topics. Equal keys and values at other times are normal there.
    pub fn new(records: &[Record], timestamps: Timestamps, is_shared: bool) -> Self {
        let contents = records.iter().filter(|_| !is_shared);
        Self {
            timestamps,
            equal: records.iter().map(|record| fingerprint(record, timestamps)).collect(),
            without_schema_ids: records.iter().map(without_schema_ids).collect(),
            keys_and_timestamps: records.iter().map(key_and_timestamp).collect(),
            keys_and_values: contents.map(|record| fingerprint(record, Timestamps::Replaced)).collect(),
            matched_keys: BTreeSet::new(),
            matched_contents: BTreeSet::new(),
        }
    }

    /// Compares the next record of the other partition. Returns a resemblance as soon as one is established.
    pub fn compare(&mut self, record: &Record) -> Option<Resemblance> {
        if self.equal.contains(&fingerprint(record, self.timestamps)) {
            return Some(Resemblance::Equal);
        }
        if self.without_schema_ids.contains(&without_schema_ids(record)) {
            return Some(Resemblance::ExceptSchemaIds);
        }
        if self.keys_and_timestamps.contains(&key_and_timestamp(record)) {
            self.matched_keys.insert(hash(&record.key));
        }
        self.matched_contents.extend(self.keys_and_values.get(&fingerprint(record, Timestamps::Replaced)));
        if self.matched_keys.len() >= PARTIAL_MATCHES {
            return Some(Resemblance::ExceptValues);
        }
        (self.matched_contents.len() >= PARTIAL_MATCHES).then_some(Resemblance::ExceptTimestamps)
    }
}

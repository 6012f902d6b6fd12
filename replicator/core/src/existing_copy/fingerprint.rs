//! Hashes of the parts of a record that replicators preserve. Headers are never part of them: MSK Replicator, Redpanda
//! Migrator and Confluent Replicator add headers of their own, and Kafka Connect rewrites the values of some.

use std::hash::{DefaultHasher, Hash, Hasher};

use strait_wire::batch::Record;

use crate::mirror_maker::Fingerprint;

/// The magic byte and the schema id with which the serializers of schema registries begin a key or a value.
const SCHEMA_PREFIX_BYTES: usize = 5;

/// Whether the records of a copy have the timestamps of their originals.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Timestamps {
    #[default]
    Kept,
    /// For example, because the remote topic uses `LogAppendTime`.
    Replaced,
}

/// A hash that is equal for a record and its copy.
pub fn fingerprint(record: &Record, timestamps: Timestamps) -> Fingerprint {
    hash((&record.key, &record.value, (timestamps == Timestamps::Kept).then_some(record.timestamp)))
}

/// A hash that is also equal if a replicator translated the record's schema ids.
pub(super) fn without_schema_ids(record: &Record) -> Fingerprint {
    fn payload(bytes: &[u8]) -> &[u8] {
        if bytes.len() > SCHEMA_PREFIX_BYTES && bytes[0] == 0 { &bytes[SCHEMA_PREFIX_BYTES..] } else { bytes }
    }
    hash((record.key.as_deref().map(payload), record.value.as_deref().map(payload), record.timestamp))
}

/// A hash that is also equal if a replicator changed the record's value.
pub(super) fn key_and_timestamp(record: &Record) -> Fingerprint {
    hash((&record.key, record.timestamp))
}

pub(super) fn hash(parts: impl Hash) -> Fingerprint {
    let mut hasher = DefaultHasher::new();
    parts.hash(&mut hasher);
    hasher.finish()
}

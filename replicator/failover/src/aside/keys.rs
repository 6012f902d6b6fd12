//! Finds the keys of a compacted partition whose last value at the standby is one that was set aside, and what the active side has for them.

use std::collections::BTreeMap;

use bytes::Bytes;
use strait_replicator_core::matching::{Fingerprint, Likeness, Timestamps};
use strait_wire::batch::{Header, Record};

const VALUE: Likeness = Likeness::KeyAndValue(Timestamps::Replaced);
/// What one key takes in memory besides its own bytes and those of its value.
const BYTES_PER_KEY: usize = 200;

/// Takes in the records that are set aside, then the copies that the standby has got since, and last the active side's records.
#[derive(Debug, Default)]
pub struct AsideKeys {
    keys: BTreeMap<Bytes, Key>,
    bytes: usize,
}

#[derive(Debug)]
struct Key {
    /// The key's last record among those that are set aside.
    offset: i64,
    value: Fingerprint,
    /// Its last record at the active side so far.
    active: Option<Record>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("their keys and values take more than {} MiB", AsideKeys::MOST_BYTES >> 20)]
pub struct TooLarge;

impl AsideKeys {
    const MOST_BYTES: usize = 256 << 20;

    pub fn add_aside(&mut self, record: &Record) -> Result<(), TooLarge> {
        let Some(key) = &record.key else { return Ok(()) };
        let known = Key { offset: record.offset, value: VALUE.fingerprint(record), active: None };
        // A slice would keep its whole batch in memory.
        if self.keys.insert(Bytes::copy_from_slice(key), known).is_none() {
            self.bytes += key.len() + BYTES_PER_KEY;
        }
        self.check_size()
    }

    /// A copy that follows has already replaced the value that was set aside.
    pub fn add_copy(&mut self, record: &Record) {
        if let Some(key) = &record.key
            && self.keys.get(key).is_some_and(|known| known.offset < record.offset)
        {
            self.keys.remove(key);
        }
    }

    /// `is_to_be_copied` says that a flow is going to bring this record to the standby anyway.
    pub fn add_active(&mut self, record: &Record, is_to_be_copied: bool) -> Result<(), TooLarge> {
        let Some((key, known)) = record.key.as_ref().and_then(|key| Some((key, self.keys.get_mut(key)?)))
        else {
            return Ok(());
        };
        self.bytes -= known.active.take().as_ref().map_or(0, size_of_record);
        if is_to_be_copied {
            self.keys.remove(key);
        } else {
            self.bytes += size_of_record(known.active.insert(detached(record)));
        }
        self.check_size()
    }

    pub fn has_key_of(&self, record: &Record) -> bool {
        record.key.as_ref().is_some_and(|key| self.keys.contains_key(key))
    }

    pub fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    /// The records that give the standby the active side's values. A key that the active side lacks gets a tombstone.
    pub fn into_records(self) -> Vec<Record> {
        let records = self.keys.into_iter().filter_map(|(key, Key { value, active, .. })| {
            let tombstone =
                Record { offset: 0, timestamp: 0, key: Some(key), value: None, headers: Vec::new() };
            Some(active.unwrap_or(tombstone)).filter(|record| VALUE.fingerprint(record) != value)
        });
        records.collect()
    }

    fn check_size(&self) -> Result<(), TooLarge> {
        if self.bytes > Self::MOST_BYTES { Err(TooLarge) } else { Ok(()) }
    }
}

fn detached(record: &Record) -> Record {
    let copy = |bytes: &Option<Bytes>| bytes.as_deref().map(Bytes::copy_from_slice);
    let header =
        |header: &Header| Header { key: Bytes::copy_from_slice(&header.key), value: copy(&header.value) };
    let headers = record.headers.iter().map(header).collect();
    Record { key: copy(&record.key), value: copy(&record.value), headers, ..*record }
}

fn size_of_record(record: &Record) -> usize {
    let headers = record.headers.iter().flat_map(|header| [Some(&header.key), header.value.as_ref()]);
    headers.chain([record.key.as_ref(), record.value.as_ref()]).flatten().map(Bytes::len).sum()
}

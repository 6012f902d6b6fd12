//! Finds which records of a source topic are anywhere in its remote topic.
//!
//! MirrorMaker 1 and uReplicator choose a new partition for each record. If they are killed, some of their last batches arrive and
//! others do not, so the copy of a source partition has no single end. It has a first missing record, and ranges after that
//! record which the target already has.
//!
//! Both topics are read from the same timestamp on. Equal records have equal timestamps, so all of them are counted on both sides,
//! and the copy of one record never passes for the copy of another.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use strait_wire::batch::Record;

use crate::matching::{Fingerprint, Likeness, Timestamps};

/// After this many consecutive source records that are newer than every copy, the rest of the partition is not read.
const LOOK_AHEAD: u64 = 10_000;
/// The ranges of one partition must fit into one record of the state topic.
const MAX_RANGES: usize = 20_000;
const LIKENESS: Likeness = Likeness::KeyAndValue(Timestamps::Kept);

/// What is known about the remote topic.
#[derive(Clone, Copy, Debug, Default)]
pub struct CensusRules {
    /// All records with this timestamp or a later one are read.
    pub since: i64,
    /// The target may have deleted records with this timestamp or an earlier one.
    pub expired_until: Option<i64>,
    pub is_compacted: bool,
    /// Records from before the beginning of the copy are not wanted.
    pub skips_history: bool,
}

/// The records of a remote topic, reduced to hashes.
#[derive(Debug, Default)]
pub struct RemoteRecords {
    records: Vec<RemoteRecord>,
    newest: Option<i64>,
}

/// Of several equal records, the first has the tally for all.
#[derive(Debug)]
struct RemoteRecord {
    print: Fingerprint,
    partition: i32,
    originals: u32,
    /// A hash of the partition and the headers that all originals share. `None` if they differ.
    origin: Option<u32>,
}

impl RemoteRecords {
    pub fn push(&mut self, partition: i32, record: &Record) {
        let print = LIKENESS.fingerprint(record);
        self.records.push(RemoteRecord { print, partition, originals: 0, origin: None });
        self.newest = self.newest.max(Some(record.timestamp));
    }
}

#[derive(Debug)]
struct SourceRecord {
    offset: i64,
    key: Fingerprint,
    lookup: Lookup,
}

#[derive(Clone, Copy, Debug)]
enum Lookup {
    /// The first equal remote record, and how many equal source records came before this one.
    Equal {
        index: u32,
        rank: u32,
        has_key: bool,
    },
    Missing,
    /// Its copy was not read.
    TooOld,
    /// It is missing, but its copy may have been deleted by now.
    Expired,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Presence {
    Present,
    /// It was not found, but there is no need to copy it.
    Excused,
    Uncertain,
    Missing,
}

#[derive(Debug, Default)]
struct SourcePartition {
    records: Vec<SourceRecord>,
    newer_in_a_row: u64,
}

/// What the target has of one source partition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Coverage {
    /// The next source offset to copy.
    pub source_offset: i64,
    /// The later source offsets that must not be copied, in ascending order.
    pub present: Vec<Range<i64>>,
    /// How many records will be copied although the target may have them.
    pub repeated: u64,
    /// How many missing records are not copied because the target may have deleted their copies.
    pub presumed_expired: usize,
    /// How many records with a key are in a remote partition of another number.
    pub moved_keys: u64,
    /// The copies are in several remote partitions, so they need not have arrived in order.
    pub is_scattered: bool,
    /// The first source offset that the target has.
    pub first_present: Option<i64>,
    /// The first source offset that the target lacks, even if it precedes the copy and is left out.
    pub first_missing: Option<i64>,
}

/// Looks up the records of all source partitions among the [`RemoteRecords`].
#[derive(Debug)]
pub struct Census {
    rules: CensusRules,
    remote: RemoteRecords,
    partitions: BTreeMap<i32, SourcePartition>,
}

impl Census {
    pub fn new(mut remote: RemoteRecords, rules: CensusRules) -> Self {
        remote.records.sort_unstable_by_key(|record| (record.print, record.partition));
        Self { rules, remote, partitions: BTreeMap::new() }
    }

    /// Counts the next record of a source partition, and returns whether further ones are needed. The [`Coverage`] is about the
    /// records at or after `from`. Without that offset, the partition only explains some of the remote records.
    pub fn push(&mut self, partition: i32, record: &Record, from: Option<i64>) -> bool {
        let lookup = self.look_up(partition, record);
        if from.is_some_and(|from| record.offset < from) {
            return true;
        }
        let read = self.partitions.entry(partition).or_default();
        if from.is_some() {
            let key = Likeness::Key(Timestamps::Replaced).fingerprint(record);
            read.records.push(SourceRecord { offset: record.offset, key, lookup });
        }
        let is_newer = matches!(lookup, Lookup::Missing) && Some(record.timestamp) > self.remote.newest;
        read.newer_in_a_row = if is_newer { read.newer_in_a_row + 1 } else { 0 };
        read.newer_in_a_row < LOOK_AHEAD
    }

    fn look_up(&mut self, partition: i32, record: &Record) -> Lookup {
        if record.timestamp < self.rules.since {
            return Lookup::TooOld;
        }
        let print = LIKENESS.fingerprint(record);
        let index = self.remote.records.partition_point(|remote| remote.print < print);
        let Some(first) = self.remote.records.get_mut(index).filter(|remote| remote.print == print) else {
            let is_expired = Some(record.timestamp) <= self.rules.expired_until;
            return if is_expired { Lookup::Expired } else { Lookup::Missing };
        };
        let origin = Likeness::Whole(Timestamps::Kept).fingerprint(record) as u32 ^ partition.cast_unsigned();
        let rank = first.originals;
        first.origin = (rank == 0 || first.origin == Some(origin)).then_some(origin);
        first.originals = rank.saturating_add(1);
        Lookup::Equal { index: index as u32, rank, has_key: record.key.is_some() }
    }

    /// Whether the remote topic has records, and none of them equals a record of the source.
    pub fn is_unrelated(&self) -> bool {
        !self.remote.records.is_empty() && self.remote.records.iter().all(|record| record.originals == 0)
    }

    /// The result for a partition that was pushed with `from`. The replicator claims to have copied everything below `committed`.
    pub fn coverage(&self, partition: i32, from: i64, committed: Option<i64>) -> Coverage {
        let records = self.partitions.get(&partition).map_or(&[][..], |read| &read.records);
        let mut presences = Vec::from_iter(records.iter().map(|record| self.presence(record, committed)));
        if self.rules.is_compacted {
            excuse_replaced(records, &mut presences);
        }
        let first = |wanted| presences.iter().position(|presence| *presence == wanted);
        let (first_present, first_missing) = (first(Presence::Present), first(Presence::Missing));
        // The replicator may have begun in the middle of the partition, and the target may have deleted the oldest copies.
        for (record, presence) in records.iter().zip(&mut presences).take(first_present.unwrap_or(0)) {
            let is_history = match committed {
                Some(committed) => record.offset < committed,
                None => self.rules.skips_history || matches!(record.lookup, Lookup::TooOld | Lookup::Expired),
            };
            if is_history {
                *presence = Presence::Excused;
            }
        }
        let expired = records.iter().zip(&presences).filter(|(record, presence)| {
            matches!((record.lookup, presence), (Lookup::Expired, Presence::Excused))
        });
        let mut coverage = Coverage {
            presumed_expired: expired.count(),

            source_offset: records.last().map_or(from, |last| last.offset + 1).max(committed.unwrap_or(0)),
            first_present: first_present.map(|index| records[index].offset),
            first_missing: first_missing.map(|index| records[index].offset),
            ..Coverage::default()
        };
        coverage.add_ranges(records, &presences);
        self.add_partitioning(partition, records, &mut coverage);
        coverage
    }

    fn copies(&self, index: u32) -> &[RemoteRecord] {
        let rest = &self.remote.records[index as usize..];
        match rest {
            [first, second, ..] if first.print != second.print => &rest[..1],
            _ => &rest[..rest.partition_point(|record| record.print == rest[0].print)],
        }
    }

    fn presence(&self, record: &SourceRecord, committed: Option<i64>) -> Presence {
        let in_doubt = if Some(record.offset) < committed { Presence::Excused } else { Presence::Uncertain };
        match record.lookup {
            Lookup::Missing => Presence::Missing,
            Lookup::TooOld | Lookup::Expired => in_doubt,
            Lookup::Equal { index, rank, .. } => {
                let copies = self.copies(index);
                match copies[0].origin {
                    _ if copies[0].originals as usize <= copies.len() => Presence::Present,
                    Some(_) if (rank as usize) < copies.len() => Presence::Present,
                    Some(_) => Presence::Missing,
                    None => in_doubt,
                }
            }
        }
    }

    fn add_partitioning(&self, partition: i32, records: &[SourceRecord], coverage: &mut Coverage) {
        let mut first_place = None;
        for record in records {
            if let Lookup::Equal { index, has_key, .. } = record.lookup
                && let [copy] = self.copies(index)
                && copy.originals == 1
            {
                coverage.moved_keys += u64::from(has_key && copy.partition != partition);
                coverage.is_scattered |= *first_place.get_or_insert(copy.partition) != copy.partition;
            }
        }
    }
}

/// Copying a record would replace the later value of its key, if the target has that value already.
fn excuse_replaced(records: &[SourceRecord], presences: &mut [Presence]) {
    let mut later_keys = BTreeSet::new();
    for (record, presence) in records.iter().zip(presences).rev() {
        if *presence == Presence::Present {
            later_keys.insert(record.key);
        } else if later_keys.contains(&record.key) {
            *presence = Presence::Excused;
        }
    }
}

impl Coverage {
    fn add_ranges(&mut self, records: &[SourceRecord], presences: &[Presence]) {
        let is_needed = |presence: &Presence| matches!(presence, Presence::Missing | Presence::Uncertain);
        let Some(first) = presences.iter().position(is_needed) else { return };
        self.source_offset = records[first].offset;
        let mut is_in_range = false;
        for (record, presence) in records.iter().zip(presences).skip(first) {
            if is_needed(presence) {
                self.repeated += u64::from(*presence == Presence::Uncertain);
                is_in_range = false;
            } else if let Some(last) = self.present.last_mut().filter(|_| is_in_range) {
                last.end = record.offset + 1;
            } else if self.present.len() < MAX_RANGES {
                self.present.push(record.offset..record.offset + 1);
                is_in_range = true;
            } else {
                self.repeated += 1;
            }
        }
    }

    /// Whether the compared records begin with a complete copy that reaches `offset`.
    pub fn is_complete_below(&self, offset: i64) -> bool {
        self.first_present.is_some_and(|present| {
            self.first_missing.is_none_or(|missing| missing > present && missing >= offset)
        })
    }
}

#[cfg(test)]
mod tests;

//! Compares saved records with the active partition, so that an attempt which follows a crash or an abort produces only the others.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use strait_replicator_core::matching::{Fingerprint, Likeness, Timestamps};
use strait_wire::batch::Record;

const KEY: Likeness = Likeness::Key(Timestamps::Replaced);

/// Takes in the saved records first, with the offsets that they have at the standby, and then the newer records of the active partition.
#[derive(Debug)]
pub struct Replay {
    likeness: Likeness,
    is_compacted: bool,
    offsets: BTreeSet<i64>,
    /// The offsets of equal records, in their order, until the active partition has shown each.
    absent: BTreeMap<Fingerprint, VecDeque<i64>>,
    /// For each key of a compacted topic: the active partition has a newer value than its saved records below this offset.
    outdated_below: BTreeMap<Fingerprint, i64>,
}

impl Replay {
    pub fn new(timestamps: Timestamps, is_compacted: bool) -> Self {
        let (offsets, absent, outdated_below) = Default::default();
        Self { likeness: Likeness::Whole(timestamps), is_compacted, offsets, absent, outdated_below }
    }

    /// A record can have been saved twice.
    pub fn add_saved(&mut self, record: &Record) {
        if self.offsets.insert(record.offset) {
            self.absent.entry(self.likeness.fingerprint(record)).or_default().push_back(record.offset);
            if self.is_compacted {
                self.outdated_below.insert(KEY.fingerprint(record), 0);
            }
        }
    }

    pub fn add_active(&mut self, record: &Record) {
        let replayed = self.absent.get_mut(&self.likeness.fingerprint(record)).and_then(VecDeque::pop_front);
        if let Some(offset) = replayed {
            self.offsets.remove(&offset);
        }
        if let Some(below) = self.outdated_below.get_mut(&KEY.fingerprint(record)) {
            *below = replayed.unwrap_or(i64::MAX).max(*below);
        }
    }

    /// Whether a saved record is to be produced now. That is so at most once for each.
    pub fn take(&mut self, record: &Record) -> bool {
        let is_outdated = self.outdated_below.get(&KEY.fingerprint(record)) > Some(&record.offset);
        self.offsets.remove(&record.offset) && !is_outdated
    }
}

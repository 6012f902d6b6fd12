//! Recognizes a resent batch among copies whose producers are unknown, because the daemon was lost before it stored its position.
//!
//! Two batches can have the same records, and dropping one that was never copied is worse than doubling one that was. So a batch counts
//! as copied only if exactly one place in the tail has its records with their timestamps, its producer's earlier records fit in before
//! that place, and no other batch has been recognized there.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Mutex, MutexGuard, PoisonError};

use strait_replicator_core::matching::{Fingerprint, Likeness, Timestamps};
use strait_wire::batch::{ClosedBatch, DecompressionLimit, Record, open};

/// An instance keeps 8 bytes for each record of a tail, until the next switch.
const MOST_RECORDS: usize = 4 << 20;
/// After so many failed reads, a tail no longer holds up its partition's producers.
const MOST_FAILURES: u32 = 5;
const OPEN_LIMIT: DecompressionLimit = DecompressionLimit(32 << 20);
const LIKENESS: Likeness = Likeness::Whole(Timestamps::Kept);

/// The copies beyond the stored position of one partition.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Tail {
    pub topic: String,
    pub partition: i32,
    from: i64,
    until: i64,
}

/// The records of a tail, while they are being read.
#[derive(Debug, Default)]
pub struct TailRecords(Vec<Fingerprint>);

#[derive(Debug, Default)]
struct Known {
    records: Option<Vec<Fingerprint>>,
    failures: u32,
    /// The producer id and the sequence of each batch that was recognized, by the index of its first record.
    recognized: BTreeMap<usize, (i64, i32)>,
}

/// The tails that the connections of one term have needed.
#[derive(Debug, Default)]
pub struct Tails(Mutex<(BTreeMap<Tail, Known>, usize)>);

impl Tail {
    pub(crate) fn new(topic: &str, partition: i32, offsets: Range<i64>) -> Self {
        Self { topic: topic.to_owned(), partition, from: offsets.start, until: offsets.end }
    }

    pub fn offsets(&self) -> Range<i64> {
        self.from..self.until
    }
}

impl TailRecords {
    /// Takes the next record of the partition. Returns whether the tail needs more.
    pub fn push(&mut self, tail: &Tail, record: &Record) -> bool {
        let is_inside = record.offset < tail.until;
        self.0.extend(is_inside.then(|| LIKENESS.fingerprint(record)));
        is_inside && self.0.len() <= MOST_RECORDS
    }
}

impl Tails {
    /// Each tail, and the number of records in all of them.
    fn lock(&self) -> MutexGuard<'_, (BTreeMap<Tail, Known>, usize)> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether a batch for its partition must wait until it has been read.
    pub fn is_unread(&self, tail: &Tail) -> bool {
        self.lock().0.get(tail).is_none_or(|known| known.records.is_none() && known.failures < MOST_FAILURES)
    }

    /// Returns false if there is no room for the records. No batch is recognized in this tail then.
    pub fn on_read(&self, tail: &Tail, TailRecords(records): TailRecords) -> bool {
        let (tails, total) = &mut *self.lock();
        let (known, fits) = (tails.entry(tail.clone()).or_default(), *total + records.len() <= MOST_RECORDS);
        if known.records.is_some() {
            return true;
        }
        *total += known.records.insert(if fits { records } else { Vec::new() }).len();
        fits
    }

    pub fn on_failure(&self, tail: &Tail) {
        self.lock().0.entry(tail.clone()).or_default().failures += 1;
    }

    /// Whether the tail has the copy of a batch, whose producer has `earlier` records before it there.
    pub(crate) fn has_copy(&self, tail: &Tail, batch: &ClosedBatch, earlier: usize) -> bool {
        let opened = open(batch, OPEN_LIMIT).unwrap_or_default();
        let sent = Vec::from_iter(opened.iter().map(|record| LIKENESS.fingerprint(record)));
        let (tails, _) = &mut *self.lock();
        let Some(Known { records: Some(records), recognized, .. }) =
            tails.get_mut(tail).filter(|_| !sent.is_empty())
        else {
            return false;
        };
        let mut places = records.windows(sent.len()).enumerate().filter(|(_, copies)| *copies == sent);
        let (Some((index, _)), None) = (places.next(), places.next()) else { return false };
        let name = (batch.header().producer_id, batch.header().base_sequence);
        index >= earlier && *recognized.entry(index).or_insert(name) == name
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use strait_wire::batch::{BatchBuilder, Compression, Stamp};

    use super::*;

    /// One record for each letter. A capital one has the same value, and a later timestamp.
    fn batch(producer_id: i64, letters: &str) -> ClosedBatch {
        let mut builder = BatchBuilder::new(Compression::Lz4, 0);
        for letter in letters.bytes() {
            let value = Bytes::from(vec![letter.to_ascii_lowercase()]);
            builder.push(letter.is_ascii_uppercase().into(), None, Some(&value), &[]);
        }
        builder.finish(Stamp { producer_id, ..Stamp::NONE }, 0).expect("a batch")
    }

    /// The partition continues behind the tail with `z`.
    fn read(letters: &str) -> (Tails, Tail) {
        let (tails, tail) = (Tails::default(), Tail::new("orders", 0, 0..letters.len() as i64));
        let mut records = TailRecords::default();
        for record in open(&batch(-1, &format!("{letters}z")), OPEN_LIMIT).expect("records") {
            records.push(&tail, &record);
        }
        assert!(tails.is_unread(&tail) && tails.on_read(&tail, records) && !tails.is_unread(&tail));
        (tails, tail)
    }

    #[test]
    fn a_batch_is_recognized_only_where_nothing_speaks_against_it() {
        // The tail, the batch, and the earlier records of its producer.
        for (copies, sent, earlier, is_copied) in [
            ("abcd", "bc", 0, true),
            ("abcd", "bc", 1, true),
            ("abcd", "bc", 2, false),
            ("abcd", "bC", 0, false),
            ("abcd", "bd", 0, false),
            ("abcd", "de", 0, false),
            ("abcd", "z", 0, false),
            ("abab", "ab", 2, false),
            ("", "a", 0, false),
        ] {
            let (tails, tail) = read(copies);
            assert_eq!(tails.has_copy(&tail, &batch(7, sent), earlier), is_copied, "{sent} in {copies}");
        }
    }

    #[test]
    fn one_copy_stands_for_one_batch() {
        let (tails, tail) = read("abc");
        assert_eq!([7, 8, 7].map(|id| tails.has_copy(&tail, &batch(id, "b"), 0)), [true, false, true]);
    }

    #[test]
    fn a_tail_that_cannot_be_read_is_given_up() {
        let (tails, tail) = (Tails::default(), Tail::new("orders", 0, 0..1));
        (1..MOST_FAILURES).for_each(|_| tails.on_failure(&tail));
        assert!(tails.is_unread(&tail));
        tails.on_failure(&tail);
        assert!(!tails.is_unread(&tail) && !tails.has_copy(&tail, &batch(7, "a"), 0));
    }
}

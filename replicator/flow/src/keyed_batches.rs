//! Records of internal topics, in batches that their brokers take.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use strait_wire::batch::{BatchBuilder, BatchError, ClosedBatch, Compression, Stamp};
use strait_wire::error_code::ErrorCode;

/// Records of one batch.
const BATCH_RECORDS: usize = 2_000;
/// Keys and values of one batch, well below what a broker takes by default; one larger record goes alone.
const BATCH_BYTES: usize = 256 << 10;

/// Key and value; no value removes what the key names.
pub(crate) type KeyedRecord = (Bytes, Option<Bytes>);

/// Bytes that a batch to one topic may hold: less as soon as a broker refuses so much.
#[derive(Clone, Debug)]
pub(crate) struct BatchLimit(Arc<AtomicUsize>);

impl Default for BatchLimit {
    fn default() -> Self {
        Self(Arc::new(AtomicUsize::new(BATCH_BYTES)))
    }
}

impl BatchLimit {
    /// The records of the next batch, one at least, and those behind it; nothing where there are none.
    pub(crate) fn next<'a>(
        &self,
        records: &'a [KeyedRecord],
    ) -> Option<(&'a [KeyedRecord], &'a [KeyedRecord])> {
        let (limit, mut bytes) = (self.0.load(Ordering::Relaxed), 0);
        let fits = |record: &&KeyedRecord| {
            bytes += size(record);
            bytes <= limit
        };
        let count = records.iter().take(BATCH_RECORDS).take_while(fits).count().max(1);
        records.split_at_checked(count)
    }

    /// Takes note that a broker refused a batch for its size. False where it was a single record, which can't be split.
    pub(crate) fn lower(&self, refused: &[KeyedRecord]) -> bool {
        let bytes: usize = refused.iter().map(size).sum();
        if refused.len() > 1 {
            self.0.fetch_min(bytes / 2, Ordering::Relaxed);
        }
        refused.len() > 1
    }
}

/// Whether a broker refuses a batch since it is too large.
pub(crate) fn is_too_large(code: ErrorCode) -> bool {
    [ErrorCode::MESSAGE_TOO_LARGE, ErrorCode::RECORD_LIST_TOO_LARGE].contains(&code)
}

/// A batch without a producer, stamped with `now_ms`.
pub(crate) fn batch_of(records: &[KeyedRecord], now_ms: i64) -> Result<ClosedBatch, BatchError> {
    let mut builder = BatchBuilder::new(Compression::None, now_ms);
    for (key, value) in records {
        builder.push(now_ms, Some(key), value.as_ref(), &[]);
    }
    builder.finish(Stamp::NONE, 0)
}

fn size((key, value): &KeyedRecord) -> usize {
    key.len() + value.as_ref().map_or(0, Bytes::len)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn records(sizes: impl IntoIterator<Item = usize>) -> Vec<KeyedRecord> {
        let record = |(number, bytes): (usize, usize)| {
            (Bytes::from(number.to_string()), Some(Bytes::from(vec![0; bytes])))
        };
        sizes.into_iter().enumerate().map(record).collect()
    }

    fn batches<'a>(limit: &BatchLimit, mut rest: &'a [KeyedRecord]) -> Vec<&'a [KeyedRecord]> {
        std::iter::from_fn(|| {
            let (batch, behind) = limit.next(rest)?;
            rest = behind;
            Some(batch)
        })
        .collect()
    }

    #[test]
    fn batches_are_bounded_and_hold_every_record_in_order() {
        let limit = BatchLimit::default();
        let sizes = [10, 200_000, 100_000, 1_000_000, 5, 5].into_iter().chain([0; 4_500]);
        let records = records(sizes);
        let lengths: Vec<usize> = batches(&limit, &records).iter().map(|batch| batch.len()).collect();
        assert_eq!(lengths, [2, 1, 1, 2_000, 2_000, 502]);
        assert!(batches(&limit, &records).concat() == records);
        assert_eq!(batches(&limit, &[]).len(), 0);
    }

    #[test]
    fn a_refused_batch_is_split_until_each_record_stands_alone() {
        let limit = BatchLimit::default();
        let records = records([600; 400]);
        let most = |bytes: usize| {
            batches(&limit, &records).iter().all(|batch| batch.iter().map(size).sum::<usize>() <= bytes)
        };
        assert!(limit.lower(&records) && most(130_000));
        while !most(10_000) {
            assert!(limit.lower(batches(&limit, &records)[0]));
        }
        assert!(batches(&limit, &records).concat() == records);
        assert!(!limit.lower(&records[..1]), "one record can't be split");
    }
}

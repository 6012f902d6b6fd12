//! Batches of empty records that only take offsets, and how a flow that copies the remote partition further recognizes them.

use bytes::Bytes;
use strait_wire::batch::{
    BatchBuilder, BatchError, ClosedBatch, Compression, DecompressionLimit, Header, Stamp, open,
};

use super::holes::is_hole_filler;
use crate::copy::identity::Identity;

/// The last filler of a batch has this header. That is the one that compaction would keep.
const HEADER: &str = "strait.filler";
/// A batch of fillers is no larger than this, and this much for each offset.
const MOST_BYTES: (usize, usize) = (160, 26);

/// A batch of empty records. They have an empty key, because a compacted topic refuses records without one.
pub fn filler_batch(count: i64, timestamp: i64, codec: Compression) -> Result<ClosedBatch, BatchError> {
    let (mut builder, key) = (BatchBuilder::new(codec, timestamp), Bytes::new());
    (1..count).for_each(|_| builder.push(timestamp, Some(&key), None, &[]));
    builder.push(timestamp, Some(&key), None, &[Header { key: HEADER.into(), value: None }]);
    builder.finish(Stamp::NONE, 0)
}

/// Whether a flow has to wait at this batch of its source: until a padding is deleted, or until the hole that is being filled at the end
/// of the log has its record. Opens only the batches whose header looks like that of fillers.
pub(crate) fn is_filler_batch(batch: &ClosedBatch, source_end: i64, limit: DecompressionLimit) -> bool {
    let header = batch.header();
    let offsets = usize::try_from(header.next_offset() - header.base_offset).unwrap_or(0);
    let is_last_marked = || {
        let last = open(batch, limit).ok().and_then(|records| records.into_iter().last());
        last.is_some_and(|record| {
            record.value.is_none() && record.headers.iter().any(|one| one.key == HEADER)
                || is_hole_filler(&record) && header.next_offset() >= source_end
        })
    };
    Identity::is_set_apart(header.producer_id)
        && !header.attributes.is_control()
        && (header.base_timestamp == header.max_timestamp || header.attributes.is_log_append_time())
        && batch.size() <= MOST_BYTES.0 + MOST_BYTES.1.saturating_mul(offsets)
        && is_last_marked()
}

#[cfg(test)]
mod tests {
    use strait_wire::batch::{Entry, closed_batches};
    use strait_wire::record_data::RecordData;

    use super::*;

    fn is_filler_of_flow(batch: &ClosedBatch, source_end: i64) -> bool {
        let Identity { producer_id, producer_epoch } =
            Identity { producer_id: 3, producer_epoch: 0 }.set_apart("west");
        let stamped =
            batch.restamp(Stamp { producer_id, producer_epoch, base_sequence: 0, transactional: false });
        let Some(Ok(Entry::Closed(batch))) = closed_batches(RecordData::from(stamped).into_bytes()).next()
        else {
            panic!("no batch")
        };
        is_filler_batch(&batch, source_end, DecompressionLimit(16 << 20))
    }

    #[test]
    fn fillers_are_told_from_copied_records_that_are_empty_too() {
        for (count, codec) in [(1, Compression::None), (1, Compression::Zstd), (100_000, Compression::None)] {
            assert!(
                is_filler_of_flow(&filler_batch(count, 5, codec).expect("a batch"), i64::MAX),
                "{count} {codec:?}"
            );
        }
        let mut copied = BatchBuilder::new(Compression::None, 5);
        copied.push(5, Some(&Bytes::new()), None, &[]);
        assert!(!is_filler_of_flow(&copied.finish(Stamp::NONE, 0).expect("a batch"), 1));
    }

    #[test]
    fn the_fillers_of_a_hole_are_awaited_only_at_the_end_of_the_log() {
        for count in [1, 20_000] {
            let batch =
                crate::copy::filled_batch(&[], 0..count, 5, Compression::None.into()).expect("a batch");
            assert_eq!([count, count + 1].map(|end| is_filler_of_flow(&batch, end)), [true, false]);
        }
    }
}

//! What a position remembers of the last record before it, at the source and at the target. Offsets and leader epochs repeat after a
//! restore from a backup, so only a log's content shows that it still leads up to the position.

use strait_wire::batch::{BatchHeader, ClosedBatch, DecompressionLimit, Record, crc32c, open};

/// The source's last batch before a position, whether it was copied or passed over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fingerprint {
    pub(crate) first_offset: i64,
    pub(crate) last_offset: i64,
    pub(crate) crc: u32,
    /// `None` if the log cleaner had rewritten the batch, which each replica does at its own time.
    pub(crate) max_timestamp: Option<i64>,
    /// The offset and the hash of its last record, if the batch was opened. These survive the log cleaner, and services that put
    /// records into new batches.
    pub(crate) record: Option<(i64, u32)>,
}

impl Fingerprint {
    pub(crate) fn of(batch: &ClosedBatch) -> Self {
        let header = batch.header();
        let is_cleaned = !batch.is_gap_free() || header.attributes.has_delete_horizon();
        Self {
            first_offset: header.base_offset,
            last_offset: header.last_offset(),
            crc: header.crc,
            max_timestamp: (!is_cleaned).then_some(header.max_timestamp),
            record: None,
        }
    }

    /// The same with the hash of the last record.
    pub(crate) fn opening(batch: &ClosedBatch, limit: DecompressionLimit) -> Self {
        let record = intact_records(batch, limit).last().map(|last| (last.offset, hash(last)));
        Self { record, ..Self::of(batch) }
    }

    pub(crate) fn is_of(self, batch: &ClosedBatch) -> bool {
        (self.first_offset, self.crc) == (batch.header().base_offset, batch.header().crc)
    }

    /// Whether a batch of the source has other records at these offsets. Records that are gone or damaged refute nothing.
    pub(crate) fn is_refuted_by(
        self,
        batch: &ClosedBatch,
        is_compacted: bool,
        limit: DecompressionLimit,
    ) -> bool {
        if self.is_of(batch) {
            return false;
        }
        let (found, mut records) = (Self::of(batch), intact_records(batch, limit));
        records.retain(|record| (self.first_offset..=self.last_offset).contains(&record.offset));
        if let Some((offset, known)) = self.record
            && let Some(record) = records.iter().find(|record| record.offset == offset)
        {
            return hash(record) != known;
        }
        let has_same_offsets =
            (found.first_offset, found.last_offset) == (self.first_offset, self.last_offset);
        let must_have_same_crc = has_same_offsets && !is_compacted && found.max_timestamp.is_some();
        let is_other = |record: &Record| {
            self.max_timestamp.is_some_and(|newest| must_have_same_crc || record.timestamp > newest)
        };
        records.iter().any(is_other)
    }
}

/// The records of a batch, or none if it is damaged.
pub(crate) fn intact_records(batch: &ClosedBatch, limit: DecompressionLimit) -> Vec<Record> {
    batch.verify_crc().ok().and_then(|()| open(batch, limit).ok()).unwrap_or_default()
}

/// It is stored, so it must never change.
fn hash(record: &Record) -> u32 {
    let headers = record.headers.iter().flat_map(|header| [Some(&header.key), header.value.as_ref()]);
    let parts = [record.key.as_ref(), record.value.as_ref()].into_iter().chain(headers);
    let sums = parts.flat_map(|part| part.map_or(u32::MAX, |bytes| crc32c(bytes)).to_be_bytes());
    crc32c(&Vec::from_iter(sums.chain(record.timestamp.to_be_bytes())))
}

/// The target's last record before a position. A broker may recompress a copy or replace its timestamp, but only the flow has its producer id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TargetFingerprint {
    pub(crate) offset: i64,
    /// `None` for a transaction marker.
    pub(crate) producer_id: Option<i64>,
}

impl TargetFingerprint {
    /// `None` unless the batch has that offset.
    pub(crate) fn at(offset: i64, header: &BatchHeader) -> Option<Self> {
        let producer_id = (!header.attributes.is_control()).then_some(header.producer_id);
        (header.base_offset..header.next_offset()).contains(&offset).then_some(Self { offset, producer_id })
    }
}

#[cfg(test)]
mod tests {
    use strait_wire::batch::{BatchBuilder, Compression, Stamp};

    use super::*;

    const LIMIT: DecompressionLimit = DecompressionLimit(1 << 20);

    fn batch(base: i64, timestamps: &[i64], value: &'static str) -> ClosedBatch {
        let mut builder = BatchBuilder::new(Compression::Lz4, timestamps[0]);
        timestamps.iter().for_each(|timestamp| builder.push(*timestamp, None, Some(&value.into()), &[]));
        builder.finish(Stamp::NONE, base).expect("a small batch")
    }

    fn cleaned(batch: &ClosedBatch, kept: std::ops::Range<usize>, horizon: Option<i64>) -> ClosedBatch {
        batch.retain(&intact_records(batch, LIMIT)[kept], horizon).expect("smaller")
    }

    #[test]
    fn only_other_records_refute_a_fingerprint() {
        let known = batch(10, &[1, 3, 3], "old");
        // Whether the batch refutes the header alone, and the hash of the record.
        for (case, found, expected) in [
            ("untouched", known.clone(), [false, false]),
            ("the first record is cleaned", cleaned(&known, 1..3, None), [false, false]),
            ("the last record is cleaned", cleaned(&known, 0..2, None), [false, false]),
            ("all are cleaned", cleaned(&known, 0..0, None), [false, false]),
            ("a delete horizon", cleaned(&known, 0..3, Some(99)), [false, false]),
            ("in a larger batch", batch(9, &[0, 1, 3, 3, 4], "old"), [false, false]),
            ("in a smaller batch", batch(12, &[3], "old"), [false, false]),
            ("removed", batch(13, &[9], "new"), [false, false]),
            ("other values at the same times", batch(10, &[1, 3, 3], "new"), [true, true]),
            ("the same values at later times", batch(11, &[7, 7, 7], "old"), [true, true]),
            ("the same times in another batch", batch(11, &[3, 3, 3], "new"), [false, true]),
            ("the same times, cleaned", cleaned(&batch(10, &[1, 3, 3], "new"), 2..3, None), [false, true]),
        ] {
            let fingerprints = [Fingerprint::of(&known), Fingerprint::opening(&known, LIMIT)];
            assert_eq!(fingerprints.map(|one| one.is_refuted_by(&found, false, LIMIT)), expected, "{case}");
        }
    }

    #[test]
    fn another_replica_may_not_have_cleaned_the_batch_yet() {
        let whole = batch(10, &[1, 2, 3], "old");
        assert!(!Fingerprint::of(&cleaned(&whole, 0..1, None)).is_refuted_by(&whole, true, LIMIT));
    }

    #[test]
    fn the_hash_of_a_record_is_the_same_in_every_release() {
        assert_eq!(Fingerprint::opening(&batch(10, &[1], "old"), LIMIT).record, Some((10, 0x0074_cbc4)));
    }
}

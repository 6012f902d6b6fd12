//! The holes that compaction left are filled with copies of the next record. A consumer that reads before the target's log cleaner has
//! removed them sees a valid record several times, and builds the right table.

use strait_wire::batch::{BatchBuilder, BatchError, Compression, Record, Stamp, open};

use super::super::{Outgoing, PartitionReplicator, RequestRoom, data_of};
use super::gaps::without_trailing_hole;
use super::padding::MOST_BATCH_RECORDS;
use crate::copy::identity::Identities;
use crate::copy::pieces;
use crate::copy::state::PartitionState;
use crate::rewrite::Prepared;

/// The size of a batch with copies before it is compressed. It bounds the time of one step, here and at the broker.
const MOST_UNCOMPRESSED_BYTES: usize = 8 << 20;

impl PartitionReplicator {
    /// Notes the last hole before or inside a batch, from an offset on. Returns whether there is one.
    pub(in crate::copy::partition) fn note_holes(&mut self, item: &Prepared, from: i64) -> bool {
        let Some(hole) = item.runs().last().map(|run| run.source_base - 1).filter(|hole| *hole >= from)
        else {
            return false;
        };
        self.change_alignment(|alignment| alignment.last_copy = alignment.last_copy.max(Some(hole)));
        true
    }

    /// Sends the batch at the front of the queue, with a copy in each hole before or inside it.
    pub(in crate::copy::partition) fn send_aligned(
        &mut self,
        identities: &Identities,
        room: RequestRoom,
    ) -> Option<Outgoing> {
        let item = without_trailing_hole(self.pop_combined(room)?);
        let first_record = item.source_base;
        let item = match self.with_copies(item, room.bytes) {
            Ok(item) => item,
            Err(error) => {
                self.stop(PartitionState::Poisoned { detail: error.to_string() });
                return None;
            }
        };
        let stamp = self.stamp(&item, item.records(), identities);
        let outgoing = self.send(data_of(&item)?, &item, stamp);
        // If the target refuses a copy, it refuses the record itself.
        self.in_flight.back_mut()?.source_base = first_record;
        Some(outgoing)
    }

    /// The first batch of consecutive offsets that `item` gives. The rest of it goes back to the queue.
    fn with_copies(&mut self, item: Prepared, room: usize) -> Result<Prepared, BatchError> {
        let (begin, limit) = (self.sent_end(), self.settings.decompression_limit);
        let Some(batch) = data_of(&item).filter(|_| begin + item.records() < item.source_next) else {
            return Ok(item);
        };
        let offsets = item.runs().into_iter().flat_map(|run| run.source_base..run.source_base + run.count);
        let records: Vec<Record> = open(batch, limit)?
            .into_iter()
            .zip(offsets)
            .map(|(record, offset)| Record { offset, ..record })
            .collect();
        let codec = self.same.as_ref().map_or(Compression::None, |same| same.rules.codec);
        let cut = self.cuts.range(begin + 1..).next().copied().unwrap_or(i64::MAX);
        let mut end = item.source_next.min(begin + MOST_BATCH_RECORDS).min(cut);
        let batch = loop {
            let batch = repeated(&records, begin..end, codec).finish(Stamp::NONE, begin)?;
            end = batch.header().next_offset();
            if batch.size() <= room.min(self.rules.coalesce.max_batch_bytes) || end - begin == 1 {
                break batch;
            }
            end = begin + (end - begin) / 2;
        };
        let filled =
            Prepared { origin: item.origin, leader_epoch: item.leader_epoch, ..Prepared::closed(batch, end) };
        if end < item.source_next {
            let has_sent_record = end > item.source_base;
            self.push_front(if has_sent_record { pieces::from_offset(item, end, limit)? } else { item });
        }
        Ok(filled)
    }
}

/// For each of `offsets`, the first record that is not below it. It may end early, but has at least one.
fn repeated(records: &[Record], offsets: std::ops::Range<i64>, codec: Compression) -> BatchBuilder {
    let mut builder = BatchBuilder::new(codec, records.first().map_or(-1, |record| record.timestamp));
    let mut records = records.iter().peekable();
    for offset in offsets {
        while records.next_if(|record| record.offset < offset).is_some() {}
        let Some(record) = records.peek().filter(|_| builder.size_estimate() < MOST_UNCOMPRESSED_BYTES)
        else {
            break;
        };
        builder.push(record.timestamp, record.key.as_ref(), record.value.as_ref(), &record.headers);
    }
    builder
}

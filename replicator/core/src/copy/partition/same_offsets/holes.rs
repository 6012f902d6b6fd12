//! The holes that compaction left are filled with copies of the next record. A consumer that reads before the target's log cleaner has
//! removed them sees a valid record several times, and builds the right table.

use strait_wire::batch::{BatchBuilder, BatchError, Compression, Record, Stamp, open};

use super::gaps::without_trailing_hole;
use super::{MOST_BATCH_RECORDS, SameOffsets};
use crate::copy::identity::Identities;
use crate::copy::partition::in_flight::Sent;
use crate::copy::partition::outcome::Outgoing;
use crate::copy::partition::rules::Rules;
use crate::copy::partition::window::{RequestRoom, Window};
use crate::copy::pieces;
use crate::copy::position::Position;
use crate::rewrite::{Codec, Prepared};

/// The size of a batch with copies before it is compressed. It bounds the time of one step, here and at the broker.
const MOST_UNCOMPRESSED_BYTES: usize = 8 << 20;

impl SameOffsets {
    /// Sends the batch at the front of the queue, with a copy in each hole before or inside it.
    pub(in crate::copy::partition) fn send(
        &self,
        window: &mut Window,
        position: &Position,
        rules: &Rules,
        identities: &Identities,
        room: RequestRoom,
    ) -> Result<Option<Outgoing>, BatchError> {
        let Some(item) = window.queue.pop_combined(room, i64::MAX, rules).map(without_trailing_hole) else {
            return Ok(None);
        };
        let first_record = item.source_base;
        let item = self.with_copies(item, window, position, rules, room.bytes)?;
        Ok(item.batch().map(|batch| {
            // If the target refuses a copy, it refuses the record itself.
            let sent = Sent { source_base: first_record, ..Sent::of(&item, batch) };
            let stamp = window.sequences.stamp(&sent, position, identities);
            window.send(batch, sent, stamp)
        }))
    }

    /// The first batch of consecutive offsets that `item` gives. The rest of it goes back to the queue.
    fn with_copies(
        &self,
        item: Prepared,
        window: &mut Window,
        position: &Position,
        rules: &Rules,
        room: usize,
    ) -> Result<Prepared, BatchError> {
        let (begin, limit) = (window.sent_end(position), rules.settings.decompression_limit);
        let Some(batch) = item.batch().filter(|_| begin + item.records() < item.source_next) else {
            return Ok(item);
        };
        let offsets = item.runs().into_iter().flat_map(|run| run.source_base..run.source_base + run.count);
        let records: Vec<Record> = open(batch, limit)?
            .into_iter()
            .zip(offsets)
            .map(|(record, offset)| Record { offset, ..record })
            .collect();
        // The real records stay in this batch after cleaning, so a consumer that can read the source must be able to read it.
        let codec = item.codec().unwrap_or(Compression::None.into());
        let most_bytes = room.min(rules.write.coalesce.max_batch_bytes);
        let most_uncompressed = match codec.compression {
            Compression::None => MOST_UNCOMPRESSED_BYTES.min(most_bytes),
            _ => MOST_UNCOMPRESSED_BYTES,
        };
        let mut end = item.source_next.min(begin + MOST_BATCH_RECORDS).min(rules.next_cut(begin));
        let batch = loop {
            let batch =
                repeated(&records, begin..end, codec, most_uncompressed).finish(Stamp::NONE, begin)?;
            end = batch.header().next_offset();
            if batch.size() <= most_bytes || end - begin == 1 {
                break batch;
            }
            end = begin + (end - begin) / 2;
        };
        let filled =
            Prepared { origin: item.origin, leader_epoch: item.leader_epoch, ..Prepared::closed(batch, end) };
        if end < item.source_next {
            let has_sent_record = end > item.source_base;
            window.queue.push_front(if has_sent_record {
                pieces::from_offset(item, end, limit)?
            } else {
                item
            });
        }
        Ok(filled)
    }
}

/// For each of `offsets`, the first record that is not below it. It may end early, but has at least one.
fn repeated(
    records: &[Record],
    offsets: std::ops::Range<i64>,
    codec: Codec,
    most_bytes: usize,
) -> BatchBuilder {
    let mut builder =
        BatchBuilder::new(codec.compression, records.first().map_or(-1, |record| record.timestamp))
            .at_level(codec.level);
    let mut records = records.iter().peekable();
    for offset in offsets.clone() {
        while records.next_if(|record| record.offset < offset).is_some() {}
        let has_room = offset == offsets.start || builder.size_estimate() < most_bytes;
        let Some(record) = records.peek().filter(|_| has_room) else { break };
        builder.push(record.timestamp, record.key.as_ref(), record.value.as_ref(), &record.headers);
    }
    builder
}

//! The holes that compaction left are filled with tombstones under a key of Strait's own. They have the same size before every record,
//! change no key of an application, and supersede each other, so the target's log cleaner removes all but the last one.
//!
//! The cleaner would keep that one for `delete.retention.ms`. It therefore goes into a batch of its own, whose *delete horizon* (KIP-534)
//! says that this time is over. A broker stores the horizon unless it has to recompress the batch.

use std::ops::Range;

use bytes::Bytes;
use strait_wire::batch::{BatchBuilder, BatchError, ClosedBatch, Compression, Record, Stamp, open};

use super::gaps::without_trailing_hole;
use super::{MOST_BATCH_RECORDS, SameOffsetRules, SameOffsets, fitting};
use crate::copy::identity::Identities;
use crate::copy::partition::in_flight::Sent;
use crate::copy::partition::outcome::Outgoing;
use crate::copy::partition::rules::Rules;
use crate::copy::partition::window::{RequestRoom, Window};
use crate::copy::pieces;
use crate::copy::position::Position;
use crate::rewrite::{Codec, Prepared};

/// No text begins like this. The stores of Kafka Streams read a time from the 16th or 12th last byte of a key, and a time in the future
/// would expire their windows, so both times are far in the past.
const KEY: &[u8; 16] = b"\xc0\xc0\xc0\xc0\xc0strait.hole";
/// The size of a filler before it is compressed.
const FILLER_BYTES: i64 = 25;
/// So many fillers are no reason to compress records.
const FEW_FILLERS: i64 = 250;
/// A hole of more offsets gets batches without records. Smaller ones share a batch with their records, which saves requests.
pub const LARGE_HOLE: i64 = 10_000;
/// The same for the hole before a queued batch, which takes only one more request for all of its records.
pub const LARGE_LEADING_HOLE: i64 = 200;

pub fn is_hole_filler(record: &Record) -> bool {
    record.value.is_none() && record.key.as_deref() == Some(KEY)
}

/// A batch with `records` at their offsets, and a filler at each other one of `offsets`. A filler has the timestamp of the next record,
/// or `timestamp` if none follows.
pub fn filled_batch(
    records: &[Record],
    offsets: Range<i64>,
    timestamp: i64,
    codec: Codec,
) -> Result<ClosedBatch, BatchError> {
    let (key, mut records) = (Bytes::from_static(KEY), records.iter().peekable());
    let base_timestamp = records.peek().map_or(timestamp, |next| next.timestamp);
    let is_single_filler =
        offsets.end == offsets.start + 1 && records.peek().is_none_or(|next| next.offset >= offsets.end);
    let mut builder = BatchBuilder::new(codec.compression, base_timestamp).at_level(codec.level);
    for offset in offsets {
        match records.next_if(|record| record.offset == offset) {
            Some(record) => {
                builder.push(record.timestamp, record.key.as_ref(), record.value.as_ref(), &record.headers)
            }
            None => {
                builder.push(records.peek().map_or(timestamp, |next| next.timestamp), Some(&key), None, &[])
            }
        }
    }
    let batch = builder.finish(Stamp::NONE, 0)?;
    if !is_single_filler {
        return Ok(batch);
    }
    let filler =
        Record { offset: 0, timestamp: base_timestamp, key: Some(key), value: None, headers: Vec::new() };
    batch.retain(&[filler], Some(base_timestamp))
}

impl SameOffsetRules {
    /// The codec for so many fillers among records that take `record_bytes` in the codec `own`. The records stay in this batch after
    /// cleaning, so they keep their codec. Only uncompressed ones that the fillers outweigh get gzip, which every client reads.
    pub fn codec_among(&self, own: Compression, record_bytes: i64, fillers: i64) -> Compression {
        self.required_codec.unwrap_or(match own {
            _ if record_bytes == 0 && fillers > LARGE_LEADING_HOLE => Compression::Zstd,
            Compression::None if fillers > (record_bytes / FILLER_BYTES).max(FEW_FILLERS) => {
                Compression::Gzip
            }
            _ => own,
        })
    }
}

impl SameOffsets {
    /// Sends the batch at the front of the queue, or as much of it as fits with a filler in each hole before or inside it.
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
        let Some(batch) = item.batch() else { return Ok(None) };
        let begin = window.sent_end(position);
        if begin + item.records() >= item.source_next {
            let sent = Sent::of(&item, batch);
            let stamp = window.sequences.stamp(&sent, position, identities);
            return Ok(Some(window.send(batch, sent, stamp)));
        }
        let batch =
            self.first_filled_batch(&item, batch, begin..last_filler(&item, window), rules, room.bytes)?;
        let end = begin + batch.header().next_offset();
        let (origin, leader_epoch) = (item.origin, item.leader_epoch);
        let filled =
            Prepared { source_base: begin, origin, leader_epoch, ..Prepared::closed(batch.clone(), end) };
        // Fillers have the timestamp of the next record, so a target that refuses it refuses that record.
        let sent = Sent { source_base: item.source_base, ..Sent::of(&filled, &batch) };
        if end < item.source_next {
            window.queue.push_front(pieces::from_offset(item, end, rules.settings.decompression_limit)?);
        }
        Ok(Some(send_fillers(window, &batch, sent, position, identities)))
    }

    /// It begins with `offsets`, and has as many of them as belong in one batch, but at least one offset.
    fn first_filled_batch(
        &self,
        item: &Prepared,
        batch: &ClosedBatch,
        offsets: Range<i64>,
        rules: &Rules,
        room: usize,
    ) -> Result<ClosedBatch, BatchError> {
        let (runs, begin) = (item.runs(), offsets.start);
        let of_records = runs.iter().flat_map(|run| run.source_base..run.source_end());
        let records = open(batch, rules.settings.decompression_limit)?.into_iter().zip(of_records);
        let records = Vec::from_iter(records.map(|(record, offset)| Record { offset, ..record }));
        let next_large_hole =
            runs.windows(2).find(|pair| pair[1].source_base - pair[0].source_end() > LARGE_HOLE);
        let end = match item.source_base - begin > LARGE_LEADING_HOLE {
            true => item.source_base,
            false => next_large_hole.map_or(i64::MAX, |pair| pair[0].source_end()),
        };
        let count = (end.min(offsets.end).min(rules.next_cut(begin)) - begin).min(MOST_BATCH_RECORDS);
        let taken = records.partition_point(|record| record.offset < begin + count) as i64;
        let own = item.codec().unwrap_or(Compression::None.into());
        let record_bytes = batch.size() as i64 * taken / item.records().max(1);
        let compression = self.rules.codec_among(own.compression, record_bytes, count - taken);
        let codec = if compression == own.compression { own } else { compression.into() };
        let most_bytes = room.min(rules.write.coalesce.max_batch_bytes);
        fitting(count, most_bytes, |count| filled_batch(&records, begin..begin + count, -1, codec))
    }
}

/// The offset of the filler that needs a batch of its own, or the item's end if a queued batch will bring a later one.
fn last_filler(item: &Prepared, window: &Window) -> i64 {
    let mut end = item.source_next;
    let has_later_hole = window.queue.items().iter().any(|later| {
        let begin = std::mem::replace(&mut end, later.source_next);
        later.batch().is_some() && begin + later.records() < later.records_end()
    });
    item.runs().last().filter(|_| !has_later_hole).map_or(item.source_next, |run| run.source_base - 1)
}

/// Unlike a source's batch, one with fillers keeps its delete horizon.
pub(super) fn send_fillers(
    window: &mut Window,
    batch: &ClosedBatch,
    sent: Sent,
    position: &Position,
    identities: &Identities,
) -> Outgoing {
    let stamp = window.sequences.stamp(&sent, position, identities);
    let stamped = batch.with_producer(stamp.producer_id, stamp.producer_epoch, stamp.base_sequence);
    Outgoing { batch: stamped, ..window.send(batch, sent, stamp) }
}

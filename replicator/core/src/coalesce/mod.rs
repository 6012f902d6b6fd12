//! Small adjacent batches become one, so that a topic of 1-record batches is not one request round per record.
//! A batch that can't be opened or would not fit stays as it is. `rewrite` leaves the compression of small
//! batches to this module, so that their records are not compressed twice. The partition's machine combines batches
//! once more if they have to wait for the target.

use strait_wire::batch::{Compression, DecompressionLimit, Record, open};

use crate::rewrite::{Encoding, LeftOut, Prepared, PreparedKind, SourceOffsets};

/// What the records of a combined batch may need after decompression. Brokers limit only the compressed size, but a consumer has to
/// decompress a whole batch, and librdkafka refuses one of more than 100 MB by default.
const MOST_COMBINED_BYTES: usize = 4 << 20;

/// When batches are put together.
#[derive(Clone, Copy, Debug)]
pub struct CoalesceRules {
    /// A batch of fewer bytes is small.
    pub small_batch_bytes: usize,
    /// Most bytes of a batch made from several, at most the target's `max.message.bytes`.
    pub max_batch_bytes: usize,
    /// What the opened records of one new batch may need. A combined batch never needs more than 4 MiB.
    pub decompression_limit: DecompressionLimit,
}

/// Puts runs of small batches together, over skipped ranges between them. Order and coverage stay.
pub fn coalesce(prepared: Vec<Prepared>, rules: &CoalesceRules) -> Vec<Prepared> {
    let mut out = Vec::with_capacity(prepared.len());
    let mut group = Group::default();
    for item in prepared {
        if let Some(size) = joins(&item, rules) {
            if group.size + size > rules.max_batch_bytes || !group.is_like(&item) {
                std::mem::take(&mut group).finish(rules, &mut out);
            }
            group.size += size;
            group.items.push(item);
        } else {
            std::mem::take(&mut group).finish(rules, &mut out);
            out.push(item);
        }
    }
    group.finish(rules, &mut out);
    out
}

/// The bytes that an item adds to a group; `None` when it must stay alone.
fn joins(item: &Prepared, rules: &CoalesceRules) -> Option<usize> {
    match &item.kind {
        PreparedKind::Data { batch, opened, .. } => {
            let is_small =
                if *opened { item.deferred.is_some() } else { batch.size() < rules.small_batch_bytes };
            is_small.then_some(batch.size())
        }
        PreparedKind::Skipped(_) => (!item.is_gap()).then_some(0),
    }
}

#[derive(Default)]
struct Group {
    items: Vec<Prepared>,
    size: usize,
}

impl Group {
    fn is_like(&self, item: &Prepared) -> bool {
        let data = self.items.iter().find(|item| item.records() > 0);
        item.records() == 0 || data.is_none_or(|data| item.may_join(data))
    }

    fn finish(self, rules: &CoalesceRules, out: &mut Vec<Prepared>) {
        let mut items = self.items.into_iter();
        while !items.as_slice().is_empty() {
            let (count, merged) = merge_leading(items.as_slice(), rules);
            let leading = items.by_ref().take(count);
            match merged {
                Some(merged) => {
                    leading.for_each(drop);
                    out.push(merged);
                }
                None => out.extend(leading.map(|item| compressed(item, rules))),
            }
        }
    }
}

/// A batch that stays alone, with the codec that it waited for.
fn compressed(item: Prepared, rules: &CoalesceRules) -> Prepared {
    if item.deferred.is_none_or(|codec| codec.compression == Compression::None) {
        return item;
    }
    let records = records_of(&item, rules.decompression_limit.0);
    records.and_then(|records| encode(&records, &item, &item, rules)).unwrap_or(item)
}

/// Makes one batch of as many leading items as can be opened together. Returns how many those are, which is at least one, and their
/// batch unless there is only one or the result is too large. Skipped ranges count only between two batches.
pub(crate) fn merge_leading(items: &[Prepared], rules: &CoalesceRules) -> (usize, Option<Prepared>) {
    let is_data = |item: &Prepared| item.records() > 0;
    let Some((first, _)) =
        items.split_first().filter(|(first, rest)| is_data(first) && rest.iter().any(is_data))
    else {
        return (1, None);
    };
    let (mut records, mut count) = (Vec::new(), 1);
    let mut budget = rules.decompression_limit.0.min(MOST_COMBINED_BYTES);
    for (index, item) in items.iter().enumerate().filter(|(_, item)| is_data(item)) {
        let Some(opened) = records_of(item, budget) else { break };
        let Some(left) = budget.checked_sub(opened.iter().map(needed_bytes).sum()) else { break };
        records.extend(opened);
        (budget, count) = (left, index + 1);
    }
    (count, (count > 1).then(|| encode(&records, first, &items[count - 1], rules)).flatten())
}

/// The records of a batch with their source offsets; `None` if it can't be opened within `limit` bytes.
fn records_of(item: &Prepared, limit: usize) -> Option<Vec<Record>> {
    let PreparedKind::Data { batch, offsets, .. } = &item.kind else { return None };
    let mut records = open(batch, DecompressionLimit(limit)).ok()?;
    records
        .iter_mut()
        .zip(source_offsets(item.source_base, offsets))
        .for_each(|(record, offset)| record.offset = offset);
    Some(records)
}

/// One batch of the records from `first` to `last`, in the codec of `first`; `None` if it is too large.
fn encode(records: &[Record], first: &Prepared, last: &Prepared, rules: &CoalesceRules) -> Option<Prepared> {
    let encoding = Encoding {
        codec: first.codec()?,
        is_small: false,
        leader_epoch: last.leader_epoch,
        max_message_bytes: rules.max_batch_bytes,
        is_limit_assumed: false,
        left_out: &LeftOut::default(),
    };
    let batch = encoding.encode(records).ok().filter(|batch| batch.size() <= rules.max_batch_bytes)?;
    let offsets = records.iter().map(|record| record.offset).collect();
    let merged = Prepared::encoded(batch, offsets, last.source_next, last.leader_epoch);
    Some(Prepared { origin: first.origin, ..merged })
}

fn source_offsets(source_base: i64, offsets: &SourceOffsets) -> Box<dyn Iterator<Item = i64> + '_> {
    match offsets {
        SourceOffsets::Contiguous => Box::new(source_base..),
        SourceOffsets::Listed(listed) => Box::new(listed.iter().copied()),
    }
}

/// What an opened record takes in memory, about.
fn needed_bytes(record: &Record) -> usize {
    let headers: usize = record
        .headers
        .iter()
        .map(|header| header.key.len() + header.value.as_ref().map_or(0, bytes::Bytes::len))
        .sum();
    let key = record.key.as_ref().map_or(0, bytes::Bytes::len);
    let value = record.value.as_ref().map_or(0, bytes::Bytes::len);
    size_of::<Record>() + key + value + headers
}

#[cfg(test)]
mod tests;

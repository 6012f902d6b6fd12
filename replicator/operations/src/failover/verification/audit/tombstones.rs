//! Makes up for missed tombstones: a key that only the copy has gets one.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use strait_failover::verification::REPAIR_HEADER;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::partition_reader::PartitionReader;
use strait_wire::batch::{ClosedBatch, DecompressionLimit, Record, Stamp, open};

use super::super::VerifyError;
use super::super::log::LogError;
use crate::failover::repair_records;

/// How often a key that is copied again at the very same moment is put right.
const MOST_CORRECTIONS: usize = 5;

/// The header tells these records from those of another writer. They have no producer id, so that the flow's sequences stay as they are.
pub(super) fn is_repair(batch: &ClosedBatch) -> bool {
    let is_marked = |records: Vec<Record>| records.iter().all(has_header);
    batch.header().producer_id < 0 && open(batch, DecompressionLimit(1 << 20)).is_ok_and(is_marked)
}

fn has_header(record: &Record) -> bool {
    record.headers.iter().any(|header| header.key == REPAIR_HEADER)
}

/// Deletes the keys whose last records are at these offsets of the target. Returns their number.
pub(super) async fn delete_keys(
    target: &PartitionReader,
    offsets: &BTreeSet<i64>,
) -> Result<usize, VerifyError> {
    let Some(&first) = offsets.first() else { return Ok(0) };
    let silent = || LogError::Silent { topic: target.topic.clone(), partition: target.partition };
    let leader = &target.leader().await.map_err(LogError::from)?.ok_or_else(silent)?;
    let (mut tombstones, mut next) = (BTreeSet::new(), first);
    let read = target.read(leader, first, |record| {
        next = record.offset + 1;
        if let Some(key) = record.key {
            match offsets.contains(&record.offset) {
                // A slice would keep its whole batch in memory.
                true => _ = tombstones.insert(Bytes::copy_from_slice(&key)),
                false => _ = tombstones.remove(&key),
            }
        }
        true
    });
    read.await.map_err(LogError::from)?;
    let timestamp = unix_ms();
    let tombstone = |key: &Bytes| Record {
        offset: 0,
        timestamp,
        key: Some(key.clone()),
        value: None,
        headers: Vec::new(),
    };
    let mut records = Vec::from_iter(tombstones.iter().map(tombstone));
    // The flow keeps copying, so a new value of a key can arrive just before its tombstone. That value is then written again.
    let mut copies = BTreeMap::<Bytes, (Record, bool)>::new();
    let mut written = Ok(());
    for _ in 0..MOST_CORRECTIONS {
        if records.is_empty() {
            break;
        }
        written = written.and(repair_records::write(target, leader, Stamp::NONE, &records).await);
        let read = target.read(leader, next, |record| {
            next = record.offset + 1;
            match record.key.clone().filter(|key| tombstones.contains(key)) {
                Some(key) if has_header(&record) => {
                    copies
                        .entry(key)
                        .and_modify(|(copy, is_replaced)| *is_replaced = copy.value != record.value);
                }
                Some(key) => _ = copies.insert(key, (record, false)),
                None => {}
            }
            true
        });
        read.await.map_err(LogError::from)?;
        records =
            copies.values().filter(|(_, is_replaced)| *is_replaced).map(|(copy, _)| copy.clone()).collect();
    }
    let (topic, partition) = (target.topic.clone(), target.partition);
    written.map(|()| tombstones.len()).map_err(|error| VerifyError::NotRepaired {
        topic,
        partition,
        reason: error.to_string(),
    })
}

//! Single records of both sides.

use strait_replicator_flow::partition_reader::{PartitionError, PartitionReader};
use strait_wire::batch::Record;

/// The configs by which a topic refuses old records. Kafka 4.0 has removed the second one.
pub(super) const AGE_LIMITS: [&str; 2] =
    ["message.timestamp.before.max.ms", "message.timestamp.difference.max.ms"];
/// Batches that are looked through for a record: markers and aborted ones have none.
const MOST_BATCHES: usize = 20;

/// The first record at an offset or after it; none at the end.
pub(super) async fn first_at(
    reader: &PartitionReader,
    offset: i64,
) -> Result<Option<Record>, PartitionError> {
    let Some(leader) = reader.leader().await? else { return Ok(None) };
    let mut from = offset;
    for _ in 0..MOST_BATCHES {
        let Some(batch) = reader.batch_at(&leader, from).await? else { return Ok(None) };
        if let Some(found) = batch.records.into_iter().find(|record| record.offset >= offset) {
            return Ok(Some(found));
        }
        from = batch.next_offset;
    }
    Ok(None)
}

/// Whether one is the copy of the other. The target may stamp its own time.
pub(super) fn are_same(one: &Record, other: &Record) -> bool {
    (&one.key, &one.value, &one.headers) == (&other.key, &other.value, &other.headers)
}

//! Single records of both sides.

use std::ops::Range;

use strait_replicator_flow::partition_reader::{PartitionError, PartitionReader};
use strait_wire::batch::Record;

/// The configs by which a topic refuses old records. Kafka 4.0 has removed the second one.
pub(super) const AGE_LIMITS: [&str; 2] =
    ["message.timestamp.before.max.ms", "message.timestamp.difference.max.ms"];
pub(super) const NO_PRODUCER_ID: i64 = -1;
/// So many offsets are read batch by batch.
const NEAR_OFFSETS: i64 = 4;

/// The first record in a range of offsets, however many batches without records come before it.
pub(super) async fn first_in(
    reader: &PartitionReader,
    offsets: Range<i64>,
) -> Result<Option<Record>, PartitionError> {
    let Some(leader) = reader.leader().await? else { return Ok(None) };
    let mut from = offsets.start;
    while from < offsets.end {
        // Mostly the record is near, and a whole fetch would be wasted.
        let batches = match from - offsets.start < NEAR_OFFSETS {
            true => Vec::from_iter(reader.batch_at(&leader, from).await?),
            false => reader.batches(&leader, from).await?,
        };
        let Some(next) = batches.last().map(|batch| batch.next_offset).filter(|next| *next > from) else {
            break;
        };
        if let Some(found) = batches
            .into_iter()
            .flat_map(|batch| batch.records)
            .find(|record| offsets.contains(&record.offset))
        {
            return Ok(Some(found));
        }
        from = next;
    }
    Ok(None)
}

//! Finds the next record behind markers and aborted batches.

use std::ops::Range;

use strait_wire::batch::Record;

use super::{PartitionError, PartitionReader};

/// So many offsets are read batch by batch.
const NEAR_OFFSETS: i64 = 4;

/// The first record in a range of offsets, however many batches without records come before it.
pub async fn first_in(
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

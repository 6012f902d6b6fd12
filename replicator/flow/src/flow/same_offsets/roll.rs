//! Makes a leader roll a partition's active segment without taking an offset.
//!
//! The log cleaner never touches the active segment, and Kafka rolls it only when a batch arrives. But it does so before it compares the
//! batch's producer epoch with the one that it knows, which is -1 for an unknown producer. A batch with a lower epoch therefore rolls a
//! segment that is due, and is always refused.

use std::time::Duration;

use strait_client::{Connection, ProduceOutcome, produce_once};
use strait_replicator_core::copy::{Identity, filler_batch};
use strait_wire::batch::{Compression, Stamp};
use strait_wire::error_code::ErrorCode;
use strait_wire::ids::Uuid;

use crate::clock::unix_ms;

const TIMEOUT: Duration = Duration::from_secs(10);

/// Returns whether the leader refused the batch for its epoch.
pub(in crate::flow) async fn roll_segment(
    connection: &Connection,
    (topic, topic_id): (&str, Uuid),
    partition: i32,
) -> bool {
    let Ok(batch) = filler_batch(1, unix_ms(), Compression::None) else { return false };
    let producer_id = Identity { producer_id: 0, producer_epoch: 0 }.for_markers().producer_id;
    let stamped =
        batch.restamp(Stamp { producer_id, producer_epoch: -2, base_sequence: 0, transactional: false });
    let outcome = produce_once(connection, topic, topic_id, partition, stamped.into(), TIMEOUT).await;
    matches!(outcome, ProduceOutcome::Refused { code: ErrorCode::INVALID_PRODUCER_EPOCH, .. })
}

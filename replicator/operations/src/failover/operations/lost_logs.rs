//! The partitions in which the absence of a record or an offset may be a loss rather than a deletion.

use std::collections::BTreeSet;

use strait_replicator_core::copy::{PartitionLedger, deletion_obstacle, is_of_lost_log};
use strait_replicator_core::topic_partition::TopicPartition;

use super::outcome::NotDone;
use super::progress::{Leg, Place, losses_in};

/// The partitions of a leg's source that have lost records, or may have.
pub(super) struct LostLogs {
    pub(super) places: BTreeSet<Place>,
    /// When the ledger got the last such loss.
    pub(super) last_at_ms: Option<i64>,
}

impl LostLogs {
    pub(super) async fn of(leg: &Leg) -> Result<Self, NotDone> {
        let (id, source_id) = (leg.flow.id(), leg.source_id().await?);
        let losses = Vec::from_iter(losses_in(&*leg.target_state().await?, &id, &source_id));
        let of_lost_logs = losses.iter().filter(|loss| loss.reason.parse().is_ok_and(is_of_lost_log));
        let (ledgers, intact) = (PartitionLedger::restore(&losses), PartitionLedger::default());
        let mut positions = leg.stored_as(|position| position.outlives_source).await?;
        positions.retain(|(topic, partition), outlives_source| {
            let ledger = ledgers.get(&TopicPartition::new(topic, *partition)).unwrap_or(&intact);
            deletion_obstacle(*outlives_source, ledger).is_some()
        });
        Ok(Self {
            places: positions.into_keys().collect(),
            last_at_ms: of_lost_logs.map(|loss| loss.at_ms).max(),
        })
    }
}

//! Enters into the ledger of a held flow what an operation has found to be lost or left out.

use std::collections::BTreeSet;

use strait_replicator_core::copy::{Loss, StateName};
use strait_replicator_core::state_record::{Key, Value};
use strait_replicator_core::topic_partition::TopicPartition;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::status::LedgerEntry;

use super::outcome::NotDone;
use super::progress::{Leg, Offsets, Place, named};
use crate::failover::FailoverContext;

impl Leg {
    /// Enters ranges into the ledger, each with its first and last offset. `mark` makes the final record of each.
    pub(super) async fn record_losses(
        &self,
        reason: StateName,
        ranges: Vec<(Place, i64, i64)>,
        mark: fn((Key, Value)) -> (Key, Value),
    ) -> Result<(), NotDone> {
        let (flow, source_cluster_id) = (self.flow.id(), self.source_id().await?);
        let losses = ranges.into_iter().map(|((topic, partition), first, last)| {
            Loss::new(reason, (first, last)).record(
                &flow,
                &source_cluster_id,
                &TopicPartition { topic, partition },
                unix_ms(),
            )
        });
        self.write_state(losses.map(mark).collect(), &[]).await
    }

    /// The same for losses that nobody has chosen. The status shows and counts them at once, as it does those of a running flow.
    /// Returns their partitions for a person, if there are any.
    pub(super) async fn report_losses(
        &self,
        context: &FailoverContext,
        reason: StateName,
        ranges: Vec<(Place, i64, i64)>,
    ) -> Result<Option<String>, NotDone> {
        let sizes =
            Offsets::from_iter(ranges.iter().map(|(place, first, last)| (place.clone(), last - first + 1)));
        let (id, at_ms) = (self.flow.id(), unix_ms());
        let status = context.status.summary(&id);
        let listed = status.iter().flat_map(|status| status.ledger());
        let listed = BTreeSet::from_iter(
            listed.map(|one| ((one.topic.clone(), one.partition), one.first_offset, one.last_offset)),
        );
        // Only unsent records can expire while a flow rests, and the failover has accepted their loss.
        let mark: fn(_) -> _ =
            if reason == StateName::RetentionGap { Loss::accepted } else { std::convert::identity };
        // A count that is repeated finds the same losses, which somebody may have accepted meanwhile.
        let since_ms =
            context.control.newest_placement(&self.flow).map_or(0, |placement| placement.since_ms());
        let known = context
            .control
            .stored_losses(&id)
            .into_iter()
            .filter(|one| one.reason == reason.as_str() && one.at_ms >= since_ms);
        let known = BTreeSet::from_iter(
            known.map(|one| ((one.name.topic, one.name.partition), one.range.0, one.range.1)),
        );
        self.record_losses(
            reason,
            ranges.iter().filter(|range| !known.contains(range)).cloned().collect(),
            mark,
        )
        .await?;
        for ((topic, partition), first_offset, last_offset) in
            ranges.into_iter().filter(|range| !listed.contains(range))
        {
            let reason = reason.to_string();
            context
                .status
                .record_loss(&id, LedgerEntry { topic, partition, reason, first_offset, last_offset, at_ms });
        }
        Ok((!sizes.is_empty()).then(|| named(&sizes)))
    }
}

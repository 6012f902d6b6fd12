//! Lets a flow that has rested continue behind the records that were copied to its source meanwhile.

use std::sync::Arc;

use strait_failover::copies::Copies;
use strait_replicator_core::copy::PartitionLedger;
use strait_replicator_core::state_record::StoredPosition;
use strait_replicator_core::topic_partition::TopicPartition;
use strait_replicator_flow::partition_reader::PartitionReader;

use super::copies;
use super::outcome::NotDone;
use super::progress::{Place, losses_in, read_each, read_from, starts_at};
use super::starting::Starting;
use super::steps::Steps;

/// A partition of the flow.
struct Resting {
    place: Place,
    position: StoredPosition,
    /// The position behind the last copy.
    passed: StoredPosition,
    copies: Copies,
    ledger: PartitionLedger,
}

/// Moves each position behind the copies, unless a record before their end has yet to be copied. The flow must be held.
pub(super) async fn pass_copies(steps: &Steps, starting: &Starting) -> Result<(), NotDone> {
    let Starting { leg, opposite, direction, .. } = starting;
    let found = copies::behind_positions(steps, leg, direction.opposite()).await?;
    if found.is_empty() {
        return Ok(());
    }
    // The count has reported the unsent records that have expired, but it leaves out those of third clusters.
    let are_losses_known = steps.is_examined(leg) && leg.passing_producers().await?.is_empty();
    let (flow, source_id) = (leg.flow.id(), leg.source_id().await?);
    let (mut positions, copied) = (leg.stored().await?, opposite.stored_as(|at| at.source_offset).await?);
    let starts = starts_at(&leg.source, &leg.flow.source, &Vec::from_iter(found.keys().cloned())).await?;
    let mut ledgers =
        PartitionLedger::restore(&Vec::from_iter(losses_in(&*leg.target_state().await?, &flow, &source_id)));
    let partitions = Vec::from_iter(found.into_iter().filter_map(|(place, copies)| {
        let (position, end) = (positions.remove(&place)?, copies.span()?.end);
        let passed = position.passing_to(end, *copied.get(&(leg.remote_topic(&place.0), place.1))?)?;
        // Otherwise the flow reports the deleted offsets that may have held something else than copies.
        let is_known =
            are_losses_known || copies.next_other(position.source_offset) >= end.min(*starts.get(&place)?);
        let ledger = ledgers.remove(&TopicPartition::new(&place.0, place.1)).unwrap_or_default();
        (is_known && position.source_offset < end).then_some(Resting {
            place,
            position,
            passed,
            copies,
            ledger,
        })
    }));
    let uncertain = partitions.iter().filter(|one| one.first_other() == one.position.source_offset);
    let uncertain = Vec::from_iter(uncertain.map(|one| (one.place.clone(), one.position.clone())));
    let (beyond, returning) =
        (&leg.copied_beyond(&uncertain).await?, &Arc::new(leg.returning_producers().await?));
    let checked = read_each(partitions, |resting| async move {
        let reader = leg
            .copied_reader(&resting.place)
            .with_isolation(leg.flow.isolation.into())
            .without(returning.clone());
        // Only the flow can count off the records that a killed daemon has copied beyond the position.
        let may_pass = beyond.get(&resting.place) <= Some(&0) && !resting.has_record_to_copy(reader).await?;
        Ok::<_, NotDone>(may_pass.then_some((resting.place, resting.passed)))
    });
    leg.store_positions(checked.await?.into_iter().flatten().collect()).await
}

impl Resting {
    fn first_other(&self) -> i64 {
        self.copies.next_other(self.position.source_offset)
    }

    /// Whether a record before the last copy is neither a copy nor set aside.
    async fn has_record_to_copy(&self, reader: PartitionReader) -> Result<bool, NotDone> {
        let (from, end) = (self.first_other(), self.passed.source_offset);
        if from >= end {
            return Ok(false);
        }
        let set_aside = self.ledger.refused().map(|(first, last)| first..last + 1);
        let skipped = self.copies.ranges().iter().cloned().chain(set_aside).chain(Some(end..i64::MAX));
        let mut has_record = false;
        read_from(&reader.skipping(skipped.collect()), from, |_| {
            has_record = true;
            false
        })
        .await?;
        Ok(has_record)
    }
}

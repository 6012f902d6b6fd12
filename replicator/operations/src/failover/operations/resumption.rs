//! Lets a flow that has rested continue behind the records that were copied to its source meanwhile.

use std::collections::BTreeMap;

use strait_client::IsolationLevel;
use strait_failover::operation::Direction;
use strait_failover::report::Findings;
use strait_failover::unsent_range::UnsentRange;
use strait_replicator_core::copy::{PartitionLedger, StateName};
use strait_replicator_core::state_record::{State, StoredPosition};
use strait_replicator_core::topic_partition::TopicPartition;
use strait_replicator_flow::partition_reader::first_in;

use super::outcome::NotDone;
use super::progress::{Leg, Offsets, Place, losses_in, read_each, starts_at};
use super::returned_ranges;
use super::steps::Steps;

/// Moves each position over its returned range, unless a record before that range has yet to be copied. The flow must be held.
pub(super) async fn pass_returned(
    steps: &Steps,
    direction: Direction,
    findings: &mut Findings,
) -> Result<(), NotDone> {
    let leg = &steps.leg(direction).await?;
    let ranges = returned_ranges::confirmed(steps, leg, direction.opposite()).await?;
    if ranges.is_empty() {
        return Ok(());
    }
    let (flow, source_cluster_id) = (leg.flow.id(), leg.source_id().await?);
    let (mut positions, opposite) =
        (leg.stored().await?, steps.leg(direction.opposite()).await?.stored().await?);
    let starts = starts_at(&leg.source, &leg.flow.source, &Vec::from_iter(ranges.keys().cloned())).await?;
    let mut ledgers = ledgers(&*leg.target_state().await?, &flow, &source_cluster_id);
    let partitions = Vec::from_iter(ranges.into_iter().filter_map(|(place, returned)| {
        let (name, position) = (TopicPartition::new(&place.0, place.1), positions.remove(&place)?);
        let copied = opposite.get(&(leg.remote_topic(&place.0), place.1))?;
        let may_pass = position.source_offset < returned.end;
        let passed = position.passing_to(returned.end, copied.source_offset).filter(|_| may_pass)?;
        let (log_start, ledger) = (*starts.get(&place)?, ledgers.remove(&name).unwrap_or_default());
        let unsent = UnsentRange::new(position.source_offset..returned.start, log_start, ledger);
        Some((Resting { place, position, unsent }, passed))
    }));
    let uncertain = Vec::from_iter(
        partitions
            .iter()
            .map(|(resting, _)| resting)
            .filter(|resting| !resting.unsent.is_empty() && !resting.must_stop(leg))
            .map(|resting| (resting.place.clone(), resting.position.clone())),
    );
    let beyond = &leg.copied_beyond(&uncertain).await?;
    let checked = read_each(partitions, |(resting, passed)| async move {
        Ok::<_, NotDone>(resting.is_settled(leg, beyond).await?.then_some((resting, passed)))
    })
    .await?;
    let (mut records, mut losses) = (Vec::new(), Vec::new());
    for (resting, passed) in checked.into_iter().flatten() {
        losses.extend(
            resting.unsent.unreported_loss().map(|lost| (resting.place.clone(), lost.start, lost.end - 1)),
        );
        records.push((resting.place, passed));
    }
    if let Some(lost) = leg.report_losses(&steps.context, StateName::RetentionGap, losses).await? {
        findings.note_gap(format!("{} has deleted offsets that {flow} had not copied; `strait status {flow} losses` lists them: {lost}", leg.flow.source));
    }
    leg.store_positions(records).await
}

/// A partition of the flow.
struct Resting {
    place: Place,
    position: StoredPosition,
    unsent: UnsentRange,
}

impl Resting {
    fn must_stop(&self, leg: &Leg) -> bool {
        self.unsent.has_expired() && leg.flow.stops_at_retention_gap(&self.place.0)
    }

    /// Whether every record before the returned range was copied, dropped on purpose, or deleted.
    async fn is_settled(&self, leg: &Leg, copied_beyond: &Offsets) -> Result<bool, NotDone> {
        if self.unsent.is_empty() {
            return Ok(true);
        }

        // Only the flow can count off the records that a killed daemon has copied beyond the position.
        if self.must_stop(leg) || copied_beyond[&self.place] > 0 {
            return Ok(false);
        }
        let (mut reader, mut left) = (leg.copied_reader(&self.place), self.unsent.kept());
        if IsolationLevel::from(leg.flow.isolation) == IsolationLevel::ReadCommitted {
            reader = reader.committed();
        }
        // Each round passes one range of the ledger. Markers and aborted records are in none.
        while !left.is_empty()
            && let Some(record) = first_in(&reader, left.clone()).await.map_err(NotDone::not_yet)?
        {
            let Some(next) = self.unsent.behind_dropped(record.offset) else { return Ok(false) };
            left.start = next;
        }
        Ok(true)
    }
}

fn ledgers(state: &State, flow: &str, source_id: &str) -> BTreeMap<TopicPartition, PartitionLedger> {
    PartitionLedger::restore(&Vec::from_iter(losses_in(state, flow, source_id)))
}

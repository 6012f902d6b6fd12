//! Counts the records that the source accepted and Strait had not yet copied, once the source is back.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use strait_client::{ClientError, ConnectionError, IsolationLevel};
use strait_failover::aside::BlockingTransaction;
use strait_failover::copies::Copies;
use strait_failover::damage_search::Passage;
use strait_failover::operation::{Direction, OperationKind};
use strait_failover::repair::Repair;
use strait_failover::report::{Findings, GroupMove, UnsentPartition};
use strait_replicator_core::copy::StoredLoss;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::partition_reader::PartitionReader;
use strait_wire::batch::Record;

use super::late_batches::rule_out_late_batches;
use super::outcome::{NotDone, Tried, unchanged};
use super::progress::{
    Leg, Offsets, Place, READ_AT_ONCE, has_topic, listed, named, read_each, read_from, starts_at,
};
use super::steps::Steps;
use super::strays::{self, Moment};
use super::{aside, copies, other_copies, stretches};

/// A failover accepts the losses that the ledger had by then. They are marked only now, so that the failover did not have to wait for it.
async fn accept_known_losses(steps: &Steps, topics: &[String]) -> Result<(), NotDone> {
    let (control, point) = (&steps.context.control, steps.switch_point()?);
    let is_known = |loss: &StoredLoss| {
        !loss.is_accepted
            && point.is_unplanned
            && Some(loss.at_ms) <= point.at_ms
            && topics.contains(&loss.name.topic)
    };
    if control.stored_losses(&steps.id).iter().any(is_known) {
        control.accept_losses(&steps.id, is_known).await.map_err(NotDone::not_yet)?;
    }
    Ok(())
}

/// Reads the source from the end of the copy on. `has_split_brain` says that applications were seen writing there since clients left.
pub(super) async fn count(steps: &Steps, has_split_brain: bool, findings: &mut Findings) -> Tried {
    let leg = &steps.leg(Direction::Forward).await?;
    leg.check_nothing_is_hidden().await?;
    let (topics, producers) = (leg.topics().await?, Arc::new(leg.producers_at_source().await?));
    let (ends, blocked_by) = readable_ends(leg, &topics, &producers).await?;
    let blocked = BlockingTransaction::describe(&blocked_by, &leg.flow.source);
    if let Some(reason) = &blocked
        && (steps.asked.kind == OperationKind::Failback || hides_copied_records(leg, &blocked_by).await?)
    {
        return Err(NotDone::not_yet(reason));
    }
    let late_batches = rule_out_late_batches(leg, steps.last_failover_ms(&leg.flow)).await;
    accept_known_losses(steps, &topics).await?;
    let repair = steps.find_damage(leg, findings).await?;
    let opened = steps.switch_point()?;
    if opened.is_unplanned && repair.is_none() && steps.placement()?.lacks_copy_at(&leg.flow.source) {
        if leg.flow.has_producer_id() {
            findings.note_gaps(Box::pin(other_copies::pass(leg, &topics, &opened)).await?);
        }
        findings.note_gaps(
            Box::pin(strays::find(steps, Direction::Forward, Moment::AfterFailover(&opened))).await?,
        );
    }
    let starts = starts_at(&leg.source, &leg.flow.source, &Vec::from_iter(ends.keys().cloned())).await?;
    let mut copies = copies::behind_positions(steps, leg, Direction::Back).await?;
    // With equal offsets, another writer's record can take the place of a marker, and so leave no gap in the map.
    copies.retain(|(topic, _), _| !(has_split_brain && leg.flow.keeps_offsets(topic)));
    let copied = copied_until(leg, (&starts, &ends), &producers, &copies, repair.as_ref()).await?;
    let stretches =
        stretches::account(steps, leg, (&starts, &ends), copied, repair.as_ref(), findings).await?;
    let has_expired = stretches.values().any(|one| one.gone.is_some());
    let positions = Offsets::from_iter(stretches.into_iter().map(|(place, one)| (place, one.unsent_from)));

    let mut begun = positions.clone();
    begun.retain(|place, from| {
        copies.get(place).map_or(*from, |copies| copies.next_other(*from)) < ends[place]
    });
    if steps.asked.kind == OperationKind::Reverse {
        note_passing_records(leg, &begun, findings).await?;
    }
    let counted = leg
        .read_each_from(IsolationLevel::ReadCommitted, begun, READ_AT_ONCE, |(place, from)| {
            let reader = leg
                .copied_reader(&place)
                .committed()
                .without(producers.clone())
                .skipping(copies.get(&place).cloned().unwrap_or_default());
            let end = ends[&place];
            async move { count_partition(&reader, from..end).await }
        })
        .await?;
    let mut unsent: Vec<UnsentPartition> = counted.into_iter().flatten().collect();

    unsent.sort_by_key(|partition| std::cmp::Reverse(partition.records));
    let records: u64 = unsent.iter().map(|partition| partition.records).sum();
    if records > 0 {
        late_batches?;
    }
    let aside =
        Box::pin(aside::set_aside(steps, leg, (&positions, repair.as_ref()), &unsent, findings)).await?;

    findings.note_gaps(
        blocked.as_ref().map(|reason| format!("some partitions are not copied back yet, because {reason}")),
    );
    findings.groups = steps.groups_since_failover(leg, repair.is_none().then_some(&positions)).await?;
    if steps.asked.kind == OperationKind::Failback {
        // The failback replaces these counts with its own when it moves the groups.
        let gaps =
            Vec::from_iter(findings.groups.iter().filter_map(|GroupMove { group, skipped, .. }| {
                let skipped = skipped.filter(|skipped| *skipped > 0)?;
                Some(format!("group {group} skipped {skipped} records in the failover"))
            }));
        findings.note_gaps(gaps);
    }
    findings.partitions = steps.accounts(Direction::Forward, &positions, Some(&ends)).await?;
    findings.has_source_lost_records = repair.is_some();
    findings.unsent =
        (repair.is_none() && !has_expired && blocked.is_none() || records > 0).then_some(unsent);
    let counted_earlier = aside.clone().take(|topic| leg.selection().moves(topic)).records();
    findings.unsent_removed = counted_earlier.checked_sub(records).filter(|removed| *removed > 0);
    let known = findings.unsent_records().max(Some(aside.records()).filter(|records| *records > 0));
    steps
        .change_placement(|placement| {
            let site = placement.site(&leg.flow.source);
            let counted = if steps.asked.already_moved.is_empty() { known } else { site.unsent_records };
            placement.note_unsent(&leg.flow.source, site.has_unsent || records > 0, counted);
            placement.note_blocked(&leg.flow.source, blocked_by);
        })
        .await?;
    steps.check_jump(leg, &opened, findings);
    note_deselected(steps, leg, &topics, findings).await?;

    let (source, target) = (&leg.flow.source, &leg.flow.target);
    let Some(repair) = repair else {
        if has_expired {
            return unchanged(format!(
                "{source} still has {records} of the records that never reached {target}, and has deleted others"
            ));
        }
        return unchanged(format!("{records} records of {source} never reached {target}"));
    };
    let damaged = repair.places().count();
    unchanged(format!(
        "{source} has lost records in {damaged} partitions, so it is not known how many records \
         never reached {target}; {source} still has {records} of them"
    ))
}

/// A topic that was taken out of the flow after a failover may have unsent records too.
async fn note_deselected(
    steps: &Steps,
    leg: &Leg,
    counted: &[String],
    findings: &mut Findings,
) -> Result<(), NotDone> {
    let point = steps.switch_point()?;
    let counted = BTreeSet::from_iter(counted.iter().map(|topic| leg.remote_topic(topic)));
    if !point.is_unplanned || point.ends.keys().all(|topic| counted.contains(topic)) {
        return Ok(());
    }
    let mut deselected = steps.deselected_topics(&steps.leg(Direction::Back).await?)?;
    let at_source =
        BTreeSet::from_iter(leg.source.metadata().await.topics.keys().map(|topic| leg.remote_topic(topic)));
    deselected.retain(|topic| at_source.contains(topic) && !counted.contains(topic));
    if !deselected.is_empty() {
        findings.note_gap(format!(
            "Strait has not counted the unsent records of remote topics that the flow no longer selects: {}",
            listed(&deselected)
        ));
    }
    Ok(())
}

/// Names the partitions in which records of third clusters follow these offsets. They wait for the flow, and for no decision.
async fn note_passing_records(
    leg: &Leg,
    uncopied_from: &Offsets,
    findings: &mut Findings,
) -> Result<(), NotDone> {
    let passing = &Arc::new(leg.passing_producers().await?);
    if passing.is_empty() {
        return Ok(());
    }
    let found = read_each(uncopied_from.clone(), |(place, from)| async move {
        let reader = leg.copied_reader(&place).committed().only(passing.clone());
        let mut first = None;
        read_from(&reader, from, |record| {
            first = Some(record.offset);
            false
        })
        .await?;
        Ok(first.map(|offset| (place, offset)))
    });
    let (waiting, Flow { source, target, .. }) =
        (Offsets::from_iter(found.await?.into_iter().flatten()), &leg.flow);
    if !waiting.is_empty() {
        findings.note(format!(
            "while clients work at {target}, they do not get the records that other flows have copied to {source} from these offsets on: {}. \
             Strait copies them after a move back to {source}", named(&waiting)));
    }
    Ok(())
}

/// Whether a transaction that is open now was committed when the flow read it. The log has then lost its marker, and what else it has lost
/// cannot be found before that transaction ends.
async fn hides_copied_records(leg: &Leg, open: &[BlockingTransaction]) -> Result<bool, NotDone> {
    let positions = leg.stored_as(|position| position.source_offset).await?;
    Ok(open.iter().any(|one| positions.get(&(one.topic.clone(), one.partition)) > Some(&one.start_offset)))
}

/// The last stable offsets, and the transactions of applications that hide records behind them.
async fn readable_ends(
    leg: &Leg,
    topics: &[String],
    flows: &BTreeSet<i64>,
) -> Result<(Offsets, Vec<BlockingTransaction>), NotDone> {
    let mut needed = leg.ends(topics, IsolationLevel::ReadUncommitted).await?;
    let readable = leg.ends(topics, IsolationLevel::ReadCommitted).await?;
    needed.retain(|place, end| readable.get(place).is_some_and(|readable| readable < end));
    if needed.is_empty() {
        return Ok((readable, Vec::new()));
    }
    let places = Vec::from_iter(needed.keys().cloned());
    let described = match leg.source.describe_producers(&places).await {
        // Any open transaction may then be an application's.
        Err(ClientError::Connection(ConnectionError::Unsupported(_))) => Vec::new(),
        described => described.map_err(|error| leg.source_failed(&error))?,
    };
    for (place, producers) in described {
        let open = producers.iter().flatten().filter(|one| one.transaction_start_offset.is_some());
        if open.clone().all(|one| flows.contains(&one.producer_id)) {
            needed.extend(
                open.filter_map(|one| one.transaction_start_offset).min().map(|start| (place, start)),
            );
        }
    }
    // Kafka stops listing a transaction at its marker, but advances the last stable offset only when that marker is replicated.
    let readable = leg.ends(topics, IsolationLevel::ReadCommitted).await?;
    let blocking = needed.into_iter().filter_map(|(place, end)| {
        let start_offset = *readable.get(&place).filter(|readable| **readable < end)?;
        let (remote_topic, (topic, partition)) = (leg.remote_topic(&place.0), place);
        Some(BlockingTransaction { topic, partition, start_offset, remote_topic })
    });
    let blocking = blocking.collect();
    Ok((readable, blocking))
}

/// For each partition of the source, the offset after the last record that the target has.
pub(super) async fn copied_until(
    leg: &Leg,
    (starts, ends): (&Offsets, &Offsets),
    producers: &Arc<BTreeSet<i64>>,
    copies: &BTreeMap<Place, Copies>,
    repair: Option<&Repair>,
) -> Result<Offsets, NotDone> {
    let (mut stored, metadata) = (leg.stored().await?, leg.source.metadata().await);
    let remote_topics =
        leg.target.refresh(None).await.map_err(|error| NotDone::at_cluster(&leg.flow.target, &error))?;
    let (mut positions, mut uncertain) = (Offsets::new(), Vec::new());
    for (place, &end) in ends {
        let stored =
            stored.remove(place).filter(|stored| has_topic(&metadata, &place.0, stored.source_topic_id));
        let offset = match (repair.and_then(|repair| repair.damage(place)), stored) {
            (Some(damage), _) => damage.lost_from,
            (None, None) => 0,
            (None, Some(stored)) => {
                let offset = stored.source_offset;
                let is_certain = offset >= end
                    || copies.get(place).is_some_and(|copies| copies.next_other(offset) >= end)
                    || !remote_topics.topics.contains_key(&leg.remote_topic(&place.0));
                uncertain.extend((!is_certain).then(|| (place.clone(), stored)));
                offset
            }
        };
        positions.insert(place.clone(), offset);
    }
    let mut beyond = leg.copied_beyond(&uncertain).await?;
    beyond.retain(|_, records| *records != 0);
    let stored = &positions;
    let passed = read_each(beyond, |(place, beyond)| async move {
        let (reader, offset) =
            (leg.copied_reader(&place).committed().without(producers.clone()), stored[&place]);
        let mut passage = Passage::new(starts.get(&place).copied().unwrap_or(offset), offset, beyond);
        if !passage.is_complete() {
            read_from(&reader, passage.next_offset(), |record| passage.pass(&record)).await?;
        }
        Ok((place, passage.next_offset()))
    })
    .await?;
    positions.extend(passed);
    Ok(positions)
}

async fn count_partition(
    reader: &PartitionReader,
    offsets: Range<i64>,
) -> Result<Option<UnsentPartition>, NotDone> {
    let mut found: Option<UnsentPartition> = None;
    read_from(reader, offsets.start, |record| {
        if record.offset >= offsets.end {
            return false;
        }
        let one = found.get_or_insert_with(|| UnsentPartition {
            topic: reader.topic.clone(),
            partition: reader.partition,
            first_offset: record.offset,
            last_offset: record.offset,
            records: 0,
            bytes: 0,
            first_timestamp_ms: record.timestamp,
            last_timestamp_ms: record.timestamp,
        });
        one.last_offset = record.offset;
        one.records += 1;
        one.bytes += size_of(&record);
        one.first_timestamp_ms = one.first_timestamp_ms.min(record.timestamp);
        one.last_timestamp_ms = one.last_timestamp_ms.max(record.timestamp);
        true
    })
    .await?;
    Ok(found)
}

fn size_of(record: &Record) -> u64 {
    let headers = record
        .headers
        .iter()
        .map(|header| header.key.len() + header.value.as_ref().map_or(0, |value| value.len()));
    let parts = [record.key.as_ref(), record.value.as_ref()];
    let parts = parts.into_iter().flatten().map(|part| part.len());
    (headers.sum::<usize>() + parts.sum::<usize>()) as u64
}

//! Topics that were deleted at the cluster which clients leave. A move never deletes their counterparts, which may be the last copies.

use std::collections::{BTreeMap, BTreeSet};

use strait_client::{IsolationLevel, Metadata};
use strait_failover::Place;
use strait_failover::operation::{OperationKind, Side};
use strait_failover::report::Findings;
use strait_replicator_core::copy::{StateName, StoredLoss};
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::flow::Leftovers;
use strait_replicator_flow::status::TopicState;

use super::outcome::NotDone;
use super::progress::{Leg, ends_at, has_topic, losses_in, newest_positions, position_at, selection_of};
use super::steps::Steps;
use crate::control::{ControlError, Document};
use crate::failover::context::FailoverContext;
use crate::failover::pair::LEFTOVERS;

/// The topics that were deleted at the flow's source, for a failover, which cannot list that cluster.
const ORPHANED: &Document<BTreeSet<String>> = &Document::new("pair-orphaned");

/// One warning names at most this many topics.
const MOST_NAMED: usize = 10;

/// Stores the deleted topics of a flow that runs in this daemon. The caller has just listed the topics of its source.
pub(super) async fn store_orphaned(context: &FailoverContext, leg: &Leg) -> Result<(), ControlError> {
    let (control, flow) = (&context.control, leg.flow.id());
    let Some(status) = context
        .status
        .summary(&flow)
        .filter(|status| !status.is_synced_elsewhere && status.partition_count > 0)
    else {
        return Ok(());
    };
    // A flow shows no original as orphaned into which it has yet to copy back, but the move to its source has noted the topic.
    let (opened, listed) =
        (context.intact_switch_point(&leg.flow.reversed().id()), leg.source.metadata().await);
    let mut orphaned = BTreeSet::from_iter(opened.into_iter().flat_map(|point| point.ends.into_keys()));
    orphaned.retain(|topic| !listed.topics.contains_key(topic));
    for one in status.not_copied.iter() {
        if one.state == TopicState::Orphaned {
            orphaned.insert(one.topic.clone());
        } else {
            orphaned.remove(&one.topic);
        }
    }
    if control.intact_document(&flow, ORPHANED).unwrap_or_default() == orphaned {
        return Ok(());
    }
    control.write_document(&flow, ORPHANED, &orphaned).await
}

/// The topics that only the side to which clients move still has, each with its name at the other side.
async fn find(steps: &Steps) -> Result<BTreeMap<String, String>, NotDone> {
    let left = steps.asked.kind.leaves();
    let deleted = if steps.asked.kind == OperationKind::Failover {
        steps.context.control.intact_document(&steps.id, ORPHANED).unwrap_or_default()
    } else {
        let leg = steps.leg(left.outgoing()).await?;
        let mut known = leg.stored_topics().await?;
        // A topic may have been deleted before the flow from that side first ran.
        let opened =
            if left == Side::Target { Some(steps.switch_point()?) } else { steps.opposite_switch_point()? };
        known.extend(opened.into_iter().flat_map(|point| point.ends.into_keys()));
        let listed = leg.source.refresh(None).await.map_err(|error| leg.source_failed(&error))?;
        // A cluster that has none of its topics left has lost its data. Those whose clients have moved earlier count too.
        let is_intact = steps.asked.is_partial()
            || known.iter().any(|topic| listed.topics.contains_key(topic))
            || newest_positions(&*leg.target_state().await?, &leg.flow.id()).any(|((topic, _), position)| {
                leg.selection().is_of_applications(&topic)
                    && has_topic(&listed, &topic, position.source_topic_id)
            });
        known.retain(|topic| is_intact && !listed.topics.contains_key(topic));
        known
    };
    if deleted.is_empty() {
        return Ok(BTreeMap::new());
    }
    let flow = steps.flow_of(left.outgoing()).await?;
    let listed = steps
        .cluster(left.other())
        .await?
        .refresh(None)
        .await
        .map_err(|error| NotDone::at_cluster(&flow.target, &error))?;
    let selection = selection_of(&flow)?;
    let moving = deleted
        .into_iter()
        .filter(|topic| selection.moves(topic) && !steps.asked.already_moved.contains(topic));
    let names = moving.map(|topic| (selection.policy.remote_topic(flow.name_of_source(), &topic), topic));
    Ok(names.filter(|(kept, _)| listed.topics.contains_key(kept)).collect())
}

/// Fails if a source that has lost its data also lacks all topics whose clients have not moved. Once it had other topics again, these would
/// look deleted: their copies would lose their ACLs, and no move would restore them.
pub(super) async fn check_staying_topics_exist(steps: &Steps, leg: &Leg) -> Result<(), NotDone> {
    let (id, Flow { source, target, .. }) = (&steps.id, &leg.flow);
    let (selection, moved) =
        (selection_of(&steps.configured_flow()?)?, steps.context.control.wanted(id).at_target);
    let mut staying =
        BTreeSet::from_iter(newest_positions(&*leg.target_state().await?, id).map(|((topic, _), _)| topic));
    let at_target = leg.target.refresh(None).await.map_err(|error| NotDone::at_cluster(target, &error))?;
    staying.retain(|topic| {
        selection.moves(topic)
            && !moved.contains(topic)
            && at_target.topics.contains_key(&leg.remote_topic(topic))
    });
    let at_source = leg.source.metadata().await;
    match staying.first().filter(|_| !staying.iter().any(|topic| at_source.topics.contains_key(topic))) {
        None => Ok(()),
        Some(topic) => Err(NotDone::lasting(format!(
            "{source} has also lost the topics whose clients have not moved, such as {topic}. To keep them, first run \
             `strait move {id} --to {target} --accept-loss`; if they are obsolete, delete their copies at {target}"
        ))),
    }
}

/// The warning of a dry run.
pub(super) async fn warning(steps: &Steps) -> Result<Option<String>, NotDone> {
    Ok(describe(&flow_back(steps)?, &find(steps).await?))
}

fn describe(Flow { source, target, .. }: &Flow, found: &BTreeMap<String, String>) -> Option<String> {
    let mut names = Vec::from_iter(found.keys().take(MOST_NAMED).cloned());
    names.extend((found.len() > MOST_NAMED).then(|| format!("and {} more", found.len() - MOST_NAMED)));
    (!names.is_empty()).then(|| format!(
        "{source} still has topics that were deleted at {target}: {}. Strait copies them back only if an application writes to them; \
         delete them if they are obsolete", names.join(", ")))
}

/// The clusters of the flow that will copy from the side to which clients move.
fn flow_back(steps: &Steps) -> Result<Flow, NotDone> {
    steps
        .configured_flow()
        .map(|flow| if steps.asked.kind.leaves() == Side::Source { flow.reversed() } else { flow })
}

/// Stores the leftovers at the side to which clients move. Applications must not have begun to write there.
pub(super) async fn mark_leftovers(steps: &Steps, findings: &mut Findings) -> Result<(), NotDone> {
    let (back, found) = (flow_back(steps)?, find(steps).await?);
    let mut leftovers = steps.context.leftovers(&back)?;
    if found.is_empty() && leftovers.is_empty() {
        return Ok(());
    }
    let (side, moving) = (steps.asked.kind.leaves().other(), steps.asked.moving());
    let listed = match steps.asked.kind {
        OperationKind::Failover => None,
        _ => Some(steps.cluster(side.other()).await?.metadata().await),
    };
    // The leftover of an earlier move stays one until its counterpart is created again. Nothing else remembers that deletion.
    leftovers.retain(|topic, counterpart| {
        let is_outdated = found.contains_key(topic)
            || listed.as_ref().is_some_and(|listed| listed.topics.contains_key(counterpart));
        !is_outdated || !moving.contains(if side == Side::Source { topic } else { counterpart })
    });
    let cluster = steps.cluster(side).await?;
    let ends = ends_at(
        &cluster,
        &back.source,
        &Vec::from_iter(found.keys().cloned()),
        IsolationLevel::ReadUncommitted,
    )
    .await?;
    let metadata = cluster.metadata().await;
    for ((name, partition), end) in ends {
        if let Some((topic, counterpart)) = metadata.topics.get(&name).zip(found.get(&name)) {
            leftovers.insert(topic, counterpart, partition, end);
        }
    }
    describe(&back, &found).into_iter().for_each(|warning| findings.note(warning));

    store(steps, &back, &leftovers).await
}

/// The topics that the source has lost around a failover, or got again under a new id, and whose copies are no `leftovers`.
pub(super) async fn vanished_around_failover(
    steps: &Steps,
    leg: &Leg,
    at_target: &Metadata,
    leftovers: &Leftovers,
) -> Result<BTreeSet<String>, NotDone> {
    let point = steps.switch_point()?;
    let Some(moved_at_ms) = point.at_ms.filter(|_| point.is_unplanned) else { return Ok(BTreeSet::new()) };
    let (listed, source_id) = (leg.source.metadata().await, leg.source_id().await?);
    let state = leg.target_state().await?;
    let recreated = losses_in(&state, &steps.id, &source_id)
        .filter(|loss| loss.reason == StateName::Recreated.as_str() && loss.at_ms >= moved_at_ms)
        .map(|loss| loss.name.topic);
    let gone = newest_positions(&state, &steps.id)
        .filter(|((topic, _), position)| !has_topic(&listed, topic, position.source_topic_id))
        .map(|((topic, _), _)| topic);
    Ok(BTreeSet::from_iter(recreated.chain(gone).filter(|topic| {
        let remote = leg.remote_topic(topic);
        leg.selection().is_of_applications(topic)
            && at_target.topics.contains_key(&remote)
            && !leftovers.contains(&remote)
    })))
}

/// Stores the leftovers at a flow's source.
pub(super) async fn store(steps: &Steps, flow: &Flow, leftovers: &Leftovers) -> Result<(), NotDone> {
    steps
        .context
        .control
        .write_document_at(&flow.source, &flow.pair_id(), LEFTOVERS, leftovers)
        .await
        .map_err(NotDone::not_yet)
}

/// Removes a held flow's positions in the topics that its target no longer has, at which it would otherwise stop as `truncated`.
pub(super) async fn forget_positions(leg: &Leg) -> Result<(), NotDone> {
    let at_source = leg.source.refresh(None).await.map_err(|error| leg.source_failed(&error))?;
    let at_target =
        leg.target.refresh(None).await.map_err(|error| NotDone::at_cluster(&leg.flow.target, &error))?;
    let places = leg.stored_as(|_| ()).await?.into_keys().filter(|(topic, _)| {
        at_source.topics.contains_key(topic) && !at_target.topics.contains_key(&leg.remote_topic(topic))
    });
    leg.remove_positions(places.collect()).await
}

/// Moves a held flow to the start of those `places` whose topic was created again since it last ran. If the flow did that itself, it
/// would take the ranges that an operation has entered into its ledger for those of the earlier topic.
pub(super) async fn begin_recreated(
    context: &FailoverContext,
    leg: &Leg,
    places: BTreeSet<&Place>,
) -> Result<(), NotDone> {
    if places.is_empty() {
        return Ok(());
    }
    let (flow, at_source, mut outdated) = (&leg.flow, leg.source.metadata().await, leg.stored().await?);
    outdated.retain(|place @ (topic, _), position| {
        places.contains(place)
            && !has_topic(&at_source, topic, position.source_topic_id)
            && !flow.keeps_offsets(topic)
    });
    if outdated.is_empty() {
        return Ok(());
    }
    let remote_topics =
        Vec::from_iter(BTreeSet::from_iter(outdated.keys().map(|(topic, _)| leg.remote_topic(topic))));
    leg.target.refresh(None).await.map_err(|error| NotDone::at_cluster(&flow.target, &error))?;
    let ends = ends_at(&leg.target, &flow.target, &remote_topics, IsolationLevel::ReadUncommitted).await?;
    let (mut losses, mut positions) = (Vec::new(), Vec::new());
    for (place, earlier) in outdated {
        if let Some((topic, end)) =
            at_source.topics.get(&place.0).zip(ends.get(&(leg.remote_topic(&place.0), place.1)))
        {
            losses.push((place.clone(), earlier.source_offset, -1));
            positions.push((place, position_at(topic.id, 0, *end).replacing(Some(&earlier))));
        }
    }
    leg.report_losses(context, StateName::Recreated, losses).await?;
    leg.store_positions(positions).await
}

/// The source's partitions whose topic was created again according to the flow's ledger, and which have not been truncated since.
pub(super) async fn recreated_partitions(leg: &Leg) -> Result<BTreeSet<Place>, NotDone> {
    let (flow, source_id) = (leg.flow.id(), leg.source_id().await?);
    let state = leg.target_state().await?;
    let mut losses = Vec::from_iter(losses_in(&state, &flow, &source_id));
    losses.sort_by_key(|loss| loss.at_ms);
    let mut recreated = BTreeSet::new();
    for StoredLoss { name, reason, .. } in losses {
        if reason == StateName::Recreated.as_str() {
            recreated.insert((name.topic, name.partition));
        } else if reason == StateName::Truncated.as_str() {
            recreated.remove(&(name.topic, name.partition));
        }
    }
    Ok(recreated)
}

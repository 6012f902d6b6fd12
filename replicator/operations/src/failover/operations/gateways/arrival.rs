//! Describes the topics of the side at which the clients of a gateway arrive. It can do without the other side.

use std::collections::BTreeMap;
use std::time::Duration;

use strait_failover::gateways::{Arrival, CopiedBatches};
use strait_failover::operation::{OperationKind, Side};
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::state_topic::Isolation;
use strait_wire::ids::Uuid;
use tokio::time::timeout;

use crate::failover::gateway::unfit_topics;
use crate::failover::operations::directives::Directives;
use crate::failover::operations::outcome::NotDone;
use crate::failover::operations::progress::{available_ends, newest_positions};
use crate::failover::operations::steps::Steps;
use crate::failover::way_back::with_moved_topics;

/// Clients are waiting.
const LISTING_LIMIT: Duration = Duration::from_secs(2);

/// The topic ids at the side that a planned move leaves. Kafka's own topics have no positions, and those of a new topic may not be stored yet.
async fn ids_at(steps: &Steps, side: Side) -> Option<BTreeMap<String, Uuid>> {
    if steps.asked.kind == OperationKind::Failover {
        return None;
    }
    let listed = async { steps.cluster(side).await.ok()?.refresh(None).await.ok() };
    let metadata = timeout(LISTING_LIMIT, listed).await.ok()??;
    Some(metadata.topics.iter().map(|(name, topic)| (name.clone(), topic.id)).collect())
}

/// The arrival at `side`, without any clients that are carried across. It is a cut if that side has stopped copying, and its offsets
/// have yet to jump.
pub(super) async fn describe(
    steps: &Steps,
    side: Side,
    directives: &Directives<'_>,
    is_cut: bool,
) -> Result<Arrival, NotDone> {
    let (term, before, usage) =
        (directives.newest()?.term, directives.last_arrival()?, directives.board().usage(unix_ms()));
    let (cluster, alias, flow) = (steps.cluster(side).await?, steps.alias(side)?, steps.configured_flow()?);
    let incoming = if side == Side::Target { flow.id() } else { flow.reversed().id() };
    let positions: BTreeMap<_, _> = {
        let known = steps.state(&alias);
        let state = known.read(&cluster, &alias, Isolation::OutsideTransactions).await?;
        newest_positions(&state, &incoming).map(|(place, position)| (place, position.clone())).collect()
    };
    let source_ids =
        BTreeMap::from_iter(positions.iter().map(|((topic, _), position)| (topic, position.source_topic_id)));
    let (metadata, old_ids) = tokio::join!(cluster.refresh(None), ids_at(steps, side.other()));
    let metadata = metadata.map_err(|error| NotDone::at_cluster(&alias, &error))?;
    let old_id =
        |name: &String| old_ids.as_ref().and_then(|ids| ids.get(name)).or(source_ids.get(name)).copied();
    let topics = metadata.topics.iter().map(|(name, topic)| (name, topic.id, old_id(name)));
    let mut arrival =
        before.next(topics.filter(|(name, _, old)| old.is_some() || before.topics.contains_key(*name)));

    // A way back that has never run selects fewer topics than have equal offsets, so either flow can vouch for one.
    arrival.with_other_offsets = usage.topics.into_keys().collect();
    for flow in [steps.context.applied_flow(&flow.reversed().id()), Some(flow)].into_iter().flatten() {
        arrival.with_other_offsets =
            unfit_topics(&with_moved_topics(flow), &arrival.with_other_offsets).into_keys().collect();
    }
    let timeouts = usage.transactional_ids.into_iter().filter_map(|(id, used)| Some((id, used.timeout_ms?)));
    arrival.transaction_timeouts = timeouts.collect();
    arrival.last_uncarried = Some(term);
    arrival.keep_batches_of(&before, unix_ms());
    if is_cut {
        let ends = available_ends(&cluster, &alias, &Vec::from_iter(arrival.topics.keys().cloned())).await?;
        let copies = ends.iter().filter_map(|(place, end)| Some((place, positions.get(place)?, (*end)?)));
        arrival.copied.push(CopiedBatches::at_positions(term, copies, unix_ms()));
        // A consumer keeps its offset in a partition whose end is unknown, and the jump protects it there.
        arrival.cut(term, ends.into_iter().map(|(place, end)| (place, end.unwrap_or(i64::MAX))).collect());
    }
    Ok(arrival)
}

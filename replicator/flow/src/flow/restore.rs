//! What a flow left in the state topic: its producer ids, positions, losses, ACLs, quotas and users.

use std::collections::BTreeMap;

use strait_replicator_core::copy::{FlowProducers, Position, Restored, StartStep, StartUp, StoredLoss};
use strait_replicator_core::offset_map::OffsetMap;
use strait_replicator_core::shares::Shard;
use strait_replicator_core::state_record::{Key, RemoteTopic, State, Value};
use strait_replicator_core::topic_partition::TopicPartition;
use tracing::{error, warn};

use super::acls::MadeAcls;
use super::principals::MadePrincipals;
use super::provenance::{FlowClusters, publish_producer_id};
use crate::configuration::Flow;
use crate::flow::offsets::chunk_topic::{ChunkTopic, StoredChunks};
use crate::state_topic::{Isolation, StateError, StateTopic, StateView};

/// What the state topic has of a flow.
pub(super) struct Loaded {
    pub(super) producers: FlowProducers,
    pub(super) positions: BTreeMap<TopicPartition, Position>,
    pub(super) losses: Vec<StoredLoss>,
    pub(super) acls: MadeAcls,
    pub(super) principals: MadePrincipals,
    pub(super) remote_topics: BTreeMap<String, RemoteTopic>,
    /// Chunks of the partitions' offset maps.
    pub(super) chunks: StoredChunks,
    /// The state topic's beginning is gone: partitions without a position may have had one.
    pub(super) has_lost_positions: bool,
    /// The producer ids and feeds of all flows at the target, from where they can be followed.
    pub(super) writers: StateView,
}

pub(super) async fn load(
    state: &StateTopic,
    map_topic: &ChunkTopic,
    flow: &Flow,
    (shard, generation): (&Shard, i64),
    ends: &FlowClusters,
) -> Result<Loaded, StateError> {
    let (Restored { producers, mut positions, losses }, view) =
        start_up(state, flow, (shard, generation), ends).await?;
    for (name, position) in &positions {
        say_unreadable_map(&flow.id(), name, &position.map);
    }
    let mut chunks = chunks(map_topic, flow).await;
    chunks.retain(|name, _| shard.has(&name.topic, name.partition));
    let (acls, principals) = made_of(&view.state, shard, ends);
    let recorded = remote_topics_of(&view.state, &flow.id(), ends);
    name_remote_topics(&mut positions, &recorded, &ends.source_cluster_id);
    let remote_topics = if shard.is_first() { recorded } else { BTreeMap::new() };
    Ok(Loaded {
        producers,
        positions,
        losses,
        acls,
        principals,
        remote_topics,
        chunks,
        has_lost_positions: view.has_gap,
        writers: view.into_producers(),
    })
}

/// Carries out the steps of the core's [`StartUp`]. Also returns what was read of the state topic.
async fn start_up(
    state: &StateTopic,
    flow: &Flow,
    (shard, generation): (&Shard, i64),
    ends: &FlowClusters,
) -> Result<(Restored, StateView), StateError> {
    let (route, mut view) = (ends.route(flow), StateView::default());
    let mut start = StartUp::new(route.clone(), shard.clone(), generation, flow.copy_delivery());
    loop {
        let step = start.next_step(&view.state);
        match step.map_err(|lost| StateError::Lost { topic: state.name(), reason: lost.to_string() })? {
            StartStep::Read => {
                view = state.view_for_start(shard);
                // An earlier release may have left positions in an open transaction, which its coordinator ends after 20 s.
                state.catch_up(&mut view, Isolation::Committed).await?;
                check(&view, state, flow, shard)?;
                keep(&view, state, shard).await?;
            }
            StartStep::PublishProducerId => {
                let view = (&mut view, Isolation::Committed);
                publish_producer_id(&route, &route.source_cluster_id, &ends.target, state, view).await?;
            }
            StartStep::Write(records) => state.write(records).await?,
            StartStep::Done(restored) => return Ok((*restored, view)),
        }
    }
}

/// Writes back what only the local copy of the state topic still had, and brings that copy up to date.
async fn keep(view: &StateView, state: &StateTopic, shard: &Shard) -> Result<(), StateError> {
    if view.is_bridged {
        let known = view.state.iter().filter(|(key, _)| key.is_of(shard));
        state.write(known.map(|(key, value)| (key.clone(), value.clone())).collect()).await?;
    }
    state.keep_copy(view);
    Ok(())
}

/// A position that does not name its remote topic refers to the one that the flow has recorded for its topic, if there is only one.
fn name_remote_topics(
    positions: &mut BTreeMap<TopicPartition, Position>,
    recorded: &BTreeMap<String, RemoteTopic>,
    source_cluster_id: &str,
) {
    let mut by_topic: BTreeMap<&str, Option<&str>> = BTreeMap::new();
    for (remote, record) in recorded {
        let topic = record.source_topic(source_cluster_id).unwrap_or(remote);
        by_topic.entry(topic).and_modify(|only| *only = None).or_insert(Some(remote));
    }
    for (name, position) in positions.iter_mut().filter(|(_, position)| position.remote_topic.is_none()) {
        position.remote_topic = by_topic.get(name.topic.as_str()).copied().flatten().map(Into::into);
    }
}

fn remote_topics_of(state: &State, flow: &str, ends: &FlowClusters) -> BTreeMap<String, RemoteTopic> {
    let topics = state.iter().filter(|(key, _)| key.flow() == flow).filter_map(|entry| match entry {
        (Key::RemoteTopic { source_cluster_id, remote_topic, .. }, Value::RemoteTopic(remote))
            if *source_cluster_id == ends.source_cluster_id =>
        {
            Some((remote_topic.clone(), remote.clone()))
        }
        _ => None,
    });
    topics.collect()
}

/// The ACLs, quotas and users that a flow created at its target, read again while it runs.
pub(super) async fn made(
    state: &StateTopic,
    shard: &Shard,
    ends: &FlowClusters,
) -> Result<(MadeAcls, MadePrincipals), StateError> {
    let mut view = StateView::without_positions();
    state.catch_up(&mut view, Isolation::OutsideTransactions).await?;
    Ok(made_of(&view.state, shard, ends))
}

fn made_of(state: &State, shard: &Shard, ends: &FlowClusters) -> (MadeAcls, MadePrincipals) {
    let (mut acls, mut principals) = (MadeAcls::new(), MadePrincipals::new());
    for (key, value) in state.iter().filter(|(key, _)| key.is_of(shard)) {
        match (key, value) {
            (Key::Acl { source_cluster_id, acl, .. }, Value::Acl(origin))
                if *source_cluster_id == ends.source_cluster_id =>
            {
                acls.insert(acl.clone(), origin.clone());
            }
            (Key::Principal { source_cluster_id, principal, .. }, Value::Principal { origin_cluster_id })
                if *source_cluster_id == ends.source_cluster_id =>
            {
                principals.insert(principal.clone(), origin_cluster_id.clone());
            }
            _ => {}
        }
    }
    (acls, principals)
}

/// Without its producer id or a position a flow would copy again what is at the target.
fn check(view: &StateView, state: &StateTopic, flow: &Flow, shard: &Shard) -> Result<(), StateError> {
    let of_part = |key: &&Key| key.is_of(shard);
    let is_needed = |key: &Key| {
        matches!(key, Key::Producer { .. } | Key::Position { .. }) && view.state.get(key).is_none()
    };
    let unreadable = view.unreadable.iter().find(|(key, _)| of_part(key) && is_needed(key));
    if let Some((_, (offset, source))) = unreadable {
        return Err(StateError::Record { topic: state.name(), offset: *offset, source: *source });
    }
    let has = |is_so: fn(&Key) -> bool| view.state.iter().any(|(key, _)| of_part(&key) && is_so(key));
    let has_positions = has(|key| matches!(key, Key::Position { .. }));
    let has_producer = has(|key| matches!(key, Key::Producer { transactional: false, .. }));
    let needs_producer = has_positions && flow.has_producer_id();
    if view.has_gap && needs_producer && !has_producer {
        let reason = "the producer id of the flow is gone, which its positions need".to_owned();
        return Err(StateError::Lost { topic: state.name(), reason });
    }
    Ok(())
}

/// The map restarts at the position then: what is before is not translated.
fn say_unreadable_map(flow: &str, name: &TopicPartition, map: &bytes::Bytes) {
    if !map.is_empty()
        && let Err(error) = OffsetMap::restore(map)
    {
        let TopicPartition { topic, partition } = name;
        error!(code = "offset_map_unreadable", flow, topic, partition, %error, "failed to read the source-to-target offset map, so consumer offsets below \
             the current replication position are not translated");
    }
}

/// Copying does not need them: without them old offsets are not translated.
async fn chunks(map_topic: &ChunkTopic, flow: &Flow) -> StoredChunks {
    map_topic.read().await.unwrap_or_else(|error| {
        warn!(flow = %flow.id(), %error, "failed to read chunks of the source-to-target offset map from the target, so consumer offsets in \
            those chunks are not translated");
        StoredChunks::new()
    })
}

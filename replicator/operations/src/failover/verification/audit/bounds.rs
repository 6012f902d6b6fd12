//! Level 1 of the audit lists the bounds of both logs.

use std::collections::BTreeSet;
use std::time::Duration;

use strait_client::{ClientError, Cluster, IsolationLevel, ListOffsetsAt};
use strait_failover::Offsets;
use strait_failover::verification::{Compaction, Look, OffsetPair};
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::{Flow, Start};
use strait_replicator_flow::status::PartitionStatus;
use strait_wire::ids::Uuid;

use super::shared::{Moves, place_of};

/// A look at each partition for which both clusters answer.
pub(super) async fn look<'a>(
    (source, target): &(Cluster, Cluster),
    (flow, partitions): (&Flow, &[&'a PartitionStatus]),
    &Moves { era, may_have_served, moved_at_ms, .. }: &Moves,
    gap_ends: Offsets,
) -> Result<Vec<(&'a PartitionStatus, Look)>, ClientError> {
    let remote_of = |one: &PartitionStatus| (one.remote_topic.clone(), one.partition);
    let own = Vec::from_iter(partitions.iter().map(|one| place_of(one)));
    let remote = Vec::from_iter(partitions.iter().map(|one| remote_of(one)));
    let (own_topics, remote_topics) = (topics_of(&own), topics_of(&remote));
    let (_, at_target) =
        tokio::try_join!(source.refresh(Some(&own_topics)), target.refresh(Some(&remote_topics)))?;
    let (target_starts, target_ends) = tokio::try_join!(
        list(target, &remote, ListOffsetsAt::Earliest),
        list(target, &remote, ListOffsetsAt::Latest)
    )?;
    // Afterwards, because a flow that follows deletions makes them at the target only after the source has.
    let source_starts = list(source, &own, ListOffsetsAt::Earliest).await?;
    let looks = partitions.iter().filter_map(|&one| {
        let remote = remote_of(one);
        let look = Look {
            remote_topic_id: short_id(at_target.topics.get(&one.remote_topic)?.id),
            era,
            may_have_served,
            moved_at_ms,
            at_ms: unix_ms(),
            compaction: one.compacted.map(|(delete_retention_ms, began)| Compaction {
                delete_retention_ms,
                began,
                source_end: one.source_end.zip(one.lag_measured_at_ms),
            }),
            map: one.map.clone()?,
            position: OffsetPair { source: one.position?, target: one.target_offset? },
            source_start: *source_starts.get(&place_of(one))?,
            gap_end: gap_ends.get(&place_of(one)).copied().unwrap_or(0),
            target_log: *target_starts.get(&remote)?..*target_ends.get(&remote)?,
            omits_history: flow.start_of(&one.topic) != Start::Earliest,
        };
        Some((one, look))
    });
    Ok(looks.collect())
}

/// The form in which progress and findings keep the id of a remote topic.
pub(super) fn short_id(topic_id: Uuid) -> u64 {
    let id = u128::from_be_bytes(topic_id.0);
    (id ^ id >> 64) as u64
}

fn topics_of(places: &[(String, i32)]) -> Vec<String> {
    BTreeSet::from_iter(places.iter().map(|(topic, _)| topic)).into_iter().cloned().collect()
}

pub(super) async fn list(
    cluster: &Cluster,
    places: &[(String, i32)],
    at: ListOffsetsAt,
) -> Result<Offsets, ClientError> {
    let listed =
        cluster.list_offsets_within(Duration::ZERO, places, at, IsolationLevel::ReadUncommitted).await?;
    Ok(listed.into_iter().filter_map(|(place, found)| Some((place, found.ok()?.offset))).collect())
}

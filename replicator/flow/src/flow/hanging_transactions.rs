//! Aborts a flow's own transactions whose markers the target has lost.
//!
//! The coordinator has ended such a transaction, so fencing does not reach it. If its position was lost too, the flow copies its records
//! again, and the next commit would make both copies visible.

use std::collections::BTreeMap;
use std::time::Duration;

use strait_client::{ClientError, Cluster, IsolationLevel, ListOffsetsAt};
use strait_replicator_core::copy::{Identity, Position};
use strait_replicator_core::topic_partition::TopicPartition;
use tracing::warn;

use super::copy::Coordinator;

/// A partition without a leader must not hold up the start for longer.
const PATIENCE: Duration = Duration::from_secs(2);

type Place = (String, i32);

/// Aborts the transactions of the `fenced` identities that are still open behind a position. The next commit completes those before it.
pub(super) async fn abort(
    target: &Cluster,
    fenced: &[(Coordinator, Identity)],
    positions: &BTreeMap<TopicPartition, Position>,
) -> Result<(), String> {
    if fenced.is_empty() {
        return Ok(());
    }
    let open = open_behind(target, positions).await.map_err(|error| error.to_string())?;
    for (coordinator, identity) in fenced {
        let own = open.iter().filter(|(_, producer_id)| *producer_id == identity.producer_id);
        let places = Vec::from_iter(own.map(|(place, _)| place.clone()));
        if let Some((topic, partition)) = places.first() {
            warn!(
                topic,
                partition,
                count = places.len(),
                "the target has lost the marker of a transaction, so Strait aborts that transaction and copies its records again"
            );
            coordinator.abort_in(*identity, places).await.map_err(|error| error.to_string())?;
        }
    }
    Ok(())
}

/// The remote partitions in which a transaction begins at the position or behind it, each with its producer id.
async fn open_behind(
    target: &Cluster,
    positions: &BTreeMap<TopicPartition, Position>,
) -> Result<Vec<(Place, i64)>, ClientError> {
    let metadata = target.refresh(None).await?;
    let mut copied_until = BTreeMap::from_iter(positions.iter().filter_map(|(name, position)| {
        let remote = metadata.topics.get(position.remote_topic.as_deref()?)?;
        remote
            .partitions
            .contains_key(&name.partition)
            .then(|| ((remote.name.clone(), name.partition), position.target_offset))
    }));
    let places = Vec::from_iter(copied_until.keys().cloned());
    let list = async |isolation| {
        let listed = target.list_offsets_within(PATIENCE, &places, ListOffsetsAt::Latest, isolation).await?;
        Ok::<_, ClientError>(BTreeMap::from_iter(
            listed.into_iter().filter_map(|(place, end)| Some((place, end.ok()?.offset))),
        ))
    };
    let (stable, ends) =
        tokio::try_join!(list(IsolationLevel::ReadCommitted), list(IsolationLevel::ReadUncommitted))?;
    copied_until.retain(|place, _| stable.get(place).is_some_and(|stable| ends.get(place) > Some(stable)));
    if copied_until.is_empty() {
        return Ok(Vec::new());
    }
    let mut open = Vec::new();
    for (place, producers) in target.describe_producers(&Vec::from_iter(copied_until.keys().cloned())).await?
    {
        let behind = producers.into_iter().flatten().filter(|one| {
            one.transaction_start_offset
                .zip(copied_until.get(&place))
                .is_some_and(|(start, until)| start >= *until)
        });
        open.extend(behind.map(|one| (place.clone(), one.producer_id)));
    }
    Ok(open)
}

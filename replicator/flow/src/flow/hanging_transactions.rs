//! Ends a flow's own transactions whose markers the target has lost.
//!
//! The coordinator has ended such a transaction, so fencing does not reach it, and the partition's next marker would decide about it. A
//! commit would show records twice that the flow has copied again, and an abort would hide records that its position has passed.

use std::collections::BTreeMap;
use std::time::Duration;

use strait_client::{ClientError, Cluster, IsolationLevel, ListOffsetsAt, TransactionResult};
use strait_replicator_core::copy::{Identity, Position};
use strait_replicator_core::topic_partition::TopicPartition;
use tracing::warn;

use super::copy::Coordinator;

/// A partition without a leader must not hold up the start for longer.
const PATIENCE: Duration = Duration::from_secs(2);

type Place = (String, i32);

/// The open transactions of the remote partitions.
#[derive(Default)]
struct Open {
    /// Each with its producer id, and with the result that agrees with the stored position.
    transactions: Vec<(Place, i64, TransactionResult)>,
    /// The partitions that did not answer.
    unknown: Vec<Place>,
}

/// Ends the transactions of the `fenced` identities that are still open.
pub(super) async fn end(
    target: &Cluster,
    fenced: &[(Coordinator, Identity)],
    positions: &BTreeMap<TopicPartition, Position>,
) -> Result<(), String> {
    if fenced.is_empty() {
        return Ok(());
    }
    let open = find(target, positions).await.map_err(|error| error.to_string())?;
    for (coordinator, identity) in fenced {
        let mut identity = *identity;
        for result in [TransactionResult::Commit, TransactionResult::Abort] {
            let own = open.transactions.iter().filter(|one| (one.1, one.2) == (identity.producer_id, result));
            let places = Vec::from_iter(own.map(|(place, ..)| place.clone()));
            let Some((topic, partition)) = places.first() else { continue };
            warn!(
                topic,
                partition,
                count = places.len(),
                ?result,
                "the target has lost the marker of one of Strait's transactions, so Strait writes it again"
            );
            identity = coordinator
                .write_markers(identity, &places, result)
                .await
                .map_err(|error| error.to_string())?;
        }
    }
    match open.unknown.first() {
        Some((topic, partition)) => {
            Err(format!("{} partitions did not answer, such as {topic}-{partition}", open.unknown.len()))
        }
        None => Ok(()),
    }
}

async fn find(target: &Cluster, positions: &BTreeMap<TopicPartition, Position>) -> Result<Open, ClientError> {
    let metadata = target.refresh(None).await?;
    let copied_until = BTreeMap::from_iter(positions.iter().filter_map(|(name, position)| {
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
    let (mut open, mut blocked) = (Open::default(), Vec::new());
    for place in places {
        match stable.get(&place).zip(ends.get(&place)) {
            Some((stable, end)) if stable < end => blocked.push(place),
            Some(_) => {}
            None => open.unknown.push(place),
        }
    }
    if blocked.is_empty() {
        return Ok(open);
    }
    for (place, producers) in target.describe_producers(&blocked).await? {
        let (Ok(producers), Some(&until)) = (producers, copied_until.get(&place)) else {
            open.unknown.push(place);
            continue;
        };
        open.transactions.extend(producers.iter().filter_map(|one| {
            let is_passed = one.transaction_start_offset? < until;
            let result = if is_passed { TransactionResult::Commit } else { TransactionResult::Abort };
            Some((place.clone(), one.producer_id, result))
        }));
    }
    Ok(open)
}

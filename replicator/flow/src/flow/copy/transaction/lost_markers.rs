//! Ends a flow's own transactions whose markers the target has lost.
//!
//! The coordinator has ended such a transaction, so fencing does not reach it, and the partition's next marker would decide about it. A
//! commit would show records twice that the flow has copied again, and an abort would hide records that its position has passed.

use std::collections::BTreeMap;
use std::time::Duration;

use strait_client::{ClientError, Cluster, IsolationLevel, ListOffsetsAt, TransactionResult};
use strait_replicator_core::copy::Identity;
use tracing::warn;

use super::coordinator::{Coordinator, TransactionError};

/// A partition without a leader must not hold up the flow for longer, at its start or after a leader change.
const PATIENCE: Duration = Duration::from_secs(2);

/// A coordinator that has lost more epochs than this is not brought up to date.
const MOST_LOST_EPOCHS: usize = 1_000;

type Place = (String, i32);

/// The remote partitions to check, each with the offset at which its committed copies end.
pub(in crate::flow) type CopiedUntil = BTreeMap<Place, i64>;

/// The open transactions of some remote partitions.
#[derive(Default)]
pub(in crate::flow) struct OpenTransactions {
    /// Each with its producer id, and with the result that agrees with the flow's position.
    transactions: Vec<(Place, i64, TransactionResult)>,
    /// The highest epoch that these partitions have seen of each producer id. They refuse a marker with a lower one.
    epochs: BTreeMap<i64, i32>,
}

impl OpenTransactions {
    /// A partition that does not answer must not stop the others, so it only causes a warning.
    pub(in crate::flow) async fn find(target: &Cluster, flow: &str, copied_until: CopiedUntil) -> Self {
        let mut open = Self::default();
        let error = match open.read(target, copied_until).await {
            Ok(unknown) => unknown.first().map(|(topic, partition)| {
                format!("{} partitions did not answer, such as {topic}-{partition}", unknown.len())
            }),
            Err(error) => Some(error.to_string()),
        };
        if let Some(error) = error {
            warn!(
                flow,
                error,
                "failed to check whether the target has lost transaction markers; if it has lost records, run `strait flow restart` when it answers again"
            );
        }
        open
    }

    /// Ends the transactions of `identity`, which the coordinator has just issued, and returns the identity to continue with.
    pub(in crate::flow) async fn end(
        &self,
        coordinator: &Coordinator,
        mut identity: Identity,
    ) -> Result<Identity, TransactionError> {
        for _ in 0..MOST_LOST_EPOCHS {
            if self.epochs.get(&identity.producer_id) <= Some(&i32::from(identity.producer_epoch)) {
                break;
            }
            identity = coordinator.initialize().await?;
        }
        for result in [TransactionResult::Commit, TransactionResult::Abort] {
            let own = self.transactions.iter().filter(|one| (one.1, one.2) == (identity.producer_id, result));
            let places = Vec::from_iter(own.map(|(place, ..)| place.clone()));
            let Some((topic, partition)) = places.first() else { continue };
            warn!(
                topic,
                partition,
                count = places.len(),
                ?result,
                "the target has lost the marker of one of Strait's transactions, so Strait writes it again"
            );
            identity = coordinator.write_markers(identity, &places, result).await?;
        }
        Ok(identity)
    }

    /// Returns the partitions that did not answer.
    async fn read(
        &mut self,
        target: &Cluster,
        mut copied_until: CopiedUntil,
    ) -> Result<Vec<Place>, ClientError> {
        if copied_until.is_empty() {
            return Ok(Vec::new());
        }
        let mut topics = Vec::from_iter(copied_until.keys().map(|(topic, _)| topic.clone()));
        topics.dedup();
        let metadata = target.refresh(Some(&topics)).await?;
        copied_until.retain(|(topic, partition), _| {
            metadata.topics.get(topic).is_some_and(|topic| topic.partitions.contains_key(partition))
        });
        let places = Vec::from_iter(copied_until.keys().cloned());
        let list = async |isolation| {
            let listed =
                target.list_offsets_within(PATIENCE, &places, ListOffsetsAt::Latest, isolation).await?;
            Ok::<_, ClientError>(BTreeMap::from_iter(
                listed.into_iter().filter_map(|(place, end)| Some((place, end.ok()?.offset))),
            ))
        };
        let (stable, ends) =
            tokio::try_join!(list(IsolationLevel::ReadCommitted), list(IsolationLevel::ReadUncommitted))?;
        let (mut unknown, mut blocked) = (Vec::new(), Vec::new());
        for place in places {
            match stable.get(&place).zip(ends.get(&place)) {
                Some((stable, end)) if stable < end => blocked.push(place),
                Some(_) => {}
                None => unknown.push(place),
            }
        }
        if blocked.is_empty() {
            return Ok(unknown);
        }
        for (place, producers) in target.describe_producers(&blocked).await? {
            let (Ok(producers), Some(&until)) = (producers, copied_until.get(&place)) else {
                unknown.push(place);
                continue;
            };
            for one in producers.iter().filter(|one| one.transaction_start_offset.is_some()) {
                let highest = self.epochs.entry(one.producer_id).or_default();
                *highest = one.producer_epoch.max(*highest);
            }
            self.transactions.extend(producers.iter().filter_map(|one| {
                let is_passed = one.transaction_start_offset? < until;
                let result = if is_passed { TransactionResult::Commit } else { TransactionResult::Abort };
                Some((place.clone(), one.producer_id, result))
            }));
        }
        Ok(unknown)
    }
}

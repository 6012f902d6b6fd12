//! Where the records that a failover has left unsent are now. A report says only where they were.

use std::collections::BTreeSet;
use std::time::Duration;

use strait_failover::Offsets;
use strait_failover::aside::SAVED;
use strait_replicator_core::copy::UNSENT;
use tokio::time::timeout;

use super::FailoverOperations;
use super::progress::starts_at;

/// A person waits for the answer.
const PATIENCE: Duration = Duration::from_secs(2);

/// A part is `None` if its cluster has not answered.
#[derive(Debug, Default)]
pub struct Whereabouts {
    /// The target's topics for saved records.
    pub saved_topics: Option<BTreeSet<String>>,
    /// The log start offsets of the source's partitions that had unsent records.
    pub log_starts: Option<Offsets>,
}

impl FailoverOperations {
    /// Asks both clusters, unless the flow's ledger has no such records.
    pub async fn whereabouts_of_unsent(&self, id: &str) -> Whereabouts {
        let context = &self.context;
        let unsent = context.control.stored_losses(id).into_iter().filter(|loss| loss.reason == UNSENT);
        let places =
            Vec::from_iter(BTreeSet::from_iter(unsent.map(|loss| (loss.name.topic, loss.name.partition))));
        let Some(flow) = context.applied_flow(id).filter(|_| !places.is_empty()) else {
            return Whereabouts::default();
        };
        let saved_topics = async {
            let listed = context.connect(&flow.target).await.ok()?.refresh(None).await.ok()?;
            Some(listed.topics.keys().filter(|topic| topic.ends_with(SAVED)).cloned().collect())
        };
        let log_starts = async {
            let source = context.connect(&flow.source).await.ok()?;
            let listed = source.refresh(None).await.ok()?;
            let present = places.iter().filter(|(topic, _)| listed.topics.contains_key(topic));
            starts_at(&source, &flow.source, &Vec::from_iter(present.cloned())).await.ok()
        };
        let (saved_topics, log_starts) =
            tokio::join!(timeout(PATIENCE, saved_topics), timeout(PATIENCE, log_starts));
        Whereabouts { saved_topics: saved_topics.ok().flatten(), log_starts: log_starts.ok().flatten() }
    }
}

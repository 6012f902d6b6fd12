//! Connections to clusters beside those of the copy, shared by all flows.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use strait_client::Cluster;
use strait_failover::readiness::facts::Known;
use strait_failover::scale::Scale;
use strait_replicator_flow::configuration;
use tokio::time::timeout;

use super::lock;
use crate::failover::FailoverContext;

/// For one question, with all that it needs.
const LIMIT: Duration = Duration::from_secs(4);

/// With how it was reached, since that may change.
type Connected = (configuration::Cluster, Cluster);
/// Locked while it is connected to.
type Slot = Arc<tokio::sync::Mutex<Option<Connected>>>;

#[derive(Clone)]
pub(in crate::failover) struct Clusters {
    context: FailoverContext,
    slots: Arc<Mutex<BTreeMap<String, Slot>>>,
    limit: Duration,
}

impl Clusters {
    pub(in crate::failover) fn new(context: FailoverContext) -> Self {
        Self { context, slots: Arc::default(), limit: LIMIT }
    }

    /// The same connections, with the time that the questions about a flow of this size need.
    pub(in crate::failover) fn scaled(&self, scale: Scale) -> Self {
        Self { limit: scale.apply(LIMIT), ..self.clone() }
    }

    /// Asks a cluster something. One that is known not to answer is not waited for.
    pub(in crate::failover) async fn ask<T, F: Future<Output = Known<T>>>(
        &self,
        alias: &str,
        question: impl FnOnce(Cluster) -> F,
    ) -> Known<T> {
        if self.context.status.cluster_failure(alias).is_some() {
            return Err(format!("{alias} does not answer"));
        }
        let answered = timeout(self.limit, async { question(self.connected(alias).await?).await }).await;
        answered.unwrap_or_else(|_| {
            // A line that was cut is reopened the next time.
            lock(&self.slots).remove(alias);
            Err(format!("{alias} did not answer within {:?}", self.limit))
        })
    }

    async fn connected(&self, alias: &str) -> Known<Cluster> {
        let slot = lock(&self.slots).entry(alias.to_owned()).or_default().clone();
        let mut slot = slot.lock().await;
        let configured = self.context.control.monitored().borrow().clusters.get(alias).cloned();
        if let Some((known, cluster)) = slot.as_ref()
            && Some(known) == configured.as_ref()
            // A connection never accepts another cluster than the one that it met first.
            && self.context.status.cluster_id(alias).is_none_or(|id| Some(id) == cluster.cluster_id())
        {
            return Ok(cluster.clone());
        }
        let cluster = self.context.connect(alias).await.map_err(|error| error.to_string())?;
        *slot = configured.map(|configured| (configured, cluster.clone()));
        Ok(cluster)
    }
}

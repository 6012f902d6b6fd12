//! Finds the remote topics that another source feeds too, from the claims in the target's state topic.

use std::collections::BTreeMap;

use strait_replicator_core::copy::{CopiedTopic, other_source};

use super::{GroupTask, SyncError};
use crate::state_topic::Isolation;

impl GroupTask {
    /// Those of these source topics whose remote topic has another source, each with that source's flow. A flow claims a topic before it
    /// writes there, so the answer covers every record below an offset that was translated earlier.
    pub(super) async fn other_sources(
        &self,
        topics: Vec<&String>,
    ) -> Result<BTreeMap<String, String>, SyncError> {
        if topics.is_empty() {
            return Ok(BTreeMap::new());
        }
        let mut claims = self.claims.lock().await;
        let read = self.context.state.catch_up(&mut claims, Isolation::OutsideTransactions).await;
        read.map_err(SyncError::TargetState)?;
        let target = self.context.target.metadata().await;
        let shared = topics.into_iter().filter_map(|topic| {
            let remote = target.topics.get(&*self.known_topic(topic).remote)?;
            let copied = CopiedTopic {
                topic: topic.clone(),
                remote_topic: remote.name.clone(),
                remote_topic_id: remote.id,
            };
            let flow = other_source(&self.context.route, &copied, &claims.state)?.to_owned();
            Some((topic.clone(), flow))
        });
        Ok(shared.collect())
    }
}

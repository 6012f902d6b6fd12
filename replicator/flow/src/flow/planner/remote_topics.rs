//! What the state topic has of remote topics: written before they are made, so that whoever finds one can know what it is.

use std::collections::BTreeSet;

use strait_replicator_core::state_record::{Key, RemoteTopic, Value};
use strait_replicator_core::topic_plan::SourceTopic;

use super::listing::Listing;
use super::{PlanError, Planner};
use crate::status::{TopicNotCopied, TopicState};

impl Planner {
    /// Records what remote topics are copies of, and which settings the flow gives them.
    pub(super) async fn record_remote_topics(
        &mut self,
        listing: &Listing,
        sources: &[SourceTopic],
    ) -> Result<(), PlanError> {
        let mut changed = Vec::new();
        for SourceTopic { name, remote_name, configs, .. } in sources {
            let origins = listing.origins.of_copy(&self.context.source_cluster_id, name, remote_name);
            let at_target = listing.settings.at_target(remote_name);
            let (configs, before) = (configs.as_deref().unwrap_or_default(), self.set_by_flow(remote_name));
            let settings = self.context.rules.configs.set_by_flow(configs, at_target, before);
            let remote = RemoteTopic { origins, settings };
            if self.context.remote_topics.get(remote_name) != Some(&remote) {
                changed.push((remote_name.clone(), remote));
            }
        }
        self.write_remote_topics(changed).await
    }

    /// Remote topics of this flow whose topics the source no longer has.
    pub(super) fn orphans(&self, listing: &Listing) -> Vec<TopicNotCopied> {
        let orphan = |(remote, record): (&String, &RemoteTopic)| {
            let mut origins = record.origins.iter();
            let origin = origins.find(|origin| origin.cluster_id == self.context.source_cluster_id);
            // A topic that keeps its name has no origin.
            let topic = origin.map_or(remote, |origin| &origin.topic);
            let is_orphan =
                listing.target.topics.contains_key(remote) && !listing.source.topics.contains_key(topic);
            is_orphan.then(|| TopicNotCopied {
                topic: topic.clone(),
                remote_topic: remote.clone(),
                state: TopicState::Orphaned,
                reason: format!("the source no longer lists it; {remote} remains at the target"),
            })
        };
        self.context.remote_topics.iter().filter_map(orphan).collect()
    }

    /// Names of settings that the flow set at a remote topic.
    pub(super) fn set_by_flow(&self, remote: &str) -> &BTreeSet<String> {
        static NONE: BTreeSet<String> = BTreeSet::new();
        self.context.remote_topics.get(remote).map_or(&NONE, |remote| &remote.settings)
    }

    async fn write_remote_topics(&mut self, changed: Vec<(String, RemoteTopic)>) -> Result<(), PlanError> {
        if changed.is_empty() {
            return Ok(());
        }
        let record = |(remote_topic, value): &(String, RemoteTopic)| {
            let key = Key::RemoteTopic {
                flow: self.context.flow.id(),
                source_cluster_id: self.context.source_cluster_id.clone(),
                remote_topic: remote_topic.clone(),
            };
            (key, Value::RemoteTopic(value.clone()))
        };
        self.context.state.write(changed.iter().map(record).collect()).await?;
        self.context.remote_topics.extend(changed);
        Ok(())
    }
}

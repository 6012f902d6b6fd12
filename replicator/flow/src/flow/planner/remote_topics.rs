//! What the state topic has of remote topics: written before they are made, so that whoever finds one can know what it is.

use std::collections::BTreeSet;

use strait_replicator_core::state_record::{Key, RemoteTopic, Value};
use strait_replicator_core::topic_plan::{ConfigOrigin, SourceTopic};

use super::listing::Listing;
use super::{PlanError, Planner, PlannerContext};
use crate::status::{TopicNotCopied, TopicState};

impl Planner {
    /// Records what remote topics are copies of, and which settings the flow gives them.
    pub(super) async fn record_remote_topics(
        &mut self,
        listing: &Listing,
        sources: &[SourceTopic],
    ) -> Result<(), PlanError> {
        let (mut changed, mut upstream) = (Vec::new(), Vec::new());
        for SourceTopic { name, remote_name, configs, .. } in sources {
            if self.is_original(listing, name, remote_name) {
                // A record would tell the flow in the other direction that the original is a copy.
                continue;
            }
            if name == remote_name {
                let clusters = listing.origins.clusters_with_same_name(name);
                let clusters = clusters.filter(|id| {
                    *id != self.context.source_cluster_id && *id != self.context.target_cluster_id
                });
                let keys = clusters.map(|cluster_id| self.remote_topic_key(cluster_id, remote_name));
                upstream.extend(keys.filter(|key| !self.recorded_upstream.contains(key)));
            }
            let origins = listing.origins.of_copy(&self.context.source_cluster_id, name, remote_name);
            let at_target = listing.settings.at_target(remote_name);
            let (configs, before) = (configs.as_deref().unwrap_or_default(), self.set_by_flow(remote_name));
            let mut settings = self.context.rules.configs.set_by_flow(configs, at_target, before);
            // The way back must not take a config that the target has refused for one that somebody has removed.
            let is_set = |name: &String| {
                at_target
                    .into_iter()
                    .flatten()
                    .any(|entry| entry.name == *name && entry.origin == ConfigOrigin::Topic)
            };
            settings.retain(|name| self.unmade.reason(remote_name, name).is_none() || is_set(name));
            let remote = RemoteTopic { origins, settings };
            if self.context.remote_topics.get(remote_name) != Some(&remote) {
                changed.push((remote_name.clone(), remote));
            }
        }
        self.write_upstream_clusters(upstream).await?;
        self.write_remote_topics(changed).await
    }

    /// Whether the topic at the target is the original of which the source's topic is a copy.
    pub(super) fn is_original(&self, listing: &Listing, topic: &str, remote: &str) -> bool {
        // An original can be recorded as a copy by the flow that copies back into it. Of two flows that have both
        // recorded a topic, the one that was failed over has the original at its source.
        let is_forward = || self.context.remote_topics.contains_key(remote) && self.has_operation;
        listing.origins.is_copy_of(topic, &self.context.target_cluster_id, remote) && !is_forward()
    }

    fn remote_topic_key(&self, source_cluster_id: &str, remote_topic: &str) -> Key {
        let (source_cluster_id, remote_topic) = (source_cluster_id.to_owned(), remote_topic.to_owned());
        Key::RemoteTopic { flow: self.context.flow.id(), source_cluster_id, remote_topic }
    }

    /// A topic that keeps its name over several hops gets an empty record for each cluster before the source, so that the
    /// flow which closes a ring recognizes the original.
    async fn write_upstream_clusters(&mut self, keys: Vec<Key>) -> Result<(), PlanError> {
        if !keys.is_empty() {
            let records = keys.iter().map(|key| (key.clone(), Value::RemoteTopic(RemoteTopic::default())));
            self.context.state.write(records.collect()).await?;
            self.recorded_upstream.extend(keys);
        }
        Ok(())
    }

    /// The topics of the source that have a record, each with its remote topic.
    pub(super) fn recorded_topics(&self) -> impl Iterator<Item = (&String, &String)> {
        self.context.remote_topics.iter().map(|(remote, record)| {
            (record.source_topic(&self.context.source_cluster_id).unwrap_or(remote), remote)
        })
    }

    /// Remote topics of this flow that get no more records, because the source no longer lists their topics, or these have other remote
    /// names now. The status replaces those that are only hidden.
    pub(super) fn orphans(&self, listing: &Listing) -> Vec<TopicNotCopied> {
        let PlannerContext { selection, flow, .. } = &self.context;
        let remaining =
            self.recorded_topics().filter(|(_, remote)| listing.target.topics.contains_key(*remote));
        let orphans = remaining.filter_map(|(topic, remote)| {
            let (state, cause) = match selection.policy.remote_topic(flow.name_of_source(), topic) {
                _ if !listing.source.topics.contains_key(topic) => {
                    (TopicState::Orphaned, "the source no longer lists this topic".to_owned())
                }
                name if name != *remote && selection.moves(topic) => {
                    (TopicState::Renamed, format!("this topic is copied to {name} now"))
                }
                _ => return None,
            };
            let reason = format!("{cause}; its copy {remote} remains at the target");
            Some(TopicNotCopied { topic: topic.clone(), remote_topic: remote.clone(), state, reason })
        });
        orphans.collect()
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
            let key = self.remote_topic_key(&self.context.source_cluster_id, remote_topic);
            (key, Value::RemoteTopic(value.clone()))
        };
        self.context.state.write(changed.iter().map(record).collect()).await?;
        self.context.remote_topics.extend(changed);
        Ok(())
    }
}

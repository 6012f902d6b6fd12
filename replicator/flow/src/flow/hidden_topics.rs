//! Tells a topic that was deleted at the source from one that Strait may no longer describe. Kafka leaves both out of its list of
//! all topics, and only answers differently when it is asked for them by name.

use std::collections::BTreeSet;

use strait_client::{ClientError, Cluster, Metadata};
use strait_replicator_core::rename::is_canary_topic;
use strait_replicator_core::selection::FlowSelection;

use crate::configuration::Flow;
use crate::status::HiddenTopic;

/// Looks for the hidden topics of one flow.
#[derive(Clone, Copy)]
pub struct HiddenTopicSearch<'a> {
    pub flow: &'a Flow,
    pub selection: &'a FlowSelection,
    pub source: &'a Cluster,
    /// All topics that the source lists.
    pub at_source: &'a Metadata,
    /// All topics that the target lists.
    pub at_target: &'a Metadata,
}

impl HiddenTopicSearch<'_> {
    /// Those of the `copied` topics of applications that the flow still selects, whose remote topics still exist, and that the source
    /// refuses to describe. The source is asked only if it does not list one of them.
    pub async fn among(self, copied: BTreeSet<&str>) -> Result<Vec<HiddenTopic>, ClientError> {
        let mut unlisted: Vec<HiddenTopic> =
            copied.into_iter().filter_map(|topic| self.unlisted(topic)).collect();
        if !unlisted.is_empty() {
            let names: Vec<String> = unlisted.iter().map(|one| one.topic.clone()).collect();
            let answer = self.source.refresh(Some(&names)).await?;
            unlisted.retain(|one| {
                answer.topics.get(&one.topic).is_some_and(|topic| topic.error.is_authorization())
            });
        }
        Ok(unlisted)
    }

    fn unlisted(self, topic: &str) -> Option<HiddenTopic> {
        let policy = &self.selection.policy;
        if self.at_source.topics.get(topic).is_some_and(|listed| !listed.error.is_authorization())
            || is_canary_topic(topic)
            || policy.is_heartbeats_topic(topic)
            || !self.selection.selects(topic).is_selected()
        {
            return None;
        }
        let remote_topic = policy.remote_topic(self.flow.name_of_source(), topic);
        let partitions = self.at_target.topics.get(&remote_topic)?.partitions.keys().copied().collect();
        Some(HiddenTopic { topic: topic.to_owned(), remote_topic, partitions })
    }
}

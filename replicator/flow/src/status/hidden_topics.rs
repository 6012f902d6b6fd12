//! Topics that a flow has copied, and that the source no longer lets it describe.

use std::collections::BTreeSet;
use std::sync::Arc;

use strait_replicator_core::copy::StateName;
use tokio::time::Instant;

use super::{FlowStatus, PartitionStatus, TopicNotCopied, TopicState};

/// A copied topic for which the source answers `TOPIC_AUTHORIZATION_FAILED`. Kafka gives that answer whether or not the topic
/// exists, so it is not known how many records the target lacks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HiddenTopic {
    pub topic: String,
    pub remote_topic: String,
    /// The partitions of the remote topic.
    pub partitions: Vec<i32>,
}

impl HiddenTopic {
    /// The cause, and what to do about it.
    pub fn reason(&self) -> String {
        let topic = &self.topic;
        format!(
            "Strait is unauthorized to describe it at the source (TOPIC_AUTHORIZATION_FAILED), so it may have records that the \
             target lacks. Grant Strait's principal Describe and Read on {topic}; if the topic was deleted or is no longer \
             needed, remove it from the flow's `topics` or add it to `topics_exclude`"
        )
    }

    /// Its partitions, of which neither the position nor the end is known.
    fn unmeasured_partitions(&self, state: StateName) -> impl Iterator<Item = PartitionStatus> {
        self.partitions.iter().map(move |partition| {
            PartitionStatus::new((&self.topic, *partition), &self.remote_topic, None, None, Instant::now())
                .in_state(state, self.reason())
        })
    }
}

impl FlowStatus {
    /// Whether the source hides a topic that the flow has copied.
    pub fn has_hidden_topics(&self) -> bool {
        !self.hidden_topics.is_empty()
    }

    pub(super) fn hidden_names(&self) -> BTreeSet<&str> {
        self.hidden_topics.iter().map(|hidden| hidden.topic.as_str()).collect()
    }

    /// These replace what was last known of the partitions of hidden topics.
    pub(super) fn hidden_partitions(&self) -> Vec<PartitionStatus> {
        let state = if self.state == StateName::Paused { StateName::Paused } else { StateName::Unauthorized };
        self.hidden_topics.iter().flat_map(|hidden| hidden.unmeasured_partitions(state)).collect()
    }

    /// Lists hidden topics as refused. By the source's list of topics alone they would be orphaned.
    pub(super) fn list_hidden_as_not_copied(&mut self) {
        let (names, mut listed) = (self.hidden_names(), BTreeSet::new());
        // Several shards may report the same topic.
        let hidden = self.hidden_topics.iter().filter(|hidden| listed.insert(hidden.topic.as_str()));
        let hidden = hidden.map(|hidden| TopicNotCopied {
            topic: hidden.topic.clone(),
            remote_topic: hidden.remote_topic.clone(),
            state: TopicState::Refused,
            reason: hidden.reason(),
        });
        let others = self.not_copied.iter().filter(|other| !names.contains(other.topic.as_str()));
        let all = hidden.chain(others.cloned()).collect();
        self.not_copied = Arc::new(all);
    }
}

//! Topics that are created at their first use (`AutoTopicCreationManager`). Clients ask again until the topic is there.

use std::sync::{Arc, PoisonError};
use std::time::Duration;

use strait_wire::error_code::ErrorCode;
use strait_wire::message::create_topics::{CreatableTopic, CreatableTopicConfig, CreateTopicsRequest};

use super::{Cluster, ForwardError, Sender};
use crate::settings::{NumberKey, broker_keys, cluster_keys};
use crate::state::controller::NewTopic;
use crate::state::topics::{GROUP_TOPIC, TRANSACTION_TOPIC};

/// Most topics whose creation is under way.
const MOST_TOPICS: usize = 1_000;
/// After a refusal, before the same topic is tried again.
const BACKOFF: Duration = Duration::from_secs(1);
/// Of CreateTopics; all controllers of Kafka 4 serve it.
const VERSION: i16 = 7;

impl Cluster {
    /// Asks the controller for a topic, in a client's name or this broker's. Does not wait.
    pub(crate) fn create_topic(self: &Arc<Self>, topic: NewTopic, sender: Option<Sender>) {
        let mut pending = self.topics_in_creation.lock().unwrap_or_else(PoisonError::into_inner);
        if pending.len() >= MOST_TOPICS || !pending.insert(topic.name.clone()) {
            return;
        }
        let (cluster, name) = (Arc::clone(self), topic.name.clone());
        tokio::spawn(self.tasks.finite("topic creation", async move {
            let refusal =
                cluster.request_topic(topic, sender).await.unwrap_or_else(|error| Some(error.to_string()));
            if let Some(error) = refusal {
                tracing::warn!(topic = name, error, "failed to create the topic automatically");
                tokio::time::sleep(BACKOFF).await;
            }
            cluster.topics_in_creation.lock().unwrap_or_else(PoisonError::into_inner).remove(&name);
        }));
    }

    /// Returns the controller's reason where it refuses.
    async fn request_topic(
        &self,
        topic: NewTopic,
        sender: Option<Sender>,
    ) -> Result<Option<String>, ForwardError> {
        let request = CreateTopicsRequest { topics: vec![self.replicated(topic)], ..Default::default() };
        let response = match sender {
            Some(sender) => self.forward(&sender, &request, VERSION).await?,
            None => self.forwarding.call(&request).await?,
        };
        let Some(result) = response.topics.into_iter().next() else { return Ok(None) };
        let code = ErrorCode(result.error_code);
        let is_there = matches!(code, ErrorCode::NONE | ErrorCode::TOPIC_ALREADY_EXISTS);
        Ok((!is_there).then(|| result.error_message.unwrap_or_else(|| code.to_string())))
    }

    /// The topic with its replication factor. What this broker's settings leave open, the controller's decide.
    fn replicated(&self, mut topic: NewTopic) -> CreatableTopic {
        let settings = &self.settings;
        let given = |key: NumberKey| settings.given(key).map_or(-1, |_| settings.number(key));
        let factor = match topic.name.as_str() {
            GROUP_TOPIC => settings.number(cluster_keys::OFFSETS_TOPIC_REPLICATION_FACTOR),
            TRANSACTION_TOPIC => {
                let min_isr = settings.number(cluster_keys::TRANSACTION_STATE_LOG_MIN_ISR);
                topic.configs.insert("min.insync.replicas".to_owned(), Some(min_isr.to_string()));
                settings.number(cluster_keys::TRANSACTION_STATE_LOG_REPLICATION_FACTOR)
            }
            _ => given(broker_keys::DEFAULT_REPLICATION_FACTOR),
        };
        CreatableTopic {
            name: topic.name,
            num_partitions: topic
                .partitions
                .or(given(broker_keys::NUM_PARTITIONS).try_into().ok())
                .unwrap_or(-1),
            replication_factor: factor.try_into().unwrap_or(-1),
            assignments: Vec::new(),
            configs: topic
                .configs
                .into_iter()
                .map(|(name, value)| CreatableTopicConfig { name, value })
                .collect(),
        }
    }
}

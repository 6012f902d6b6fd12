//! Configurations of topics and of brokers.

use std::collections::BTreeMap;
use std::time::Duration;

use strait_wire::message::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult,
};
use strait_wire::message::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use tokio::time::timeout;

use super::topics::TopicResults;
use crate::cluster::Cluster;
use crate::error::{BrokerError, ClientError, check_code};

/// Kafka's `ConfigResource.Type`.
const TOPIC: i8 = 2;
const BROKER: i8 = 4;
/// Kafka's `AlterConfigOp.OpType`.
const SET: i8 = 0;
const DELETE: i8 = 1;
/// Topics in one request: a response has some 4 KiB for each.
const TOPICS_AT_ONCE: usize = 500;
/// How many brokers are asked for a config that all share, and how long each may take.
const BROKERS_ASKED: usize = 3;
const BROKER_PATIENCE: Duration = Duration::from_secs(2);

/// A configuration of a topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicConfig {
    pub name: String,
    /// `None` when it is sensitive.
    pub value: Option<String>,
    /// Kafka's `ConfigSource`: 1 is the topic itself, 5 the default.
    pub source: i8,
    pub sensitive: bool,
    pub read_only: bool,
}

impl TopicConfig {
    /// Whether the topic overrides the broker's value and the default.
    pub fn is_set_by_topic(&self) -> bool {
        self.source == 1
    }
}

/// The configurations of each topic.
pub type TopicConfigs = Vec<(String, Result<Vec<TopicConfig>, BrokerError>)>;

/// Changes to the configurations of one topic.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TopicConfigChange {
    pub topic: String,
    pub set: BTreeMap<String, String>,
    /// Overrides to remove.
    pub delete: Vec<String>,
}

impl Cluster {
    /// The current values of some configurations of a broker, without those that it does not know. Needs permission
    /// DESCRIBE_CONFIGS on the cluster.
    pub async fn describe_broker_configs(
        &self,
        id: i32,
        names: &[&str],
    ) -> Result<BTreeMap<String, String>, ClientError> {
        let resource = DescribeConfigsResource {
            resource_type: BROKER,
            resource_name: id.to_string(),
            configuration_keys: Some(names.iter().map(|name| (*name).to_owned()).collect()),
        };
        let request =
            DescribeConfigsRequest { resources: vec![resource], ..DescribeConfigsRequest::default() };
        let response = self.connection_to(id).await?.call(&request).await?;
        let mut values = BTreeMap::new();
        for broker in response.results {
            check_code(broker.error_code, broker.error_message)
                .map_err(ClientError::refused::<DescribeConfigsRequest>)?;
            values.extend(broker.configs.into_iter().filter_map(|config| Some((config.name, config.value?))));
        }
        Ok(values)
    }

    /// The value of a config that all brokers should share, from the first one that answers. It is `None` if that broker hides it.
    pub async fn describe_shared_config(&self, name: &str) -> Result<Option<String>, ClientError> {
        let mut last = ClientError::NoBrokers;
        for id in self.in_order_of_asking(&*self.metadata().await).into_iter().take(BROKERS_ASKED) {
            match timeout(BROKER_PATIENCE, self.describe_broker_configs(id, &[name])).await {
                Ok(Ok(mut values)) => return Ok(values.remove(name)),
                Ok(Err(refusal @ ClientError::Broker { .. })) => return Err(refusal),
                Ok(Err(error)) => last = error,
                Err(_) => {}
            }
        }
        Err(last)
    }

    /// All configurations of some topics, with values of the broker and defaults.
    pub async fn describe_topic_configs(&self, topics: &[String]) -> Result<TopicConfigs, ClientError> {
        self.describe_configs_of(topics, None).await
    }

    /// Some configurations of some topics, which needs little of the broker.
    pub async fn describe_some_topic_configs(
        &self,
        topics: &[String],
        names: &[&str],
    ) -> Result<TopicConfigs, ClientError> {
        self.describe_configs_of(topics, Some(names)).await
    }

    async fn describe_configs_of(
        &self,
        topics: &[String],
        names: Option<&[&str]>,
    ) -> Result<TopicConfigs, ClientError> {
        let mut described = Vec::with_capacity(topics.len());
        for topics in topics.chunks(TOPICS_AT_ONCE) {
            let response = self.call_any(&describe_request(topics, names)).await?;
            described.extend(response.results.into_iter().map(|topic| {
                let entries = topic.configs.into_iter().map(entry).collect();
                (topic.resource_name, check_code(topic.error_code, topic.error_message).map(|()| entries))
            }));
        }
        Ok(described)
    }

    /// Sets and removes overrides; all others stay.
    pub async fn incremental_alter_configs(
        &self,
        changes: &[TopicConfigChange],
        validate_only: bool,
    ) -> Result<TopicResults, ClientError> {
        let mut altered = Vec::with_capacity(changes.len());
        for changes in changes.chunks(TOPICS_AT_ONCE) {
            let resources = changes.iter().map(alteration).collect();
            let request = IncrementalAlterConfigsRequest { resources, validate_only };
            let response = self.call_controller(&request).await?;
            altered.extend(
                response
                    .responses
                    .into_iter()
                    .map(|topic| (topic.resource_name, check_code(topic.error_code, topic.error_message))),
            );
        }
        Ok(altered)
    }
}

fn describe_request(topics: &[String], names: Option<&[&str]>) -> DescribeConfigsRequest {
    let keys = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
    let resources = topics.iter().map(|topic| DescribeConfigsResource {
        resource_type: TOPIC,
        resource_name: topic.clone(),
        configuration_keys: names.map(keys),
    });
    DescribeConfigsRequest { resources: resources.collect(), ..DescribeConfigsRequest::default() }
}

fn entry(config: DescribeConfigsResourceResult) -> TopicConfig {
    TopicConfig {
        name: config.name,
        value: config.value,
        source: config.config_source,
        sensitive: config.is_sensitive,
        read_only: config.read_only,
    }
}

fn alteration(change: &TopicConfigChange) -> AlterConfigsResource {
    let set = change.set.iter().map(|(name, value)| AlterableConfig {
        name: name.clone(),
        config_operation: SET,
        value: Some(value.clone()),
    });
    let delete = change.delete.iter().map(|name| AlterableConfig {
        name: name.clone(),
        config_operation: DELETE,
        value: None,
    });
    AlterConfigsResource {
        resource_type: TOPIC,
        resource_name: change.topic.clone(),
        configs: set.chain(delete).collect(),
    }
}

//! Topics of both sides: partitions, replicas, and the configs that matter for a failover.

use crate::failover::records::AGE_LIMITS;
use std::collections::BTreeMap;

use strait_client::{Cluster, Metadata, TopicConfig};
use strait_failover::readiness::facts::{
    Known, Retention, SourceTopic, TargetPartition, TargetTopic, TargetTopics,
};
use strait_replicator_flow::topic_names::is_own_topic;

const LEAST_IN_SYNC: &str = "min.insync.replicas";
const CONFIGS: [&str; 6] =
    [LEAST_IN_SYNC, "cleanup.policy", "retention.ms", "retention.bytes", AGE_LIMITS[0], AGE_LIMITS[1]];
/// What a target needs besides remote topics, once somebody uses it.
const NEEDED: [&str; 2] = ["__consumer_offsets", "__transaction_state"];

/// Topics of the source with their remote topics.
pub(super) type Copied = BTreeMap<String, String>;

/// Topics, and why their configs are not known.
pub(super) type WithConfigs<T> = (T, Option<String>);

type Configs = BTreeMap<String, Vec<TopicConfig>>;

pub(super) async fn of_source(cluster: Cluster, copied: &Copied) -> Known<WithConfigs<Vec<SourceTopic>>> {
    let names: Vec<String> = copied.keys().cloned().collect();
    let metadata = refresh(&cluster, &names).await?;
    let (configs, reason) = configs(&cluster, names).await;
    let topics = copied.iter().filter_map(|(name, remote_topic)| {
        // One that was deleted stays at the target as it is.
        let topic = metadata.topics.get(name).filter(|topic| !topic.partitions.is_empty())?;
        Some(SourceTopic {
            name: name.clone(),
            remote_topic: remote_topic.clone(),
            partitions: topic.partitions.len(),
            replicas: topic
                .partitions
                .values()
                .map(|partition| partition.replicas.len())
                .min()
                .unwrap_or_default(),
            retention: retention(&configs, name),
            age_limit: AGE_LIMITS.into_iter().find_map(|config| {
                let ms = value(&configs, name, config)?.parse().ok()?;
                (ms < i64::MAX).then_some((config, ms))
            }),
        })
    });
    Ok((topics.collect(), reason))
}

pub(super) async fn of_target(cluster: Cluster, copied: &Copied) -> Known<WithConfigs<TargetTopics>> {
    let names = copied.values().cloned().chain(NEEDED.map(str::to_owned)).collect::<Vec<String>>();
    let metadata = refresh(&cluster, &names).await?;
    let mut topics = BTreeMap::new();
    let there: Vec<String> = names.into_iter().filter(|name| metadata.topics.contains_key(name)).collect();
    let (configs, reason) = configs(&cluster, there.clone()).await;
    for name in there {
        let Some(topic) = metadata.topics.get(&name) else { continue };
        if topic.partitions.is_empty() {
            if NEEDED.contains(&name.as_str()) {
                continue;
            }
            return Err(format!("{name}: {}", topic.error));
        }
        let partitions = topic.partitions.iter().map(|(index, partition)| TargetPartition {
            partition: *index,
            has_leader: partition.leader >= 0,
            replicas: partition.replicas.len(),
            in_sync: partition.in_sync_replicas.len(),
        });
        let least_in_sync = value(&configs, &name, LEAST_IN_SYNC).and_then(|value| value.parse().ok());
        let (partitions, retention) = (partitions.collect(), retention(&configs, &name));
        topics.insert(name, TargetTopic { partitions, least_in_sync, retention });
    }
    Ok((TargetTopics { has_controller: metadata.controller_id >= 0, topics }, reason))
}

async fn refresh(cluster: &Cluster, names: &[String]) -> Known<std::sync::Arc<Metadata>> {
    cluster.refresh(Some(names)).await.map_err(|error| error.to_string())
}

/// What a cluster does not report is no reason to know nothing else of it.
async fn configs(cluster: &Cluster, names: Vec<String>) -> (Configs, Option<String>) {
    if names.is_empty() {
        return (Configs::new(), None);
    }
    let described = match cluster.describe_some_topic_configs(&names, &CONFIGS).await {
        Ok(described) => described,
        Err(error) => return (Configs::new(), Some(error.to_string())),
    };
    let (mut configs, mut reason) = (Configs::new(), None);
    for (topic, described) in described {
        match described {
            Ok(described) => {
                configs.insert(topic, described);
            }
            Err(error)
                if error.code.is_authorization()
                    && !NEEDED.contains(&topic.as_str())
                    && !is_own_topic(&topic) =>
            {
                reason = Some(format!("{topic}: {error}"));
            }
            // It was deleted meanwhile, or Strait needs no permission to read its configs.
            Err(_) => {}
        }
    }
    (configs, reason)
}

fn value<'a>(configs: &'a Configs, topic: &str, name: &str) -> Option<&'a str> {
    configs.get(topic)?.iter().find(|config| config.name == name)?.value.as_deref()
}

fn retention(configs: &Configs, topic: &str) -> Retention {
    let value = |name| value(configs, topic, name);
    Retention::of(value("cleanup.policy"), value("retention.ms"), value("retention.bytes"))
}

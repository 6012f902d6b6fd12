//! Topics of both sides: partitions, replicas, and the configs that matter for a failover.

use std::collections::BTreeMap;

use strait_client::{ClientError, Cluster, ConnectionError, ErrorCode, Metadata};
use strait_failover::differences::{COMPARED_CONFIGS, ConfigPolicy};
use strait_failover::readiness::facts::{Known, SourceTopic, TargetPartition, TargetTopic, TargetTopics};
use strait_replicator_core::topic_plan::ConfigEntry;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::flow::config_entry;
use strait_replicator_flow::topic_names::is_own_topic;

use crate::failover::FailoverContext;

const LEAST_IN_SYNC: &str = "min.insync.replicas";
/// What a target needs besides remote topics, once somebody uses it.
const NEEDED: [&str; 2] = ["__consumer_offsets", "__transaction_state"];

/// Topics of the source with their remote topics.
pub(super) type Copied = BTreeMap<String, String>;

/// Topics, and why their configs are not known.
pub(super) type WithConfigs<T> = (T, Option<String>);

type Configs = BTreeMap<String, Vec<ConfigEntry>>;

pub(super) async fn of_source(cluster: Cluster, copied: &Copied) -> Known<WithConfigs<Vec<SourceTopic>>> {
    let names: Vec<String> = copied.keys().cloned().collect();
    let metadata = refresh(&cluster, &names).await?;
    let (mut configs, reason) = known_configs(&cluster, &names).await;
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
            configs: configs.remove(name).unwrap_or_default(),
        })
    });
    Ok((topics.collect(), reason))
}

pub(super) async fn of_target(cluster: Cluster, copied: &Copied) -> Known<WithConfigs<TargetTopics>> {
    let names = copied.values().cloned().chain(NEEDED.map(str::to_owned)).collect::<Vec<String>>();
    let metadata = refresh(&cluster, &names).await?;
    let mut topics = BTreeMap::new();
    let there: Vec<String> = names.into_iter().filter(|name| metadata.topics.contains_key(name)).collect();
    let (mut configs, reason) = known_configs(&cluster, &there).await;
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
        let configs = configs.remove(&name).unwrap_or_default();
        let least = configs.iter().find(|config| config.name == LEAST_IN_SYNC);
        let least_in_sync = least.and_then(|config| config.value.as_ref()?.parse().ok());
        topics.insert(name, TargetTopic { partitions: partitions.collect(), least_in_sync, configs });
    }
    Ok((TargetTopics { has_controller: metadata.controller_id >= 0, topics }, reason))
}

async fn refresh(cluster: &Cluster, names: &[String]) -> Known<std::sync::Arc<Metadata>> {
    cluster.refresh(Some(names)).await.map_err(|error| error.to_string())
}

/// What a cluster does not report is no reason to know nothing else of it.
async fn known_configs(cluster: &Cluster, names: &[String]) -> WithConfigs<Configs> {
    read_configs(cluster, names).await.unwrap_or_else(|reason| (Configs::new(), Some(reason)))
}

/// The compared configs of those topics that exist, and why the cluster will not report some of them. An error may pass.
pub(in crate::failover) async fn read_configs(
    cluster: &Cluster,
    names: &[String],
) -> Known<WithConfigs<Configs>> {
    let (mut known, mut unknown) = (Configs::new(), None);
    if names.is_empty() {
        return Ok((known, None));
    }
    let described = match cluster.describe_some_topic_configs(names, &COMPARED_CONFIGS).await {
        Ok(described) => described,
        Err(error @ ClientError::Connection(ConnectionError::Unsupported(_))) => {
            return Ok((known, Some(error.to_string())));
        }
        Err(error) => return Err(error.to_string()),
    };
    for (topic, configs) in described {
        match configs {
            Ok(configs) if !configs.is_empty() => {
                drop(known.insert(topic, configs.into_iter().map(config_entry).collect()))
            }
            // Strait needs no permission to read their configs.
            _ if NEEDED.contains(&topic.as_str()) || is_own_topic(&topic) => {}
            Ok(_) => unknown = Some(format!("{topic} shows no configs")),
            Err(error) if error.code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => {}
            Err(error) if error.code.is_authorization() => unknown = Some(format!("{topic}: {error}")),
            Err(error) => return Err(format!("{topic}: {error}")),
        }
    }
    Ok((known, unknown))
}

/// A config is left out only if all flows of the pair that Strait has not derived exclude it. Without such a flow, `flow` decides.
pub(in crate::failover) fn config_policy(context: &FailoverContext, flow: &Flow) -> ConfigPolicy {
    let both = [Some(flow.clone()), context.applied_flow(&flow.reversed().id())];
    let own = Vec::from_iter(both.into_iter().flatten().filter(|one| !context.control.is_derived(&one.id())));
    let flows = if own.is_empty() { std::slice::from_ref(flow) } else { &own };
    let rules = Vec::from_iter(flows.iter().map(Flow::config_rules));
    let is_excluded =
        |name: &&str| rules.iter().all(|rules| rules.as_ref().is_ok_and(|rules| rules.is_excluded(name)));
    ConfigPolicy {
        is_synced: flow.sync_topic_configs,
        is_standby: flow.standby,
        excluded: COMPARED_CONFIGS.into_iter().filter(is_excluded).collect(),
        flows: flows.iter().map(Flow::id).collect(),
    }
}

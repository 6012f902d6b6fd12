//! A test restore: Apache Kafka starts from the backup on loopback, and must describe what the backup has. All brokers
//! of the backup are fenced there, so the real cluster is not contacted.

// The throw-away node.
mod kafka;

use std::collections::BTreeSet;
use std::path::Path;

use strait_broker_core::metadata::{ClusterImage, QuotaEntity, TOPIC_RESOURCE, restored_image};
use strait_broker_core::topic_config::definition;
use strait_client::{Acl, ClientConfig, ClientError, Cluster, Connection};
use strait_wire::ids::Uuid;
use strait_wire::message::metadata::MetadataRequest;
use strait_wire::metadata_record::MetadataRecord;

use super::error::BackupError;
use super::restore::Restore;
use kafka::TestNode;

const TOPICS_PER_REQUEST: usize = 500;

/// How many things were compared, and those that differ.
pub(super) async fn run(
    installation: &Path,
    cluster_id: &str,
    image: &ClusterImage,
) -> Result<(usize, Vec<String>), BackupError> {
    let node =
        TestNode::start(installation, cluster_id, &restored_image(image, Restore::DEFAULT_MARGIN)?).await?;
    let described = describe(&node.address, image).await?;
    let expected: BTreeSet<_> = image.records().filter_map(|record| expected_line(image, record)).collect();
    let missing = expected
        .difference(&described)
        .map(|line| format!("in the backup, but missing from the restored Kafka: {line}"));
    let more = described
        .difference(&expected)
        .map(|line| format!("in the restored Kafka, but not in the backup: {line}"));
    Ok((expected.len(), missing.chain(more).collect()))
}

fn partition_line(topic: &str, id: Uuid, index: i32, replicas: &[i32]) -> String {
    format!("partition {topic}-{index} of topic id {id} on {replicas:?}")
}

/// Kafka describes values as it has parsed them, and leaves out configs that it has removed.
fn config_line(topic: &str, name: &str, value: &str) -> Option<String> {
    let value = value.replace(char::is_whitespace, "").to_lowercase();
    let value = value.parse::<f64>().map_or(value, |number| number.to_string());
    definition(name).map(|_| format!("config {name}={value} of topic {topic}"))
}

fn quota_line(entity: &QuotaEntity, key: &str, value: f64) -> String {
    format!("quota {key}={value} of {entity:?}")
}

fn user_line(name: &str, mechanism: i8, iterations: i32) -> String {
    format!("user {name} with mechanism {mechanism} and {iterations} iterations")
}

fn expected_line(image: &ClusterImage, record: MetadataRecord) -> Option<String> {
    Some(match record {
        MetadataRecord::Partition(partition) => {
            let topic = image.topic(partition.topic_id)?;
            partition_line(&topic.name, topic.id, partition.partition_id, &partition.replicas)
        }
        MetadataRecord::Config(config) if config.resource_type == TOPIC_RESOURCE => {
            config_line(&image.topic_by_name(&config.resource_name)?.name, &config.name, &config.value?)?
        }
        MetadataRecord::AccessControlEntry(acl) => {
            let acl = Acl {
                resource_type: acl.resource_type,
                resource_name: acl.resource_name,
                pattern_type: acl.pattern_type,
                principal: acl.principal,
                host: acl.host,
                operation: acl.operation,
                permission: acl.permission_type,
            };
            format!("{acl:?}")
        }
        MetadataRecord::ClientQuota(quota) => {
            let entity = quota.entity.into_iter().map(|part| (part.entity_type, part.entity_name)).collect();
            quota_line(&entity, &quota.key, quota.value)
        }
        MetadataRecord::UserScramCredential(user) => user_line(&user.name, user.mechanism, user.iterations),
        _ => return None,
    })
}

async fn describe(address: &str, image: &ClusterImage) -> Result<BTreeSet<String>, ClientError> {
    let config = ClientConfig { bootstrap: vec![address.to_owned()], ..ClientConfig::default() };
    let mut lines = BTreeSet::new();
    for topic in Connection::open(&config, address).await?.call(&MetadataRequest::default()).await?.topics {
        let name = topic.name.unwrap_or_default();
        lines.extend(topic.partitions.iter().map(|partition| {
            partition_line(&name, topic.topic_id, partition.partition_index, &partition.replica_nodes)
        }));
    }
    let cluster = Cluster::connect(config).await?;
    let configured = image.resources(TOPIC_RESOURCE).filter_map(|name| image.topic_by_name(name));
    for topics in configured.map(|topic| topic.name.clone()).collect::<Vec<_>>().chunks(TOPICS_PER_REQUEST) {
        for (topic, configs) in cluster.describe_topic_configs(topics).await? {
            let own = configs.into_iter().flatten().filter(|config| config.is_set_by_topic());
            lines.extend(own.filter_map(|config| config_line(&topic, &config.name, &config.value?)));
        }
    }
    lines.extend(cluster.describe_acls().await?.iter().map(|acl| format!("{acl:?}")));
    lines.extend(
        cluster
            .describe_client_quotas()
            .await?
            .iter()
            .map(|quota| quota_line(&quota.entity, &quota.key, quota.value)),
    );
    lines.extend(
        cluster
            .describe_scram_users()
            .await?
            .iter()
            .map(|user| user_line(&user.name, user.mechanism, user.iterations)),
    );
    Ok(lines)
}

//! Whether the flow in the other direction is there, and may write where this one reads.

use strait_client::{Cluster, ErrorCode, NewTopic};
use strait_failover::readiness::facts::{Known, ReverseFlow};
use strait_replicator_flow::configuration::{Flow, Rename};
use strait_replicator_flow::flow::Monitored;
use strait_replicator_flow::topic_names::CURRENT;
use strait_wire::message::describe_cluster::DescribeClusterRequest;
use strait_wire::message::metadata::{MetadataRequest, MetadataRequestTopic};

use super::clusters::Clusters;

/// Bits of authorized operations: Kafka's codes of `AclOperation`.
const WRITE: i32 = 1 << 4;
const CREATE: i32 = 1 << 5;
/// What brokers before Kafka 2.3 answer.
const NOT_TOLD: i32 = i32::MIN;

fn of<'a>(configured: &'a Monitored, flow: &Flow) -> Option<&'a Flow> {
    let is_reverse = |other: &&Flow| other.source == flow.target && other.target == flow.source;
    configured.flows.iter().find(is_reverse)
}

/// Whether it copies what others write to remote topics.
pub(super) fn copies_back(configured: &Monitored, flow: &Flow) -> bool {
    let has_same_names = |reverse: &Flow| !reverse.paused && reverse.rename == Rename::Identity;
    flow.rename == Rename::Identity && of(configured, flow).is_some_and(has_same_names)
}

/// `topic` is one that is copied.
pub(super) async fn look(
    clusters: &Clusters,
    configured: &Monitored,
    flow: &Flow,
    topic: Option<&String>,
) -> ReverseFlow {
    let Some(reverse) = of(configured, flow) else { return ReverseFlow::Missing };
    let mut names = vec![CURRENT.state.to_owned()];
    if let (Some(topic), Ok(policy)) = (topic, reverse.policy()) {
        names.push(policy.remote_topic(reverse.name_of_source(), topic));
    }
    let lacks = clusters.ask(&flow.source, |cluster| lacking(cluster, names)).await;
    ReverseFlow::Configured { is_paused: reverse.paused, lacks }
}

/// Permissions that we lack to write to these topics, or to create them.
async fn lacking(cluster: Cluster, names: Vec<String>) -> Known<Vec<String>> {
    let metadata = cluster.metadata().await;
    let broker = metadata.brokers.keys().next().ok_or("no broker is known")?;
    let connection = cluster.connection_to(*broker).await.map_err(|error| error.to_string())?;
    let topics =
        names.iter().map(|name| MetadataRequestTopic { name: Some(name.clone()), ..Default::default() });
    let request = MetadataRequest {
        topics: Some(topics.collect()),
        allow_auto_topic_creation: false,
        include_topic_authorized_operations: true,
        ..MetadataRequest::default()
    };
    let response = connection.call(&request).await.map_err(|error| error.to_string())?;
    let (mut lacks, mut missing) = (Vec::new(), Vec::new());
    for topic in response.topics {
        let name = topic.name.unwrap_or_default();
        match ErrorCode(topic.error_code) {
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => missing.push(name),
            code if code.is_authorization() => lacks.push(format!("DESCRIBE on topic {name}")),
            code if !code.is_ok() => return Err(format!("{name}: {code}")),
            _ if topic.topic_authorized_operations == NOT_TOLD => {
                return Err("brokers before Kafka 2.3 do not tell permissions".to_owned());
            }
            _ if topic.topic_authorized_operations & WRITE == 0 => {
                lacks.push(format!("WRITE on topic {name}"))
            }
            _ => {}
        }
    }
    if !missing.is_empty() && !may_create(&connection).await {
        lacks.extend(not_creatable(&cluster, missing).await?);
    }
    Ok(lacks)
}

/// Whether any topic may be created. Who may not may still create some.
async fn may_create(connection: &strait_client::Connection) -> bool {
    let request =
        DescribeClusterRequest { include_cluster_authorized_operations: true, ..Default::default() };
    let told = connection.call(&request).await.map_or(0, |response| response.cluster_authorized_operations);
    told != NOT_TOLD && told & CREATE != 0
}

async fn not_creatable(cluster: &Cluster, names: Vec<String>) -> Known<Vec<String>> {
    let topics = names.into_iter().map(|name| NewTopic {
        name,
        partitions: 1,
        replication_factor: 1,
        ..NewTopic::default()
    });
    let checked = cluster.create_topics(topics.collect(), true).await.map_err(|error| error.to_string())?;
    let refused = checked
        .into_iter()
        .filter(|(_, checked)| checked.as_ref().is_err_and(|error| error.code.is_authorization()));
    Ok(refused.map(|(name, _)| format!("CREATE on topic {name}")).collect())
}

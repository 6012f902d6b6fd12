//! Leaders and replicas. Requests go to broker 3, so that Strait forwards them.

use anyhow::{Result, ensure};
use strait_client::{Call, ClientConfig, Connection};
use strait_cluster_tests::kafka::Kafka;
use strait_cluster_tests::mixed::MixedCluster;
use strait_cluster_tests::wait::{self, Attempt};
use strait_wire::message::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use strait_wire::message::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use strait_wire::message::elect_leaders::ElectLeadersRequest;
use strait_wire::message::find_coordinator::FindCoordinatorRequest;
use strait_wire::message::metadata::{MetadataRequest, MetadataResponse, MetadataResponsePartition};

use super::{PATIENCE, STRAIT};

pub(crate) const INTERNAL: [&str; 2] = ["__consumer_offsets", "__transaction_state"];

pub(crate) fn call<R: Call>(broker: &Kafka, request: &R) -> Result<R::Response> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        Ok(Connection::open(&ClientConfig::default(), &broker.address()).await?.call(request).await?)
    })
}

/// Waits until a check passes.
pub(crate) fn eventually(what: &str, mut check: impl FnMut() -> Result<()>) -> Result<()> {
    wait::until(what, PATIENCE, || check().map(Attempt::Done))
}

pub(crate) fn metadata(broker: &Kafka) -> Result<MetadataResponse> {
    call(broker, &MetadataRequest { topics: None, ..Default::default() })
}

/// Waits until a broker knows these topics, or any if none is named, and all their partitions are as wanted.
pub(crate) fn wait_for(
    broker: &Kafka,
    what: &str,
    topics: &[&str],
    is_wanted: impl Fn(&MetadataResponsePartition) -> bool,
) -> Result<()> {
    eventually(what, || check(broker, topics, &is_wanted))
}

fn check(
    broker: &Kafka,
    topics: &[&str],
    is_wanted: impl Fn(&MetadataResponsePartition) -> bool,
) -> Result<()> {
    let mut known = metadata(broker)?.topics;
    known.retain(|topic| topics.is_empty() || topics.contains(&topic.name.as_deref().unwrap_or_default()));
    ensure!(known.len() >= topics.len(), "not all of {topics:?} exist");
    for topic in known {
        let other = topic.partitions.iter().find(|partition| !is_wanted(partition));
        ensure!(other.is_none(), "{:?}: {other:?}", topic.name);
    }
    Ok(())
}

/// Waits until no broker knows an under-replicated partition.
pub(crate) fn in_sync(cluster: &MixedCluster, topics: &[&str]) -> Result<()> {
    let is_in_sync = |one: &MetadataResponsePartition| {
        one.leader_id >= 0 && one.isr_nodes.len() == one.replica_nodes.len()
    };
    cluster
        .brokers
        .values()
        .try_for_each(|broker| wait_for(broker, "all replicas are in sync", topics, is_in_sync))
}

/// The brokers take turns as preferred leaders.
pub(crate) fn create(cluster: &MixedCluster, name: &str, partitions: i32, brokers: &[i32]) -> Result<()> {
    create_with(cluster, name, partitions, brokers, &[])
}

pub(crate) fn create_with(
    cluster: &MixedCluster,
    name: &str,
    partitions: i32,
    brokers: &[i32],
    configs: &[(&str, &str)],
) -> Result<()> {
    let config =
        |&(name, value): &(&str, &str)| CreatableTopicConfig { name: name.into(), value: Some(value.into()) };
    let mut broker_ids = brokers.to_vec();
    let assignments = (0..partitions).map(|partition_index| {
        broker_ids.rotate_left(1);
        CreatableReplicaAssignment { partition_index, broker_ids: broker_ids.clone() }
    });
    let topic = CreatableTopic {
        name: name.to_owned(),
        num_partitions: -1,
        replication_factor: -1,
        assignments: assignments.collect(),
        configs: configs.iter().map(config).collect(),
    };
    let response =
        call(cluster.broker(STRAIT), &CreateTopicsRequest { topics: vec![topic], ..Default::default() })?;
    ensure!(response.topics[0].error_code == 0, "{response:?}");
    in_sync(cluster, &[name])
}

/// As the first client does.
pub(crate) fn create_internal_topics(cluster: &MixedCluster) -> Result<()> {
    for key_type in [0, 1] {
        let request = FindCoordinatorRequest {
            key_type,
            coordinator_keys: vec!["any".to_owned()],
            ..Default::default()
        };
        eventually("a coordinator is found", || {
            let response = call(cluster.broker(STRAIT), &request)?;
            ensure!(response.coordinators[0].error_code == 0, "{response:?}");
            Ok(())
        })?;
    }
    in_sync(cluster, &INTERNAL)
}

/// Changes the replicas of all partitions of some topics, or of all if none is named.
pub(crate) fn reassign(
    cluster: &MixedCluster,
    topics: &[&str],
    change: impl Fn(&mut Vec<i32>),
) -> Result<()> {
    let broker = cluster.broker(STRAIT);
    let changed = metadata(broker)?.topics.into_iter().filter_map(|topic| {
        let name = topic.name.filter(|name| topics.is_empty() || topics.contains(&name.as_str()))?;
        let partitions = topic.partitions.into_iter().map(|mut partition| {
            change(&mut partition.replica_nodes);
            ReassignablePartition {
                partition_index: partition.partition_index,
                replicas: Some(partition.replica_nodes),
            }
        });
        Some(ReassignableTopic { name, partitions: partitions.collect() })
    });
    call(broker, &AlterPartitionReassignmentsRequest { topics: changed.collect(), ..Default::default() })
        .map(drop)
}

/// Makes a broker the preferred leader of the partitions that it has.
pub(crate) fn prefer(cluster: &MixedCluster, topics: &[&str], leader: i32) -> Result<()> {
    eventually("the preferred leader has changed", || {
        reassign(cluster, topics, |replicas| replicas.sort_by_key(|id| *id != leader))?;
        check(cluster.broker(STRAIT), topics, |one| !one.replica_nodes[1..].contains(&leader))
    })
}

/// Waits until the preferred leaders of some topics lead, or those of all.
pub(crate) fn elect(cluster: &MixedCluster, topics: &[&str]) -> Result<()> {
    let broker = cluster.broker(STRAIT);
    eventually("preferred leaders lead", || {
        call(broker, &ElectLeadersRequest { topic_partitions: None, ..Default::default() })?;
        check(broker, topics, |one| one.leader_id == one.replica_nodes[0])
    })
}

pub(crate) fn lead(cluster: &MixedCluster, topics: &[&str], leader: i32) -> Result<()> {
    prefer(cluster, topics, leader)?;
    elect(cluster, topics)
}

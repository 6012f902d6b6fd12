//! Requests and tools of administrators.

use std::fmt::Debug;
use std::fs;
use std::ops::RangeInclusive;

use anyhow::{Result, ensure};
use serde_json::json;
use strait_client::Call;
use strait_cluster_tests::admin;
use strait_cluster_tests::mixed::MixedCluster;
use strait_wire::message::api_versions::ApiVersionsRequest;
use strait_wire::message::describe_cluster::DescribeClusterRequest;
use strait_wire::message::describe_topic_partitions::DescribeTopicPartitionsRequest;
use strait_wire::message::elect_leaders::{ElectLeadersRequest, TopicPartitions};
use strait_wire::message::find_coordinator::FindCoordinatorRequest;
use strait_wire::message::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use strait_wire::message::metadata::{MetadataRequest, MetadataRequestTopic};

use super::{Run, STRAIT};
use crate::joined::load::numbers;
use crate::joined::partitions::{self, call, eventually};

/// Keys of the requests of which Kafka serves versions that Strait does not, as docs/cluster.md lists them.
const FEWER_VERSIONS: [RangeInclusive<i16>; 4] = [
    // OffsetCommit and OffsetFetch with topic ids.
    8..=9,
    // Share groups.
    76..=79,
    // AddRaftVoter and RemoveRaftVoter.
    80..=81,
    // Share groups, Streams groups, and UnregisterController.
    83..=94,
];
/// Keys with the version that Kafka 4.4 added and Strait lacks: ApiVersions, TxnOffsetCommit and DeleteGroups.
const ADDED_IN_4_4: [(i16, i16); 3] = [(18, 5), (28, 6), (42, 3)];

fn serves_kafkas_versions(cluster: &MixedCluster) -> Result<()> {
    let (client_software_name, client_software_version) = ("tests".to_owned(), "1".to_owned());
    let request = ApiVersionsRequest { client_software_name, client_software_version };
    let (kafka, strait) = (call(cluster.broker(1), &request)?, call(cluster.broker(STRAIT), &request)?);
    let mut missing = kafka.api_keys;
    ensure!(!missing.is_empty(), "Kafka has answered with error {}", kafka.error_code);
    missing.retain(|theirs| {
        let ours = strait.api_keys.iter().find(|ours| ours.api_key == theirs.api_key);
        let needed =
            theirs.max_version - i16::from(ADDED_IN_4_4.contains(&(theirs.api_key, theirs.max_version)));
        ours.is_none_or(|ours| ours.min_version > theirs.min_version || ours.max_version < needed)
    });
    missing.retain(|api| !FEWER_VERSIONS.iter().any(|keys| keys.contains(&api.api_key)));
    ensure!(missing.is_empty(), "Strait does not serve {missing:?}");
    Ok(())
}

/// Waits until a part of Strait's response equals Kafka's.
fn same<R: Call, T: PartialEq + Debug>(
    cluster: &MixedCluster,
    request: &R,
    part: impl Fn(R::Response) -> T,
) -> Result<()> {
    eventually(&format!("both answer {} alike", R::KEY), || {
        let (kafka, strait) =
            (part(call(cluster.broker(1), request)?), part(call(cluster.broker(STRAIT), request)?));
        ensure!(kafka == strait, "Kafka: {kafka:?}\nStrait: {strait:?}");
        Ok(())
    })
}

/// A topic is created, changed and deleted through Strait, and both kinds of broker describe the same cluster.
pub(super) fn answers_like_kafka(run: &mut Run) -> Result<()> {
    let (cluster, strait) = (&run.cluster, run.cluster.broker(STRAIT));
    serves_kafkas_versions(cluster)?;
    partitions::create(cluster, "answers", 3, &[1, 2, STRAIT])?;
    admin::widen(strait, "answers", 4)?;
    admin::configure(strait, "answers", &[("retention.ms", "777000")])?;
    let config = AlterableConfig {
        name: "retention.ms".to_owned(),
        config_operation: 0,
        value: Some("long".to_owned()),
    };
    let wrong =
        AlterConfigsResource { resource_type: 2, resource_name: "answers".to_owned(), configs: vec![config] };
    same(cluster, &IncrementalAlterConfigsRequest { resources: vec![wrong], validate_only: false }, |all| {
        all
    })?;
    eventually("Strait has the config", || {
        ensure!(admin::configs(strait, "answers")?["retention.ms"] == "777000");
        Ok(())
    })?;
    let topic = MetadataRequestTopic { name: Some("automatic".to_owned()), ..Default::default() };
    call(
        strait,
        &MetadataRequest { topics: Some(vec![topic]), allow_auto_topic_creation: true, ..Default::default() },
    )?;
    partitions::in_sync(cluster, &["automatic"])?;
    same(cluster, &MetadataRequest { topics: None, ..Default::default() }, |mut response| {
        response.topics.sort_by_key(|topic| topic.name.clone());
        response.topics.iter_mut().for_each(|topic| topic.partitions.sort_by_key(|one| one.partition_index));
        (response.cluster_id, response.brokers, response.topics)
    })?;
    same(cluster, &DescribeClusterRequest::default(), |response| response.brokers)?;
    same(
        cluster,
        &DescribeTopicPartitionsRequest { response_partition_limit: 12, ..Default::default() },
        |all| all,
    )?;
    let coordinator_keys = ["a", "b", "c", "d"].map(str::to_owned).into();
    same(cluster, &FindCoordinatorRequest { coordinator_keys, ..Default::default() }, |response| {
        response.coordinators.iter().map(|found| (found.node_id, found.port)).collect::<Vec<_>>()
    })?;
    let topic = TopicPartitions { topic: "answers".to_owned(), partitions: vec![0, 9] };
    same(
        cluster,
        &ElectLeadersRequest { topic_partitions: Some(vec![topic]), ..Default::default() },
        |all| all,
    )?;
    ["answers", "automatic"].iter().try_for_each(|topic| admin::delete(strait, topic))?;
    is_removed(cluster, "answers-0")
}

fn is_removed(cluster: &MixedCluster, partition: &str) -> Result<()> {
    eventually("Strait has removed its replica", || {
        ensure!(!cluster.broker(STRAIT).folder()?.join("data").join(partition).exists());
        Ok(())
    })
}

/// `kafka-reassign-partitions` gives Strait 100 partitions under load, after a throttled attempt that is cancelled.
pub(super) fn reassignment(run: &mut Run) -> Result<()> {
    const NAME: &str = "reassigned";
    let cluster = &run.cluster;
    partitions::create(cluster, NAME, 100, &[1, 2])?;
    let mut producer = numbers::start(&cluster.addresses(), NAME, 100);
    producer.reach(1_000)?;
    let plan = tempfile::NamedTempFile::new()?;
    let moves: Vec<_> = (0..100)
        .map(|index| json!({"topic": NAME, "partition": index, "replicas": [STRAIT, 1, 2]}))
        .collect();
    fs::write(&plan, json!({"version": 1, "partitions": moves}).to_string())?;
    let tool = |action| {
        format!(
            "reassign.ReassignPartitionsCommand --reassignment-json-file {} {action}",
            plan.path().display()
        )
    };
    cluster.tools(&[&tool("--execute --throttle 1")])?;
    let cancelled = cluster.tools(&[&tool("--cancel")])?;
    ensure!(cancelled[0].contains("Successfully cancelled"), "{cancelled:?}");
    partitions::in_sync(cluster, &[NAME])?;
    cluster.tools(&[&tool("--execute --throttle 1000000")])?;
    partitions::wait_for(cluster.broker(1), "Strait is in sync", &[NAME], |one| {
        one.isr_nodes.contains(&STRAIT)
    })?;
    let printed = cluster.tools(&[
        &tool("--verify"),
        "LeaderElectionCommand --election-type preferred --all-topic-partitions",
    ])?;
    ensure!(printed[0].matches("is completed").count() == 100, "{printed:?}");
    partitions::wait_for(cluster.broker(1), "Strait leads", &[NAME], |one| one.leader_id == STRAIT)?;
    producer.reach(producer.done() + 300)?;
    producer.stop()?.check(&cluster.addresses(), NAME)?;
    admin::delete(cluster.broker(STRAIT), NAME)?;
    is_removed(cluster, "reassigned-99")
}

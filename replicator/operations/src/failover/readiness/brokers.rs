//! What brokers tell of their machines: disks, and the time.

use futures_util::future::join_all;
use strait_client::{Cluster, ErrorCode};
use strait_failover::readiness::facts::{Disk, Known};
use strait_replicator_flow::clock::unix_ms;
use strait_wire::message::describe_log_dirs::{DescribeLogDirsRequest, DescribeLogDirsResult};
use strait_wire::message::describe_quorum::{DescribeQuorumRequest, PartitionData, TopicData};

/// Kafka's log of its metadata, whose leader is the active controller.
const METADATA_TOPIC: &str = "__cluster_metadata";

/// The folders for logs of all brokers.
pub(super) async fn disks(cluster: Cluster) -> Known<Vec<Disk>> {
    let metadata = cluster.refresh(Some(&[])).await.map_err(|error| error.to_string())?;
    // No topic is asked about: the folders are told all the same.
    let request = DescribeLogDirsRequest { topics: Some(Vec::new()) };
    let (cluster, request) = (&cluster, &request);
    let answers = join_all(metadata.brokers.keys().map(|broker| async move {
        let connection = cluster.connection_to(*broker).await.map_err(|error| error.to_string())?;
        let response = connection.call(request).await.map_err(|error| error.to_string())?;
        match ErrorCode(response.error_code) {
            ErrorCode::NONE if response.results.is_empty() => {
                Err(format!("broker {broker} reports no log directory"))
            }
            ErrorCode::NONE => Ok(response.results.into_iter().map(|folder| disk(*broker, folder)).collect()),
            code => Err(format!("broker {broker}: {code}")),
        }
    }));
    let disks: Known<Vec<Vec<Disk>>> = answers.await.into_iter().collect();
    Ok(disks?.into_iter().flatten().collect())
}

fn disk(broker: i32, folder: DescribeLogDirsResult) -> Disk {
    let code = ErrorCode(folder.error_code);
    Disk {
        broker,
        folder: folder.log_dir,
        bytes: (folder.total_bytes >= 0).then_some((folder.total_bytes, folder.usable_bytes)),
        error: (!code.is_ok()).then(|| code.to_string()),
    }
}

/// How far the clock of the active controller is ahead of ours. It tells its time as that of its own last fetch.
pub(super) async fn clock_ahead(cluster: Cluster) -> Known<f64> {
    let connection = cluster.any_broker().await.map_err(|error| error.to_string())?;
    let partitions = vec![PartitionData { partition_index: 0 }];
    let topics = vec![TopicData { topic_name: METADATA_TOPIC.to_owned(), partitions }];
    let asked_ms = unix_ms();
    let response =
        connection.call(&DescribeQuorumRequest { topics }).await.map_err(|error| error.to_string())?;
    let answered_ms = unix_ms();
    let code = ErrorCode(response.error_code);
    if !code.is_ok() {
        return Err(code.to_string());
    }
    let quorum = response.topics.into_iter().flat_map(|topic| topic.partitions).next();
    let quorum = quorum.ok_or("no controller answers")?;
    let leader = quorum.current_voters.iter().find(|voter| voter.replica_id == quorum.leader_id);
    let told_ms = leader.map_or(-1, |leader| leader.last_caught_up_timestamp);
    if told_ms < 0 {
        return Err(
            "its controller does not report its clock; that needs KRaft and Kafka 3.3 or later".to_owned()
        );
    }
    // It was told between question and answer: what both may be apart is no difference.
    let ahead_ms = (told_ms - answered_ms).max(0) + (told_ms - asked_ms).min(0);
    Ok(ahead_ms as f64 / 1_000.0)
}

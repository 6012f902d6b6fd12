//! A broker that returns with a new disk has a new directory id. The controller elects no replica that it knows in another
//! directory (KIP-858), so it is told where they are now.

use std::time::Duration;

use strait_broker_core::metadata::ClusterImage;
use strait_wire::error_code::ErrorCode;
use strait_wire::ids::Uuid;
use strait_wire::message::assign_replicas_to_dirs::{
    AssignReplicasToDirsRequest, DirectoryData, PartitionData, TopicData,
};

use crate::settings::cluster_keys;
use crate::state::cluster::Cluster;
use crate::state::node::Node;

/// Most partitions of one request, as in Kafka.
const MOST_PARTITIONS: usize = 2_250;
/// Until the image shows what was sent.
const PAUSE: Duration = Duration::from_secs(1);

/// Completes when the metadata has all replicas of this broker in `directory`. Later ones are placed there.
pub(super) async fn assign(node: &Node, cluster: &Cluster, directory: Uuid) {
    let controller =
        cluster.quorum.connection("directories", node.settings.millis(cluster_keys::REQUEST_TIMEOUT_MS));
    let broker_epoch = cluster.registration.borrow().epoch;
    loop {
        let topics = misplaced(&cluster.image(), node.id, directory);
        if topics.is_empty() {
            return;
        }
        let directories = vec![DirectoryData { id: directory, topics }];
        let request = AssignReplicasToDirsRequest { broker_id: node.id, broker_epoch, directories };
        match controller.call(&request).await.map(|response| ErrorCode(response.error_code)) {
            Ok(ErrorCode::NONE) => {}
            Ok(error) => {
                tracing::warn!(%error, "failed to report the log directory of this broker's replicas to the controller (AssignReplicasToDirs), retrying")
            }
            Err(error) => {
                tracing::warn!(%error, "failed to report the log directory of this broker's replicas to the controller (AssignReplicasToDirs), retrying")
            }
        }
        tokio::time::sleep(PAUSE).await;
    }
}

fn misplaced(image: &ClusterImage, broker: i32, directory: Uuid) -> Vec<TopicData> {
    let mut left = MOST_PARTITIONS;
    let topics = image.topics().filter_map(|topic| {
        let misplaced = topic.partitions.values().filter(|partition| {
            partition
                .replicas
                .iter()
                .zip(&partition.directories)
                .any(|(id, known)| *id == broker && *known != directory)
        });
        let partitions: Vec<_> =
            misplaced.take(left).map(|one| PartitionData { partition_index: one.partition_id }).collect();
        left -= partitions.len();
        (!partitions.is_empty()).then_some(TopicData { topic_id: topic.id, partitions })
    });
    topics.collect()
}

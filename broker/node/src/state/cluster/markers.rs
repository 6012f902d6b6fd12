//! A coordinator's markers go to the leaders of the transaction's partitions, this broker included
//! (`TransactionMarkerChannelManager`).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::join_all;
use strait_broker_core::topic_partition::{TopicPartition, by_topic};
use strait_broker_core::transactions::Markers;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest,
};

use super::Cluster;

const FIRST_BACKOFF: Duration = Duration::from_millis(10);
const LONGEST_BACKOFF: Duration = Duration::from_millis(500);
/// So many attempts take half a minute, longer than any change of leader.
const ATTEMPTS_PER_WARNING: u64 = 64;

impl Cluster {
    /// Completes when each partition has its marker or was deleted. A decided transaction can't be given up, so the
    /// attempts end only with the coordinator.
    pub(crate) async fn send_markers(&self, markers: &Markers) {
        let (mut left, mut backoff) = (markers.partitions.clone(), FIRST_BACKOFF);
        for attempt in 1_u64.. {
            let sent =
                self.by_leader(left).into_iter().map(|(leader, led)| self.send_to(leader, markers, led));
            let failed: BTreeMap<_, _> = join_all(sent).await.into_iter().flatten().collect();
            let Some((TopicPartition { topic, partition }, error)) = failed.first_key_value() else { return };
            if attempt.is_multiple_of(ATTEMPTS_PER_WARNING) {
                let transactional_id = &markers.transactional_id;
                tracing::warn!(
                    transactional_id,
                    topic,
                    partition,
                    error,
                    "the transaction marker has still not been written to the partition, retrying"
                );
            }
            left = failed.into_keys().collect();
            tokio::time::sleep(backoff).await;
            backoff = LONGEST_BACKOFF.min(backoff * 2);
        }
    }

    /// Without deleted partitions; those without a leader are under -1.
    fn by_leader(&self, partitions: BTreeSet<TopicPartition>) -> BTreeMap<i32, Vec<TopicPartition>> {
        let (image, mut leaders) = (self.image(), BTreeMap::<_, Vec<_>>::new());
        for partition in partitions {
            let topic = image.topic_by_name(&partition.topic);
            if let Some(known) = topic.and_then(|topic| topic.partitions.get(&partition.partition)) {
                leaders.entry(known.leader).or_default().push(partition);
            }
        }
        leaders
    }

    /// Returns the partitions that still need the marker, each with the reason.
    async fn send_to(
        &self,
        leader: i32,
        markers: &Markers,
        partitions: Vec<TopicPartition>,
    ) -> Vec<(TopicPartition, String)> {
        let response = match self.call(&self.for_markers, leader, &request(markers, &partitions)).await {
            Ok(response) => response,
            Err(error) => {
                return partitions.into_iter().map(|partition| (partition, error.to_string())).collect();
            }
        };
        let mut codes = BTreeMap::new();
        for topic in response.markers.iter().flat_map(|marker| &marker.topics) {
            for result in &topic.partitions {
                codes.insert(
                    TopicPartition::new(&topic.name, result.partition_index),
                    ErrorCode(result.error_code),
                );
            }
        }
        let failed = partitions.into_iter().filter_map(|partition| {
            match codes.get(&partition).copied().unwrap_or(ErrorCode::UNKNOWN_SERVER_ERROR) {
                // With a later epoch of the producer the partition is past this transaction.
                ErrorCode::NONE | ErrorCode::INVALID_PRODUCER_EPOCH => None,
                code => Some((partition, code.to_string())),
            }
        });
        failed.collect()
    }
}

fn request(markers: &Markers, partitions: &[TopicPartition]) -> WriteTxnMarkersRequest {
    let topics = by_topic(partitions)
        .map(|(name, partition_indexes)| WritableTxnMarkerTopic { name, partition_indexes });
    let marker = WritableTxnMarker {
        producer_id: markers.producer_id,
        producer_epoch: markers.producer_epoch,
        transaction_result: markers.is_commit,
        topics: topics.collect(),
        coordinator_epoch: markers.coordinator_epoch,
        transaction_version: markers.version.level().try_into().unwrap_or_default(),
    };
    WriteTxnMarkersRequest { markers: vec![marker] }
}

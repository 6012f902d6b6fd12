//! WriteTxnMarkers (27), versions 1 to 2: from the transaction coordinators of a cluster, and what `kafka-transactions abort` sends.

use futures_util::future::join_all;
use strait_broker_core::acl::Operation;
use strait_broker_core::producer_state::Marker;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopic,
    WritableTxnMarkerTopicResult, WriteTxnMarkersRequest, WriteTxnMarkersResponse,
};
use tokio::time::Instant;

use crate::request::RequestContext;
use crate::settings::cluster_keys;
use crate::state::transactions::marker;

pub(crate) async fn handle(
    context: &RequestContext,
    request: WriteTxnMarkersRequest,
) -> WriteTxnMarkersResponse {
    let is_allowed =
        context.may_on_cluster(Operation::Alter) || context.may_on_cluster(Operation::ClusterAction);
    if is_allowed {
        context.exempt_from_quotas();
    }
    // All markers are appended before the first waits for its replicas.
    let markers = request.markers.iter().map(|marker| write(context, marker, is_allowed));
    WriteTxnMarkersResponse { markers: join_all(markers).await }
}

async fn write(
    context: &RequestContext,
    asked: &WritableTxnMarker,
    is_allowed: bool,
) -> WritableTxnMarkerResult {
    let producer = (asked.producer_id, asked.producer_epoch);
    let version = asked.transaction_version.into();
    let marker = marker(producer, asked.transaction_result, asked.coordinator_epoch, version);
    let topics = asked.topics.iter().map(|topic| write_topic(context, topic, marker, is_allowed));
    WritableTxnMarkerResult { producer_id: asked.producer_id, topics: join_all(topics).await }
}

async fn write_topic(
    context: &RequestContext,
    topic: &WritableTxnMarkerTopic,
    marker: Marker,
    is_allowed: bool,
) -> WritableTxnMarkerTopicResult {
    let node = &context.node;
    let append = |index: &i32| match node.topics.partition(&topic.name, *index) {
        _ if !is_allowed => Err(ErrorCode::CLUSTER_AUTHORIZATION_FAILED),
        Some(partition) => node.transactions.write_marker(&partition, marker).map(|end| (partition, end)),
        None => Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
    };
    let appended: Vec<_> = topic.partition_indexes.iter().map(|index| (*index, append(index))).collect();
    let deadline = Instant::now() + node.settings.millis(cluster_keys::REQUEST_TIMEOUT_MS);
    let partitions = appended.into_iter().map(|(partition_index, appended)| async move {
        let error = match appended {
            Ok((partition, end)) => {
                partition.replicated(end, deadline).await.err().unwrap_or(ErrorCode::NONE)
            }
            Err(error) => error,
        };
        WritableTxnMarkerPartitionResult { partition_index, error_code: error.0 }
    });
    WritableTxnMarkerTopicResult { name: topic.name.clone(), partitions: join_all(partitions).await }
}

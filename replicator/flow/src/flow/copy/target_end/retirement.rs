//! Writes the markers that retire the producer ids of partitions, so that the target refuses their late requests.

use std::collections::{BTreeMap, HashMap};

use strait_client::{Connection, ConnectionError, TopicPartition};
use strait_replicator_core::copy::{Identities, marker_epoch};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest,
};

use crate::clock::unix_ms;

/// With transaction version 2, a broker logs a line for each marker that ends no transaction.
const MARKERS_VERSION: i16 = 1;

/// Returns the first error, or else success, for each partition that the broker has answered for. It answers when its in-sync replicas
/// have the markers. Each of `partitions` is a topic, an index and the serial number to retire.
pub(super) async fn retire(
    connection: &Connection,
    identities: &Identities,
    partitions: &[(&str, i32, u16)],
) -> Result<HashMap<TopicPartition, ErrorCode>, ConnectionError> {
    let mut by_serial: BTreeMap<u16, BTreeMap<&str, Vec<i32>>> = BTreeMap::new();
    for &(topic, partition, serial) in partitions {
        by_serial.entry(serial).or_default().entry(topic).or_default().push(partition);
    }
    let mut codes = HashMap::new();
    let version = connection.version_of::<WriteTxnMarkersRequest>().ok();
    let Some(version) = version.filter(|_| !by_serial.is_empty()) else { return Ok(codes) };
    let mut markers = Vec::new();
    for (serial, topics) in by_serial {
        let topics = Vec::from_iter(topics.into_iter().map(|(name, partition_indexes)| {
            WritableTxnMarkerTopic { name: name.to_owned(), partition_indexes }
        }));
        markers.extend(identities.retiring(serial).map(|identity| WritableTxnMarker {
            producer_id: identity.producer_id,
            producer_epoch: identity.producer_epoch,
            transaction_result: false,
            topics: topics.clone(),
            coordinator_epoch: marker_epoch(unix_ms()),
            transaction_version: 0,
        }));
    }
    let response =
        connection.call_at(&WriteTxnMarkersRequest { markers }, version.min(MARKERS_VERSION)).await?;
    for topic in response.markers.into_iter().flat_map(|marker| marker.topics) {
        for one in topic.partitions {
            let code = codes.entry((topic.name.clone(), one.partition_index)).or_insert(ErrorCode::NONE);
            if code.is_ok() {
                *code = ErrorCode(one.error_code);
            }
        }
    }
    Ok(codes)
}

//! One fetch of one partition, outside a fetch session.
//!
//! A [`PartitionReader`](super::PartitionReader) sends these. Code that must choose the connection or the topic id itself sends them
//! directly.

use std::time::Duration;

use strait_client::{Connection, ConnectionError, UnsupportedApiError};
use strait_wire::error_code::ErrorCode;
use strait_wire::ids::Uuid;
use strait_wire::message::fetch::{FetchPartition, FetchRequest, FetchResponse, FetchTopic, PartitionData};
use tokio::time::Instant;

/// From this version on, a fetch names the leader epoch that it read last, and is told where that epoch ended (KIP-595).
const LAST_EPOCH_VERSION: i16 = 12;
/// From this version on, a fetch names topics by their ids.
pub(super) const TOPIC_ID_VERSION: i16 = 13;

/// How long a fetch is repeated while a quota withholds its records.
const THROTTLED_LIMIT: Duration = Duration::from_secs(60);

/// By default, a fetch includes uncommitted records, does not wait, and is sent once.
#[derive(Debug, Default)]
pub(crate) struct PartitionFetch<'a> {
    pub(crate) topic: &'a str,
    /// If this is zero, the request names the topic.
    pub(crate) topic_id: Uuid,
    pub(crate) partition: i32,
    pub(crate) offset: i64,
    pub(crate) max_bytes: i32,
    pub(crate) max_wait_ms: i32,
    pub(crate) is_committed: bool,
    /// The leader epoch of the batch before `offset`, if the broker should report a log that has diverged.
    pub(crate) last_epoch: Option<i32>,
    /// Repeats the fetch while a quota withholds the records, so that a response without records means the end of the log.
    pub(crate) outlasts_throttling: bool,
}

/// Why a fetch returned no data. Each caller reports this in its own words.
#[derive(Debug)]
pub(crate) enum FetchError {
    Connection(ConnectionError),
    Unsupported(UnsupportedApiError),
    /// The response does not include the partition.
    Missing,
    Refused(ErrorCode),
}

impl PartitionFetch<'_> {
    pub(crate) async fn send(&self, connection: &Connection) -> Result<PartitionData, FetchError> {
        let highest = connection.version_of::<FetchRequest>().map_err(FetchError::Unsupported)?;
        let (request, version) = self.request(highest);
        let began = Instant::now();
        let response = loop {
            let response = connection.call_at(&request, version).await.map_err(FetchError::Connection)?;
            // The broker or the connection waits out the throttle time.
            if !(self.outlasts_throttling && is_withheld(&response)) {
                break response;
            }
            if began.elapsed() >= THROTTLED_LIMIT {
                return Err(FetchError::Refused(ErrorCode::THROTTLING_QUOTA_EXCEEDED));
            }
        };
        let data = response.responses.into_iter().flat_map(|topic| topic.partitions).next();
        let data = data.ok_or(FetchError::Missing)?;
        let code = ErrorCode(data.error_code);
        if code.is_ok() { Ok(data) } else { Err(FetchError::Refused(code)) }
    }

    /// The request and its version, for a broker that speaks versions up to `highest`.
    fn request(&self, highest: i16) -> (FetchRequest, i16) {
        let by_id = highest >= TOPIC_ID_VERSION && self.topic_id != Uuid::ZERO;
        let version = if by_id { highest } else { highest.min(TOPIC_ID_VERSION - 1) };
        let partitions = vec![FetchPartition {
            partition: self.partition,
            fetch_offset: self.offset,
            last_fetched_epoch: self.last_epoch.filter(|_| version >= LAST_EPOCH_VERSION).unwrap_or(-1),
            partition_max_bytes: self.max_bytes,
            ..FetchPartition::default()
        }];
        let topic = match by_id {
            true => FetchTopic { topic_id: self.topic_id, partitions, ..FetchTopic::default() },
            false => FetchTopic { topic: self.topic.to_owned(), partitions, ..FetchTopic::default() },
        };
        let request = FetchRequest {
            max_wait_ms: self.max_wait_ms,
            min_bytes: 1,
            max_bytes: self.max_bytes,
            isolation_level: i8::from(self.is_committed),
            session_epoch: -1,
            topics: vec![topic],
            ..FetchRequest::default()
        };
        (request, version)
    }
}

/// While a quota is exceeded, Kafka answers without partitions, and Azure Event Hubs without records. Neither says anything about the log.
fn is_withheld(response: &FetchResponse) -> bool {
    let mut partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
    response.throttle_time_ms > 0
        && partitions.all(|one| {
            ErrorCode(one.error_code).is_ok() && one.records.as_ref().is_none_or(|records| records.is_empty())
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fetch_names_only_what_its_version_can_carry() {
        let (id, none) = (Uuid([7; 16]), Uuid::ZERO);
        for (highest, topic_id, last_epoch, expected) in [
            (17, id, Some(5), (17, "", id, 5)),
            (13, id, None, (13, "", id, -1)),
            (17, none, Some(5), (12, "orders", none, 5)),
            (12, id, Some(5), (12, "orders", none, 5)),
            (11, id, Some(5), (11, "orders", none, -1)),
        ] {
            let fetch = PartitionFetch { topic: "orders", topic_id, last_epoch, ..PartitionFetch::default() };
            let (request, version) = fetch.request(highest);
            let FetchTopic { topic, topic_id, partitions, .. } = &request.topics[0];
            let named = (version, topic.as_str(), *topic_id, partitions[0].last_fetched_epoch);
            assert_eq!(named, expected, "{fetch:?} up to version {highest}");
        }
    }
}

//! Lets the brokers of a side use up the producer ids that moving producers hold. The rule is in `strait-failover`.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::join_all;
use strait_client::{Cluster, Connection, ErrorCode};
use strait_failover::producer_ids::{blocks_of, ids_to_use_up};
use strait_wire::message::init_producer_id::InitProducerIdRequest;
use tokio::time::{sleep, timeout};

/// Producers are described for at most this many partitions.
const MOST_PARTITIONS: usize = 2_000;
/// A whole block of ids for each round trip.
const REQUESTS_AT_ONCE: i64 = 1_000;
/// The side stays closed for at most this long.
const LIMIT: Duration = Duration::from_secs(4);
/// A broker refuses requests for a moment while it asks the controller for the next block.
const BLOCK_WAIT: Duration = Duration::from_millis(10);

/// The blocks of producer ids that the producers of these topics hold.
pub(super) async fn blocks_in_use(cluster: &Cluster, topics: &[String]) -> Result<BTreeSet<i64>, String> {
    let places = {
        let metadata = cluster.metadata().await;
        let known = topics.iter().filter_map(|name| metadata.topics.get(name));
        let places =
            known.flat_map(|topic| topic.partitions.keys().map(|partition| (topic.name.clone(), *partition)));
        Vec::from_iter(places.take(MOST_PARTITIONS))
    };
    let described = cluster.describe_producers(&places).await.map_err(|error| error.to_string())?;
    let producers = described.into_iter().flat_map(|(_, producers)| producers.unwrap_or_default());
    Ok(blocks_of(producers.map(|producer| producer.producer_id)))
}

/// Makes each broker pass the ids of these blocks.
pub(super) async fn use_up(cluster: &Cluster, blocks: &BTreeSet<i64>) -> Result<(), String> {
    if blocks.is_empty() {
        return Ok(());
    }
    let brokers = cluster.metadata().await.brokers.keys().copied().collect::<Vec<_>>();
    let all = join_all(brokers.into_iter().map(async |broker| {
        // Requests that are still queued at the time limit must not delay those that open the side.
        let connection = cluster.dedicated(broker).await.map_err(|error| error.to_string())?;
        let mut count = 1;
        while count > 0 {
            let ids = join_all((0..count.min(REQUESTS_AT_ONCE)).map(|_| next_id(&connection))).await;
            match ids.into_iter().collect::<Result<Vec<_>, _>>()?.into_iter().flatten().max() {
                Some(last) => count = ids_to_use_up(last, blocks),
                None => sleep(BLOCK_WAIT).await,
            }
        }
        Ok::<_, String>(())
    }));
    timeout(LIMIT, all).await.map_err(|_| format!("it took longer than {LIMIT:?}"))?.into_iter().collect()
}

async fn next_id(connection: &Connection) -> Result<Option<i64>, String> {
    let request = InitProducerIdRequest {
        transactional_id: None,
        transaction_timeout_ms: i32::MAX,
        ..InitProducerIdRequest::default()
    };
    let response = connection.call(&request).await.map_err(|error| error.to_string())?;
    match ErrorCode(response.error_code) {
        ErrorCode::COORDINATOR_LOAD_IN_PROGRESS => Ok(None),
        code if code.is_ok() => Ok(Some(response.producer_id)),
        code => Err(code.to_string()),
    }
}

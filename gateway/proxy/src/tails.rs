//! Reads the copies in which a session must look for a resent batch, with Strait's own login.

use std::time::Duration;

use futures_util::future::join_all;
use strait_client::Cluster;
use strait_gateway_core::{Tail, TailRecords, Tails};
use strait_replicator_flow::partition_reader::PartitionReader;
use tokio::sync::Semaphore;
use tokio::time::timeout;
use tracing::warn;

/// The reads share their connections with the renewals of the lease.
const AT_ONCE: usize = 8;
/// For one tail. A client is waiting.
const READ_LIMIT: Duration = Duration::from_secs(5);
/// For all tails of a request. By then, clients with default settings have given it up.
const WAIT_LIMIT: Duration = Duration::from_secs(30);

/// Limits the reads at one cluster.
pub(crate) struct TailReader(Semaphore);

impl TailReader {
    pub(crate) fn new() -> Self {
        Self(Semaphore::new(AT_ONCE))
    }

    /// Returns whether the request that needs the `wanted` tails may continue.
    pub(crate) async fn read_all(&self, cluster: Option<Cluster>, tails: &Tails, wanted: &[Tail]) -> bool {
        let reads = wanted.iter().map(async |tail| {
            let _turn = self.0.acquire().await;
            let Some(cluster) = cluster.clone().filter(|_| tails.is_unread(tail)) else { return };
            let read = timeout(READ_LIMIT, read(cluster, tail)).await.map_err(|late| late.to_string());
            let error = match read.flatten().map(|records| tails.on_read(tail, records)) {
                Ok(true) => return,
                Ok(false) => "they are too many".to_owned(),
                Err(error) => {
                    tails.on_failure(tail);
                    error
                }
            };
            if !tails.is_unread(tail) {
                warn!(topic = tail.topic, partition = tail.partition, offsets = ?tail.offsets(), error, "failed to read the last copies before a failover, so a batch among them is doubled if its producer sends it again");
            }
        });
        drop(timeout(WAIT_LIMIT, join_all(reads)).await);
        !wanted.iter().any(|tail| tails.is_unread(tail))
    }
}

async fn read(cluster: Cluster, tail: &Tail) -> Result<TailRecords, String> {
    let (reader, mut records) =
        (PartitionReader::new(cluster, tail.topic.clone(), tail.partition), TailRecords::default());
    let leader = reader.leader().await.map_err(|error| error.to_string())?;
    let leader = leader.ok_or("the partition has no leader")?;
    let read = reader.read_until(&leader, tail.offsets(), |record| records.push(tail, &record)).await;
    read.map(|()| records).map_err(|error| error.to_string())
}

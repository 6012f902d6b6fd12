//! Measures the round-trip time to a broker. A far one gets more connections, fetch sessions and memory.

use std::time::Duration;

use strait_client::{ClientConfig, Connection, ConnectionError};
use strait_replicator_core::distance::FAR_MS;
use strait_wire::message::api_versions::ApiVersionsRequest;
use tokio::runtime::Builder;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, timeout};
use tracing::debug;

/// A broker is far if none of so many requests is answered quickly.
const PROBES: usize = 2;
/// The start of a shard with so many partitions keeps its thread busy, which makes every broker seem far.
const BUSY_PARTITIONS: usize = 1_000;
const SECOND_MEASUREMENT_LIMIT: Duration = Duration::from_secs(3);

/// `partitions` is the size of the shard on whose thread this runs.
pub(super) async fn measure_ms(
    connection: &Connection,
    config: &ClientConfig,
    partitions: usize,
) -> Result<u64, ConnectionError> {
    let measured_ms = probe_ms(connection).await?;
    if measured_ms < FAR_MS || partitions < BUSY_PARTITIONS {
        return Ok(measured_ms);
    }
    let again_ms = probe_on_idle_thread(config.clone(), connection.address().to_owned()).await;
    let again_ms = again_ms.inspect_err(
        |error| debug!(%error, measured_ms, "failed to confirm the round-trip time to a broker"),
    );
    Ok(again_ms.map_or(measured_ms, |again_ms| again_ms.min(measured_ms)))
}

/// This needs another connection, because a connection's responses are read on the thread that has opened it.
async fn probe_on_idle_thread(
    config: ClientConfig,
    address: String,
) -> Result<u64, Box<dyn std::error::Error + Send + Sync>> {
    let probing = spawn_blocking(move || {
        let probe = async { probe_ms(&Connection::open(&config, &address).await?).await };
        let runtime = Builder::new_current_thread().enable_all().build()?;
        Ok(runtime.block_on(async { timeout(SECOND_MEASUREMENT_LIMIT, probe).await })??)
    });
    probing.await?
}

async fn probe_ms(connection: &Connection) -> Result<u64, ConnectionError> {
    // Later versions need the client's name. Some services, such as MSK Serverless, lack the earliest ones.
    let version = connection.version_of::<ApiVersionsRequest>().map_or(0, |highest| highest.min(2));
    let mut round_trip_ms = u64::MAX;
    for _ in 0..PROBES {
        let sent = Instant::now();
        connection.call_at(&ApiVersionsRequest::default(), version).await?;
        round_trip_ms = round_trip_ms.min(u64::try_from(sent.elapsed().as_millis()).unwrap_or(u64::MAX));
        if round_trip_ms < FAR_MS {
            break;
        }
    }
    Ok(round_trip_ms)
}

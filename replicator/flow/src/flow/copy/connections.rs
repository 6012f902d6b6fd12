//! Opening and closing connections, and what follows when that fails.

use std::fmt::Display;
use std::time::Duration;

use strait_client::{ClientError, Cluster, Connection, ConnectionError};
use strait_replicator_core::copy::Side;
use strait_replicator_core::distance::FAR_MS;
use tracing::{info, warn};

use super::brokers::{Broker, Connected};
use super::{CopyTask, Event, round_trip};
use crate::status::Subject;

const REQUEST_LIMIT: &str = "socket.request.max.bytes";
/// A broker that does not tell its request limit within this time is used without it.
const REQUEST_LIMIT_TIMEOUT: Duration = Duration::from_secs(3);

impl CopyTask {
    pub(super) fn connect(&mut self, now_ms: u64) {
        let sources = self.sources.iter_mut().map(|(id, (broker, _))| (Side::Source, id, broker, None));
        let targets = self
            .targets
            .iter_mut()
            .map(|(id, (broker, side))| (Side::Target, id, broker, Some(&side.request_limit)));
        for (side, id, broker, limit) in sources.chain(targets) {
            let should_ask = |is_first| limit.is_some_and(|limit| limit.should_ask(is_first));
            let cluster = match side {
                Side::Source => &self.context.source,
                Side::Target => &self.context.target,
            };
            if broker.start_connecting(now_ms) {
                let (cluster, asks_limit, partitions) =
                    (cluster.clone(), should_ask(true), self.by_name.len());
                self.events.push(Box::pin(async move {
                    let request_limit = if asks_limit { request_limit(&cluster, id).await } else { None };
                    Event::Connected(side, id, open(&cluster, id, request_limit, partitions).await)
                }));
            }
            let Some(first) = &broker.connection else { continue };
            for _ in 0..broker.pool.start_opening(self.budget.extra_connections()) {
                let (cluster, address) = (cluster.clone(), first.address().to_owned());
                let asks_limit = should_ask(false);
                self.events.push(Box::pin(async move {
                    let request_limit = if asks_limit { request_limit(&cluster, id).await } else { None };
                    Event::ExtraConnected(
                        side,
                        id,
                        Connection::open(cluster.config(), &address).await,
                        request_limit,
                    )
                }));
            }
        }
    }

    fn broker(&mut self, side: Side, id: i32) -> &mut Broker {
        match side {
            Side::Source => &mut self.sources.get(id).0,
            Side::Target => &mut self.targets.get(id).0,
        }
    }

    fn on_request_limit(&mut self, id: i32, reported: Option<usize>) {
        if let Some(bytes) = reported
            && self.targets.get(id).1.request_limit.on_reported(bytes)
        {
            warn!(
                flow = %self.context.shard, broker = id, bytes,
                "a produce request exceeded the target's `{REQUEST_LIMIT}`; Strait keeps further requests below that limit"
            );
        }
    }

    pub(super) fn on_connected(&mut self, side: Side, id: i32, result: Result<Connected, ClientError>) {
        let now_ms = self.now_ms();
        self.on_request_limit(id, result.as_ref().ok().and_then(|connected| connected.request_limit));
        if result.is_ok() && side == Side::Target && self.broker(side, id).was_connected() {
            self.on_target_returned(id);
        }
        if result.is_ok() && side == Side::Source {
            self.doubt_source_broker(id);
        }
        match (self.broker(side, id).on_result(result, now_ms), side) {
            (Ok(()), _) => self.follow_round_trips(),
            (Err(error), Side::Source) => {
                self.on_source_broker_failed(id);
                self.count_source_error(&error);
                self.report(format_args!("source broker {id}: {error}"));
            }
            (Err(error), Side::Target) => {
                self.count_target_error(&error);
                self.report(format_args!("target broker {id}: {error}"));
            }
        }
    }

    pub(super) fn on_extra_connected(
        &mut self,
        side: Side,
        id: i32,
        result: Result<Connection, ConnectionError>,
        request_limit: Option<usize>,
    ) {
        self.on_request_limit(id, request_limit);
        let now_ms = self.now_ms();
        let pool = &mut self.broker(side, id).pool;
        match result {
            Ok(connection) => pool.on_opened(connection, now_ms),
            Err(error) if pool.on_refused(now_ms) => {
                info!(flow = %self.context.shard, %error, "failed to open an extra connection, continuing with fewer connections");
            }
            Err(_) => {}
        }
    }

    /// Closes what is not used any more.
    pub(super) fn close_idle_connections(&mut self) {
        let now_ms = self.now_ms();
        for (_, (broker, side)) in self.targets.iter_mut() {
            side.close_idle(&mut broker.pool, now_ms);
        }
        self.sources.on_tick(now_ms, |side| side.sessions.is_fetching());
        self.targets.on_tick(now_ms, |side| side.is_waiting());
        let limits = self.sources.iter_mut().map(|(_, (broker, _))| broker.pool.limit(usize::MAX));
        self.budget.granted_connections =
            limits.filter(|limit| (1..self.budget.extra_connections()).contains(limit)).min();
    }

    pub(super) fn follow_round_trips(&mut self) {
        let now_ms = self.now_ms();
        for (throughput, round_trip_ms, cluster) in [
            (&mut self.budget.source, self.sources.round_trip_ms(), &self.context.flow.source),
            (&mut self.budget.target, self.targets.round_trip_ms(), &self.context.flow.target),
        ] {
            if !throughput.is_far() && round_trip_ms >= FAR_MS {
                info!(flow = %self.context.shard, cluster, round_trip_ms, "high network latency to a cluster detected, raising the limit on data in flight");
            }
            throughput.round_trip_ms = round_trip_ms;
            throughput.on_tick(now_ms);
        }
    }

    /// Shows an error, and asks the planner to look at the clusters again.
    pub(super) fn report(&mut self, error: impl Display) {
        if let Some(error) = self.show_error(error) {
            warn!(flow = %self.context.flow.id(), error, "replication hit an error, retrying");
        }
        self.context.refresh.notify_one();
    }

    /// Returns the error's text if it is to be logged.
    pub(super) fn show_error(&mut self, error: impl Display) -> Option<String> {
        self.failed_at_ms = Some(self.now_ms());
        self.context.status.report(&self.context.shard, Subject::Copy, &error)
    }
}

/// Asks a broker for the largest request that it accepts. Without an answer the limit is guessed.
async fn request_limit(cluster: &Cluster, id: i32) -> Option<usize> {
    let described = cluster.describe_broker_configs(id, &[REQUEST_LIMIT]);
    let values = tokio::time::timeout(REQUEST_LIMIT_TIMEOUT, described).await.ok()?.ok()?;
    values.get(REQUEST_LIMIT)?.parse().ok()
}

/// Opens the first connection to a broker, and measures its round trip.
async fn open(
    cluster: &Cluster,
    id: i32,
    request_limit: Option<usize>,
    partitions: usize,
) -> Result<Connected, ClientError> {
    let connection = cluster.dedicated(id).await?;
    let round_trip_ms = round_trip::measure_ms(&connection, cluster.config(), partitions).await?;
    Ok(Connected { connection, round_trip_ms, request_limit })
}

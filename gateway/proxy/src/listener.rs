//! Accepts the connections of one port, and closes them gradually when the gateway stops.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use strait_server::accept;
use tokio::net::TcpListener;
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tracing::error;

use crate::connection::{Accepted, Closed};
use crate::instance::Instance;
use crate::metrics::Reason;
use crate::tls::Tls;

/// The connections are told to end within this time, so that their clients do not all reconnect at once.
const SPREAD: Duration = Duration::from_secs(2);
/// By then, requests in flight must have been answered too.
const DRAIN: Duration = Duration::from_secs(5);
const SPREAD_STEPS: u32 = 20;

/// What all ports have in common.
#[derive(Clone)]
pub(crate) struct Listeners {
    pub(crate) instance: Arc<Instance>,
    pub(crate) tls: Option<Arc<Tls>>,
    /// One permit for each connection.
    pub(crate) room: Arc<Semaphore>,
    pub(crate) stopping: watch::Receiver<bool>,
}

impl Listeners {
    /// Serves the port of a broker, or the bootstrap port, until the gateway stops.
    pub(crate) async fn serve(self, socket: TcpListener, broker: Option<i32>) {
        let (mut connections, mut stopping) = (JoinSet::new(), self.stopping.clone());
        tokio::select! {
            () = self.accept_for_ever(&socket, broker, &mut connections) => {}
            _ = stopping.wait_for(|stopping| *stopping) => {}
        }
        drop(socket);
        drop(timeout(DRAIN, async { while connections.join_next().await.is_some() {} }).await);
        connections.shutdown().await;
    }

    async fn accept_for_ever(
        &self,
        socket: &TcpListener,
        broker: Option<i32>,
        connections: &mut JoinSet<()>,
    ) {
        for turn in (0..usize::MAX).cycle() {
            let (stream, peer) = accept(socket, "gateway").await;
            while connections.try_join_next().is_some() {}
            let Ok(permit) = Arc::clone(&self.room).try_acquire_owned() else {
                let closed = Closed::new(Reason::Limit, "the instance has reached gateway.max_connections");
                Accepted { instance: &self.instance, peer, broker, turn }.report(closed, "");
                continue;
            };
            let Self { instance, tls, mut stopping, .. } = self.clone();
            let drain = async move {
                drop(stopping.wait_for(|stopping| *stopping).await);
                sleep(SPREAD / SPREAD_STEPS * (turn as u32 % SPREAD_STEPS)).await;
            };
            connections.spawn(async move {
                let accepted = Accepted { instance: &instance, peer, broker, turn };
                // One client must not be able to stop the gateway, so a panic only ends its connection.
                if AssertUnwindSafe(accepted.serve(stream, tls.as_deref(), drain)).catch_unwind().await.is_err() {
                    error!(code = "gateway_panic", %peer, "a request caused a panic, and its connection was closed; please report this as a bug");
                }
                drop(permit);
            });
        }
    }
}

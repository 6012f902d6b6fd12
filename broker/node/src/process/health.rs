//! The HTTP port. It answers from before the recovery of the logs until they are closed again, so that a liveness probe never
//! kills a broker that is only slow to start or to stop.

use std::io;
use std::sync::Arc;

use strait_broker_core::lifecycle::NotReady;
use strait_http::{Access, Registry, Server};
use tokio::sync::watch;
use tokio::task::JoinSet;

use super::metrics;
use crate::server::listener::ConnectionLimiter;
use crate::state::node::Node;
use crate::system::tasks::TaskWatch;

/// How far the process has come.
#[derive(Clone)]
enum Phase {
    /// With what it is doing.
    Starting(&'static str),
    Serving(Arc<Node>),
    Stopping,
}

/// Serves `/livez`, `/readyz` and `/metrics`, if the broker has an HTTP port.
pub(super) struct Health {
    phase: watch::Sender<Phase>,
    /// Empty until the broker serves clients, because its figures are unknown before that.
    registry: Registry,
    server: JoinSet<()>,
}

impl Health {
    /// Serves in a task of its own, because the recovery blocks the task that starts the broker.
    pub(super) async fn start(listen: Option<&str>, tasks: &TaskWatch) -> io::Result<Self> {
        let phase = watch::Sender::new(Phase::Starting("opening its data folder"));
        let mut health = Self { phase, registry: Registry::new(), server: JoinSet::new() };
        let Some(listen) = listen else { return Ok(health) };
        let (server, access) = (Server::bind(listen).await?, Access::without_tokens(listen));
        let (for_live, for_ready, phase) = (tasks.clone(), tasks.clone(), health.phase.subscribe());
        let ready = move || {
            let phase = phase.borrow().clone();
            check_live(&for_ready).and_then(|()| check_ready(&phase))
        };
        let router = strait_http::health(move || check_live(&for_live), ready)
            .merge(strait_http::metrics(health.registry.clone()));
        let serve = async move { server.serve(&access, router, std::future::pending()).await };
        health.server.spawn(tasks.endless("HTTP server", serve));
        Ok(health)
    }

    /// `activity` completes the sentence "The broker is ...".
    pub(super) fn starting(&self, activity: &'static str) {
        self.phase.send_replace(Phase::Starting(activity));
    }

    pub(super) fn serving(
        &self,
        node: &Arc<Node>,
        limiter: &Arc<ConnectionLimiter>,
    ) -> Result<(), prometheus::Error> {
        metrics::register(&self.registry, node, limiter)?;
        self.phase.send_replace(Phase::Serving(Arc::clone(node)));
        Ok(())
    }

    pub(super) fn stopping(&self) {
        self.phase.send_replace(Phase::Stopping);
    }

    /// Frees the port.
    pub(super) async fn close(mut self) {
        self.server.shutdown().await;
    }
}

fn check_live(tasks: &TaskWatch) -> Result<(), String> {
    tasks.failure().map_or(Ok(()), |failure| Err(failure.to_string()))
}

fn check_ready(phase: &Phase) -> Result<(), String> {
    match phase {
        Phase::Starting(activity) => Err(format!("the broker is {activity}")),
        Phase::Serving(node) => match &node.cluster {
            Some(cluster) => cluster.standing().check_ready().map_err(|reason| reason.to_string()),
            None => Ok(()),
        },
        Phase::Stopping => Err(NotReady::ShuttingDown.to_string()),
    }
}

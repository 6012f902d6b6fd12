//! A broker as a member of an Apache Kafka cluster (`BrokerServer`). It registers, puts the metadata in force up to its own
//! registration, opens its logs, and only then asks to be unfenced.

// The first contact with the cluster.
mod check;
mod discovery;
// The directory that the controller knows for each replica.
mod directories;
mod error;
// Registration and heartbeats.
mod heartbeats;
// Each new image is put in force.
mod images;
// Warnings of what the broker does not enforce.
mod restrictions;

use std::sync::Arc;

use strait_broker_core::lifecycle::Progress;
use strait_broker_core::metadata::{ClusterImage, supported_features};
use strait_wire::ids::Uuid;
use strait_wire::message::broker_registration::BrokerRegistrationRequest;
use tokio::sync::watch;
use tokio::task::JoinSet;

pub use discovery::check_join;
pub(crate) use discovery::{Discovered, discover};
pub use error::JoinError;

use crate::server::listener::Listener;
use crate::settings::{broker_keys, cluster_keys};
use crate::state::cluster::Cluster;
use crate::state::node::Node;
use crate::state::replication::Replication;
use crate::system::random;
use error::Reason;

/// The tasks that keep a broker in its cluster.
pub(crate) struct Membership {
    node: Arc<Node>,
    cluster: Arc<Cluster>,
    replication: Arc<Replication>,
    progress: watch::Sender<Progress>,
    /// Ends with the controlled shutdown.
    heartbeats: JoinSet<Result<(), Reason>>,
    /// Each ends only with a reason to stop the broker, or with a panic.
    tasks: JoinSet<Option<Reason>>,
}

impl Membership {
    pub(crate) fn start(
        node: &Arc<Node>,
        found: Discovered,
        listeners: &[Listener],
    ) -> Result<Self, JoinError> {
        let Discovered { cluster, observer, identity } = found;
        let registration = registration(node, identity.directory_id, listeners)?;
        let replication = node
            .replication
            .get_or_init(|| Replication::start(&node.settings, cluster.clone(), &node.tasks))
            .clone();
        let progress = watch::Sender::new(Progress { applied_offset: -1, wants_shutdown: false });
        let (mut heartbeats, mut tasks) = (JoinSet::new(), JoinSet::new());
        heartbeats.spawn(heartbeats::spawn(&node.settings, &cluster, registration, progress.subscribe())?);
        let publisher = images::Publisher {
            node: Arc::clone(node),
            cluster: Arc::clone(&cluster),
            replication: Arc::clone(&replication),
            progress: progress.clone(),
        };
        let watch = &node.tasks;
        tasks.spawn(watch.with_result("metadata publisher", publisher.run(observer.subscribe())));
        tasks.spawn(watch.with_result("metadata fetcher", async move { Reason::from(observer.run().await) }));
        tasks.spawn(watch.with_result(
            "coordinator loader",
            images::load_coordinators(Arc::clone(node), progress.subscribe()),
        ));
        let mut member = Self { node: Arc::clone(node), cluster, replication, progress, heartbeats, tasks };
        let (loaded, node, cluster) = (member.loaded(), Arc::clone(node), Arc::clone(&member.cluster));
        member.tasks.spawn(watch.with_result("producer ids and directory assignments", async move {
            loaded.await;
            tokio::join!(
                cluster.reserve_producer_ids(),
                directories::assign(&node, &cluster, identity.directory_id)
            );
            std::future::pending().await
        }));
        Ok(member)
    }

    /// Completes when the first image is in force and its logs are open.
    pub(crate) fn loaded(&self) -> impl Future<Output = ()> + use<> {
        let mut progress = self.progress.subscribe();
        async move { drop(progress.wait_for(|progress| progress.applied_offset >= 0).await) }
    }

    /// Completes when this broker is in the metadata that it gives to clients.
    pub(crate) fn unfenced(&self) -> impl Future<Output = ()> + use<> {
        let (mut images, id) = (self.cluster.images.subscribe(), self.node.id);
        let is_unfenced =
            move |image: &Arc<ClusterImage>| image.broker(id).is_some_and(|broker| !broker.fenced);
        async move { drop(images.wait_for(is_unfenced).await) }
    }

    /// Completes when the broker can't stay in the cluster.
    pub(crate) async fn failed(&mut self) -> JoinError {
        let ended = tokio::select! {
            biased;
            failure = self.node.tasks.failed() => Some(Reason::Task(failure)),
            Some(ended) = self.tasks.join_next() => ended.ok().flatten(),
            Some(ended) = self.heartbeats.join_next() => ended.ok().and_then(Result::err),
            error = self.replication.write_failed() => Some(Reason::Write(error)),
        };
        ended.unwrap_or(Reason::TaskEnded).into()
    }

    /// Has the controller give this broker's partitions other leaders. Requests are served meanwhile.
    pub(crate) async fn controlled_shutdown(&mut self) {
        let settings = &self.node.settings;
        if !settings.flag(cluster_keys::CONTROLLED_SHUTDOWN_ENABLE) {
            return;
        }
        self.progress.send_modify(|progress| progress.wants_shutdown = true);
        let timeout = settings.millis(cluster_keys::REQUEST_TIMEOUT_MS);
        if tokio::time::timeout(timeout, self.heartbeats.join_next()).await.is_err() {
            tracing::warn!(
                "the controller did not confirm the controlled shutdown within request.timeout.ms; shutting down anyway"
            );
        }
    }

    /// Ends all tasks. Returns the broker epoch if logs were opened; nothing is appended to them any more.
    pub(crate) async fn stop(mut self) -> Option<i64> {
        self.heartbeats.shutdown().await;
        self.tasks.shutdown().await;
        self.node.transactions.resign();
        self.replication.stop().await;
        let is_loaded = self.progress.borrow().applied_offset >= 0;
        is_loaded.then(|| self.cluster.registration.borrow().epoch)
    }
}

fn registration(
    node: &Node,
    directory: Uuid,
    listeners: &[Listener],
) -> Result<BrokerRegistrationRequest, Reason> {
    Ok(BrokerRegistrationRequest {
        broker_id: node.id,
        cluster_id: node.cluster_id.clone(),
        incarnation_id: random::uuid()?,
        listeners: listeners.iter().map(Listener::registered).collect(),
        features: supported_features(),
        rack: node
            .settings
            .given(broker_keys::BROKER_RACK)
            .filter(|rack| !rack.is_empty())
            .map(str::to_owned),
        is_migrating_zk_broker: false,
        log_dirs: vec![directory],
        previous_broker_epoch: node.controller.previous_broker_epoch().unwrap_or(-1),
    })
}

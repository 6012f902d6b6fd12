//! Start and stop of a broker: it locks its folder, opens its logs, serves clients, and shuts down cleanly.

use std::io;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use futures_util::future::join_all;
use strait_broker_core::metadata::{FolderOrigin, SingleNode};
use strait_broker_log::{DiskStore, Store};
use tokio::task::JoinSet;

use crate::process::data_folder::{self, DataFolderError};
use crate::process::health::Health;
use crate::process::housekeeping;
use crate::process::identity::{self, IdentityError};
use crate::process::joined::{self, JoinError, Membership};
use crate::process::lock::{FolderLock, LockError};
use crate::process::metrics;
use crate::process::open_files;
use crate::server::listener::{ConnectionLimiter, ListenError, Listener};
use crate::settings::Settings;
use crate::state::controller::{Controller, LoadError};
use crate::state::node::Node;
use crate::system::tasks::TaskWatch;
use crate::system::threads::blocking;

/// A broker that did not start or did not stop well.
#[derive(Debug, thiserror::Error)]
pub enum BrokerError {
    #[error("the data folder can't be locked: {0}")]
    Lock(#[from] LockError),
    #[error(transparent)]
    Identity(#[from] IdentityError),
    #[error("the data folder can't be opened: {0}")]
    Load(#[from] LoadError),
    #[error("the data folder can't be opened: {0}")]
    Folder(#[from] DataFolderError),
    #[error(transparent)]
    Listen(#[from] ListenError),
    #[error("can't serve HTTP on {address}: {source}")]
    Http { address: String, source: io::Error },
    #[error("failed to register the Prometheus metrics: {0}")]
    Metrics(#[from] prometheus::Error),
    #[error("failed to close the partition logs during shutdown: {0}")]
    Close(#[from] strait_broker_log::LogError),
    /// The broker cannot join its cluster or stay in it. The failure of a background task is also reported this way.
    #[error(transparent)]
    Join(#[from] JoinError),
}

/// Runs a broker until `stop` completes; `started` gets the bootstrap address once clients can connect. Needs a
/// runtime with several threads.
///
/// # Errors
/// A folder that is in use or damaged, an address that can't be listened on, a log that can't be closed, a background task
/// that has failed.
pub async fn run(
    settings: Settings,
    started: impl FnOnce(&str) + Send,
    stop: impl Future<Output = ()> + Send,
) -> Result<(), BrokerError> {
    run_on(Arc::new(DiskStore), settings, started, stop).await
}

/// The same with logs in another store, so that a test can take the power from it.
///
/// # Errors
/// As [`run`].
pub fn run_on<'a>(
    store: Arc<dyn Store>,
    settings: Settings,
    started: impl FnOnce(&str) + Send + 'a,
    stop: impl Future<Output = ()> + Send + 'a,
) -> BoxFuture<'a, Result<(), BrokerError>> {
    boxed(store, settings, Box::new(started), Box::pin(stop))
}

/// An `async fn` is compiled in the crate that polls it, with that crate's optimizations. This function keeps the code here.
fn boxed<'a>(
    store: Arc<dyn Store>,
    settings: Settings,
    started: Box<dyn FnOnce(&str) + Send + 'a>,
    stop: BoxFuture<'a, ()>,
) -> BoxFuture<'a, Result<(), BrokerError>> {
    Box::pin(until_stopped(store, settings, started, stop))
}

async fn until_stopped(
    store: Arc<dyn Store>,
    settings: Settings,
    started: impl FnOnce(&str),
    stop: impl Future<Output = ()>,
) -> Result<(), BrokerError> {
    let settings = Arc::new(settings);
    let listeners = settings.listeners().map_err(ListenError::from)?;
    let limiter =
        Arc::new(ConnectionLimiter::new(Arc::clone(&settings), listeners).map_err(ListenError::from)?);
    let origin = match settings.join {
        Some(_) => {
            tracing::warn!(
                "--join is experimental: keep a replica of every partition on an Apache Kafka broker"
            );
            Some(data_folder::check_joined(store.as_ref(), &settings.data)?)
        }
        None => data_folder::check(store.as_ref(), &settings.data).map(|()| None)?,
    };
    let _lock = FolderLock::take(&settings.data)?;
    if let Err(error) = data_folder::restrict_metadata(&settings.data) {
        tracing::warn!(%error, "failed to set the mode 0600 on the metadata log, so other users may be able to read its credentials");
    }
    let tasks = TaskWatch::default();
    let health = Health::start(settings.http.as_deref(), &tasks).await;
    let health = health
        .map_err(|source| BrokerError::Http { address: settings.http.clone().unwrap_or_default(), source })?;
    let process = Process { settings, limiter, tasks, health };
    let outcome = match origin {
        Some(origin) => process.run_joined(store, origin, started, stop).await,
        None => process.run_alone(store, started, stop).await,
    };
    process.health.close().await;
    outcome
}

/// What exists before the data folder is opened.
struct Process {
    settings: Arc<Settings>,
    limiter: Arc<ConnectionLimiter>,
    tasks: TaskWatch,
    health: Health,
}

impl Process {
    async fn run_alone(
        &self,
        store: Arc<dyn Store>,
        started: impl FnOnce(&str),
        stop: impl Future<Output = ()>,
    ) -> Result<(), BrokerError> {
        let Self { settings, limiter, tasks, health } = self;
        data_folder::restore_metadata(store.as_ref(), &settings.data)?;
        let identity = identity::load(&settings.data, settings.node_id())?;
        let open_files = open_files::raise_limit();
        health.starting("recovering its logs");
        let controller = blocking(|| Controller::load(Arc::clone(settings), store, open_files))?;
        let node =
            Arc::new(Node::new(Arc::clone(settings), identity.cluster_id, controller, None, tasks.clone()));
        let listeners = Listener::open_all(settings).await?;
        let mut stop = std::pin::pin!(stop);
        // From here on a stop closes the logs. A start that ended earlier left the folder as it was.
        tokio::select! {
            biased;
            () = &mut stop => return Ok(()),
            () = std::future::ready(()) => {}
        }
        blocking(|| node.controller.begin_changes())?;
        blocking(|| node.follow_coordinated_topics());
        health.serving(&node, limiter)?;
        announce(&node, &listening(&listeners), started);
        let mut services = services(&node);
        let mut acceptors = accept(listeners, &node, limiter);
        let served = tokio::select! {
            Err(error) = metrics::export(&node, limiter) => Err(error.into()),
            failure = tasks.failed() => Err(JoinError::of_task(failure).into()),
            () = stop => Ok(()),
        };
        health.stopping();
        // Those that wait for a request end at once, the others when they have answered.
        node.stop();
        while acceptors.join_next().await.is_some() {}
        services.shutdown().await;
        let served = self.with_late_failure(served);
        // After a failure the stop is not marked as clean, and the next start checks the logs.
        if served.is_ok() {
            blocking(|| node.controller.close(SingleNode::BROKER_EPOCH))?;
        }
        tracing::info!("broker stopped");
        served
    }

    /// Runs as a broker of an Apache Kafka cluster.
    async fn run_joined(
        &self,
        store: Arc<dyn Store>,
        origin: FolderOrigin,
        started: impl FnOnce(&str),
        stop: impl Future<Output = ()>,
    ) -> Result<(), BrokerError> {
        let Self { settings, limiter, tasks, health } = self;
        let mut stop = std::pin::pin!(stop);
        health.starting("fetching the metadata from the controllers");
        let found = tokio::select! {
            found = joined::discover(settings, origin, tasks) => found?,
            () = &mut stop => return Ok(()),
        };
        if origin == FolderOrigin::SingleNode {
            data_folder::retire_metadata(store.as_ref(), &settings.data)?;
        }
        let controller =
            blocking(|| Controller::of_cluster(Arc::clone(settings), store, open_files::raise_limit()))?;
        let listeners = Listener::open_all(settings).await?;
        let (cluster_id, cluster) = (found.identity.cluster_id.clone(), Arc::clone(&found.cluster));
        let node =
            Arc::new(Node::new(Arc::clone(settings), cluster_id, controller, Some(cluster), tasks.clone()));
        let mut member = Membership::start(&node, found, &listeners)?;
        let (loaded, unfenced) = (member.loaded(), member.unfenced());
        let (mut running, mut acceptors) = (JoinSet::new(), JoinSet::new());
        let serve = async {
            health.starting("registering with the controllers and recovering its logs");
            tokio::select! {
                () = loaded => {}
                _ = join_all(listeners.iter().map(Listener::refuse)) => {}
            }
            let bootstrap = listening(&listeners);
            running = services(&node);
            health.starting("waiting for the controllers to unfence it");
            // Connections wait until then: a fenced broker's metadata lacks itself, and may have no broker at all.
            unfenced.await;
            health.serving(&node, limiter)?;
            acceptors = accept(listeners, &node, limiter);
            announce(&node, &bootstrap, started);
            std::future::pending::<Result<(), BrokerError>>().await
        };
        let served = tokio::select! {
            served = serve => served,
            Err(error) = metrics::export(&node, limiter) => Err(error.into()),
            error = member.failed() => Err(error.into()),
            () = stop => Ok(()),
        };
        health.stopping();
        member.controlled_shutdown().await;
        node.stop();
        while acceptors.join_next().await.is_some() {}
        running.shutdown().await;
        let broker_epoch = member.stop().await;
        let served = self.with_late_failure(served);
        // After a failure the stop is not marked as clean, and the next start checks the logs.
        if let Some(broker_epoch) = broker_epoch.filter(|_| served.is_ok()) {
            blocking(|| node.controller.close(broker_epoch))?;
        }
        tracing::info!("broker stopped");
        served
    }

    /// A task can also fail while the broker is stopping.
    fn with_late_failure(&self, served: Result<(), BrokerError>) -> Result<(), BrokerError> {
        served?;
        self.tasks.failure().map_or(Ok(()), |failure| Err(JoinError::of_task(failure).into()))
    }
}

/// Logs the addresses of the listeners, and returns the first.
fn listening(listeners: &[Listener]) -> String {
    for listener in listeners {
        tracing::info!(name = listener.name(), address = listener.bootstrap(), "listening");
    }
    listeners.first().map(Listener::bootstrap).unwrap_or_default()
}

fn announce(node: &Node, bootstrap: &str, started: impl FnOnce(&str)) {
    tracing::info!(%bootstrap, data = %node.settings.data.display(), cluster_id = %node.cluster_id, "broker started");
    started(bootstrap);
}

/// Serves connections. Not generic, as `run_on` is: else all that answers requests would be compiled in each crate that
/// starts a broker.
fn accept(listeners: Vec<Listener>, node: &Arc<Node>, limiter: &Arc<ConnectionLimiter>) -> JoinSet<()> {
    let mut acceptors = JoinSet::new();
    for listener in listeners {
        acceptors.spawn(node.tasks.finite("listener", listener.serve(Arc::clone(node), Arc::clone(limiter))));
    }
    acceptors
}

/// Starts the timers and the periodic work.
fn services(node: &Arc<Node>) -> JoinSet<()> {
    let mut services = JoinSet::new();
    let groups = Arc::clone(&node.groups);
    services.spawn(node.tasks.endless("group timeouts", async move { groups.keep_deadlines().await }));
    housekeeping::start(node, &mut services);
    services
}

//! Start and stop of a broker: it locks its folder, opens its logs, serves clients, and shuts down cleanly.

use std::io;
use std::sync::Arc;

use futures_util::future::join_all;
use strait_broker_core::metadata::{FolderOrigin, SingleNode};
use strait_broker_log::{DiskStore, Store};
use strait_http::Access;
use tokio::task::JoinSet;

use crate::process::data_folder::{self, DataFolderError};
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
    #[error("metrics can't be registered: {0}")]
    Metrics(#[from] prometheus::Error),
    #[error("the logs were not closed: {0}")]
    Close(#[from] strait_broker_log::LogError),
    #[error(transparent)]
    Join(#[from] JoinError),
}

/// Runs a broker until `stop` completes; `started` gets the bootstrap address once clients can connect. Needs a
/// runtime with several threads.
///
/// # Errors
/// A folder that is in use or damaged, an address that can't be listened on, a log that can't be closed.
pub async fn run(
    settings: Settings,
    started: impl FnOnce(&str),
    stop: impl Future<Output = ()>,
) -> Result<(), BrokerError> {
    run_on(Arc::new(DiskStore), settings, started, stop).await
}

/// The same with logs in another store, so that a test can take the power from it.
///
/// # Errors
/// As [`run`].
pub async fn run_on(
    store: Arc<dyn Store>,
    settings: Settings,
    started: impl FnOnce(&str),
    stop: impl Future<Output = ()>,
) -> Result<(), BrokerError> {
    let settings = Arc::new(settings);
    let listeners = settings.listeners().map_err(ListenError::from)?;
    let limiter =
        Arc::new(ConnectionLimiter::new(Arc::clone(&settings), listeners).map_err(ListenError::from)?);
    if settings.join.is_some() {
        return run_joined(store, settings, limiter, started, stop).await;
    }
    data_folder::check(store.as_ref(), &settings.data)?;
    let _lock = FolderLock::take(&settings.data)?;
    data_folder::restore_metadata(store.as_ref(), &settings.data)?;
    let identity = identity::load(&settings.data, settings.node_id())?;
    let open_files = open_files::raise_limit();
    let controller = blocking(|| Controller::load(Arc::clone(&settings), store, open_files))?;
    let node = Arc::new(Node::new(Arc::clone(&settings), identity.cluster_id, controller, None));
    let listeners = Listener::open_all(&settings).await?;
    let http = bind_http(&settings).await?;
    let mut stop = std::pin::pin!(stop);
    // From here on a stop closes the logs. A start that ended earlier left
    // the folder as it was.
    tokio::select! {
        biased;
        () = &mut stop => return Ok(()),
        () = std::future::ready(()) => {}
    }
    blocking(|| node.controller.begin_changes())?;
    blocking(|| node.follow_coordinated_topics());
    announce(&node, &listening(&listeners), started);
    let mut services = services(&node);
    let mut acceptors = accept(listeners, &node, &limiter);
    let served = tokio::select! {
        served = serve_http(http, &node, &limiter) => served,
        Err(error) = metrics::export(&node, &limiter) => Err(error.into()),
        () = stop => Ok(()),
    };
    // Those that wait for a request end at once, the others when they have answered.
    node.stop();
    while acceptors.join_next().await.is_some() {}
    services.shutdown().await;
    blocking(|| node.controller.close(SingleNode::BROKER_EPOCH))?;
    tracing::info!("broker stopped");
    served
}

/// The same as a broker of an Apache Kafka cluster.
async fn run_joined(
    store: Arc<dyn Store>,
    settings: Arc<Settings>,
    limiter: Arc<ConnectionLimiter>,
    started: impl FnOnce(&str),
    stop: impl Future<Output = ()>,
) -> Result<(), BrokerError> {
    tracing::warn!("--join is experimental: keep replicas of all data on brokers of Apache Kafka");
    let origin = data_folder::check_joined(store.as_ref(), &settings.data)?;
    let _lock = FolderLock::take(&settings.data)?;
    let mut stop = std::pin::pin!(stop);
    let found = tokio::select! {
        found = joined::discover(&settings, origin) => found?,
        () = &mut stop => return Ok(()),
    };
    if origin == FolderOrigin::SingleNode {
        data_folder::retire_metadata(store.as_ref(), &settings.data)?;
    }
    let controller =
        blocking(|| Controller::of_cluster(Arc::clone(&settings), store, open_files::raise_limit()))?;
    let (listeners, http) = (Listener::open_all(&settings).await?, bind_http(&settings).await?);
    let (cluster_id, cluster) = (found.identity.cluster_id.clone(), Arc::clone(&found.cluster));
    let node = Arc::new(Node::new(settings, cluster_id, controller, Some(cluster)));
    let mut member = Membership::start(&node, found, &listeners)?;
    let (loaded, unfenced) = (member.loaded(), member.unfenced());
    let (mut tasks, mut acceptors) = (JoinSet::new(), JoinSet::new());
    let serve = async {
        tokio::select! {
            () = loaded => {}
            _ = join_all(listeners.iter().map(Listener::refuse)) => {}
        }
        let bootstrap = listening(&listeners);
        tasks = services(&node);
        // Connections wait until then: a fenced broker's metadata lacks itself, and may have no broker at all.
        unfenced.await;
        acceptors = accept(listeners, &node, &limiter);
        announce(&node, &bootstrap, started);
        serve_http(http, &node, &limiter).await
    };
    let served = tokio::select! {
        served = serve => served,
        Err(error) = metrics::export(&node, &limiter) => Err(error.into()),
        error = member.failed() => Err(error.into()),
        () = stop => Ok(()),
    };
    member.controlled_shutdown().await;
    node.stop();
    while acceptors.join_next().await.is_some() {}
    tasks.shutdown().await;
    // After a failure the stop is not marked as clean, and the next start checks the logs.
    if let Some(broker_epoch) = member.stop().await.filter(|_| served.is_ok()) {
        blocking(|| node.controller.close(broker_epoch))?;
    }
    tracing::info!("broker stopped");
    served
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
        acceptors.spawn(listener.serve(Arc::clone(node), Arc::clone(limiter)));
    }
    acceptors
}

/// Tasks besides the connections. Each is one of its own, since housekeeping waits for the disk.
fn services(node: &Arc<Node>) -> JoinSet<()> {
    let mut services = JoinSet::new();
    let kept = Arc::clone(node);
    services.spawn(async move { kept.groups.keep_deadlines().await });
    let kept = Arc::clone(node);
    services.spawn(async move { housekeeping::run(&kept).await });
    services
}

async fn bind_http(settings: &Settings) -> Result<Option<strait_http::Server>, BrokerError> {
    let Some(listen) = &settings.http else { return Ok(None) };
    let bound = strait_http::Server::bind(listen).await;
    bound.map(Some).map_err(|source| BrokerError::Http { address: listen.clone(), source })
}

/// Serves health and metrics, until the broker stops.
async fn serve_http(
    server: Option<strait_http::Server>,
    node: &Arc<Node>,
    limiter: &Arc<ConnectionLimiter>,
) -> Result<(), BrokerError> {
    let Some(server) = server else { return std::future::pending().await };
    let registry = metrics::registry(node, limiter)?;
    let router = strait_http::health(|| Ok(()), || Ok(())).merge(strait_http::metrics(registry));
    let access = Access::without_tokens(node.settings.http.as_deref().unwrap_or_default());
    server.serve(&access, router, std::future::pending()).await;
    Ok(())
}

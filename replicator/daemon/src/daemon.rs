//! The daemon: one thread for each flow, or for each of its shares, and the HTTP server beside them.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::path::PathBuf;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use futures_util::future::LocalBoxFuture;
use strait_http::{Access, AccessError, AccessSettings, Server};
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::{Configuration, Http};
use strait_replicator_flow::flow::monitor;
use strait_replicator_flow::flow::{Ended, FlowRegistry, MonitorContext, OwnerLiveness};
use strait_replicator_flow::status::DaemonStatus;
use strait_replicator_flow::store::Store;
use strait_replicator_flow::thread::spawn;
use strait_replicator_operations::control::{AuditLog, Common, Control, Parts, Reload, run_all, told};
use strait_replicator_operations::failover::{Failover, FailoverContext, Hook};
use strait_replicator_operations::worker;
use strait_replicator_operations::worker::{WorkerContext, WorkerRegistry};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};
use tracing::{error, info, warn};

use crate::health::HealthSource;
use crate::log::ProcessLog;
use crate::reporting::report_shards;
use crate::{metrics, pause_ends, rest};

/// From being told to stop to the end, whatever does not answer. Flows end sooner on their own.
const STOP_LIMIT: Duration = Duration::from_millis(4_700);
/// Between looks at threads that are to end.
const JOIN_INTERVAL: Duration = Duration::from_millis(10);
/// Between attempts to open the data folder.
const STORE_BACKOFF: Duration = Duration::from_millis(100);

/// Why the daemon can't run.
#[derive(Debug, thiserror::Error)]
pub enum DaemonError {
    #[error("failed to listen on {listen} (http.listen): {source}")]
    Listen { listen: String, source: io::Error },
    #[error("failed to create the administrator's token in {} (http.admin_token_file): {source}", path.display())]
    AdminToken { path: PathBuf, source: io::Error },
    #[error("http: {0}")]
    Access(#[from] AccessError),
    #[error("failed to start the thread of flow {flow}: {source}")]
    Thread { flow: String, source: io::Error },
    #[error("failed to set up the export of metrics: {reason}")]
    Metrics { reason: String },
    #[error("flow {flow} ended in a panic; please report this bug")]
    Panicked { flow: String },
}

/// Options of the process that are not part of the configuration, so that neither a reload nor REST can change them.
#[derive(Clone, Default)]
pub struct DaemonOptions {
    /// Reads the configuration again, on SIGHUP or by REST.
    pub reload: Option<Reload>,
    /// Called when an operation closes or opens a side, or moves the groups.
    pub hooks: Vec<Hook>,
    /// The configuration takes precedence over changes by REST: the daemon refuses new ones and ignores stored ones, except for the
    /// pauses and reverse flows that a failover depends on.
    pub file_wins: bool,
    /// Lets REST read the log and change its filter.
    pub log: Option<Arc<dyn ProcessLog>>,
}

/// Decides who may call the server that listens at `address`.
fn access(http: &Http, address: SocketAddr) -> Result<Access, DaemonError> {
    let admin_token = http.admin_token();
    if let Some(file) = &admin_token {
        file.prepare(address).map_err(|source| DaemonError::AdminToken { path: file.0.clone(), source })?;
    }
    if !http.has_tokens() && !address.ip().is_loopback() {
        warn!(%address, "other machines get only probes and metrics; set http.tokens_file to give them REST and the console");
    }
    Ok(Access::new(AccessSettings { admin_token, ..http.access() }, rest::access::need)?)
}

/// Runs all flows until `shutdown` completes, then drains them; `status` shows them meanwhile. `started` is called once flows
/// and HTTP server run, whether or not clusters answer.
pub fn replicate<'a>(
    configuration: Configuration,
    options: DaemonOptions,
    status: DaemonStatus,
    started: impl FnOnce() + 'a,
    shutdown: impl Future<Output = ()> + 'a,
) -> LocalBoxFuture<'a, Result<(), DaemonError>> {
    boxed(configuration, options, status, Box::new(started), Box::pin(shutdown))
}

/// An `async fn` is compiled in the crate that polls it, with that crate's optimizations. This function keeps the code here.
fn boxed<'a>(
    configuration: Configuration,
    options: DaemonOptions,
    status: DaemonStatus,
    started: Box<dyn FnOnce() + 'a>,
    shutdown: LocalBoxFuture<'a, ()>,
) -> LocalBoxFuture<'a, Result<(), DaemonError>> {
    Box::pin(until_stopped(configuration, options, status, started, shutdown))
}

async fn until_stopped(
    configuration: Configuration,
    options: DaemonOptions,
    status: DaemonStatus,
    started: impl FnOnce(),
    shutdown: impl Future<Output = ()>,
) -> Result<(), DaemonError> {
    let DaemonOptions { reload, hooks, file_wins, log } = options;
    let listen = configuration.http.listen.clone();
    let failed = |source| DaemonError::Listen { listen: listen.clone(), source };
    // First of all: the address may be that of another daemon, whose flows continue.
    let server = Server::bind(&listen).await.map_err(failed)?;
    let access = access(&configuration.http, server.address())?;
    tokio::pin!(shutdown);
    let store = tokio::select! {
        store = open_store(&configuration.data_dir) => store,
        () = &mut shutdown => return Ok(()),
    };
    let (stop, stopped) = watch::channel(false);
    let (flows, workers, instance) =
        (FlowRegistry::default(), WorkerRegistry::default(), instance_of(&configuration));
    let metrics = configuration.metrics.clone();
    let exporter =
        metrics.otlp_exporter().map_err(|problem| DaemonError::Metrics { reason: told(&[problem]) })?;
    if metrics.mirror_maker_names {
        status.sample();
    }
    let common = Common {
        instance: instance.clone(),
        registry: flows.clone(),
        status: status.clone(),
        store: store.clone(),
        file_wins,
    };
    let (is_reloadable, has_connect) = (reload.is_some(), configuration.http.connect_rest);
    let control = Control::new(configuration, common, reload);
    let failover = Failover::new(&FailoverContext {
        control: control.clone(),
        status: status.clone(),
        flows: flows.clone(),
        instance: instance.clone(),
        hooks,
    });
    let audit = AuditLog::new(access.audit(), instance.clone());
    let mut supervisor = Supervisor {
        audit: audit.clone(),
        control: control.clone(),
        status: status.clone(),
        workers: workers.clone(),
        store,
        instance: instance.clone(),
        stopped: stopped.clone(),
        running: BTreeSet::new(),
        followed: BTreeMap::new(),
        threads: Vec::new(),
    };
    supervisor.start_monitor()?;
    supervisor.start_failover(failover.clone())?;
    supervisor.start_missing()?;
    let _resuming = AbortOnDrop(tokio::spawn(pause_ends::resume_when_due(control.clone())));
    let health =
        HealthSource { status: status.clone(), control: control.clone(), failover: failover.clone() };
    let _reporting = AbortOnDrop(tokio::spawn(report_shards(health.clone())));
    let registry = metrics::registry(health, metrics)
        .map_err(|error| DaemonError::Metrics { reason: error.to_string() })?;
    let _exporting = exporter
        .map(|exporter| AbortOnDrop(tokio::spawn(exporter.run(registry.clone(), "strait", instance))));
    let mut http_stopped = stopped.clone();
    let connect = has_connect.then(|| rest::connect_by(control.clone(), status.clone(), listen.clone()));
    let sources = rest::Sources {
        status,
        flows,
        workers,
        control: control.clone(),
        events: rest::Events::new(stopped, &access.audit(), &control),
        audit: audit.clone(),
        operations: rest::Operations::default(),
        failover,
        started_at_ms: unix_ms(),
        connect,
        log: rest::Log::new(log),
    };
    let scheme = if control.configuration().http.tls.is_some() { "https" } else { "http" };
    info!(console = format!("{scheme}://{}/", server.address()), file_wins, "daemon is started");
    let serving = server.serve(&access, rest::router(sources, registry), async move {
        // An error means that the sender is gone: stop too.
        let _ = http_stopped.wait_for(|stop| *stop).await;
    });
    tokio::pin!(serving);
    started();
    let is_served = tokio::select! {
        () = &mut serving => true,
        error = supervisor.follow() => return Err(error),
        () = reload_on_signal(&control), if is_reloadable => false,
        () = shutdown => false,
    };
    info!("daemon is stopping");
    stop.send_replace(true);
    let deadline = Instant::now() + STOP_LIMIT;
    // The server stops listening at once, so that the next daemon finds the port free.
    let serving = async {
        if !is_served {
            drop(timeout_at(deadline, serving).await);
        }
        drop(timeout_at(deadline, control.flush_audit(&audit)).await);
    };
    let (ended, ()) = tokio::join!(join_flows(supervisor.threads, deadline), serving);
    ended
}

/// Reads the configuration again with each SIGHUP, forever.
async fn reload_on_signal(control: &Control) {
    match signal(SignalKind::hangup()) {
        Ok(mut signals) => {
            while signals.recv().await.is_some() {
                control.reload_and_log().await;
            }
        }
        Err(error) => {
            warn!(%error, "failed to install the SIGHUP handler, so SIGHUP will not reload the configuration")
        }
    }
    std::future::pending().await
}

type FlowThread = (String, JoinHandle<Ended>);

/// Runs the flows to all targets, and whatever follows clusters. Targets that are written to later are found there.
struct Supervisor {
    audit: AuditLog,
    control: Control,
    status: DaemonStatus,
    workers: WorkerRegistry,
    store: Option<Store>,
    instance: String,
    stopped: watch::Receiver<bool>,
    /// Targets whose flows have a thread.
    running: BTreeSet<String>,
    followed: BTreeMap<String, AbortOnDrop>,
    threads: Vec<FlowThread>,
}

/// A task that ends with its owner.
struct AbortOnDrop<T = ()>(tokio::task::JoinHandle<T>);

impl<T> Drop for AbortOnDrop<T> {
    fn drop(&mut self) {
        self.0.abort();
    }
}

impl Supervisor {
    /// Starts what is missing.
    fn start_missing(&mut self) -> Result<(), DaemonError> {
        let clusters = self.control.clusters();
        self.followed.retain(|alias, _| clusters.contains(alias));
        for alias in clusters {
            let control = self.control.clone();
            let follow = || AbortOnDrop(tokio::spawn(control.follow(alias.clone(), self.audit.clone())));
            self.followed.entry(alias.clone()).or_insert_with(follow);
        }
        for (alias, parts, liveness) in self.control.targets() {
            if self.running.insert(alias.clone()) {
                self.start_target(alias, parts, liveness)?;
            }
        }
        Ok(())
    }

    fn start_target(
        &mut self,
        alias: String,
        parts: watch::Receiver<Arc<Parts>>,
        liveness: OwnerLiveness,
    ) -> Result<(), DaemonError> {
        let configuration = self.control.configuration();
        let (status, stopped) = (self.status.clone(), self.stopped.clone());
        let target = configuration.clusters.get(&alias).cloned();
        let (name, thread) = match target.filter(|_| !configuration.worker_group.is_empty()) {
            None => {
                let name = format!("flows-{alias}");
                (name.clone(), spawn(name, &self.status, move || run_all(parts, status, stopped)))
            }
            Some(target) => {
                let worker = WorkerContext {
                    group: configuration.worker_group.clone(),
                    instance: self.instance.clone(),
                    address: configuration.http.listen.clone(),
                    site: configuration.site.clone(),
                    is_at_target: configuration.site == configuration.site_of(&alias),
                    replication_factor: configuration.replication_factor_at(&alias),
                    alias: alias.clone(),
                    target,
                    parts,
                    liveness,
                    registry: self.workers.clone(),
                    status,
                    store: self.store.clone(),
                };
                let name = format!("worker-{alias}");
                (name.clone(), spawn(name, &self.status, move || worker::run(worker, stopped)))
            }
        };
        let thread = thread.map_err(|source| DaemonError::Thread { flow: name.clone(), source })?;
        self.threads.push((name, thread));
        Ok(())
    }

    /// One thread watches the clusters of all flows.
    fn start_monitor(&mut self) -> Result<(), DaemonError> {
        let parts = MonitorContext {
            monitored: self.control.monitored(),
            is_shared: !self.control.configuration().worker_group.is_empty(),
            status: self.status.clone(),
            store: self.store.clone(),
        };
        let (name, stopped) = ("monitor".to_owned(), self.stopped.clone());
        let thread = spawn(name.clone(), &self.status, move || monitor(parts, stopped));
        let thread = thread.map_err(|source| DaemonError::Thread { flow: name.clone(), source })?;
        self.threads.push((name, thread));
        Ok(())
    }

    /// One thread evaluates readiness, and carries out operations, verifications and drills.
    fn start_failover(&mut self, failover: Failover) -> Result<(), DaemonError> {
        let (name, stopped) = ("failover".to_owned(), self.stopped.clone());
        let thread = spawn(name.clone(), &self.status, move || failover.run(stopped));
        let thread = thread.map_err(|source| DaemonError::Thread { flow: name.clone(), source })?;
        self.threads.push((name, thread));
        Ok(())
    }

    /// Starts what flows need that are created later, forever.
    async fn follow(&mut self) -> DaemonError {
        let mut monitored = self.control.monitored();
        loop {
            if let Err(error) = self.start_missing() {
                return error;
            }
            if monitored.changed().await.is_err() {
                return std::future::pending().await;
            }
        }
    }
}

/// The data folder makes starts faster; they work without it too. A daemon that is about to end may still hold it.
async fn open_store(folder: &Path) -> Option<Store> {
    if folder.as_os_str().is_empty() {
        return None;
    }
    let deadline = Instant::now() + STOP_LIMIT;
    loop {
        match Store::open(folder) {
            Ok(store) => return Some(store),
            Err(_) if Instant::now() < deadline => tokio::time::sleep(STORE_BACKOFF).await,
            Err(error) => {
                warn!(%error, "failed to open the local cache (cache_dir); startup is slower, because Strait must read its state topics \
                    from the beginning");
                return None;
            }
        }
    }
}

/// The configured name, or one that stays the same when this daemon starts again.
fn instance_of(configuration: &Configuration) -> String {
    if !configuration.instance.is_empty() {
        return configuration.instance.clone();
    }
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    format!("{}@{}", configuration.http.listen, host.trim())
}

/// Waits for all threads; the process ends without those that hang.
async fn join_flows(threads: Vec<FlowThread>, deadline: Instant) -> Result<(), DaemonError> {
    for (flow, thread) in threads {
        while !thread.is_finished() && Instant::now() < deadline {
            tokio::time::sleep(JOIN_INTERVAL).await;
        }
        if !thread.is_finished() {
            warn!(%flow, "the flow's thread did not end within {STOP_LIMIT:?} of the shutdown");
        } else if thread.join().is_err() {
            error!(code = "internal_error", %flow, "flow ended in a panic; please report this bug");
            return Err(DaemonError::Panicked { flow });
        }
    }
    Ok(())
}

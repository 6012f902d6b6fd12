//! Starts the listeners, the followers and the HTTP server of a gateway, and stops them in the right order.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::future::LocalBoxFuture;
use futures_util::future::{OptionFuture, join_all};
use strait_gateway_core::{Addresses, Agreement, OwnTopics};
use strait_http::{Access, AccessSettings, Registry, Role, Server};
use strait_replicator_core::rename::HEARTBEATS_TOPIC;
use strait_replicator_core::selection::full_match;
use strait_replicator_flow::configuration::{Configuration, Flow, Gateway};
use strait_replicator_flow::last_failure::LastFailure;
use strait_replicator_flow::topic_names::{KNOWN, is_own_topic};
use strait_server::bind;
use tokio::net::TcpListener;
use tokio::sync::{Semaphore, watch};
use tokio::time::sleep;
use tracing::{info, warn};

use crate::brokers::Brokers;
use crate::follower::Follower;
use crate::instance::{Instance, Memory, Traffic};
use crate::listener::Listeners;
use crate::logins::Logins;
use crate::tls::Tls;
use crate::{metrics, trials};

/// After a switch, all clients reconnect at once.
const BACKLOG: u32 = 4_096;
/// A doubt is logged if it lasts this long, which a start with one cluster down does not.
const DOUBT_INTERVAL: Duration = Duration::from_secs(3);
/// A move whose daemon is running has ended its hold by then.
const LONG_HOLD: Duration = Duration::from_secs(15);

/// What the command line adds to the configuration.
#[derive(Clone, Debug, Default)]
pub struct GatewayOptions {
    /// The alias of the cluster at which clients work, for a start while the other one does not answer.
    pub assume: Option<String>,
}

/// Why the gateway cannot start.
#[derive(Debug, thiserror::Error)]
pub enum GatewayError {
    /// The configuration or an option has to be corrected.
    #[error("{0}")]
    Settings(String),
    #[error("can't listen on {address}: {source}")]
    Listen { address: String, source: io::Error },
}

/// Runs a gateway until `stop` completes, and then drains it. The configuration must have been validated. `on_ready` is called once all
/// ports are bound, without waiting for the clusters.
pub fn serve<'a>(
    configuration: Configuration,
    options: GatewayOptions,
    on_ready: impl FnOnce() + 'a,
    stop: impl Future<Output = ()> + 'a,
) -> LocalBoxFuture<'a, Result<(), GatewayError>> {
    boxed(configuration, options, Box::new(on_ready), Box::pin(stop))
}

/// An `async fn` is compiled in the crate that polls it, with that crate's optimizations. This function keeps the code here.
fn boxed<'a>(
    configuration: Configuration,
    options: GatewayOptions,
    on_ready: Box<dyn FnOnce() + 'a>,
    stop: LocalBoxFuture<'a, ()>,
) -> LocalBoxFuture<'a, Result<(), GatewayError>> {
    Box::pin(until_stopped(configuration, options, on_ready, stop))
}

async fn until_stopped(
    configuration: Configuration,
    options: GatewayOptions,
    on_ready: impl FnOnce(),
    stop: impl Future<Output = ()>,
) -> Result<(), GatewayError> {
    let settings = configuration.gateway.clone().unwrap_or_default();
    let flow = settings.flow_in(&configuration).ok_or_else(|| {
        GatewayError::Settings(format!("gateway.flow = {}: there is no such flow", settings.flow))
    })?;
    let instance = Arc::new(instance_of(&configuration, &settings, flow, options)?);
    let tls = settings
        .tls
        .as_ref()
        .map(|tls| Tls::new(tls, &instance.address))
        .transpose()
        .map_err(|reason| GatewayError::Settings(format!("gateway.tls: {reason}")))?;
    let ports = bind_all(&settings, &instance.addresses).await?;
    let is_stopping = Arc::new(AtomicBool::new(false));
    let http =
        start_http(&configuration, &settings, (&instance, flow.id()), Arc::clone(&is_stopping)).await?;
    info!(instance = instance.name, address = instance.address, flow = flow.id(), "the gateway is listening");
    on_ready();

    let (stopping, stopped) = watch::channel(false);
    let room = Arc::new(Semaphore::new(settings.max_connections));
    let listeners =
        Listeners { instance: Arc::clone(&instance), tls: tls.map(Arc::new), room, stopping: stopped };
    let serving = join_all(ports.into_iter().map(|(socket, broker)| listeners.clone().serve(socket, broker)));
    let stop = async {
        stop.await;
        is_stopping.store(true, Ordering::Relaxed);
        info!("the gateway is draining its connections");
        sleep(Duration::from_millis(settings.shutdown_delay_ms)).await;
        stopping.send_replace(true);
    };
    let follower = |side: usize| {
        Follower::new(
            &instance,
            side,
            flow.pair_id(),
            configuration.replication_factor_at(&instance.clusters[side].alias),
        )
    };
    let (mut source, mut target) = (follower(0), follower(1));
    // The lease is renewed until the last connection has ended.
    tokio::select! {
        _ = async { tokio::join!(serving, stop) } => {}
        _ = async { tokio::join!(source.run(), target.run(), http, count_switches(&instance), log_doubts(&instance)) } => {}
        () = Box::pin(trials::run(&instance, listeners.tls.as_deref())) => {}
        Some(()) = OptionFuture::from(instance.logins.as_ref().map(Logins::follow_file)) => {}
    }
    tokio::join!(source.sign_off(), target.sign_off());
    Ok(())
}

fn instance_of(
    configuration: &Configuration,
    settings: &Gateway,
    flow: &Flow,
    options: GatewayOptions,
) -> Result<Instance, GatewayError> {
    let wrong = |text: String| GatewayError::Settings(text);
    let aliases = [flow.source.clone(), flow.target.clone()];
    let [Some(source), Some(target)] = aliases.each_ref().map(|alias| configuration.clusters.get(alias))
    else {
        return Err(wrong(format!("a cluster of flow {} is not in the configuration", flow.id())));
    };
    if let Some(assumed) = options.assume.as_ref().filter(|assumed| !aliases.contains(assumed)) {
        return Err(wrong(format!("--assume {assumed}: expected {} or {}", flow.source, flow.target)));
    }
    if let Some((found, fix)) = settings.obstacles(configuration).first() {
        return Err(wrong(format!("{found}. {fix}")));
    }
    if source.sasl.is_some() != target.sasl.is_some() {
        return Err(wrong(format!(
            "only one of {} and {} has a [sasl] table, but clients must be able to log in to both in the same way",
            flow.source, flow.target
        )));
    }
    let ((host, port), ids) = settings
        .advertised_address()
        .zip(settings.ids_with_ports())
        .ok_or_else(|| wrong("the addresses in [gateway] are not valid".to_owned()))?;
    let readable = settings
        .allow_reads
        .iter()
        .map(|pattern| full_match(pattern))
        .collect::<Result<Vec<_>, _>>()
        .map_err(|error| wrong(error.to_string()))?;
    let may_read = move |topic: &str| readable.iter().any(|pattern| pattern.is_match(topic).unwrap_or(false));
    let name = unique_name(settings)
        .map_err(|error| wrong(format!("failed to choose a name for this instance: {error}")))?;
    let addresses = Arc::new(Addresses::new(host, port, ids));
    Ok(Instance {
        address: format!("{host}:{port}"),
        clusters: [(&flow.source, source), (&flow.target, target)].map(|(alias, cluster)| {
            Brokers::new(alias.clone(), cluster.client_config(), &addresses, own_topics(flow))
        }),
        addresses,
        has_sasl: source.sasl.is_some(),
        logins: Logins::new(configuration, settings).map_err(wrong)?,
        load_balancers: settings.load_balancers(),
        memory: Memory::new(
            settings.largest_request()..=settings.max_request_bytes.unwrap_or(settings.memory_bytes / 2),
            settings.memory_bytes,
        ),
        usage: Default::default(),
        clients: Default::default(),
        counters: Default::default(),
        traffic: Traffic::new(Agreement::new(name.clone(), aliases, options.assume, may_read)),
        name,
    })
}

/// Strait's state, and what the flow and its way back write for the tools of MirrorMaker 2.
fn own_topics(flow: &Flow) -> OwnTopics {
    let policy = flow.policy().ok();
    let mut names =
        Vec::from_iter(KNOWN.iter().flat_map(|known| [known.state, known.offset_map]).map(str::to_owned));
    // Otherwise a topic of that name belongs to an application.
    if let Some(policy) = policy.as_ref().filter(|_| flow.heartbeat_interval_ms > 0) {
        let copies = [flow.name_of_source(), flow.name_of_target()]
            .map(|alias| policy.remote_topic(alias, HEARTBEATS_TOPIC));
        names.extend(copies.into_iter().chain([HEARTBEATS_TOPIC.to_owned()]));
    }
    OwnTopics::new(move |topic| {
        is_own_topic(topic)
            || names.iter().any(|name| name == topic)
            || policy.as_ref().is_some_and(|policy| policy.is_mirror_maker_topic(topic))
    })
}

/// Two processes with one name could confirm a hold for each other, so each start gets a new one.
fn unique_name(settings: &Gateway) -> Result<String, getrandom::Error> {
    let (system, port) = (rustix::system::uname(), settings.listen_address().map_or(0, |(_, port)| port));
    Ok(format!("{}:{port}-{:08x}", system.nodename().to_string_lossy(), getrandom::u32()?))
}

/// The bootstrap port, and each broker's port with its id.
async fn bind_all(
    settings: &Gateway,
    addresses: &Addresses,
) -> Result<Vec<(TcpListener, Option<i32>)>, GatewayError> {
    let (host, bootstrap) = settings.listen_address().unwrap_or_default();
    let mut sockets = Vec::new();
    for (port, broker) in [(bootstrap, None)]
        .into_iter()
        .chain(addresses.ports_above(bootstrap).into_iter().map(|(port, id)| (port, Some(id))))
    {
        let socket = bind(host, port, BACKLOG)
            .await
            .map_err(|source| GatewayError::Listen { address: format!("{host}:{port}"), source })?;
        sockets.push((socket, broker));
    }
    Ok(sockets)
}

/// An instance stays ready during a switch and while a cluster is down, because clients are better off waiting at it than being refused.
async fn start_http(
    configuration: &Configuration,
    settings: &Gateway,
    (instance, flow): (&Arc<Instance>, String),
    is_stopping: Arc<AtomicBool>,
) -> Result<impl Future<Output = ()> + use<>, GatewayError> {
    let listen = settings.http_listen.clone();
    let server = Server::bind(&listen)
        .await
        .map_err(|source| GatewayError::Listen { address: listen.clone(), source })?;
    let need = |_: &_, _: Option<&str>| Role::Viewer;
    let access = Access::new(AccessSettings { listen, ..configuration.http.access() }, need)
        .map_err(|error| GatewayError::Settings(error.to_string()))?;
    let (registry, counted, max_connections) =
        (Registry::new(), Arc::clone(instance), settings.max_connections);
    strait_http::register(&registry, move |families| {
        metrics::collect(&counted, (&flow, max_connections), families)
    })
    .map_err(|error| GatewayError::Settings(error.to_string()))?;
    let instance = Arc::clone(instance);
    let ready = move || match instance.traffic.current_route() {
        _ if is_stopping.load(Ordering::Relaxed) => Err("The gateway is stopping.".to_owned()),
        Some(_) => Ok(()),
        None => Err(format!(
            "The gateway does not know where clients work: {}.",
            instance.traffic.look(Agreement::doubt).unwrap_or_default()
        )),
    };
    let router = strait_http::health(|| Ok(()), ready).merge(strait_http::metrics(registry));
    Ok(async move { server.serve(&access, router, std::future::pending()).await })
}

async fn count_switches(instance: &Instance) {
    let (mut route, _) = instance.traffic.route_after(None).await;
    loop {
        (route, _) = instance.traffic.route_after(Some(route.term())).await;
        instance.counters.on_switch();
    }
}

async fn log_doubts(instance: &Instance) {
    let mut logged = LastFailure::default();
    loop {
        sleep(DOUBT_INTERVAL).await;
        let doubt = instance.traffic.look(Agreement::doubt).or_else(|| {
            (instance.traffic.held_for() >= LONG_HOLD).then(|| {
                format!("a move has held them for more than {LONG_HOLD:?}; if no daemon is running, start one to end that move")
            })
        });
        if let Some(reason) = doubt.as_ref().and_then(|doubt| logged.news(doubt)) {
            warn!(reason, "the gateway holds the writes of its clients");
        } else if doubt.is_none() && logged.end() {
            info!("the gateway forwards the writes of its clients again");
        }
    }
}

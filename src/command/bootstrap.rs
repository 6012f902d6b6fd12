//! `strait tools bootstrap`: one bootstrap address for clients, which are sent to the cluster that is active.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use anyhow::Context;
use serde_json::Value;
use strait_client::{Active, ActiveCluster, BootstrapServer};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;

use super::daemon::answers::failover::ActiveSide;
use super::daemon::answers::parse;
use super::daemon::{DaemonArguments, flow};
use super::kafka::run_async;
use crate::stop::daemon_stop_requested;
use crate::{Failure, output};

/// Between two questions for the active side of a flow.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

#[derive(clap::Args)]
#[command(group(clap::ArgGroup::new("from").required(true).args(["flow", "active", "active_file"])))]
pub(crate) struct Arguments {
    /// Address to listen on. Clients use it as their `bootstrap.servers`.
    #[arg(long, value_name = "HOST:PORT", default_value = "127.0.0.1:9092")]
    listen: String,
    /// A cluster to which clients can be sent: its name and its broker addresses, such as `west=w1:9092,w2:9092`. Repeat the
    /// option for each cluster. With --flow, the addresses default to those in the replicator's configuration.
    #[arg(long = "cluster", value_name = "NAME=HOST:PORT,..", value_parser = cluster)]
    clusters: Vec<(String, Vec<String>)>,
    /// Send clients to whichever cluster of this flow is active: the source normally, and the target after a failover. The
    /// replicator reports which one it is; while the replicator is unreachable, its last answer applies.
    #[arg(long, value_name = "FLOW", value_parser = flow)]
    flow: Option<String>,
    /// Always send clients to the cluster with this name, as given in --cluster.
    #[arg(long, value_name = "NAME")]
    active: Option<String>,
    /// Send clients to the cluster whose name is written in this file. If the file is empty, clients are sent to no cluster.
    /// SIGHUP rereads the file.
    #[arg(long, value_name = "FILE")]
    active_file: Option<PathBuf>,
    /// Maximum number of concurrent clients.
    #[arg(long, value_name = "NUMBER", default_value_t = 1_000)]
    max_connections: usize,
    #[command(flatten)]
    daemon: DaemonArguments,
    /// Exit after running for this long, such as `30s`. Alias: --duration.
    #[arg(long = "for", alias = "duration", value_parser = humantime::parse_duration)]
    stop_after: Option<Duration>,
}

/// Addresses of clusters by their names.
type Clusters = BTreeMap<String, Vec<String>>;

fn cluster(text: &str) -> Result<(String, Vec<String>), String> {
    let (name, addresses) =
        text.split_once('=').ok_or("expected NAME=HOST:PORT, such as west=w1:9092,w2:9092")?;
    let addresses: Vec<String> = addresses.split(',').map(|address| address.trim().to_owned()).collect();
    if name.trim().is_empty() {
        return Err("the cluster has no name before `=`".to_owned());
    }
    match addresses.iter().find(|address| !is_address(address)) {
        Some(wrong) => Err(format!("`{wrong}` is not an address such as `kafka-1:9092`")),
        None => Ok((name.trim().to_owned(), addresses)),
    }
}

fn is_address(text: &str) -> bool {
    let is_port = |port: &str| port.parse::<u16>().is_ok_and(|port| port > 0);
    text.rsplit_once(':').is_some_and(|(host, port)| !host.is_empty() && is_port(port))
}

pub(crate) fn run(arguments: Arguments) -> Result<(), Failure> {
    let clusters: Clusters = arguments.clusters.into_iter().collect();
    let wrong = |reason: String| Failure::WrongInput(format!("error: {reason}"));
    let (sender, active) = watch::channel(None);
    if let Some(name) = &arguments.active {
        send_to(&sender, Some(named(&clusters, name).map_err(wrong)?));
    }
    if let Some(file) = &arguments.active_file {
        send_to(&sender, in_file(&clusters, file).map_err(wrong)?);
    }
    if let Some(flow) = arguments.flow {
        let (sender, clusters) = (sender.clone(), clusters.clone());
        thread::spawn(move || follow_flow(&arguments.daemon, &flow, &clusters, &sender));
    }
    run_async(async {
        let listen = &arguments.listen;
        let server = BootstrapServer::bind(listen, arguments.max_connections).await;
        let server = server.with_context(|| format!("--listen {listen}")).map_err(Failure::Failed)?;
        output::print_line(&format!("bootstrap address {}", server.address()?))?;
        let on_hangup = match &arguments.active_file {
            Some(_) => "rereading the name of the active cluster",
            None => "ignored, because SIGHUP only rereads --active-file, which is not set",
        };
        tokio::select! {
            () = server.serve(active) => {}
            () = follow_file(&clusters, arguments.active_file.as_deref(), &sender) => {}
            () = daemon_stop_requested(arguments.stop_after, on_hangup) => {}
        }
        Ok(())
    })
}

/// Sends clients to another cluster, if it is another one.
fn send_to(sender: &watch::Sender<Active>, active: Option<ActiveCluster>) {
    sender.send_if_modified(|now| {
        let is_other = now.as_deref() != active.as_ref();
        if is_other {
            match &active {
                Some(ActiveCluster { name, bootstrap }) => {
                    tracing::info!(
                        cluster = name,
                        ?bootstrap,
                        "the active cluster has changed, and clients are now sent to it"
                    )
                }
                None => tracing::info!(
                    "no cluster is active, so clients get no broker addresses and have to retry"
                ),
            }
            *now = active.map(Arc::new);
        }
        is_other
    });
}

fn named(clusters: &Clusters, name: &str) -> Result<ActiveCluster, String> {
    let bootstrap = clusters.get(name).cloned().ok_or_else(|| {
        let known: Vec<&str> = clusters.keys().map(String::as_str).collect();
        match known.is_empty() {
            true => format!("cluster `{name}` has no addresses: give --cluster {name}=HOST:PORT"),
            false => format!("cluster `{name}` has no addresses: --cluster names only {}", known.join(", ")),
        }
    })?;
    Ok(ActiveCluster { name: name.to_owned(), bootstrap })
}

/// None for an empty file.
fn in_file(clusters: &Clusters, file: &Path) -> Result<Option<ActiveCluster>, String> {
    let bytes = crate::input_file::read(file).map_err(|error| format!("{}: {error}", file.display()))?;
    match String::from_utf8_lossy(&bytes).trim() {
        "" => Ok(None),
        name => named(clusters, name).map(Some).map_err(|reason| format!("{}: {reason}", file.display())),
    }
}

/// Reads the file again on each SIGHUP; what can't be used changes nothing.
async fn follow_file(clusters: &Clusters, file: Option<&Path>, sender: &watch::Sender<Active>) {
    if let Some(file) = file
        && let Ok(mut hangups) = signal(SignalKind::hangup())
    {
        while hangups.recv().await.is_some() {
            match in_file(clusters, file) {
                Ok(active) => send_to(sender, active),
                Err(error) => tracing::warn!(
                    error,
                    "failed to change the active cluster, so clients are still sent to the previously active cluster"
                ),
            }
        }
    }
    std::future::pending().await
}

/// Asks a replicator again and again; without an answer nothing changes.
fn follow_flow(daemon: &DaemonArguments, flow: &str, clusters: &Clusters, sender: &watch::Sender<Active>) {
    let mut was_answered = true;
    loop {
        let answer = daemon.read(&["v1", "flows", flow, "active"]).map_err(reason);
        match answer.and_then(|answer| side(&answer, clusters)) {
            Ok(active) => {
                send_to(sender, active);
                was_answered = true;
            }
            Err(error) if was_answered => {
                tracing::warn!(
                    flow,
                    error,
                    "failed to get the active cluster from the replicator, so clients are still sent to the last known active cluster"
                );
                was_answered = false;
            }
            Err(_) => {}
        }
        thread::sleep(POLL_INTERVAL);
    }
}

fn reason(failure: Failure) -> String {
    match failure {
        Failure::WrongInput(message) => message,
        Failure::Failed(error) => format!("{error:#}"),
    }
}

/// What a replicator answers; no side may be open while a failover runs.
fn side(answer: &Value, clusters: &Clusters) -> Result<Option<ActiveCluster>, String> {
    let ActiveSide { side, cluster, bootstrap, .. } = parse(answer).map_err(reason)?;
    if side.is_none() {
        return Ok(None);
    }
    let name = cluster.ok_or_else(|| format!("the replicator's response names no cluster: {answer}"))?;
    if clusters.contains_key(&name) {
        return named(clusters, &name).map(Some);
    }
    match bootstrap.is_empty() {
        true => Err(format!("the replicator's response has no broker addresses: {answer}")),
        false => Ok(Some(ActiveCluster { name, bootstrap })),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn west(address: &str) -> ActiveCluster {
        ActiveCluster { name: "west".to_owned(), bootstrap: vec![address.to_owned()] }
    }

    #[test]
    fn clusters_are_read() {
        let (name, addresses) = cluster("west=w1:9092, [::1]:9093").expect("two brokers");
        assert_eq!((name.as_str(), addresses), ("west", vec!["w1:9092".to_owned(), "[::1]:9093".to_owned()]));
        for wrong in ["west", "=w1:9092", "west=", "west=w1", "west=:9092", "west=w1:0", "west=w1:9092,"] {
            assert!(cluster(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn the_answer_of_a_replicator_names_the_side() {
        let own = Clusters::from([("west".to_owned(), vec!["public:9092".to_owned()])]);
        let none = Clusters::new();
        let answer = json!({ "side": "target", "cluster": "west", "bootstrap": ["w1:9092"], "since_ms": 0 });
        assert_eq!(side(&answer, &none), Ok(Some(west("w1:9092"))));
        assert_eq!(side(&answer, &own), Ok(Some(west("public:9092"))));
        assert_eq!(side(&json!({ "side": null, "cluster": null, "bootstrap": [] }), &own), Ok(None));
        for wrong in
            [json!({ "side": "target" }), json!({ "side": "target", "cluster": "west", "bootstrap": [] })]
        {
            assert!(side(&wrong, &none).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_cluster_without_addresses_is_refused() {
        let clusters = Clusters::from([("west".to_owned(), vec!["w1:9092".to_owned()])]);
        assert_eq!(named(&clusters, "west"), Ok(west("w1:9092")));
        let error = named(&clusters, "east").expect_err("no such cluster");
        assert_eq!(error, "cluster `east` has no addresses: --cluster names only west");
    }
}

//! Watches the clusters of all flows, by connections that nothing else uses and in every state of a flow: whether they answer,
//! and how far each flow is behind. What is shown of lag and reachability does not depend on the copy.

// Whether a cluster answers.
mod cluster;

// Positions of a flow that copies nothing here.
mod stored_positions;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::LocalBoxFuture;
use futures_util::future::join_all;
use strait_replicator_core::shares::Shard;
use tokio::sync::watch;
use tokio::time::Instant;

use super::Ended;
use super::source_ends::ask_source_ends;
use crate::configuration;
use crate::configuration::Flow;
use crate::status::DaemonStatus;
use crate::store::Store;
use cluster::WatchedCluster;
use stored_positions::StoredPositions;

/// Between looks at a flow.
const INTERVAL: Duration = Duration::from_secs(1);
/// Fetches tell where their partitions end; what they have not told for so long is asked for.
const UNMEASURED_AFTER: Duration = Duration::from_secs(2);
/// Partitions asked about for each second of pause, so that many cost no more than few.
const PARTITIONS_PER_SECOND: usize = 2_000;
/// A flow that starts finds its partitions itself before this number of looks.
const LOOKS_BEFORE_STORED: u32 = 3;

/// What is watched.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Monitored {
    pub clusters: BTreeMap<String, configuration::Cluster>,
    pub flows: Vec<Flow>,
}

/// What the monitor runs on.
pub struct MonitorContext {
    pub monitored: watch::Receiver<Arc<Monitored>>,
    /// Other workers run what is not run here.
    pub is_shared: bool,
    pub status: DaemonStatus,
    pub store: Option<Store>,
}

/// Watches until `shutdown` says true. Other flows or clusters are watched from when they are known.
pub fn monitor(
    mut parts: MonitorContext,
    mut shutdown: watch::Receiver<bool>,
) -> LocalBoxFuture<'static, Ended> {
    Box::pin(async move {
        loop {
            let monitored = parts.monitored.borrow_and_update().clone();
            let mut newer = parts.monitored.clone();
            tokio::select! {
                () = watch_all(&parts, &monitored) => {}
                Ok(()) = newer.changed() => {}
                // An error means that the sender is gone: stop too.
                _ = shutdown.wait_for(|stop| *stop) => return Ended::Stopped,
            }
        }
    })
}

/// Watches these clusters and flows, forever.
async fn watch_all(parts: &MonitorContext, monitored: &Monitored) {
    // A cluster without a known flow is watched too, because its state topic may hold flows that were created by REST.
    parts.status.retain_clusters(|alias| monitored.clusters.contains_key(alias));
    let clusters = monitored.clusters.iter();
    let clusters: BTreeMap<&str, WatchedCluster> =
        clusters.map(|(alias, cluster)| (alias.as_str(), WatchedCluster::new(cluster))).collect();
    let watching = join_all(clusters.iter().map(|(alias, cluster)| cluster.watch(alias, &parts.status)));
    let measuring = monitored.flows.iter().filter_map(|flow| {
        let (source, target) = (clusters.get(flow.source.as_str())?, clusters.get(flow.target.as_str())?);
        Some(measure(parts, flow, source, target))
    });
    tokio::join!(watching, join_all(measuring));
    // There are none.
    std::future::pending().await
}

/// Measures how far a flow is behind, forever.
async fn measure(parts: &MonitorContext, flow: &Flow, source: &WatchedCluster, target: &WatchedCluster) {
    let (id, status) = (flow.id(), &parts.status);
    let mut stored = StoredPositions::new(flow, parts.store.as_ref());
    let mut looks = 0;
    loop {
        tokio::time::sleep(INTERVAL).await;
        looks = if status.has_partitions(&id) { 0 } else { looks + 1 };
        // A worker that has no shard of a running flow shows none of its partitions.
        if looks == 0 || parts.is_shared && !flow.paused {
            // A later pause must not show the positions from before the flow ran.
            status.set_stored_partitions(&id, None, None);
            status.set_hidden_topics(&id, Vec::new());
            stored.forget();
        } else if looks >= LOOKS_BEFORE_STORED {
            let partitions = stored.partitions(source, target).await;
            status.set_stored_partitions(&id, partitions, stored.listed_at_ms());
            status.set_hidden_topics(&id, stored.hidden_topics());
            // A paused flow does not load its ledger, and operations add to it.
            if flow.paused
                && let Some(ledger) = stored.ledger(source).await
            {
                status.set_ledger(&Shard::whole(&id), ledger);
            }
        }
        let unmeasured = status.unmeasured(&id, UNMEASURED_AFTER);
        if unmeasured.is_empty() {
            continue;
        }
        if let Some(cluster) = source.cluster().await {
            let (count, asked_at) = (unmeasured.len(), Instant::now());
            let ends = ask_source_ends(&cluster, unmeasured, flow.isolation).await;
            status.set_ends(&id, ends, asked_at);
            tokio::time::sleep(Duration::from_secs((count / PARTITIONS_PER_SECOND) as u64)).await;
        }
    }
}

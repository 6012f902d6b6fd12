//! The status as Prometheus metrics, read at each scrape. docs/metrics.md has all of them.

// Flows as a whole.
mod flow;
// Whether the topics are protected.
mod health;
// Under the names of MirrorMaker 2's JMX metrics.
mod mirror_maker;
// Failover operations and drills.
mod operations;
// Topics and partitions.
mod partitions;
// Failovers: whether they can be, and what they would cost.
mod readiness;
// Groups, ACLs, configs, quotas and users.
mod sync;
// Both sides compared.
mod verification;

use strait_http::{Families, Kind, Registry};
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Metrics;
use strait_replicator_flow::status::DaemonStatus;
use strait_replicator_operations::control::Control;

use crate::health::{HealthSource, MeasuredFlow, Scope};

/// A registry that shows the status and readiness as `metrics` says. A worker exports only its own shards, because Prometheus
/// combines the workers. The exceptions are the verdict and the costs of a failover, which need all shards.
pub(crate) fn registry(source: HealthSource, metrics: Metrics) -> Result<Registry, prometheus::Error> {
    let registry = Registry::new();
    strait_http::register(&registry, move |families| {
        collect_changes(&source.control, families);
        collect(&source, &metrics, families);
    })?;
    Ok(registry)
}

fn collect(source: &HealthSource, metrics: &Metrics, families: &mut Families) {
    let HealthSource { status, failover, .. } = source;
    let (now_ms, flows) = (unix_ms(), status.flows());
    let measured = source.measure(&flows, now_ms);
    let own = source.judge_measured(&measured, now_ms, Scope::OwnShards);
    let is_shared = flows.iter().any(|flow| flow.runs_elsewhere);
    let whole = is_shared.then(|| source.judge_measured(&measured, now_ms, Scope::WholeFlow));
    health::collect_problems(&own, families);
    health::collect_verdicts(whole.as_ref().unwrap_or(&own), families);
    health::collect_active_clusters(whole.as_ref().unwrap_or(&own), families);
    for MeasuredFlow { status: flow, counts, rpo, active } in measured {
        let topics = flow.topics();
        flow::collect(flow, topics.len(), families);
        sync::collect(flow, metrics.detail, families);
        if let Some(readiness) = failover.readiness.latest_here(&flow.id) {
            readiness::collect(&readiness, metrics.detail, families);
        }
        if let Some(readiness) = failover.readiness.latest(&flow.id) {
            readiness::collect_costs(&readiness, families);
            if !flow.is_resting() {
                readiness::collect_differences(&readiness, families);
            }
        }
        verification::collect(status, &flow.id, families);
        let (operation, drill) = (failover.operations.latest(&flow.id), failover.drills.last(&flow.id));
        operations::collect(&flow.id, active.as_ref().ok(), operation.as_ref(), drill.as_ref(), families);
        partitions::collect(flow, &topics, (&counts, &rpo), metrics.detail, families);
        if metrics.mirror_maker_names {
            mirror_maker::collect(flow, &counts, now_ms, families);
        }
    }
    collect_clusters(status, families);
    collect_workers(status, families);
}

fn collect_changes(control: &Control, families: &mut Families) {
    for (flow, end) in control.pause_ends() {
        let (help, at) = ("When the timed pause of the flow ends.", end.until_ms as f64 / 1_000.0);
        families.add(
            "strait_flow_pause_end_timestamp_seconds",
            help,
            Kind::Gauge,
            &[("flow", flow.as_str())],
            at,
        );
    }
    for flow in control.retired_flows() {
        let help = "The flow has ended, because one of its clusters was retired.";
        families.add("strait_flow_retired", help, Kind::Gauge, &[("flow", flow.as_str())], 1.0);
    }
    let hidden = control.drift().overrides.iter().filter(|one| one.hides_file()).count();
    let help = "Values and flows of the configuration file that changes by REST override.";
    families.add("strait_config_overrides", help, Kind::Gauge, &[], hidden as f64);
}

fn collect_clusters(status: &DaemonStatus, families: &mut Families) {
    for (alias, is_reached) in status.clusters_reached() {
        let labels = [("cluster", alias.as_str())];
        let help = "1 while the cluster answers and accepts the login.";
        families.add("strait_cluster_up", help, Kind::Gauge, &labels, f64::from(u8::from(is_reached)));
    }
    // So that the first error is seen as an increase.
    let mut errors = status.error_counts();
    for (alias, _) in status.clusters_reached() {
        errors.entry((alias, "connect")).or_default();
    }
    for ((alias, kind), count) in errors {
        let labels = [("cluster", alias.as_str()), ("error", kind)];
        let help = "Errors of requests to a cluster, by Kafka's name of the error.";
        families.add("strait_errors_total", help, Kind::Counter, &labels, count as f64);
    }
}

fn collect_workers(status: &DaemonStatus, families: &mut Families) {
    for (target, worker) in status.workers() {
        let labels = [("target", target.as_str()), ("group", worker.group.as_str())];
        let help = "Shards of flows that are assigned to this worker.";
        families.add("strait_worker_shares", help, Kind::Gauge, &labels, worker.shares as f64);
        let help = "Rebalances of the worker group that this worker took part in.";
        families.add("strait_rebalances_total", help, Kind::Counter, &labels, worker.rebalances_total as f64);
    }
}

//! `/metrics`: the state of the broker at each scrape.

// Topics and partitions.
mod topics;
// Leaders, followers and ISRs.
mod replication;

use std::sync::Arc;

use strait_broker_core::group::{ConsumerState, Groups, State};
use strait_http::{Families, Kind, Registry};
use strait_wire::api_key::ApiKey;
use strait_wire::error_code::ErrorCode;

use crate::api::SERVED;
use crate::server::listener::ConnectionLimiter;
use crate::state::node::Node;

/// Adds the broker's metrics to a registry.
pub(crate) fn register(
    registry: &Registry,
    node: &Arc<Node>,
    limiter: &Arc<ConnectionLimiter>,
) -> Result<(), prometheus::Error> {
    let (node, limiter) = (Arc::clone(node), Arc::clone(limiter));
    strait_http::register(registry, move |families| {
        requests(&node, families);
        errors(&node, families);
        fetched(&node, families);
        connections(&limiter, families);
        topics::collect(&node, families);
        groups(&node, families);
        if let Some(replicas) = node.replication.get() {
            replication::collect(replicas, families);
        }
    })
}

/// Pushes metrics by OTLP until the broker stops; returns at once if that is not configured.
pub(crate) async fn export(
    node: &Arc<Node>,
    limiter: &Arc<ConnectionLimiter>,
) -> Result<(), prometheus::Error> {
    let Some(exporter) = node.settings.otlp.clone() else { return Ok(()) };
    let instance = format!("{}@{}", node.settings.node_id(), node.cluster_id);
    let registry = Registry::new();
    register(&registry, node, limiter)?;
    match exporter.run(registry, "strait-broker", instance).await {}
}

fn requests(node: &Node, families: &mut Families) {
    for served in SERVED {
        let count = node.requests.get(served.key) as f64;
        let labels = [("api", ApiKey(served.key).name())];
        families.add("strait_broker_requests_total", "Requests received.", Kind::Counter, &labels, count);
        if let Some(durations) = node.request_durations.get(served.key) {
            let help = "Time from a request to its response, with the time that a Fetch waits for records.";
            families.add_histogram("strait_broker_request_duration_seconds", help, &labels, durations);
        }
    }
}

fn fetched(node: &Node, families: &mut Families) {
    for (from, bytes) in [("memory", node.fetched.of_memory()), ("file", node.fetched.of_files())] {
        families.add(
            "strait_broker_fetched_bytes_total",
            "Bytes of records sent to consumers, from memory or by the kernel from a file.",
            Kind::Counter,
            &[("from", from)],
            bytes as f64,
        );
    }
}

fn errors(node: &Node, families: &mut Families) {
    // So that the first error is seen as an increase.
    let mut errors = node.errors.all();
    for key in [ApiKey::PRODUCE, ApiKey::FETCH] {
        errors.entry((key.0, ErrorCode::KAFKA_STORAGE_ERROR.0)).or_default();
    }
    for ((key, code), count) in errors {
        let labels = [("api", ApiKey(key).name()), ("error", ErrorCode(code).name())];
        let help = "Errors of partitions in responses to Produce and Fetch.";
        families.add("strait_broker_errors_total", help, Kind::Counter, &labels, count as f64);
    }
}

fn connections(limiter: &ConnectionLimiter, families: &mut Families) {
    for (listener, open) in limiter.open_connections() {
        let labels = [("listener", listener.as_str())];
        families.add("strait_broker_connections", "Open connections.", Kind::Gauge, &labels, open as f64);
    }
}

fn groups(node: &Node, families: &mut Families) {
    let states = [
        ("empty", State::Empty),
        ("preparing_rebalance", State::PreparingRebalance),
        ("completing_rebalance", State::CompletingRebalance),
        ("stable", State::Stable),
    ];
    for (name, state) in states {
        count_groups(node, families, ("classic", name), |groups| groups.count_in(state));
    }
    let states = [
        ("empty", ConsumerState::Empty),
        ("assigning", ConsumerState::Assigning),
        ("reconciling", ConsumerState::Reconciling),
        ("stable", ConsumerState::Stable),
    ];
    for (name, state) in states {
        count_groups(node, families, ("consumer", name), |groups| groups.count_consumers_in(state));
    }
}

fn count_groups(
    node: &Node,
    families: &mut Families,
    (kind, state): (&str, &str),
    count: impl Fn(&Groups) -> usize,
) {
    let shards = node.groups.shards();
    let counts = shards.iter().filter_map(|shard| shard.look(&count).ok());
    let total = counts.sum::<usize>() as f64;
    let labels = [("type", kind), ("state", state)];
    families.add("strait_broker_groups", "Groups by type and state.", Kind::Gauge, &labels, total);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::counters::RequestCounts;

    #[test]
    fn every_served_request_is_counted() {
        let counts = RequestCounts::default();
        for served in SERVED {
            counts.count(served.key);
            assert_eq!(counts.get(served.key), 1, "{}", ApiKey(served.key).name());
        }
    }
}

//! The daemon's version and the rows of its clusters and flows. Nothing here decides what needs attention.

use serde_json::{Value, json};

use crate::Failure;
use crate::command::daemon::answers::failover::{ActiveSide, ReadinessList};
use crate::command::daemon::answers::flows::{Cluster, Clusters, Flow, Version};
use crate::command::daemon::{DaemonArguments, rows_of};
use crate::command::kafka::{Columns, preview, printable};

const CLUSTERS: Columns = Columns::few(&["cluster", "state", "brokers", "bootstrap"]);
pub(super) const FLOWS: Columns = Columns {
    all: &[
        "flow",
        "state",
        "partitions",
        "records_per_second",
        "lag_records",
        "lag_seconds",
        "clients_at",
        "can_fail_over",
        "paused_until_at_ms",
    ],
    table: &["flow", "state", "lag_records", "lag_seconds", "clients_at", "can_fail_over"],
};

const ERRORS: Columns = Columns::few(&["flow", "subject", "at_ms", "error"]);

/// The version, and all details as `-o json` prints them.
pub(super) fn read(daemon: &DaemonArguments, flows: &[Flow]) -> Result<(Version, Value), Failure> {
    let version: Version = daemon.read_as(&["version"])?;
    let readiness = daemon.read_as(&["v1", "readiness"])?;
    let Clusters { clusters } = daemon.read_as(&["v1", "clusters"])?;
    let rows = Vec::from_iter(flows.iter().map(|flow| {
        let active = daemon.read_as::<ActiveSide>(&["v1", "flows", &flow.id, "active"]);
        let clients_at = active.ok().and_then(|active| active.cluster);
        json!({
            "flow": flow.id, "state": flow.shown_state(), "partitions": flow.partition_count, "records_per_second": flow.records_per_second,
            "lag_records": flow.lag_records, "lag_seconds": flow.lag_seconds, "clients_at": clients_at.as_deref().unwrap_or("unknown"),
            "can_fail_over": can_fail_over(flow, &readiness, &clusters), "paused_until_at_ms": flow.paused_until_ms,
        })
    }));
    let clusters = Vec::from_iter(clusters.iter().map(of_cluster));
    let details = json!({ "version": version.version, "started_at_ms": version.started_at_ms, "clusters": clusters, "flows": rows });
    Ok((version, details))
}

fn can_fail_over(flow: &Flow, readiness: &ReadinessList, clusters: &[Cluster]) -> Option<&'static str> {
    let is_ready = readiness.flows.iter().find(|one| one.flow == flow.id).map(|one| one.is_ready);
    match (flow.shown_state(), is_ready) {
        ("failed_over" | "inactive", _) => None,
        // Readiness can be some seconds older than the state of the clusters.
        _ if clusters.iter().any(|one| one.alias == flow.target && one.reached == Some(false)) => Some("no"),
        (_, Some(false)) => Some("no"),
        // A standby does not see what the owner's copy lacks.
        ("standby", _) | (_, None) => Some("unknown"),
        (_, Some(true)) => Some("yes"),
    }
}

fn of_cluster(cluster: &Cluster) -> Value {
    let (state, brokers) = match cluster.reached {
        Some(true) => ("up", Some(cluster.brokers.len())),
        Some(false) => ("down", None),
        None => ("unknown", None),
    };
    json!({ "cluster": cluster.alias, "state": state, "brokers": brokers, "bootstrap": cluster.addresses })
}

pub(super) fn text(version: &Version, details: &Value, flows: &[Flow]) -> String {
    let errors = Vec::from_iter(flows.iter().flat_map(|flow| {
        flow.errors
            .iter()
            .map(|one| vec![json!(flow.id), json!(one.subject), json!(one.at_ms), json!(one.error)])
    }));
    let mut parts = vec![
        format!(
            "Strait {}, running since {}\n",
            printable(&version.version),
            strait_health::timestamp(version.started_at_ms.cast_signed())
        ),
        preview(&CLUSTERS, &rows_of(details, "clusters", &CLUSTERS)),
        preview(&FLOWS, &rows_of(details, "flows", &FLOWS)),
    ];
    parts.extend((!errors.is_empty()).then(|| preview(&ERRORS, &errors)));
    parts.join("\n")
}

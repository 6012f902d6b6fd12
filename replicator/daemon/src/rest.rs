//! The daemon's REST: a file for each resource, which describes its routes in OpenAPI beside their handlers.

// Who may call which route.
pub(crate) mod access;
// What every change takes, and why one is refused.
mod changes;
// The clusters that flows use, and the version.
mod clusters;
// Who changed what.
mod audit;
// The configuration as it is.
mod configuration;
// Flows as connectors of Kafka Connect.
mod connect;
// Changes that override the file.
mod drift;
// Drills.
mod drills;
// What happens, while it does.
mod events;
// Failover operations.
mod failover;
// Flows created, changed and deleted.
mod flow_changes;
// Flows as a whole.
mod flows;
// The gateway's instances and their clients.
mod gateway;
// Groups, and syncing them on demand.
mod groups;
// Whether the topics are protected.
mod health;
// Converting flows and retiring clusters.
mod life_cycle;
// The log and its filter.
mod log;
// Offsets of one side as offsets of the other.
mod offsets;
// What takes longer than a caller waits.
mod operations;
// The description of all routes.
mod openapi;
// Lists in pages.
mod pages;
// What a query may have.
mod parameters;
// Whether a flow can fail over.
mod readiness;
// Remote topics deleted and copied again.
mod remote_topics;
// Schemas that can't be derived from a type.
mod schemas;
// Configs, ACLs, quotas and users.
mod settings;
// All of it over a socket.
#[cfg(test)]
mod tests;
// Topics paused and reset.
mod topic_changes;
// Topics, partitions and what was lost of them.
mod topics;
// What MirrorMaker 2's topics hold.
mod topics_of_mirror_maker;
// Bodies sent to routes that take none.
mod unexpected_body;
// Both sides compared.
mod verification;
// Those who share flows.
mod workers;

use axum::Router;
use axum::extract::FromRef;
use axum::http::StatusCode;
use axum::middleware::from_fn_with_state;
use strait_http::{Problem, Registry};
use strait_replicator_core::copy::StateName;
use strait_replicator_flow::flow::{AskError, FlowHandle, FlowRegistry};
use strait_replicator_flow::status::{DaemonStatus, FlowStatus};
use strait_replicator_operations::control::{AuditLog, Control};
use strait_replicator_operations::failover::Failover;
use strait_replicator_operations::failover::drills::Drills;
use strait_replicator_operations::failover::operations::FailoverOperations;
use strait_replicator_operations::failover::readiness::Evaluations;
use strait_replicator_operations::failover::verification::Verifications;
use strait_replicator_operations::worker::WorkerRegistry;
use utoipa_axum::router::OpenApiRouter;

use crate::blocking::{Blocking, large_routes};
use crate::console;
use crate::health::HealthSource;

pub(crate) use connect::{Connect, connect_by};
pub(crate) use events::Events;
pub(crate) use log::Log;
pub(crate) use operations::Operations;

/// What handlers answer from; each takes the parts that it needs.
#[derive(Clone)]
pub(crate) struct Sources {
    pub(crate) status: DaemonStatus,
    pub(crate) flows: FlowRegistry,
    pub(crate) workers: WorkerRegistry,
    pub(crate) control: Control,
    pub(crate) audit: AuditLog,
    pub(crate) events: Events,
    pub(crate) operations: Operations,
    pub(crate) failover: Failover,
    pub(crate) started_at_ms: i64,
    /// With it, Connect's routes are there too.
    pub(crate) connect: Option<Connect>,
    pub(crate) log: Log,
}

macro_rules! parts {
    ($($($name:ident).+: $part:ty,)*) => {$(
        impl FromRef<Sources> for $part {
            fn from_ref(sources: &Sources) -> Self {
                sources.$($name).+.clone()
            }
        }
    )*};
}

parts! {
    status: DaemonStatus,
    flows: FlowRegistry,
    workers: WorkerRegistry,
    events: Events,
    operations: Operations,
    failover.readiness: Evaluations,
    failover.operations: FailoverOperations,
    failover.verifications: Verifications,
    failover.drills: Drills,
    control: Control,
    audit: AuditLog,
    log: Log,
    failover: Failover,
}

impl FromRef<Sources> for HealthSource {
    fn from_ref(sources: &Sources) -> Self {
        Self {
            status: sources.status.clone(),
            control: sources.control.clone(),
            failover: sources.failover.clone(),
        }
    }
}

/// All routes of the daemon.
pub(crate) fn router(sources: Sources, registry: Registry) -> Router {
    let (live, ready) = (sources.status.clone(), sources.status.clone());
    let (connect, status) = (sources.connect.clone(), sources.status.clone());
    let needs_token = sources.control.configuration().http.has_tokens();
    let blocking = Blocking::new();
    let large = from_fn_with_state(blocking.clone(), large_routes);
    let shown = console::Daemon {
        blocking,
        status: status.clone(),
        failover: sources.failover.clone(),
        health: HealthSource::from_ref(&sources),
        workers: sources.workers.clone(),
        audit: sources.audit.clone(),
        needs_token,
        need: access::need,
    };
    // Requests are checked first, so that a slow body holds no turn.
    let rest = openapi::with_document(routes().route_layer(large.clone()))
        .with_state(sources)
        .merge(strait_http::health(move || is_live(&live), move || is_ready(&ready)))
        .merge(strait_http::metrics(registry).route_layer(large.clone()));
    let router = console::beside(rest, shown);
    match connect {
        // Whatever else answers at `/`: browsers are sent on.
        Some(connect) => router
            .merge(connect::routes(connect).route_layer(large))
            .layer(from_fn_with_state(status, connect::root)),
        None => router,
    }
}

/// Routes with their descriptions.
fn routes() -> OpenApiRouter<Sources> {
    resources().into_iter().fold(OpenApiRouter::new(), OpenApiRouter::merge)
}

/// The routes of each file.
fn resources() -> Vec<OpenApiRouter<Sources>> {
    vec![
        flows::routes(),
        flow_changes::routes(),
        topic_changes::routes(),
        remote_topics::routes(),
        life_cycle::routes(),
        configuration::routes(),
        drift::routes(),
        audit::routes(),
        log::routes(),
        topics::routes(),
        groups::routes(),
        offsets::routes(),
        topics_of_mirror_maker::routes(),
        settings::routes(),
        workers::routes(),
        clusters::routes(),
        events::routes(),
        operations::routes(),
        health::routes(),
        readiness::routes(),
        failover::routes(),
        gateway::routes(),
        verification::routes(),
        drills::routes(),
    ]
}

/// Live while no thread hangs: only a restart would help.
fn is_live(status: &DaemonStatus) -> Result<(), String> {
    let hanging = status.hanging_threads();
    if hanging.is_empty() {
        Ok(())
    } else {
        Err(format!("these threads have stopped responding: {}", hanging.join(", ")))
    }
}

/// Ready while every flow reaches its clusters.
fn is_ready(status: &DaemonStatus) -> Result<(), String> {
    let reason = |summary: FlowStatus| match summary.state {
        // Only in this state does the answer depend on the partitions.
        StateName::Unauthorized => status.flow(&summary.id)?.not_ready(),
        _ => summary.not_ready(),
    };
    let reasons: Vec<String> = status.summaries().into_iter().filter_map(reason).collect();
    if reasons.is_empty() { Ok(()) } else { Err(reasons.join("; ")) }
}

/// The tasks of a flow that runs.
fn handle(flows: &FlowRegistry, flow: &str) -> Result<FlowHandle, Problem> {
    flows.get(flow).ok_or_else(|| not_running(flow))
}

fn not_running(flow: &str) -> Problem {
    let detail =
        format!("flow {flow} is not running on this instance; send the request to the instance that runs it");
    Problem::new(StatusCode::SERVICE_UNAVAILABLE, "flow-not-running", "The flow is not running", detail)
}

fn refused(flow: &str, error: &AskError) -> Problem {
    match error {
        AskError::NotRunning(_) => not_running(flow),
        AskError::Failed(reason) => {
            let detail = format!("flow {flow}: {reason}");
            Problem::new(StatusCode::BAD_GATEWAY, "cluster-failed", "A cluster request failed", detail)
        }
    }
}

fn find(status: &DaemonStatus, id: &str) -> Result<FlowStatus, Problem> {
    status.flow(id).ok_or_else(|| Problem::not_found("flow", id))
}

/// The same without the list of partitions.
fn find_summary(status: &DaemonStatus, id: &str) -> Result<FlowStatus, Problem> {
    status.summary(id).ok_or_else(|| Problem::not_found("flow", id))
}

/// Whether a row of a list has what is asked for, if anything is.
fn is_asked<T: PartialEq>(asked: Option<T>, has: T) -> bool {
    asked.is_none_or(|asked| asked == has)
}

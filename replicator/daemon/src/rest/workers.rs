//! `GET /v1/workers` and `POST /v1/workers/{worker}/drain`: those who share flows, as the groups at the targets know them.

use std::collections::BTreeMap;

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use serde::{Deserialize, Serialize};
use strait_http::Problem;
use strait_replicator_core::shares::{Loads, Member, Shard, decode_assignment};
use strait_replicator_core::state_record::{Key, State as KnownState, Value};
use strait_replicator_flow::state_topic::{Isolation, StateTopic, StateView};
use strait_replicator_flow::status::DaemonStatus;
use strait_replicator_operations::worker::{WorkerHandle, WorkerRegistry};
use utoipa::ToSchema;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::Sources;
use super::changes::ChangeQuery;

pub(super) fn routes() -> OpenApiRouter<Sources> {
    OpenApiRouter::new().routes(routes!(list_workers)).routes(routes!(drain_worker))
}

/// Members of the `worker_group`.
#[derive(Serialize, ToSchema)]
struct Workers {
    workers: Vec<Worker>,
    /// Why the workers of some targets are missing. Absent if all targets have answered.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    errors: Vec<String>,
}

/// A member of the group at one target.
#[derive(Debug, Serialize, ToSchema)]
struct Worker {
    /// Its `instance_id`.
    worker: String,
    target: String,
    group: String,
    /// As the target sees it.
    host: String,
    /// That of its HTTP server.
    address: String,
    /// Null if it has none, and while the group rebalances or has a worker of version 0.3.0.
    site: Option<String>,
    state: WorkerState,
    /// The bytes per second of its shards, with a part of their backlog, as of the last rebalance. Null unless all had been measured.
    load_bytes_per_second: Option<u64>,
    share_count: usize,
    /// Partitions that have a position.
    partition_count: usize,
    shares: Vec<String>,
}

/// What a worker does.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum WorkerState {
    Running,
    Draining,
    Drained,
    /// The group divides its shards again.
    Rebalancing,
}

/// How a worker is drained.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct HowToDrain {
    /// Only answers what the worker runs.
    #[serde(default)]
    dry_run: bool,
    /// It takes shares again.
    #[serde(default)]
    undo: bool,
}

/// Lists workers
#[utoipa::path(
    get, path = "/v1/workers", tag = "workers",
    responses(
        (status = 200, description = "Workers, by target; none without a `worker_group`.", body = Workers),
        (status = 502, description = "A cluster did not answer."),
    )
)]
async fn list_workers(
    State(status): State<DaemonStatus>,
    State(workers): State<WorkerRegistry>,
) -> Result<Json<Workers>, Problem> {
    let (found, errors) = all(&status, &workers).await;
    // The loss of one site must not hide the workers of the other.
    if let Some(error) = errors.first().filter(|_| found.is_empty()) {
        return Err(failed(error.clone()));
    }
    Ok(Json(Workers { workers: found.into_iter().map(|(row, _)| row).collect(), errors }))
}

/// Moves a worker's shards to the others
///
/// Any worker can be asked to drain any other. The answer has the workers as they were before.
#[utoipa::path(
    post, path = "/v1/workers/{worker}/drain", tag = "workers", params(ChangeQuery), security(("token" = ["operator"])),
    request_body = HowToDrain,
    responses(
        (status = 200, description = "What the worker runs.", body = Workers),
        (status = 502, description = "A cluster did not answer."),
    )
)]
async fn drain_worker(
    State(status): State<DaemonStatus>,
    State(workers): State<WorkerRegistry>,
    Path(worker): Path<String>,
    Query(asked): Query<ChangeQuery>,
    Json(HowToDrain { dry_run, undo }): Json<HowToDrain>,
) -> Result<Json<Workers>, Problem> {
    let (mut found, errors) = all(&status, &workers).await;
    if let Some(error) = errors.first() {
        return Err(failed(error.clone()));
    }
    found.retain(|(row, _)| row.worker == worker);
    if found.is_empty() {
        return Err(Problem::not_found("worker", &worker));
    }
    for (row, state) in found.iter().filter(|_| !dry_run && !asked.dry_run) {
        let key = Key::Worker { group: row.group.clone(), instance: worker.clone() };
        let written = match undo {
            true => state.remove(&[key]).await,
            false => state.write(vec![(key, Value::Worker { is_draining: true })]).await,
        };
        written.map_err(|error| failed(format!("target {}: {error}", row.target)))?;
    }
    Ok(Json(Workers { workers: found.into_iter().map(|(row, _)| row).collect(), errors }))
}

fn failed(detail: String) -> Problem {
    Problem::new(StatusCode::BAD_GATEWAY, "cluster-failed", "A cluster request failed", detail)
}

/// All members of all groups that this daemon is in, with the state topics beside them, and an error for each group that is missing.
async fn all(status: &DaemonStatus, workers: &WorkerRegistry) -> (Vec<(Worker, StateTopic)>, Vec<String>) {
    let (mut rows, mut errors) = (Vec::new(), Vec::new());
    for (target, worker) in status.workers() {
        let Some(handle) = workers.get(&target) else {
            errors.push(format!("target {target}: this worker has not connected to the target cluster yet"));
            continue;
        };
        match members(&target, &worker.group, &handle).await {
            Ok(found) => rows.extend(found.into_iter().map(|row| (row, handle.state.clone()))),
            Err(error) => errors.push(format!("target {target}: {error}")),
        }
    }
    (rows, errors)
}

/// What the coordinator and the state topics have; the text is why they don't.
async fn members(target: &str, group: &str, handle: &WorkerHandle) -> Result<Vec<Worker>, String> {
    let described = handle.cluster.describe_groups(&[group.to_owned()]).await;
    let described = described.map_err(|error| error.to_string())?.into_iter().next();
    let Some((_, description)) = described else { return Ok(Vec::new()) };
    let description = description.map_err(|error| error.to_string())?;
    let mut view = StateView::default();
    let read = handle.state.catch_up(&mut view, Isolation::OutsideTransactions).await;
    read.map_err(|error| error.to_string())?;
    let is_stable = description.state == "Stable";
    let mut rows = Vec::with_capacity(description.members.len());
    for member in description.members {
        // While the group rebalances the coordinator tells nothing of these.
        let told = Member::decode(&member.metadata).unwrap_or_default();
        let shares = decode_assignment(&member.assignment).unwrap_or_default();
        let state = match (is_stable, told.is_draining, shares.is_empty()) {
            (false, _, _) => WorkerState::Rebalancing,
            (true, true, false) => WorkerState::Draining,
            (true, true, true) => WorkerState::Drained,
            (true, false, _) => WorkerState::Running,
        };
        rows.push(Worker {
            worker: member.group_instance_id.unwrap_or(told.instance),
            target: target.to_owned(),
            group: group.to_owned(),
            host: member.client_host.trim_start_matches('/').to_owned(),
            address: told.address,
            site: Some(told.site).filter(|site| !site.is_empty()),
            state,
            load_bytes_per_second: shares
                .values()
                .try_fold(0_u64, |sum, load| sum.checked_add((*load)?))
                .filter(|_| is_stable),
            share_count: shares.len(),
            partition_count: partitions(&view.state, &shares),
            shares: shares.keys().map(Shard::to_string).collect(),
        });
    }
    rows.sort_by(|one, other| one.worker.cmp(&other.worker));
    Ok(rows)
}

fn partitions(state: &KnownState, shares: &Loads) -> usize {
    let mut by_flow: BTreeMap<&str, Vec<&Shard>> = BTreeMap::new();
    for shard in shares.keys() {
        by_flow.entry(&shard.flow).or_default().push(shard);
    }
    let is_of = |key: &Key| match key {
        Key::Position { flow, topic, partition, .. } => by_flow
            .get(flow.as_str())
            .is_some_and(|parts| parts.iter().any(|shard| shard.has(topic, *partition))),
        _ => false,
    };
    state.iter().filter(|(key, _)| is_of(key)).count()
}

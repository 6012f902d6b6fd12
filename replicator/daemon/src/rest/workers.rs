//! `GET /v1/workers` and `POST /v1/workers/{worker}/drain`: those who share flows, as the groups at the targets know them.

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use serde::{Deserialize, Serialize};
use strait_http::Problem;
use strait_replicator_core::state_record::{Key, Value};
use strait_replicator_flow::status::DaemonStatus;
use strait_replicator_operations::worker::WorkerRegistry;
use utoipa::ToSchema;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::Sources;
use super::changes::ChangeQuery;
use crate::workers::{Worker, all};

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

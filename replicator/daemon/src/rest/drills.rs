//! Drills, and their reports.

use std::time::Duration;

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use serde::{Deserialize, Serialize};
use strait_failover::drill::DrillMode;
use strait_failover::operation::Options;
use strait_failover::report::Drill;
use strait_http::Problem;
use strait_replicator_operations::control::How;
use strait_replicator_operations::failover::drills::{DrillError, Drills};
use strait_replicator_operations::failover::operations;
use utoipa::ToSchema;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::Sources;
use super::changes::{Asked, ChangeQuery, not_allowed, unchanged};
use super::failover::{ReportQuery, begin_asked};
use super::operations::{Operation, Operations};

/// By default: twice the default RPO target.
const ISOLATION: Duration = Duration::from_secs(120);

pub(super) fn routes() -> OpenApiRouter<Sources> {
    OpenApiRouter::new()
        .routes(routes!(rehearse))
        .routes(routes!(list_drills, run_drill))
        .routes(routes!(get_drill))
}

/// Rehearses a failover
///
/// No client notices it: readiness is evaluated, canary records are sent through the flow and to the target, and the next record of each
/// group is compared on both sides.
#[utoipa::path(
    post, path = "/v1/flows/{flow}/rehearse", tag = "failover", params(ChangeQuery),
    security(("token" = ["operator"])),
    responses(
        (status = 200, description = "The report, as that of any drill; with `dry_run` an empty object.", body = Object),
        (status = 202, description = "The rehearsal is still running; poll the URL in `Location`.", body = Operation),
        (status = 409, description = "A drill of this flow is already running."),
        (status = 502, description = "The target can't store the report."),
    )
)]
async fn rehearse(
    State(drills): State<Drills>,
    State(operations): State<Operations>,
    Path(flow): Path<String>,
    Asked(how): Asked,
) -> Result<Response, Problem> {
    without_clients(drills, &operations, flow, None, how).await
}

/// A drill that is asked for.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct DrillRequest {
    mode: DrillMode,
    /// Of `isolate`: how long the flow is paused, 1000 to 3600000. Default: 120000.
    isolate_ms: Option<u64>,
    /// Of `switchover`, `failover` and `failback`.
    options: Option<Options>,
}

/// Runs a drill
///
/// `rehearse` and `isolate` move no client, and answer with their report. `switchover`, `failover` and `failback` really move them: they
/// begin an operation, and their report has its id. With `dry_run` these answer their plan, the others an empty object.
#[utoipa::path(
    post, path = "/v1/flows/{flow}/drills", tag = "failover", params(ChangeQuery),
    security(("token" = ["operator"])),
    request_body = DrillRequest,
    responses(
        (status = 200, description = "The report, or what a dry run found.", body = Object),
        (status = 202, description = "The drill has started; poll the URL in `Location`.", body = Object),
        (status = 409, description = "A drill or an operation runs, or the flow is not ready."),
        (status = 502, description = "The target can't store the drill."),
    )
)]
async fn run_drill(
    State(sources): State<Sources>,
    Path(flow): Path<String>,
    Asked(how): Asked,
    Json(DrillRequest { mode, isolate_ms, options }): Json<DrillRequest>,
) -> Result<Response, Problem> {
    let isolates = mode == DrillMode::Isolate;
    if let Some(ms) = isolate_ms.filter(|ms| !isolates || !(1_000..=3_600_000).contains(ms)) {
        return Err(not_allowed(&format!("isolate_ms = {ms}"), "1000 to 3600000, with the mode `isolate`"));
    }
    let Some(kind) = mode.operation() else {
        if options.is_some_and(|options| options != Options::default()) {
            return Err(not_allowed("options", &format!("no options with the mode `{}`", mode.as_str())));
        }
        let isolation = isolates.then(|| isolate_ms.map_or(ISOLATION, Duration::from_millis));
        return without_clients(sources.failover.drills, &sources.operations, flow, isolation, how).await;
    };
    let asked = operations::Asked {
        kind,
        options: options.unwrap_or_default(),
        topics: Vec::new(),
        is_drill: true,
        author: how.author,
    };
    begin_asked(&sources.failover.operations, &flow, asked, how.dry_run).await
}

async fn without_clients(
    drills: Drills,
    operations: &Operations,
    flow: String,
    isolation: Option<Duration>,
    how: How,
) -> Result<Response, Problem> {
    drills.admit(&flow, isolation).map_err(|error| refused(&error))?;
    if how.dry_run {
        return Ok(Json(serde_json::Map::new()).into_response());
    }
    let work =
        async move { drills.rehearse(flow, isolation, how.author).await.map_err(|error| refused(&error)) };
    Ok(operations.run(if isolation.is_some() { "isolate" } else { "rehearse" }, work).await)
}

/// Drills of a flow.
#[derive(Serialize, ToSchema)]
struct DrillList {
    drills: Vec<Drill>,
}

/// Lists reports of a flow's drills
#[utoipa::path(
    get, path = "/v1/flows/{flow}/drills", tag = "failover",
    responses((status = 200, description = "The last 20, the newest first.", body = DrillList))
)]
async fn list_drills(
    State(sources): State<Sources>,
    Path(flow): Path<String>,
) -> Result<Json<DrillList>, Problem> {
    let drills = sources.failover.drills.reports(&flow);
    if drills.is_empty() && sources.control.flow(&flow).is_none() {
        return Err(Problem::not_found("flow", &flow));
    }
    Ok(Json(DrillList { drills }))
}

/// Shows the report of a drill
#[utoipa::path(
    get, path = "/v1/flows/{flow}/drills/{operation}", tag = "failover", params(ReportQuery),
    responses((status = 200, description = "The report; `latest` is the newest.", body = Drill))
)]
async fn get_drill(
    State(drills): State<Drills>,
    Path((flow, id)): Path<(String, String)>,
    Query(ReportQuery { format }): Query<ReportQuery>,
) -> Result<Response, Problem> {
    let found = drills.reports(&flow).into_iter().find(|drill| id == "latest" || drill.id == id);
    let drill = found.ok_or_else(|| Problem::not_found("drill", &id))?;
    Ok(format.answer(&drill, Drill::markdown))
}

fn refused(error: &DrillError) -> Problem {
    match error {
        DrillError::NoFlow(flow) => Problem::not_found("flow", flow),
        DrillError::Running(_) => Problem::new(
            StatusCode::CONFLICT,
            "drill-running",
            "A drill is already running",
            error.to_string(),
        ),
        DrillError::NotCopying(_) => {
            Problem::new(StatusCode::CONFLICT, "flow-not-ready", "The flow is not ready", error.to_string())
        }
        DrillError::Stopping => Problem::new(
            StatusCode::SERVICE_UNAVAILABLE,
            "stopping",
            "The daemon is stopping",
            error.to_string(),
        ),
        DrillError::Control(error) => unchanged(error),
    }
}

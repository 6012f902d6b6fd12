//! Drills, and their reports.

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::response::Response;
use serde::Serialize;
use strait_failover::report::Drill;
use strait_http::Problem;
use utoipa::ToSchema;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::Sources;
use super::changes::{Asked, ChangeQuery, unchanged};
use super::failover::ReportQuery;
use super::operations::Operations;
use crate::failover::drills::{DrillError, Drills};

pub(super) fn routes() -> OpenApiRouter<Sources> {
    OpenApiRouter::new().routes(routes!(rehearse)).routes(routes!(list_drills)).routes(routes!(get_drill))
}

/// Rehearses a failover
///
/// No client notices it: readiness is evaluated, a canary is written to the target, read and committed there, and the next record of each
/// group is compared on both sides.
#[utoipa::path(
    post, path = "/v1/flows/{flow}/rehearse", tag = "failover", params(ChangeQuery),
    security(("token" = ["operator"])),
    responses(
        (status = 200, description = "The report.", body = Drill),
        (status = 202, description = "It takes longer; `Location` tells where to ask."),
        (status = 409, description = "A drill of the flow runs."),
        (status = 502, description = "The target can't store the report."),
    )
)]
async fn rehearse(
    State(drills): State<Drills>,
    State(operations): State<Operations>,
    Path(flow): Path<String>,
    Asked(how): Asked,
) -> Response {
    let work = async move { drills.rehearse(flow, how.author).await.map_err(|error| refused(&error)) };
    operations.run("rehearse", work).await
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
async fn list_drills(State(drills): State<Drills>, Path(flow): Path<String>) -> Json<DrillList> {
    Json(DrillList { drills: drills.reports(&flow) })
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
        DrillError::Running(_) => {
            Problem::new(StatusCode::CONFLICT, "drill-running", "A drill runs", error.to_string())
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

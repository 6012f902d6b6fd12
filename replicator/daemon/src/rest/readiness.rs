//! Whether a flow can fail over now, and what that would lose.

use axum::Json;
use axum::extract::{Path, State};
use serde::{Deserialize, Serialize};
use strait_failover::differences::Difference;
use strait_failover::readiness::{Readiness, RpoSample};
use strait_http::Problem;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::status::{DaemonStatus, Rpo};
use strait_replicator_operations::failover::readiness::Evaluations;
use utoipa::ToSchema;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::changes::{Asked, ChangeQuery, unchanged};
use super::{Sources, find};

pub(super) fn routes() -> OpenApiRouter<Sources> {
    OpenApiRouter::new()
        .routes(routes!(list_readiness))
        .routes(routes!(get_readiness))
        .routes(routes!(evaluate_readiness))
        .routes(routes!(list_differences))
        .routes(routes!(accept_difference))
        .routes(routes!(get_rpo))
}

/// Readiness of all flows that were evaluated.
#[derive(Serialize, ToSchema)]
struct ReadinessList {
    flows: Vec<Readiness>,
}

/// Lists whether flows can fail over
#[utoipa::path(
    get, path = "/v1/readiness", tag = "failover",
    responses((status = 200, description = "Readiness of each flow, as evaluated last.", body = ReadinessList))
)]
async fn list_readiness(State(evaluations): State<Evaluations>) -> Json<ReadinessList> {
    Json(ReadinessList { flows: evaluations.all() })
}

/// Shows whether a flow can fail over, and what would be lost
#[utoipa::path(
    get, path = "/v1/flows/{flow}/readiness", tag = "failover",
    responses((status = 200, description = "Readiness, as evaluated within the last seconds.", body = Readiness))
)]
async fn get_readiness(
    State(evaluations): State<Evaluations>,
    Path(flow): Path<String>,
) -> Result<Json<Readiness>, Problem> {
    match evaluations.latest(&flow) {
        Some(latest) => Ok(Json(latest)),
        None => evaluated(&evaluations, &flow).await,
    }
}

/// Evaluates now whether a flow can fail over
#[utoipa::path(
    post, path = "/v1/flows/{flow}/readiness:evaluate", tag = "failover", security(("token" = ["viewer"])),
    responses((status = 200, description = "Readiness as of now.", body = Readiness))
)]
async fn evaluate_readiness(
    State(evaluations): State<Evaluations>,
    Path(flow): Path<String>,
) -> Result<Json<Readiness>, Problem> {
    evaluated(&evaluations, &flow).await
}

async fn evaluated(evaluations: &Evaluations, flow: &str) -> Result<Json<Readiness>, Problem> {
    // There is no other error.
    let readiness = evaluations.evaluate(flow).await.map_err(|_| Problem::not_found("flow", flow))?;
    Ok(Json(readiness))
}

/// What differs between the source of a flow and its target.
#[derive(Serialize, ToSchema)]
struct DifferenceList {
    /// The most urgent first; at most 200 in each state.
    differences: Vec<Difference>,
    /// The number of differences that the list has no room for.
    unlisted_differences: usize,
}

/// Compares the active side with the standby now, and lists what differs
#[utoipa::path(
    get, path = "/v1/flows/{flow}/differences", tag = "failover",
    responses((status = 200, description = "The differences as of now.", body = DifferenceList))
)]
async fn list_differences(
    State(evaluations): State<Evaluations>,
    Path(flow): Path<String>,
) -> Result<Json<DifferenceList>, Problem> {
    let Json(Readiness { differences, unlisted_differences, .. }) = evaluated(&evaluations, &flow).await?;
    Ok(Json(DifferenceList { differences, unlisted_differences }))
}

/// The difference to accept.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct DifferenceToAccept {
    /// As in the list of differences.
    name: String,
}

/// Accepts one difference with its present values
///
/// It stays listed, but no longer fails a check or holds up a planned move. The acceptance ends when either value changes.
#[utoipa::path(
    post, path = "/v1/flows/{flow}/differences:accept", tag = "failover", params(ChangeQuery),
    security(("token" = ["operator"])),
    request_body = DifferenceToAccept,
    responses(
        (status = 200, description = "The difference.", body = Difference),
        (status = 409, description = "The difference cannot be accepted."),
        (status = 502, description = "The target can't store the change."),
    )
)]
async fn accept_difference(
    State(evaluations): State<Evaluations>,
    Path(flow): Path<String>,
    Asked(how): Asked,
    Json(DifferenceToAccept { name }): Json<DifferenceToAccept>,
) -> Result<Json<Difference>, Problem> {
    let accepted = evaluations.accept(&flow, &name, &how).await.map_err(|error| unchanged(&error))?;
    accepted.map(Json).ok_or_else(|| Problem::not_found("difference", &name))
}

/// How much a failover would lose, now and over the last day.
#[derive(Serialize, ToSchema)]
struct FlowRpo {
    flow: String,
    /// Age of the oldest record that is not at the target; null while it is not known.
    seconds: Option<f64>,
    /// Records that are not at the target, as evaluated last; null while it is not known.
    records: Option<i64>,
    /// `rpo_target_ms` of the flow.
    target_seconds: Option<f64>,
    /// The worst of each minute, the oldest first. A minute in which nobody measured has no values.
    history: Vec<RpoSample>,
}

/// Shows how much a failover would lose, now and over the last day
#[utoipa::path(
    get, path = "/v1/flows/{flow}/rpo", tag = "failover",
    responses((status = 200, description = "The RPO with its history.", body = FlowRpo))
)]
async fn get_rpo(
    State(status): State<DaemonStatus>,
    State(evaluations): State<Evaluations>,
    Path(flow): Path<String>,
) -> Result<Json<FlowRpo>, Problem> {
    let status = find(&status, &flow)?;
    let own = Rpo::of(&status, &status.traffic.counts(), unix_ms()).of_flow();
    Ok(Json(FlowRpo {
        seconds: evaluations.rpo_seconds(&flow, own),
        records: evaluations.latest(&flow).and_then(|latest| latest.loss.records),
        target_seconds: status.rpo_target_ms.map(|target_ms| target_ms as f64 / 1_000.0),
        history: evaluations.rpo_history(&flow),
        flow,
    }))
}

//! The changes by REST that override the configuration file: listed and removed.

use std::collections::BTreeMap;

use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};
use strait_http::Problem;
use strait_replicator_operations::control::{Change, Control, ControlError, Drift, How};
use strait_replicator_operations::failover::Failover;
use utoipa::ToSchema;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::Sources;
use super::changes::{Asked, ChangeQuery, unchanged};

pub(super) fn routes() -> OpenApiRouter<Sources> {
    OpenApiRouter::new().routes(routes!(get_drift)).routes(routes!(reset_drift))
}

/// Lists the changes by REST that override the configuration file
#[utoipa::path(
    get, path = "/v1/config/drift", tag = "settings",
    responses((status = 200, description = "All overrides, with their authors.", body = Drift))
)]
async fn get_drift(State(control): State<Control>) -> Json<Drift> {
    Json(control.drift())
}

/// Which overrides are removed.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct DriftReset {
    /// Only those of this flow; without it, those of all flows.
    flow: Option<String>,
}

/// What a reset did.
#[derive(Debug, Serialize, ToSchema)]
struct DriftRemoved {
    /// One for each flow that had overrides. It is `unchanged` if they only repeated the file.
    changes: Vec<Change>,
}

/// Returns flows to the configuration file
///
/// Removes their overrides: changed keys get the file's values, created flows are deleted, and deleted flows are restored. If clients
/// of one of these flows are failed over, nothing is changed.
#[utoipa::path(
    post, path = "/v1/config:reset", tag = "settings", params(ChangeQuery), security(("token" = ["admin"])),
    request_body = DriftReset,
    responses(
        (status = 200, description = "What changed.", body = DriftRemoved),
        (status = 404, description = "There is no such flow."),
        (status = 409, description = "A failover depends on the overrides of a flow."),
        (status = 502, description = "A target can't store the change."),
    )
)]
async fn reset_drift(
    State(control): State<Control>,
    State(failover): State<Failover>,
    Asked(how): Asked,
    Json(reset): Json<DriftReset>,
) -> Result<Json<DriftRemoved>, Problem> {
    let overrides = control
        .drift()
        .overrides
        .into_iter()
        .filter(|one| reset.flow.as_ref().is_none_or(|flow| *flow == one.flow));
    let targets: BTreeMap<String, String> = overrides.map(|one| (one.flow, one.cluster)).collect();
    if let Some(flow) = reset.flow.filter(|flow| targets.is_empty() && control.flow(flow).is_none()) {
        return Err(Problem::not_found("flow", &flow));
    }
    // The dry run finds a flow that can't be reset before any other one is changed.
    let mut changes = reset_all(&control, &failover, &targets, &How { dry_run: true, ..how.clone() }).await;
    if changes.is_ok() && !how.dry_run {
        changes = reset_all(&control, &failover, &targets, &how).await;
    }
    changes.map(|changes| Json(DriftRemoved { changes })).map_err(|error| unchanged(&error))
}

async fn reset_all(
    control: &Control,
    failover: &Failover,
    targets: &BTreeMap<String, String>,
    how: &How,
) -> Result<Vec<Change>, ControlError> {
    let mut changes = Vec::new();
    for (id, target) in targets {
        changes.push(control.edit(id, failover.operations.reset_of(id, target)?, how).await?);
    }
    Ok(changes)
}

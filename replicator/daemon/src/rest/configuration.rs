//! The configuration as it is, with where each value comes from, and read again from its file.

use axum::Json;
use axum::extract::{Path, State};
use axum::http::header;
use axum::response::{IntoResponse, Response};
use serde::{Deserialize, Serialize};
use strait_http::{AuditedChanges, Problem};
use strait_replicator_operations::control::{Control, Reloaded, tag_of, values_outside_flows};
use utoipa::ToSchema;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::Sources;
use super::changes::{Asked, ChangeQuery, unchanged};
use crate::settings::{Origin, Setting, of_flow};

pub(super) fn routes() -> OpenApiRouter<Sources> {
    OpenApiRouter::new()
        .routes(routes!(get_configuration))
        .routes(routes!(get_flow_configuration))
        .routes(routes!(reload_configuration))
        .routes(routes!(plan_configuration))
}

/// The values of all keys.
#[derive(Debug, Serialize, ToSchema)]
struct Settings {
    values: Vec<Setting>,
}

/// Shows the configuration, and where each value comes from
#[utoipa::path(
    get, path = "/v1/config", tag = "settings",
    responses((status = 200, description = "All keys.", body = Settings))
)]
async fn get_configuration(State(control): State<Control>) -> Json<Settings> {
    let values = values_outside_flows(&control.configuration()).into_iter();
    let mut values: Vec<Setting> = values.map(|(path, key, value)| Setting::of(path, key, value)).collect();
    for (index, flow) in control.flows().values().enumerate() {
        values.extend(of_flow(flow, |key| format!("flows[{index}].{key}")));
    }
    Json(Settings { values })
}

/// The settings of a flow.
#[derive(Debug, Serialize, ToSchema)]
struct FlowSettings {
    flow: String,
    /// Whether the configuration file has the flow, or it was created while others ran.
    origin: Origin,
    values: Vec<Setting>,
}

/// Shows the settings of a flow, and where each comes from
#[utoipa::path(
    get, path = "/v1/flows/{flow}/config", tag = "settings",
    responses((
        status = 200, description = "All keys of the flow.", body = FlowSettings,
        headers(("ETag" = String, description = "For `If-Match` of a change."))
    ))
)]
async fn get_flow_configuration(
    State(control): State<Control>,
    Path(flow): Path<String>,
) -> Result<Response, Problem> {
    let desired = control.flow(&flow).ok_or_else(|| Problem::not_found("flow", &flow))?;
    let tag = [(header::ETAG, tag_of(&desired.flow))];
    let origin = if desired.is_of_file { Origin::File } else { Origin::Rest };
    let values = of_flow(&desired, str::to_owned);
    Ok((tag, Json(FlowSettings { flow, origin, values })).into_response())
}

/// Reads the configuration file again
///
/// Only what differs is applied. SIGHUP does the same.
#[utoipa::path(
    post, path = "/v1/config:reload", tag = "settings", params(ChangeQuery), security(("token" = ["admin"])),
    responses(
        (status = 200, description = "What changed.", body = Reloaded),
        (status = 422, description = "The file can't be used: nothing changed."),
    )
)]
async fn reload_configuration(
    State(control): State<Control>,
    Asked(how): Asked,
) -> Result<Json<Reloaded>, Problem> {
    control.reload(None, how.dry_run, &how.audit).await.map(Json).map_err(|error| unchanged(&error))
}

/// A configuration that is only looked at.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct Planned {
    /// The text of a whole file; without it, the file as it is now.
    toml: Option<String>,
}

/// Shows what a configuration would change
///
/// For a text in the body, the daemon does not connect to clusters that differ from those it runs with.
#[utoipa::path(
    post, path = "/v1/config:plan", tag = "settings", security(("token" = ["admin"])), request_body = Planned,
    responses(
        (status = 200, description = "What would change.", body = Reloaded),
        (status = 422, description = "The configuration can't be used."),
    )
)]
async fn plan_configuration(
    State(control): State<Control>,
    Json(planned): Json<Planned>,
) -> Result<Json<Reloaded>, Problem> {
    control
        .reload(planned.toml, true, &AuditedChanges::default())
        .await
        .map(Json)
        .map_err(|error| unchanged(&error))
}

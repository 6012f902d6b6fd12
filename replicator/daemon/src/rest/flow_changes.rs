//! Flows created, changed and deleted while others run.

use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use serde_json::{Map, Value};
use strait_http::Problem;
use strait_replicator_flow::configuration::{Flow, Key, Kind, Secret};
use strait_replicator_operations::control::{Change, Control, Edit};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::Sources;
use super::changes::{Asked, ChangeQuery, edit, not_allowed};

pub(super) fn routes() -> OpenApiRouter<Sources> {
    OpenApiRouter::new()
        .routes(routes!(create_flow))
        .routes(routes!(change_flow, delete_flow))
        .routes(routes!(pause_flow))
        .routes(routes!(resume_flow))
        .routes(routes!(restart_flow))
}

/// Creates a flow
///
/// The body has keys of `[[flows]]`; `source` and `target` are required. All daemons that know both clusters run it.
#[utoipa::path(
    post, path = "/v1/flows", tag = "flows", params(ChangeQuery), security(("token" = ["admin"])),
    request_body(content = Object, example = json!({ "source": "east", "target": "west", "topics": ["orders.*"] })),
    responses(
        (status = 200, description = "What would be created.", body = Change),
        (status = 201, description = "The flow is created.", body = Change),
        (status = 409, description = "There is a flow between these clusters."),
        (status = 502, description = "The target can't store the change."),
    )
)]
async fn create_flow(
    State(control): State<Control>,
    asked: Asked,
    Json(settings): Json<Map<String, Value>>,
) -> Result<Response, Problem> {
    check_settings(&settings)?;
    let end = |key: &str| {
        let alias = settings.get(key).and_then(Value::as_str).map(str::to_owned);
        alias.ok_or_else(|| not_allowed(key, "an alias of a cluster; it is required"))
    };
    let flow = format!("{}--{}", end("source")?, end("target")?);
    let created = edit(&control, &flow, Edit::Create(settings), asked).await?;
    let status = if created.dry_run { StatusCode::OK } else { StatusCode::CREATED };
    Ok((status, created).into_response())
}

/// Changes settings of a flow
///
/// The body has keys of `[[flows]]`; null returns one to the value of the configuration file. With `If-Match` the flow is changed only if its
/// settings still have that tag.
#[utoipa::path(
    patch, path = "/v1/flows/{flow}", tag = "flows", params(ChangeQuery), security(("token" = ["admin"])),
    request_body(content = Object, example = json!({ "rate_limit_bytes": 10_485_760 })),
    responses(
        (status = 200, description = "What changed.", body = Change),
        (status = 412, description = "The flow was changed meanwhile."),
        (status = 502, description = "The target can't store the change."),
    )
)]
async fn change_flow(
    State(control): State<Control>,
    Path(flow): Path<String>,
    asked: Asked,
    Json(settings): Json<Map<String, Value>>,
) -> Result<Json<Change>, Problem> {
    check_settings(&settings)?;
    edit(&control, &flow, Edit::Change(settings), asked).await
}

/// Refuses a field that is not a key of a flow, even if its value is null, and a secret in clear text. The response
/// does not repeat the value, because a misspelled key may hold a secret too.
fn check_settings(settings: &Map<String, Value>) -> Result<(), Problem> {
    for (name, value) in settings {
        let is_named = |key: &&Key| key.name() == name || key.former == Some(name.as_str());
        let Some(key) = Flow::KEYS.iter().find(is_named) else {
            let hint = if name == "dry_run" { "; for a dry run add `?dry_run=true` to the URL" } else { "" };
            return Err(not_allowed(name, &format!("a key of `[[flows]]`{hint}")));
        };
        if matches!(key.kind, Kind::Secret | Kind::Secrets) && !has_only_references(value) {
            let expected =
                "references such as `${env:NAME}`, because changes are stored unencrypted in the state topic";
            return Err(not_allowed(name, expected));
        }
    }
    Ok(())
}

fn has_only_references(secrets: &Value) -> bool {
    match secrets {
        Value::Null => true,
        Value::String(text) => matches!(Secret::from(text.clone()), Secret::Environment(_)),
        Value::Object(by_name) => by_name.values().all(has_only_references),
        Value::Bool(_) | Value::Number(_) | Value::Array(_) => false,
    }
}

/// Deletes a flow
///
/// Remote topics and positions stay. One that the configuration file has stays deleted until it is created again.
#[utoipa::path(
    delete, path = "/v1/flows/{flow}", tag = "flows", params(ChangeQuery), security(("token" = ["admin"])),
    responses(
        (status = 200, description = "What is no longer copied.", body = Change),
        (status = 412, description = "The flow was changed meanwhile."),
        (status = 502, description = "The target can't store the change."),
    )
)]
async fn delete_flow(
    State(control): State<Control>,
    Path(flow): Path<String>,
    asked: Asked,
) -> Result<Json<Change>, Problem> {
    edit(&control, &flow, Edit::Delete, asked).await
}

/// Pauses a flow
#[utoipa::path(
    post, path = "/v1/flows/{flow}/pause", tag = "flows", params(ChangeQuery), security(("token" = ["operator"])),
    responses(
        (status = 200, description = "What changed.", body = Change),
        (status = 412, description = "The flow was changed meanwhile."),
        (status = 502, description = "The target can't store the change."),
    )
)]
async fn pause_flow(
    State(control): State<Control>,
    Path(flow): Path<String>,
    asked: Asked,
) -> Result<Json<Change>, Problem> {
    edit(&control, &flow, paused(true), asked).await
}

/// Resumes a flow
#[utoipa::path(
    post, path = "/v1/flows/{flow}/resume", tag = "flows", params(ChangeQuery), security(("token" = ["operator"])),
    responses(
        (status = 200, description = "What changed.", body = Change),
        (status = 412, description = "The flow was changed meanwhile."),
        (status = 502, description = "The target can't store the change."),
    )
)]
async fn resume_flow(
    State(control): State<Control>,
    Path(flow): Path<String>,
    asked: Asked,
) -> Result<Json<Change>, Problem> {
    edit(&control, &flow, paused(false), asked).await
}

pub(super) fn paused(is_paused: bool) -> Edit {
    Edit::Change(Map::from_iter([("paused".to_owned(), is_paused.into())]))
}

/// Restarts a flow
#[utoipa::path(
    post, path = "/v1/flows/{flow}/restart", tag = "flows", params(ChangeQuery), security(("token" = ["operator"])),
    responses(
        (status = 200, description = "The flow restarts, on all workers.", body = Change),
        (status = 412, description = "The flow was changed meanwhile."),
        (status = 502, description = "The target can't store the change."),
    )
)]
async fn restart_flow(
    State(control): State<Control>,
    Path(flow): Path<String>,
    asked: Asked,
) -> Result<Json<Change>, Problem> {
    edit(&control, &flow, Edit::Restart, asked).await
}

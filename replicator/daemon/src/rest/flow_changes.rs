//! Flows created, changed and deleted while others run.

use std::collections::BTreeMap;

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use strait_http::Problem;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::{Flow, Kind, RateLimitHours, Secret};
use strait_replicator_operations::control::{Change, Control, Edit};
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::Sources;
use super::changes::{Asked, ChangeQuery, edit, not_allowed, unchanged};

pub(super) fn routes() -> OpenApiRouter<Sources> {
    OpenApiRouter::new()
        .routes(routes!(create_flow))
        .routes(routes!(change_flow, delete_flow))
        .routes(routes!(limit_flow))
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
        let Some(key) = Flow::KEYS.iter().find(|key| key.is_named(name)) else {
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

/// The rate limits of a flow, in bytes per second; 0 is no limit. A missing field stays as it is.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct FlowLimit {
    #[serde(skip_serializing_if = "Option::is_none")]
    rate_limit_bytes: Option<u64>,
    /// Other limits for hours of the day in UTC, such as `08:00-18:00`.
    #[serde(skip_serializing_if = "Option::is_none")]
    rate_limit_hours: Option<BTreeMap<String, u64>>,
}

/// Limits how fast a flow reads
#[utoipa::path(
    post, path = "/v1/flows/{flow}/limit", tag = "flows", params(ChangeQuery), security(("token" = ["operator"])),
    request_body = FlowLimit,
    responses(
        (status = 200, description = "What changed.", body = Change),
        (status = 502, description = "The target can't store the change."),
    )
)]
async fn limit_flow(
    State(control): State<Control>,
    Path(flow): Path<String>,
    asked: Asked,
    Json(limit): Json<FlowLimit>,
) -> Result<Json<Change>, Problem> {
    let Ok(Value::Object(settings)) = serde_json::to_value(&limit) else {
        return Err(not_allowed("body", "an object"));
    };
    let mut change = edit(&control, &flow, Edit::Change(settings), asked).await?;
    let has_hours =
        control.flow(&flow).is_some_and(|desired| desired.flow.rate_limit_hours != RateLimitHours::default());
    if has_hours && limit.rate_limit_hours.is_none() {
        let warning = format!(
            "the limits in rate_limit_hours still apply during their hours; `strait flow update {flow} --all-hours` removes them"
        );
        change.warnings.push(warning);
    }
    Ok(change)
}

/// When a pause ends.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct PauseQuery {
    /// Resumes the flow after this time, of at most 30 days.
    duration_ms: Option<i64>,
    /// Resumes the flow at this time, in milliseconds since 1970.
    until_ms: Option<i64>,
}

impl PauseQuery {
    /// A longer pause would keep the alerts quiet while the source's retention removes records.
    const LONGEST_MS: i64 = 30 * 24 * 3_600 * 1_000;

    fn end_ms(&self) -> Result<Option<i64>, Problem> {
        let now_ms = unix_ms();
        let (key, duration_ms) = match (self.duration_ms, self.until_ms) {
            (None, None) => return Ok(None),
            (Some(_), Some(_)) => {
                return Err(not_allowed("until_ms", "either this or duration_ms, not both"));
            }
            (Some(duration_ms), None) => ("duration_ms", duration_ms),
            (None, Some(until_ms)) => ("until_ms", until_ms.saturating_sub(now_ms)),
        };
        match (1..=Self::LONGEST_MS).contains(&duration_ms) {
            true => Ok(Some(now_ms + duration_ms)),
            false => Err(not_allowed(key, "an end of the pause within the next 30 days")),
        }
    }
}

/// Pauses a flow
///
/// A pause with an end resumes the flow automatically, and the shipped alerts about its lag stay quiet until then. If the target is
/// unreachable, this daemon pauses the flow, stores the pause later, and says so in `warnings`.
#[utoipa::path(
    post, path = "/v1/flows/{flow}/pause", tag = "flows", params(ChangeQuery, PauseQuery), security(("token" = ["operator"])),
    responses(
        (status = 200, description = "What changed.", body = Change),
        (status = 409, description = "The flow is already paused indefinitely, or the daemon runs with --file-wins."),
        (status = 412, description = "The flow was changed meanwhile."),
        (status = 502, description = "The target can't store the change."),
    )
)]
async fn pause_flow(
    State(control): State<Control>,
    Path(flow): Path<String>,
    Query(end): Query<PauseQuery>,
    Asked(how): Asked,
) -> Result<Json<Change>, Problem> {
    control.pause(&flow, end.end_ms()?, &how).await.map(Json).map_err(|error| unchanged(&error))
}

#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct ResumeQuery {
    /// Also resumes a flow that a move holds, because clients work at its target.
    #[serde(default)]
    force: bool,
}

/// Resumes a flow
#[utoipa::path(
    post, path = "/v1/flows/{flow}/resume", tag = "flows", params(ChangeQuery, ResumeQuery), security(("token" = ["operator"])),
    responses(
        (status = 200, description = "What changed.", body = Change),
        (status = 409, description = "A move holds the flow."),
        (status = 412, description = "The flow was changed meanwhile."),
        (status = 502, description = "The target can't store the change."),
    )
)]
async fn resume_flow(
    State(control): State<Control>,
    Path(flow): Path<String>,
    Query(ResumeQuery { force }): Query<ResumeQuery>,
    mut asked: Asked,
) -> Result<Json<Change>, Problem> {
    asked.0.ends_hold = force;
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
        (status = 409, description = "Another instance has taken over the flow; only a restart of this process makes it a standby again."),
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

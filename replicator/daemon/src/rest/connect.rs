//! Kafka Connect's REST, for tools that know MirrorMaker 2 only: each flow is shown as the connectors that MirrorMaker 2 would
//! run for it, with the names that Strimzi gives them.

// A flow as connectors, in Connect's JSON.
mod entities;
// The keys of a connector, and what is wrong with their values.
mod validation;

use std::sync::Arc;

use axum::extract::rejection::JsonRejection;
use axum::extract::{Path, Query, Request, State};
use axum::http::{Method, StatusCode, header};
use axum::middleware::{Next, from_fn};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post, put};
use axum::{Json, Router};
use futures_util::future::BoxFuture;
use serde::Deserialize;
use serde_json::{Map, Value, json};
use strait_http::{Caller, Problem};
use strait_replicator_flow::status::DaemonStatus;
use strait_replicator_operations::control::{Control, Edit, How};

use super::changes::{Asked, unchanged};
use super::flow_changes::paused;
use super::unexpected_body;
use entities::{Connector, Kind};

/// What tools do to a connector.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    Pause,
    Resume,
    Restart,
}

/// Does something to the flow of this id, for this caller.
type Act = Arc<dyn Fn(String, Action, How) -> BoxFuture<'static, Result<(), Problem>> + Send + Sync>;

/// What the routes answer from.
#[derive(Clone)]
pub(crate) struct Connect {
    pub(super) status: DaemonStatus,
    /// `http.listen`, by which Connect names its workers.
    pub(super) address: String,
    pub(super) act: Act,
}

/// Lets connectors be controlled as flows are.
pub(crate) fn connect_by(control: Control, status: DaemonStatus, address: String) -> Connect {
    let act: Act = Arc::new(move |flow, action, mut how| {
        let control = control.clone();
        Box::pin(async move {
            if how.author.reason.is_empty() {
                "by the REST interface of Kafka Connect".clone_into(&mut how.author.reason);
            }
            let done = match action {
                Action::Pause => control.pause(&flow, None, &how).await,
                // Tools for Kafka Connect expect this request to be accepted, and some send it whenever they see a paused connector.
                Action::Resume if control.wanted(&flow).is_held => {
                    tracing::warn!(
                        flow,
                        "the flow stays paused although its connector was resumed, because a move holds it; see `strait status`"
                    );
                    return Ok(());
                }
                Action::Resume => control.edit(&flow, paused(false), &how).await,
                Action::Restart => control.edit(&flow, Edit::Restart, &how).await,
            };
            done.map(drop).map_err(|error| unchanged(&error))
        })
    });
    Connect { status, address, act }
}

/// All routes but `/`.
pub(super) fn routes(connect: Connect) -> Router {
    Router::new()
        .route("/connectors", get(list_connectors))
        .route("/connectors/{name}", get(get_connector))
        .route("/connectors/{name}/config", get(get_config))
        .route("/connectors/{name}/status", get(get_status))
        .route("/connectors/{name}/topics", get(get_topics))
        .route("/connectors/{name}/offsets", get(get_offsets))
        .route("/connectors/{name}/tasks", get(get_tasks))
        .route("/connectors/{name}/tasks/{task}/status", get(get_task_status))
        .route("/connectors/{name}/tasks/{task}/restart", post(restart_task))
        .route("/connectors/{name}/pause", put(pause))
        .route("/connectors/{name}/resume", put(resume))
        .route("/connectors/{name}/stop", put(pause))
        .route("/connectors/{name}/restart", post(restart))
        .route("/connector-plugins", get(list_plugins))
        .route("/connector-plugins/{plugin}/config/validate", put(validate_config))
        .method_not_allowed_fallback(async || {
            let message = "connectors are read-only in this API, because they represent Strait's flows; \
                 change the flows in Strait's configuration instead";
            error(StatusCode::METHOD_NOT_ALLOWED, message)
        })
        .route_layer(from_fn(refuse_unknown_input))
        .with_state(connect)
}

/// The actions on a connector, by the end of their path, with the query parameters that they honour. `forward` only
/// chooses between the workers of a Connect cluster.
const ACTIONS: [(&str, &[&str]); 4] = [
    ("/pause", &["reason"]),
    ("/resume", &["reason"]),
    ("/stop", &["reason", "forward"]),
    ("/restart", &["reason", "forward", "includeTasks", "onlyFailed"]),
];

/// Connect ignores what it does not know, but here `?dry_run=true` must not pause a flow.
async fn refuse_unknown_input(
    Query(parameters): Query<Vec<(String, String)>>,
    request: Request,
    next: Next,
) -> Result<Response, ConnectError> {
    let action = ACTIONS.iter().find(|(end, _)| request.uri().path().ends_with(end));
    let Some((_, known)) = action.filter(|_| !request.method().is_safe()) else {
        return Ok(next.run(request).await);
    };
    if let Some((name, _)) = parameters.iter().find(|(name, _)| !known.contains(&name.as_str())) {
        let message = format!("there is no parameter `{name}` here; allowed: {}", known.join(", "));
        return Err(error(StatusCode::BAD_REQUEST, message));
    }
    let refused = |message| error(StatusCode::UNPROCESSABLE_ENTITY, message);
    Ok(next.run(unexpected_body::refuse(request).await.map_err(refused)?).await)
}

/// Answers `GET /` to all but browsers, which get what else is there.
pub(super) async fn root(State(status): State<DaemonStatus>, request: Request, next: Next) -> Response {
    let accepted = request.headers().get(header::ACCEPT).and_then(|accept| accept.to_str().ok());
    let is_browser = accepted.is_some_and(|accept| accept.contains("text/html"));
    if request.method() != Method::GET || request.uri().path() != "/" || is_browser {
        return next.run(request).await;
    }
    let target = status.summaries().into_iter().next().map(|flow| flow.target);
    let (version, commit) = (env!("CARGO_PKG_VERSION"), strait_http::commit().unwrap_or("unknown"));
    // This path is open to everybody, because the console's sign-in is there.
    let is_stranger = request.extensions().get().is_none_or(Caller::is_stranger);
    let cluster_id = target.filter(|_| !is_stranger).and_then(|alias| status.cluster_id(&alias));
    Json(json!({ "version": version, "commit": commit, "kafka_cluster_id": cluster_id })).into_response()
}

/// An error, answered as Connect writes it.
struct ConnectError {
    status: StatusCode,
    message: String,
}

impl IntoResponse for ConnectError {
    fn into_response(self) -> Response {
        let Self { status, message } = self;
        (status, Json(json!({ "error_code": status.as_u16(), "message": message }))).into_response()
    }
}

fn error(status: StatusCode, message: impl Into<String>) -> ConnectError {
    ConnectError { status, message: message.into() }
}

fn find(connect: &Connect, name: &str) -> Result<Connector, ConnectError> {
    let connectors = entities::connectors(&connect.status.flows(), &connect.address);
    let found = connectors.into_iter().find(|connector| connector.name == name);
    found.ok_or_else(|| error(StatusCode::NOT_FOUND, format!("Connector {name} not found")))
}

async fn list_connectors(
    State(connect): State<Connect>,
    Query(asked): Query<Vec<(String, String)>>,
) -> Json<Value> {
    let connectors = entities::connectors(&connect.status.flows(), &connect.address);
    // As in Connect, what else is asked for is passed over.
    let expand: Vec<&str> =
        asked.iter().filter(|(name, _)| name == "expand").map(|(_, value)| value.as_str()).collect();
    if expand.is_empty() {
        return Json(connectors.into_iter().map(|connector| connector.name).collect());
    }
    let clusters = connect.status.cluster_statuses();
    let expanded = connectors.into_iter().map(|connector| {
        let mut parts = Map::new();
        if expand.contains(&"status") {
            parts.insert("status".to_owned(), connector.status());
        }
        if expand.contains(&"info") {
            parts.insert("info".to_owned(), connector.info(&clusters));
        }
        (connector.name, Value::Object(parts))
    });
    Json(Value::Object(expanded.collect()))
}

async fn get_connector(
    State(connect): State<Connect>,
    Path(name): Path<String>,
) -> Result<Json<Value>, ConnectError> {
    Ok(Json(find(&connect, &name)?.info(&connect.status.cluster_statuses())))
}

async fn get_config(
    State(connect): State<Connect>,
    Path(name): Path<String>,
) -> Result<Json<Value>, ConnectError> {
    Ok(Json(find(&connect, &name)?.config(&connect.status.cluster_statuses())))
}

async fn get_status(
    State(connect): State<Connect>,
    Path(name): Path<String>,
) -> Result<Json<Value>, ConnectError> {
    Ok(Json(find(&connect, &name)?.status()))
}

async fn get_topics(
    State(connect): State<Connect>,
    Path(name): Path<String>,
) -> Result<Json<Value>, ConnectError> {
    let topics = find(&connect, &name)?.remote_topics;
    Ok(Json(json!({ name: { "topics": topics } })))
}

/// The positions as MirrorMaker 2's source offsets (KIP-875), which name the last record that was copied.
async fn get_offsets(
    State(connect): State<Connect>,
    Path(name): Path<String>,
) -> Result<Json<Value>, ConnectError> {
    let connector = find(&connect, &name)?;
    let flow = connect.status.flow(&connector.flow).filter(|_| connector.kind == Kind::Source);
    let partitions = flow.iter().flat_map(|flow| flow.partitions.iter().map(|one| (&flow.source, one)));
    let offsets = partitions.filter_map(|(cluster, one)| {
        let last = one.position.filter(|position| *position > 0)? - 1;
        let partition = json!({ "cluster": cluster, "topic": one.topic, "partition": one.partition });
        Some(json!({ "partition": partition, "offset": { "offset": last } }))
    });
    Ok(Json(json!({ "offsets": Vec::from_iter(offsets) })))
}

async fn get_tasks(
    State(connect): State<Connect>,
    Path(name): Path<String>,
) -> Result<Json<Value>, ConnectError> {
    let connector = find(&connect, &name)?;
    let config = connector.config(&connect.status.cluster_statuses());
    let tasks = connector.task_ids().into_iter().map(|id| json!({ "id": id, "config": config }));
    Ok(Json(tasks.collect()))
}

async fn get_task_status(
    State(connect): State<Connect>,
    Path((name, task)): Path<(String, String)>,
) -> Result<Json<Value>, ConnectError> {
    task_status(&find(&connect, &name)?, &task).map(Json)
}

fn task_status(connector: &Connector, task: &str) -> Result<Value, ConnectError> {
    let id: Option<u64> = task.parse().ok();
    let status = connector.task_statuses().into_iter().find(|status| status["id"].as_u64() == id);
    status.ok_or_else(|| {
        error(StatusCode::NOT_FOUND, format!("No status found for task {}-{task}", connector.name))
    })
}

async fn list_plugins() -> Json<Value> {
    let plugin =
        |kind: Kind| json!({ "class": kind.class(), "type": "source", "version": env!("CARGO_PKG_VERSION") });
    Json(Kind::ALL.into_iter().map(plugin).collect())
}

async fn validate_config(
    State(connect): State<Connect>,
    Path(plugin): Path<String>,
    body: Result<Json<Map<String, Value>>, JsonRejection>,
) -> Result<Json<Value>, ConnectError> {
    let Json(given) = body.map_err(|rejection| error(rejection.status(), rejection.body_text()))?;
    let kind = Kind::named(&plugin).ok_or_else(|| {
        let known = Kind::ALL.map(Kind::class).join(", ");
        error(StatusCode::NOT_FOUND, format!("there is no plugin {plugin}; expected one of {known}"))
    })?;
    let text = |key: &str| given.get(key).and_then(Value::as_str);
    if let Some(other) = text("connector.class").filter(|class| Kind::named(class) != Some(kind)) {
        let message = format!("connector.class is {other}; expected {plugin}, as in the path");
        return Err(error(StatusCode::BAD_REQUEST, message));
    }
    let connector = text("name").and_then(|name| find(&connect, name).ok()).filter(|one| one.kind == kind);
    let current = connector.map(|connector| connector.config(&connect.status.cluster_statuses()));
    Ok(Json(validation::validate(&kind.class(), &given, current.as_ref())))
}

/// Does it by the flow's main connector alone: who pauses its checkpoints does not mean to stop the copy.
async fn act(
    (connect, caller): (&Connect, How),
    connector: &Connector,
    action: Action,
) -> Result<(), ConnectError> {
    let Connector { flow, name, kind, .. } = connector;
    if *kind != Kind::Source {
        let message = format!(
            "{name} cannot be controlled separately, because it is part of flow {flow}; use that flow's MirrorSourceConnector instead"
        );
        return Err(error(StatusCode::CONFLICT, message));
    }
    (connect.act)(flow.clone(), action, caller).await.map_err(|problem| {
        let problem = serde_json::to_value(problem).unwrap_or_default();
        let status = problem["status"].as_u64().and_then(|status| u16::try_from(status).ok());
        let status = status.and_then(|status| StatusCode::from_u16(status).ok());
        let detail = problem["detail"].as_str().unwrap_or_default();
        error(status.unwrap_or(StatusCode::INTERNAL_SERVER_ERROR), detail)
    })
}

/// Also Connect's `stop`, which besides lets go of the tasks.
async fn pause(
    State(connect): State<Connect>,
    Path(name): Path<String>,
    Asked(caller): Asked,
) -> Result<StatusCode, ConnectError> {
    act((&connect, caller), &find(&connect, &name)?, Action::Pause).await?;
    Ok(StatusCode::ACCEPTED)
}

async fn resume(
    State(connect): State<Connect>,
    Path(name): Path<String>,
    Asked(caller): Asked,
) -> Result<StatusCode, ConnectError> {
    act((&connect, caller), &find(&connect, &name)?, Action::Resume).await?;
    Ok(StatusCode::ACCEPTED)
}

/// What is restarted; both decide what the answer is.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Restarted {
    #[serde(default)]
    include_tasks: bool,
    #[serde(default)]
    only_failed: bool,
}

async fn restart(
    State(connect): State<Connect>,
    Path(name): Path<String>,
    Query(how): Query<Restarted>,
    Asked(caller): Asked,
) -> Result<Response, ConnectError> {
    let connector = find(&connect, &name)?;
    if !how.only_failed || connector.is_failed() {
        act((&connect, caller), &connector, Action::Restart).await?;
    }
    if !how.include_tasks && !how.only_failed {
        return Ok(StatusCode::NO_CONTENT.into_response());
    }
    Ok((StatusCode::ACCEPTED, Json(connector.status())).into_response())
}

async fn restart_task(
    State(connect): State<Connect>,
    Path((name, task)): Path<(String, String)>,
    Asked(caller): Asked,
) -> Result<StatusCode, ConnectError> {
    let connector = find(&connect, &name)?;
    task_status(&connector, &task)?;
    act((&connect, caller), &connector, Action::Restart).await?;
    Ok(StatusCode::NO_CONTENT)
}

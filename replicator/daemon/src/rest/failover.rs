//! Promote, failover, reverse and failback: planned, begun, approved, aborted and reported.

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use strait_failover::operation::{Operation, OperationKind, Options};
use strait_failover::report::Report;
use strait_http::Problem;
use strait_replicator_operations::failover::operations::{
    self, ActiveSide, AskedMove, FailoverOperations, OperationError, Plan,
};
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::Sources;
use super::changes::{Asked, ChangeQuery, unchanged};

pub(super) fn routes() -> OpenApiRouter<Sources> {
    OpenApiRouter::new()
        .routes(routes!(move_clients))
        .routes(routes!(promote))
        .routes(routes!(failover))
        .routes(routes!(reverse))
        .routes(routes!(failback))
        .routes(routes!(get_failover_operation))
        .routes(routes!(approve))
        .routes(routes!(abort))
        .routes(routes!(get_active))
        .routes(routes!(list_reports))
        .routes(routes!(get_report))
}

/// The options of an operation, and the topics that it moves.
#[derive(Deserialize, ToSchema)]
#[serde(try_from = "Map<String, Value>")]
struct OperationRequest {
    #[serde(flatten)]
    options: Options,
    /// Patterns of topics, by their names at the source. Without them the whole flow moves.
    #[serde(default)]
    topics: Vec<String>,
}

/// Serde cannot refuse unknown fields in a flattened struct.
impl TryFrom<Map<String, Value>> for OperationRequest {
    type Error = String;

    fn try_from(mut fields: Map<String, Value>) -> Result<Self, String> {
        let topics = fields.remove("topics").map(serde_json::from_value).transpose();
        let topics: Option<Vec<String>> = topics.map_err(|error| format!("topics: {error}"))?;
        if topics.as_ref().is_some_and(Vec::is_empty) {
            return Err("topics is empty; leave it out to move the whole flow".to_owned());
        }
        for (name, value) in &fields {
            let field = Value::Object(Map::from_iter([(name.clone(), value.clone())]));
            Options::deserialize(field).map_err(|error| format!("{name}: {error}"))?;
        }
        let options = Options::deserialize(Value::Object(fields)).map_err(|error| error.to_string())?;
        Ok(Self { options, topics: topics.unwrap_or_default() })
    }
}

/// Begins an operation, or says what it would do.
async fn begin(
    operations: &FailoverOperations,
    flow: &str,
    kind: OperationKind,
    Asked(how): Asked,
    OperationRequest { options, topics }: OperationRequest,
) -> Result<Response, Problem> {
    let asked = operations::Asked { kind, options, topics, is_drill: false, author: how.author };
    begin_asked(operations, flow, asked, how.dry_run).await
}

pub(super) async fn begin_asked(
    operations: &FailoverOperations,
    flow: &str,
    asked: operations::Asked,
    dry_run: bool,
) -> Result<Response, Problem> {
    if dry_run {
        let plan = operations.plan(flow, asked).await.map_err(|error| refused(&error))?;
        return Ok(Json(plan).into_response());
    }
    operations.request(flow, asked).await.map(accepted).map_err(|error| refused(&error))
}

fn accepted(begun: Operation) -> Response {
    let location = format!("/v1/operations/{}", begun.id);
    (StatusCode::ACCEPTED, [(header::LOCATION, location)], Json(begun)).into_response()
}

/// Where clients are to work, and how they get there.
#[derive(Deserialize, ToSchema)]
struct MoveRequest {
    /// The alias of one of the flow's two clusters.
    to: String,
    /// Moves even if the active cluster does not answer. The records that Strait has not yet copied from it are then missing.
    #[serde(default)]
    accept_loss: bool,
    #[serde(flatten)]
    operation: OperationRequest,
}

/// Moves clients to either cluster of a flow
///
/// If the active cluster answers, nothing is lost. Otherwise the move needs `accept_loss`, and Strait brings that cluster up to date when it
/// returns. The answer names the operation that Strait has chosen, and the flow under which you can follow it.
#[utoipa::path(
    post, path = "/v1/flows/{flow}/move", tag = "failover", params(ChangeQuery),
    security(("token" = ["operator"])),
    request_body = MoveRequest,
    responses(
        (status = 200, description = "What it would do, with `dry_run`.", body = Plan),
        (status = 202, description = "It has begun.", body = Operation),
        (status = 409, description = "Clients are already there, another operation runs, or the move needs `accept_loss` or `force`."),
        (status = 502, description = "The destination can't store the operation."),
    )
)]
async fn move_clients(
    State(operations): State<FailoverOperations>,
    Path(flow): Path<String>,
    Asked(how): Asked,
    Json(MoveRequest { to, accept_loss, operation }): Json<MoveRequest>,
) -> Result<Response, Problem> {
    let asked = AskedMove {
        to,
        accepts_loss: accept_loss,
        author: how.author,
        options: operation.options,
        topics: operation.topics,
    };
    let answer = match how.dry_run {
        true => operations.plan_move(&flow, asked).await.map(|plan| Json(plan).into_response()),
        false => operations.request_move(&flow, asked).await.map(accepted),
    };
    answer.map_err(|error| refused(&error))
}

/// Moves clients to the target while the source answers
///
/// Nothing is lost: writes at the source end, the rest is copied, and the target is opened. With `dry_run` it answers what it would do.
#[utoipa::path(
    post, path = "/v1/flows/{flow}/promote", tag = "failover", params(ChangeQuery),
    security(("token" = ["operator"])),
    request_body = OperationRequest,
    responses(
        (status = 200, description = "What it would do, with `dry_run`.", body = Plan),
        (status = 202, description = "It has begun.", body = Operation),
        (status = 409, description = "Another operation runs, clients have moved already, the source is lost, or the move needs `force`."),
        (status = 502, description = "The target can't store the operation."),
    )
)]
async fn promote(
    State(operations): State<FailoverOperations>,
    Path(flow): Path<String>,
    asked: Asked,
    Json(request): Json<OperationRequest>,
) -> Result<Response, Problem> {
    begin(&operations, &flow, OperationKind::Promote, asked, request).await
}

/// Moves clients to the target without the source
///
/// The flow stops, groups get the newest offsets that are known, and the target is opened. A failover supersedes any operation that has not
/// ended. As soon as the source answers, Strait runs a reverse, which reports what was lost. To run it yourself, set `reverse` to false.
#[utoipa::path(
    post, path = "/v1/flows/{flow}/failover", tag = "failover", params(ChangeQuery),
    security(("token" = ["operator"])),
    request_body = OperationRequest,
    responses(
        (status = 200, description = "What it would do, with `dry_run`.", body = Plan),
        (status = 202, description = "It has begun.", body = Operation),
        (status = 409, description = "Another operation runs, or clients have moved already."),
        (status = 502, description = "The target can't store the operation."),
    )
)]
async fn failover(
    State(operations): State<FailoverOperations>,
    Path(flow): Path<String>,
    asked: Asked,
    Json(request): Json<OperationRequest>,
) -> Result<Response, Problem> {
    begin(&operations, &flow, OperationKind::Failover, asked, request).await
}

/// Copies back to a source that has returned
///
/// The source is closed to applications, its uncopied records are counted, and the reverse flow runs. A source that has lost records is
/// refilled.
#[utoipa::path(
    post, path = "/v1/flows/{flow}/reverse", tag = "failover", params(ChangeQuery),
    security(("token" = ["operator"])),
    request_body = OperationRequest,
    responses(
        (status = 200, description = "What it would do, with `dry_run`.", body = Plan),
        (status = 202, description = "It has begun.", body = Operation),
        (status = 409, description = "Another operation runs, clients have not moved, or the source does not answer."),
        (status = 502, description = "The target can't store the operation."),
    )
)]
async fn reverse(
    State(operations): State<FailoverOperations>,
    Path(flow): Path<String>,
    asked: Asked,
    Json(request): Json<OperationRequest>,
) -> Result<Response, Problem> {
    begin(&operations, &flow, OperationKind::Reverse, asked, request).await
}

/// Moves clients back to the source
///
/// Only what the source does not have is copied there. `unsent` says what becomes of records that it took before the failover and never
/// sent.
#[utoipa::path(
    post, path = "/v1/flows/{flow}/failback", tag = "failover", params(ChangeQuery),
    security(("token" = ["operator"])),
    request_body = OperationRequest,
    responses(
        (status = 200, description = "What it would do, with `dry_run`.", body = Plan),
        (status = 202, description = "It has begun.", body = Operation),
        (status = 409, description = "Another operation runs, clients have not moved, the target is lost, or the move needs `force`."),
        (status = 502, description = "The target can't store the operation."),
    )
)]
async fn failback(
    State(operations): State<FailoverOperations>,
    Path(flow): Path<String>,
    asked: Asked,
    Json(request): Json<OperationRequest>,
) -> Result<Response, Problem> {
    begin(&operations, &flow, OperationKind::Failback, asked, request).await
}

/// Shows the newest operation of a flow
///
/// While an operation of the opposite flow is unfinished, this route and those below it refer to that one.
#[utoipa::path(
    get, path = "/v1/flows/{flow}/operation", tag = "failover",
    responses((status = 200, description = "The operation with its steps.", body = Operation))
)]
async fn get_failover_operation(
    State(operations): State<FailoverOperations>,
    Path(flow): Path<String>,
) -> Result<Json<Operation>, Problem> {
    operations.current(&flow).map(Json).ok_or_else(|| Problem::not_found("operation of flow", &flow))
}

/// Approves an operation that somebody else asked for
///
/// Flows with `operations_need_approval` wait for it. Strait repeats all checks of the request, and the operation keeps waiting if one fails.
#[utoipa::path(
    post, path = "/v1/flows/{flow}/operation/approve", tag = "failover", params(ChangeQuery),
    security(("token" = ["operator"])),
    responses(
        (status = 200, description = "The operation begins.", body = Operation),
        (status = 409, description = "No operation is waiting for an approval, the caller is the one who requested it, or it can no longer begin."),
        (status = 502, description = "The target can't store the operation."),
    )
)]
async fn approve(
    State(operations): State<FailoverOperations>,
    Path(flow): Path<String>,
    Asked(how): Asked,
) -> Result<Json<Operation>, Problem> {
    operations.approve(&flow, &how).await.map(Json).map_err(|error| refused(&error))
}

/// Takes back what an operation has done
///
/// Possible until the side that clients move to is opened.
#[utoipa::path(
    post, path = "/v1/flows/{flow}/operation/abort", tag = "failover", params(ChangeQuery),
    security(("token" = ["operator"])),
    responses(
        (status = 202, description = "It is being aborted.", body = Operation),
        (status = 409, description = "It has ended, or clients may have moved."),
        (status = 502, description = "The target can't store the operation."),
    )
)]
async fn abort(
    State(operations): State<FailoverOperations>,
    Path(flow): Path<String>,
    Asked(how): Asked,
) -> Result<(StatusCode, Json<Operation>), Problem> {
    let aborted = operations.abort(&flow, &how).await;
    aborted.map(|operation| (StatusCode::ACCEPTED, Json(operation))).map_err(|error| refused(&error))
}

/// Whose clients the question is about.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct ActiveQuery {
    /// A topic by its name at the source. This matters if single topics were moved, or if clients may have moved to a third cluster.
    topic: Option<String>,
}

/// Says at which side clients are to work
///
/// For bootstrap servers, DNS updates and applications that move automatically. Both flows of a pair name the same cluster.
#[utoipa::path(
    get, path = "/v1/flows/{flow}/active", tag = "failover", params(ActiveQuery),
    responses(
        (status = 200, description = "The side and its addresses.", body = ActiveSide),
        (status = 503, description = "The active side is not known, because its record cannot be read."),
    )
)]
async fn get_active(
    State(operations): State<FailoverOperations>,
    Path(flow): Path<String>,
    Query(ActiveQuery { topic }): Query<ActiveQuery>,
) -> Result<Json<ActiveSide>, Problem> {
    operations.active(&flow, topic.as_deref()).map(Json).map_err(|error| refused(&error))
}

/// Reports of a flow.
#[derive(Serialize, ToSchema)]
struct Reports {
    reports: Vec<Report>,
}

/// Lists the reports of a pair's operations
#[utoipa::path(
    get, path = "/v1/flows/{flow}/reports", tag = "failover",
    responses((status = 200, description = "The last 20 of each direction, the newest first.", body = Reports))
)]
async fn list_reports(
    State(operations): State<FailoverOperations>,
    Path(flow): Path<String>,
) -> Result<Json<Reports>, Problem> {
    Ok(Json(Reports { reports: operations.reports(&flow).map_err(|error| refused(&error))? }))
}

/// How a report is written.
#[derive(Debug, Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct ReportQuery {
    /// `json` or `markdown`.
    #[serde(default)]
    pub(super) format: Format,
}

#[derive(Clone, Copy, Debug, Default, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum Format {
    #[default]
    Json,
    Markdown,
}

impl Format {
    pub(super) fn answer<T: Serialize>(self, report: &T, markdown: fn(&T) -> String) -> Response {
        match self {
            Self::Json => Json(report).into_response(),
            Self::Markdown => {
                ([(header::CONTENT_TYPE, "text/markdown; charset=utf-8")], markdown(report)).into_response()
            }
        }
    }
}

/// Shows the report of an operation
#[utoipa::path(
    get, path = "/v1/flows/{flow}/reports/{operation}", tag = "failover", params(ReportQuery),
    responses((status = 200, description = "The report; `latest` is the newest.", body = Report))
)]
async fn get_report(
    State(operations): State<FailoverOperations>,
    Path((flow, id)): Path<(String, String)>,
    Query(ReportQuery { format }): Query<ReportQuery>,
) -> Result<Response, Problem> {
    let found =
        operations.report(&flow, (id != "latest").then_some(id.as_str())).map_err(|error| refused(&error))?;
    let report = found.ok_or_else(|| Problem::not_found("report", &id))?;
    Ok(format.answer(&report, Report::markdown))
}

/// Why nothing was begun or changed.
fn refused(error: &OperationError) -> Problem {
    let (status, kind, title) = match error {
        OperationError::NoFlow(flow) => return Problem::not_found("flow", flow),
        OperationError::None(flow) => return Problem::not_found("operation of flow", flow),
        OperationError::Control(error) => return unchanged(error),
        OperationError::Option { .. } => {
            (StatusCode::UNPROCESSABLE_ENTITY, "setting-not-allowed", "A value is not allowed")
        }
        OperationError::Running { .. } => {
            (StatusCode::CONFLICT, "operation-running", "An operation is already running")
        }
        OperationError::NotReady(_) => (StatusCode::CONFLICT, "flow-not-ready", "The flow is not ready"),
        OperationError::UnknownSide(_) => {
            (StatusCode::SERVICE_UNAVAILABLE, "active-side-unknown", "The active side is not known")
        }
        OperationError::Target(_) => (StatusCode::BAD_GATEWAY, "cluster-failed", "A cluster request failed"),
        OperationError::Already { .. }
        | OperationError::Unfit { .. }
        | OperationError::NotMoved { .. }
        | OperationError::Isolated(_)
        | OperationError::Undecided(_)
        | OperationError::ActiveElsewhere { .. }
        | OperationError::OnlyCopy { .. }
        | OperationError::NotAwaited
        | OperationError::OwnApproval(_)
        | OperationError::Abort(_) => {
            (StatusCode::CONFLICT, "operation-not-possible", "The operation is not possible")
        }
    };
    Problem::new(status, kind, title, error.to_string())
}

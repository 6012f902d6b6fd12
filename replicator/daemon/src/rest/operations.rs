//! Work that may take longer than a caller waits: it continues, and can be asked about.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::Json;
use axum::extract::{Path, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde::Serialize;
use serde_json::Value;
use strait_http::Problem;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_operations::failover::operations::FailoverOperations;
use utoipa::ToSchema;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::Sources;

/// A caller gets the result itself if it is there within this time.
const ANSWERED_WITHIN: Duration = Duration::from_secs(2);
/// Operations that run at the same time.
const MOST_RUNNING: usize = 32;
/// Operations that are remembered after their end.
const MOST_ENDED: usize = 200;

pub(super) fn routes() -> OpenApiRouter<Sources> {
    OpenApiRouter::new().routes(routes!(get_operation))
}

/// Work that was begun by a call.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct Operation {
    id: String,
    /// What it does, such as `reset`.
    kind: String,
    state: OperationState,
    /// Milliseconds since 1970.
    started_at_ms: i64,
    /// Milliseconds since 1970; null while it runs.
    ended_at_ms: Option<i64>,
    /// What the call would have answered, once it is done.
    result: Option<Value>,
    /// Why it failed.
    #[schema(value_type = Option<Object>)]
    error: Option<Problem>,
}

/// How far an operation is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum OperationState {
    Running,
    Done,
    Failed,
}

#[derive(Debug, Default)]
struct Known {
    begun: u64,
    /// By the order in which they began.
    operations: BTreeMap<u64, Operation>,
}

/// Operations of this process: those that run, and the latest that ended.
#[derive(Clone, Debug, Default)]
pub(crate) struct Operations(Arc<Mutex<Known>>);

impl Operations {
    /// Does some work, whoever waits for it: answers its result, or where to ask for it if it takes long.
    pub(crate) async fn run<T: Serialize + Send + 'static>(
        &self,
        kind: &str,
        work: impl Future<Output = Result<T, Problem>> + Send + 'static,
    ) -> Response {
        self.run_within(ANSWERED_WITHIN, kind, work).await
    }

    async fn run_within<T: Serialize + Send + 'static>(
        &self,
        patience: Duration,
        kind: &str,
        work: impl Future<Output = Result<T, Problem>> + Send + 'static,
    ) -> Response {
        let Some(number) = self.begin(kind) else {
            let detail = format!(
                "the limit of {MOST_RUNNING} running operations is reached; try again when one has ended"
            );
            return Problem::new(
                StatusCode::TOO_MANY_REQUESTS,
                "too-many-operations",
                "Too many operations",
                detail,
            )
            .into_response();
        };
        let (operations, work) = (self.clone(), tokio::spawn(work));
        let ended = tokio::spawn(async move {
            let result = match work.await {
                Ok(result) => {
                    result.and_then(|result| serde_json::to_value(result).map_err(|error| broken(&error)))
                }
                Err(error) => Err(broken(&error)),
            };
            operations.end(number, result)
        });
        match tokio::time::timeout(patience, ended).await {
            Ok(Ok(Some(Operation { error: Some(problem), .. }))) => problem.into_response(),
            Ok(Ok(Some(Operation { result, .. }))) => Json(result).into_response(),
            _ => self.accepted(number),
        }
    }

    pub(crate) fn get(&self, id: &str) -> Option<Operation> {
        self.lock().operations.values().find(|operation| operation.id == id).cloned()
    }

    fn accepted(&self, number: u64) -> Response {
        let operation = self.lock().operations.get(&number).cloned();
        let location = operation.as_ref().map(|operation| format!("/v1/operations/{}", operation.id));
        (StatusCode::ACCEPTED, [(header::LOCATION, location.unwrap_or_default())], Json(operation))
            .into_response()
    }

    /// None if too many run.
    fn begin(&self, kind: &str) -> Option<u64> {
        let mut known = self.lock();
        let running =
            known.operations.values().filter(|operation| operation.state == OperationState::Running);
        if running.count() >= MOST_RUNNING {
            return None;
        }
        known.begun += 1;
        let (number, started_at_ms) = (known.begun, unix_ms());
        // With the time, since numbers start over with each start.
        let id = format!("{started_at_ms}-{number}");
        let (kind, state) = (kind.to_owned(), OperationState::Running);
        let operation =
            Operation { id, kind, state, started_at_ms, ended_at_ms: None, result: None, error: None };
        known.operations.insert(number, operation);
        Some(number)
    }

    fn end(&self, number: u64, ended: Result<Value, Problem>) -> Option<Operation> {
        let mut known = self.lock();
        let operation = known.operations.get_mut(&number)?;
        operation.ended_at_ms = Some(unix_ms());
        (operation.state, operation.result, operation.error) = match ended {
            Ok(result) => (OperationState::Done, Some(result), None),
            Err(problem) => (OperationState::Failed, None, Some(problem)),
        };
        let operation = operation.clone();
        let ended = known.operations.iter().filter(|(_, one)| one.state != OperationState::Running);
        let ended: Vec<u64> = ended.map(|(number, _)| *number).collect();
        for number in ended.iter().take(ended.len().saturating_sub(MOST_ENDED)) {
            known.operations.remove(number);
        }
        Some(operation)
    }

    fn lock(&self) -> MutexGuard<'_, Known> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The work ended in a panic, or its result is none.
fn broken(error: &dyn std::fmt::Display) -> Problem {
    Problem::new(
        StatusCode::INTERNAL_SERVER_ERROR,
        "operation-failed",
        "The operation failed",
        error.to_string(),
    )
}

/// Shows an operation
///
/// A call that takes longer than 2 seconds answers 202, with the operation's path in `Location`. The last 200 that ended are
/// remembered until the daemon stops.
#[utoipa::path(
    get, path = "/v1/operations/{operation}", tag = "daemon",
    responses((status = 200, description = "The operation.", body = Operation))
)]
async fn get_operation(
    State(operations): State<Operations>,
    State(failovers): State<FailoverOperations>,
    Path(id): Path<String>,
) -> Result<Json<Operation>, Problem> {
    let found = operations.get(&id).or_else(|| failovers.find(&id).map(Operation::from));
    found.map(Json).ok_or_else(|| Problem::not_found("operation", &id))
}

impl From<strait_failover::operation::Operation> for Operation {
    fn from(operation: strait_failover::operation::Operation) -> Self {
        let aborted = operation.state == strait_failover::operation::OperationState::Aborted;
        let because = operation.aborted_because.clone().unwrap_or_default();
        let problem =
            || Problem::new(StatusCode::CONFLICT, "operation-aborted", "The operation was aborted", because);
        Self {
            id: operation.id.clone(),
            kind: operation.kind.as_str().to_owned(),
            state: match operation.state.has_ended() {
                true if aborted => OperationState::Failed,
                true => OperationState::Done,
                false => OperationState::Running,
            },
            started_at_ms: operation.started_at_ms,
            ended_at_ms: operation.ended_at_ms,
            error: aborted.then(problem),
            result: serde_json::to_value(operation).ok(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use super::*;

    #[tokio::test]
    async fn what_takes_long_is_asked_about_later() {
        let operations = Operations::default();
        let quick = operations.run("quick", async { Ok(1) }).await;
        assert_eq!(quick.status(), StatusCode::OK);
        let failed =
            operations.run("failed", async { Err::<(), _>(Problem::not_found("flow", "a--b")) }).await;
        assert_eq!(failed.status(), StatusCode::NOT_FOUND);
        let (go, gone) = tokio::sync::oneshot::channel::<i32>();
        let slow = async { gone.await.map_err(|error| broken(&error)) };
        let slow = operations.run_within(Duration::ZERO, "slow", slow).await;
        assert_eq!(slow.status(), StatusCode::ACCEPTED);
        let location = slow.headers()[header::LOCATION].to_str().expect("a path").to_owned();
        let id = location.strip_prefix("/v1/operations/").expect("an operation");
        assert_eq!(operations.get(id).expect("it runs").state, OperationState::Running);
        go.send(7).expect("somebody waits");
        while operations.get(id).expect("it is remembered").state == OperationState::Running {
            tokio::task::yield_now().await;
        }
        assert_eq!(operations.get(id).expect("it is remembered").result, Some(7.into()));
    }

    #[tokio::test]
    async fn only_so_many_run_and_are_remembered() {
        let operations = Operations::default();
        for _ in 0..MOST_ENDED + 5 {
            operations.run("quick", async { Ok(()) }).await;
        }
        assert_eq!(operations.lock().operations.len(), MOST_ENDED);
        for _ in 0..MOST_RUNNING {
            let slow = operations.run_within(Duration::ZERO, "slow", pending::<Result<(), Problem>>()).await;
            assert_eq!(slow.status(), StatusCode::ACCEPTED);
        }
        assert_eq!(operations.run("slow", async { Ok(()) }).await.status(), StatusCode::TOO_MANY_REQUESTS);
    }
}

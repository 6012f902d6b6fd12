//! What every call has that changes something: a reason, a dry run, a tag; and why it did nothing.

use axum::Json;
use axum::extract::{Extension, FromRequestParts, Query};
use axum::http::request::Parts;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde::Deserialize;
use strait_http::{AuditedChanges, Caller, Problem};
use strait_replicator_operations::control::{Author, Change, Control, ControlError, Edit, How};
use utoipa::IntoParams;

/// What every change takes.
#[derive(Debug, Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct ChangeQuery {
    /// Only answers what would be done.
    #[serde(default)]
    pub(super) dry_run: bool,
    /// Why it is done, for the audit log.
    #[serde(default)]
    pub(super) reason: String,
}

/// How a change is asked for: by query, caller and `If-Match`.
pub(super) struct Asked(pub(super) How);

impl<S: Send + Sync> FromRequestParts<S> for Asked {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Response> {
        let asked = Query::<ChangeQuery>::from_request_parts(parts, state).await;
        let Query(ChangeQuery { dry_run, reason }) = asked.map_err(IntoResponse::into_response)?;
        let caller = Extension::<Caller>::from_request_parts(parts, state).await;
        let Extension(Caller { name, .. }) = caller.map_err(IntoResponse::into_response)?;
        let tag = parts.headers.get(header::IF_MATCH).and_then(|tag| tag.to_str().ok());
        let tag = tag.filter(|tag| *tag != "*").map(str::to_owned);
        let audit = parts.extensions.get::<AuditedChanges>().cloned().unwrap_or_default();
        Ok(Self(How {
            author: Author { name, reason },
            dry_run,
            tag,
            is_external: true,
            ends_hold: false,
            audit,
        }))
    }
}

/// Changes a flow, and answers what that did.
pub(super) async fn edit(
    control: &Control,
    flow: &str,
    edit: Edit,
    Asked(how): Asked,
) -> Result<Json<Change>, Problem> {
    control.edit(flow, edit, &how).await.map(Json).map_err(|error| unchanged(&error))
}

/// The answer to a change that has run to its end, unless the daemon is stopping.
pub(super) fn finished<T>(result: Option<Result<T, ControlError>>) -> Result<Json<T>, Problem> {
    let result = result.unwrap_or_else(|| Err(ControlError::Unfinished("the daemon is stopping".to_owned())));
    result.map(Json).map_err(|error| unchanged(&error))
}

pub(super) fn not_allowed(key: &str, allowed: &str) -> Problem {
    let detail = format!("{key}: expected {allowed}");
    Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "setting-not-allowed", "A value is not allowed", detail)
}

/// Why nothing was changed.
pub(super) fn unchanged(error: &ControlError) -> Problem {
    let (status, kind, title) = match error {
        ControlError::NoFlow(flow) => return Problem::not_found("flow", flow),
        ControlError::Exists(_) => (StatusCode::CONFLICT, "flow-exists", "The flow exists"),
        ControlError::Settings(_) => {
            (StatusCode::UNPROCESSABLE_ENTITY, "setting-not-allowed", "A value is not allowed")
        }
        ControlError::Configuration(_) => {
            (StatusCode::UNPROCESSABLE_ENTITY, "configuration-not-usable", "The configuration can't be used")
        }
        ControlError::Outdated(_) => {
            (StatusCode::PRECONDITION_FAILED, "flow-changed", "The flow was changed meanwhile")
        }
        ControlError::Conflict(_) => {
            (StatusCode::CONFLICT, "not-possible-now", "The change is not possible now")
        }
        ControlError::NoTopic(_) => (StatusCode::NOT_FOUND, "topic-not-found", "No such topic"),
        ControlError::Target { .. } | ControlError::Source { .. } | ControlError::Unfinished(_) => {
            (StatusCode::BAD_GATEWAY, "cluster-failed", "A cluster request failed")
        }
    };
    Problem::new(status, kind, title, error.to_string())
}

//! `GET /v1/audit`: who changed what.

use axum::Json;
use axum::extract::{Query, State};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use strait_replicator_operations::control;
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::Sources;

pub(super) fn routes() -> OpenApiRouter<Sources> {
    OpenApiRouter::new().routes(routes!(list_audit_log))
}

/// Which entries are asked for.
#[derive(Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct OfEntries {
    /// Only calls about this flow, which may have been deleted since.
    flow: Option<String>,
    /// Only calls by this token or certificate name.
    caller: Option<String>,
    /// Only calls from this time on, in milliseconds since 1970.
    since_ms: Option<i64>,
    /// Leaves out dry runs, plans and refused calls.
    #[serde(default)]
    changes_only: bool,
}

impl OfEntries {
    /// An entry stays JSON, because another version of Strait may have written it.
    fn includes(&self, entry: &Value) -> bool {
        let path = entry["path"].as_str().unwrap_or_default();
        let is_about = |flow: &String| {
            let mut changes = entry["changes"].as_array().into_iter().flatten();
            path.split('/').nth(3) == Some(flow.as_str()) || changes.any(|change| change["flow"] == **flow)
        };
        let status =
            entry["status"].as_u64().and_then(|status| u16::try_from(status).ok()).unwrap_or_default();
        self.flow.as_ref().is_none_or(is_about)
            && self.caller.as_ref().is_none_or(|caller| entry["caller"] == **caller)
            && self.since_ms.is_none_or(|since_ms| entry["at_ms"].as_i64() >= Some(since_ms))
            && (!self.changes_only || control::AuditLog::is_change(path, entry["dry_run"] == true, status))
    }
}

/// Calls that may have changed something.
#[derive(Debug, Serialize, ToSchema)]
struct AuditLog {
    /// The newest last.
    #[schema(value_type = Vec<Object>)]
    entries: Vec<Value>,
}

/// Shows who changed what, when, from where and why
#[utoipa::path(
    get, path = "/v1/audit", tag = "daemon", params(OfEntries),
    responses((status = 200, description = "The last 800 changes, and 200 refused calls and dry runs, of all workers.", body = AuditLog))
)]
async fn list_audit_log(
    State(audit): State<control::AuditLog>,
    Query(asked): Query<OfEntries>,
) -> Json<AuditLog> {
    Json(AuditLog { entries: audit.entries().into_iter().filter(|entry| asked.includes(entry)).collect() })
}

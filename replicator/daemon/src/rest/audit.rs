//! `GET /v1/audit`: who changed what, and the export for an auditor.

use std::collections::BTreeSet;

use axum::Json;
use axum::extract::{Query, State};
use axum::http::header;
use axum::response::{IntoResponse, Response};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use strait_http::Problem;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_operations::control;
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::Sources;
use super::changes::not_allowed;
use crate::export;

/// The period of an export without `since_ms`.
const YEAR_MS: i64 = 365 * 24 * 3_600_000;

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
    /// Only calls before this time.
    until_ms: Option<i64>,
    /// Leaves out dry runs, plans and refused calls.
    #[serde(default)]
    changes_only: bool,
    /// Answers with one HTML file instead, which also has the moves, drills, verifications and RPO of the period, by default the last
    /// 365 days. `flow` then stands for both directions.
    #[serde(default)]
    export: bool,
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
            && self.until_ms.is_none_or(|until_ms| entry["at_ms"].as_i64() < Some(until_ms))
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
    State(sources): State<Sources>,
    Query(asked): Query<OfEntries>,
) -> Result<Response, Problem> {
    if asked.export {
        let page = exported(&sources, &asked)?;
        return Ok(([(header::CONTENT_TYPE, "text/html; charset=utf-8")], page).into_response());
    }
    let entries = sources.audit.entries().into_iter().filter(|entry| asked.includes(entry)).collect();
    Ok(Json(AuditLog { entries }).into_response())
}

fn exported(sources: &Sources, asked: &OfEntries) -> Result<String, Problem> {
    if asked.caller.is_some() || asked.changes_only {
        return Err(not_allowed(
            "export",
            "neither `caller` nor `changes_only` with it, because an export has the whole audit log",
        ));
    }
    let until_ms = asked.until_ms.unwrap_or(i64::MAX).clamp(0, unix_ms());
    let since_ms = asked.since_ms.unwrap_or(until_ms - YEAR_MS).max(0);
    if since_ms >= until_ms {
        return Err(not_allowed("the period", "a start that lies in the past, and before the end"));
    }
    let histories = &sources.failover.histories;
    let mut pairs = BTreeSet::from_iter(histories.flows().iter().filter_map(|flow| export::pair_of(flow)));
    let of_period =
        |flow| OfEntries { flow, since_ms: Some(since_ms), until_ms: Some(until_ms), ..OfEntries::default() };
    let mut filters = vec![of_period(None)];
    if let Some(flow) = &asked.flow {
        let pair = export::pair_of(flow)
            .and_then(|pair| pairs.take(&pair))
            .ok_or_else(|| Problem::not_found("flow", flow))?;
        filters = export::directions(&pair).map(|(flow, _)| of_period(Some(flow))).into();
        pairs = BTreeSet::from([pair]);
    }
    let mut calls = sources.audit.entries();
    calls.retain(|entry| filters.iter().any(|filter| filter.includes(entry)));
    Ok(export::document((histories, &sources.audit), &pairs, since_ms..until_ms, &calls))
}

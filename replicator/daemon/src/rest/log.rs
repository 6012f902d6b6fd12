//! The log of this daemon: its newest lines, and its filter, which can be changed for a while.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use serde::{Deserialize, Serialize};
use strait_http::Problem;
use strait_replicator_flow::clock::unix_ms;
use tokio::task::AbortHandle;
use tracing::{info, warn};
use utoipa::ToSchema;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::Sources;
use super::changes::{Asked, ChangeQuery, not_allowed};
use crate::log::ProcessLog;

/// A forgotten debug level would fill the disk, so every change ends.
const DEFAULT_DURATION_MS: u32 = 15 * 60 * 1_000;
const LONGEST_DURATION_MS: u32 = 7 * 24 * 3_600 * 1_000;

pub(super) fn routes() -> OpenApiRouter<Sources> {
    OpenApiRouter::new().routes(routes!(get_log_level, set_log_level)).routes(routes!(get_log))
}

/// The log of the process, with the filter that is set for a while.
#[derive(Clone)]
pub(crate) struct Log {
    process: Option<Arc<dyn ProcessLog>>,
    changed: Arc<Mutex<Option<ChangedFilter>>>,
}

struct ChangedFilter {
    filter: String,
    until_ms: i64,
    timer: AbortHandle,
}

impl Log {
    pub(crate) fn new(process: Option<Arc<dyn ProcessLog>>) -> Self {
        Self { process, changed: Arc::default() }
    }

    fn process(&self) -> Result<Arc<dyn ProcessLog>, Problem> {
        let detail = "the log level cannot be shown or changed, because the program that embeds this daemon manages the log itself".to_owned();
        self.process.clone().ok_or_else(|| {
            Problem::new(StatusCode::NOT_IMPLEMENTED, "no-log", "The log is not available", detail)
        })
    }

    fn changed(&self) -> MutexGuard<'_, Option<ChangedFilter>> {
        self.changed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn level(&self) -> Result<LogLevel, Problem> {
        let initial_filter = self.process()?.initial_filter();
        let changed = self.changed();
        let filter =
            changed.as_ref().map_or_else(|| initial_filter.clone(), |changed| changed.filter.clone());
        Ok(LogLevel { filter, until_ms: changed.as_ref().map(|changed| changed.until_ms), initial_filter })
    }

    async fn restore_after(self, process: Arc<dyn ProcessLog>, duration: Duration) {
        tokio::time::sleep(duration).await;
        let mut changed = self.changed();
        *changed = None;
        match process.set_filter(&process.initial_filter()) {
            Ok(()) => info!("the temporary log level has expired, so the startup log level applies again"),
            Err(error) => {
                warn!(error, "failed to restore the startup log level after the temporary log level expired")
            }
        }
    }
}

/// The filter of the log.
#[derive(Debug, Serialize, ToSchema)]
struct LogLevel {
    filter: String,
    /// When the daemon returns to `initial_filter`; null while that is in force.
    until_ms: Option<i64>,
    /// The value of `--log-level`.
    initial_filter: String,
}

/// Shows the log level of this daemon
#[utoipa::path(
    get, path = "/v1/log-level", tag = "daemon",
    responses((status = 200, description = "The filter in force.", body = LogLevel))
)]
async fn get_log_level(State(log): State<Log>) -> Result<Json<LogLevel>, Problem> {
    log.level().map(Json)
}

/// Another filter for the log.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct NewLogLevel {
    /// A level such as `debug`, or filters such as `info,strait_client=debug`. Without it, the daemon returns to its initial filter.
    filter: Option<String>,
    /// How long the filter applies: 15 minutes by default, and at most 7 days.
    #[schema(minimum = 1)]
    duration_ms: Option<u32>,
}

/// Changes the log level of this daemon for a while
#[utoipa::path(
    put, path = "/v1/log-level", tag = "daemon", params(ChangeQuery), security(("token" = ["operator"])),
    request_body = NewLogLevel,
    responses((status = 200, description = "The new filter.", body = LogLevel))
)]
async fn set_log_level(
    State(log): State<Log>,
    Asked(how): Asked,
    Json(new): Json<NewLogLevel>,
) -> Result<Json<LogLevel>, Problem> {
    let (process, before) = (log.process()?, log.level()?);
    let duration_ms = new.duration_ms.unwrap_or(DEFAULT_DURATION_MS);
    if !(1..=LONGEST_DURATION_MS).contains(&duration_ms) || new.filter.is_none() && new.duration_ms.is_some()
    {
        return Err(not_allowed(
            &format!("duration_ms = {duration_ms}"),
            "1 ms to 7 days, together with `filter`",
        ));
    }
    let wrong = |allowed: String| not_allowed("filter", &allowed);
    new.filter.iter().try_for_each(|filter| process.check_filter(filter)).map_err(wrong)?;
    let until_ms = new.filter.is_some().then(|| unix_ms() + i64::from(duration_ms));
    let filter = new.filter.unwrap_or_else(|| before.initial_filter.clone());
    if !how.dry_run {
        let mut changed = log.changed();
        // Before the change, which may silence this line.
        info!(filter, until_ms, by = how.author.name, "the log filter is changed on request");
        process.set_filter(&filter).map_err(wrong)?;
        if let Some(earlier) = changed.take() {
            earlier.timer.abort();
        }
        *changed = until_ms.map(|until_ms| {
            let timer =
                tokio::spawn(log.clone().restore_after(process, Duration::from_millis(duration_ms.into())));
            ChangedFilter { filter: filter.clone(), until_ms, timer: timer.abort_handle() }
        });
        how.audit.add(None, "log_level", &before.filter.into(), &filter.as_str().into());
    }
    Ok(Json(LogLevel { filter, until_ms, initial_filter: before.initial_filter }))
}

/// The end of the log.
#[derive(Debug, Serialize, ToSchema)]
struct LogLines {
    /// The newest last.
    lines: Vec<String>,
}

/// Shows the newest lines of this daemon's log
#[utoipa::path(
    get, path = "/v1/log", tag = "daemon", security(("token" = ["admin"])),
    responses((status = 200, description = "Up to 2,000 lines.", body = LogLines))
)]
async fn get_log(State(log): State<Log>) -> Result<Json<LogLines>, Problem> {
    Ok(Json(LogLines { lines: log.process()?.recent_lines() }))
}

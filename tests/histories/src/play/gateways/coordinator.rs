//! Requests to coordinators that Strait's own clients never send.

use std::time::Duration;

use anyhow::{Context, Result};
use strait_client::{Call, Cluster, CoordinatorKey, ErrorCode};
use tokio::time::{sleep, timeout};

/// Kafka's default of `default.api.timeout.ms`.
const CALL_LIMIT: Duration = Duration::from_secs(60);
const BACKOFF: Duration = Duration::from_millis(100);
/// The errors that a library hides from its application.
const RETRIED: [ErrorCode; 5] = [
    ErrorCode::NOT_COORDINATOR,
    ErrorCode::COORDINATOR_NOT_AVAILABLE,
    ErrorCode::COORDINATOR_LOAD_IN_PROGRESS,
    ErrorCode::CONCURRENT_TRANSACTIONS,
    ErrorCode::REQUEST_TIMED_OUT,
];

/// Repeats a request as a library would. Returns the response with its first error, which `codes` lists.
pub(super) async fn call<R: Call>(
    cluster: &Cluster,
    key: &CoordinatorKey,
    (request, version): (&R, i16),
    codes: impl Fn(&R::Response) -> Vec<i16>,
) -> Result<(ErrorCode, R::Response)> {
    let once = async || -> Result<R::Response> {
        let connection = cluster.connection_to(cluster.find_coordinator(key).await?).await?;
        Ok(connection.call_at(request, version).await?)
    };
    let repeated = async {
        loop {
            if let Ok(response) = once().await {
                let code = ErrorCode(codes(&response).into_iter().find(|code| *code != 0).unwrap_or(0));
                if !RETRIED.contains(&code) {
                    return (code, response);
                }
            }
            sleep(BACKOFF).await;
        }
    };
    timeout(CALL_LIMIT, repeated).await.with_context(|| format!("the coordinator of {key:?} does not answer"))
}

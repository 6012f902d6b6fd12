//! The pause after a failed request that the copy task would otherwise repeat at once.

use std::time::Duration;

const AFTER_FAILURE: Duration = Duration::from_millis(500);

/// Holds back an error. A cluster that is down refuses connections immediately, so nothing else would limit the rate of attempts.
pub(super) async fn pause_if_failed<T, E>(result: Result<T, E>) -> Result<T, E> {
    if result.is_err() {
        tokio::time::sleep(AFTER_FAILURE).await;
    }
    result
}

//! Waiting for a state.

use std::time::Duration;

use anyhow::{Context, Result};
use tokio::time::{Instant, sleep};

/// Only detects a hang.
pub(crate) const LIMIT: Duration = Duration::from_secs(1_200);
const SHORTEST_PAUSE: Duration = Duration::from_millis(100);
/// A pause lasts this many times as long as the look before it, so that looking takes little from what is measured.
const PAUSE_FACTOR: u32 = 4;

/// Repeats `look` until it succeeds. Its last error is the result if it never does.
pub(crate) async fn until<T>(what: &str, mut look: impl AsyncFnMut() -> Result<T>) -> Result<T> {
    let deadline = Instant::now() + LIMIT;
    loop {
        let began = Instant::now();
        match look().await {
            Err(_) if began < deadline => sleep(SHORTEST_PAUSE.max(began.elapsed() * PAUSE_FACTOR)).await,
            ended => return ended.with_context(|| format!("waited for {what}")),
        }
    }
}

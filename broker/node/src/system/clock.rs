//! The one place that reads the clocks. Timestamps use the wall clock; timeouts and rates use the monotonic one.

use std::sync::LazyLock;
use std::time::{Instant, SystemTime, UNIX_EPOCH};

use strait_broker_core::clocks::Clocks;

/// Milliseconds since 1970.
pub(crate) fn now_ms() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_millis()).unwrap_or(i64::MAX)
}

/// Milliseconds of a clock that nobody sets.
pub(crate) fn monotonic_ms() -> i64 {
    static FIRST: LazyLock<Instant> = LazyLock::new(Instant::now);
    i64::try_from(FIRST.elapsed().as_millis()).unwrap_or(i64::MAX)
}

pub(crate) fn clocks() -> Clocks {
    Clocks { wall_ms: now_ms(), monotonic_ms: monotonic_ms() }
}

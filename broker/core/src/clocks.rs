//! The two clocks of a coordinator: the wall clock for the timestamps that it stores, and a monotonic one for timeouts.

/// One moment on both clocks, in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Clocks {
    /// Since 1970. An operator or NTP can set this clock forward or back at any time.
    pub wall_ms: i64,
    pub monotonic_ms: i64,
}

impl Clocks {
    /// By how much the wall clock is ahead. This changes only when somebody sets it.
    pub(crate) fn offset_ms(self) -> i64 {
        self.wall_ms.saturating_sub(self.monotonic_ms)
    }
}

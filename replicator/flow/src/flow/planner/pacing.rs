//! How often clusters are asked for what both have: the less often the more it is.

use std::time::Duration;

/// Bytes a second that readings of one kind take, where all of them are larger than what the flow's interval allows.
pub(super) const BYTES_PER_SECOND: usize = 64 << 10;

/// How long so many bytes last.
pub(super) fn lasting(bytes: usize, bytes_per_second: usize) -> Duration {
    Duration::from_secs_f64(bytes as f64 / bytes_per_second as f64)
}

/// How long a plan waits for a partition whose leader refuses to list its offsets. The next plan asks again.
pub(super) const PATIENCE: Duration = Duration::from_secs(2);

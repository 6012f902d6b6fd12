//! How many files and connections the process may have open.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Used where there is no limit.
const MANY: usize = 1 << 20;

/// Raises this process's limit of open files as far as allowed, as Java does automatically. Returns the limit.
pub fn raise_limit() -> usize {
    let limit = getrlimit(Resource::Nofile);
    let raised = Rlimit { current: limit.maximum, maximum: limit.maximum };
    let current = match setrlimit(Resource::Nofile, raised) {
        Ok(()) => limit.maximum,
        Err(error) => {
            tracing::warn!(%error, limit = limit.current, "failed to raise the limit on open files (ulimit -n)");
            limit.current
        }
    };
    current.and_then(|files| usize::try_from(files).ok()).unwrap_or(MANY)
}

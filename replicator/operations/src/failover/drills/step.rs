//! A step in the report of a drill.

use std::fmt::Display;

use strait_failover::report::{Drill, DrillStep};
use strait_replicator_flow::clock::elapsed_ms;
use tokio::time::Instant;

/// What a step found; an error is why it failed.
pub(super) type Found = Result<String, String>;

pub(super) fn add(drill: &mut Drill, name: &str, begun: Instant, found: Found) {
    let has_passed = found.is_ok();
    let (Ok(found) | Err(found)) = found;
    drill.steps.push(DrillStep { name: name.to_owned(), has_passed, took_ms: elapsed_ms(begun), found });
}

pub(super) fn told(error: impl Display) -> String {
    error.to_string()
}

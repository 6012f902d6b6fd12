//! Tells a user's program when clients have to move, so that it can switch a DNS name or a proxy.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::Serialize;
use strait_failover::operation::{Operation, Side, Step};

/// A function that an operation calls and waits for. It may block, must limit its own time, and returns why it failed. After a
/// crash of the daemon it can be called again with the same event.
pub type Hook = Arc<dyn Fn(&HookEvent) -> Result<(), String> + Send + Sync>;

/// What has happened at a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct HookEvent {
    /// `writes_closed`, `writes_opened` or `groups_moved`.
    pub event: &'static str,
    pub flow: String,
    /// The id of the operation.
    pub operation: String,
    /// The alias of the cluster.
    pub cluster: String,
    /// The addresses at which Strait reaches the cluster.
    pub bootstrap: Vec<String>,
    /// The topics that move, by their names at the source; empty if the whole flow moves.
    pub topics: BTreeSet<String>,
}

/// The event that follows a step, and the side that it is about.
pub(super) fn event_after(step: Step, operation: &Operation) -> Option<(&'static str, Side)> {
    match step.opens() {
        Some((side, true)) => Some(("writes_opened", side)),
        // A reverse and a failback first close the source, where no client is supposed to be.
        Some((side, false)) => (side == operation.kind.leaves()).then_some(("writes_closed", side)),
        None => step.moves_groups_to().map(|side| ("groups_moved", side)),
    }
}

/// Calls every hook, and returns a description of each failure.
pub(super) async fn call(hooks: &[Hook], event: &HookEvent) -> Vec<String> {
    let mut failures = Vec::new();
    for hook in hooks {
        let (hook, sent) = (hook.clone(), event.clone());
        let called = tokio::task::spawn_blocking(move || hook(&sent)).await;
        if let Err(reason) = called.unwrap_or_else(|error| Err(error.to_string())) {
            failures.push(format!("a hook failed for {} at {}: {reason}", event.event, event.cluster));
        }
    }
    failures
}

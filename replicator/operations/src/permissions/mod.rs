//! Strait's own permissions: which ones it needs, and which of them a cluster grants. `strait check`, readiness and operations all
//! ask in this way, which changes nothing at a cluster.

// Needs compared with a cluster's answers.
pub(crate) mod comparison;
// The permissions that flows and failovers need.
pub(crate) mod needs;
// Requests that reveal permissions.
pub(crate) mod probes;

use strait_client::{Cluster, Connection};

use comparison::Comparison;
use needs::Need;

/// The required ones of `needs` that the broker refuses, in words. It fails if none is refused, but some cannot be tested.
pub(crate) async fn lacking(connection: &Connection, needs: &[Need]) -> Result<Vec<String>, String> {
    let required = needs.iter().filter(|need| need.is_required && probes::can_be_granted(need, connection));
    let required = Vec::from_iter(required);
    Comparison::of(&required, &probes::ask(connection, &required).await).lacking()
}

/// Refuses a change for which Strait lacks a permission at a cluster. One that cannot be tested is left to the request that needs it.
pub(crate) async fn require(cluster: &Cluster, alias: &str, needs: &[Need]) -> Result<(), String> {
    let Ok(connection) = probes::any_connection(cluster).await else { return Ok(()) };
    match lacking(&connection, needs).await.unwrap_or_default().as_slice() {
        [] => Ok(()),
        lacking => Err(format!(
            "nothing was changed, because Strait lacks {} at {alias}; grant that, and run the command again",
            lacking.join(" and ")
        )),
    }
}

//! Strait's own permissions: which ones it needs, and which of them a cluster grants. `strait check`, readiness and operations all
//! ask in this way, which changes nothing at a cluster.

// Needs compared with a cluster's answers.
pub(crate) mod comparison;
// The permissions that flows and failovers need.
pub(crate) mod needs;
// Requests that reveal permissions.
pub(crate) mod probes;

use strait_client::Connection;

use comparison::Comparison;
use needs::Need;

/// The required ones of `needs` that the broker refuses, in words. It fails if none is refused, but some cannot be tested.
pub(crate) async fn lacking(connection: &Connection, needs: &[Need]) -> Result<Vec<String>, String> {
    let required = needs.iter().filter(|need| need.is_required && probes::can_be_granted(need, connection));
    let required = Vec::from_iter(required);
    Comparison::of(&required, &probes::ask(connection, &required).await).lacking()
}

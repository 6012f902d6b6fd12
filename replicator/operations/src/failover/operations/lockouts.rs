//! Finds out whether the clients of a gateway can log in after a switch. Some logins cannot be tried beforehand, and a failover takes
//! place whatever the trials have shown.

use std::time::Duration;

use strait_failover::gateways::{Directive, Trial};
use strait_failover::report::Findings;

use super::progress::listed;
use super::steps::Steps;
use crate::wait::Wait;

/// A running client reconnects at once, and its instance reports that within a second. One that has ended never returns.
const RETURN_LIMIT: Duration = Duration::from_secs(5);
const INTERVAL: Duration = Duration::from_millis(250);

impl Steps {
    /// Makes the operation incomplete if the new cluster refuses a login that worked before. It waits only for those in doubt.
    pub(super) async fn note_lockouts(&self, findings: &mut Findings) {
        let wait = Wait::every(INTERVAL).at_most(RETURN_LIMIT);
        let Some(flow) = self.configured_flow().ok().filter(|_| self.asked.has_gateways) else { return };
        while let Ok(Some(gateway)) = self.context.known_gateway(&flow) {
            let (Directive { term, cluster, .. }, clients) =
                (&gateway.directive, gateway.board.clients(gateway.now_ms));
            let doubtful = clients.logins().iter().filter(|(_, used)| used.is_unproven_in(*term, cluster));
            let absent = Vec::from_iter(doubtful.filter(|(_, used)| used.lockout_in(*term).is_none()));
            if !absent.is_empty() && wait.pause().await {
                continue;
            }
            let (refused, untried): (Vec<_>, Vec<_>) = absent
                .into_iter()
                .partition(|(_, used)| matches!(used.trial_at(cluster), Some(Trial::Refused(_))));
            let refused =
                refused.into_iter().map(|(login, _)| login.to_string()).chain(clients.lockouts_in(*term));
            if let refused @ [_, ..] = &Vec::from_iter(refused)[..] {
                findings.note_gap(format!(
                    "clients of the gateway are locked out, because {cluster} refuses {}",
                    listed(refused)
                ));
            }
            if let untried @ [_, ..] =
                &Vec::from_iter(untried.into_iter().map(|(login, _)| login.to_string()))[..]
            {
                findings.note(format!(
                    "it is not known whether {cluster} accepts {}, which no client has used since",
                    listed(untried)
                ));
            }
            return;
        }
    }
}

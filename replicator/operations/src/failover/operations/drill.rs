//! The steps that a drill adds to an operation.

use std::collections::BTreeSet;

use strait_failover::operation::Side;
use strait_failover::report::Findings;

use super::outcome::{NotDone, Tried, unchanged};
use super::progress::listed;
use super::steps::Steps;
use crate::failover::canary::{self, CanaryError};

impl Steps {
    /// Before clients leave a side: notes which groups work there, and sends canary records to the other one.
    pub(super) async fn copy_canary(&self, from: Side, findings: &mut Findings) -> Tried {
        findings.active_groups = self.groups_with_members(from).await?;
        let copied = canary::through_flow(&self.context, &self.flow_of(from.outgoing()).await?).await;
        findings.canary_ms = copied.as_ref().ok().map(|(ms, _)| *ms);
        judged(copied.map(|(_, found)| found), findings)
    }

    pub(super) async fn write_canary(&self, side: Side, findings: &mut Findings) -> Tried {
        judged(canary::at_cluster(&self.context, &self.alias(side)?).await, findings)
    }

    /// Waits until the groups of copied topics that had members have members on a side.
    pub(super) async fn await_clients(&self, side: Side, findings: &mut Findings) -> Tried {
        let Findings { active_groups, not_covered, .. } = findings;
        if active_groups.is_empty() {
            not_covered.push("the applications themselves, because no consumer group had members".to_owned());
            return unchanged("no group had members");
        }
        let (alias, arrived) =
            (self.alias(side)?, BTreeSet::from_iter(self.groups_with_members(side).await?));
        let missing = Vec::from_iter(active_groups.iter().filter(|id| !arrived.contains(*id)).cloned());
        if missing.is_empty() {
            return unchanged(format!("{} groups have members at {alias}", active_groups.len()));
        }
        let reason = format!("groups have no members at {alias}: {}", listed(&missing));
        Err(NotDone::not_yet(reason).at((active_groups.len() - missing.len()) as i64))
    }
}

fn judged(found: Result<String, CanaryError>, findings: &mut Findings) -> Tried {
    match found {
        Ok(found) => unchanged(found),
        Err(error @ CanaryError::NotAllowed { .. }) => {
            findings.not_covered.push(error.to_string());
            unchanged(error)
        }
        Err(error) => Err(NotDone::lasting(error)),
    }
}

//! The groups of a gateway's clients that the operator has excluded from the flow. Readiness refuses a move for them, but one may have
//! begun to use the gateway since.

use strait_failover::report::Findings;

use super::GatewaySteps;
use crate::failover::gateway::synced_groups;
use crate::failover::members;
use crate::failover::operations::outcome::NotDone;
use crate::failover::operations::progress::listed;

impl GatewaySteps<'_> {
    /// Fails if such a group has consumers, unless the move is forced. No member can join while writes are held.
    pub(super) async fn refuse_excluded_groups(&self, findings: &mut Findings) -> Result<(), NotDone> {
        let (flow, old) = (self.outgoing_flow()?, self.steps.cluster(self.left).await?);
        let mut excluded = members::of(&old, &synced_groups(&flow, &self.usage()).1)
            .await
            .map_err(|error| NotDone::at_cluster(&flow.source, &error))?;
        excluded.retain(|_, members| members.are_consumers());
        if excluded.is_empty() {
            return Ok(());
        }
        let found = format!(
            "the gateway's clients use groups that {} does not sync, so these may skip or reread records: {}",
            flow.id(),
            listed(&Vec::from_iter(excluded.into_keys()))
        );
        if !self.steps.asked.options.force {
            return Err(NotDone::lasting(found));
        }
        findings.note_gap(found);
        Ok(())
    }
}

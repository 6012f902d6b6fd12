//! Checks that an address still leads to the cluster that the flow knows. `strait-failover` has the rule.

use strait_client::{Cluster, IsolationLevel};
use strait_failover::identity::{Identity, SourceIds};
use strait_failover::operation::Side;
use strait_replicator_core::state_record::Key;
use strait_replicator_flow::state_topic::Isolation;

use super::outcome::NotDone;
use super::progress::{ends_at, newest_source_id};
use super::steps::Steps;

impl Steps {
    pub(super) async fn identify(&self, side: Side, cluster: &Cluster) -> Result<(), NotDone> {
        let flow = self.configured_flow()?;
        let (target, known) = (self.connection(&flow.target).await?, self.state(&flow.target));
        let (has_flow, source_id) = {
            let state = known.read(&target, &flow.target, Isolation::OutsideTransactions).await?;
            let has_flow =
                state.iter().any(|(key, _)| matches!(key, Key::Setting { flow, .. } if *flow == self.id));
            (has_flow, newest_source_id(&state, &self.id))
        };
        let id = cluster.cluster_id().unwrap_or_default();
        if side == Side::Target {
            return has_flow.then_some(()).ok_or_else(|| NotDone::lasting(format!(
                "the address of {} leads to cluster {id}, which has no record of this failover operation, or does not let Strait read its state topic",
                flow.target
            )));
        }
        // If the repair cannot be parsed, the step that needs it says so.
        let (target_id, repair) = (target.cluster_id(), self.pending_repair().ok().flatten());
        let ids = SourceIds {
            found: &id,
            expected: source_id.as_deref(),
            target: target_id.as_deref(),
            being_repaired: repair.as_ref().map(|repair| repair.source_cluster_id.as_str()),
        };
        let advice = match ids.identity(&self.asked) {
            Identity::Source => return Ok(()),
            Identity::RebuiltIfUnused if self.is_unused(cluster).await? => return Ok(()),
            Identity::RebuiltIfUnused => format!(
                ", and its topics are not empty; if it is the rebuilt {}, repeat the command with --force",
                flow.source
            ),
            Identity::Target => format!("; that is the id of the target, {}", flow.target),
            Identity::Other => String::new(),
        };
        let expected = ids.expected.unwrap_or_default();
        Err(NotDone::lasting(format!(
            "the address of {} leads to cluster {id} and not to {expected}{advice}",
            flow.source
        )))
    }

    /// The id of the cluster at the source's address, if the flow has copied from another one.
    pub(super) async fn new_source_id(&self) -> Result<Option<String>, NotDone> {
        let flow = self.configured_flow()?;
        let id = self.connection(&flow.source).await?.cluster_id().filter(|id| !id.is_empty());
        let (target, known) = (self.connection(&flow.target).await?, self.state(&flow.target));
        let expected = newest_source_id(
            &*known.read(&target, &flow.target, Isolation::OutsideTransactions).await?,
            &self.id,
        );
        Ok(id.filter(|id| expected.is_some_and(|expected| expected != *id)))
    }

    /// See [`Identity::RebuiltIfUnused`].
    async fn is_unused(&self, cluster: &Cluster) -> Result<bool, NotDone> {
        let flow = self.flow()?;
        let known = self.state(&flow.source);
        let fed_by = newest_source_id(
            &*known.read(cluster, &flow.source, Isolation::OutsideTransactions).await?,
            &flow.reversed().id(),
        );
        let is_copying =
            self.context.applied_flow(&flow.reversed().id()).is_some_and(|reverse| !reverse.paused);
        if is_copying && fed_by.is_some() && fed_by == self.connection(&flow.target).await?.cluster_id() {
            return Ok(true);
        }
        cluster.refresh(None).await.map_err(|error| NotDone::at_cluster(&flow.source, &error))?;
        let topics: Vec<String> = self.copied_by(&flow).await?.into_keys().collect();
        let ends = ends_at(cluster, &flow.source, &topics, IsolationLevel::ReadUncommitted).await?;
        Ok(ends.values().all(|end| *end == 0))
    }
}

//! Checks that an address still leads to the cluster that the flow knows. In a disaster people point names elsewhere.

use strait_client::{Cluster, IsolationLevel};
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
        match (side, source_id) {
            (Side::Target, _) if !has_flow => Err(NotDone::lasting(format!(
                "the address of {} leads to cluster {id}, which has no record of this failover operation, or does not let Strait read its state topic",
                flow.target
            ))),
            (Side::Source, Some(expected)) if !id.is_empty() && id != expected => {
                let found =
                    format!("the address of {} leads to cluster {id} and not to {expected}", flow.source);
                if target.cluster_id().as_ref() == Some(&id) {
                    return Err(NotDone::lasting(format!(
                        "{found}; that is the id of the target, {}",
                        flow.target
                    )));
                }
                if self.asked.kind.leaves() == Side::Source {
                    return Err(NotDone::lasting(found));
                }
                match self.is_rebuilt_source(cluster, &id).await? {
                    true => Ok(()),
                    false => Err(NotDone::lasting(format!(
                        "{found}, and its topics are not empty; if it is the rebuilt {}, repeat the command with --force",
                        flow.source
                    ))),
                }
            }
            _ => Ok(()),
        }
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

    /// A cluster with another id counts as the rebuilt source if it has no records in the flow's topics, if the reverse flow already
    /// copies to it, or if the user says so.
    async fn is_rebuilt_source(&self, cluster: &Cluster, id: &str) -> Result<bool, NotDone> {
        if self.asked.options.force
            || self.pending_repair()?.is_some_and(|repair| repair.source_cluster_id == id)
        {
            return Ok(true);
        }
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

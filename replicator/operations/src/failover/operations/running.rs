//! Steps that pause flows and let them run.

use serde_json::json;
use strait_client::{Cluster, IsolationLevel};
use strait_failover::operation::{Direction, Operation, OperationKind};
use strait_replicator_core::copy::StateName;
use strait_replicator_core::shares::Shard;
use strait_replicator_core::state_record::{Key, StoredPosition, Value as StateValue};
use strait_replicator_flow::configuration::{Flow, Rename};
use strait_replicator_flow::state_topic::{Isolation, StateTopic};
use tokio::time::Instant;

use super::outcome::{Done, NotDone, Tried, unchanged};
use super::reverse_flow::reverse_settings;
use super::steps::Steps;
use crate::control::Edit;

impl Steps {
    /// A flow that was paused by nobody but operations runs again as it is configured.
    pub(super) async fn pause_reverse(&self, operation: &Operation) -> Tried {
        let (reverse, exists) = self.reverse_flow()?;
        if !exists {
            return unchanged("there is no reverse flow");
        }
        let is_configured = self
            .context
            .control
            .configuration()
            .flows
            .iter()
            .any(|flow| flow.id() == reverse.id() && !flow.paused);
        if operation.kind == OperationKind::Failback && is_configured {
            return unchanged(format!("{} runs as it is configured", reverse.id()));
        }
        self.pause(Direction::Back, operation.reverse_ran).await
    }

    /// Pauses a flow, and waits until nobody writes for it.
    pub(super) async fn pause(&self, direction: Direction, ran: bool) -> Tried {
        let flow = self.flow_of(direction)?;
        if !flow.paused {
            self.set_paused(&flow.id(), true).await?;
        }
        let target = self.cluster(&flow.target).await?;
        self.fence(&flow, target).await?;
        let found = format!("{} is paused", flow.id());
        Ok(Done { found, has_changed: ran })
    }

    /// Whoever still holds the flow, and does not renew, is locked out.
    async fn fence(&self, flow: &Flow, target: Cluster) -> Result<(), NotDone> {
        let failed = |error| NotDone::not_yet(format!("{}: {error}", flow.target));
        let (known, looked_at) = (self.state(&flow.target), Instant::now());
        let state = known.read(&target, &flow.target, Isolation::OutsideTransactions).await?;
        self.liveness.look(&state, looked_at);
        for (shard, _) in state.all_lease_renewals() {
            let is_of_flow = shard.parse::<Shard>().is_ok_and(|shard| shard.flow == flow.id());
            let owner = state.owner(shard).filter(|owner| is_of_flow && !owner.instance.is_empty());
            let Some(owner) = owner else { continue };
            if !self.liveness.is_abandoned(shard, &owner) {
                return Err(NotDone::not_yet(format!("{} still writes for {shard}", owner.instance)));
            }
            let released = StateValue::Owner { instance: String::new(), generation: owner.generation + 1 };
            let topic =
                StateTopic::open(target.clone(), flow.replication_factor, None).await.map_err(failed)?;
            let released = topic.write(vec![(Key::Owner { flow: shard.to_owned() }, released)]);
            released.await.map_err(failed)?;
        }
        Ok(())
    }

    /// The first positions of a reverse flow whose topics keep their names: behind what came from the other side.
    async fn begin_reverse(&self, reverse: &Flow) -> Result<(), NotDone> {
        if reverse.rename != Rename::Identity {
            return Ok(());
        }
        let (forward, back) = (self.leg(Direction::Forward).await?, self.leg(Direction::Back).await?);
        let ends = forward.ends(&forward.topics().await?, IsolationLevel::ReadUncommitted).await?;
        let topics = back.source.refresh(None).await.map_err(|error| back.source_failed(&error))?;
        let source_cluster_id = back.source.cluster_id().unwrap_or_default();
        let mut records = Vec::new();
        for ((topic, partition), position) in forward.stored().await? {
            let Some(known) = topics.topics.get(&topic) else { continue };
            let position = StoredPosition {
                source_topic_id: known.id,
                leader_epoch: -1,
                source_offset: position.target_offset,
                target_offset: ends.get(&(topic.clone(), partition)).copied().unwrap_or(0),
                ..StoredPosition::default()
            };
            let (flow, source_cluster_id) = (reverse.id(), source_cluster_id.clone());
            records.push((
                Key::Position { flow, source_cluster_id, topic, partition },
                StateValue::Position(position),
            ));
        }
        let failed = |error| NotDone::not_yet(format!("{}: {error}", reverse.target));
        let state =
            StateTopic::open(back.target.clone(), reverse.replication_factor, None).await.map_err(failed)?;
        if records.is_empty() { Ok(()) } else { state.write(records).await.map_err(failed) }
    }

    pub(super) async fn run_flow(&self, direction: Direction, ran: bool) -> Tried {
        let (flow, exists) = match direction {
            Direction::Forward => (self.flow()?, true),
            Direction::Back => self.reverse_flow()?,
        };
        let id = flow.id();
        if !exists {
            self.begin_reverse(&flow).await?;
            let mut settings = reverse_settings(&self.flow()?);
            settings.insert("source".to_owned(), json!(flow.source));
            settings.insert("target".to_owned(), json!(flow.target));
            self.edit(&id, Edit::Create(settings)).await?;
        } else if flow.paused {
            self.set_paused(&id, false).await?;
        }
        let state = self.context.status.flow(&id).map(|status| status.state);
        let runs = [StateName::Running, StateName::Throttled, StateName::Standby];
        if !state.is_some_and(|state| runs.contains(&state)) {
            let state = state.map_or("not known", |state| state.as_str());
            return Err(NotDone::not_yet(format!("{id} is {state}")));
        }
        let found = format!("{id} copies");
        Ok(Done { found, has_changed: !ran })
    }
}

//! Steps that stop a direction of copying and start it. If only some topics move, the flows keep running for the others.

use std::collections::BTreeSet;

use serde_json::{Map, json};
use strait_failover::operation::{Operation, OperationKind, OperationState, Side};
use strait_failover::report::Findings;
use strait_failover::way_back::{WayBack, is_moved_pattern, moved_patterns};
use strait_replicator_core::copy::StateName;
use strait_replicator_core::shares::Shard;
use strait_replicator_core::state_record::{Key, Value};
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::state_topic::{Isolation, StateTopic};
use tokio::time::Instant;

use super::outcome::{Done, NotDone, Tried, unchanged};
use super::settle;
use super::steps::Steps;
use crate::control::Edit;
use crate::failover::way_back::{DERIVED, Reverse, narrowed, with_moved_topics};

/// The states of a flow that copies.
const COPYING: [StateName; 6] = [
    StateName::Running,
    StateName::Padding,
    StateName::Shifted,
    StateName::Throttled,
    StateName::Standby,
    StateName::BlockedByTransaction,
];

impl Steps {
    /// Stops copying the operation's topics from the source.
    pub(super) async fn stop_forward(&self) -> Tried {
        let flow = self.configured_flow()?;
        let found = if self.is_partial() {
            let moved = self.all_moved();
            if !excludes_exactly(&flow, &moved) {
                self.halt(&flow).await?;
                self.change_forward(&moved, false).await?;
            }
            format!("{} excludes the {} topics that have moved", self.id, moved.len())
        } else {
            self.halt(&flow).await?;
            if !excludes_exactly(&flow, &BTreeSet::new()) {
                self.change_forward(&BTreeSet::new(), true).await?;
            }
            format!("{} is paused", self.id)
        };
        Ok(Done { found, has_changed: self.asked.flow_ran })
    }

    /// Lets the flow copy the operation's topics. `prepare` runs first, while nobody writes for the flow.
    pub(super) async fn start_forward(
        &self,
        prepare: impl AsyncFnOnce() -> Result<(), NotDone>,
    ) -> Result<(), NotDone> {
        let flow = self.configured_flow()?;
        if flow.paused || !excludes_exactly(&flow, &self.asked.already_moved) {
            self.halt(&flow).await?;
            prepare().await?;
            self.change_forward(&self.asked.already_moved, false).await?;
        }
        Ok(())
    }

    pub(super) async fn run_flow(&self, operation: &Operation, findings: &Findings) -> Tried {
        let is_aborting = operation.state == OperationState::Aborting;
        let prepare = async || {
            if !is_aborting {
                self.finish_repair().await?;
                settle::record_dropped(self, findings).await?;
                self.position_new_partitions().await?;
                self.carry_shifts_back().await?;
            }
            Ok(())
        };
        self.start_forward(prepare).await?;
        if !is_aborting {
            self.await_copying(&self.id, Side::Target).await?;
        }
        Ok(Done { found: format!("{} copies", self.id), has_changed: !operation.flow_ran })
    }

    /// Stops copying the operation's topics from the target.
    pub(super) async fn pause_reverse(&self, operation: &Operation) -> Tried {
        let id = self.configured_flow()?.reversed().id();
        let Some(reverse) = self.context.applied_flow(&id) else {
            return unchanged("there is no reverse flow");
        };
        let is_failback = operation.kind == OperationKind::Failback;
        if self.is_partial()
            && operation.state == OperationState::Running
            && !operation.already_moved.is_empty()
        {
            if is_failback {
                self.start_reverse(&narrowed(self.configured_flow()?, &operation.already_moved), None)
                    .await?;
            }
            return unchanged(format!("{id} keeps copying the other topics that have moved"));
        }
        let is_two_way = self.context.flow_of_file(&id).is_some_and(|flow| !flow.paused)
            && !self.reverse_for(&self.flow()?).await?.is_derived;
        if is_failback && is_two_way {
            return unchanged(format!("the reverse flow {id} keeps running as configured"));
        }
        self.halt(&reverse).await?;
        Ok(Done { found: format!("{id} is paused"), has_changed: operation.reverse_ran })
    }

    pub(super) async fn run_reverse(&self, operation: &Operation, findings: &mut Findings) -> Tried {
        let flow = with_moved_topics(self.configured_flow()?);
        let id = flow.reversed().id();
        if operation.state == OperationState::Aborting {
            self.context.set_paused(&id, false, self.author()).await.map_err(NotDone::not_yet)?;
        } else {
            let flow = if self.is_partial() { narrowed(flow, &self.all_moved()) } else { flow };
            self.start_reverse(&flow, Some(findings)).await?;
            self.await_copying(&id, Side::Source).await?;
        }
        Ok(Done { found: format!("{id} copies"), has_changed: !operation.reverse_ran })
    }

    /// Creates or updates the reverse flow for the topics of `flow`, and resumes it. With `findings` it also gives the
    /// operation's topics their first positions.
    async fn start_reverse(&self, flow: &Flow, findings: Option<&mut Findings>) -> Result<(), NotDone> {
        let reverse = self.reverse_for(flow).await?;
        let Reverse { existing, way_back, .. } = &reverse;
        let id = reverse.flow.id();
        if let WayBack::Unfit { reason } = way_back {
            return Err(NotDone::lasting(format!(
                "the reverse flow {id} would not replicate records back to the source: {reason}"
            )));
        }
        let mut settings = reverse.settings_to_store(&self.baseline(&flow.reversed()));
        settings.extend(existing.as_ref().and_then(|existing| self.exclusion(existing, &BTreeSet::new())));
        let must_refill = self.pending_repair().is_some_and(|repair| !repair.is_refill_begun);
        if existing.as_ref().is_some_and(|existing| !existing.paused) && settings.is_empty() && !must_refill {
            return Ok(());
        }
        if let Some(existing) = existing {
            self.halt(existing).await?;
        }
        if let Some(findings) = findings {
            self.position_reverse(way_back, findings).await?;
        }
        settings.insert("paused".to_owned(), self.context.paused_setting(&id, false));
        if existing.is_some() {
            return self.edit(&id, Edit::Change(settings)).await;
        }
        settings
            .extend([("source".to_owned(), json!(flow.target)), ("target".to_owned(), json!(flow.source))]);
        self.edit(&id, Edit::Create(settings)).await?;
        self.context.control.write_document(&id, DERIVED, &true).await.map_err(NotDone::not_yet)
    }

    /// The topics that are at the target once this operation has moved its own there.
    fn all_moved(&self) -> BTreeSet<String> {
        &self.asked.already_moved | &self.asked.topics
    }

    /// The settings that a flow has where nothing is stored.
    fn baseline(&self, flow: &Flow) -> Flow {
        self.context.flow_of_file(&flow.id()).unwrap_or_else(|| Flow::new(&flow.source, &flow.target))
    }

    async fn change_forward(&self, excluded: &BTreeSet<String>, is_paused: bool) -> Result<(), NotDone> {
        let flow = self.configured_flow()?;
        let mut settings =
            Map::from_iter([("paused".to_owned(), self.context.paused_setting(&self.id, is_paused))]);
        settings.extend(self.exclusion(&flow, excluded));
        self.edit(&self.id, Edit::Change(settings)).await
    }

    /// The setting with which a flow leaves out exactly these moved topics; `None` if it already does.
    fn exclusion(&self, flow: &Flow, moved: &BTreeSet<String>) -> Option<(String, serde_json::Value)> {
        if excludes_exactly(flow, moved) {
            return None;
        }
        let patterns = [with_moved_topics(flow.clone()).topics_exclude, moved_patterns(moved)].concat();
        let differs = patterns != self.baseline(flow).topics_exclude;
        Some(("topics_exclude".to_owned(), json!(differs.then_some(patterns))))
    }

    /// Pauses a flow and waits until nobody writes for it. An owner that no longer renews its lease is locked out.
    async fn halt(&self, flow: &Flow) -> Result<(), NotDone> {
        let id = flow.id();
        let target = self.cluster(if id == self.id { Side::Target } else { Side::Source }).await?;
        if !flow.paused {
            self.context.set_paused(&id, true, self.author()).await.map_err(NotDone::not_yet)?;
        }
        let failed = |error| NotDone::at_cluster(&flow.target, &error);
        let (known, looked_at) = (self.state(&flow.target), Instant::now());
        let state = known.read(&target, &flow.target, Isolation::OutsideTransactions).await?;
        self.liveness.look(&state, looked_at);
        for (shard, _) in state.all_lease_renewals().filter(|(shard, _)| is_shard_of(shard, &id)) {
            let Some(owner) = state.owner(shard).filter(|owner| !owner.instance.is_empty()) else { continue };
            if !self.liveness.is_abandoned(shard, &owner) {
                return Err(NotDone::not_yet(format!(
                    "the instance {} is still writing for {shard}",
                    owner.instance
                )));
            }
            let released = Value::Owner { instance: String::new(), generation: owner.generation + 1 };
            let topic =
                StateTopic::open(target.clone(), flow.replication_factor, None).await.map_err(failed)?;
            topic.write(vec![(Key::Owner { flow: shard.to_owned() }, released)]).await.map_err(failed)?;
        }
        Ok(())
    }

    /// Waits until a flow copies. A worker whose own shards are empty stays `waiting`, so there the owners of the shards count.
    async fn await_copying(&self, id: &str, writes_to: Side) -> Result<(), NotDone> {
        let status =
            self.context.status.flow(id).ok_or_else(|| NotDone::not_yet(format!("{id} has not started")))?;
        if COPYING.contains(&status.state) {
            return Ok(());
        }
        let is_shared = !self.context.control.configuration().worker_group.is_empty();
        if is_shared && status.state == StateName::Waiting && status.errors.is_empty() {
            let (target, known) = (self.cluster(writes_to).await?, self.state(&status.target));
            let state = known.read(&target, &status.target, Isolation::OutsideTransactions).await?;
            let mut shards = state.all_lease_renewals().filter(|(shard, _)| is_shard_of(shard, id));
            if shards.any(|(shard, _)| state.owner(shard).is_some_and(|owner| !owner.instance.is_empty())) {
                return Ok(());
            }
        }
        let error = status.last_error.map_or_else(String::new, |error| format!(": {error}"));
        let advice = match status.state {
            StateName::Truncated => {
                format!("; to continue, run `strait flow update {id} on_truncated=continue`")
            }
            _ => String::new(),
        };
        Err(NotDone::not_yet(format!("{id} is {}{error}{advice}", status.state)))
    }
}

fn is_shard_of(shard: &str, flow: &str) -> bool {
    shard.parse::<Shard>().is_ok_and(|shard| shard.flow == flow)
}

fn excludes_exactly(flow: &Flow, moved: &BTreeSet<String>) -> bool {
    flow.topics_exclude.iter().filter(|pattern| is_moved_pattern(pattern)).eq(&moved_patterns(moved))
}

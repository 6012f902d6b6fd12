//! Steps that stop a direction of copying and start it. If only some topics move, the flows keep running for the others.

use std::time::Duration;

use serde_json::{Map, json};
use strait_failover::copy_turn::{RestingFlow, ReverseStop};
use strait_failover::operation::{Direction, Operation, OperationKind, OperationState, Side};
use strait_failover::report::Findings;
use strait_failover::role::Role;
use strait_failover::topic_set::TopicSet;
use strait_failover::way_back::{WayBack, is_moved_pattern};
use strait_replicator_core::copy::StateName;
use strait_replicator_core::shares::Shard;
use strait_replicator_core::state_record::{Key, Setting, Value};
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::state_topic::{Isolation, StateTopic};
use strait_replicator_flow::status::Subject;
use tokio::time::Instant;

use super::age_limits;
use super::aside;
use super::grants;
use super::outcome::{Done, NotDone, Tried, unchanged};
use super::progress::{Leg, remote_names};
use super::steps::Steps;
use super::{positions, preparation};
use crate::control::Edit;
use crate::failover::way_back::{Reverse, derive_for_role, narrowed};
use crate::wait::Wait;

/// How long one attempt waits for a flow to start, for each step of its scale.
const START_WAIT: Duration = Duration::from_secs(3);
const START_POLL_INTERVAL: Duration = Duration::from_millis(100);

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
        let is_failover = self.asked.kind == OperationKind::Failover;
        if is_failover {
            // A failover continues even if the rest of this step fails, so the hold comes first.
            let holds = self.asked.all_at_target() == TopicSet::ALL;
            self.change_role(&flow, |role| {
                (role.is_held, role.has_unsent, role.unsent_records) = (role.is_held || holds, true, None);
                role.blocked_by.clear();
            })
            .await?;
        }
        let moved = self.asked.all_at_target();
        let found = if moved != TopicSet::ALL {
            if !self.copies_all_but(&flow, &moved) {
                self.halt(&flow).await?;
                self.release(&flow, &moved).await?;
            }
            format!("{} excludes the topics that have moved", self.id)
        } else {
            let (control, opposite) = (&self.context.control, flow.reversed());
            if is_failover && (control.is_derived(&self.id) || control.role(&opposite.id()).split().is_some())
            {
                // The opposite flow may still copy single topics, or the lost cluster may never have passed on that it holds that flow.
                control
                    .change_role(&flow.target, &opposite, |role| role.is_held = true)
                    .await
                    .map_err(NotDone::not_yet)?;
            }
            self.halt(&flow).await?;
            self.exclude(&flow, &TopicSet::NONE).await?;
            format!("{} is paused", self.id)
        };
        Ok(Done { found, has_changed: self.asked.flow_ran })
    }

    /// In a two-way pair, the opposite flow would write to the lost cluster before anybody has looked for its damage, and the refill would
    /// bring those records again. `copy_back` ends this hold when the cluster returns.
    pub(super) async fn hold_copy_to_lost_cluster(&self) -> Result<(), NotDone> {
        let (asked, flow) = (&self.asked, self.configured_flow()?);
        if !asked.is_emergency() || !self.was_two_way()? {
            return Ok(());
        }
        let copied = self.copied_by(&flow).await?;
        if copied.is_empty()
            || self.context.reverse_of(&flow, &copied).map_err(NotDone::lasting)?.way_back != WayBack::Inverse
        {
            return Ok(());
        }
        self.context
            .control
            .change_role(&flow.target, &flow.reversed(), |role| role.is_held = true)
            .await
            .map_err(NotDone::not_yet)
    }

    /// Takes back what a user has changed in the selection of a derived flow. Its operations move all topics, so they must see them all.
    pub(super) async fn restore_selection(&self) -> Result<(), NotDone> {
        let flow = self.configured_flow()?;
        let changed =
            ["topics", "topics_exclude"].into_iter().filter(|key| self.change_of(&flow, key).is_some());
        let unset = Map::from_iter(changed.map(|key| (key.to_owned(), json!(null))));
        if unset.is_empty() || self.context.control.role(&self.id).derived.is_none() {
            return Ok(());
        }
        self.edit(&self.id, Edit::Change(unset)).await
    }

    /// Lets the flow copy the operation's topics. `prepare` runs first, while nobody writes for the flow.
    pub(super) async fn start_forward(
        &self,
        prepare: impl AsyncFnOnce() -> Result<(), NotDone>,
    ) -> Result<(), NotDone> {
        let flow = self.configured_flow()?;
        if !self.copies_all_but(&flow, &self.asked.others_at_target()) || flow.paused {
            self.halt(&flow).await?;
            prepare().await?;
            self.end_pause(&flow).await?;
            self.release(&flow, &self.asked.others_at_target()).await?;
        }
        Ok(())
    }

    pub(super) async fn run_flow(&self, operation: &Operation, findings: &mut Findings) -> Tried {
        let flow = self.configured_flow()?;
        if operation.state == OperationState::Aborting {
            self.release(&flow, &operation.others_at_target()).await?;
        } else {
            let prepare = async || {
                let has_unsent = self.context.control.role(&self.id).has_unsent;
                let mut resting = RestingFlow { exists: true, has_unsent, ..RestingFlow::default() };
                resting.is_inverse = self.reverse_for(&self.flow()?).await?.way_back == WayBack::Inverse;
                preparation::prepare(self, (Direction::Forward, &operation.moving()), resting, findings)
                    .await?;
                age_limits::lift(self, Side::Target, findings).await
            };
            self.start_forward(prepare).await?;
            if self.asked.is_partial() {
                // The stored permissions cover only the topics that the flow has copied until now.
                let (source, target) = (self.cluster(Side::Source).await?, self.cluster(Side::Target).await?);
                grants::store_for_failover(
                    &self.context,
                    &Leg::new(&self.context, self.configured_flow()?, source, target)?,
                )
                .await?;
            }
            match self.await_copying(&self.id, Side::Target).await {
                // With equal offsets, a recreated topic waits for the recopy that the report asks for.
                Err(stopped)
                    if self.has_stopped_partition(&self.id) && !self.recreated_topics().await?.is_empty() =>
                {
                    findings.note_gap(stopped.reason)
                }
                copying => copying?,
            }
        }
        aside::note_others(self, &flow, operation.others_at_target() != TopicSet::NONE).await?;
        Ok(Done { found: format!("{} copies", self.id), has_changed: !operation.flow_ran })
    }

    /// Stops copying the operation's topics from the target.
    pub(super) async fn pause_reverse(&self, operation: &Operation) -> Tried {
        let id = self.configured_flow()?.reversed().id();
        let Some(reverse) = self.context.applied_flow(&id) else {
            return unchanged("there is no reverse flow");
        };
        let is_two_way = self.context.flow_of_file(&id).is_some_and(|flow| !flow.paused)
            && !self.context.control.has_derived_flow(&reverse);
        match ReverseStop::of(operation, is_two_way) {
            stop @ (ReverseStop::Hold | ReverseStop::HoldAndRepair) => {
                self.halt(&reverse).await?;
                if stop == ReverseStop::HoldAndRepair {
                    self.finish_repair_of(&id, &TopicSet::ALL).await?;
                }
                Ok(Done { found: format!("{id} is paused"), has_changed: operation.reverse_ran })
            }
            stop @ (ReverseStop::KeepOthers | ReverseStop::Narrow) => {
                if stop == ReverseStop::Narrow {
                    let others = narrowed(self.configured_flow()?, &operation.others_at_target());
                    self.start_reverse(&others, None).await?;
                }
                unchanged(format!("{id} keeps copying the other topics that have moved"))
            }
            ReverseStop::KeepAsConfigured => {
                unchanged(format!("the reverse flow {id} keeps running as configured"))
            }
        }
    }

    pub(super) async fn run_reverse(&self, operation: &Operation, findings: &mut Findings) -> Tried {
        let flow = narrowed(self.configured_flow()?, &self.selected(operation.all_at_target())?);
        let id = flow.reversed().id();
        if operation.state == OperationState::Aborting {
            if let Some(reverse) = self.context.applied_flow(&id) {
                self.release(&reverse, &TopicSet::NONE).await?;
            }
        } else {
            self.start_reverse(&flow, Some(findings)).await?;
            match self.await_copying(&id, Side::Source).await {
                // An abort would stop the copy of all other partitions too, and another attempt would undo a user's exclusion of the topic.
                // A failback cannot continue, because it needs the records of every partition.
                Err(stopped)
                    if operation.kind != OperationKind::Failback && self.has_stopped_partition(&id) =>
                {
                    findings.note_gap(stopped.reason)
                }
                copying => copying?,
            }
            if self.splits_way_back() {
                self.narrow_way_back().await?;
            }
        }
        Ok(Done { found: format!("{id} copies"), has_changed: !operation.reverse_ran })
    }

    /// The topics that the reverse flow must leave out. A derived one does not select them in the first place.
    fn staying_topics(&self) -> Result<TopicSet, NotDone> {
        if !self.splits_way_back() {
            return Ok(TopicSet::NONE);
        }
        let moved = self.context.control.role(&self.configured_flow()?.reversed().id()).split();
        Ok(moved.unwrap_or(TopicSet::ALL).without(&self.moving_at_target()?))
    }

    /// Derives the way back again, without the topics that have failed over along it. The pair is then as if they had returned in a
    /// planned move.
    async fn narrow_way_back(&self) -> Result<(), NotDone> {
        let way_back = self.configured_flow()?;
        let flow = self
            .context
            .applied_flow(&way_back.reversed().id())
            .ok_or_else(|| NotDone::lasting(format!("there is no flow {}", way_back.reversed().id())))?;
        let leg = Leg::new(
            &self.context,
            flow,
            self.cluster(Side::Target).await?,
            self.cluster(Side::Source).await?,
        )?;
        // The stored permissions do not cover these topics yet.
        grants::store_for_failover(&self.context, &leg).await?;
        let staying = narrowed(leg.flow, &self.staying_topics()?);
        let names = remote_names(&staying, &leg.source).await?;
        let derived = derive_for_role(&staying, &names).map_err(NotDone::lasting)?;
        if self.pending_repair()?.is_some() {
            self.halt(&way_back).await?;
            self.finish_repair().await?;
        }
        self.change_role(&way_back, |role| {
            (role.is_held, role.derived) = (false, Some(derived));
            role.set_split(&TopicSet::NONE);
        })
        .await
    }

    /// Creates or updates the reverse flow for the topics of `flow`, and resumes it. With `findings` it also gives the
    /// operation's topics their first positions.
    async fn start_reverse(&self, flow: &Flow, mut findings: Option<&mut Findings>) -> Result<(), NotDone> {
        let reverse = self.reverse_for(flow).await?;
        let Reverse { existing, way_back, .. } = &reverse;
        let id = reverse.flow.id();
        if let WayBack::Unfit { reason } = way_back {
            return Err(NotDone::lasting(format!(
                "the reverse flow {id} would not replicate records back to the source: {reason}"
            )));
        }
        let (control, staying) = (&self.context.control, self.staying_topics()?);
        let derived = match reverse.is_derived {
            true => Some(derive_for_role(flow, &self.copied_by(flow).await?).map_err(NotDone::lasting)?),
            false => None,
        };
        let role = control.role(&id);
        let changed = control.flow(&id).map(|desired| desired.changed).unwrap_or_default();
        let corrections = reverse.corrections(|key| changed.contains_key(key));
        let repair = self.pending_repair()?;
        let resting = RestingFlow {
            exists: existing.is_some(),
            has_unsent: role.has_unsent,
            is_inverse: *way_back == WayBack::Inverse,
            shares_repair: self.asked.is_partial() && !self.splits_way_back(),
            is_target_damaged: repair.is_some(),
            must_refill: repair.is_some_and(|repair| !repair.is_refill_begun),
        };
        if let Some(existing) = existing {
            let is_current = role.derived == derived
                && corrections.is_empty()
                && !resting.must_refill
                && !(findings.is_some()
                    && resting.is_inverse
                    && !self.reverse_prepared.initialized()
                    && positions::are_missing_in_reverse(self).await?);
            if is_current && !existing.paused && self.copies_all_but(existing, &staying) {
                return Ok(());
            }
            self.halt(existing).await?;
        }
        if let Some(findings) = findings.as_deref_mut() {
            preparation::prepare(self, (Direction::Back, &staying.clone().complement()), resting, findings)
                .await?;
            self.reverse_prepared.get_or_init(async || {}).await;
        }
        if !corrections.is_empty() {
            self.edit(&id, Edit::Change(corrections)).await?;
        }
        if derived.is_some() {
            self.change_role(&reverse.flow, |role| (role.is_held, role.derived) = (true, derived)).await?;
            control.undelete(&reverse.flow).await.map_err(NotDone::not_yet)?;
        }
        if let Some(findings) = findings {
            age_limits::lift(self, Side::Source, findings).await?;
            // The topics that a way back leaves at its source may have records that nobody has counted.
            let may_have_uncounted = self.splits_way_back() && self.asked.all_at_target() != TopicSet::ALL;
            aside::note_others(self, &reverse.flow, may_have_uncounted).await?;
        }
        self.end_pause(&reverse.flow).await?;

        self.release(&reverse.flow, &staying).await
    }

    pub(super) async fn change_role(
        &self,
        flow: &Flow,
        change: impl FnOnce(&mut Role),
    ) -> Result<(), NotDone> {
        self.context.control.change_role(&flow.target, flow, change).await.map_err(NotDone::not_yet)
    }

    /// Whether moves let the flow copy exactly the topics that have not moved.
    fn copies_all_but(&self, flow: &Flow, moved: &TopicSet) -> bool {
        let excluded = flow.topics_exclude.iter().filter(|pattern| is_moved_pattern(pattern));
        !self.context.control.role(&flow.id()).is_held && excluded.eq(&moved.exclusions())
    }

    /// Takes a hold back. The pause of a user stays.
    async fn release(&self, flow: &Flow, moved: &TopicSet) -> Result<(), NotDone> {
        self.exclude(flow, moved).await?;
        self.change_role(flow, |role| role.is_held = false).await
    }

    /// Makes a held flow leave out exactly these topics.
    async fn exclude(&self, flow: &Flow, moved: &TopicSet) -> Result<(), NotDone> {
        self.change_role(flow, |role| role.set_split(moved)).await
    }

    /// The active cluster needs a copy, so a move also resumes a flow that a user or the configuration file has paused.
    async fn end_pause(&self, flow: &Flow) -> Result<(), NotDone> {
        self.context.set_paused(&flow.id(), false, self.author()).await.map_err(NotDone::not_yet)
    }

    fn change_of(&self, flow: &Flow, key: &str) -> Option<Setting> {
        self.context.control.flow(&flow.id())?.changed.remove(key)
    }

    /// Holds a flow and waits until nobody writes for it. An owner that no longer renews its lease is locked out.
    pub(super) async fn halt(&self, flow: &Flow) -> Result<(), NotDone> {
        let id = flow.id();
        let target = self.cluster(if id == self.id { Side::Target } else { Side::Source }).await?;
        self.change_role(flow, |role| role.is_held = true).await?;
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

    /// Whether the target has nothing of these topics but the leftovers of deleted ones.
    async fn are_deleted(&self, topics: &TopicSet) -> Result<bool, NotDone> {
        let flow = narrowed(self.configured_flow()?, topics);
        let leftovers = self.context.leftovers(&flow.reversed())?;
        Ok(self.copied_by(&flow).await?.values().all(|remote| leftovers.contains(remote)))
    }

    /// Whether a flow runs, and is not shown as copying only because a partition waits for a person.
    fn has_stopped_partition(&self, id: &str) -> bool {
        let has_diverged = || {
            self.context.status.flow(id).is_some_and(|status| {
                status.partitions.iter().any(|partition| partition.state == StateName::Diverged)
            })
        };
        self.context.status.summary(id).is_some_and(|status| {
            status.state.has_stopped()
                && (status.errors.iter().any(|error| error.subject == Subject::Partition) || has_diverged())
        })
    }

    /// Waits until a flow copies. A flow without topics and a worker whose own shards are empty stay `waiting`, and a daemon can
    /// stay `fenced`, so there the owners of the shards count.
    async fn await_copying(&self, id: &str, writes_to: Side) -> Result<(), NotDone> {
        // Another attempt at the step would list all topics again, and so slow down the start of a large flow.
        let has_started =
            || !matches!(self.context.status.states().get(id), Some(StateName::Waiting | StateName::Paused));
        Wait::every(START_POLL_INTERVAL).at_most(self.scale().extra(START_WAIT)).until(has_started).await;
        let status = self
            .context
            .status
            .summary(id)
            .ok_or_else(|| NotDone::not_yet(format!("{id} has not started")))?;
        if COPYING.contains(&status.state) {
            return Ok(());
        }
        let is_shared = !self.context.control.configuration().worker_group.is_empty();
        let is_waiting = status.state == StateName::Waiting && status.errors.is_empty();
        // All topics that have moved may have been deleted since.
        let topics = if writes_to == Side::Source { self.asked.all_at_target() } else { TopicSet::ALL };
        if status.state == StateName::Fenced || is_waiting && (is_shared || self.are_deleted(&topics).await?)
        {
            let (target, known) = (self.cluster(writes_to).await?, self.state(&status.target));
            let state = known.read(&target, &status.target, Isolation::OutsideTransactions).await?;
            let mut shards = state.all_lease_renewals().filter(|(shard, _)| is_shard_of(shard, id));
            if shards.any(|(shard, _)| state.owner(shard).is_some_and(|owner| !owner.instance.is_empty())) {
                return Ok(());
            }
        }
        if status.state == StateName::Paused && status.last_error.is_none() {
            return Err(NotDone::not_yet(format!("{id} is starting")));
        }
        let error = status.last_error.map_or_else(String::new, |error| format!(": {error}"));
        let advice = match status.state {
            StateName::Truncated => {
                format!("; to continue, run the `strait repair accept` that `strait status {id}` names")
            }
            _ => String::new(),
        };
        Err(NotDone::not_yet(format!("{id} is {}{error}{advice}", status.state)))
    }
}

fn is_shard_of(shard: &str, flow: &str) -> bool {
    shard.parse::<Shard>().is_ok_and(|shard| shard.flow == flow)
}

//! Stops a direction of copying, and starts it. Both are changes of the placement. If only some topics move, the flows keep running for
//! the others.

use std::time::Duration;

use serde_json::{Map, json};
use strait_client::Cluster;
use strait_failover::operation::{Direction, OperationKind, Side};
use strait_failover::report::Findings;
use strait_failover::topic_set::TopicSet;
use strait_failover::way_back::WayBack;
use strait_replicator_core::copy::StateName;
use strait_replicator_core::shares::Shard;
use strait_replicator_core::state_record::{Key, Value};
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::state_topic::{Isolation, StateTopic};
use strait_replicator_flow::status::Subject;
use tokio::time::Instant;

use super::outcome::{Done, NotDone, Tried, unchanged};
use super::progress::Leg;
use super::resumption::pass_copies;
use super::starting::Starting;
use super::steps::Steps;
use super::{aside, deleted_topics, grants, positions, producer_configs};
use crate::control::Edit;
use crate::control::way_back::names_to_keep;
use crate::failover::way_back::{corrections, narrowed, with_moved_topics};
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
    /// The flow of a direction, as it is applied now, and whether it ran when the operation began.
    fn applied(&self, direction: Direction) -> Result<Option<(Flow, bool)>, NotDone> {
        let flow = self.configured_flow()?;
        Ok(match direction {
            Direction::Forward => Some((flow, self.asked.flow_ran)),
            Direction::Back => {
                self.context.applied_flow(&flow.reversed().id()).map(|flow| (flow, self.asked.reverse_ran))
            }
        })
    }

    /// Makes sure that nothing of the operation's topics is copied from its destination.
    pub(super) async fn stop_copy_back(&self, direction: Direction) -> Tried {
        let Some((flow, ran)) = self.applied(direction)? else {
            return unchanged("there is no reverse flow");
        };
        let (id, wanted) = (flow.id(), self.context.control.wanted(&flow.id()));
        if !wanted.is_held && wanted.split().is_some() {
            return unchanged(format!("{id} keeps copying the topics that work at {}", flow.source));
        }
        self.halt(&flow).await?;
        if self.asked.kind == OperationKind::Promote && self.asked.is_partial() {
            // It will begin with single topics, and a repair that stayed for the others would hide the next damage.
            self.finish_repair_of(&id, &TopicSet::ALL).await?;
        }
        Ok(Done { found: format!("{id} is paused"), has_changed: ran })
    }

    /// Waits until nothing of the operation's topics is copied from its origin any more.
    pub(super) async fn stop_copy(&self, direction: Direction) -> Tried {
        let Some((flow, ran)) = self.applied(direction)? else {
            return unchanged("there is no reverse flow");
        };
        let (id, wanted, is_failover) =
            (flow.id(), self.context.control.wanted(&flow.id()), self.asked.kind == OperationKind::Failover);
        if !is_failover && !wanted.is_held && wanted.left_out.is_empty() {
            return unchanged(format!("the reverse flow {id} keeps running as configured"));
        }
        self.halt(&flow).await?;
        if !is_failover {
            self.change_placement(|placement| placement.halt(&flow.source, false)).await?;
        }
        let found = if self.asked.is_partial() { "excludes the topics that have moved" } else { "is paused" };
        Ok(Done { found: format!("{id} {found}"), has_changed: ran })
    }

    /// Takes back what a user has changed in the selection of a derived flow. Its operations move all topics, so they must see them all.
    pub(super) async fn restore_selection(&self) -> Result<(), NotDone> {
        let changed = self.context.control.flow(&self.id).map(|desired| desired.changed).unwrap_or_default();
        let keys = ["topics", "topics_exclude"].into_iter().filter(|key| changed.contains_key(*key));
        let unset = Map::from_iter(keys.map(|key| (key.to_owned(), json!(null))));
        if unset.is_empty() || !self.context.control.is_derived(&self.id) {
            return Ok(());
        }
        self.edit(&self.id, Edit::Change(unset)).await
    }

    /// Lets the flow of a direction copy all topics that work at its source, and waits until it does.
    pub(super) async fn feed(&self, direction: Direction, findings: &mut Findings) -> Tried {
        if (direction, self.asked.kind) == (Direction::Back, OperationKind::Failback) {
            self.check_no_topic_is_recreated(&self.leg(direction).await?)?;
        }
        Box::pin(self.hand_over_synced_groups(direction, findings)).await;
        let (flow, ran) =
            (self.start(direction, findings).await?, self.applied(direction)?.is_some_and(|(_, ran)| ran));
        let (id, control) = (flow.id(), &self.context.control);
        let standby = if direction == Direction::Forward { Side::Target } else { Side::Source };
        if self.asked.is_partial() && !control.is_derived(&id) {
            // The stored permissions cover only the topics that the flow has copied until now.
            let (source, target) = (self.cluster(standby.other()).await?, self.cluster(standby).await?);
            let running = self.applied(direction)?.map_or(flow, |(flow, _)| flow);
            grants::store_for_failover(&self.context, &Leg::new(&self.context, running, source, target)?)
                .await?;
        }
        if let Err(stopped) = self.await_copying(&id, standby).await {
            let may_continue = match direction {
                // With equal offsets, a recreated topic waits for the recopy that the report asks for.
                Direction::Forward => !self.recreated_topics().await?.is_empty(),
                // An abort would stop the copy of all other partitions too, but a failback needs the records of every partition.
                Direction::Back => self.asked.kind != OperationKind::Failback,
            };
            if !may_continue || !self.has_stopped_partition(&id) {
                return Err(stopped);
            }
            findings.note_gap(stopped.reason);
        }
        if self.splits_way_back() && self.pending_repair()?.is_some() {
            // The pair is then as if these topics had returned in a planned move.
            let way_back = self.configured_flow()?;
            self.halt(&way_back).await?;
            self.finish_repair().await?;
            self.change_placement(|placement| placement.halt(&way_back.source, false)).await?;
        }
        Ok(Done { found: format!("{id} copies"), has_changed: !ran })
    }

    /// Prepares the flow of a direction and lets it run, unless it is running as it should. Returns that flow.
    async fn start(&self, direction: Direction, findings: &mut Findings) -> Result<Flow, NotDone> {
        let (control, whole) = (&self.context.control, with_moved_topics(self.configured_flow()?));
        let copied = self.copied_by(&whole).await?;
        let reverse = self.context.reverse_of(&whole, &copied).map_err(NotDone::lasting)?;
        let is_inverse = reverse.way_back == WayBack::Inverse;
        let (flow, standby) = match (direction, &reverse.way_back) {
            (Direction::Forward, _) => (whole.clone(), Side::Target),
            (Direction::Back, WayBack::Unfit { reason }) => {
                let id = reverse.flow.id();
                return Err(NotDone::lasting(format!(
                    "the reverse flow {id} would not replicate records back to the source: {reason}"
                )));
            }
            (Direction::Back, _) => (reverse.flow.clone(), Side::Source),
        };
        let (id, is_back) = (flow.id(), direction == Direction::Back);
        let names = (is_back && reverse.is_derived)
            .then(|| names_to_keep(&whole, &copied))
            .transpose()
            .map_err(NotDone::lasting)?;
        let derived = control.flow(&id).filter(|_| names.is_some());
        let corrections = derived
            .map(|desired| corrections(&desired.flow, desired.changed.into_keys()))
            .unwrap_or_default();
        if let Some((existing, _)) = self.applied(direction)? {
            let placement = self.placement()?;
            let is_current = !existing.paused
                && !placement.lacks_copy_at(&flow.target)
                && names.as_ref().is_none_or(|names| placement.way_back_names() == Some(names))
                && corrections.is_empty()
                && !(is_back && self.pending_repair()?.is_some_and(|repair| !repair.is_refill_begun))
                && !(is_back
                    && is_inverse
                    && !self.reverse_prepared.initialized()
                    && positions::are_missing_in_reverse(self).await?);
            if is_current {
                return self.change_placement(|placement| placement.feed(&flow.target)).await.map(|()| flow);
            }
            self.halt(&existing).await?;
        }
        prepare(self, &Starting::gather(self, direction, is_inverse).await?, findings).await?;
        self.reverse_prepared.get_or_init(async || {}).await;
        if let Some(names) = names {
            self.change_placement(|placement| {
                placement.derive_way_back(names);
                placement.halt(&flow.source, true);
            })
            .await?;
            control.undelete(&flow).await.map_err(NotDone::not_yet)?;
        }
        if !corrections.is_empty() {
            self.edit(&id, Edit::Change(corrections)).await?;
        }
        producer_configs::lift(self, standby, findings).await?;
        // The active cluster needs a copy, so a move also resumes a flow that a user or the configuration file has paused.
        self.context.set_paused(&id, false, self.author()).await.map_err(NotDone::not_yet)?;
        let records = aside::stored(&self.context, &flow)?.unwrap_or_default().records();
        // The topics that stay at the flow's target may have left records that nobody has counted.
        let may_have_uncounted = !control.is_derived(&id) && !control.wanted(&id).at_target.is_empty();
        self.change_placement(|placement| {
            let site = placement.site(&flow.source);
            let counted = site.unsent_records.and(Some(records).filter(|records| *records > 0));
            placement.note_unsent(
                &flow.source,
                site.has_unsent && (may_have_uncounted || records > 0),
                counted,
            );
            placement.feed(&flow.target);
        })
        .await?;
        control.spread_placement(&flow.target, &flow).await.map_err(NotDone::not_yet)?;
        Ok(flow)
    }

    /// Holds a flow and waits until nobody writes for it. An owner that no longer renews its lease is locked out.
    pub(super) async fn halt(&self, flow: &Flow) -> Result<(), NotDone> {
        let id = flow.id();
        let target = self.cluster(if id == self.id { Side::Target } else { Side::Source }).await?;
        self.change_placement(|placement| placement.halt(&flow.source, true)).await?;
        // Nobody copies without reading the flow's target, so a placement that is stored there binds every daemon.
        self.context.control.spread_placement(&flow.target, flow).await.map_err(NotDone::not_yet)?;
        self.check_released(flow, &target).await
    }

    /// Fails while a daemon holds a lease on a flow that is to stop.
    pub(super) async fn check_released(&self, flow: &Flow, target: &Cluster) -> Result<(), NotDone> {
        let failed = |error| NotDone::at_cluster(&flow.target, &error);
        let (id, known, looked_at) = (flow.id(), self.state(&flow.target), Instant::now());
        let state = known.read(target, &flow.target, Isolation::OutsideTransactions).await?;
        self.liveness.look(&state, looked_at);
        for (shard, _) in state.all_lease_renewals().filter(|(shard, _)| is_shard_of(shard, &id)) {
            let Some(owner) = state.owner(shard).filter(|owner| !owner.instance.is_empty()) else { continue };
            if !self.liveness.is_abandoned(shard, &owner) {
                return Err(NotDone::not_yet(format!(
                    "Strait is stopping {shard}, and its daemon {} has not yet confirmed that it no longer writes to {}",
                    owner.instance, flow.target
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

/// Gives the flow that starts its positions. Nobody may write for it meanwhile. Its ledger is complete before a position passes anything.
async fn prepare(steps: &Steps, starting: &Starting, findings: &mut Findings) -> Result<(), NotDone> {
    let (control, id) = (&steps.context.control, starting.leg.flow.id());
    let (exists, must_refill) = (steps.context.applied_flow(&id).is_some(), starting.refill().is_some());
    if exists && !must_refill {
        steps.finish_repair_of(&id, &control.wanted(&id).at_target.complement()).await?;
    }
    // The topics of a damaged cluster only look deleted.
    if exists && starting.repair.is_none() {
        deleted_topics::forget_positions(&starting.leg).await?;
    }
    positions::set(steps, starting, findings).await?;
    if starting.has_unsent {
        aside::leave_out(steps, starting, findings).await?;
    }
    if exists {
        pass_copies(steps, starting).await?;
    }
    if starting.has_unsent && !must_refill && starting.is_inverse {
        positions::pass_expired_jump(steps, starting).await?;
    }
    Ok(())
}

fn is_shard_of(shard: &str, flow: &str) -> bool {
    shard.parse::<Shard>().is_ok_and(|shard| shard.flow == flow)
}

//! What each action does. It may have been done before, in whole or in part, by a daemon that died.

use std::time::Duration;

use strait_failover::operation::{Direction, OperationKind, Side};
use strait_failover::reconcile::Action;
use strait_failover::report::Findings;
use strait_replicator_flow::configuration::Flow;
use tokio::time::{Instant, timeout};

use super::aside::{self, Topics};
use super::deleted_topics;
use super::gateways::GatewaySteps;
use super::grants::Needs;
use super::outcome::{Done, NotDone, Tried, unchanged};
use super::producer_configs;
use super::schemas::with_schemas;
use super::steps::Steps;
use super::strays::{self, Moment};
use super::third_cluster::Surroundings;
use super::writes::{Closing, Opening};
use super::{FailoverOperations, acl_changes, producer_ids, unsent, writes};

/// How long a failover waits for something that it can do without.
const SHORT_LIMIT: Duration = Duration::from_secs(1);
/// The same for a check without which the failover is incomplete.
const CHECK_LIMIT: Duration = Duration::from_secs(5);
/// How long a move waits at its end for the first check of the flow that it has started.
const VERDICT_LIMIT: Duration = Duration::from_secs(2);
/// How long a planned move prepares before it closes a side. Every attempt of a step has at least this much time to spare.
const PREPARATION_LIMIT: Duration = Duration::from_secs(8);

impl Steps {
    /// `began` is the time of the first attempt.
    pub(super) async fn perform(
        &self,
        action: Action,
        began: Instant,
        with: &FailoverOperations,
        findings: &mut Findings,
    ) -> Tried {
        let (left, gateway) =
            (self.asked.kind.leaves(), || GatewaySteps::new(self, self.asked.kind.leaves()));
        let (direction, is_failover) = (left.outgoing(), self.asked.kind == OperationKind::Failover);
        match action {
            Action::Check => self.check(with, findings).await,
            Action::StopCopyBack => self.stop_copy_back(direction.opposite()).await,
            Action::CloseStandby => self.close(left.other(), findings).await,
            Action::Examine => {
                Box::pin(GatewaySteps::new(self, left.other())?.clear_old_cluster()).await?;
                if self.asked.kind == OperationKind::Reverse || !self.asked.reverse_ran {
                    Box::pin(self.check_reverse_keeps_retention(findings)).await?;
                }
                let stray_at_ms = with.verifications.audits.left_sides.stray_write_at_ms(&self.placement()?);
                Box::pin(unsent::count(self, stray_at_ms.is_some(), findings)).await
            }
            Action::FeedStandby => Box::pin(self.feed(direction, findings)).await,
            Action::Replay => {
                let replayed = Box::pin(aside::replay(self, Topics::Plain, findings)).await?;
                unchanged(replayed.as_deref().unwrap_or("no records are produced again in this step"))
            }
            Action::CatchUp => self.catch_up(direction).await,
            Action::CopyCanary => self.copy_canary(left, findings).await,
            Action::PrepareGateways => Box::pin(gateway()?.prepare()).await,
            Action::PrepareClosing => Box::pin(self.prepare_closing(direction, findings)).await,
            Action::PrepareSides => Box::pin(self.prepare_sides(findings)).await,
            Action::SeatClients => Box::pin(gateway()?.seat_clients()).await,
            Action::HoldGateways if is_failover => Box::pin(gateway()?.hold_for_failover()).await,
            Action::HoldGateways => Box::pin(gateway()?.hold(began, findings)).await,
            Action::CommitGroups => self.commit_known_groups(findings).await,
            Action::Close => self.close(left, findings).await,
            Action::AwaitQuiet => self.await_quiet(direction, began).await,
            Action::Drain => {
                // The records of compacted topics can be produced only now, and each attempt would read them again.
                let replay = Box::pin(aside::replay(self, Topics::Compacted, findings));
                let replayed = self.compacted_replay.get_or_try_init(move || replay).await?.clone();
                let drained = self.drain_for_clients(direction, findings).await?;
                Ok(replayed
                    .into_iter()
                    .fold(drained, |drained, found| Done { found, has_changed: false }.and(drained)))
            }
            Action::CarryClients => Box::pin(gateway()?.carry_clients(findings)).await,
            Action::Open => self.open(left.other(), with, findings).await,
            Action::SwitchGateways => Box::pin(gateway()?.switch()).await,
            Action::OpenRegistry => Box::pin(self.open_registry(findings)).await,
            Action::FinishClosing => Box::pin(self.finish_closing(findings)).await,
            Action::MoveGroups if findings.is_closed_to_consumers => unchanged(
                "the final offsets of the groups were committed before the cluster was opened for writes",
            ),
            Action::MoveGroups => self.sync_groups(direction, findings).await,
            Action::WriteCanary => self.write_canary(left.other(), findings).await,
            Action::AwaitClients => self.await_clients(left.other(), findings).await,
            Action::AwaitGroups => self.await_groups(left).await,
            Action::SendClientsAway => self.send_clients_away(left).await,
            Action::Compare => {
                let resting = self.flow_of(direction).await?.reversed().id();
                findings.note_gaps(strays::unaccepted(&with.verifications.audits.losses, &resting));
                self.compare(direction, findings).await
            }
            Action::StopCopy => self.stop_copy(direction).await,
            Action::Feed => Box::pin(self.feed(direction.opposite(), findings)).await,
            Action::Conclude if is_failover => {
                Box::pin(self.note_lockouts(findings)).await;
                drop(
                    timeout(self.scale().apply(SHORT_LIMIT), Box::pin(self.note_log_starts(Side::Target)))
                        .await,
                );
                unchanged("")
            }
            Action::Conclude => {
                Box::pin(self.note_lockouts(findings)).await;
                // This also makes the audit note what the new standby holds.
                let flow = self.configured_flow()?;
                let id =
                    if self.asked.kind == OperationKind::Failback { flow.id() } else { flow.reversed().id() };
                if self.context.applied_flow(&id).is_some_and(|flow| !flow.paused) {
                    drop(timeout(VERDICT_LIMIT, Box::pin(with.readiness.show_if_ready(&id))).await);
                }
                unchanged("")
            }
            // A hook may have stopped the producers, even if closing their side has changed nothing.
            Action::Reopen if self.placement()?.site(&self.alias(left)?).must_open.is_none() => unchanged(""),
            Action::Reopen if self.asked.holds_clients() => self.open_cluster(left, findings).await,
            Action::Reopen => self.let_in(left, findings).await?,
            Action::ReleaseGateways => Box::pin(gateway()?.release()).await,
        }
    }

    async fn prepare_closing(&self, direction: Direction, findings: &mut Findings) -> Tried {
        Box::pin(self.await_configs(direction, findings)).await;
        Box::pin(self.check_retention(findings)).await?;
        Box::pin(producer_configs::store_due(&self.context, &self.leg(direction).await?)).await?;
        Box::pin(self.prepare_deletions(direction, findings)).await?;
        // Closing repeats whatever fails here, and reports the error.
        let prepared = async {
            tokio::join!(
                Box::pin(self.prepare_move(findings)),
                Box::pin(self.read_states(direction)),
                Box::pin(strays::find(self, direction, Moment::BeforeClosing))
            )
        };
        drop(timeout(self.scale().apply(PREPARATION_LIMIT), prepared).await);
        unchanged("")
    }

    /// Does ahead of time what would otherwise keep the producers waiting.
    async fn prepare_move(&self, findings: &mut Findings) -> Result<(), NotDone> {
        let left = self.asked.kind.leaves();
        self.restore_selection().await?;
        let needs = self.read_permissions(left, findings).await?;
        producer_ids::use_up(&self.cluster(left.other()).await?, &needs.producer_id_blocks)
            .await
            .map_err(NotDone::not_yet)
    }

    /// Reads the positions and offset maps that the next steps need, so that those read only what is new while writes are closed.
    async fn read_states(&self, direction: Direction) -> Result<(), NotDone> {
        drop(self.leg(direction).await?.target_state().await?);
        for direction in [direction, direction.opposite()] {
            if let Some(map) = self.offset_map(direction).await?.stored() {
                map.catch_up().await.map_err(NotDone::not_yet)?;
            }
        }
        Ok(())
    }

    /// Reads and stores the ACLs of the side that clients leave, before closing that side changes them. Each part is done only once.
    pub(super) async fn read_permissions(
        &self,
        side: Side,
        findings: &mut Findings,
    ) -> Result<Needs, NotDone> {
        let flow = self.configured_flow()?;
        let outgoing =
            if side == Side::Source { Some(flow) } else { self.context.applied_flow(&flow.reversed().id()) };
        if let Some(flow) = outgoing {
            self.last_acl_sync
                .get_or_init(|| acl_changes::sync_once_more(&self.context, &flow, findings))
                .await;
        }
        acl_changes::note_departure(self, side, findings).await?;
        Ok(self.needs_at_destination().await?.1)
    }

    /// Notes the readiness of the direction in which clients move.
    async fn check(&self, with: &FailoverOperations, findings: &mut Findings) -> Tried {
        let flow = self.configured_flow()?;
        let id = if self.asked.kind.leaves() == Side::Source { flow.id() } else { flow.reversed().id() };
        // The worker that has accepted the operation may not have this worker's latest report.
        if !self.context.control.configuration().worker_group.is_empty()
            && let Some(judged) = with.flow_that_must_be_ready(&flow, &self.asked)
            && with.readiness.latest(&judged).is_some_and(|readiness| !readiness.is_ready)
        {
            let checked = Box::pin(with.check_readiness(&judged, self.asked.is_drill)).await;
            checked.map_err(|refusal| NotDone::lasting(refusal.to_string()))?;
        }
        findings.readiness = with.readiness.latest(&id);
        if self.asked.kind == OperationKind::Promote && self.asked.options.reverse {
            Box::pin(self.check_earlier_topics_need_no_refill()).await?;
        }
        if self.asked.kind == OperationKind::Failover {
            self.note_stopped_partitions(findings);
            findings.note_gaps(flow.obstacle_to_gateway().filter(|_| self.asked.has_gateways));
            self.remember_copied_ends()?;
            if !self.asked.flow_ran && self.context.control.wanted(&flow.reversed().id()).has_unsent {
                let Flow { source, target, .. } = &flow;
                findings.note(format!(
                    "Strait has not checked whether {target} lost records before clients left it; the next reverse compares it with {source}"
                ));
            }
        }
        for doubt in Surroundings::of(with, &flow, self.asked.kind).doubts() {
            findings.note(doubt);
        }
        unchanged(match &findings.readiness {
            Some(readiness) if readiness.is_ready => format!("{id} is ready"),
            Some(readiness) => {
                let failed: Vec<&str> = readiness.failures().map(|check| check.check.as_str()).collect();
                format!("{id} is not ready: {}", failed.join(", "))
            }
            None => format!("the readiness of {id} has not been evaluated"),
        })
    }

    /// Consumers that were sent away arrive as soon as the other side is open, so their offsets have to be there before.
    async fn drain_for_clients(&self, direction: Direction, findings: &mut Findings) -> Tried {
        let (drained, absent) = tokio::join!(self.drain(direction), Box::pin(self.absent(direction)));
        let drained = drained?;
        match Box::pin(strays::find(self, direction, Moment::Drained)).await? {
            Some(found) if !self.asked.options.force => return Err(NotDone::lasting(found)),
            found => findings.note_gaps(found),
        }
        deleted_topics::mark_leftovers(self, findings).await?;
        let drained = Box::pin(self.delete(absent?, drained, findings)).await?;
        if self.asked.holds_clients() {
            return Ok(drained);
        }
        let side = if direction == Direction::Forward { Side::Source } else { Side::Target };
        let drained =
            with_schemas(drained, self.copy_schemas(side, self.asked.options.force, findings).await)?;
        if !findings.is_closed_to_consumers {
            return Ok(drained);
        }
        Ok(drained.and(self.sync_groups(direction, findings).await?))
    }

    async fn open(&self, side: Side, with: &FailoverOperations, findings: &mut Findings) -> Tried {
        let (operation, mut jumped) = (&self.asked, None);
        if side == Side::Target {
            if operation.kind == OperationKind::Failover
                && self.flow()?.may_keep_offsets()
                && !self.switch_point()?.is_final_for(&operation.id)
            {
                self.mark_switch_point(true, findings).await?;
                jumped = Some(self.jump(&with.source_growth, findings).await?);
            }
            if operation.kind == OperationKind::Failover
                && operation.supersedes.is_none()
                && !self.switch_point()?.is_final_for(&operation.id)
                && let Err(error) = timeout(SHORT_LIMIT, deleted_topics::mark_leftovers(self, findings))
                    .await
                    .map_err(NotDone::not_yet)
                    .flatten()
            {
                findings.note(format!("the copy back may create deleted topics again: {error}"));
            }
            if !operation.holds_clients()
                && !self.switch_point().is_ok_and(|point| point.is_final_for(&operation.id))
            {
                self.mark_schema_leftovers(findings).await;
            }
            self.mark_switch_point(false, findings).await?;
        } else {
            // The other cluster keeps the placement first, and may be lost from now on.
            let flow = self.configured_flow()?;
            self.context.control.spread_placement(&flow.source, &flow).await.map_err(NotDone::not_yet)?;
            self.mark_opposite_switch_point().await?;
        }
        if operation.holds_clients() {
            return self.open_cluster(side, findings).await;
        }
        // A registry must not keep producers out, so its error comes last.
        let opened = self.let_in(side, findings).await?;
        let opened = opened.map(|opened| {
            jumped.into_iter().fold(opened, |opened, found| Done { found, has_changed: true }.and(opened))
        });
        if operation.kind == OperationKind::Failover {
            // Producers no longer wait, so a large flow may take its time.
            let scale = self.scale();
            let accounts = timeout(scale.apply(SHORT_LIMIT), self.accounts_without_source()).await;
            findings.partitions.extend(accounts.ok().and_then(Result::ok).unwrap_or_default());
            // The accounts of recreated partitions are there already, and take precedence.
            findings
                .partitions
                .sort_by(|one, other| (&one.topic, one.partition).cmp(&(&other.topic, other.partition)));
            findings
                .partitions
                .dedup_by(|one, other| (&one.topic, one.partition) == (&other.topic, other.partition));
            let checked = timeout(scale.apply(CHECK_LIMIT), self.note_unfinished_refill(findings)).await;
            if let Err(error) = checked.map_err(NotDone::not_yet).flatten() {
                findings.note_gap(format!(
                    "Strait could not check whether the target was still being refilled: {error}"
                ));
            }
        }
        opened
    }

    /// Lets applications write at a side. The inner error is that of its Schema Registry, which does not keep them out.
    pub(super) async fn let_in(&self, side: Side, findings: &mut Findings) -> Result<Tried, NotDone> {
        let schemas = self.open_schemas(side, &self.asked, findings).await;
        Ok(with_schemas(self.open_cluster(side, findings).await?, schemas))
    }

    async fn open_cluster(&self, side: Side, findings: &mut Findings) -> Tried {
        let why = if side == self.asked.kind.leaves() { Opening::AfterAbort } else { Opening::ForArrival };
        // The first record of a producer is to meet these configs, but a failure must not keep the producers out.
        let configured = producer_configs::restore(self, side, findings).await;
        let opened = writes::open(self, side, why, findings).await?;
        self.serve_clients(side).await?;
        configured.map(|()| opened)
    }

    /// Denies writes, and sends clients away. In a planned move consumers first read to the end, unless only sending all clients away
    /// stops the producers.
    pub(super) async fn keep_out(&self, side: Side, findings: &mut Findings) -> Tried {
        let operation = &self.asked;
        let is_planned = side == operation.kind.leaves() && operation.kind != OperationKind::Failover;
        let how = if is_planned && operation.holds_clients() { Closing::Quick } else { Closing::Lasting };
        let writes::Denied { done, still_open } = writes::close(self, side, how, findings).await?;
        if is_planned && still_open.is_none() {
            return Ok(done);
        }
        // The clients of a gateway still read here, and must meet no error.
        if let Some(reason) = still_open.as_ref().filter(|_| is_planned && operation.has_gateways) {
            findings.note(format!(
                "{reason}, so you must stop the producers that do not use the gateway yourself"
            ));
            return Ok(done);
        }
        let sent = self.send_clients_away(side).await?;
        findings.is_closed_to_consumers = is_planned && sent.has_changed;
        let Some(reason) = still_open.filter(|_| !sent.has_changed) else { return Ok(done.and(sent)) };
        let found = format!("{reason}, so you must stop the producers yourself");
        findings.note(found.clone());
        Ok(done.and(sent).and(Done { found, has_changed: false }))
    }

    async fn close(&self, side: Side, findings: &mut Findings) -> Tried {
        let operation = &self.asked;
        if side == Side::Source && operation.kind != OperationKind::Failover {
            self.restore_selection().await?;
        }
        if side == operation.kind.leaves() && operation.kind != OperationKind::Failover {
            self.read_permissions(side, findings).await?;
        }
        let closed = self.close_cluster(side, findings).await?;
        if side == operation.kind.leaves() && operation.holds_clients() {
            return Ok(closed);
        }
        with_schemas(closed, self.close_schemas(side, operation, findings).await)
    }

    /// A failover continues without a source that does not answer.
    async fn close_cluster(&self, side: Side, findings: &mut Findings) -> Tried {
        let (alias, operation) = (&self.alias(side)?, &self.asked);
        if !operation.options.deny_writes {
            return unchanged("writes are not denied, as requested, so you must stop the producers yourself");
        }
        if !operation.is_emergency() {
            return self.keep_out(side, findings).await;
        }
        let mut reason = format!("{alias} did not answer");
        if !self.context.is_away(alias) {
            match timeout(SHORT_LIMIT, self.keep_out(side, findings)).await {
                Ok(Ok(done)) => return Ok(done),
                Ok(Err(error)) => reason = error.to_string(),
                Err(_) => {}
            }
        }
        let found =
            format!("writes at {alias} are not denied yet, and Strait denies them when it returns: {reason}");
        findings.note(found.clone());
        unchanged(found)
    }
}

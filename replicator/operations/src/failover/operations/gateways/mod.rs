//! The actions that take the clients of a gateway along. `strait_failover::gateways` has the records and their rules.

// The groups that the flow leaves out.
mod excluded;
// Describes the start of a term.
mod arrival;
// Ends transactions, and holds all writes.
mod hold;
// The producers among the gateway's clients.
mod producers;

use std::collections::BTreeSet;
use std::time::Duration;

use strait_client::Cluster;
use strait_failover::gateways::{Arrival, Directive, Phase, Usage};
use strait_failover::operation::{OperationKind, Side};
use strait_failover::placement::Placement;
use strait_failover::report::{Findings, GroupMove};
use strait_replicator_core::group::GroupState;
use strait_replicator_core::lease::LeaseTerms;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;
use tokio::time::timeout;

use super::directives::Directives;
use super::outcome::{NotDone, Tried, changed, counted, unchanged};
use super::progress::listed;
use super::seating::Groups;
use super::steps::Steps;
use crate::failover::gateway::{obstacle_to_move, synced_groups, unfit_topics};
use crate::failover::members;
use crate::failover::way_back::with_moved_topics;

/// How long one attempt waits for the instances, before it reports which ones are missing.
const REPORT_AFTER: Duration = Duration::from_secs(1);
/// How long a step waits for something that it can do without.
const PATIENCE: Duration = Duration::from_secs(3);
/// How long one attempt takes producers at the new cluster, before it reports its progress.
const PRODUCERS_LIMIT: Duration = Duration::from_secs(10);
/// How long a failover waits for an instance. One that is suspended has lost its lease by then.
const FAILOVER_PATIENCE: Duration = LeaseTerms::GATEWAY.taken_over_after;

/// The gateway of the pair, for the steps of one operation.
pub(super) struct GatewaySteps<'a> {
    steps: &'a Steps,
    directives: Directives<'a>,
    /// The side that clients leave.
    left: Side,
}

impl<'a> GatewaySteps<'a> {
    pub(super) fn new(steps: &'a Steps, left: Side) -> Result<Self, NotDone> {
        Ok(Self {
            steps,
            directives: Directives::new(&steps.context, steps.configured_flow()?, &steps.roll),
            left,
        })
    }

    fn usage(&self) -> Usage {
        self.directives.board().usage(unix_ms())
    }

    /// The flow that copies in the direction in which clients move, or else the opposite one.
    fn outgoing_flow(&self) -> Result<Flow, NotDone> {
        let flow = self.steps.configured_flow()?;
        let back =
            self.steps.context.applied_flow(&flow.reversed().id()).filter(|_| self.left == Side::Target);
        Ok(with_moved_topics(back.unwrap_or(flow)))
    }

    /// The directive for a phase. It is the last one if this operation has given that phase already.
    fn next_directive(&self, phase: Phase) -> Result<Directive, NotDone> {
        let (last, started_at_ms) = (self.directives.newest()?, self.steps.asked.started_at_ms);
        if last.order.operation_started_at_ms > started_at_ms {
            return Err(NotDone::lasting("a later operation has taken over the gateway"));
        }
        let is_given = last.order.operation_started_at_ms == started_at_ms && last.phase == phase;
        Ok(if is_given { last } else { last.followed_by(phase, started_at_ms) })
    }

    async fn direct_all(&self, phase: Phase) -> Result<(), NotDone> {
        self.direct(&self.next_directive(phase)?).await
    }

    async fn direct(&self, directive: &Directive) -> Result<(), NotDone> {
        self.directives.give_everywhere(directive).await?;
        self.directives.await_confirmations(directive, REPORT_AFTER).await
    }

    pub(super) async fn prepare(&self) -> Tried {
        self.direct_all(Phase::Preparing).await?;
        let (usage, flow) = (self.usage(), self.outgoing_flow()?);
        if let Some(reason) = obstacle_to_move(&flow) {
            return Err(NotDone::lasting(reason));
        }
        let (old, new) = self.clusters().await?;
        // Readiness may not have seen the topics that clients have only just begun to use.
        let metadata = old.refresh(None).await.map_err(|error| NotDone::at_cluster(&flow.source, &error))?;
        let unfit =
            unfit_topics(&flow, usage.topics.keys().filter(|topic| metadata.topics.contains_key(*topic)));
        if let Some((topic, reason)) = unfit.first_key_value().filter(|_| !self.steps.asked.options.force) {
            return Err(NotDone::lasting(format!("the gateway's clients use {topic}, which {reason}")));
        }
        for (cluster, side) in [(&old, self.left), (&new, self.left.other())] {
            let alias = self.steps.alias(side)?;
            producers::check_access(cluster, &alias, &usage).await?;
        }
        // This also starts the group coordinators of a cluster that has never had a group.
        members::of(&new, &synced_groups(&flow, &usage).0)
            .await
            .map_err(|error| NotDone::at_cluster(&flow.target, &error))?;
        changed(format!(
            "the gateway's clients use {}, {} and {}",
            counted(usage.topics.len(), "topic"),
            counted(usage.groups.len(), "group"),
            counted(usage.transactional_ids.len(), "transactional id")
        ))
    }

    pub(super) async fn seat_clients(&self) -> Tried {
        let (groups, successors) = (self.groups().await?, &self.steps.successors);
        let prepared = timeout(
            PRODUCERS_LIMIT,
            producers::prepare((&groups.old, &groups.new), &groups.usage, successors),
        )
        .await;
        prepared
            .unwrap_or_else(|_| {
                Err("some transactional ids have no producer at the new cluster yet".to_owned())
            })
            .map_err(|reason| {
                NotDone::not_yet(reason).at(i64::try_from(successors.count()).unwrap_or(i64::MAX))
            })?;
        let (seated, others) = self.steps.seating.seat_ahead(&groups).await.map_err(NotDone::not_yet)?;
        let found = format!(
            "seated {} and the members of {}",
            counted(successors.count(), "transactional producer"),
            counted(seated, "group")
        );
        changed(if others.is_empty() {
            found
        } else {
            format!("{found}, but not those of {}", listed(&others))
        })
    }

    /// A failover waits for no transaction and no write, and only for the instances that can learn of it.
    pub(super) async fn hold_for_failover(&self) -> Tried {
        let (mut directive, alias) =
            (self.next_directive(Phase::Holding)?, self.steps.alias(self.left.other())?);
        directive.abandons_writes = true;
        self.directives.give(&directive, &alias).await?;
        let confirmed = self.directives.await_confirmations_at(&alias, &directive, FAILOVER_PATIENCE);
        // Members from an earlier stay, or the seats of a move that this one replaces, would keep the groups from rejoining.
        let cleared = async {
            if directive.cluster != alias {
                self.remove_members(self.left.other()).await;
            }
        };
        match tokio::join!(confirmed, cleared) {
            (Ok(()), ()) => changed("the gateway holds all writes"),
            (Err(missing), ()) => changed(format!("the gateway was told to hold all writes, but {missing}")),
        }
    }

    /// The clusters that clients leave and reach.
    async fn clusters(&self) -> Result<(Cluster, Cluster), NotDone> {
        Ok((self.steps.cluster(self.left).await?, self.steps.cluster(self.left.other()).await?))
    }

    async fn groups(&self) -> Result<Groups, NotDone> {
        let (old, new) = self.clusters().await?;
        Ok(Groups { old, new, flow: self.outgoing_flow()?, usage: self.usage() })
    }

    async fn start_seating(&self) -> Result<(), NotDone> {
        self.steps.seating.start(self.groups().await?, self.directives.last_arrival()?).await;
        Ok(())
    }

    /// Stores what the instances need at the other side. In a planned move, the groups get their final offsets there first.
    pub(super) async fn carry_clients(&self, findings: &mut Findings) -> Tried {
        let (directive, operation) = (self.directives.newest()?, &self.steps.asked);
        let alias = self.steps.alias(self.left.other())?;
        if directive.cluster == alias {
            return unchanged(format!("the gateway's clients have not left {alias}"));
        }
        let is_planned = operation.kind != OperationKind::Failover;
        if is_planned {
            self.refuse_excluded_groups(findings).await?;
        }
        let mut arrival =
            arrival::describe(self.steps, self.left.other(), &self.directives, !is_planned).await?;
        if is_planned {
            self.start_seating().await?;
            let ((old, new), before) = (self.clusters().await?, self.directives.last_arrival()?);
            producers::carry(
                (&old, &new),
                (&self.outgoing_flow()?, &self.usage()),
                (directive.term, &before),
                &self.steps.successors,
                &mut arrival,
            )
            .await
            .map_err(NotDone::not_yet)?;
            for id in self.steps.aborted_transactions.lock().await.iter() {
                arrival.transactions.remove(id);
            }
            let seated = self.steps.seating.result().await?;
            // Seats that are left over would make the coordinator refuse the offsets of these groups.
            members::remove(&new, &seated.rejoining_groups)
                .await
                .map_err(|error| NotDone::at_cluster(&alias, &error))?;
            arrival.restarts = seated.restarts;
            seated.notes.into_iter().for_each(|note| findings.note(note));
            (arrival.seats, arrival.rejoining_clients, arrival.last_uncarried) =
                (seated.seats, seated.rejoining_clients, before.last_uncarried);
            arrival.moved_groups =
                self.move_groups(&arrival.seats.keys().cloned().collect(), findings).await?;
            // Nobody knows how far their members had read beyond their commits.
            for moved in
                findings.groups.iter_mut().filter(|moved| seated.rejoining_groups.contains(&moved.group))
            {
                moved.replayed = None;
            }
        }
        self.directives.store_arrival(&operation.id, &arrival, &alias).await?;
        changed(match is_planned {
            true => format!(
                "carried across {} and the members of {}",
                counted(arrival.transactions.len(), "transactional producer"),
                counted(arrival.seats.len(), "group")
            ),
            false => "stored where the copy of each partition ends".to_owned(),
        })
    }

    /// Moves the offsets of the groups that have no seats, without waiting for their members. Returns the ids of all that have moved.
    async fn move_groups(
        &self,
        seated: &BTreeSet<String>,
        findings: &mut Findings,
    ) -> Result<BTreeSet<String>, NotDone> {
        let ids = BTreeSet::from_iter(synced_groups(&self.outgoing_flow()?, &self.usage()).0);
        if ids.is_empty() {
            return Ok(ids);
        }
        let readers = self.steps.readers_among(self.left, Some(ids.clone())).await?;
        let (with_seats, others): (Vec<_>, Vec<_>) =
            readers.into_iter().partition(|reader| seated.contains(&reader.id));
        findings.groups.clear();
        if !others.is_empty() {
            self.steps.move_groups(self.left, others, false, findings).await?;
        }
        findings.groups.extend(with_seats.into_iter().map(|reader| GroupMove {
            skipped: Some(0),
            replayed: Some(0),
            ..GroupMove::new(
                &reader.id,
                GroupState::Synced,
                "the gateway has carried its members across".to_owned(),
                reader.offsets,
            )
        }));
        Ok(ids)
    }

    /// The groups that [`Self::carry_clients`] has moved.
    pub(super) fn moved_groups(&self) -> BTreeSet<String> {
        self.directives
            .board()
            .arrival_of(&self.steps.asked.id)
            .map(|(_, arrival)| arrival.moved_groups)
            .unwrap_or_default()
    }

    pub(super) async fn switch(&self) -> Tried {
        let before = self.directives.last_arrival().unwrap_or_default();
        let directive = self.serve_at_destination(&self.steps.placement()?).await?;
        let found =
            format!("the gateway forwards to {} in term {}", directive.cluster, directive.term.number());
        if self.steps.asked.kind == OperationKind::Failover {
            return changed(found);
        }
        self.steps.seating.stop().await;
        // An instance that has yet to switch still forwards heartbeats, and its clients would rejoin if their members were gone.
        let confirmed = self.directives.await_confirmations(&directive, PATIENCE).await;
        self.remove_old_members(&before).await;
        changed(confirmed.map_or_else(|missing| format!("{found}, but {missing}"), |()| found.clone()))
    }

    /// Lets the instances serve at the side to which the last request takes clients, in a new term unless they are there.
    pub(super) async fn serve_at_destination(&self, placement: &Placement) -> Result<Directive, NotDone> {
        let id = &placement.request().map(|request| request.operation.id.clone()).unwrap_or_default();
        let (last, alias) = (self.directives.newest()?, self.steps.alias(self.left.other())?);
        let directive = match self.directives.board().arrival_of(id) {
            _ if last.cluster == alias && last.phase == Phase::Serving => last,
            _ if last.cluster == alias => last.followed_by(Phase::Serving, placement.decided_at_ms()),
            Some((stored, _)) => last.switched_to(&alias, placement, stored),
            // Applications may have written since, so it is too late to tell where the copy ended.
            None => {
                let arrival =
                    arrival::describe(self.steps, self.left.other(), &self.directives, false).await?;
                last.switched_to(
                    &alias,
                    placement,
                    self.directives.store_arrival(id, &arrival, &alias).await?,
                )
            }
        };
        self.directives.give(&directive, &alias).await?;
        Ok(directive)
    }

    pub(super) async fn release(&self) -> Tried {
        if self.directives.newest()?.order.operation_started_at_ms < self.steps.asked.started_at_ms
            && self.directives.newest()?.phase == Phase::Serving
        {
            return unchanged("the gateway was told nothing");
        }
        let directive = self.next_directive(Phase::Serving)?;
        self.steps.seating.stop().await;
        self.directives.give(&directive, &directive.cluster).await?;
        if self.steps.alias(self.left)? == directive.cluster {
            self.remove_members(self.left.other()).await;
        }
        changed(format!("the gateway forwards to {} again", directive.cluster))
    }

    /// A cluster that returns after a failover still has the members and the open transactions of clients that have left it. They would
    /// block the way back until they expire.
    pub(super) async fn clear_old_cluster(&self) -> Result<(), NotDone> {
        let alias = self.steps.alias(self.left)?;
        if self.directives.newest().is_ok_and(|directive| directive.cluster != alias) {
            let old = self.steps.cluster(self.left).await?;
            self.remove_members(self.left).await;
            if let Err(error) = producers::abort_open(&old, &self.usage()).await {
                tracing::warn!(flow = self.steps.id, cluster = alias, %error, "failed to abort the transactions of the gateway's clients, so they stay open until they expire");
            }
        }
        Ok(())
    }

    /// Ends the memberships of the gateway's groups at a side.
    async fn remove_members(&self, side: Side) {
        let removed = async {
            let groups = Vec::from_iter(self.usage().groups.into_keys());
            members::remove(&self.steps.cluster(side).await?, &groups).await.map_err(NotDone::not_yet)
        };
        self.await_removal(side, removed).await;
    }

    /// The same after a planned switch, at which the instances have passed each held LeaveGroup on to the old cluster. Members that connect
    /// directly would rejoin there unnoticed, so they stay for the move to wait for. `before` is the arrival of the term that has ended.
    async fn remove_old_members(&self, before: &Arrival) {
        let removed = async {
            let Groups { old, new, usage, .. } = self.groups().await?;
            let mut at_old = members::of(&old, &Vec::from_iter(usage.groups.keys().cloned()))
                .await
                .map_err(NotDone::not_yet)?;
            if usage.overflowed_at_ms.is_none() {
                let seats =
                    BTreeSet::from_iter(before.seats.values().flat_map(|seats| seats.members.values()));
                for members in at_old.values_mut() {
                    members.retain_known(|id| usage.members.contains_key(id) || seats.contains(id));
                }
            }
            let freed = self.steps.seating.free_seats(&new, &at_old).await;
            members::remove_listed(&old, at_old).await.and(freed).map_err(NotDone::not_yet)
        };
        self.await_removal(self.left, removed).await;
    }

    /// The memberships that remain end with their sessions.
    async fn await_removal(&self, side: Side, removed: impl Future<Output = Result<(), NotDone>>) {
        if let Err(error) = timeout(PATIENCE, removed).await.map_err(NotDone::not_yet).flatten() {
            tracing::warn!(flow = self.steps.id, side = side.as_str(), %error, "failed to remove the members of the gateway's groups, so they stay until their sessions end");
        }
    }
}

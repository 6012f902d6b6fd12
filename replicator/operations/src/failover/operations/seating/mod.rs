//! Carries the groups of a gateway across.
//!
//! Kafka delays the first rebalance of a group by 3 s, so the groups get their seats before clients are held, and heartbeats keep those.
//! During the hold, a task of its own commits their offsets, and seats the few that have changed, while the operation waits for the copy.

// The offsets of the groups, and where those without one continue.
mod offsets;
// Members that stand in for those of a group.
mod seats;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::future::join_all;
use strait_client::{ClientError, Cluster, GroupDescription};
use strait_failover::gateways::{Arrival, Restarts, Seats, StaticMember, Usage};
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;
use tokio::sync::Mutex;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout_at};

use seats::Taken;

use super::outcome::NotDone;
use crate::failover::gateway::synced_groups;
use crate::failover::members::{self, Members};

/// Each seat needs a connection while it joins.
const MOST_SEATS: usize = 2_000;
/// How long groups get to end their rebalances and to be seated, before clients are held.
const AHEAD_LIMIT: Duration = Duration::from_secs(15);
/// The same for those that have changed since, while clients are held.
const HELD_LIMIT: Duration = Duration::from_secs(1);
const LOOK_INTERVAL: Duration = Duration::from_millis(250);
/// A third of the shortest session that brokers allow by default.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(2);

/// What has become of the groups.
#[derive(Clone, Default)]
pub(super) struct Seated {
    pub(super) seats: BTreeMap<String, Seats>,
    pub(super) rejoining_groups: Vec<String>,
    pub(super) rejoining_clients: BTreeSet<String>,
    pub(super) restarts: Restarts,
    /// For the report: the groups that rebalance, and why.
    pub(super) notes: Vec<String>,
}

/// The groups of a gateway's clients, and the clusters that they leave and reach.
pub(super) struct Groups {
    pub(super) old: Cluster,
    pub(super) new: Cluster,
    pub(super) flow: Flow,
    pub(super) usage: Usage,
}

/// The members of each group at the old cluster, with their seats or the reason why they have none.
type Round = BTreeMap<String, (Members, Result<Arc<Taken>, String>)>;

type Task = JoinSet<Result<Seated, ClientError>>;

/// The seats that this daemon has taken, by group.
#[derive(Clone, Default)]
struct Kept(Arc<std::sync::Mutex<BTreeMap<String, Arc<Taken>>>>);

/// Dropping it ends its tasks.
#[derive(Default)]
pub(super) struct Seating {
    kept: Kept,
    heartbeats: Mutex<JoinSet<()>>,
    /// The task of the hold, or its result.
    carrying: Mutex<(Task, Option<Seated>)>,
}

impl Kept {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Arc<Taken>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn send_heartbeats(self, cluster: Cluster) {
        loop {
            let kept = self.lock().clone();
            // The next round finds the seats that are lost.
            let sent = join_all(kept.iter().map(|(id, taken)| taken.send_heartbeats(&cluster, id)));
            tokio::join!(sent, sleep(HEARTBEAT_INTERVAL));
        }
    }
}

impl Seating {
    /// Returns how many groups have seats, and the ids of the others.
    pub(super) async fn seat_ahead(&self, groups: &Groups) -> Result<(usize, Vec<String>), ClientError> {
        let mut heartbeats = self.heartbeats.lock().await;
        if heartbeats.is_empty() {
            heartbeats.spawn_local(self.kept.clone().send_heartbeats(groups.new.clone()));
        }
        let deadline = Instant::now() + AHEAD_LIMIT;
        loop {
            let began = Instant::now();
            let round = groups.seat(&self.kept, deadline).await?;
            // A group may have changed during a long round.
            let is_settled =
                began.elapsed() < HELD_LIMIT && !round.values().any(|(members, _)| members.is_rebalancing());
            if is_settled || Instant::now() + HELD_LIMIT >= deadline {
                let others = round.iter().filter(|(_, (_, taken))| taken.is_err()).map(|(id, _)| id.clone());
                let others = Vec::from_iter(others);
                return Ok((round.len() - others.len(), others));
            }
            sleep(LOOK_INTERVAL).await;
        }
    }

    /// Starts the task of the hold, unless it is running or has succeeded. `before` is the arrival of the term that ends.
    pub(super) async fn start(&self, groups: Groups, before: Arrival) {
        let ((task, result), kept) = (&mut *self.carrying.lock().await, self.kept.clone());
        if task.is_empty() && result.is_none() {
            task.spawn_local(async move { groups.carry(&kept, &before).await });
        }
    }

    pub(super) async fn result(&self) -> Result<Seated, NotDone> {
        let (task, result) = &mut *self.carrying.lock().await;
        if let Some(ended) = task.join_next().await {
            *result = Some(ended.map_err(NotDone::not_yet)?.map_err(NotDone::not_yet)?);
        }
        result.clone().ok_or_else(|| NotDone::not_yet("the gateway's clients have not been carried across"))
    }

    /// From now on, the seats depend on the heartbeats of their clients.
    pub(super) async fn stop(&self) {
        self.heartbeats.lock().await.shutdown().await;
        self.carrying.lock().await.0.shutdown().await;
    }

    /// Gives up the seats of the members that have left the old cluster since they were seated. This happens only once, because all
    /// members are removed there afterwards.
    pub(super) async fn free_seats(
        &self,
        new: &Cluster,
        at_old: &BTreeMap<String, Members>,
    ) -> Result<(), ClientError> {
        let kept = std::mem::take(&mut *self.kept.lock());
        let freed = kept.iter().map(|(id, taken)| async move {
            let staying = at_old.get(id).map(Members::classic).unwrap_or_default();
            members::remove_classic(new, id, &taken.seats_without(staying)).await
        });
        join_all(freed).await.into_iter().collect()
    }
}

impl Groups {
    /// Makes the groups at the new cluster equal to those at the old one, as far as that is possible until the deadline.
    async fn seat(&self, kept: &Kept, deadline: Instant) -> Result<Round, ClientError> {
        let (all, synced) = (
            Vec::from_iter(self.usage.groups.keys().cloned()),
            BTreeSet::from_iter(synced_groups(&self.flow, &self.usage).0),
        );
        let (mut at_old, mut at_new) =
            tokio::try_join!(members::of(&self.old, &all), members::of(&self.new, &all))?;
        // Groups such as those of Connect's workers have no offsets, so it does not matter whether the flow syncs them.
        at_old.retain(|id, members| synced.contains(id) || !members.are_consumers());
        let (known, mut room) = (kept.lock().clone(), MOST_SEATS);
        at_new.retain(|id, _| synced.contains(id) || at_old.contains_key(id) || known.contains_key(id));
        let seated = Vec::from_iter(at_old.iter().map(|(id, members)| {
            let has_room = room.checked_sub(members.count()).map(|left| room = left).is_some();
            let (known, present) = (known.get(id), at_new.get(id));
            async move {
                let group = self.in_order(id, members, has_room)?;
                if let Some(known) = known.filter(|known| known.stand_for(&group, present)) {
                    return Ok(Arc::clone(known));
                }
                let used = self.usage.groups.get(id).copied().unwrap_or_default();
                let taken = timeout_at(deadline, seats::take(&self.new, id, group, used, present)).await;
                let taken = Arc::new(taken.map_err(|_| {
                    "it could not be seated in time, because it has only just changed or group.initial.rebalance.delay.ms is too long"
                })??);
                kept.lock().insert(id.clone(), Arc::clone(&taken));
                Ok::<_, String>(taken)
            }
        }));
        let seated = join_all(seated).await;
        let round = Round::from_iter(
            at_old.into_iter().zip(seated).map(|((id, members), taken)| (id, (members, taken))),
        );
        kept.lock().retain(|id, _| round.get(id).is_some_and(|(_, taken)| taken.is_ok()));
        // A group that is seated again needs no initial delay while it has members.
        at_new.retain(|id, _| !round.contains_key(id));
        members::remove_listed(&self.new, at_new).await?;
        Ok(round)
    }

    /// The group with its members in the order in which they are seated, so that a static leader comes first.
    fn in_order(&self, id: &str, members: &Members, has_room: bool) -> Result<GroupDescription, String> {
        match members {
            Members::Consumer(_) => Err("it uses the consumer protocol of KIP-848".to_owned()),
            _ if !has_room => Err(format!("Strait carries at most {MOST_SEATS} members across")),
            _ if members.is_rebalancing() => Err("it is rebalancing".to_owned()),
            Members::Classic(group) => {
                let mut group = group.clone();
                let leads = |instance: &str| self.usage.leaders.contains(StaticMember::new(id, instance));
                group.members.sort_by_cached_key(|one| {
                    (!one.group_instance_id.as_deref().is_some_and(leads), one.member_id.clone())
                });
                Ok(group)
            }
        }
    }

    /// A group that cannot be seated rejoins at the other side, which does not stop the move.
    async fn carry(&self, kept: &Kept, before: &Arrival) -> Result<Seated, ClientError> {
        let (synced, _) = synced_groups(&self.flow, &self.usage);
        let (round, committed) = tokio::try_join!(
            self.seat(kept, Instant::now() + HELD_LIMIT),
            self.old.committed_offsets(&synced)
        )?;
        let committed = &BTreeMap::from_iter(committed);
        let carried = round.iter().map(|(id, (members, taken))| async move {
            let taken = taken.clone()?;
            if members.are_consumers() {
                let offsets = committed.get(id).cloned().ok_or("its offsets are not known")?;
                self.commit(id, &taken, offsets.map_err(|error| error.to_string())?).await?;
            }
            Ok::<_, String>(before.carry_members(id, taken.generation, taken.member_ids()))
        });
        let (carried, mut seated) = (join_all(Vec::from_iter(carried)).await, Seated::default());
        for ((id, (members, _)), carried) in round.iter().zip(carried) {
            match carried {
                Ok(seats) => drop(seated.seats.insert(id.clone(), seats)),
                Err(reason) => {
                    seated.notes.push(format!(
                        "the members of group {id} rejoin and read again what they had not committed: {reason}"
                    ));
                    seated.rejoining_clients.extend(members.client_ids());
                    seated.rejoining_groups.push(id.clone());
                    kept.lock().remove(id);
                }
            }
        }
        let offsets = self.restart_offsets(&seated.rejoining_groups, committed).await?;
        seated.restarts = Restarts::new(seated.rejoining_clients.clone(), offsets, unix_ms());
        // Many applications keep their library's default client id, and a seated member must not wait because of another one.
        for (_, (members, _)) in round.iter().filter(|(id, _)| seated.seats.contains_key(*id)) {
            members.client_ids().iter().for_each(|id| _ = seated.rejoining_clients.remove(id));
        }
        Ok(seated)
    }
}

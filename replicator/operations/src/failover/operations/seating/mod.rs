//! Carries the groups of a gateway across.
//!
//! Their offsets no longer change once their commits are held, and Kafka delays the first rebalance of a group by 3 s. So this runs in a
//! task of its own, while the operation closes the side and waits for the copy.

// The members of groups at either side.
pub(super) mod members;
// Members that stand in for those of a group.
mod seats;

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::join_all;
use strait_client::{Cluster, CommittedOffsets};
use strait_failover::gateways::{Arrival, Seats, Usage};
use strait_replicator_flow::configuration::Flow;
use tokio::sync::Mutex;
use tokio::task::JoinSet;

use members::Members;

use super::outcome::NotDone;
use crate::failover::gateway::{synced_groups, unfit_topics};

/// Each seat needs a connection while it joins.
const MOST_SEATS: usize = 2_000;

/// What has become of the groups.
#[derive(Clone, Default)]
pub(super) struct Seated {
    pub(super) seats: BTreeMap<String, Seats>,
    pub(super) rejoining_groups: Vec<String>,
    pub(super) rejoining_clients: BTreeSet<String>,
    /// For the report: the groups that rebalance, and why.
    pub(super) notes: Vec<String>,
}

type Task = JoinSet<Result<Seated, String>>;

/// The task, or its result. Dropping it ends the task.
#[derive(Default)]
pub(super) struct Seating(Mutex<(Task, Option<Seated>)>);

impl Seating {
    /// Starts the task, unless it is running or has succeeded. `before` is the arrival of the term that ends.
    pub(super) async fn start(
        &self,
        (old, new): (Cluster, Cluster),
        flow: Flow,
        usage: Usage,
        before: Arrival,
    ) {
        let (task, result) = &mut *self.0.lock().await;
        if !task.is_empty() || result.is_some() {
            return;
        }
        task.spawn_local(async move { carry_groups((&old, &new), &flow, &usage, &before).await });
    }

    pub(super) async fn result(&self) -> Result<Seated, NotDone> {
        let (task, result) = &mut *self.0.lock().await;
        if let Some(ended) = task.join_next().await {
            *result = Some(ended.map_err(NotDone::not_yet)?.map_err(NotDone::not_yet)?);
        }
        result.clone().ok_or_else(|| NotDone::not_yet("the gateway's clients have not been carried across"))
    }

    pub(super) async fn cancel(&self) {
        self.0.lock().await.0.shutdown().await;
    }
}

/// A group that cannot be seated rejoins at the other side, which does not stop the move.
async fn carry_groups(
    (old, new): (&Cluster, &Cluster),
    flow: &Flow,
    usage: &Usage,
    before: &Arrival,
) -> Result<Seated, String> {
    let (ids, _) = synced_groups(flow, usage);
    let (groups, offsets, ()) =
        tokio::try_join!(members::of(old, &ids), old.committed_offsets(&ids), members::remove(new, &ids))
            .map_err(|error| error.to_string())?;
    let (mut offsets, mut room) = (BTreeMap::from_iter(offsets), MOST_SEATS);
    let seated = groups.iter().map(|(id, members)| {
        let has_room = room.checked_sub(members.count()).map(|left| room = left).is_some();
        let offsets = offsets.remove(id);
        async move {
            let group = match members {
                Members::Classic(group)
                    if group.state == "Stable" && group.protocol_type == "consumer" && has_room =>
                {
                    group
                }
                Members::Classic(_) if has_room => {
                    return Err("it is not a stable group of consumers".to_owned());
                }
                Members::Classic(_) => {
                    return Err(format!("Strait carries at most {MOST_SEATS} members across"));
                }
                Members::Consumer(_) => return Err("it uses the consumer protocol of KIP-848".to_owned()),
            };
            let offsets = offsets.ok_or("its offsets are not known")?.map_err(|error| error.to_string())?;
            commit(new, id, equal_offsets(offsets, flow, usage)?).await?;
            let (generation, seats) =
                seats::take(new, id, group, usage.groups.get(id).copied().unwrap_or_default()).await?;
            Ok(before.carry_members(id, generation, seats))
        }
    });
    let (seated, mut carried, mut failed) =
        (join_all(Vec::from_iter(seated)).await, Seated::default(), Vec::new());
    for ((id, members), seated) in groups.iter().zip(seated) {
        match seated {
            Ok(seats) => drop(carried.seats.insert(id.clone(), seats)),
            Err(reason) => {
                carried.notes.push(format!(
                    "the members of group {id} rejoin and read again what they had not committed: {reason}"
                ));
                carried.rejoining_clients.extend(members.client_ids());
                failed.push(id.clone());
            }
        }
    }
    // Many applications keep their library's default client id, and a seated member must not wait because of another one.
    for (_, members) in groups.iter().filter(|(id, _)| carried.seats.contains_key(*id)) {
        members.client_ids().iter().for_each(|id| _ = carried.rejoining_clients.remove(id));
    }
    members::remove(new, &failed).await.map_err(|error| error.to_string())?;
    Ok(Seated { rejoining_groups: failed, ..carried })
}

/// The offsets that are the same at the other side. A group keeps those of topics that it no longer reads, which the flow syncs.
fn equal_offsets(
    mut offsets: CommittedOffsets,
    flow: &Flow,
    usage: &Usage,
) -> Result<CommittedOffsets, String> {
    for (topic, reason) in unfit_topics(flow, offsets.keys()) {
        if usage.topics.contains_key(&topic) {
            return Err(format!("it reads {topic}, which {reason}"));
        }
        offsets.remove(&topic);
    }
    for partitions in offsets.values_mut() {
        partitions.retain(|_, committed| committed.offset >= 0);
        partitions.iter_mut().for_each(|(_, committed)| committed.leader_epoch = -1);
    }
    offsets.retain(|_, partitions| !partitions.is_empty());
    Ok(offsets)
}

async fn commit(cluster: &Cluster, group: &str, offsets: CommittedOffsets) -> Result<(), String> {
    if offsets.is_empty() {
        return Ok(());
    }
    for (_, results) in cluster
        .commit_offsets(&[(group.to_owned(), offsets)].into())
        .await
        .map_err(|error| error.to_string())?
    {
        for ((topic, partition), result) in
            results.map_err(|error| format!("its offsets were refused: {error}"))?
        {
            result.map_err(|error| format!("its offset in {topic}-{partition} was refused: {error}"))?;
        }
    }
    Ok(())
}

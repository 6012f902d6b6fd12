//! The workers that share flows, as the groups at the targets know them. REST and the console list them.

use std::collections::BTreeMap;

use serde::Serialize;
use strait_replicator_core::shares::{Loads, Member, Shard, decode_assignment};
use strait_replicator_core::state_record::{Key, State as KnownState};
use strait_replicator_flow::state_topic::{Isolation, StateTopic, StateView};
use strait_replicator_flow::status::DaemonStatus;
use strait_replicator_operations::worker::{WorkerHandle, WorkerRegistry};
use strum::IntoStaticStr;
use utoipa::ToSchema;

/// A member of the group at one target.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Worker {
    /// Its `instance_id`.
    pub(crate) worker: String,
    pub(crate) target: String,
    pub(crate) group: String,
    /// As the target sees it.
    pub(crate) host: String,
    /// That of its HTTP server.
    pub(crate) address: String,
    /// Null if it has none, and while the group rebalances.
    pub(crate) site: Option<String>,
    pub(crate) state: WorkerState,
    /// The bytes per second of its shards, with a part of their backlog, as of the last rebalance. Null unless all had been measured.
    pub(crate) load_bytes_per_second: Option<u64>,
    pub(crate) share_count: usize,
    /// Partitions that have a position.
    pub(crate) partition_count: usize,
    pub(crate) shares: Vec<String>,
}

/// What a worker does.
#[derive(Clone, Copy, Debug, Serialize, IntoStaticStr, ToSchema)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub(crate) enum WorkerState {
    Running,
    Draining,
    Drained,
    /// The group divides its shards again.
    Rebalancing,
}

/// All members of all groups that this daemon is in, with the state topics beside them, and an error for each group that is missing.
pub(crate) async fn all(
    status: &DaemonStatus,
    workers: &WorkerRegistry,
) -> (Vec<(Worker, StateTopic)>, Vec<String>) {
    let (mut rows, mut errors) = (Vec::new(), Vec::new());
    for (target, worker) in status.workers() {
        let Some(handle) = workers.get(&target) else {
            errors.push(format!("target {target}: this worker has not connected to the target cluster yet"));
            continue;
        };
        match members(&target, &worker.group, &handle).await {
            Ok(found) => rows.extend(found.into_iter().map(|row| (row, handle.state.clone()))),
            Err(error) => errors.push(format!("target {target}: {error}")),
        }
    }
    (rows, errors)
}

/// What the coordinator and the state topics have; the text is why they don't.
async fn members(target: &str, group: &str, handle: &WorkerHandle) -> Result<Vec<Worker>, String> {
    let described = handle.cluster.describe_groups(&[group.to_owned()]).await;
    let described = described.map_err(|error| error.to_string())?.into_iter().next();
    let Some((_, description)) = described else { return Ok(Vec::new()) };
    let description = description.map_err(|error| error.to_string())?;
    let mut view = StateView::default();
    let read = handle.state.catch_up(&mut view, Isolation::OutsideTransactions).await;
    read.map_err(|error| error.to_string())?;
    let is_stable = description.state == "Stable";
    let mut rows = Vec::with_capacity(description.members.len());
    for member in description.members {
        // While the group rebalances the coordinator tells nothing of these.
        let told = Member::decode(&member.metadata).unwrap_or_default();
        let shares = decode_assignment(&member.assignment).unwrap_or_default();
        let state = match (is_stable, told.is_draining, shares.is_empty()) {
            (false, _, _) => WorkerState::Rebalancing,
            (true, true, false) => WorkerState::Draining,
            (true, true, true) => WorkerState::Drained,
            (true, false, _) => WorkerState::Running,
        };
        rows.push(Worker {
            worker: member.group_instance_id.unwrap_or(told.instance),
            target: target.to_owned(),
            group: group.to_owned(),
            host: member.client_host.trim_start_matches('/').to_owned(),
            address: told.address,
            site: Some(told.site).filter(|site| !site.is_empty()),
            state,
            load_bytes_per_second: shares
                .values()
                .try_fold(0_u64, |sum, load| sum.checked_add((*load)?))
                .filter(|_| is_stable),
            share_count: shares.len(),
            partition_count: partitions(&view.state, &shares),
            shares: shares.keys().map(Shard::to_string).collect(),
        });
    }
    rows.sort_by(|one, other| one.worker.cmp(&other.worker));
    Ok(rows)
}

fn partitions(state: &KnownState, shares: &Loads) -> usize {
    let mut by_flow: BTreeMap<&str, Vec<&Shard>> = BTreeMap::new();
    for shard in shares.keys() {
        by_flow.entry(&shard.flow).or_default().push(shard);
    }
    let is_of = |key: &Key| match key {
        Key::Position { flow, topic, partition, .. } => by_flow
            .get(flow.as_str())
            .is_some_and(|parts| parts.iter().any(|shard| shard.has(topic, *partition))),
        _ => false,
    };
    state.iter().filter(|(key, _)| is_of(key)).count()
}

//! Workers as pages take them.

use std::time::Duration;

use strait_console::view;
use strait_replicator_flow::status::DaemonStatus;
use strait_replicator_operations::worker::WorkerRegistry;
use tokio::time::timeout;

use crate::workers::{self, Worker};

/// How long a page waits for the targets.
const ANSWER_LIMIT: Duration = Duration::from_secs(10);

/// The workers, and the errors of the targets that could not list theirs.
pub(super) async fn list(
    status: &DaemonStatus,
    registry: &WorkerRegistry,
) -> (Vec<view::Worker>, Vec<String>) {
    match timeout(ANSWER_LIMIT, workers::all(status, registry)).await {
        Ok((found, errors)) => (found.into_iter().map(|(row, _)| shown(row)).collect(), errors),
        Err(_) => (Vec::new(), vec![format!("no answer within {} s", ANSWER_LIMIT.as_secs())]),
    }
}

fn shown(Worker { worker, target, address, state, partition_count, shares, .. }: Worker) -> view::Worker {
    let state = <&str>::from(state).to_owned();
    view::Worker { name: worker, target, address, state, partition_count, shards: shares }
}

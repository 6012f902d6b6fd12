//! A look at the state topic at an interval: which owners renew their leases, and requests to this worker.

use std::time::Duration;

use strait_client::Cluster;
use strait_replicator_core::state_record::{Key, Value};
use strait_replicator_flow::last_failure::LastFailure;
use strait_replicator_flow::state_topic::{Isolation, StateTopic, StateView};
use tokio::sync::watch;
use tokio::time::Instant;
use tracing::{info, warn};

use super::registry::WorkerHandle;
use super::{GroupError, WorkerContext};

const LOOK_INTERVAL: Duration = Duration::from_millis(500);

/// Looks forever. `asked` is told whether the worker is to give up its shares.
pub(super) async fn observe(parts: &WorkerContext, asked: watch::Sender<bool>) {
    // The view outlives a failure, such as the loss of the topic's leader, so that the silence of a dead owner keeps counting.
    let (mut failure, mut view) = (LastFailure::default(), StateView::without_positions());
    let mut is_new = true;
    loop {
        if let Err(error) = look(parts, &asked, &mut view, &mut is_new, &mut failure).await
            && let Some(error) = failure.news(&error)
        {
            warn!(group = %parts.group, error, "failed to read new records of the state topic, retrying");
        }
        tokio::time::sleep(LOOK_INTERVAL).await;
    }
}

/// Looks until something fails.
async fn look(
    parts: &WorkerContext,
    asked: &watch::Sender<bool>,
    view: &mut StateView,
    is_new: &mut bool,
    failure: &mut LastFailure,
) -> Result<(), GroupError> {
    let cluster = Cluster::connect(parts.target.client_config()).await?;
    let state = StateTopic::open(cluster.clone(), parts.replication_factor, parts.store.clone()).await?;
    let handle = WorkerHandle { cluster, state: state.clone() };
    parts.registry.insert(&parts.alias, handle);
    let key = Key::Worker { group: parts.group.clone(), instance: parts.instance.clone() };
    state.catch_up(view, Isolation::OutsideTransactions).await?;
    if *is_new && view.state.get(&key).is_some() {
        // It was asked of an earlier process.
        state.remove(std::slice::from_ref(&key)).await?;
    }
    *is_new = false;
    loop {
        let looked_at = Instant::now();
        state.catch_up(view, Isolation::OutsideTransactions).await?;
        failure.end();
        parts.liveness.look(&view.state, looked_at);
        let is_draining = matches!(view.state.get(&key), Some(Value::Worker { is_draining: true }));
        if asked.send_if_modified(|known| std::mem::replace(known, is_draining) != is_draining) {
            info!(group = %parts.group, instance = %parts.instance, is_draining, "this worker was drained, or its drain was undone");
        }
        tokio::time::sleep(LOOK_INTERVAL).await;
    }
}

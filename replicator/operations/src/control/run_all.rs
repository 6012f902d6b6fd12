//! Runs all shards of the flows to one target, where no group of workers divides them.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::LocalBoxFuture;
use strait_replicator_flow::flow::Ended;
use strait_replicator_flow::status::DaemonStatus;
use tokio::sync::watch;

use super::flow_set::Parts;
use crate::running_shards::RunningShards;

/// Between looks at shards that ended.
const TICK: Duration = Duration::from_millis(250);

/// Runs them until `shutdown` says true.
pub fn run_all(
    mut parts: watch::Receiver<Arc<Parts>>,
    status: DaemonStatus,
    mut shutdown: watch::Receiver<bool>,
) -> LocalBoxFuture<'static, Ended> {
    Box::pin(async move {
        let mut shards = RunningShards::new(Parts::new(), status);
        loop {
            let newest = parts.borrow_and_update().clone();
            shards.want(newest.keys().cloned().collect());
            shards.replace((*newest).clone());
            tokio::select! {
                () = keep_running(&mut shards) => {}
                Ok(()) = parts.changed() => {}
                // An error means that the sender is gone: stop too.
                _ = shutdown.wait_for(|stop| *stop) => break,
            }
        }
        shards.stop(false).await;
        Ended::Stopped
    })
}

async fn keep_running(shards: &mut RunningShards) {
    loop {
        shards.reap();
        shards.start();
        tokio::time::sleep(TICK).await;
    }
}

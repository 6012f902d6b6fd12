//! A worker reports the health of its shards, so that every worker of its group can answer for the whole flow.

use futures_util::future::join_all;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::last_failure::LastFailure;
use tokio::task::spawn_blocking;
use tracing::warn;

use crate::health::HealthSource;

/// Runs until the daemon stops. Each flow has its own loop, because the target of another one may not answer.
pub(crate) async fn report_shards(source: HealthSource) {
    if source.control.configuration().worker_group.is_empty() {
        return;
    }
    let mut monitored = source.control.monitored();
    loop {
        let applied = monitored.borrow_and_update().clone();
        let flows =
            join_all(applied.flows.iter().filter(|flow| !flow.paused).map(|flow| report(&source, flow)));
        let changed = tokio::select! {
            changed = monitored.changed() => changed,
            _ = flows => monitored.changed().await,
        };
        if changed.is_err() {
            return;
        }
    }
}

async fn report(source: &HealthSource, flow: &Flow) {
    let (readiness, mut last_failure) = (&source.failover.readiness, LastFailure::default());
    loop {
        tokio::time::sleep(readiness.report_interval(flow)).await;
        let (gatherer, gathered) = (source.clone(), flow.clone());
        let reported = match spawn_blocking(move || gatherer.of_own_shards(&gathered)).await {
            Ok(Some(facts)) => readiness.report(flow, facts).await.map_err(|error| error.to_string()),
            Ok(None) => continue,
            Err(error) => Err(error.to_string()),
        };
        match reported {
            Ok(()) => _ = last_failure.end(),
            Err(error) => {
                if let Some(error) = last_failure.news(&error) {
                    warn!(
                        flow = flow.id(),
                        error, "failed to report this worker's shards to the other workers, retrying"
                    );
                }
            }
        }
    }
}

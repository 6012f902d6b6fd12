//! What the state topic of a cluster says, read on with each look.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use strait_client::Cluster;
use strait_replicator_core::state_record::State;
use strait_replicator_flow::state_topic::{Isolation, StateError, StateTopic, StateView};
use tokio::sync::{MappedMutexGuard, Mutex, MutexGuard};

use super::outcome::NotDone;

#[derive(Clone, Default)]
pub(super) struct KnownState {
    outside_transactions: Arc<SharedView>,
    committed: Arc<SharedView>,
}

#[derive(Default)]
struct SharedView {
    begun_reads: AtomicU64,
    /// With the number of the last read that succeeded. Reads are numbered from 1 on.
    view: Mutex<(StateView, u64)>,
}

impl KnownState {
    /// Everything that was written to an open topic outside transactions before the call. It is an error if the topic is gone.
    pub(super) async fn read_open(
        &self,
        topic: &StateTopic,
    ) -> Result<MappedMutexGuard<'_, State>, StateError> {
        let mut guard = self.outside_transactions.view.lock().await;
        let (view, last_read) = &mut *guard;
        *last_read = 0;
        topic.catch_up(view, Isolation::OutsideTransactions).await?;
        Ok(MutexGuard::map(guard, |(view, _)| &mut view.state))
    }

    /// Everything that was written before the call, or nothing if the cluster has no state topic. Calls that wait together share one read.
    pub(super) async fn read(
        &self,
        cluster: &Cluster,
        alias: &str,
        isolation: Isolation,
    ) -> Result<MappedMutexGuard<'_, State>, NotDone> {
        let failed = |error| NotDone::not_yet(format!("{alias}: {error}"));
        let shared =
            if isolation == Isolation::Committed { &self.committed } else { &self.outside_transactions };
        let begun_before = shared.begun_reads.load(Ordering::SeqCst);
        let mut guard = shared.view.lock().await;
        let (view, last_read) = &mut *guard;
        if *last_read <= begun_before {
            let (mut topic, read) =
                (StateTopic::of(cluster.clone()), shared.begun_reads.fetch_add(1, Ordering::SeqCst) + 1);
            // A read that fails halfway may leave less than the one before it had found.
            *last_read = 0;
            if topic.exists().await.map_err(failed)? {
                topic.catch_up(view, isolation).await.map_err(failed)?;
            }
            *last_read = read;
        }
        Ok(MutexGuard::map(guard, |(view, _)| &mut view.state))
    }
}

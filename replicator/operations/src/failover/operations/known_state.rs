//! What the state topic of a cluster says, read on with each look.

use std::sync::Arc;

use strait_client::Cluster;
use strait_replicator_core::state_record::State;
use strait_replicator_flow::state_topic::{Isolation, StateTopic, StateView};
use tokio::sync::{MappedMutexGuard, Mutex, MutexGuard};

use super::outcome::NotDone;

#[derive(Clone, Default)]
pub(super) struct KnownState {
    outside_transactions: Arc<Mutex<StateView>>,
    committed: Arc<Mutex<StateView>>,
}

impl KnownState {
    /// Nothing where the cluster has no state topic.
    pub(super) async fn read(
        &self,
        cluster: &Cluster,
        alias: &str,
        isolation: Isolation,
    ) -> Result<MappedMutexGuard<'_, State>, NotDone> {
        let failed = |error| NotDone::not_yet(format!("{alias}: {error}"));
        let view =
            if isolation == Isolation::Committed { &self.committed } else { &self.outside_transactions };
        let (mut topic, mut view) = (StateTopic::of(cluster.clone()), view.lock().await);
        if topic.exists().await.map_err(failed)? {
            topic.catch_up(&mut view, isolation).await.map_err(failed)?;
        }
        Ok(MutexGuard::map(view, |view| &mut view.state))
    }
}

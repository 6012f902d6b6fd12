//! What a flow's copy is by the target's own topics, whichever daemon runs the flow, or none: for who looks at both sides from outside.

use strait_client::Cluster;
use strait_replicator_core::copy::FlowProducers;
use tokio::sync::Mutex;

use super::offsets::stored::StoredOffsets;
use super::provenance::{FlowClusters, Provenance, WritersBeside};
use crate::cluster_id::stored_id;
use crate::configuration::Flow;
use crate::state_topic::{StateError, StateTopic, StateView};

/// Reads what is stored of one flow.
pub struct StoredCopy {
    pub offsets: StoredOffsets,
    provenance: Mutex<Provenance>,
}

impl StoredCopy {
    /// Nothing where the target has no state topic: no flow wrote to it.
    pub async fn find(flow: &Flow, source: &Cluster, target: &Cluster) -> Result<Option<Self>, StateError> {
        let mut state = StateTopic::of(target.clone());
        if !state.exists().await? {
            return Ok(None);
        }
        let ends = FlowClusters {
            source: source.clone(),
            source_cluster_id: stored_id(source).await.unwrap_or_default(),
            target: target.clone(),
            target_cluster_id: stored_id(target).await.unwrap_or_default(),
        };
        let source_id = ends.source_cluster_id.clone();
        let offsets = StoredOffsets::of(&flow.id(), source_id, Some(source.clone()), target, state.clone());
        let producers = FlowProducers::new(ends.route(flow), flow.copy_delivery());
        let provenance = Mutex::new(Provenance::new(producers, ends, (state, StateView::of_producers())));
        Ok(Some(Self { offsets, provenance }))
    }

    pub async fn other_producers(&self) -> Result<WritersBeside, StateError> {
        self.provenance.lock().await.writers_beside().await
    }
}

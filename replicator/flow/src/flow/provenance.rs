//! Reads the state topics of both clusters for the core's [`FlowProducers`], which decides whose batch a batch is, and publishes the
//! producer ids that it asks for.

use std::collections::BTreeSet;
use std::sync::Arc;

use strait_client::Cluster;
use strait_replicator_core::copy::{
    BatchProducer, FlowProducers, Identities, Identity, OtherWriters, ProducerIdLost, Route,
    UnpublishedOrigin, Verdict,
};
use strait_replicator_core::topic_origin::TopicOrigins;
use tracing::{debug, warn};

use crate::configuration::Flow;
use crate::state_topic::{Isolation, StateError, StateTopic, StateView};

/// Reads the source's state topic and keeps a producer id for each origin at the target.
pub(super) struct Provenance {
    producers: FlowProducers,
    source_state: StateTopic,
    view: StateView,
    target: Cluster,
    target_state: StateTopic,
}

/// What a look at the source's state topic brought.
pub(super) struct Classified {
    pub(super) verdicts: Vec<(BatchProducer, Verdict)>,
    pub(super) identities: Identities,
    pub(super) origins: Vec<String>,
}

/// Producer ids whose records are no copies of a flow's, nor what it copies.
#[derive(Clone, Debug)]
pub(super) struct WritersBeside {
    pub(super) at_source: Arc<BTreeSet<i64>>,
    pub(super) at_target: Arc<BTreeSet<i64>>,
    pub(super) own: BTreeSet<i64>,
}

/// The ends of a flow that provenance looks at.
#[derive(Clone)]
pub(super) struct FlowClusters {
    pub(super) source: Cluster,
    pub(super) source_cluster_id: String,
    pub(super) target: Cluster,
    pub(super) target_cluster_id: String,
}

impl FlowClusters {
    pub(super) fn route(&self, flow: &Flow) -> Route {
        Route {
            flow: flow.id(),
            source_cluster_id: self.source_cluster_id.clone(),
            target_cluster_id: self.target_cluster_id.clone(),
        }
    }
}

impl Provenance {
    pub(super) fn new(producers: FlowProducers, ends: FlowClusters, target_state: StateTopic) -> Self {
        let (source_state, view) = (StateTopic::of(ends.source), StateView::default());
        Self { producers, source_state, view, target: ends.target, target_state }
    }

    /// The verdict on each producer.
    pub(super) async fn classify(&mut self, unknown: &[BatchProducer]) -> Result<Classified, StateError> {
        self.read_source().await?;
        let verdicts = loop {
            match self.producers.classify(&self.view.state, unknown) {
                Ok(verdicts) => break verdicts,
                Err(UnpublishedOrigin(cluster_id)) => self.publish(&cluster_id).await?,
            }
        };
        let (identities, origins) = (self.producers.identities().clone(), self.producers.origins().to_vec());
        Ok(Classified { verdicts, identities, origins })
    }

    /// Which topics of the source are copies, as the flows that made them recorded it.
    pub(super) async fn topic_origins(&mut self) -> Result<TopicOrigins, StateError> {
        self.read_source().await?;
        Ok(TopicOrigins::of_state(&self.view.state))
    }

    async fn read_source(&mut self) -> Result<(), StateError> {
        if self.source_state.exists().await? {
            self.source_state.catch_up(&mut self.view, Isolation::OutsideTransactions).await?;
        }
        Ok(())
    }

    async fn read_target(&self) -> Result<StateView, StateError> {
        let mut view = StateView::of_producers();
        self.target_state.catch_up(&mut view, Isolation::OutsideTransactions).await?;
        Ok(view)
    }

    /// Who wrote what is no copy of this source.
    pub(super) async fn writers_beside(&mut self) -> Result<WritersBeside, StateError> {
        self.read_source().await?;
        let target = self.read_target().await?;
        let OtherWriters { at_source, at_target, own } =
            OtherWriters::of(self.producers.route(), &self.view.state, &target.state);
        Ok(WritersBeside { at_source: Arc::new(at_source), at_target: Arc::new(at_target), own })
    }

    /// Gives an origin a producer id. Another shard may have published one before, which then counts.
    async fn publish(&mut self, cluster_id: &str) -> Result<(), StateError> {
        publish_producer_id(self.producers.route(), cluster_id, &self.target, &self.target_state).await?;
        let target = self.read_target().await?;
        self.producers.learn_published(&target.state);
        if self.producers.is_full() {
            let flow = &self.producers.route().flow;
            warn!(%flow, cluster_id, "the source has records that were first produced on more clusters than Strait can track. Strait \
                treats records from the untracked clusters as produced at the source, so other flows may copy those records back to the \
                cluster that they came from");
        } else if !self.producers.origins().iter().any(|origin| origin == cluster_id) {
            return Err(StateError::Lost {
                topic: self.target_state.name(),
                reason: ProducerIdLost.to_string(),
            });
        }
        Ok(())
    }
}

/// Gets a new producer id from the target for the records of an origin, and writes it to the target's state topic.
pub(super) async fn publish_producer_id(
    route: &Route,
    origin_cluster_id: &str,
    target: &Cluster,
    state: &StateTopic,
) -> Result<(), StateError> {
    let new = target.init_producer_id().await?;
    let allocated = Identity { producer_id: new.producer_id, producer_epoch: new.producer_epoch };
    let identity = allocated.set_apart(&route.target_cluster_id);
    state.write(vec![route.producer_record(origin_cluster_id, identity)]).await?;
    debug!(flow = %route.flow, producer_id = identity.producer_id, origin_cluster_id, "stored the flow's producer id in the state topic");
    Ok(())
}

//! What the tasks of a shard have in common.

use std::rc::Rc;
use std::sync::Arc;

use tokio::sync::{Mutex, Notify, watch};

use super::ShardContext;
use crate::flow::acls::GuardedCopies;
use crate::flow::live::LiveFlow;
use crate::flow::losses::Losses;
use crate::flow::mm2::take_over::TakeOver;
use crate::flow::offsets::chunk_topic::ChunkTopic;
use crate::flow::ownership::Lease;
use crate::flow::provenance::{FlowClusters, Provenance};
use crate::flow::schemas::KnownSchemaIds;
use crate::state_topic::StateTopic;

/// What the tasks of a shard have in common.
pub(super) struct Shared {
    pub(super) context: ShardContext,
    pub(super) lease: watch::Receiver<Lease>,
    pub(super) generation: i64,
    pub(super) follows_clean_stop: bool,
    /// The flow as it is when the tasks begin; each follows what changes.
    pub(super) live: watch::Receiver<Arc<LiveFlow>>,
    pub(super) clusters: FlowClusters,
    pub(super) is_one_cluster: bool,
    pub(super) state: StateTopic,
    pub(super) chunk_topic: ChunkTopic,
    pub(super) provenance: Rc<Mutex<Provenance>>,
    pub(super) take_over: Option<Rc<TakeOver>>,
    pub(super) refresh: Arc<Notify>,
    pub(super) copies: watch::Sender<GuardedCopies>,
    pub(super) losses: Losses,
    pub(super) schema_ids: Rc<KnownSchemaIds>,
}

impl Shared {
    /// The flow as it is now.
    pub(super) fn flow(&self) -> Arc<LiveFlow> {
        self.live.borrow().clone()
    }

    /// To follow what changes of the flow.
    pub(super) fn live(&self) -> watch::Receiver<Arc<LiveFlow>> {
        self.live.clone()
    }
}

//! The tasks of a part: what the flow left is read, then each gets what it needs.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;

use futures_util::TryFutureExt;
use futures_util::future::LocalBoxFuture;
use strait_client::Cluster;
use strait_replicator_core::copy::{FlowProducers, Position, Settings};
use strait_replicator_core::distance::MOST_IN_FLIGHT;
use strait_replicator_core::state_record::RemoteTopic;
use strait_replicator_core::topic_partition::TopicPartition;
use strait_wire::batch::DecompressionLimit;
use tokio::sync::{Mutex, Notify, mpsc, watch};
use tracing::info;

use super::error::StartError;
use super::shared::Shared;
use super::{Ready, Running, ShardContext, once};
use crate::configuration::{Flow, OffsetSyncs, Rename};
use crate::flow::assignment::Assignment;
use crate::flow::copy::{CopyContext, CopyTask, producer_expiry};
use crate::flow::live::LiveFlow;
use crate::flow::losses::{self, Losses};
use crate::flow::mm2::take_over::TakeOver;
use crate::flow::offsets::chunk_topic::{ChunkTopic, StoredChunks};
use crate::flow::offsets::peers::PeerOffsets;
use crate::flow::offsets::question::Question;
use crate::flow::offsets::translator::Translator;
use crate::flow::ownership::Ownership;
use crate::flow::planner::{Planner, PlannerContext};
use crate::flow::provenance::{FlowClusters, Provenance};
use crate::flow::schemas::SchemaTask;
use crate::flow::selected_topics::renamed_before;
use crate::flow::{notes, restore};
use crate::internal_topic::InternalTopic;
use crate::status::Subject;

/// With so many Connect makes its topic of positions (`offset.storage.partitions`).
const POSITION_PARTITIONS: i32 = 25;
/// What opening one batch may need.
const DECOMPRESSION_LIMIT: DecompressionLimit = DecompressionLimit(256 << 20);

/// Makes the tasks of a shard that this instance owns, from the flow's records in the state topic.
pub(super) async fn start(
    context: &ShardContext,
    Ready { ends: clusters, is_one_cluster }: Ready,
    ownership: &Ownership,
) -> Result<Running, StartError> {
    let (shard, generation, state) = (context.shard.clone(), ownership.generation, ownership.state_topic());
    let flow = with_former_names(context.flow.clone(), &clusters).await?;
    let chunk_topic = ChunkTopic::new(
        clusters.target.clone(),
        state.offset_map(),
        flow.replication_factor,
        flow.id(),
        clusters.source_cluster_id.clone(),
    );
    let loaded = restore::load(&state, &chunk_topic, &flow, (&shard, generation), &clusters).await?;
    if !flow.has_producer_id() {
        state.write(vec![notes::record(&flow.id(), notes::ANONYMOUS_COPIES, &true.into())]).await?;
    }
    let take_over = TakeOver::read(&flow, &clusters.source, &clusters.target).await?.map(Rc::new);
    let losses = Losses::new(flow.id(), context.status.clone(), &loaded.losses);
    context.status.set_ledger(&shard, loaded.losses.into_iter().map(losses::shown).collect());
    for subject in [Subject::Start, Subject::Source, Subject::Target] {
        context.status.end_error(&shard, subject);
    }
    // A copy task clears only the errors that it has reported itself.
    context.status.end_error(&shard, Subject::Copy);
    let provenance =
        Provenance::new(loaded.producers.clone(), clusters.clone(), (state.clone(), loaded.writers));
    // The settings may have changed while the shard waited for the stored changes or for its lease. The planner's first round
    // must not copy a topic that has been excluded meanwhile.
    let settings = context.settings.borrow().clone();
    let flow = Flow { renamed_before: flow.renamed_before, ..(*settings.flow).clone() };
    let (live, following) = watch::channel(Arc::new(LiveFlow::new(flow, &settings)?));
    let shared = Rc::new(Shared {
        context: context.clone(),
        lease: ownership.lease(),
        generation,
        follows_clean_stop: ownership.follows_clean_stop,
        live: following,
        clusters,
        is_one_cluster,
        state: state.clone(),
        chunk_topic: chunk_topic.clone(),
        provenance: Rc::new(Mutex::new(provenance)),
        take_over,
        refresh: Arc::new(Notify::new()),
        copies: watch::Sender::default(),
        losses,
        schema_ids: Rc::default(),
    });
    let peers = PeerOffsets::new(&shard, &shared.clusters, state.clone(), chunk_topic.clone());
    let (translator, questions) = Translator::new(chunk_topic, peers);
    let beside: LocalBoxFuture<'static, ()> = match shard.is_first() {
        true => Box::pin(once::run(shared.clone(), translator.clone(), (loaded.acls, loaded.principals))),
        false => Box::pin(std::future::pending()),
    };
    let schemas = Box::pin(shared.schema_task().run());
    let beside = Box::pin(async { drop(futures_util::future::select(beside, schemas).await) });
    let (assignments, assigned) = mpsc::channel(1);
    let copy_task =
        shared.copy_task(&loaded.producers, loaded.chunks, assigned, (translator, questions)).await?;
    let positions = (loaded.positions, loaded.has_lost_positions);
    let planner = shared.planner(positions, loaded.remote_topics, assignments);
    info!(flow = %shard, generation, "flow is started");
    Ok(Running { shard, copy_task, planner, state, beside, live })
}

/// The flow with the topics whose copies began under another name, as with MirrorMaker 2.
async fn with_former_names(flow: Flow, clusters: &FlowClusters) -> Result<Flow, StartError> {
    if flow.rename != Rename::Identity {
        return Ok(flow);
    }
    let (source, target) = tokio::try_join!(
        clusters
            .source
            .refresh(None)
            .map_err(|source| StartError::Source { alias: flow.source.clone(), source }),
        clusters
            .target
            .refresh(None)
            .map_err(|source| StartError::Target { alias: flow.target.clone(), source }),
    )?;
    Ok(Flow { renamed_before: renamed_before(&flow, &source, &target), ..flow })
}

impl Shared {
    fn schema_task(&self) -> SchemaTask {
        SchemaTask {
            shard: self.context.shard.clone(),
            live: self.live(),
            clusters: [self.context.source.clone(), self.context.target.clone()],
            lease: self.lease.clone(),
            known: self.schema_ids.clone(),
            registries: self.context.registry.schemas.clone(),
            source: self.clusters.source.clone(),
            target: self.clusters.target.clone(),
            provenance: self.provenance.clone(),
            status: self.context.status.clone(),
        }
    }

    async fn copy_task(
        &self,
        producers: &FlowProducers,
        chunks: StoredChunks,
        assignments: mpsc::Receiver<Vec<Assignment>>,
        (translator, questions): (Translator, mpsc::Receiver<Question>),
    ) -> Result<CopyTask, StartError> {
        let (live, limits) = (self.flow(), &self.context.limits);
        let flow = &live.flow;
        let bounds = limits.bounds(self.context.shard.share.map_or(1, |share| share.of.into()));
        let FlowClusters { source, target, .. } = self.clusters.clone();
        Ok(CopyTask::new(CopyContext {
            flow: flow.clone(),
            live: self.live(),
            shard: self.context.shard.clone(),
            settings: Settings {
                window: bounds.requests_in_flight.raised_to(MOST_IN_FLIGHT),
                queue_bytes: limits.partition_fetch_bytes.saturating_mul(2),
                decompression_limit: DECOMPRESSION_LIMIT,
                delivery: flow.copy_delivery(),
            },
            route: producers.route().clone(),
            identities: producers.identities().clone(),
            origins: producers.origins().to_vec(),
            provenance: self.provenance.clone(),
            state: self.state.clone(),
            generation: self.generation,
            follows_clean_stop: self.follows_clean_stop,
            translator,
            lease: self.lease.clone(),
            bounds,
            old_after_ms: producer_expiry::old_after_ms(flow, &target).await,
            assignments,
            questions,
            offset_syncs: offset_syncs(flow, &source, &target)?,
            hand_over: hand_over(flow, &target),
            map_topic: self.chunk_topic.clone(),
            chunks,
            schema_ids: self.schema_ids.clone(),
            rack: self.context.source.client_rack.clone(),
            refresh: self.refresh.clone(),
            losses: self.losses.clone(),
            status: self.context.status.clone(),
            source,
            target,
        }))
    }

    fn planner(
        &self,
        (stored, has_lost_positions): (BTreeMap<TopicPartition, Position>, bool),
        remote_topics: BTreeMap<String, RemoteTopic>,
        assignments: mpsc::Sender<Vec<Assignment>>,
    ) -> Planner {
        let LiveFlow { flow, selection, rules, version, .. } = (*self.flow()).clone();
        let FlowClusters { source, source_cluster_id, target, target_cluster_id } = self.clusters.clone();
        Planner::new(PlannerContext {
            selection,
            live: self.live(),
            version,
            listings: self.context.listings.clone(),
            rules,
            source,
            target,
            source_login: self.context.source.clone(),
            target_login: self.context.target.clone(),
            copies: self.copies.clone(),
            source_cluster_id,
            target_cluster_id,
            is_one_cluster: self.is_one_cluster,
            provenance: self.provenance.clone(),
            remote_topics,
            state: self.state.clone(),
            generation: self.generation,
            take_over: self.take_over.clone(),
            stored,
            has_lost_positions,
            refresh: self.refresh.clone(),
            assignments,
            losses: self.losses.clone(),
            status: self.context.status.clone(),
            shard: self.context.shard.clone(),
            flow,
        })
    }
}

/// The topic for offset syncs, if they are wanted.
fn offset_syncs(
    flow: &Flow,
    source: &Cluster,
    target: &Cluster,
) -> Result<Option<InternalTopic>, StartError> {
    let policy = flow.policy().map_err(StartError::Configuration)?;
    let (cluster, other) = match flow.offset_syncs {
        OffsetSyncs::Off => return Ok(None),
        OffsetSyncs::Target => (target, flow.name_of_source()),
        OffsetSyncs::Source => (source, flow.name_of_target()),
    };
    let name = policy.offset_syncs_topic(other);
    Ok(Some(InternalTopic::new(cluster.clone(), name, flow.replication_factor)))
}

/// The topic for MirrorMaker 2's positions, if they are wanted.
fn hand_over(flow: &Flow, target: &Cluster) -> Option<InternalTopic> {
    let (name, factor) = (flow.hand_over.clone(), flow.replication_factor);
    let topic = || InternalTopic::with_partitions(target.clone(), name, POSITION_PARTITIONS, factor);
    (!flow.hand_over.is_empty()).then(topic)
}

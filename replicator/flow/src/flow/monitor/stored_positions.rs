//! Positions of a flow that copies nothing here, since it is paused, another instance runs it, or it can't start: what the state
//! topic has of them, else its copy in the data folder.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use strait_client::Cluster;
use strait_replicator_core::shares::Shard;
use strait_replicator_core::state_record::{Key, State, StoredPosition, Value};
use strait_replicator_core::topic_origin::TopicOrigins;
use tokio::time::{Instant, timeout};
use tracing::debug;

use super::cluster::WatchedCluster;
use crate::clock::unix_ms;
use crate::cluster_id::stored_id;
use crate::configuration::Flow;
use crate::flow::hidden_topics::HiddenTopicSearch;
use crate::flow::leftovers::Leftovers;
use crate::flow::notes;
use crate::flow::selected_topics::selected_topics;
use crate::state_topic::{Isolation, StateError, StateTopic, StateView};
use crate::status::{HiddenTopic, LedgerEntry, PartitionStatus, SameOffsetsStatus};
use crate::store::Store;

/// Between lists of the source's topics.
const LIST_INTERVAL: Duration = Duration::from_secs(30);
/// For what was written to the state topic since the last look.
const READ_LIMIT: Duration = Duration::from_secs(5);

/// Topic and partition, with its position.
type Positions = BTreeMap<(String, i32), (i64, Option<SameOffsetsStatus>)>;

/// Selected partitions of the source.
struct Listed {
    at: Instant,
    asked_at_ms: i64,
    /// With their remote topics.
    partitions: Vec<(String, i32, String)>,
    hidden: Vec<HiddenTopic>,
}

pub(super) struct StoredPositions<'a> {
    flow: &'a Flow,
    store: Option<&'a Store>,
    view: StateView,
    listed: Option<Listed>,
}

impl<'a> StoredPositions<'a> {
    pub(super) fn new(flow: &'a Flow, store: Option<&'a Store>) -> Self {
        Self { flow, store, view: StateView::of_shard(&Shard::whole(&flow.id())), listed: None }
    }

    /// The flow's partitions as the source has them; without a position where none is known. Before the source answered, those
    /// with a position.
    pub(super) async fn partitions(
        &mut self,
        source: &WatchedCluster,
        target: &WatchedCluster,
    ) -> Option<Vec<PartitionStatus>> {
        let Some(source) = source.cluster().await else {
            return self.without_source(target.cluster().await?).await;
        };
        let target = target.cluster().await;
        let positions = self.positions(&stored_id(&source).await?, target.clone()).await;
        if self.listed.as_ref().is_none_or(|listed| listed.at.elapsed() >= LIST_INTERVAL) {
            self.list(&source, target, &positions).await;
        }
        let listed = self.listed.as_ref()?;
        let partitions = listed.partitions.iter().map(|(topic, partition, remote_topic)| {
            let (position, same_offsets) = positions.get(&(topic.clone(), *partition)).cloned().unzip();
            let mut status =
                PartitionStatus::new((topic, *partition), remote_topic, position, None, listed.at);
            status.same_offsets = same_offsets.flatten();
            status
        });
        Some(partitions.collect())
    }

    /// When the source was asked for its topics.
    pub(super) fn listed_at_ms(&self) -> Option<i64> {
        self.listed.as_ref().map(|listed| listed.asked_at_ms)
    }

    /// The topics with a position that the source hid when it was last listed.
    pub(super) fn hidden_topics(&self) -> Vec<HiddenTopic> {
        self.listed.as_ref().map(|listed| listed.hidden.clone()).unwrap_or_default()
    }

    /// The flow's ledger as the last look has read it. While the source is away, it also has the entries of earlier sources.
    pub(super) async fn ledger(&self, source: &WatchedCluster) -> Option<Vec<LedgerEntry>> {
        let source_id =
            source.cluster().await.and_then(|source| source.cluster_id()).filter(|id| !id.is_empty());
        let id = self.flow.id();
        let entries = self.view.state.iter().filter_map(|record| match record {
            (
                Key::Loss { flow, source_cluster_id, topic, partition, first_offset },
                Value::Loss { reason, last_offset, at_ms, .. },
            ) if *flow == id && source_id.as_ref().is_none_or(|id| id == source_cluster_id) => {
                Some(LedgerEntry {
                    topic: topic.clone(),
                    partition: *partition,
                    reason: reason.clone(),
                    first_offset: *first_offset,
                    last_offset: *last_offset,
                    at_ms: *at_ms,
                })
            }
            _ => None,
        });
        (self.view.next_offset() > 0).then(|| entries.collect())
    }

    /// Frees the positions. The next look reads them, and lists the source, again.
    pub(super) fn forget(&mut self) {
        *self = Self::new(self.flow, self.store);
    }

    /// What was copied of a source that is gone.
    async fn without_source(&mut self, target: Cluster) -> Option<Vec<PartitionStatus>> {
        let id = self.flow.id();
        let policy = self.flow.policy().ok()?;
        if !matches!(timeout(READ_LIMIT, follow(target, &mut self.view)).await, Ok(Ok(()))) {
            return None;
        }
        let now = Instant::now();
        let partitions = self.view.state.iter().filter_map(|(key, value)| match (key, value) {
            (Key::Position { flow, topic, partition, .. }, Value::Position(position)) if *flow == id => {
                let remote = policy.remote_topic(self.flow.name_of_source(), topic);
                let mut status = PartitionStatus::new(
                    (topic, *partition),
                    &remote,
                    Some(position.source_offset),
                    None,
                    now,
                );
                status.same_offsets = same_offsets_of(position);
                Some(status)
            }
            _ => None,
        });
        let partitions: Vec<PartitionStatus> = partitions.collect();
        (!partitions.is_empty()).then_some(partitions)
    }

    async fn list(&mut self, source: &Cluster, target: Option<Cluster>, positions: &Positions) {
        let asked_at_ms = unix_ms();
        let Ok(metadata) = source.refresh(None).await else { return };
        // Both were checked with the configuration.
        let Ok(policy) = self.flow.policy() else { return };
        let Ok(selection) = self.flow.selection(policy) else { return };
        let mut listed = Vec::new();
        for topic in selected_topics(&selection, &metadata) {
            let remote = selection.policy.remote_topic(self.flow.name_of_source(), &topic.name);
            let partitions = topic.partitions.keys();
            listed.extend(partitions.map(|partition| (topic.name.clone(), *partition, remote.clone())));
        }
        if let Some(target) = &target
            && let Ok(Some(left_out)) = timeout(READ_LIMIT, self.left_out(source, target, &listed)).await
        {
            listed.retain(|(topic, ..)| !left_out.contains(topic));
        }
        let copied: BTreeSet<&str> = positions.keys().map(|(topic, _)| topic.as_str()).collect();
        let search = async {
            if copied.iter().all(|topic| metadata.topics.contains_key(*topic)) {
                return Some(Vec::new());
            }
            let at_target = &target?.refresh(None).await.ok()?;
            let search = HiddenTopicSearch {
                flow: self.flow,
                selection: &selection,
                source,
                at_source: &metadata,
                at_target,
            };
            search.among(copied).await.ok()
        };
        let hidden = timeout(READ_LIMIT, search).await.ok().flatten().unwrap_or_else(|| self.hidden_topics());
        self.listed = Some(Listed { at: Instant::now(), asked_at_ms, partitions: listed, hidden });
    }

    /// The topics that the flow leaves out on purpose: the copies of other topics of its target, and the unused copies of deleted ones.
    /// `None` if every topic has its remote topic, or a cluster does not answer.
    async fn left_out(
        &self,
        source: &Cluster,
        target: &Cluster,
        listed: &[(String, i32, String)],
    ) -> Option<BTreeSet<String>> {
        let at_target = target.refresh(None).await.ok()?;
        listed.iter().find(|(.., remote)| !at_target.topics.contains_key(remote))?;
        let mut state = StateTopic::of(source.clone());
        state.exists().await.ok().filter(|exists| *exists)?;
        let mut view = StateView::without_positions();
        state.catch_up(&mut view, Isolation::OutsideTransactions).await.ok()?;
        let leftovers: Leftovers =
            notes::document(&view.state, &self.flow.pair_id(), Leftovers::DOCUMENT).ok()?.unwrap_or_default();
        let mut topics = leftovers.unused(source, &*source.metadata().await, &at_target).await.ok()?;
        let (origins, target_id) = (TopicOrigins::of_state(&view.state), stored_id(target).await?);
        let copies = listed
            .iter()
            .filter(|(topic, _, remote)| origins.original_at(&target_id, topic, remote).is_some());
        topics.extend(copies.map(|(topic, ..)| topic.clone()));
        Some(topics)
    }

    async fn positions(&mut self, source_cluster_id: &str, target: Option<Cluster>) -> Positions {
        let of = |state: &State| positions_of(state, &self.flow.id(), source_cluster_id);
        let Some(target) = target else { return self.cached(of) };
        match timeout(READ_LIMIT, follow(target, &mut self.view)).await {
            Ok(Ok(())) | Err(_) => {}
            Ok(Err(error)) => {
                debug!(flow = %self.flow.id(), %error, "failed to read the stored replication positions from the target")
            }
        }
        of(&self.view.state)
    }

    /// Without the target it is unknown which copy is of it: where several have positions of the flow, none is believed.
    fn cached(&self, of: impl Fn(&State) -> Positions) -> Positions {
        let Some(store) = self.store else { return Positions::new() };
        let copies = store.copies().unwrap_or_else(|error| {
            debug!(%error, "failed to read the local cache of the state topics");
            Vec::new()
        });
        let mut found: Vec<Positions> =
            copies.iter().map(of).filter(|positions| !positions.is_empty()).collect();
        if found.len() == 1 { found.remove(0) } else { Positions::new() }
    }
}

/// Reads what is new; a target without a state topic has nothing.
async fn follow(target: Cluster, view: &mut StateView) -> Result<(), StateError> {
    let mut state = StateTopic::of(target);
    if state.exists().await? {
        state.catch_up(view, Isolation::Committed).await?;
    }
    Ok(())
}

fn same_offsets_of(position: &StoredPosition) -> Option<SameOffsetsStatus> {
    let padding_offsets = (position.source_offset - position.target_offset).max(0);
    position.alignment.as_deref().map(|alignment| SameOffsetsStatus::new(alignment, padding_offsets))
}

fn positions_of(state: &State, flow: &str, source_cluster_id: &str) -> Positions {
    let positions = state.iter().filter_map(|(key, value)| match (key, value) {
        (
            Key::Position { flow: of, source_cluster_id: source, topic, partition },
            Value::Position(position),
        ) if of == flow && source == source_cluster_id => {
            Some(((topic.clone(), *partition), (position.source_offset, same_offsets_of(position))))
        }
        _ => None,
    });
    positions.collect()
}

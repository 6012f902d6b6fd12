//! The API of the consumer.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, timeout};

use super::completed_fetch::CompletedFetch;
use super::config::ConsumerConfig;
use super::error::ConsumerError;
use super::events::{Event, Flags, Node};
use super::group::{Commit, Committer, Group, send_heartbeats};
use super::nearest_replica::NearestReplicas;
use super::record::{ConsumerGroupMetadata, Offsets};
use super::subscription::{FetchState, Position, SubscriptionState};
use crate::cluster::{Cluster, Metadata, TopicPartition};
use crate::config::ClientConfig;

/// Reads records, alone or in a group. Everything but heartbeats happens in `poll`, which can be cancelled without
/// losing records.
#[derive(Debug)]
pub struct Consumer {
    pub(super) config: ConsumerConfig,
    pub(super) cluster: Cluster,
    pub(super) group: Option<Arc<Group>>,
    pub(super) committer: Option<Committer>,
    heartbeats: Option<AbortHandle>,
    pub(super) subscriptions: SubscriptionState,
    pub(super) metadata: Arc<Metadata>,
    pub(super) events: JoinSet<Event>,
    pub(super) nodes: BTreeMap<i32, Node>,
    pub(super) nearest: NearestReplicas,
    pub(super) fetched: VecDeque<CompletedFetch>,
    pub(super) flags: Flags,
    /// Returned by the next `poll`.
    pub(super) errors: VecDeque<ConsumerError>,
}

/// A commit in progress. Dropping this does not cancel it.
#[derive(Debug)]
pub(super) struct PendingCommit {
    commit: Commit,
}

impl PendingCommit {
    pub(super) async fn done(self) -> Result<(), ConsumerError> {
        self.commit.await.unwrap_or(Err(ConsumerError::Closed))
    }
}

impl Consumer {
    /// Validates the settings. `poll` connects, so the cluster need not be available yet. `request.timeout.ms` and
    /// `default.api.timeout.ms` replace the timeouts of `cluster`. Must be called in a tokio runtime.
    pub fn new(cluster: ClientConfig, config: ConsumerConfig) -> Result<Self, ConsumerError> {
        config.check()?;
        let millis = |time_ms: i32| Duration::from_millis(time_ms.max(0).unsigned_abs().into());
        let cluster = Cluster::lazy(ClientConfig {
            request_timeout: millis(config.request_timeout_ms),
            operation_timeout: millis(config.default_api_timeout_ms),
            ..cluster
        });
        let group = config.group_id.0.as_deref().map(|id| Group::new(cluster.clone(), &config, id));
        let heartbeats = group.as_ref().map(|group| {
            tokio::spawn(send_heartbeats(Arc::downgrade(group), group.interval())).abort_handle()
        });
        Ok(Self {
            metadata: Arc::default(),
            committer: group.clone().map(Committer::spawn),
            nearest: NearestReplicas::in_rack(config.client_rack.clone()),
            config,
            cluster,
            group,
            heartbeats,
            subscriptions: SubscriptionState::default(),
            events: JoinSet::new(),
            nodes: BTreeMap::new(),
            fetched: VecDeque::new(),
            flags: Flags::default(),
            errors: VecDeque::new(),
        })
    }

    /// Subscribes to topics as a member of the group. Replaces an earlier subscription.
    pub fn subscribe(&mut self, topics: &[&str]) -> Result<(), ConsumerError> {
        self.group()?;
        self.subscriptions.subscribe(topics.iter().map(|topic| (*topic).to_owned()).collect())?;
        self.on_subscribed();
        Ok(())
    }

    /// Subscribes to all topics whose whole name matches a regular expression, including future ones.
    pub fn subscribe_pattern(&mut self, pattern: &str) -> Result<(), ConsumerError> {
        self.group()?;
        self.subscriptions.subscribe_pattern(pattern)?;
        self.flags.wants_refresh = true;
        self.on_subscribed();
        Ok(())
    }

    fn on_subscribed(&mut self) {
        if let Some(group) = &self.group {
            group.request_rejoin("topic subscription changed");
        }
    }

    /// Assigns partitions without a group's coordination. Replaces an earlier assignment.
    pub fn assign(&mut self, partitions: &[TopicPartition]) -> Result<(), ConsumerError> {
        self.subscriptions.assign_manually(partitions)?;
        self.flags.wants_refresh = true;
        Ok(())
    }

    /// The assigned partitions.
    pub fn assignment(&self) -> BTreeSet<TopicPartition> {
        self.subscriptions.partitions()
    }

    /// Sets the offset of the next record of a partition.
    pub fn seek(&mut self, partition: &TopicPartition, offset: i64) -> Result<(), ConsumerError> {
        self.subscriptions.set_state(partition, FetchState::Fetching(Position { offset, leader_epoch: None }))
    }

    /// The next offset of a partition; `None` until `poll` has found it.
    pub fn position(&self, partition: &TopicPartition) -> Option<i64> {
        self.subscriptions.position(partition).map(|position| position.offset)
    }

    /// Why partitions can't be read, if a broker can't be reached.
    pub fn unreachable(&self) -> Option<String> {
        let is_read = |partition: &TopicPartition| {
            let node = self.leader(partition).and_then(|(leader, _)| self.nodes.get(&leader));
            let is_connected =
                node.and_then(|node| node.connection.as_ref()).is_some_and(|to| !to.is_closed());
            self.position(partition).is_some() && is_connected
        };
        let partitions = self.subscriptions.partitions();
        let is_reading = !partitions.is_empty() && partitions.iter().all(is_read);
        self.cluster.unreachable().filter(|_| !is_reading)
    }

    /// Commits the positions of all partitions, with retries up to `default.api.timeout.ms`.
    pub async fn commit(&self) -> Result<(), ConsumerError> {
        self.commit_offsets(self.subscriptions.consumed()).await
    }

    /// Commits offsets, each that of the next record to read.
    pub async fn commit_offsets(&self, offsets: Offsets) -> Result<(), ConsumerError> {
        let within = Duration::from_millis(self.config.default_api_timeout_ms.max(0).unsigned_abs().into());
        self.begin_commit(offsets, Some(within))?.done().await
    }

    /// Queues a commit behind all earlier ones. It is retried only `within` a time.
    pub(super) fn begin_commit(
        &self,
        offsets: Offsets,
        within: Option<Duration>,
    ) -> Result<PendingCommit, ConsumerError> {
        let group = self.group()?;
        // A removed member must not commit: the group may be empty now, and would accept it.
        let is_removed = self.subscriptions.is_group_managed() && group.state().generation < 0;
        if is_removed && !offsets.is_empty() {
            return Err(ConsumerError::CommitFailed);
        }
        Ok(PendingCommit { commit: self.committer()?.commit(group, offsets, within)? })
    }

    /// This consumer's generation and member id.
    pub fn group_metadata(&self) -> Result<ConsumerGroupMetadata, ConsumerError> {
        Ok(self.group()?.metadata())
    }

    /// The cluster, for other calls.
    pub fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    /// Commits if that is automatic, and leaves the group, `within` this time.
    pub async fn close(mut self, within: Duration) -> Result<(), ConsumerError> {
        let deadline = Instant::now() + within;
        let committed = match self.config.commits_automatically() && self.subscriptions.is_group_managed() {
            true => timeout(within, self.commit_last_offsets(within / 2)).await.unwrap_or(Ok(())),
            false => Ok(()),
        };
        let rest = deadline.saturating_duration_since(Instant::now());
        let _ = timeout(rest, self.leave()).await;
        committed
    }

    /// A cooperative member keeps its partitions while it joins, and no later `poll` would repeat a commit that the rebalance has refused.
    async fn commit_last_offsets(&mut self, join_limit: Duration) -> Result<(), ConsumerError> {
        match self.commit().await {
            Err(ConsumerError::RebalanceInProgress) if self.flags.joining.is_some() => {
                timeout(join_limit, self.finish_join())
                    .await
                    .map_err(|_| ConsumerError::RebalanceInProgress)?;
                self.commit().await
            }
            outcome => outcome,
        }
    }

    async fn leave(&mut self) {
        let Some(group) = self.group.clone().filter(|_| self.subscriptions.is_group_managed()) else {
            return;
        };
        self.flags.abort_join();
        group.leave("the consumer is being closed").await;
    }

    pub(super) fn group(&self) -> Result<&Arc<Group>, ConsumerError> {
        self.group.as_ref().ok_or(ConsumerError::NoGroup)
    }

    fn committer(&self) -> Result<&Committer, ConsumerError> {
        self.committer.as_ref().ok_or(ConsumerError::NoGroup)
    }
}

impl Drop for Consumer {
    fn drop(&mut self) {
        if let Some(heartbeats) = &self.heartbeats {
            heartbeats.abort();
        }
    }
}

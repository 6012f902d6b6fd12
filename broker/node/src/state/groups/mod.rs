//! The group coordinator: one shard for each partition of `__consumer_offsets`. The rules are in
//! `strait_broker_core::group`; here records are written, responses delivered and deadlines kept.

// One partition of the topic.
mod shard;
// What groups see of topics and settings.
mod cluster;
// Reading it at a start.
mod load;
// When a single node joins a cluster.
mod export;
// Wakes shards at their deadlines.
mod deadline_timer;

use std::sync::Arc;

use strait_broker_core::group::{Assignors, GroupSettings, Groups, MigrationPolicy, Outcome};
use strait_wire::batch::Stamp;
use strait_wire::error_code::ErrorCode;

pub(crate) use export::export_members;

use crate::settings::{Settings, broker_keys};
use crate::state::controller::Controller;
use crate::state::group_configs::GroupConfigs;
use crate::state::leadership::Leadership;
use crate::state::shards::Shards;
use crate::state::topics::{GROUP_TOPIC, Topics};
use crate::system::clock::monotonic_ms;

pub(crate) use cluster::ClusterView;
pub(crate) use shard::GroupShard;

use deadline_timer::DeadlineTimer;

/// All groups of the broker.
#[derive(Debug)]
pub(crate) struct GroupCoordinator {
    settings: GroupSettings,
    cluster: Arc<ClusterView>,
    shards: Shards<GroupShard>,
    timer: Arc<DeadlineTimer>,
}

impl GroupCoordinator {
    /// A coordinator without groups.
    pub(crate) fn new(settings: &Settings, topics: &Arc<Topics>, configs: &Arc<GroupConfigs>) -> Self {
        let cluster = ClusterView::new(settings, Arc::clone(topics), Arc::clone(configs));
        let shards = Shards::new(GROUP_TOPIC, Arc::clone(topics), settings);
        let int = |key| i32::try_from(settings.number(key)).unwrap_or(i32::MAX);
        let assignors = settings.text(broker_keys::GROUP_CONSUMER_ASSIGNORS).split(',').map(str::trim);
        let settings = GroupSettings {
            min_session_timeout_ms: int(broker_keys::GROUP_MIN_SESSION_TIMEOUT_MS),
            max_session_timeout_ms: int(broker_keys::GROUP_MAX_SESSION_TIMEOUT_MS),
            initial_rebalance_delay_ms: int(broker_keys::GROUP_INITIAL_REBALANCE_DELAY_MS),
            max_size: settings.size(broker_keys::GROUP_MAX_SIZE),
            consumer_max_size: settings.size(broker_keys::GROUP_CONSUMER_MAX_SIZE),
            // Both were checked.
            consumer_assignors: Assignors::of_names(assignors).unwrap_or_default(),
            migration: MigrationPolicy::of_name(settings.text(broker_keys::GROUP_CONSUMER_MIGRATION_POLICY))
                .unwrap_or(MigrationPolicy::Bidirectional),
            regex_refresh_interval_ms: settings.number(broker_keys::GROUP_CONSUMER_REGEX_REFRESH_INTERVAL_MS),
            offset_metadata_max_bytes: settings.size(broker_keys::OFFSET_METADATA_MAX_BYTES),
            offsets_retention_ms: settings
                .number(broker_keys::OFFSETS_RETENTION_MINUTES)
                .saturating_mul(60_000),
            ..GroupSettings::default()
        };
        Self { settings, cluster: Arc::new(cluster), shards, timer: Arc::new(DeadlineTimer::default()) }
    }

    /// Loads the groups of new partitions, and unloads those of deleted ones. A partition that can't be read
    /// has no groups until it can.
    pub(crate) fn follow_topic(&self) {
        if self.shards.follow(|leadership| self.load(leadership)) {
            self.shards_loaded();
        }
    }

    /// A timer that ran during the load did not see the new shards, and dropped their deadlines.
    fn shards_loaded(&self) {
        self.timer.set(monotonic_ms());
    }

    /// Moves groups to the partitions that coordinate them since the topic has more than before.
    pub(crate) fn move_misplaced(&self) {
        for (shard, is_here) in self.shards.with_keys() {
            for group in shard.look(|groups| groups.misplaced(is_here)).unwrap_or_default() {
                if let Err(error) = self.move_group(&shard, &group) {
                    tracing::warn!(group, %error, "failed to move the consumer group to its new __consumer_offsets partition after partitions were added");
                }
            }
        }
    }

    fn move_group(&self, from: &GroupShard, group: &str) -> Result<(), ErrorCode> {
        let Some(records) = from.look(|groups| groups.relocated(group))? else { return Ok(()) };
        let cluster = self.cluster();
        self.shard(group)?
            .perform(Stamp::NONE, |groups, now_ms| groups.take_over(group, records, cluster, now_ms))?;
        from.perform(Stamp::NONE, |groups, _| groups.give_away(group))
    }

    /// Creates the topic when it is missing, so that there can be groups.
    pub(crate) fn ensure_started(&self, controller: &Controller) -> Result<(), ErrorCode> {
        if self.shards.ensure(controller, |leadership| self.load(leadership))? {
            self.shards_loaded();
        }
        Ok(())
    }

    fn load(&self, leadership: Leadership) -> Arc<GroupShard> {
        Arc::new(GroupShard::load(
            leadership,
            self.settings,
            Arc::clone(&self.cluster),
            Arc::clone(&self.timer),
        ))
    }

    /// What groups see of the broker.
    pub(crate) fn cluster(&self) -> &ClusterView {
        &self.cluster
    }

    /// The shard of a group.
    pub(crate) fn shard(&self, group: &str) -> Result<Arc<GroupShard>, ErrorCode> {
        self.shards.of(group)
    }

    /// The shard of a partition.
    pub(crate) fn shard_at(&self, index: i32) -> Result<Arc<GroupShard>, ErrorCode> {
        self.shards.at(index)
    }

    /// Changes a group. The result is given when its records are committed.
    pub(crate) async fn change<T>(
        &self,
        group: &str,
        change: impl FnOnce(&mut Groups, i64) -> Outcome<T>,
    ) -> Result<T, ErrorCode> {
        let shard = self.shard(group)?;
        let response = shard.perform(Stamp::NONE, change)?;
        shard.committed().await.map(|()| response)
    }

    /// Reads something of a group. The result is given when all that it shows is committed.
    pub(crate) async fn read<T>(&self, group: &str, look: impl FnOnce(&Groups) -> T) -> Result<T, ErrorCode> {
        let shard = self.shard(group)?;
        let response = shard.look(look)?;
        shard.committed().await.map(|()| response)
    }

    /// Removes what groups committed for a deleted topic.
    pub(crate) fn forget_offsets(&self, topic: &str) {
        for shard in self.shards().iter() {
            let forgotten = shard.perform(Stamp::NONE, |groups, _| Outcome {
                response: (),
                effects: groups.topic_deleted(topic),
            });
            if let Err(error) = forgotten {
                tracing::warn!(topic, %error, "failed to remove the committed offsets of a deleted topic");
            }
        }
    }

    /// The shards of the partitions that this broker leads; none before the topic is there.
    pub(crate) fn shards(&self) -> Arc<[Arc<GroupShard>]> {
        self.shards.led()
    }

    /// Whether this broker leads a partition that it has not loaded yet.
    pub(crate) fn is_loading(&self) -> bool {
        self.shards.is_loading()
    }

    /// Expires members and offsets of all shards at their deadlines, without end.
    pub(crate) async fn keep_deadlines(&self) {
        let expire = || self.shards().iter().filter_map(|shard| shard.expire()).min();
        self.timer.run(expire).await;
    }
}

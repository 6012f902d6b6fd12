//! The transaction coordinator: one shard for each partition of `__transaction_state`. The rules are in
//! `strait_broker_core::transactions`.
//!
//! Order of locks: a shard of transactions, then a shard of groups, then a partition. A thread that holds a later one
//! never takes for an earlier one.

// One partition of the topic.
mod shard;
// Markers into partitions.
mod markers;

use std::collections::BTreeSet;
use std::sync::Arc;

use strait_broker_core::producer_state::Marker;
use strait_broker_core::topic_partition::TopicPartition;
use strait_broker_core::transactions::{
    Addition, Outcome, TransactionSettings, TransactionVersion, Transactions,
};
use strait_wire::error_code::ErrorCode;

use crate::settings::{Settings, broker_keys};
use crate::state::cluster::{Cluster, Verification};
use crate::state::controller::Controller;
use crate::state::groups::GroupCoordinator;
use crate::state::leadership::Leadership;
use crate::state::partition::{LogEnd, Partition};
use crate::state::shards::{Shard, Shards};
use crate::state::topics::{TRANSACTION_TOPIC, Topics};

pub(crate) use markers::marker;
pub(crate) use shard::TransactionShard;

use markers::MarkerWriter;

/// All transactions of the broker.
#[derive(Debug)]
pub(crate) struct TransactionCoordinator {
    settings: TransactionSettings,
    markers: MarkerWriter,
    shards: Shards<TransactionShard>,
}

impl TransactionCoordinator {
    /// A coordinator without transactions.
    pub(crate) fn new(
        settings: &Settings,
        topics: &Arc<Topics>,
        groups: &Arc<GroupCoordinator>,
        cluster: Option<Arc<Cluster>>,
    ) -> Self {
        let shards = Shards::new(TRANSACTION_TOPIC, Arc::clone(topics), settings);
        let settings = TransactionSettings {
            max_timeout_ms: i32::try_from(settings.number(broker_keys::TRANSACTION_MAX_TIMEOUT_MS))
                .unwrap_or(i32::MAX),
            id_expiration_ms: settings.number(broker_keys::TRANSACTIONAL_ID_EXPIRATION_MS),
        };
        let markers = MarkerWriter::new(Arc::clone(topics), Arc::clone(groups), cluster);
        Self { settings, markers, shards }
    }

    /// Loads the transactions of new partitions, and completes those that were prepared; unloads those of deleted
    /// partitions.
    pub(crate) fn follow_topic(&self) {
        self.shards.follow(|leadership| self.load(leadership));
    }

    /// Ends the sending of markers, before logs are closed.
    pub(crate) fn resign(&self) {
        self.shards.all().iter().for_each(|shard| shard.resign());
    }

    fn load(&self, leadership: Leadership) -> Arc<TransactionShard> {
        TransactionShard::load(leadership, self.settings, self.markers.clone())
    }

    /// Moves transactional ids to the partitions that coordinate them since the topic has more than before.
    pub(crate) fn move_misplaced(&self) {
        for (shard, is_here) in self.shards.with_keys() {
            for id in shard.look(|known| known.misplaced(is_here)).unwrap_or_default() {
                if let Err(error) = self.move_id(&shard, &id) {
                    tracing::warn!(transactional_id = id, %error, "failed to move the transactional id to its new __transaction_state partition after partitions were added");
                }
            }
        }
    }

    fn move_id(&self, from: &TransactionShard, id: &str) -> Result<(), ErrorCode> {
        let Some(record) = from.look(|known| known.relocated(id))? else { return Ok(()) };
        self.shard(id)?.change(|known, _| known.take_over(record))?;
        from.change(|known, _| known.give_away(id))
    }

    /// Creates the topic when it is missing, so that there can be transactions.
    pub(crate) fn ensure_started(&self, controller: &Controller) -> Result<(), ErrorCode> {
        self.shards.ensure(controller, |leadership| self.load(leadership)).map(drop)
    }

    /// Writes a marker that a coordinator or a client sent. Returns the end of the log behind it.
    pub(crate) fn write_marker(&self, partition: &Partition, marker: Marker) -> Result<LogEnd, ErrorCode> {
        self.markers.append(partition, marker).map_err(|error| error.code())
    }

    /// Changes a transaction. The result is given when its records are committed.
    pub(crate) async fn change<T>(
        &self,
        transactional_id: &str,
        change: impl FnOnce(&mut Transactions, i64) -> Outcome<T>,
    ) -> Result<T, ErrorCode> {
        let shard = self.shard(transactional_id)?;
        let response = shard.change(change)?;
        shard.committed().await.map(|()| response)
    }

    /// On a single node: adds a partition to a transaction, or checks that its client has.
    pub(crate) fn verify(
        &self,
        transaction: Verification<'_>,
        partition: TopicPartition,
    ) -> Result<(), ErrorCode> {
        let addition = Addition {
            transactional_id: transaction.transactional_id,
            producer_id: transaction.producer.producer_id,
            producer_epoch: transaction.producer.producer_epoch,
            partitions: &BTreeSet::from([partition]),
            version: TransactionVersion::V2,
        };
        let shard = self.shard(transaction.transactional_id)?;
        let code = match transaction.adds {
            true => shard.change(|known, now_ms| known.add_partitions(addition, now_ms))?,
            false => shard
                .ask(|known| known.verify_partitions(addition))??
                .first()
                .map_or(ErrorCode::NONE, |(_, code)| *code),
        };
        if code == ErrorCode::NONE { Ok(()) } else { Err(code) }
    }

    /// The shard of a transactional id.
    pub(crate) fn shard(&self, transactional_id: &str) -> Result<Arc<TransactionShard>, ErrorCode> {
        self.shards.of(transactional_id)
    }

    /// The shards of the partitions that this broker leads; none before the topic is there.
    pub(crate) fn shards(&self) -> Arc<[Arc<TransactionShard>]> {
        self.shards.led()
    }

    /// Whether this broker leads a partition that it has not loaded yet.
    pub(crate) fn is_loading(&self) -> bool {
        self.shards.is_loading()
    }
}

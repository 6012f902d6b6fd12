//! A Kafka cluster in memory: partitions, transactions and groups by the broker's own rules. What a broker does with I/O
//! is modelled: a follower has a batch a little later, and markers are written after a transaction is decided.

// Members, assignments and committed offsets.
mod groups;
// One partition's log.
mod partition;
// The transaction coordinator.
mod transactions;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::{Rc, Weak};

use bytes::Bytes;
use strait_broker_core::group::{GroupSettings, Groups};
use strait_broker_core::produce_validation::{Depth, TopicSettings, Validation, only_batch, validate};
use strait_broker_core::producer_state::Append;
use strait_broker_core::producer_state::Marker;
use strait_broker_core::topic_partition::TopicPartition;
use strait_broker_core::transactions::{TransactionSettings, Transactions};
use strait_replicator_core::copy::{Identity, Round};
use strait_wire::batch::ControlKind;
use strait_wire::batch::{DecompressionLimit, Decompressor, StampedBatch};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::fetch::PartitionData;

use crate::executor::Executor;
use crate::network::Reply;
pub(crate) use groups::Membership;
use groups::Topics;
pub(crate) use partition::{Partition, RecordId, Removed, encoded, placed};

pub(crate) type ClusterRef = Rc<RefCell<Cluster>>;

/// The state topic, and its one partition.
pub(crate) const STATE_TOPIC: &str = "__strait_state";
/// `producer.id.expiration.ms`.
pub(crate) const PRODUCER_EXPIRATION_MS: i64 = 24 * 60 * 60 * 1_000;

/// The answer to a produced batch: its first offset.
pub(crate) type Produced = Result<i64, ErrorCode>;

struct Waiting {
    place: TopicPartition,
    base_offset: i64,
    end: i64,
    reply: Reply<Produced>,
}

/// A cluster of some brokers.
pub(crate) struct Cluster {
    pub(crate) id: String,
    executor: Executor,
    this: Weak<RefCell<Cluster>>,
    partitions: BTreeMap<TopicPartition, Partition>,
    topics: Topics,
    groups: Groups,
    transactions: Transactions,
    next_producer_id: i64,
    waiting: Vec<Waiting>,
    decompressor: Decompressor,
    /// Nobody reaches it.
    pub(crate) is_down: bool,
    /// Followers are slow, so that a new leader may lack the newest records.
    pub(crate) is_slow: bool,
    /// Chunks of offset maps: flow, partition and first offset.
    pub(crate) map_chunks: BTreeMap<(String, TopicPartition, i64), Bytes>,
    /// `message.timestamp.after.max.ms` of all topics.
    pub(crate) timestamp_after_max_ms: i64,
    /// The source partitions and offsets of the records in the dead-letter topic.
    pub(crate) dead_letters: BTreeSet<(TopicPartition, i64)>,
}

impl Cluster {
    pub(crate) fn create(executor: &Executor, id: &str, first_producer_id: i64) -> ClusterRef {
        Rc::new_cyclic(|this| {
            let settings = GroupSettings::default();
            RefCell::new(Self {
                id: id.to_owned(),
                executor: executor.clone(),
                this: this.clone(),
                partitions: BTreeMap::from([(state_partition(), Partition::default())]),
                topics: Topics::default(),
                groups: Groups::new(settings),
                transactions: Transactions::new(TransactionSettings::default(), 0),
                next_producer_id: first_producer_id,
                waiting: Vec::new(),
                decompressor: Decompressor::default(),
                is_down: false,
                is_slow: false,
                map_chunks: BTreeMap::new(),
                timestamp_after_max_ms: i64::MAX,
                dead_letters: BTreeSet::new(),
            })
        })
    }

    /// Does something at the cluster after a time.
    fn later(&self, delay_ms: u64, act: impl FnOnce(&mut Self) + 'static) {
        let this = self.this.clone();
        self.executor.later(delay_ms, move || {
            if let Some(cluster) = this.upgrade() {
                act(&mut cluster.borrow_mut());
            }
        });
    }

    pub(crate) fn create_topic(&mut self, name: &str, partitions: i32) {
        self.topics.create(name, partitions);
        for index in 0..partitions {
            self.partitions.entry(TopicPartition::new(name, index)).or_default();
        }
    }

    pub(crate) fn partition(&self, place: &TopicPartition) -> &Partition {
        &self.partitions[place]
    }

    pub(crate) fn new_producer_id(&mut self) -> i64 {
        self.next_producer_id += 1;
        self.next_producer_id
    }

    /// Validates a batch and appends it; gives where it begins and ends.
    pub(crate) fn append(
        &mut self,
        place: &TopicPartition,
        batch: &StampedBatch,
        transactional_id: Option<&str>,
    ) -> Result<(i64, i64), ErrorCode> {
        let now_ms = self.executor.unix_ms();
        let settings =
            TopicSettings { timestamp_after_max_ms: self.timestamp_after_max_ms, ..TopicSettings::default() };
        let validation = Validation {
            topic: &settings,
            depth: Depth::Full,
            version: 11,
            now_ms,
            decompression_limit: DecompressionLimit(16 << 20),
        };
        let bytes = placed(batch).bytes().clone();
        let valid = only_batch(&bytes, &validation)
            .and_then(|batch| validate(&batch, &validation, &mut self.decompressor));
        let batch = valid.map_err(|error| error.code())?.batch;
        let guard = self.verified(place, &batch, transactional_id)?;
        let partition = self.partitions.get_mut(place).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)?;
        let append = Append { guard, ..Append::CLIENT };
        let (base_offset, end) = partition.append(&batch, append).map_err(|error| error.code())?;
        self.replicate(place.clone());
        Ok((base_offset, end))
    }

    /// A produce request with `acks=all`: it is answered when the followers have the batch.
    pub(crate) fn produce(
        &mut self,
        place: TopicPartition,
        batch: &StampedBatch,
        transactional_id: Option<&str>,
        reply: Reply<Produced>,
    ) {
        match self.append(&place, batch, transactional_id) {
            Ok((base_offset, end)) => self.waiting.push(Waiting { place, base_offset, end, reply }),
            Err(code) => reply.send(Err(code)),
        }
        self.answer();
    }

    /// The requests of a round, answered with the log's end when the followers have it. `NETWORK_EXCEPTION` stands for the connection
    /// that a broker closes when it refuses a batch with `acks=0`.
    pub(crate) fn write_round(
        &mut self,
        place: TopicPartition,
        round: &Round,
        (markers, coordinator_epoch): (Identity, i32),
        reply: Reply<Produced>,
    ) {
        if let Some(Err(code)) = round.batch.as_ref().map(|sent| self.append(&place, &sent.batch, None)) {
            return reply.send(Err(if round.markers > 0 { ErrorCode::NETWORK_EXCEPTION } else { code }));
        }
        let (Identity { producer_id, producer_epoch }, timestamp) = (markers, self.executor.unix_ms());
        let kind = ControlKind::Abort;
        let marker = Marker {
            producer_id,
            producer_epoch,
            kind,
            coordinator_epoch,
            offset: 0,
            timestamp,
            transaction_version: 0,
        };
        let partition = self.partitions.get_mut(&place).expect("a remote partition");
        if let Err(error) = (0..round.markers).try_for_each(|_| partition.append_marker(marker)) {
            return reply.send(Err(error.code()));
        }
        if let Some(offset) = round.delete_below {
            if offset > partition.high_watermark {
                return reply.send(Err(ErrorCode::OFFSET_OUT_OF_RANGE));
            }
            partition.delete_below(offset);
        }
        let end = partition.end();
        self.replicate(place.clone());
        self.waiting.push(Waiting { place, base_offset: end, end, reply });
        self.answer();
    }

    /// A batch arrives once more, as from a connection that was given up.
    pub(crate) fn write_again(&self, place: TopicPartition, batch: StampedBatch) {
        self.later(self.executor.between(1, 400), move |cluster| {
            let _ = cluster.append(&place, &batch, None);
        });
    }

    fn answer(&mut self) {
        for waiting in std::mem::take(&mut self.waiting) {
            if self.partitions[&waiting.place].high_watermark >= waiting.end {
                waiting.reply.send(Ok(waiting.base_offset));
            } else {
                self.waiting.push(waiting);
            }
        }
    }

    /// Followers fetch what is there now.
    fn replicate(&mut self, place: TopicPartition) {
        let (end, epoch) = (self.partitions[&place].end(), self.partitions[&place].leader_epoch);
        let delay_ms =
            if self.is_slow { self.executor.between(100, 900) } else { self.executor.between(0, 3) };
        self.later(delay_ms, move |cluster| {
            if let Some(partition) =
                cluster.partitions.get_mut(&place).filter(|found| found.leader_epoch == epoch)
            {
                partition.replicated(end);
            }
            cluster.answer();
        });
    }

    /// A replica that was in sync leads, or, if it is unclean, one that lacks acknowledged records. Gives what is gone.
    pub(crate) fn change_leader(&mut self, place: &TopicPartition, is_unclean: bool) -> Removed {
        let executor = self.executor.clone();
        let Some(partition) = self.partitions.get_mut(place) else { return Removed::default() };
        let lowest = match is_unclean {
            true => partition.high_watermark - executor.between(1, 30) as i64,
            false => partition.high_watermark,
        };
        let mut ends = partition.bounds(lowest);
        if !is_unclean {
            ends.insert(0, lowest);
        }
        // The follower has nothing newer, or all.
        let kept = if is_unclean { 0 } else { executor.between(0, ends.len().max(1) as u64) as usize };
        let end = ends.get(kept).copied().unwrap_or(partition.end());
        let removed = partition.change_leader(end.max(partition.start));
        let (stays, gone): (Vec<Waiting>, Vec<Waiting>) =
            std::mem::take(&mut self.waiting).into_iter().partition(|waiting| waiting.place != *place);
        self.waiting = stays;
        gone.into_iter().for_each(|waiting| waiting.reply.send(Err(ErrorCode::NOT_LEADER_OR_FOLLOWER)));
        self.replicate(place.clone());
        removed
    }

    /// A partition loses up to so many offsets without a new leader epoch.
    pub(crate) fn restore(&mut self, place: &TopicPartition, offsets: i64) -> Removed {
        let Some(partition) = self.partitions.get_mut(place) else { return Removed::default() };
        let end = partition.bounds(partition.high_watermark - offsets).first().copied();
        partition.restore(end.unwrap_or(partition.end()))
    }

    pub(crate) fn delete_below(&mut self, place: &TopicPartition, offset: i64) -> Removed {
        self.partitions.get_mut(place).map(|partition| partition.delete_below(offset)).unwrap_or_default()
    }

    pub(crate) fn compact(&mut self, place: &TopicPartition) -> Removed {
        self.partitions.get_mut(place).map(Partition::compact).unwrap_or_default()
    }

    pub(crate) fn fetch(
        &self,
        place: &TopicPartition,
        from: i64,
        last_epoch: i32,
        is_committed: bool,
        most_bytes: usize,
    ) -> PartitionData {
        self.partitions[place].fetch(from, last_epoch, is_committed, most_bytes)
    }

    /// What a broker does now and then: forgets producers, aborts old transactions, ends sessions.
    pub(crate) fn keep_house(&mut self) {
        let now_ms = self.executor.unix_ms();
        for partition in self.partitions.values_mut() {
            partition.producers.remove_expired(now_ms, PRODUCER_EXPIRATION_MS);
        }
        self.abort_timed_out();
        self.expire_members();
    }
}

pub(crate) fn state_partition() -> TopicPartition {
    TopicPartition::new(STATE_TOPIC, 0)
}

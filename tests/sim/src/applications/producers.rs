//! Producers with and without transactions.

use std::collections::BTreeSet;
use std::rc::Rc;

use strait_broker_core::producer_state::next_sequence;
use strait_broker_core::topic_partition::TopicPartition;
use strait_wire::batch::{BatchBuilder, Compression, Stamp, StampedBatch};

use crate::cluster::{ClusterRef, RecordId, encoded};
use crate::world::World;

const KEYS: u64 = 12;
/// Older than any cluster remembers producers.
const OLD_MS: i64 = 30 * 60 * 60 * 1_000;
/// Further ahead than a target that checks timestamps accepts, even after an idle day.
const AHEAD_MS: i64 = 100 * 60 * 60 * 1_000;

impl World {
    /// Whether applications write now.
    pub(crate) fn is_writing(&self) -> bool {
        !self.is_idle.get() && !self.is_ending.get()
    }

    /// A cluster that takes writes now.
    fn open_cluster(&self) -> Option<ClusterRef> {
        let open: Vec<&ClusterRef> =
            self.sources().filter(|cluster| !cluster.borrow().is_down && !self.is_idle.get()).collect();
        let index = self.executor.between(0, open.len().max(1) as u64) as usize;
        open.get(index).map(|cluster| Rc::clone(cluster))
    }

    pub(crate) fn any_place(&self) -> (TopicPartition, bool) {
        let index = self.executor.between(0, self.places.len() as u64) as usize;
        self.places[index].clone()
    }

    /// The record `refused`, if it is among the ids, gets a timestamp that the target refuses.
    fn batch(
        &self,
        ids: &[RecordId],
        refused: Option<RecordId>,
        stamp: Stamp,
        key_of: impl Fn(usize) -> u32,
    ) -> StampedBatch {
        let is_old = self.plan.has_old_records && refused.is_none() && self.executor.one_in(4);
        let timestamp = self.executor.unix_ms() - if is_old { OLD_MS } else { 0 };
        let codec = if self.executor.one_in(8) { Compression::Lz4 } else { Compression::None };
        let mut builder = BatchBuilder::new(codec, timestamp);
        for (index, id) in ids.iter().enumerate() {
            let (key, value) = encoded(key_of(index), *id);
            let ahead_ms = if refused == Some(*id) { AHEAD_MS } else { 0 };
            builder.push(timestamp + ahead_ms, Some(&key), Some(&value), &[]);
        }
        builder.finish(Stamp::NONE, 0).expect("some records").restamp(stamp)
    }

    fn append(
        &self,
        cluster: &ClusterRef,
        place: &TopicPartition,
        stamp: Stamp,
        transactional_id: Option<&str>,
    ) -> bool {
        let count = self.executor.between(1, 9);
        self.append_records(cluster, place, (count, 25), stamp, transactional_id)
    }

    /// Appends a batch of `count` records. If the plan has refused records, one batch in `refused_in` has one.
    fn append_records(
        &self,
        cluster: &ClusterRef,
        place: &TopicPartition,
        (count, refused_in): (u64, u64),
        stamp: Stamp,
        transactional_id: Option<&str>,
    ) -> bool {
        let ids: Vec<RecordId> = (0..count).map(|_| self.history.new_id()).collect();
        let is_refused = self.plan.has_refused_records && self.executor.one_in(refused_in);
        let refused = is_refused.then(|| ids[self.executor.between(0, count) as usize]);
        self.history.refusable.borrow_mut().extend(refused);
        let key = self.executor.between(0, KEYS) as u32;
        let batch = self.batch(&ids, refused, stamp, |index| (key + index as u32) % KEYS as u32);
        let written = cluster.borrow_mut().append(place, &batch, transactional_id);
        if let Ok((offset, _)) = written {
            self.history.write(&cluster.borrow().id, place, offset, &ids);
        }
        written.is_ok()
    }
}

fn next(cluster: &ClusterRef, place: &TopicPartition, producer_id: i64) -> i32 {
    let cluster = cluster.borrow();
    let known = cluster.partition(place).producers.get(producer_id);
    next_sequence(known.map_or(-1, |known| known.last_sequence()))
}

/// What is in a compacted topic before anything is copied: every second record is gone soon.
pub(crate) fn fill(world: &World, cluster: &ClusterRef, place: &TopicPartition) {
    for round in 0..8_u32 {
        let ids: Vec<RecordId> = (0..200).map(|_| world.history.new_id()).collect();
        let key_of =
            |index: usize| if index.is_multiple_of(2) { 0 } else { 1_000 + round * 200 + index as u32 };
        let batch = world.batch(&ids, None, Stamp::NONE, key_of);
        let (offset, _) = cluster.borrow_mut().append(place, &batch, None).expect("nobody is against it");
        world.history.write(&cluster.borrow().id, place, offset, &ids);
    }
}

/// Writes several batches at once to the first cluster, too large to be combined.
pub(crate) fn write_burst(world: &World, place: &TopicPartition) {
    for _ in 0..world.executor.between(3, 9) {
        world.append_records(
            &world.clusters[0],
            place,
            (world.executor.between(8, 16), 6),
            Stamp::NONE,
            None,
        );
    }
}

/// One more record in each partition. A flow that has not seen a truncation notices it by the next record.
pub(crate) fn write_last_records(world: &World) {
    for cluster in world.sources() {
        for (place, _) in &world.places {
            world.append_records(cluster, place, (1, u64::MAX), Stamp::NONE, None);
        }
    }
}

/// Writes records of its own between the copies in the remote partitions.
pub(crate) async fn write_at_target(world: Rc<World>) {
    while !world.is_ending.get() {
        let pause_ms = world.executor.between(5, 600);
        world.executor.sleep(pause_ms).await;
        if world.is_writing() {
            let (place, _) = world.any_place();
            if world.flows[0].tolerates_writer(&place) {
                world.append(&world.clusters[1], &place, Stamp::NONE, None);
            }
        }
    }
}

/// Writes to any partition, with and without an idempotent producer.
pub(crate) async fn write(world: Rc<World>) {
    let ids: Vec<i64> = world.clusters.iter().map(|cluster| cluster.borrow_mut().new_producer_id()).collect();
    while !world.is_ending.get() {
        let pause_ms = world.executor.between(5, 250);
        world.executor.sleep(pause_ms).await;
        let Some(cluster) = world.open_cluster() else { continue };
        let (place, _) = world.any_place();
        let is_first = Rc::ptr_eq(&cluster, &world.clusters[0]);
        let producer_id = ids[usize::from(!is_first)];
        let stamp = match world.executor.one_in(2) {
            true => Stamp::NONE,
            false => Stamp {
                producer_id,
                producer_epoch: 0,
                base_sequence: next(&cluster, &place, producer_id),
                transactional: false,
            },
        };
        world.append(&cluster, &place, stamp, None);
    }
}

/// Writes in transactions, of which some are aborted and some forgotten.
pub(crate) async fn write_in_transactions(world: Rc<World>) {
    while !world.is_ending.get() {
        let pause_ms = world.executor.between(50, 1_500);
        world.executor.sleep(pause_ms).await;
        if let Some(cluster) = world.open_cluster() {
            transact(&world, &cluster).await;
        }
    }
}

async fn transact(world: &Rc<World>, cluster: &ClusterRef) {
    const ID: &str = "application";
    let Ok(identity) = cluster.borrow_mut().init_producer(ID) else { return };
    let mut places = BTreeSet::new();
    for _ in 0..world.executor.between(1, 6) {
        if cluster.borrow().is_down {
            break;
        }
        let (place, _) = world.any_place();
        places.insert(place.clone());
        if !cluster.borrow_mut().add_partitions(ID, identity, &places).is_ok() {
            return;
        }
        let stamp = Stamp {
            producer_id: identity.producer_id,
            producer_epoch: identity.producer_epoch,
            base_sequence: sequence_in(cluster, &place, identity.producer_id, identity.producer_epoch),
            transactional: true,
        };
        if !world.append(cluster, &place, stamp, Some(ID)) {
            return;
        }
        let pause_ms = world.executor.between(1, 120);
        world.executor.sleep(pause_ms).await;
    }
    // A process that is gone leaves its transaction open until the next one comes, or the time is over.
    if !world.executor.one_in(8) {
        let is_commit = !world.executor.one_in(3);
        let _ = cluster.borrow_mut().end_transaction(ID, identity, is_commit);
    }
}

/// Each epoch begins at 0.
fn sequence_in(cluster: &ClusterRef, place: &TopicPartition, producer_id: i64, epoch: i16) -> i32 {
    let is_same = |known: &ClusterRef| {
        known.borrow().partition(place).producers.get(producer_id).is_some_and(|known| known.epoch() == epoch)
    };
    if is_same(cluster) { next(cluster, place, producer_id) } else { 0 }
}

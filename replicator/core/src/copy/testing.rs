//! Partitions and batches for the tests of the machines around a partition.

use bytes::Bytes;
use strait_wire::batch::{BatchBuilder, ClosedBatch, Compression, DecompressionLimit, Stamp};
use strait_wire::ids::Uuid;
use strait_wire::message::fetch::PartitionData;

use super::identity::{Identities, Identity};
use super::partition::{BatchOutcome, Delivery, PartitionReplicator, Settings};
use super::position::{Position, Sequences, TargetEnd};
use super::route::Route;
use super::slot::PartitionSlot;
use crate::rewrite::{LeftOut, Prepared};

/// The producer id of the flow.
pub(super) const OWN: i64 = 7;

pub(super) fn identity(producer_id: i64) -> Identity {
    Identity { producer_id, producer_epoch: 0 }
}

/// A flow between two clusters whose ids are their aliases.
pub(super) fn route(source: &str, target: &str) -> Route {
    let flow = format!("{source}--{target}");
    Route { flow, source_cluster_id: source.to_owned(), target_cluster_id: target.to_owned(), affixes: None }
}

impl PartitionSlot for PartitionReplicator {
    fn replicator(&self) -> Option<&PartitionReplicator> {
        Some(self)
    }

    fn replicator_mut(&mut self) -> Option<&mut PartitionReplicator> {
        Some(self)
    }
}

/// A target partition with so many records, all of them ours.
pub(super) fn target_with(records: i64) -> TargetEnd {
    TargetEnd {
        sequences: Sequences::beginning_at(records),
        log_end: records,
        batches: None,
        extent: None,
        ..TargetEnd::default()
    }
}

/// A partition at `offset` in leader epoch 0, whose target has `at_target` records.
pub(super) fn running(offset: i64, at_target: i64) -> PartitionReplicator {
    let mut replicator =
        starting(Position { leader_epoch: 0, ..Position::resuming_at(Uuid::ZERO, offset, offset) });
    replicator.end_wait_for_late_requests(false);
    replicator.on_target_end(&target_with(at_target), 0);
    replicator
}

/// A partition that knows only what an earlier one has stored.
pub(super) fn restarted(earlier: &mut PartitionReplicator) -> PartitionReplicator {
    earlier.settle_fingerprint(true);
    let origins = ["east".to_owned()];
    starting(Position::from_stored(&earlier.position_to_store().0.to_stored(&origins, 0), &origins))
}

pub(super) fn starting(position: Position) -> PartitionReplicator {
    let decompression_limit = DecompressionLimit(1 << 20);
    let settings =
        Settings { window: 5, queue_bytes: 1 << 20, decompression_limit, delivery: Delivery::Once };
    PartitionReplicator::new(settings, position, false)
}

/// Ten records with this value, from `base` on.
pub(super) fn batch(base: i64, leader_epoch: i32, value: &'static str) -> Prepared {
    batch_of(base, leader_epoch, [value; 10])
}

pub(super) fn batch_of(base: i64, leader_epoch: i32, values: [&'static str; 10]) -> Prepared {
    let mut builder = BatchBuilder::new(Compression::None, 0);
    values.into_iter().for_each(|value| builder.push(0, None, Some(&Bytes::from(value)), &[]));
    let mut bytes = builder.finish(Stamp::NONE, base).expect("a small batch").bytes().to_vec();
    bytes[12..16].copy_from_slice(&leader_epoch.to_be_bytes());
    Prepared::closed(ClosedBatch::new(bytes.into()).expect("a whole batch"), base + 10)
}

/// A [`batch`] at the target, whose sequences equal its offsets.
pub(super) fn at_target(base: i64, producer_id: i64, value: &'static str) -> ClosedBatch {
    stamped(batch(base, 0, value).batch().expect("data"), producer_id)
}

/// Producer ids above the flow's write in transactions.
pub(super) fn stamped(batch: &ClosedBatch, producer_id: i64) -> ClosedBatch {
    let (base_offset, transactional) = (batch.header().base_offset, producer_id > OWN);
    let stamped = batch.restamp(Stamp {
        producer_id,
        producer_epoch: 0,
        base_sequence: base_offset as i32,
        transactional,
    });
    let mut bytes = [stamped.head.to_vec(), stamped.payload.to_vec()].concat();
    bytes[..8].copy_from_slice(&base_offset.to_be_bytes());
    ClosedBatch::new(bytes.into()).expect("a whole batch")
}

/// What a broker with this log returns from an offset on.
pub(super) fn response(log: &[ClosedBatch], offset: i64) -> PartitionData {
    let batches = log.iter().filter(|batch| batch.header().next_offset() > offset);
    let records = Vec::from_iter(batches.map(|batch| batch.bytes().clone()));
    PartitionData { records: Some(records.into()), ..PartitionData::default() }
}

/// A source with this log answers the partition's next fetch, if there is one.
pub(super) fn respond(replicator: &mut PartitionReplicator, log: &[Prepared]) {
    let Some(offset) = replicator.fetch_offset() else { return };
    let batches = Vec::from_iter(log.iter().filter_map(Prepared::batch).cloned());
    let Some(from) = replicator.admit_response(&response(&batches, offset), true) else { return };
    replicator.note_batches(from, batches.iter(), &LeftOut::default());
    let items = Vec::from_iter(log.iter().filter(|item| item.source_next > from).cloned());
    let next = items.last().map_or(from, |last| last.source_next);
    replicator.on_fetched(items, next);
}

/// A target with this log answers the partition's reads.
pub(super) fn read_back(replicator: &mut PartitionReplicator, log: &[ClosedBatch]) {
    while let Some(read) = replicator.poll_target_read() {
        replicator.on_target_read(read, &response(log, read.offset), &Identities::new(identity(OWN)));
    }
}

pub(super) fn fetch(replicator: &mut PartitionReplicator, batches: Vec<Prepared>) {
    let next = batches.last().expect("a batch").source_next;
    replicator.on_fetched(batches, next);
}

/// Sends the next batch, and returns whether there was one.
pub(super) fn send(replicator: &mut PartitionReplicator) -> bool {
    let identities = Identities::new(identity(OWN));
    replicator.take_outgoing(&identities).is_some()
}

/// Stores the layout of all queued batches, and sends them. The target acknowledges them from `base_offset` on.
pub(super) fn write_all(replicator: &mut PartitionReplicator, mut base_offset: i64) {
    if replicator.take_unstored_layout() {
        replicator.on_position_stored();
    }
    while send(replicator) {
        replicator.on_outcome(BatchOutcome::Acked { base_offset }, 0);
        base_offset += 10;
    }
}

//! Partitions and batches for the tests of the machines around a partition.

use bytes::Bytes;
use strait_wire::batch::{BatchBuilder, Compression, DecompressionLimit, Stamp};
use strait_wire::ids::Uuid;

use super::identity::{Identities, Identity};
use super::partition::{BatchOutcome, Delivery, PartitionReplicator, Settings};
use super::position::{Position, Sequences, TargetEnd};
use super::route::Route;
use super::slot::PartitionSlot;
use crate::rewrite::{Prepared, PreparedKind, SourceOffsets};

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
    let origins = ["east".to_owned()];
    starting(Position::from_stored(&earlier.position_to_store().0.to_stored(&origins, 0), &origins))
}

fn starting(position: Position) -> PartitionReplicator {
    let decompression_limit = DecompressionLimit(1 << 20);
    let settings =
        Settings { window: 5, queue_bytes: 1 << 20, decompression_limit, delivery: Delivery::Once };
    PartitionReplicator::new(settings, position, false)
}

/// Ten records with this value, from `base` on.
pub(super) fn batch(base: i64, leader_epoch: i32, value: &'static str) -> Prepared {
    let mut builder = BatchBuilder::new(Compression::None, 0);
    for _ in 0..10 {
        builder.push(0, None, Some(&Bytes::from(value)), &[]);
    }
    let batch = builder.finish(Stamp::NONE, base).expect("a small batch");
    let kind = PreparedKind::Data { batch, offsets: SourceOffsets::Contiguous, opened: false };
    Prepared::new(base, base + 10, leader_epoch, kind)
}

pub(super) fn fetch(replicator: &mut PartitionReplicator, batches: Vec<Prepared>) {
    let next = batches.last().expect("a batch").source_next;
    replicator.on_fetched(batches, next);
}

/// Sends the next batch, and returns whether there was one.
pub(super) fn send(replicator: &mut PartitionReplicator) -> bool {
    let identities = Identities::new(Identity { producer_id: 7, producer_epoch: 0 });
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

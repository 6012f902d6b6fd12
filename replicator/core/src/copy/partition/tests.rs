//! The partition's machine by table and by seed: whatever fails, the target gets each record once and in order.

use bytes::Bytes;
use strait_wire::batch::{
    BatchBuilder, ClosedBatch, Compression, DecompressionLimit, Entry, Stamp, closed_batches, open,
};
use strait_wire::error_code::ErrorCode;
use strait_wire::ids::Uuid;

use super::*;
use crate::coalesce::CoalesceRules;
use crate::copy::StateName;
use crate::copy::identity::{Identities, Identity, Origin};
use crate::copy::position::{Position, Sequence, Sequences, TargetEnd, WrittenBatch};
use crate::copy::state::{PartitionState, Side};
use crate::offset_map::OffsetMap;
use crate::rewrite::{Prepared, PreparedKind, SourceOffsets};

const SETTINGS: Settings = Settings {
    window: 5,
    queue_bytes: 1 << 20,
    decompression_limit: DecompressionLimit(1 << 20),
    delivery: Delivery::Once,
};

const RULES: WriteRules = WriteRules {
    source_is_compacted: false,
    coalesce: CoalesceRules {
        small_batch_bytes: 1_000,
        max_batch_bytes: 100_000,
        decompression_limit: SETTINGS.decompression_limit,
    },
};

fn identities() -> Identities {
    let mut identities = Identities::new(Identity { producer_id: 7, producer_epoch: 0 });
    identities.set(Origin(1), Identity { producer_id: 8, producer_epoch: 0 });
    identities
}

/// A position whose sequence equals its source offset, as that of a partition that was copied from offset 0.
fn position(offset: i64) -> Position {
    Position { leader_epoch: 0, ..Position::resuming_at(Uuid::default(), offset, 0) }
}

fn ours(offset: i64) -> TargetEnd {
    TargetEnd {
        sequences: Sequences::beginning_at(offset),
        log_end: offset,
        batches: None,
        extent: None,
        ..TargetEnd::default()
    }
}

fn nothing() -> TargetEnd {
    TargetEnd::default()
}

fn send(replicator: &mut PartitionReplicator) -> Option<Outgoing> {
    replicator.take_outgoing(&identities())
}

/// Fetches a batch of which the target holds records.
fn fetch_again(replicator: &mut PartitionReplicator, item: &Prepared) {
    replicator.on_fetched(vec![item.clone()], item.source_next);
}

/// The batch as the target receives it.
fn closed(outgoing: &Outgoing) -> ClosedBatch {
    let bytes = [outgoing.batch.head.to_vec(), outgoing.batch.payload.to_vec()].concat();
    ClosedBatch::new(Bytes::from(bytes)).expect("a whole batch")
}

/// A batch of records whose values are their source offsets.
fn batch(base: i64, count: i64) -> Prepared {
    batch_at(base, count, 0)
}

fn batch_at(base: i64, count: i64, timestamp: i64) -> Prepared {
    let mut builder = BatchBuilder::new(Compression::None, timestamp);
    for offset in base..base + count {
        builder.push(timestamp, None, Some(&Bytes::from(offset.to_string())), &[]);
    }
    let batch = builder.finish(Stamp::NONE, base).expect("a small batch");
    let kind = PreparedKind::Data { batch, offsets: SourceOffsets::Contiguous, opened: false };
    Prepared::new(base, base + count, 0, kind)
}

fn running(offset: i64) -> PartitionReplicator {
    let mut replicator = PartitionReplicator::new(SETTINGS, position(offset), false);
    replicator.end_wait_for_late_requests(false);
    assert!(replicator.poll_target_end(0));
    replicator.on_target_end(&nothing(), 0);
    assert_eq!(replicator.state(), &PartitionState::Running);
    replicator
}

#[test]
fn nothing_is_fetched_before_the_tail_is_read() {
    let mut replicator = PartitionReplicator::new(SETTINGS, position(5), false);
    assert_eq!(replicator.fetch_offset(), None);
    assert!(replicator.poll_target_end(0));
    assert!(!replicator.poll_target_end(0), "the tail is read once at a time");
    replicator.on_target_end(&nothing(), 0);
    assert_eq!(replicator.fetch_offset(), Some(5));
}

#[test]
fn a_reset_maps_its_offset_behind_what_was_copied_beyond_the_position() {
    for is_end_read in [false, true] {
        let mut replicator = PartitionReplicator::new(SETTINGS, running(0).position_to_store().0, false);
        if is_end_read {
            replicator.on_target_end(&ours(25), 0);
        }
        replicator.move_to(50);
        replicator.resume(0);
        replicator.on_target_end(&ours(25), 0);
        assert_eq!((replicator.map().end().source, replicator.map().end().target), (50, 25), "{is_end_read}");
    }
}

#[test]
fn one_batch_is_in_flight_until_the_first_acknowledgement() {
    let mut replicator = running(0);
    replicator.on_fetched((0..8).map(|index| batch(index * 10, 10)).collect(), 80);
    assert!(send(&mut replicator).is_some());
    assert!(send(&mut replicator).is_none());
    replicator.on_outcome(BatchOutcome::Acked { base_offset: 0 }, 0);
    let sent = std::iter::from_fn(|| send(&mut replicator)).count();
    assert_eq!(sent, 5);
}

#[test]
fn after_a_refusal_the_tail_is_read_when_nothing_is_in_flight() {
    let mut replicator = running(0);
    replicator.on_fetched((0..3).map(|index| batch(index * 10, 10)).collect(), 30);
    send(&mut replicator);
    replicator.on_outcome(BatchOutcome::Acked { base_offset: 0 }, 0);
    send(&mut replicator);
    send(&mut replicator);
    replicator.on_outcome(BatchOutcome::Refused { code: ErrorCode::NOT_LEADER_OR_FOLLOWER }, 0);
    assert!(!replicator.poll_target_end(60_000), "a batch is still in flight");
    replicator.on_outcome(BatchOutcome::Refused { code: ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER }, 0);
    assert!(!replicator.poll_target_end(0), "not before the backoff");
    assert!(replicator.poll_target_end(60_000));
    replicator.on_target_end(&ours(10), 0);
    assert_eq!(replicator.fetch_offset(), Some(10));
}

#[test]
fn a_batch_that_the_target_holds_in_part_is_rebuilt() {
    let mut replicator = running(0);
    replicator.on_fetched(vec![batch(0, 10)], 10);
    send(&mut replicator);
    replicator.on_outcome(BatchOutcome::Ambiguous, 0);
    assert!(replicator.poll_target_end(60_000));
    replicator.on_target_end(&ours(4), 0);
    fetch_again(&mut replicator, &Prepared { leader_epoch: 3, ..batch(0, 10) });
    // The source compares both: with an earlier epoch it would say that its log was truncated.
    assert_eq!((replicator.position().source_offset, replicator.position().leader_epoch), (4, 3));
    let outgoing = send(&mut replicator).expect("the rest");
    assert_eq!(outgoing.records, 6);
}

/// The target has 10 records beyond the position when retention moves the source's start.
#[test]
fn retention_into_what_was_copied_skips_nothing_and_says_what_may_come_twice() {
    for (log_start, lost, first_sent, repeated) in
        [(4, (4, 3), 10, 4), (10, (10, 9), 10, 10), (15, (10, 14), 15, 10)]
    {
        let mut replicator = PartitionReplicator::new(SETTINGS, position(0), false);
        replicator.end_wait_for_late_requests(false);
        assert!(replicator.poll_target_end(0));
        replicator.on_target_end(&ours(10), 0);
        assert_eq!((replicator.on_retention_gap(log_start), replicator.repeated()), (Some(lost), repeated));
        fetch_again(&mut replicator, &batch(log_start, 20 - log_start));
        assert_eq!(replicator.position().sequences, Sequences::beginning_at(10));
        assert_eq!(send(&mut replicator).expect("the rest").records, 20 - first_sent);
    }
}

#[test]
fn a_target_that_lost_records_stops_the_partition() {
    let mut replicator =
        PartitionReplicator::new(SETTINGS, Position { target_offset: 50, ..position(50) }, false);
    assert!(replicator.poll_target_end(0));
    replicator.on_target_end(&ours(40), 0);
    assert_eq!(
        replicator.state(),
        &PartitionState::Truncated { side: Side::Target, first_offset: 40, last_offset: 49 }
    );
    assert_eq!(replicator.fetch_offset(), None);
}

#[test]
fn a_refused_batch_is_cut_until_the_record_stands_alone() {
    let mut replicator = running(0);
    let mut taken = Vec::new();
    let refused = (0..40).find_map(|_| {
        if replicator.poll_target_end(u64::MAX) {
            let written = taken.len() as i64;
            replicator.on_target_end(&ours(written), 0);
        }
        if let Some(offset) = replicator.fetch_offset()
            && offset < 10
        {
            replicator.on_fetched(vec![batch(offset, 10 - offset)], 10);
        }
        let outgoing = send(&mut replicator)?;
        let first: i64 = closed(&outgoing).header().base_sequence.into();
        let holds_bad = (first..first + outgoing.records).contains(&6);
        let outcome = if holds_bad {
            BatchOutcome::Refused { code: ErrorCode::INVALID_RECORD }
        } else {
            let base_offset = taken.len() as i64;
            taken.extend(first..first + outgoing.records);
            BatchOutcome::Acked { base_offset }
        };
        replicator.on_outcome(outcome, 0);
        replicator.refused()
    });
    assert_eq!(refused, Some(RefusedRecord { offset: 6, code: ErrorCode::INVALID_RECORD }));
    assert_eq!(taken, [0, 1, 2, 3, 4, 5]);
    assert_eq!(replicator.state().name(), StateName::Refused);
    replicator.resume_without_refused(0);
    assert!(replicator.poll_target_end(0));
}

#[test]
fn origins_do_not_fly_together() {
    let mut replicator = running(0);
    let other = Prepared { origin: Origin(1), ..batch(10, 10) };
    replicator.on_fetched(vec![batch(0, 10), other], 20);
    assert!(send(&mut replicator).is_some());
    assert!(send(&mut replicator).is_none());
    replicator.on_outcome(BatchOutcome::Acked { base_offset: 0 }, 0);
    assert!(send(&mut replicator).is_some());
    replicator.on_outcome(BatchOutcome::Acked { base_offset: 10 }, 0);
    assert_eq!(replicator.position().sequences.get(Origin(1)), Sequence::from_offset(10));
    assert_eq!(replicator.position().sequences.get(Origin::SOURCE), Sequence::from_offset(10));
}

#[test]
fn a_truncated_target_is_copied_again_when_the_place_is_known() {
    let mut replicator =
        PartitionReplicator::new(SETTINGS, Position { target_offset: 50, ..position(50) }, false);
    assert!(replicator.poll_target_end(0));
    replicator.on_target_end(&ours(40), 0);
    assert_eq!(replicator.accept_truncated_target(&ours(40), 0), Some(40));
    assert!(replicator.poll_target_end(0));
    replicator.on_target_end(&ours(40), 0);
    assert_eq!(replicator.fetch_offset(), Some(40));
}

/// A crash can leave a position that is behind what the target has.
#[test]
fn what_the_target_has_beyond_a_position_is_not_counted_at_another_place() {
    for (is_end_read, restarts) in [(false, false), (true, false), (false, true), (true, true)] {
        let at = Position { target_offset: 10, ..position(10) };
        let mut replicator = PartitionReplicator::new(SETTINGS, at, false);
        if is_end_read {
            assert!(replicator.poll_target_end(0));
            replicator.on_target_end(&ours(20), 0);
        }
        replicator.move_to(100);
        replicator.resume(0);
        if restarts {
            let (stored, _) = replicator.position_to_store();
            let adopts_sequences = stored.sequences.is_empty();
            replicator = PartitionReplicator::new(SETTINGS, stored, adopts_sequences);
        }
        assert!(replicator.poll_target_end(0));
        replicator.on_target_end(&ours(20), 0);
        replicator.on_fetched(vec![batch(100, 10)], 110);
        let sent = send(&mut replicator).expect("nothing of it is at the target");
        assert_eq!(
            (sent.records, replicator.position().source_offset),
            (10, 100),
            "{is_end_read} {restarts}"
        );
    }
}

/// A partition of which every other source offset was copied, from 100 on, to a target that held 10 records of others.
fn copied_with_holes() -> PartitionReplicator {
    let mut map = OffsetMap::new(100, 10);
    for record in 0..50 {
        map.push(100 + 2 * record, 10 + record, 1).expect("in order");
    }
    map.advance(200);
    let sequences = Sequences::beginning_at(50);
    let at = Position { target_offset: 60, sequences, map: map.open_part(), ..position(200) };
    let mut replicator = PartitionReplicator::new(SETTINGS, at, false);
    assert!(replicator.poll_target_end(0));
    replicator
}

#[test]
fn what_a_target_lost_is_found_by_the_offset_map() {
    let mut replicator = copied_with_holes();
    let tail = TargetEnd { log_end: 40, ..ours(30) };
    replicator.on_target_end(&tail, 0);
    assert_eq!(replicator.state().name(), StateName::Truncated);
    assert_eq!(
        replicator.accept_truncated_target(&tail, 0),
        Some(160),
        "30 records are there, each with an offset between"
    );
    assert_eq!(replicator.position().sequences.get(Origin::SOURCE), Sequence::from_offset(30));
}

#[test]
fn an_empty_target_gets_everything_again() {
    let mut replicator = copied_with_holes();
    replicator.on_target_end(&nothing(), 0);
    assert_eq!(
        replicator.accept_truncated_target(&nothing(), 0),
        Some(0),
        "what was copied first is not known"
    );
    let mut map = OffsetMap::new(100, 0);
    map.push(100, 0, 50).expect("in order");
    let at = Position { target_offset: 50, map: map.open_part(), ..position(150) };
    let mut replicator = PartitionReplicator::new(SETTINGS, at, false);
    assert!(replicator.poll_target_end(0));
    replicator.on_target_end(&nothing(), 0);
    assert_eq!(replicator.accept_truncated_target(&nothing(), 0), Some(100), "copying began there");
}

#[test]
fn a_partition_that_is_held_has_no_position_to_store() {
    let mut replicator = PartitionReplicator::new(SETTINGS, position(0), true);
    replicator.hold(PartitionState::Diverged { detail: "nobody knows".to_owned() });
    replicator.store_again();
    assert!(replicator.take_changed_position().is_none());
    assert!(!replicator.poll_target_end(0));
    assert_eq!(replicator.fetch_offset(), None);
}

#[test]
fn what_may_be_written_twice_is_counted_and_carries_no_producer() {
    let settings = Settings { delivery: Delivery::AtLeastOnce, ..SETTINGS };
    let at = Position { target_offset: 40, ..position(50) };
    let mut replicator = PartitionReplicator::new(settings, at, false);
    assert!(replicator.poll_target_end(0));
    replicator.on_target_end(&TargetEnd { log_end: 47, ..nothing() }, 0);
    assert_eq!(replicator.repeated(), 7);
    assert_eq!(replicator.fetch_offset(), Some(50));
    replicator.on_fetched(vec![batch(50, 10), batch(60, 10)], 70);
    let outgoing = replicator.take_outgoing(&Identities::default()).expect("a batch");
    let sent = [outgoing.batch.head.to_vec(), outgoing.batch.payload.to_vec()].concat();
    let Some(Ok(Entry::Closed(sent))) = closed_batches(Bytes::from(sent)).next() else { panic!("a batch") };
    assert_eq!((sent.header().producer_id, sent.header().base_sequence), (-1, -1));
    assert!(replicator.take_outgoing(&Identities::default()).is_none(), "order is kept by one in flight");
    replicator.on_outcome(BatchOutcome::Acked { base_offset: 47 }, 0);
    assert!(replicator.take_outgoing(&Identities::default()).is_some());
    assert!(replicator.take_outgoing(&Identities::default()).is_none());
    assert!(replicator.position().sequences.is_empty());
}

#[test]
fn sequences_are_taken_over_after_copying_at_least_once() {
    let mut map = OffsetMap::new(0, 0);
    map.push(0, 0, 50).expect("in order");
    let sequences = Sequences::default();
    let at = Position { target_offset: 50, sequences, map: map.open_part(), ..position(50) };
    let mut replicator = PartitionReplicator::new(SETTINGS, at, true);
    assert!(replicator.poll_target_end(0));
    replicator.on_target_end(&TargetEnd { log_end: 60, ..ours(20) }, 0);
    replicator.on_fetched(vec![batch(50, 10)], 60);
    let outgoing = send(&mut replicator).expect("a batch");
    assert_eq!((outgoing.records, replicator.repeated()), (10, 10));
    assert_eq!(replicator.position().sequences.get(Origin::SOURCE), Sequence::from_offset(20));
    let found = replicator.map().locate(crate::offsets::Upstream::offset(30));
    assert!(matches!(found, crate::offset_map::Located::Known(crate::offset_map::Translation::Exact(_))));
}

// A broker's rules against the machine, by seed.
mod faults;
// A target that expires producers.
mod expiry;
// The sequence of the first batch in a remote partition.
mod first_sequence;
// Batches that are combined while they wait.
mod combining;
// Compacted and old records, and requests that arrive late.
mod layouts;
// A target that acknowledges batches after it has lost records.
mod emptied_target;
// A changed filter.
mod filter_change;
// Records beyond the position, with equal offsets.
mod same_offsets;

//! What a partition makes of records beyond its position that it cannot simply count off.

use super::*;
use crate::copy::testing::{OWN, at_target, batch, fetch, read_back};
use crate::copy::{Alignment, LogExtent, is_hole_filler};
use crate::offset_map::{Located, OffsetMap, Translation};
use crate::offsets::{Downstream, Upstream};

fn started(position: Position, is_compacted: bool) -> PartitionReplicator {
    let adopts_sequences = position.sequences.is_empty();
    let mut partition = PartitionReplicator::new(SETTINGS, position, adopts_sequences);
    let coalesce = CoalesceRules { small_batch_bytes: 0, ..RULES.coalesce };
    partition.set_rules(WriteRules { source_is_compacted: is_compacted, coalesce });
    partition.keep_offsets(offset_rules(None));
    partition
}

fn offset_rules(required_codec: Option<Compression>) -> SameOffsetRules {
    SameOffsetRules {
        abilities: Abilities::ALL.into(),
        may_delete: true,
        deletes_older_records: false,
        required_codec,
    }
}

/// Offset and sequence 100 on both sides, in leader epoch 0.
fn position() -> Position {
    let alignment = Some(Alignment::default());
    Position { leader_epoch: 0, alignment, ..Position::resuming_at(Uuid::ZERO, 100, 100) }
}

/// Beyond [`position`], the target has so many markers and then so many records.
fn target(markers: i64, records: i64) -> TargetEnd {
    let (log_end, base_sequence) = (100 + markers + records, Sequence::from_offset(100));
    let written = WrittenBatch { origin: Origin::SOURCE, base_sequence, base_offset: 100 + markers, records };
    TargetEnd {
        sequences: Sequences::beginning_at(100 + records),
        log_end,
        batches: Some(vec![written]),
        extent: Some(LogExtent { log_start: 0, leader_end: log_end, own_markers: Some(markers) }),
        ..TargetEnd::default()
    }
}

/// First offset, last offset and shift.
type Range = (i64, i64, i64);

fn late(partition: &PartitionReplicator) -> Vec<Range> {
    let ranges = partition.position().alignment.iter().flat_map(|alignment| &alignment.late);
    ranges.map(|late| (late.first_offset, late.last_offset, late.shift)).collect()
}

/// Markers and records beyond the position, and the range that is reported if they are passed over.
const PASSED: [(i64, i64, Option<Range>); 4] =
    [(0, 0, None), (3, 0, None), (0, 10, None), (3, 10, Some((100, 112, 3)))];

#[test]
fn a_reset_reports_the_uncounted_records_unless_their_offsets_are_proven() {
    for (markers, records, expected) in PASSED {
        let mut partition = started(position(), false);
        partition.on_target_end(&target(markers, records), 0);
        partition.reset_to(500);
        assert_eq!(partition.repeated(), records.unsigned_abs());
        assert_eq!(late(&partition), Vec::from_iter(expected), "{markers} markers, {records} records");
    }
}

#[test]
fn a_position_that_was_left_before_the_end_was_read_is_checked_after_a_restart() {
    for (markers, records, expected) in PASSED {
        let mut partition = started(position(), false);
        partition.reset_to(400);
        partition.reset_to(500);
        let origins = ["east".to_owned()];
        let stored = partition.position_to_store().0.to_stored(&origins, 1);
        let mut partition = started(Position::from_stored(&stored, &origins), false);
        assert!(partition.poll_end_question(0).expect("a question").needs_sequences);
        partition.on_target_end(&target(markers, records), 0);
        assert_eq!(late(&partition), Vec::from_iter(expected), "{markers} markers, {records} records");
        assert!(partition.take_must_store());
        assert_eq!(
            partition.position().alignment.as_ref().map(|alignment| alignment.left_position),
            Some(None)
        );
    }
}

#[test]
fn records_that_the_search_did_not_reach_are_reported_unless_the_target_has_deleted_them() {
    for (log_start, expected) in [(0, vec![(100, 112, 3)]), (113, vec![])] {
        let mut partition = started(position(), false);
        let extent = Some(LogExtent { log_start, leader_end: 113, own_markers: None });
        partition.on_target_end(&TargetEnd { batches: Some(Vec::new()), extent, ..target(3, 10) }, 0);
        fetch(&mut partition, vec![batch(100, 0, "old")]);
        assert_eq!((partition.position().source_offset, late(&partition)), (110, expected));
    }
}

#[test]
fn padding_deletes_nothing_that_another_producer_has_written_meanwhile() {
    let ending_at = |log_end| TargetEnd {
        log_end,
        extent: Some(LogExtent { log_start: 0, leader_end: log_end, own_markers: None }),
        ..TargetEnd::default()
    };
    for (foreign_end, stops) in [(0, false), (6, true)] {
        let position = Position { sequences: Sequences::default(), ..Position::beginning_at(Uuid::ZERO, 33) };
        let mut partition = started(position, false);
        partition.on_target_end(&ending_at(0), 0);
        partition.resume(0);
        partition.on_target_end(&ending_at(6), 0);
        assert!(partition.searches_batches());
        partition.on_target_end(&TargetEnd { batches: Some(Vec::new()), foreign_end, ..ending_at(6) }, 0);
        assert_eq!(matches!(partition.state(), PartitionState::Diverged { .. }), stops);
    }
}

/// The target has lost the marker at offset 99, so the marker behind the next batch ends the log where that batch alone would.
#[test]
fn a_marker_does_not_hide_that_the_batch_before_it_is_early() {
    let straddling = WrittenBatch {
        origin: Origin::SOURCE,
        base_sequence: Sequence::from_offset(100),
        base_offset: 99,
        records: 10,
    };
    // The search begins at offset 100, so it does not see a batch that ends there.
    for (records, batches) in [(10, vec![straddling]), (1, vec![])] {
        let mut partition =
            started(Position { sequence_shift: Sequence::from_offset(-40), ..position() }, false);
        let extent = LogExtent { log_start: 0, leader_end: 100 + records, own_markers: None };
        let unsearched = TargetEnd { batches: None, extent: Some(extent), ..target(0, records) };
        partition.on_target_end(&unsearched, 0);
        assert!(partition.searches_batches());
        let extent = Some(LogExtent { own_markers: Some(1), ..extent });
        partition.on_target_end(&TargetEnd { batches: Some(batches), extent, ..unsearched }, 0);
        assert_eq!(late(&partition), [(100, 99 + records, -1)], "{records} records");
    }
}

#[test]
fn a_hole_is_not_translated_to_an_offset_that_an_uncounted_record_may_have() {
    for (own_markers, expected) in
        [(None, Translation::Forgotten), (Some(3), Translation::Exact(Downstream::offset(105)))]
    {
        let mut partition = started(position(), true);
        let extent = Some(LogExtent { log_start: 0, leader_end: 113, own_markers });
        partition.on_target_end(&TargetEnd { extent, ..target(3, 10) }, 0);
        fetch(&mut partition, vec![batch(108, 0, "old")]);
        assert_eq!(partition.map().locate(Upstream::offset(105)), Located::Known(expected));
    }
}

#[test]
fn a_compacted_copy_is_compared_at_the_next_record_that_both_sides_have() {
    // The source's end, what the target's cleaner has left, and whether the source has diverged.
    let cases = [
        (130, vec![at_target(110, OWN, "new")], false),
        (130, vec![at_target(110, OWN, "old")], true),
        (130, vec![at_target(100, 3, "marker"), at_target(110, OWN, "new")], true),
        (130, vec![at_target(120, 3, "later")], true),
        (110, vec![at_target(110, OWN, "new")], true),
    ];
    for (source_end, log, has_diverged) in cases {
        let mut partition = started(position(), true);
        partition.doubt_source();
        partition.on_target_end(&target(2, 18), 0);
        partition.set_source_end(source_end);
        read_back(&mut partition, &log);
        fetch(&mut partition, (100..source_end).step_by(10).map(|base| batch(base, 1, "new")).collect());
        assert_eq!(partition.due_truncation().is_some(), has_diverged, "{log:?}");
        if let Some(truncation) = partition.due_truncation() {
            partition.move_back_to(truncation, 0);
        }
        let Position { source_offset, target_offset, sequences, .. } = partition.position();
        let expected = (if has_diverged { 100 } else { 120 }, 120, &Sequences::beginning_at(118));
        assert_eq!((*source_offset, *target_offset, sequences), expected, "{log:?}");
        assert_eq!(late(&partition), []);
    }
}

/// A partition that has fetched one batch with records of 2 KB at these offsets, of which the first is a tombstone.
fn before_holes(offsets: &[i64], codec: Compression, required: Option<Compression>) -> PartitionReplicator {
    let mut partition = started(position(), true);
    partition.keep_offsets(offset_rules(required));
    let coalesce = CoalesceRules { max_batch_bytes: 1 << 20, ..RULES.coalesce };
    partition.set_rules(WriteRules { source_is_compacted: true, coalesce });
    wait_for_late_requests(&mut partition);
    let mut builder = BatchBuilder::new(codec, 7);
    for offset in offsets {
        let value = (*offset != offsets[0]).then(|| Bytes::from(vec![1; 2_000]));
        builder.push(7, Some(&Bytes::from(offset.to_string())), value.as_ref(), &[]);
    }
    let batch = builder.finish(Stamp::NONE, offsets[0]).expect("a batch");
    fetch(
        &mut partition,
        vec![Prepared::encoded(batch, offsets.to_vec(), offsets[offsets.len() - 1] + 1, 0)],
    );
    partition
}

#[test]
fn holes_get_fillers_of_which_only_the_last_has_a_delete_horizon() {
    use Compression::{Gzip, Lz4, None as Plain, Zstd};
    // The records' offsets and codec, the required codec, and the offsets and the codec of each batch.
    let cases = [
        (vec![101], Plain, None, vec![(1, Plain), (1, Plain)]),
        (vec![104, 105], Lz4, None, vec![(3, Lz4), (1, Lz4), (2, Lz4)]),
        (vec![100, 103, 110], Plain, None, vec![(9, Plain), (1, Plain), (1, Plain)]),
        (vec![100, 5_100, 5_102], Plain, None, vec![(5_001, Gzip), (1, Plain), (1, Plain)]),
        (
            vec![100, 30_101, 30_103],
            Plain,
            None,
            vec![(1, Plain), (30_000, Zstd), (1, Plain), (1, Plain), (1, Plain)],
        ),
        (vec![601, 602], Plain, None, vec![(500, Zstd), (1, Plain), (2, Plain)]),
        (vec![150_101], Plain, None, vec![(100_000, Zstd), (50_000, Zstd), (1, Plain), (1, Plain)]),
        (vec![20_101], Plain, Some(Lz4), vec![(20_000, Lz4), (1, Lz4), (1, Plain)]),
    ];
    for (offsets, codec, required, expected) in cases {
        let mut partition = before_holes(&offsets, codec, required);
        let (mut log, mut batches, mut horizons) = (Vec::new(), Vec::new(), Vec::new());
        while let Some(sent) = send(&mut partition) {
            let (batch, base_offset) = (closed(&sent), 100 + log.len() as i64);
            let attributes = batch.header().attributes;
            horizons.extend(attributes.has_delete_horizon().then_some((base_offset, sent.records)));
            batches.push((sent.records, attributes.compression().expect("a codec")));
            log.extend(open(&batch, DecompressionLimit(16 << 20)).expect("records"));
            partition.on_outcome(BatchOutcome::Acked { base_offset }, 60_000);
        }
        let (fillers, records): (Vec<_>, Vec<_>) =
            (100_i64..).zip(log).partition(|(_, one)| is_hole_filler(one));
        let found = Vec::from_iter(records.into_iter().map(|(offset, record)| (offset, record.key)));
        assert_eq!(
            found,
            Vec::from_iter(offsets.iter().map(|offset| (*offset, Some(offset.to_string().into()))))
        );
        let last_filler = fillers[fillers.len() - 1].0;
        assert_eq!((batches, horizons), (expected, vec![(last_filler, 1)]), "{offsets:?}");
        assert_eq!(partition.last_copy(), Some(last_filler));
    }
}

#[test]
fn a_batch_is_not_split_at_its_last_filler_if_a_later_one_is_queued() {
    let mut partition = before_holes(&[102, 104], Compression::None, None);
    partition.on_fetched(vec![batch_at(107, 1, 7)], 108);
    let mut batches = Vec::new();
    while let Some(sent) = send(&mut partition) {
        batches.push((sent.records, closed(&sent).header().attributes.has_delete_horizon()));
        partition.on_outcome(BatchOutcome::Acked { base_offset: partition.position().target_offset }, 60_000);
    }
    assert_eq!(batches, [(5, false), (1, true), (1, true), (1, false)]);
}

#[test]
fn a_refused_filler_counts_as_a_refused_record_only_if_its_timestamp_is_the_reason() {
    for (code, refused) in [(ErrorCode::INVALID_TIMESTAMP, Some(101)), (ErrorCode::INVALID_RECORD, None)] {
        let mut partition = before_holes(&[101], Compression::None, None);
        send(&mut partition).expect("a filler");
        partition.on_outcome(BatchOutcome::Refused { code }, 60_000);
        assert_eq!(partition.state().name(), StateName::Refused);
        assert_eq!(partition.refused().map(|record| record.offset), refused);
    }
}

/// Leaves the partition running at [`position`], when no request of an earlier instance can arrive any more.
fn wait_for_late_requests(partition: &mut PartitionReplicator) {
    assert!(partition.poll_target_end(0));
    partition.resume(60_000);
    assert!(partition.poll_target_end(60_000));
    partition.on_target_end(&target(0, 0), 60_000);
}

#[test]
fn a_target_that_was_emptied_stops_the_partition_and_shows_the_early_records() {
    let mut partition = started(position(), false);
    partition.on_target_end(&target(0, 0), 0);
    fetch(&mut partition, vec![batch(100, 0, "new")]);
    send(&mut partition).expect("a batch");
    partition.on_outcome(BatchOutcome::Acked { base_offset: 0 }, 0);
    let extent = Some(LogExtent { log_start: 0, leader_end: 10, own_markers: None });
    let tail = TargetEnd { log_end: 10, extent, ..ours(110) };
    partition.on_target_end(&tail, 0);
    assert_eq!((partition.state().name(), late(&partition)), (StateName::Truncated, vec![(100, 109, -100)]));
    assert_eq!(partition.accept_truncated_target(&tail, 0), None);
    assert_eq!((partition.padding(), partition.repeated()), (Some((10, 100)), 10));
}

#[test]
fn a_restored_target_that_ends_with_markers_continues_behind_its_last_copy() {
    let mut partition = started(Position { sequence_shift: Sequence::from_offset(-40), ..position() }, false);
    partition.on_target_end(&target(0, 0), 0);
    for first in [100, 110] {
        fetch(&mut partition, vec![batch(first, 0, "new")]);
        send(&mut partition).expect("a batch");
        partition.on_outcome(BatchOutcome::Acked { base_offset: first }, 0);
    }
    let extent = Some(LogExtent { log_start: 0, leader_end: 112, own_markers: Some(2) });
    let tail = TargetEnd { log_end: 112, extent, ..target(0, 10) };
    partition.reset(0);
    partition.on_target_end(&tail, 0);
    assert_eq!((partition.state().name(), partition.has_only_lost_end(&tail)), (StateName::Truncated, true));
    assert_eq!(
        (partition.accept_truncated_target(&tail, 0), partition.position().target_offset),
        (Some(110), 110)
    );
}

/// Markers have filled an earlier retention gap of 40 offsets, so the sequences no longer count source offsets.
#[test]
fn retention_that_overtakes_a_crash_stops_the_partition_only_if_offsets_beyond_the_position_lack_a_record() {
    for (markers, log_start, lost) in [(0, 104, Some((104, 103))), (0, 115, Some((110, 114))), (3, 104, None)]
    {
        let mut partition =
            started(Position { sequence_shift: Sequence::from_offset(-40), ..position() }, false);
        assert!(!partition.position().is_gap_free());
        partition.on_target_end(&target(markers, 10), 0);
        assert_eq!((partition.on_retention_gap(log_start), partition.repeated()), (lost, 0));
        assert_eq!(partition.state().name() == StateName::Diverged, lost.is_none());
        if lost.is_some() {
            assert_eq!((partition.position().source_offset, late(&partition)), (log_start, vec![]));
            assert_eq!(partition.uncounted_records(), (110 - log_start).max(0));
        }
    }
}

#[test]
fn a_retention_gap_is_not_translated_to_an_offset_before_records_that_were_passed_over() {
    let mut partition = started(position(), true);
    let extent = Some(LogExtent { log_start: 0, leader_end: 113, own_markers: None });
    partition.on_target_end(&TargetEnd { extent, ..target(3, 10) }, 0);
    assert_eq!(partition.on_retention_gap(150), Some((100, 149)));
    assert_eq!(partition.map().locate(Upstream::offset(120)), Located::Known(Translation::Forgotten));
}

#[test]
fn a_copy_that_is_lost_before_it_keeps_offsets_is_not_replaced_by_padding() {
    let mut partition = started(Position { alignment: None, ..position() }, false);
    let extent = Some(LogExtent { log_start: 0, leader_end: 0, own_markers: None });
    partition.on_target_end(&TargetEnd { extent, ..TargetEnd::default() }, 0);
    assert_eq!((partition.state().name(), partition.padding()), (StateName::Truncated, None));
}

#[test]
fn equal_ends_do_not_prove_equal_offsets() {
    // The source begins at offset 1, and a marker at the target makes up for that.
    for (runs, is_stopped) in [([(1, 0, 98), (99, 99, 1)], true), ([(0, 0, 99), (99, 99, 1)], false)] {
        let mut map = OffsetMap::new(runs[0].0, 0);
        for (source_base, target_base, count) in runs {
            map.push(source_base, target_base, count).expect("runs in order");
        }
        let mut partition = started(Position { alignment: None, map: map.open_part(), ..position() }, false);
        partition.on_target_end(&target(0, 0), 0);
        assert_eq!(partition.state().is_stopped(), is_stopped, "{:?}", partition.state());
    }
}

/// Retention has deleted everything below offset 120, so the target looks as it does after a first deletion of fillers.
#[test]
fn records_that_the_target_held_before_the_padding_are_not_taken_for_fillers() {
    let ending_at = |log_end| {
        let extent = Some(LogExtent { log_start: 120, leader_end: log_end, own_markers: None });
        TargetEnd { log_end, extent, ..TargetEnd::default() }
    };
    let restarted = |partition: &mut PartitionReplicator| {
        let origins = ["east".to_owned()];
        let stored = partition.position_to_store().0.to_stored(&origins, 1);
        started(Position::from_stored(&stored, &origins), false)
    };
    for (log_end, begins_at) in [(120, 100), (130, 130), (600, 500)] {
        let mut partition = started(position(), false);
        partition.reset_to(500);
        let mut partition = restarted(&mut partition);
        partition.on_target_end(&ending_at(log_end), 0);
        assert!(partition.take_must_store());
        // The offsets that are added from now on are those of the padding.
        let mut partition = restarted(&mut partition);
        partition.on_target_end(&ending_at(log_end + 10), 0);
        let padded = partition.position().alignment.as_ref().and_then(|alignment| alignment.padded);
        assert_eq!((partition.position().target_offset, padded), (begins_at, Some((begins_at, 500))));
    }
}

#[test]
fn a_second_jump_also_spares_the_records_that_the_target_held() {
    let extent = Some(LogExtent { log_start: 120, leader_end: 600, own_markers: None });
    let mut partition = started(position(), false);
    for goal in [110, 500] {
        partition.reset_to(goal);
        partition.resume(0);
        partition.on_target_end(&TargetEnd { log_end: 600, extent, ..TargetEnd::default() }, 0);
        assert_eq!(partition.position().target_offset, goal);
    }
}

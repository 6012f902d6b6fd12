//! Compacted and old records wait for their layout, and for the retirement of producer ids under which a request may still arrive.

use super::*;
use crate::copy::position::LogExtent;
use crate::copy::testing::restarted;
use crate::rewrite::SkipReason;

const COMPACTED: WriteRules = WriteRules { source_is_compacted: true, ..RULES };

/// A batch that compaction has left with these offsets.
fn compacted(offsets: &[i64]) -> Prepared {
    let whole = batch(0, offsets.len() as i64);
    let batch = whole.batch().expect("data").clone();
    Prepared::encoded(batch, offsets.to_vec(), offsets[offsets.len() - 1] + 1, 0)
}

fn fetch(replicator: &mut PartitionReplicator, items: Vec<Prepared>) {
    let next = items.last().expect("an item").source_next;
    replicator.on_fetched(items, next);
}

/// Stores the position if a layout asks for that, and returns whether it did.
fn store(replicator: &mut PartitionReplicator) -> bool {
    let is_asked = replicator.take_unstored_layout();
    if is_asked {
        assert!(replicator.take_changed_position().is_some());
        replicator.on_position_stored();
    }
    is_asked
}

/// Answers the next question with `end`, and returns whether it asked for markers.
fn answer(replicator: &mut PartitionReplicator, end: TargetEnd, allows_markers: bool, now_ms: u64) -> bool {
    let question = replicator.poll_end_question(now_ms).expect("a question");
    let end = TargetEnd { has_retired: question.retires && allows_markers, ..end };
    let effect = replicator.on_end_found(question, &end, now_ms).expect("the same generation");
    assert_eq!(effect.must_store_position, end.has_retired);
    question.retires
}

/// A compacted partition that has sent the records at 0, 1, 5, 8 and 9, and has no response yet.
fn with_gaps_in_flight() -> PartitionReplicator {
    let mut replicator = PartitionReplicator::new(SETTINGS, position(0), false);
    replicator.set_rules(COMPACTED);
    replicator.end_wait_for_late_requests(false);
    answer(&mut replicator, nothing(), true, 0);
    fetch(&mut replicator, vec![compacted(&[0, 1, 5, 8, 9])]);
    assert!(send(&mut replicator).is_none(), "the layout is not stored yet");
    assert!(store(&mut replicator));
    assert_eq!(send(&mut replicator).map(|sent| sent.records), Some(5));
    replicator
}

fn after_crash(mut earlier: PartitionReplicator, at_target: i64) -> PartitionReplicator {
    let mut replicator = restarted(&mut earlier);
    replicator.set_rules(COMPACTED);
    assert!(!answer(&mut replicator, ours(at_target), true, 0));
    replicator
}

#[test]
fn only_a_gap_needs_another_layout() {
    let marker = Prepared::skipped(10, 11, 0, SkipReason::Control);
    for (items, stores) in
        [(vec![batch(10, 5)], false), (vec![batch(11, 5)], true), (vec![marker, batch(11, 5)], true)]
    {
        let mut replicator = with_gaps_in_flight();
        replicator.on_outcome(BatchOutcome::Acked { base_offset: 0 }, 0);
        fetch(&mut replicator, items);
        assert_eq!(replicator.wants() == Wants::Nothing, stores);
        assert_eq!((store(&mut replicator), replicator.wants()), (stores, Wants::Produce));
    }
}

#[test]
fn records_that_were_compacted_after_a_crash_are_counted_in_the_layout() {
    let mut replicator = after_crash(with_gaps_in_flight(), 5);
    fetch(&mut replicator, vec![compacted(&[1, 9, 10, 11])]);
    assert_eq!((replicator.position().source_offset, replicator.last_copied()), (10, Some((9, 4))));
    let sent = send(&mut replicator).expect("the records that follow");
    assert_eq!((sent.records, closed(&sent).header().base_sequence, replicator.repeated()), (2, 5, 0));
}

#[test]
fn records_that_retention_deleted_after_a_crash_are_counted_in_the_layout() {
    let mut replicator = after_crash(with_gaps_in_flight(), 5);
    replicator.set_rules(RULES);
    assert_eq!((replicator.on_retention_gap(8), replicator.repeated()), (Some((8, 7)), 0));
    fetch_again(&mut replicator, &batch(8, 5));
    assert_eq!(send(&mut replicator).map(|sent| sent.records), Some(3));
}

#[test]
fn copies_that_the_target_has_removed_before_those_of_another_origin_are_not_repeated() {
    let of_north = || Prepared { origin: Origin(1), ..batch(10, 5) };
    let mut earlier = with_gaps_in_flight();
    fetch(&mut earlier, vec![of_north()]);
    store(&mut earlier);
    let mut replicator = PartitionReplicator::new(SETTINGS, earlier.position_to_store().0, false);
    replicator.set_rules(COMPACTED);
    let sequences = [(Origin(1), Sequence::from_offset(5))].into_iter().collect();
    let written =
        WrittenBatch { origin: Origin(1), base_sequence: Sequence::FIRST, base_offset: 5, records: 5 };
    answer(
        &mut replicator,
        TargetEnd { sequences, log_end: 10, batches: Some(vec![written]), ..nothing() },
        true,
        0,
    );
    fetch(&mut replicator, vec![compacted(&[8, 9]), of_north()]);
    assert_eq!(
        (replicator.position().source_offset, replicator.is_idle(), replicator.repeated()),
        (15, true, 0)
    );
}

#[test]
fn copies_that_the_target_has_deleted_and_forgotten_are_reported_as_repeated() {
    let mut replicator = restarted(&mut with_gaps_in_flight());
    let extent = Some(LogExtent { log_start: 5, leader_end: 5, own_markers: None });
    answer(&mut replicator, TargetEnd { log_end: 5, extent, ..nothing() }, true, 0);
    assert_eq!(replicator.repeated(), 5);
}

#[test]
fn the_producer_id_is_retired_only_if_a_late_request_could_do_harm() {
    let removed = Prepared::skipped(0, 2, 0, SkipReason::Empty);
    for (item, is_old, retires) in [
        (compacted(&[0, 1, 5, 8, 9]), false, false),
        (compacted(&[0, 1, 5, 8, 9]), true, true),
        (compacted(&[0, 5, 8, 9, 10]), false, true),
        (removed, false, true),
    ] {
        let mut replicator = after_crash(with_gaps_in_flight(), 0);
        replicator.set_old_before(i64::from(is_old));
        fetch(&mut replicator, vec![item.clone()]);
        assert_eq!(replicator.is_recovering(), retires, "{item:?}");
        if retires {
            let end = TargetEnd { log_end: 1, used_serials: vec![0, 1], ..nothing() };
            assert!(answer(&mut replicator, end, true, 0));
            fetch(&mut replicator, vec![compacted(&[5, 8])]);
            store(&mut replicator);
        }
        let producer_id = closed(&send(&mut replicator).expect("a batch")).header().producer_id;
        assert_eq!(
            (Identity::published_id(producer_id), Identity::serial_of(producer_id)),
            (7, 2 * u16::from(retires))
        );
    }
}

#[test]
fn passing_errors_do_not_end_the_attempts_to_retire_a_producer_id() {
    let mut replicator = after_crash(with_gaps_in_flight(), 0);
    replicator.set_old_before(1);
    for minute in 0..20 {
        fetch(&mut replicator, vec![compacted(&[0, 1, 5, 8, 9])]);
        let now_ms = minute * 60_000;
        let question = replicator.poll_end_question(now_ms).expect("a question");
        assert!(question.retires, "{minute}");
        let state = PartitionState::Unreachable { detail: "NOT_ENOUGH_REPLICAS".to_owned() };
        replicator.on_end_not_found(question, state, now_ms);
        answer(&mut replicator, nothing(), false, now_ms + 59_000);
    }
}

#[test]
fn a_target_that_allows_no_marker_is_waited_for() {
    let mut replicator = after_crash(with_gaps_in_flight(), 0);
    fetch(&mut replicator, vec![compacted(&[5])]);
    assert!(answer(&mut replicator, nothing(), false, 10));
    fetch(&mut replicator, vec![compacted(&[5])]);
    assert!(replicator.waits_for_late_requests() && !replicator.poll_target_end(29_999));
    assert!(!answer(&mut replicator, nothing(), false, 30_000));
    fetch(&mut replicator, vec![compacted(&[5])]);
    assert!(store(&mut replicator) && send(&mut replicator).is_some());
}

#[test]
fn a_clean_stop_does_not_forget_a_request_without_a_response() {
    let mut earlier = with_gaps_in_flight();
    earlier.on_outcome(BatchOutcome::Ambiguous, 0);
    answer(&mut earlier, nothing(), true, 60_000);
    let mut replicator = restarted(&mut earlier);
    replicator.set_old_before(1);
    replicator.end_wait_for_late_requests(false);
    answer(&mut replicator, nothing(), true, 0);
    fetch(&mut replicator, vec![compacted(&[0, 1])]);
    assert!(answer(&mut replicator, nothing(), true, 0));
}

#[test]
fn a_partition_leaves_a_producer_id_that_a_late_marker_has_retired() {
    let mut replicator = with_gaps_in_flight();
    replicator.on_outcome(BatchOutcome::Refused { code: ErrorCode::INVALID_PRODUCER_EPOCH }, 0);
    let question = replicator.poll_end_question(60_000).expect("a question");
    let effect = replicator.on_end_found(question, &TargetEnd { log_end: 1, ..nothing() }, 60_000);
    assert_eq!(
        (effect.map(|effect| effect.must_store_position), replicator.position().producer_serial),
        (Some(true), 1)
    );
}

#[test]
fn a_batch_that_only_the_leader_has_is_waited_for_although_its_producer_has_expired() {
    let mut replicator = restarted(&mut with_gaps_in_flight());
    for (log_end, leader_end, runs) in [(0, 5, false), (4, 7, false), (5, 9, true)] {
        let extent = Some(crate::copy::LogExtent { log_start: 0, leader_end, own_markers: None });
        answer(&mut replicator, TargetEnd { log_end, extent, ..nothing() }, true, 60_000 * leader_end as u64);
        assert_eq!(replicator.fetch_offset().is_some(), runs);
    }
}

#[test]
fn a_layout_stays_small_however_many_gaps_are_queued() {
    let mut replicator = with_gaps_in_flight();
    replicator.on_outcome(BatchOutcome::Acked { base_offset: 0 }, 0);
    fetch(&mut replicator, vec![compacted(&Vec::from_iter((10..100_010).step_by(2)))]);
    let mut base_offset = 5;
    while !replicator.is_idle() {
        store(&mut replicator);
        let stored = replicator.position_to_store().0.to_stored(&["east".to_owned()], 0);
        assert!(stored.layout.len() < 100_000, "{}", stored.layout.len());
        let records = send(&mut replicator).expect("a batch").records;
        replicator.on_outcome(BatchOutcome::Acked { base_offset }, 0);
        base_offset += records;
    }
    assert_eq!(base_offset, 50_005);
}

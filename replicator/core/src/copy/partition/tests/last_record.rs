//! The last record follows the commit marker, and each record is written once all the same.

use super::*;
use crate::rewrite::SkipReason;

const OLD: i64 = 0;
const RECENT: i64 = 2_000;
/// The time until which a request of an instance that was killed at time 0 may arrive.
const LATE_MS: u64 = 30_000;

fn started(position: Position, source_is_compacted: bool, tail: &TargetEnd) -> PartitionReplicator {
    let mut replicator = PartitionReplicator::new(SETTINGS, position, false);
    replicator.set_rules(WriteRules { source_is_compacted, ..RULES });
    replicator.set_old_before(1_000);
    look(&mut replicator, tail, 0);
    replicator
}

fn look(replicator: &mut PartitionReplicator, tail: &TargetEnd, now_ms: u64) {
    assert!(replicator.is_recovering() && replicator.poll_target_end(now_ms), "no look at {now_ms}");
    replicator.on_target_end(tail, now_ms);
}

/// The end of a remote partition that has so many records of ours outside of transactions.
fn ending(log_end: i64, records: i64) -> TargetEnd {
    if records == 0 { TargetEnd { log_end, ..nothing() } } else { TargetEnd { log_end, ..ours(records) } }
}

fn fetch(replicator: &mut PartitionReplicator, items: Vec<Prepared>) {
    let end = items.last().expect("a batch").source_next;
    replicator.set_source_end(end);
    replicator.on_fetched(items, end);
}

/// The records of the next batch, and whether it is transactional.
fn next(replicator: &mut PartitionReplicator) -> Option<(i64, bool)> {
    send(replicator).map(|sent| (sent.records, closed(&sent).header().attributes.is_transactional()))
}

/// A partition that has committed offsets 0 to 8 of 10, and the position that it stored with them.
fn committed(is_compacted: bool, timestamp: i64) -> (PartitionReplicator, Position) {
    let mut replicator = started(position(0), is_compacted, &nothing());
    fetch(&mut replicator, vec![batch_at(0, 10, timestamp)]);
    assert_eq!([next(&mut replicator), next(&mut replicator)], [Some((9, true)), None]);
    replicator.on_outcome(BatchOutcome::Acked { base_offset: 0 }, 0);
    let (stored, _) = replicator.uncommitted_position().expect("a position");
    assert_eq!(replicator.on_committed().records, 9);
    (replicator, stored)
}

#[test]
fn the_last_record_is_sent_when_the_marker_is_in_the_log() {
    for (is_compacted, timestamp) in [(false, OLD), (true, OLD), (true, RECENT)] {
        let (mut replicator, _) = committed(is_compacted, timestamp);
        look(&mut replicator, &ending(9, 0), 0);
        assert_eq!(next(&mut replicator), None, "the marker is not written yet");
        look(&mut replicator, &ending(10, 0), 10);
        assert_eq!(next(&mut replicator), Some((1, false)));
        replicator.on_outcome(BatchOutcome::Acked { base_offset: 10 }, 10);
        assert!(replicator.is_idle() && !replicator.is_recovering());
        assert_eq!(replicator.last_copied(), Some((9, 10)));
    }
}

#[test]
fn a_backlog_and_a_flow_that_chose_transactions_keep_their_batches_whole() {
    for (transactions, source_end) in [(TransactionUse::WhereNeeded, 1_000), (TransactionUse::Always, 10)] {
        let mut replicator = started(position(0), true, &nothing());
        replicator.set_rules(WriteRules { transactions, ..RULES });
        replicator.set_source_end(source_end);
        replicator.on_fetched(vec![batch_at(0, 10, OLD)], 10);
        assert_eq!(next(&mut replicator), Some((10, true)));
    }
}

#[test]
fn a_single_record_is_sent_after_a_transaction_that_holds_only_its_position() {
    let mut replicator = started(position(0), true, &nothing());
    fetch(&mut replicator, vec![batch_at(4, 1, RECENT)]);
    assert_eq!((replicator.wants(), next(&mut replicator)), (Wants::Transaction, None));
    let (stored, _) = replicator.uncommitted_position().expect("a position");
    assert_eq!((stored.source_offset, stored.continues_by_sequence), (4, true));
    replicator.on_committed();
    look(&mut replicator, &ending(1, 0), 0);
    assert_eq!(next(&mut replicator), Some((1, false)));
}

#[test]
fn the_marker_of_an_abort_is_not_taken_for_that_of_the_commit() {
    let mut replicator = started(position(0), true, &nothing());
    fetch(&mut replicator, vec![batch_at(0, 1, RECENT)]);
    replicator.on_aborted(0);
    replicator.on_transactional_identity();
    look(&mut replicator, &ending(1, 0), 0);
    assert_eq!(next(&mut replicator), None);
    replicator.on_committed();
    look(&mut replicator, &ending(1, 0), 0);
    assert_eq!(next(&mut replicator), None);
    look(&mut replicator, &ending(2, 0), 10);
    assert_eq!(next(&mut replicator), Some((1, false)));
}

#[test]
fn a_compacted_topic_needs_no_transaction_until_its_offsets_have_a_gap() {
    let (mut replicator, _) = committed(true, RECENT);
    look(&mut replicator, &ending(10, 0), 0);
    fetch(&mut replicator, vec![batch_at(10, 5, RECENT)]);
    assert_eq!(next(&mut replicator), Some((6, false)));
    replicator.on_outcome(BatchOutcome::Acked { base_offset: 10 }, 0);
    assert!(replicator.position().continues_by_sequence);
    let marker = Prepared::skipped(15, 16, 0, SkipReason::Control);
    fetch(&mut replicator, vec![marker, batch_at(16, 3, RECENT)]);
    assert!(!replicator.position().continues_by_sequence);
    assert_eq!(next(&mut replicator), Some((2, true)));
}

/// Offsets 9 to 14 were copied before a kill. Compaction has removed 9 to 12 at the source since.
#[test]
fn records_that_compaction_removed_after_they_were_copied_still_count() {
    let (_, stored) = committed(true, RECENT);
    let mut replicator = started(stored, true, &ending(16, 6));
    fetch(&mut replicator, vec![batch_at(13, 7, RECENT)]);
    assert_eq!((replicator.position().source_offset, replicator.last_copied()), (15, Some((14, 15))));
    assert_eq!(next(&mut replicator), Some((5, false)));
}

#[test]
fn a_stretch_is_compared_at_a_later_record_if_the_target_has_compacted_the_first() {
    let (_, stored) = committed(true, RECENT);
    let mut replicator = started(stored, true, &ending(16, 6));
    let in_later_epoch = || vec![Prepared { leader_epoch: 99, ..batch_at(9, 7, RECENT) }];
    for (asked, next_offset) in [(10, 13), (13, 16)] {
        fetch(&mut replicator, in_later_epoch());
        assert_eq!(replicator.poll_comparison(), Some(asked));
        let compacted = crate::copy::AtTarget::Compacted { next_offset };
        assert!(!replicator.on_target_record(replicator.generation(), &compacted), "nothing is trusted");
    }
    fetch(&mut replicator, in_later_epoch());
    assert_eq!(replicator.due_truncation().map(|truncation| truncation.offset), Some(9));
}

#[test]
fn retention_into_a_stretch_loses_only_what_the_target_lacks() {
    for (log_start, lost) in [(12, (12, 11)), (15, (15, 14))] {
        let (_, stored) = committed(true, RECENT);
        let mut replicator = started(stored, true, &ending(16, 6));
        assert_eq!((replicator.on_retention_gap(log_start), replicator.repeated()), (Some(lost), 0));
        fetch(&mut replicator, vec![batch_at(15, 5, RECENT)]);
        assert_eq!(next(&mut replicator), Some((5, false)));
    }
}

#[test]
fn an_old_last_record_that_the_target_has_is_not_sent_again_after_a_kill() {
    for is_compacted in [false, true] {
        let (_, stored) = committed(is_compacted, OLD);
        let mut replicator = started(stored, is_compacted, &ending(11, 1));
        fetch(&mut replicator, vec![batch_at(9, 1, OLD)]);
        assert!(replicator.is_idle() && !replicator.waits_for_late_requests());
        assert_eq!(
            (replicator.last_copied(), replicator.position().continues_by_sequence),
            (Some((9, 10)), false)
        );
    }
}

/// In each case the killed instance may have sent offset 9, and a sequence would not stop that request.
#[test]
fn a_request_of_a_killed_instance_is_waited_for_if_nothing_else_can_stop_it() {
    for (is_compacted, timestamp, first_offset) in [(false, OLD, 9), (true, OLD, 9), (true, RECENT, 10)] {
        let (_, stored) = committed(is_compacted, timestamp);
        let mut replicator = started(stored, is_compacted, &ending(10, 0));
        let source = || vec![batch_at(first_offset, 12 - first_offset, timestamp)];
        fetch(&mut replicator, source());
        assert!(replicator.waits_for_late_requests() && !replicator.poll_target_end(LATE_MS - 1));
        look(&mut replicator, &ending(11, 1), LATE_MS);
        fetch(&mut replicator, source());
        assert_eq!(replicator.position().source_offset, 10, "the late request has arrived");
        assert!(!replicator.waits_for_late_requests() && replicator.wants() != Wants::Nothing);
    }
}

#[test]
fn an_old_last_record_waits_while_a_recent_batch_may_arrive_again() {
    let mut replicator = started(position(0), false, &nothing());
    fetch(&mut replicator, vec![batch_at(0, 5, RECENT)]);
    assert_eq!(next(&mut replicator), Some((5, false)));
    replicator.on_outcome(BatchOutcome::Acked { base_offset: 0 }, 0);
    fetch(&mut replicator, vec![batch_at(5, 1, OLD)]);
    assert!(replicator.waits_for_late_requests() && !replicator.poll_target_end(LATE_MS - 1));
    assert_eq!(replicator.wants(), Wants::Nothing);
    look(&mut replicator, &ending(5, 5), LATE_MS);
    assert_eq!(replicator.wants(), Wants::Transaction);
}

#[test]
fn the_marker_does_not_pass_for_a_record_that_only_the_leader_has() {
    let (_, stored) = committed(true, RECENT);
    let replicator = started(stored, true, &ending(10, 1));
    assert_eq!(replicator.state(), &PartitionState::Waiting);
}

/// Offsets 0 to 9 came through another flow and were copied before a kill. Compaction has removed 4 to 7 since.
#[test]
fn records_of_another_origin_are_counted_only_up_to_the_first_gap() {
    let sequences = [(Origin(1), Sequence::from_offset(10))].into_iter().collect();
    let mut replicator = started(
        position(0),
        true,
        &TargetEnd {
            sequences,
            log_end: 10,
            batches: None,
            extent: None,
            committed_end: 0,
            foreign_end: 0,
            ends_with_marker: false,
        },
    );
    let foreign = |base, count| Prepared { origin: Origin(1), ..batch_at(base, count, RECENT) };
    fetch(&mut replicator, vec![foreign(0, 4), foreign(8, 7)]);
    assert_eq!((replicator.position().source_offset, replicator.repeated()), (4, 6));
    let sent = send(&mut replicator).expect("offsets 8 to 14");
    assert_eq!((sent.records, closed(&sent).header().base_sequence), (7, 10));
}

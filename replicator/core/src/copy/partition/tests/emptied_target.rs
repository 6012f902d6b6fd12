//! A broker that has lost the end of a log, or all of it, accepts the next batch at an offset that was already taken.

use bytes::Bytes;

use super::*;
use crate::copy::EndSearch;
use crate::copy::testing::{read_back, restarted};

const TRANSACTIONAL: i64 = 9;

/// Has copied the source offsets 0 to 19 to the same target offsets.
fn with_twenty_records() -> PartitionReplicator {
    let mut replicator = running(0);
    replicator.on_fetched(vec![batch(0, 20)], 20);
    send(&mut replicator).expect("a batch");
    replicator.on_outcome(BatchOutcome::Acked { base_offset: 0 }, 0);
    replicator
}

fn write(replicator: &mut PartitionReplicator, item: Prepared, base_offset: i64) -> Progress {
    let next = item.source_next;
    replicator.on_fetched(vec![item], next);
    send(replicator).expect("a batch");
    replicator.on_outcome(BatchOutcome::Acked { base_offset }, 0)
}

fn read_end(replicator: &mut PartitionReplicator, tail: &TargetEnd) {
    assert!(replicator.poll_target_end(60_000));
    replicator.on_target_end(tail, 0);
}

#[test]
fn an_acknowledgement_below_the_position_is_a_loss_however_long_the_log_is_by_then() {
    for (base_offset, records) in [(0, 10), (0, 30), (15, 10)] {
        let mut replicator = with_twenty_records();
        assert_eq!(write(&mut replicator, batch(20, records), base_offset), Progress::default());
        assert_eq!((replicator.position().source_offset, replicator.fetch_offset()), (20, None));
        let tail = TargetEnd { log_end: base_offset + records, ..ours(20 + records) };
        let lost =
            PartitionState::Truncated { side: Side::Target, first_offset: base_offset, last_offset: 19 };
        for _ in 0..2 {
            read_end(&mut replicator, &tail);
            assert_eq!(replicator.state(), &lost);
            replicator.resume(0);
        }
        assert_eq!(
            replicator.accept_truncated_target(&tail, 0),
            None,
            "the lost records would be out of order"
        );
        read_end(&mut replicator, &tail);
        fetch_again(&mut replicator, &batch(20, records + 5));
        assert_eq!(send(&mut replicator).map(|sent| sent.records), Some(5), "nothing is written twice");
    }
}

#[test]
fn a_loss_of_other_writers_records_alone_does_not_stop_the_partition() {
    let mut replicator = with_twenty_records();
    replicator.reset(0);
    read_end(&mut replicator, &TargetEnd { log_end: 25, ..ours(20) });
    assert_eq!(write(&mut replicator, batch(20, 10), 20).records, 10);
}

/// A batch with one offset: a copy (`c`), a copy in a transaction (`t`), a commit marker (`C`), an abort marker (`A`), a marker
/// that retires the flow's producer id (`R`), or another writer's record (`x`).
fn batch_at(offset: i64, kind: u8) -> Bytes {
    let transactional = b"tCAR".contains(&kind);
    let producer_id = match kind {
        b'c' | b'R' => 7,
        b'x' => 3,
        _ => TRANSACTIONAL,
    };
    let base_sequence = if kind.is_ascii_uppercase() { -1 } else { offset as i32 };
    let stamp = Stamp { producer_id, producer_epoch: 0, base_sequence, transactional };
    let mut builder = BatchBuilder::new(Compression::None, 0);
    builder.push(0, Some(&Bytes::from(vec![0, 0, 0, u8::from(kind == b'C')])), None, &[]);
    let mut bytes = builder.finish(stamp, offset).expect("a batch").bytes().to_vec();
    if kind.is_ascii_uppercase() {
        const LOW_BYTE_OF_ATTRIBUTES: usize = 22;
        const CONTROL: u8 = 0x20;
        bytes[LOW_BYTE_OF_ATTRIBUTES] |= CONTROL;
    }
    bytes.into()
}

/// Answers the partition's questions from a log that has a letter of [`batch_at`] for each offset. The leader has forgotten its
/// producers. Returns the last answer.
fn search(replicator: &mut PartitionReplicator, log: &str) -> TargetEnd {
    search_remembering(replicator, log, None)
}

/// The same with a leader that remembers this producer and its last sequence.
fn search_remembering(
    replicator: &mut PartitionReplicator,
    log: &str,
    producer: Option<(i64, i32)>,
) -> TargetEnd {
    let (identities, log_end, mut last) = (identities(), log.len() as i64, nothing());
    while let Some(question) = replicator.poll_end_question(60_000) {
        let mut search = EndSearch::new(question, &identities, log_end, producer);
        if question.needs_extent {
            search.on_extent(0, log_end);
        }
        while let Some(offset) = search.next_offset() {
            search.on_records(batch_at(offset, log.as_bytes()[offset as usize])).expect("readable");
        }
        last = search.finish();
        replicator.on_end_found(question, &last, 0);
        replicator.take_turn();
        let batches = (0..).zip(log.bytes()).map(|(offset, kind)| ClosedBatch::new(batch_at(offset, kind)));
        read_back(replicator, &Vec::from_iter(batches.flatten()));
    }
    last
}

#[test]
fn another_writers_record_is_not_taken_for_a_kept_copy() {
    let log = |copies: usize, others: usize| "c".repeat(copies) + &"x".repeat(others);
    // The log when the loss is noticed, the log when it is accepted, and the source offset from which Strait copies again.
    for (noticed, accepted, from) in [
        (log(15, 0), log(15, 0), Some(15)),
        (log(15, 0), log(15, 30), Some(15)),
        (log(0, 0), log(0, 30), Some(0)),
        (log(0, 1), log(0, 1), None),
        (log(0, 1), log(0, 30), None),
        (log(15, 2), log(15, 2), None),
    ] {
        let mut replicator = with_twenty_records();
        replicator.reset(0);
        search(&mut replicator, &noticed);
        assert_eq!(replicator.state().name(), StateName::Truncated, "{noticed}");
        replicator.resume(0);
        let tail = search(&mut replicator, &accepted);
        assert_eq!(replicator.state().name(), StateName::Truncated, "{accepted}");
        assert_eq!(replicator.accept_truncated_target(&tail, 0), from, "{noticed}, then {accepted}");
    }
}

#[test]
fn lost_values_of_a_compacted_topic_are_not_copied_behind_those_of_another_writer() {
    // How many copies the target has kept, what was written after the loss, and the source offset from which Strait copies again.
    for (kept, later, from) in [(15, "", Some(15)), (15, "x", None), (0, "", Some(0)), (0, "xx", None)] {
        let mut replicator = with_twenty_records();
        replicator.set_rules(WriteRules { source_is_compacted: true, ..RULES });
        replicator.reset(0);
        search(&mut replicator, &"c".repeat(kept));
        replicator.resume(0);
        let tail = search(&mut replicator, &("c".repeat(kept) + later));
        assert_eq!(replicator.accept_truncated_target(&tail, 0), from, "{later} behind {kept} copies");
    }
}

#[test]
fn only_a_lost_end_that_nobody_has_written_over_needs_no_decision() {
    for (kept, later, is_clear) in [(15, "", true), (15, "x", false), (0, "", false), (13, "tA", false)] {
        let mut replicator = with_twenty_records();
        replicator.reset(0);
        let tail = search(&mut replicator, &("c".repeat(kept) + later));
        assert_eq!(replicator.has_only_lost_end(&tail), is_clear, "{later} behind {kept} copies");
    }
}

#[test]
fn a_sequence_does_not_prove_that_nobody_has_written_newer_values() {
    for (end, from) in [("", Some(15)), ("xx", None)] {
        let mut replicator = with_twenty_records();
        replicator.set_rules(WriteRules { source_is_compacted: true, ..RULES });
        replicator.reset(0);
        let tail = search_remembering(&mut replicator, &("c".repeat(15) + end), Some((7, 14)));
        assert_eq!(replicator.accept_truncated_target(&tail, 0), from, "{end}");
    }
}

#[test]
fn a_partition_goes_on_if_its_lost_copies_are_back() {
    let mut replicator = with_twenty_records();
    replicator.reset(0);
    search(&mut replicator, &"c".repeat(15));
    replicator.resume(0);
    search(&mut replicator, &"c".repeat(20));
    assert_eq!((replicator.state(), replicator.fetch_offset()), (&PartitionState::Running, Some(20)));
}

#[test]
fn neither_a_marker_nor_an_earlier_transaction_counts_as_a_kept_copy() {
    // The end of the log after the loss, and the source offset from which Strait copies again.
    for (end, from) in [("tt", None), ("tA", None), ("tC", None), ("cR", Some(14))] {
        let log = "c".repeat(13) + end;
        let mut replicator = with_twenty_records();
        replicator.reset(0);
        let tail = search(&mut replicator, &log);
        assert_eq!(replicator.state().name(), StateName::Truncated, "{log}");
        assert_eq!(replicator.accept_truncated_target(&tail, 0), from, "{log}");
    }
}

#[test]
fn the_newest_copy_is_read_back_if_the_leader_has_forgotten_its_producer() {
    let (running, lost) = (
        PartitionState::Running,
        PartitionState::Truncated { side: Side::Target, first_offset: 19, last_offset: 19 },
    );
    // The end of the log from the offset of the newest copy on, and the partition's state.
    for (end, state) in
        [("c", &running), ("cx", &running), ("A", &lost), ("R", &lost), ("xx", &lost), ("tC", &lost)]
    {
        for is_restarted in [false, true] {
            let mut replicator = with_twenty_records();
            replicator.reset(0);
            if is_restarted {
                replicator = restarted(&mut replicator);
            }
            search(&mut replicator, &("c".repeat(19) + end));
            assert_eq!(replicator.state(), state, "{end}");
        }
    }
}

#[test]
fn nothing_is_written_before_the_newest_copy_was_seen() {
    for (end, is_read) in [(ours(20), false), (TargetEnd { log_end: 20, ..nothing() }, true)] {
        let mut replicator = restarted(&mut with_twenty_records());
        read_end(&mut replicator, &end);
        assert_eq!(replicator.poll_target_read(), None, "a partition without new records waits for its turn");
        replicator.on_fetched(vec![batch(20, 10)], 30);
        let read = replicator.poll_target_read().map(|read| read.offset);
        assert_eq!((read, send(&mut replicator).is_none()), (is_read.then_some(19), is_read));
    }
}

#[test]
fn a_restart_remembers_a_loss_that_other_writers_have_covered_since() {
    for noticed in ["c".repeat(15), "c".repeat(19) + "A"] {
        let mut replicator = with_twenty_records();
        replicator.reset(0);
        search(&mut replicator, &noticed);
        let lost = replicator.state().clone();
        let mut replicator = restarted(&mut replicator);
        search(&mut replicator, &(noticed + &"x".repeat(30)));
        assert_eq!((replicator.state(), lost.name()), (&lost, StateName::Truncated));
    }
}

#[test]
fn a_position_that_was_never_used_notices_a_shorter_log_unless_it_was_reset() {
    for (is_reset, log_end, expected) in [
        (false, 0, StateName::Truncated),
        (false, 19, StateName::Truncated),
        (false, 20, StateName::Running),
        (false, 25, StateName::Running),
        (true, 0, StateName::Running),
    ] {
        for restarts in [false, true] {
            let unused = Position { sequences: Sequences::default(), target_offset: 20, ..position(30) };
            let mut replicator = PartitionReplicator::new(SETTINGS, unused, true);
            if is_reset {
                replicator.reset_to(0);
            }
            if restarts {
                replicator.store_again();
                let (stored, _) = replicator.take_changed_position().expect("a position");
                replicator = PartitionReplicator::new(SETTINGS, stored, true);
            }
            read_end(&mut replicator, &TargetEnd { log_end, ..nothing() });
            assert_eq!(
                replicator.state().name(),
                expected,
                "end: {log_end}, reset: {is_reset}, restart: {restarts}"
            );
        }
    }
}

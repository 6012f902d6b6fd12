//! Only the records show that a restored source, or a target that another tool has filled, does not continue the position.

use strait_wire::batch::ClosedBatch;
use strait_wire::message::fetch::AbortedTransaction;

use super::*;
use crate::copy::testing::{OWN, at_target, batch_of, identity, read_back, response, stamped, starting};
use crate::copy::{Identities, Layout};

fn log(leader_epoch: i32, batches: &[(i64, &'static str)]) -> Vec<Prepared> {
    batches.iter().map(|(base, value)| batch(*base, leader_epoch, value)).collect()
}

fn copies(values: &[(i64, &'static str)]) -> Vec<ClosedBatch> {
    values.iter().map(|(base, value)| at_target(*base, OWN, value)).collect()
}

/// A restart from what `earlier` stores, after which the target has this end.
fn restart(earlier: &mut Partition, end: &TargetEnd) -> Partition {
    let mut partition = Partition::new(restarted(&mut earlier.replicator), LossPolicy::Continue);
    partition.replicator.doubt_source();
    partition.replicator.on_target_end(end, 0);
    partition
}

fn with_a_batch() -> Partition {
    let mut partition = Partition::new(running(100, 100), LossPolicy::Continue);
    respond(&mut partition.replicator, &log(0, &[(100, "old")]));
    write_all(&mut partition.replicator, 100);
    partition
}

/// Answers fetches and reads until the partition has had the chance to take everything in.
fn settle(partition: &mut Partition, source: &[Prepared], target: &[ClosedBatch]) {
    for _ in 0..6 {
        read_back(&mut partition.replicator, target);
        respond(&mut partition.replicator, source);
    }
}

#[test]
fn new_records_are_copied_only_behind_the_batch_that_was_fetched_last() {
    // What the source has at offset 100, and whether the partition continues.
    for (value, continues) in [(Some("old"), true), (Some("new"), false), (None, true)] {
        for is_restarted in [false, true] {
            let mut partition = with_a_batch();
            if is_restarted {
                partition = restart(&mut partition, &target_with(110));
            }
            partition.replicator.doubt_source();
            let batches = Vec::from_iter(value.map(|value| (100, value)).into_iter().chain([(110, "new")]));
            respond(&mut partition.replicator, &log(0, &batches));
            assert_eq!(
                (partition.replicator.fetch_offset(), partition.replicator.is_idle()),
                (Some(109), true)
            );
            respond(&mut partition.replicator, &log(0, &batches));
            let expected =
                if continues { vec![] } else { continues_after(StateName::Diverged, (-1, 109)).into() };
            assert_eq!(
                (send(&mut partition.replicator), partition.poll()),
                (continues, expected),
                "{value:?}"
            );
        }
    }
}

#[test]
fn records_with_the_same_timestamps_in_other_batches_are_told_apart_after_a_restart() {
    for (value, has_diverged) in [("old", false), ("new", true)] {
        let mut partition = restart(&mut with_a_batch(), &target_with(110));
        (0..2).for_each(|_| respond(&mut partition.replicator, &log(0, &[(105, value)])));
        assert_eq!(partition.replicator.due_truncation().is_some(), has_diverged);
    }
}

#[test]
fn a_partition_without_new_records_is_probed_in_its_turn() {
    let mut partition = restart(&mut with_a_batch(), &target_with(110));
    respond(&mut partition.replicator, &log(0, &[(100, "new")]));
    assert_eq!((partition.replicator.wants_turn(), partition.replicator.fetch_offset()), (true, Some(110)));
    partition.replicator.take_turn();
    respond(&mut partition.replicator, &log(0, &[(100, "new")]));
    assert_eq!(partition.poll(), continues_after(StateName::Diverged, (-1, 109)));
}

#[test]
fn a_probe_that_gets_no_batch_is_given_up() {
    let mut partition = restart(&mut with_a_batch(), &target_with(110));
    respond(&mut partition.replicator, &log(0, &[(110, "new")]));
    let turns = (0..1_000).position(|_| {
        respond(&mut partition.replicator, &[]);
        partition.replicator.take_turn()
    });
    assert_eq!((turns, partition.replicator.fetch_offset()), (Some(300), Some(110)));
}

#[test]
fn a_chosen_position_gets_its_fingerprints_in_its_first_turn() {
    let mut partition = Partition::new(running(90, 90), LossPolicy::Continue);
    partition.apply(|rules| rules.reset(100));
    partition.replicator.on_target_end(&target_with(90), 0);
    partition.replicator.take_changed_position();
    partition.replicator.take_turn();
    settle(&mut partition, &log(1, &[(90, "old")]), &copies(&[(80, "old")]));
    let (stored, _) = partition.replicator.take_changed_position().expect("a restart must know them too");
    assert_eq!((stored.leader_epoch, stored.target_fingerprint.map(|last| last.offset)), (1, Some(89)));
    let mut partition = restart(&mut partition, &target_with(90));
    settle(&mut partition, &log(1, &[(90, "new"), (100, "new")]), &[]);
    assert_eq!(partition.poll(), continues_after(StateName::Diverged, (-1, 99)));
}

#[test]
fn the_count_stops_at_the_first_batch_that_the_target_does_not_have() {
    // The source may keep its leader epoch, as after a restore, and may not have reached the end of the copy again.
    for (leader_epoch, end) in [(0, 130), (1, 130), (0, 150)] {
        for (value, position) in [("old", 130), ("new", 120)] {
            let mut partition = restart(&mut with_a_batch(), &target_with(end));
            let mut source = log(0, &[(100, "old"), (110, "old")]);
            source.push(batch(120, leader_epoch, value));
            settle(
                &mut partition,
                &source,
                &copies(&[(110, "old"), (120, "old"), (130, "old"), (140, "old")]),
            );
            let expected =
                if value == "old" { vec![] } else { continues_after(StateName::Diverged, (120, -1)).into() };
            assert_eq!(
                (partition.poll(), partition.position()),
                (expected, position),
                "{leader_epoch} {end}"
            );
        }
    }
}

#[test]
fn a_marker_of_a_later_epoch_is_not_passed_before_the_next_record_is_compared() {
    let mut partition = restart(&mut with_a_batch(), &target_with(140));
    let source =
        [batch(100, 0, "old"), Prepared::skipped(110, 111, 1, SkipReason::Control), batch(111, 1, "new")];
    settle(&mut partition, &source, &copies(&[(110, "old")]));
    assert_eq!(partition.poll(), continues_after(StateName::Diverged, (110, -1)));
}

#[test]
fn the_count_continues_if_the_target_has_no_copy_to_compare() {
    for target in [vec![], vec![at_target(110, 3, "other")], copies(&[(120, "later")])] {
        let mut partition = restart(&mut with_a_batch(), &target_with(130));
        settle(&mut partition, &[batch(100, 0, "old"), batch(110, 1, "new")], &target);
        assert_eq!(
            (partition.poll(), partition.position(), partition.replicator.is_idle()),
            (vec![], 120, true)
        );
    }
}

/// The lost layout had a gap from offset 120 on, and the target has 20 records beyond the position.
#[test]
fn a_layout_that_is_not_the_last_one_repeats_no_record() {
    let numbered = |base| batch_of(base, 0, ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"]);
    for (behind_gap, lost) in [(125, (120, -1)), (500, (-1, 129))] {
        let mut position = with_a_batch().replicator.position_to_store().0;
        position.layout = Some(Layout::default());
        let mut partition = Partition::new(starting(position), LossPolicy::Continue);
        partition.compact();
        partition.replicator.doubt_source();
        partition.replicator.on_target_end(&target_with(130), 0);
        let source = [batch(100, 0, "old"), batch(110, 0, "old"), numbered(behind_gap)];
        let copy = stamped(numbered(120).batch().expect("data"), OWN);
        settle(&mut partition, &source, &[at_target(110, OWN, "old"), copy]);
        assert!(partition.replicator.is_idle(), "nothing is written again");
        assert_eq!(partition.poll(), continues_after(StateName::Diverged, lost));
    }
}

#[test]
fn copies_of_another_writer_stop_the_partition_at_each_start_unless_they_were_aborted() {
    const TRANSACTIONAL: i64 = 9;
    let (identities, end) = (Identities::new(identity(OWN)), TargetEnd { log_end: 121, ..target_with(110) });
    // What follows the flow's last copy, and whether it is a copy of the next records.
    for (producer_id, value, is_aborted, stops) in [
        (3, "next", false, true),
        (3, "other", false, false),
        (TRANSACTIONAL, "next", false, true),
        (TRANSACTIONAL, "next", true, false),
    ] {
        let mut partition = with_a_batch();
        for _ in 0..if stops { 2 } else { 1 } {
            partition = restart(&mut partition, &end);
            let source = log(0, &[(100, "old"), (110, "next")]);
            (0..2).for_each(|_| respond(&mut partition.replicator, &source));
            let [LossAction::ReadTarget(read)] = partition.poll()[..] else { panic!("no read") };
            let mut data = response(&[at_target(110, producer_id, value)], read.offset);
            data.aborted_transactions =
                is_aborted.then(|| vec![AbortedTransaction { producer_id, first_offset: 110 }]);
            partition.replicator.on_target_read(read, &data, &identities);
            respond(&mut partition.replicator, &source);
            let is_stopped = partition.replicator.state().name() == StateName::Diverged;
            assert_eq!(
                (read.is_committed(), is_stopped, send(&mut partition.replicator)),
                (true, stops, !stops)
            );
        }
    }
}

use strait_wire::batch::DecompressionLimit;
use strait_wire::error_code::ErrorCode;

use super::*;
use crate::coalesce::CoalesceRules;
use crate::copy::testing::{batch, fetch, respond, restarted, running, send, target_with, write_all};
use crate::copy::{BatchOutcome, WriteRules};
use crate::rewrite::{Prepared, SkipReason};

// Fingerprints, and records beyond the position.
mod continuity;

struct Partition {
    replicator: PartitionReplicator,
    ledger: PartitionLedger,
    policy: LossPolicy,
    on_refused: RefusalPolicy,
}

impl Partition {
    /// It follows a clean stop.
    fn new(mut replicator: PartitionReplicator, policy: LossPolicy) -> Self {
        replicator.end_wait_for_late_requests(false);
        Self { replicator, ledger: PartitionLedger::default(), policy, on_refused: RefusalPolicy::Stop }
    }

    fn apply(&mut self, event: impl FnOnce(&mut LossRules<'_>) -> Vec<LossAction>) -> Vec<LossAction> {
        let Self { replicator, ledger, policy, on_refused } = self;
        let policies = Policies {
            on_retention_gap: *policy,
            on_recreated: *policy,
            on_truncated: *policy,
            on_diverged: *policy,
            on_refused: *on_refused,
        };
        event(&mut LossRules { replicator, left_out: &mut LeftOut::default(), ledger, policies, now_ms: 0 })
    }

    fn poll(&mut self) -> Vec<LossAction> {
        self.apply(|rules| rules.poll())
    }

    /// The source answers that epoch 0 ended at `end_offset`.
    fn truncate(&mut self, end_offset: i64, log_end: i64) {
        let fetch_offset = self.replicator.next_offset().expect("it fetches");
        let epoch_end = Some(EpochEnd { epoch: 0, end_offset });
        let rejected = RejectedFetch {
            fetch_offset,
            epoch_end,
            log_start: 0,
            log_end,
            is_end_unsound: false,
            leader_epoch: 2,
        };
        assert_eq!(self.apply(|rules| rules.on_rejected_fetch(rejected)), []);
    }

    fn compact(&mut self) {
        let decompression_limit = DecompressionLimit(1 << 20);
        let coalesce = CoalesceRules { small_batch_bytes: 0, max_batch_bytes: 1 << 20, decompression_limit };
        self.replicator.set_rules(WriteRules { source_is_compacted: true, coalesce });
    }

    fn position(&self) -> i64 {
        self.replicator.position().source_offset
    }
}

/// At position 100, with the records up to 140 fetched and none of them sent.
fn with_backlog(policy: LossPolicy) -> Partition {
    let mut replicator = running(100, 100);
    fetch(&mut replicator, [100, 110, 120, 130].map(|base| batch(base, 0, "old")).into());
    Partition::new(replicator, policy)
}

fn continues_after(reason: StateName, range: (i64, i64)) -> [LossAction; 2] {
    [LossAction::Record(Loss::new(reason, range)), LossAction::StorePosition]
}

#[test]
fn a_truncated_partition_writes_what_it_holds_before_it_moves_back() {
    for (log_end, reason) in [(120, StateName::Truncated), (200, StateName::Diverged)] {
        let mut partition = with_backlog(LossPolicy::Continue);
        partition.truncate(120, log_end);
        assert_eq!((partition.poll(), partition.replicator.fetch_offset()), (vec![], None));
        assert_eq!(partition.position(), 100, "it never moves forward");
        write_all(&mut partition.replicator, 100);
        assert!(partition.replicator.needs_loss_rules());
        assert_eq!(partition.poll(), continues_after(reason, (120, 139)));
        partition.replicator.on_target_end(&target_with(140), 0);
        fetch(&mut partition.replicator, vec![batch(120, 1, "new")]);
        assert!(send(&mut partition.replicator), "new records are not taken for written ones");
    }
}

#[test]
fn a_failure_during_the_drain_does_not_let_new_records_be_counted_off() {
    let mut partition = with_backlog(LossPolicy::Continue);
    partition.truncate(120, 200);
    send(&mut partition.replicator);
    partition.replicator.on_outcome(BatchOutcome::Ambiguous, 0);
    partition.replicator.end_wait_for_late_requests(false);
    partition.replicator.on_target_end(&target_with(130), 0);
    // This source kept its leader epoch.
    fetch(&mut partition.replicator, vec![batch(100, 0, "old"), batch(110, 0, "old"), batch(120, 0, "new")]);
    assert_eq!(
        partition.poll(),
        continues_after(StateName::Diverged, (120, -1)),
        "ten copies were never counted"
    );
    assert_eq!(partition.position(), 120);
}

#[test]
fn a_truncation_of_records_that_never_reached_the_target_is_no_loss() {
    let mut partition = with_backlog(LossPolicy::Stop);
    partition.truncate(120, 200);
    partition.replicator.reset(0);
    partition.replicator.on_target_end(&target_with(100), 0);
    fetch(&mut partition.replicator, vec![batch(100, 0, "old"), batch(110, 0, "old"), batch(120, 1, "new")]);
    write_all(&mut partition.replicator, 100);
    assert_eq!((partition.poll(), partition.replicator.fetch_offset()), (vec![], Some(120)));
}

#[test]
fn a_batch_ends_at_a_truncation_after_a_refused_record_was_set_aside() {
    let mut partition = with_backlog(LossPolicy::Stop);
    partition.truncate(115, 115);
    partition.replicator.stop(PartitionState::Poisoned { detail: String::new() });
    partition.apply(|rules| rules.on_set_aside(Loss::new(StateName::Refused, (99, 99))));
    partition.replicator.on_target_end(&target_with(100), 0);
    fetch(&mut partition.replicator, vec![batch(100, 0, "old"), batch(110, 1, "new")]);
    write_all(&mut partition.replicator, 100);
    assert_eq!((partition.poll(), partition.position()), (vec![], 115), "no lost record was copied");
}

#[test]
fn a_partition_that_stopped_names_the_range_and_continues_when_the_policy_changes() {
    let mut partition = with_backlog(LossPolicy::Stop);
    partition.truncate(120, 120);
    write_all(&mut partition.replicator, 100);
    assert!(matches!(partition.poll()[..], [LossAction::ReportStop(_), LossAction::StorePosition]));
    let stopped = PartitionState::Truncated { side: Side::Source, first_offset: 120, last_offset: 139 };
    assert_eq!(partition.replicator.state(), &stopped);
    let (to_store, _) = partition.replicator.take_changed_position().expect("a changed position");
    assert!(to_store.outlives_source, "no deletion may be followed, although the ledger has no entry yet");
    assert_eq!(partition.apply(|rules| rules.on_policies_changed()), []);
    partition.policy = LossPolicy::Continue;
    partition.apply(|rules| rules.on_policies_changed());
    partition.replicator.on_target_end(&target_with(140), 0);
    assert_eq!(partition.poll(), continues_after(StateName::Truncated, (120, 139)));
}

#[test]
fn a_restart_stops_at_the_same_truncation_until_it_is_accepted() {
    let mut partition = with_backlog(LossPolicy::Stop);
    partition.truncate(120, 120);
    write_all(&mut partition.replicator, 100);
    partition.poll();
    let stopped = partition.replicator.state().clone();
    for policy in [LossPolicy::Stop, LossPolicy::Continue] {
        partition = Partition::new(restarted(&mut partition.replicator), policy);
        partition.replicator.on_target_end(&target_with(140), 0);
        assert_eq!(
            partition.replicator.fetch_offset(),
            None,
            "the source may have grown beyond the position"
        );
        partition.poll();
        assert_eq!(partition.replicator.state() == &stopped, policy == LossPolicy::Stop);
    }
    let mut replicator = restarted(&mut partition.replicator);
    replicator.on_target_end(&target_with(140), 0);
    assert_eq!(replicator.fetch_offset(), Some(120));
}

#[test]
fn an_epoch_that_ends_beyond_the_fetch_offset_does_not_move_the_partition_forward() {
    let mut partition = Partition::new(running(100, 100), LossPolicy::Continue);
    partition.truncate(150, 200);
    assert_eq!(partition.poll(), continues_after(StateName::Diverged, (-1, 99)));
    assert_eq!(partition.position(), 100);
}

#[test]
fn a_source_that_never_had_the_last_epoch_diverged_at_an_unknown_offset() {
    let earlier_epoch = Some(EpochEnd { epoch: 0, end_offset: 105 });
    for (epoch_end, leader_epoch, position) in [(earlier_epoch, 2, 105), (None, 0, 110)] {
        let mut partition = Partition::new(running(100, 100), LossPolicy::Continue);
        fetch(&mut partition.replicator, vec![batch(100, 1, "old")]);
        write_all(&mut partition.replicator, 100);
        let rejected = RejectedFetch {
            fetch_offset: 110,
            epoch_end,
            log_start: 0,
            log_end: 200,
            is_end_unsound: false,
            leader_epoch,
        };
        partition.apply(|rules| rules.on_rejected_fetch(rejected));
        assert_eq!(partition.poll(), continues_after(StateName::Diverged, (-1, 109)));
        assert_eq!(partition.position(), position);
    }
}

#[test]
fn a_truncation_has_a_known_start_only_behind_a_record() {
    for (case, log_start, log_end, is_end_unsound, first_offset) in [
        ("a record is left", 89, 90, false, 90),
        ("nothing is left", 0, 0, false, 0),
        ("the rest is deleted", 90, 90, false, -1),
        ("the rest is damaged", 0, 90, true, -1),
    ] {
        let mut partition = Partition::new(running(100, 100), LossPolicy::Continue);
        let epoch_end = Some(EpochEnd { epoch: 0, end_offset: log_end });
        let rejected = RejectedFetch {
            fetch_offset: 100,
            epoch_end,
            log_start,
            log_end,
            is_end_unsound,
            leader_epoch: 2,
        };
        partition.apply(|rules| rules.on_rejected_fetch(rejected));
        assert_eq!(partition.poll(), continues_after(StateName::Truncated, (first_offset, 99)), "{case}");
    }
}

#[test]
fn a_reset_lists_what_the_source_has_lost_unless_it_keeps_the_position() {
    for (offset, lost) in [(0, Some((90, 99))), (100, None)] {
        let mut partition = Partition::new(running(100, 100), LossPolicy::Stop);
        partition.truncate(90, 90);
        partition.poll();
        let recorded = lost.map(|range| LossAction::Record(Loss::new(StateName::Truncated, range)));
        let expected = Vec::from_iter(recorded.into_iter().chain([LossAction::StorePosition]));
        assert_eq!(partition.apply(|rules| rules.reset(offset)), expected, "{offset}");
    }
}

/// A compacted topic that was copied up to offset 110 in leader epoch 1. The source says that its epoch 0 reaches `end_offset`.
fn without_the_last_epoch(end_offset: i64) -> Partition {
    let mut partition = Partition::new(running(100, 100), LossPolicy::Stop);
    partition.compact();
    fetch(&mut partition.replicator, vec![batch(100, 1, "old")]);
    write_all(&mut partition.replicator, 100);
    partition.truncate(end_offset, 200);
    assert_eq!(partition.poll(), []);
    assert_eq!((partition.replicator.fetch_offset(), partition.replicator.fetched_epoch()), (Some(109), -1));
    partition
}

#[test]
fn an_epoch_that_the_cleaner_has_removed_is_no_loss() {
    for end_offset in [110, 150] {
        let mut partition = without_the_last_epoch(end_offset);
        respond(&mut partition.replicator, &[]);
        assert_eq!(partition.replicator.fetch_offset(), Some(109), "an empty response shows nothing");
        let first = [batch(end_offset, 2, "new").batch().expect("data").clone()];
        assert_eq!(
            partition.replicator.admit_response(&crate::copy::testing::response(&first, 109), true),
            Some(110)
        );
        assert_eq!(
            (partition.replicator.fetch_offset(), partition.replicator.fetched_epoch()),
            (Some(110), 0)
        );
        fetch(&mut partition.replicator, vec![batch(end_offset, 2, "new")]);
        write_all(&mut partition.replicator, 110);
        assert_eq!((partition.poll(), partition.position()), (vec![], end_offset + 10));
    }
}

#[test]
fn a_compacted_source_has_diverged_unless_the_last_fetched_offset_is_seen_to_be_empty() {
    for (is_reset, is_deleted) in [(false, false), (true, false), (false, true)] {
        let mut partition = without_the_last_epoch(110);
        if is_reset {
            partition.replicator.reset(0);
            partition.replicator.on_target_end(&target_with(110), 0);
        }
        if is_deleted {
            assert!(partition.replicator.on_probe_failed());
        } else {
            respond(&mut partition.replicator, &[batch(100, 0, "other")]);
        }
        assert!(matches!(partition.poll()[..], [LossAction::ReportStop(_), LossAction::StorePosition]));
        assert_eq!(
            partition.replicator.state().to_string(),
            "the source now has different records at offsets that were already copied: the range ends at source offset 109, and the \
             source cannot tell where it begins"
        );
    }
}

#[test]
fn an_offset_that_was_refused_is_not_left_out_once_another_record_has_it() {
    let mut partition = Partition::new(running(100, 100), LossPolicy::Continue);
    for offset in [50, 95] {
        partition.ledger.add(Loss::new(StateName::Refused, (offset, offset)), 0);
    }
    partition.truncate(90, 200);
    for action in partition.poll() {
        if let LossAction::Record(loss) = action {
            partition.ledger.add(loss, 1);
        }
    }
    assert_eq!(Vec::from_iter(partition.ledger.refused()), [(50, 50)]);
}

#[test]
fn a_retention_gap_is_recorded_under_both_policies() {
    for (policy, is_stopped) in [(LossPolicy::Continue, false), (LossPolicy::Stop, true)] {
        let mut partition = with_backlog(policy);
        let rejected = RejectedFetch {
            fetch_offset: 140,
            epoch_end: None,
            log_start: 150,
            log_end: 200,
            is_end_unsound: false,
            leader_epoch: 0,
        };
        assert_eq!(
            partition.apply(|rules| rules.on_rejected_fetch(rejected)),
            [],
            "it writes its queue first"
        );
        write_all(&mut partition.replicator, 100);
        let actions = partition.apply(|rules| rules.on_rejected_fetch(rejected));
        let [recorded, stored] = continues_after(StateName::RetentionGap, (140, 149));
        assert_eq!((actions.first(), actions.last()), (Some(&recorded), Some(&stored)));
        assert_eq!((partition.position(), partition.replicator.state().is_stopped()), (150, is_stopped));
    }
}

#[test]
fn the_position_does_not_jump_while_an_unanswered_batch_may_arrive() {
    let fetch = RejectedFetch {
        fetch_offset: 100,
        epoch_end: None,
        log_start: 0,
        log_end: 200,
        is_end_unsound: false,
        leader_epoch: 1,
    };
    let deleted = RejectedFetch { log_start: 150, ..fetch };
    let replaced = RejectedFetch { epoch_end: Some(EpochEnd { epoch: 0, end_offset: 90 }), ..fetch };
    for (rejected, jumps_to) in [(deleted, 150), (replaced, 90)] {
        let mut partition = with_backlog(LossPolicy::Continue);
        send(&mut partition.replicator);
        partition.replicator.on_outcome(BatchOutcome::Ambiguous, 0);
        for (has_retired, position) in [(false, 100), (true, jumps_to)] {
            let question = partition.replicator.poll_end_question(1_000).expect("a question");
            assert_eq!(question.retires, has_retired);
            partition.replicator.on_end_found(
                question,
                &TargetEnd { has_retired, ..target_with(100) },
                1_000,
            );
            partition.apply(|rules| rules.on_rejected_fetch(rejected));
            partition.poll();
            assert_eq!(partition.position(), position);
        }
    }
}

#[test]
fn a_late_request_is_ruled_out_after_a_reset_or_a_skip() {
    for (is_reset, is_restarted) in [(true, false), (true, true), (false, false), (false, true)] {
        let mut partition = with_backlog(LossPolicy::Continue);
        send(&mut partition.replicator);
        partition.replicator.on_outcome(BatchOutcome::Ambiguous, 0);
        partition.replicator.on_target_end(&target_with(100), 0);
        partition.apply(|rules| if is_reset { rules.reset(200) } else { rules.skip((105, 105)) });
        if is_restarted {
            partition.replicator = restarted(&mut partition.replicator);
        }
        // The request arrives just before the marker.
        for (has_retired, end) in [(false, 100), (true, 110)] {
            assert_eq!(partition.replicator.fetch_offset(), None);
            let question = partition.replicator.poll_end_question(0).expect("a question");
            assert_eq!(question.retires, has_retired);
            partition.replicator.on_end_found(question, &TargetEnd { has_retired, ..target_with(end) }, 0);
        }
        let next = partition.replicator.fetch_offset().expect("it runs");
        fetch(&mut partition.replicator, vec![batch(next, 0, "next")]);
        assert!(send(&mut partition.replicator), "the late records are not taken for these");
        assert_eq!(
            (partition.replicator.repeated(), partition.replicator.position().is_redirected),
            (10, false)
        );
    }
}

#[test]
fn a_target_that_lost_records_gets_them_again_unless_the_policy_is_stop() {
    let mut partition = Partition::new(running(100, 80), LossPolicy::Stop);
    let actions = partition.apply(|rules| rules.on_target_end(&target_with(80)));
    assert!(matches!(actions[..], [LossAction::ReportStop(_), LossAction::StorePosition]));
    partition.policy = LossPolicy::Continue;
    let actions = partition.apply(|rules| rules.on_target_end(&target_with(80)));
    assert_eq!(
        actions,
        [
            LossAction::ReportCopiedAgain { first_offset: 80, last_offset: 99, kept_end: 80 },
            LossAction::StorePosition
        ]
    );
}

#[test]
fn a_reset_past_records_that_the_target_lost_names_them() {
    for (offset, lost) in [(100, Some((80, 99))), (90, Some((80, 89))), (80, None)] {
        let mut partition = Partition::new(running(100, 80), LossPolicy::Stop);
        let actions = partition.apply(|rules| rules.reset(offset));
        let named = lost.map(|range| LossAction::Record(Loss::new(StateName::Truncated, range)));
        assert_eq!(actions.into_iter().find(|action| matches!(action, LossAction::Record(_))), named);
    }
}

#[test]
fn a_recreated_topic_stops_the_partition_only_if_the_policy_says_so() {
    for (policy, is_stopped) in [(LossPolicy::Continue, false), (LossPolicy::Stop, true)] {
        let mut partition = Partition::new(running(0, 0), policy);
        partition.apply(|rules| rules.on_recreated(70));
        assert_eq!(partition.replicator.state() == &PartitionState::Recreated { stopped_at: 70 }, is_stopped);
    }
}

#[test]
fn each_refusal_policy_has_its_action() {
    let policies = [
        (RefusalPolicy::Stop, None),
        (RefusalPolicy::Skip, Some(false)),
        (RefusalPolicy::DeadLetter, Some(true)),
    ];
    for (on_refused, expected) in policies {
        let mut partition = Partition { on_refused, ..Partition::new(running(100, 100), LossPolicy::Stop) };
        while !partition.replicator.state().is_stopped() {
            partition.replicator.on_target_end(&target_with(100), 0);
            fetch(&mut partition.replicator, vec![batch(100, 0, "old")]);
            send(&mut partition.replicator);
            partition.replicator.on_outcome(BatchOutcome::Refused { code: ErrorCode::INVALID_RECORD }, 0);
        }
        let set_aside = match &partition.apply(|rules| rules.on_record_refused())[..] {
            [LossAction::SetAside { loss, to_dead_letter_topic, .. }] => Some((*loss, *to_dead_letter_topic)),
            [LossAction::ReportStop(_)] => None,
            other => panic!("{other:?}"),
        };
        assert_eq!(set_aside, expected.map(|letter| (Loss::new(StateName::Refused, (100, 100)), letter)));
    }
}

#[test]
fn a_reset_is_a_loss_only_if_it_goes_forward() {
    let mut partition = Partition::new(running(100, 100), LossPolicy::Stop);
    assert_eq!(partition.apply(|rules| rules.reset(150)), continues_after(StateName::Skipped, (100, 149)));
    assert_eq!(partition.apply(|rules| rules.reset(20)), [LossAction::StorePosition]);
}

#[test]
fn a_truncation_has_no_known_beginning_without_a_leader_epoch_unless_the_log_is_empty() {
    for (log_end, first_offset) in [(2, -1), (0, 0)] {
        let mut partition = Partition::new(running(100, 100), LossPolicy::Continue);
        partition.replicator.reset_to(50);
        partition.replicator.resume(0);
        partition.replicator.on_target_end(&target_with(100), 0);
        let rejected = RejectedFetch {
            fetch_offset: 50,
            epoch_end: None,
            log_start: 0,
            log_end,
            is_end_unsound: false,
            leader_epoch: 1,
        };
        partition.apply(|rules| rules.on_rejected_fetch(rejected));
        let recorded = LossAction::Record(Loss::new(StateName::Truncated, (first_offset, 49)));
        let actions = [partition.poll(), partition.poll()].concat();
        assert!(actions.contains(&recorded), "{actions:?}");
    }
}

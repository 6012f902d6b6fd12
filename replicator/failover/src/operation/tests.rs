use strum::VariantArray;

use super::*;

const NOW: i64 = 1_000;

fn operation(kind: OperationKind) -> Operation {
    Operation::new("east--west", kind, Options::default(), NOW)
}

/// As it is after a crash: only what was kept.
fn kept(operation: &Operation) -> Operation {
    let text = serde_json::to_string(operation).expect("JSON");
    serde_json::from_str(&text).expect("an operation")
}

fn assert_one_side(operation: &Operation) {
    let both = operation.is_open(Side::Source) && operation.is_open(Side::Target);
    assert!(!both, "both sides are open for writes: {operation:?}");
}

/// Does so many steps; the last one is only begun if `stops_within`.
fn after(kind: OperationKind, steps: usize, stops_within: bool) -> Operation {
    let mut operation = operation(kind);
    for done in 0..=steps {
        let Next::Do(step) = operation.next() else { break };
        if done == steps && !stops_within {
            break;
        }
        operation.begin(step, NOW);
        operation = kept(&operation);
        assert_one_side(&operation);
        if done < steps {
            operation.finish(String::new(), true, NOW);
            operation = kept(&operation);
            assert_one_side(&operation);
        }
    }
    operation
}

#[test]
fn an_operation_continues_after_a_crash_at_any_step() {
    for kind in OperationKind::VARIANTS {
        let steps = kind.steps(Options::default());
        for (count, step) in steps.iter().enumerate() {
            for stops_within in [false, true] {
                let stopped = after(*kind, count, stops_within);
                assert_eq!(stopped.next(), Next::Do(*step), "{kind:?} after {count} steps");
            }
        }
        let whole = after(*kind, steps.len(), false);
        assert_eq!((whole.next(), whole.state), (Next::Nothing, OperationState::Done));
        assert_eq!(whole.steps.iter().map(|begun| begun.step).collect::<Vec<_>>(), steps);
    }
}

#[test]
fn an_abort_takes_back_everything_or_is_refused() {
    for kind in OperationKind::VARIANTS {
        let steps = kind.steps(Options::default());
        for count in 0..steps.len() {
            for stops_within in [false, true] {
                let mut stopped = after(*kind, count, stops_within);
                let begun = &steps[..count + usize::from(stops_within)];
                let last = begun.iter().find(|step| step.is_final());
                let aborted = stopped.abort("a test".to_owned(), NOW);
                assert_eq!(aborted, last.map_or(Ok(()), |step| Err(AbortError::Final(*step))));
                if aborted.is_err() {
                    continue;
                }
                let mut undone = Vec::new();
                while let Next::Undo(step, place) = stopped.next() {
                    undone.push(step);
                    stopped.undone(place, NOW);
                    stopped = kept(&stopped);
                    assert_one_side(&stopped);
                }
                let mut expected: Vec<Step> =
                    begun.iter().rev().filter_map(|step| step.undone_by()).collect();
                expected.retain(|undo| undo.opens().is_none_or(|(side, _)| side == kind.leaves()));
                if stops_within && begun.last() == Some(&Step::PauseReverse) {
                    // It did not run before.
                    expected.remove(0);
                }
                assert_eq!(undone, expected);
                assert_eq!((stopped.state, stopped.groups_side()), (OperationState::Aborted, kind.leaves()));
                assert!(stopped.is_open(kind.leaves()), "clients continue where they were");
                assert_eq!(stopped.abort(String::new(), NOW), Err(AbortError::Ended));
            }
        }
    }
}

#[test]
fn what_changed_nothing_is_not_taken_back() {
    let mut promote = operation(OperationKind::Promote);
    for (step, has_changed) in [(Step::Check, false), (Step::PauseReverse, false), (Step::CloseSource, true)]
    {
        assert_eq!(promote.next(), Next::Do(step));
        promote.begin(step, NOW);
        promote.finish(String::new(), has_changed, NOW);
    }
    promote.abort("a test".to_owned(), NOW).expect("it can be aborted");
    assert_eq!(promote.next(), Next::Undo(Step::OpenSource, 2));
    promote.undone(2, NOW);
    assert_eq!(promote.state, OperationState::Aborted);
}

#[test]
fn what_was_so_before_a_failback_is_so_after_its_abort() {
    for has_crashed in [false, true] {
        let mut failback = operation(OperationKind::Failback);
        (failback.flow_ran, failback.reverse_ran) = (false, true);
        for step in [Step::Check, Step::PauseFlow, Step::CloseSource] {
            failback.begin(step, NOW);
            if !has_crashed || step == Step::Check {
                failback.finish(String::new(), false, NOW);
            }
        }
        failback.abort("a test".to_owned(), NOW).expect("it can be aborted");
        assert_eq!(
            (failback.next(), failback.state),
            (Next::Nothing, OperationState::Aborted),
            "{has_crashed}"
        );
    }
}

#[test]
fn the_other_side_is_open_in_the_end() {
    for (kind, open) in [
        (OperationKind::Promote, Side::Target),
        (OperationKind::Failover, Side::Target),
        (OperationKind::Reverse, Side::Target),
        (OperationKind::Failback, Side::Source),
    ] {
        let done = after(kind, kind.steps(Options::default()).len(), false);
        let closed = if open == Side::Source { Side::Target } else { Side::Source };
        assert_eq!((done.is_open(open), done.is_open(closed)), (true, false), "{kind:?}");
        assert_eq!(done.groups_side(), open, "{kind:?}");
    }
}

#[test]
fn an_abort_opens_the_old_side_even_if_closing_it_changed_nothing() {
    for (kind, close, open) in [
        (OperationKind::Promote, Step::CloseSource, Step::OpenSource),
        (OperationKind::Failover, Step::CloseSource, Step::OpenSource),
        (OperationKind::Failback, Step::CloseTarget, Step::OpenTarget),
    ] {
        let mut operation = operation(kind);
        operation.begin(close, NOW);
        operation.finish(String::new(), false, NOW);
        assert!(!operation.is_open(kind.leaves()));
        operation.abort("a test".to_owned(), NOW).expect("it can be aborted");
        assert_eq!(kept(&operation).next(), Next::Undo(open, 0), "{kind:?}");
        operation.undone(0, NOW);
        assert!(operation.state.has_ended() && operation.is_open(kind.leaves()), "{kind:?}");
    }
}

#[test]
fn every_operation_ends_even_if_every_step_misses_its_deadline() {
    for kind in OperationKind::VARIANTS {
        for count in 0..kind.steps(Options::default()).len() {
            let mut operation = after(*kind, count, false);
            for _ in 0..100 {
                match operation.next() {
                    Next::Do(step) => {
                        operation.begin(step, NOW);
                        match operation.aborts_at_deadline() {
                            true => operation.abort("too slow".to_owned(), NOW).expect("it can be aborted"),
                            false => operation.give_up("too slow".to_owned(), NOW),
                        }
                    }
                    Next::Undo(_, place) => operation.give_up_undoing(place, NOW),
                    Next::Nothing => break,
                }
                assert_one_side(&operation);
            }
            assert!(operation.state.has_ended(), "{kind:?} after {count} steps");
            assert!(operation.is_open(Side::Source) || operation.is_open(Side::Target));
            assert!(*kind != OperationKind::Failover || operation.is_open(Side::Target));
        }
    }
}

#[test]
fn a_superseding_failover_never_sends_clients_back_to_the_source() {
    for writes in [None, Some(Side::Target)] {
        let supersedes = Some(Superseded { id: "earlier".to_owned(), writes, groups: Side::Target });
        let mut failover = Operation { supersedes, ..operation(OperationKind::Failover) };
        assert_eq!(failover.can_abort(), Err(AbortError::Superseding));
        while let Next::Do(step) = failover.next() {
            failover.begin(step, NOW);
            assert_eq!((failover.is_open(Side::Source), failover.groups_side()), (false, Side::Target));
            failover.finish(String::new(), true, NOW);
        }
        assert!(failover.is_open(Side::Target));
    }
}

#[test]
fn an_option_of_a_later_version_is_ignored_only_in_a_stored_operation() {
    let mut stored = serde_json::to_value(operation(OperationKind::Promote)).expect("JSON");
    stored["options"]["later"] = true.into();
    assert!(serde_json::from_value::<Options>(stored["options"].clone()).is_err());
    assert_eq!(serde_json::from_value::<Operation>(stored).expect("read"), operation(OperationKind::Promote));
}

#[test]
fn producers_are_sent_to_a_side_only_once_it_has_been_opened() {
    let mut operation = Operation::new("east--west", OperationKind::Promote, Options::default(), 0);
    operation.begin(Step::OpenTarget, 1);
    assert!(operation.is_yet_to_open(Side::Target) && !operation.is_yet_to_open(Side::Source));
    operation.finish(String::new(), true, 2);
    assert!(!operation.is_yet_to_open(Side::Target));
}

#[test]
fn only_a_planned_move_prepares_the_closing_of_the_side_that_clients_leave() {
    for (kind, is_drill, expected) in [
        (OperationKind::Promote, false, Some(Step::PauseReverse)),
        (OperationKind::Failback, false, Some(Step::CatchUpBack)),
        (OperationKind::Failback, true, Some(Step::CopyCanary)),
        (OperationKind::Failover, false, None),
        (OperationKind::Reverse, false, None),
    ] {
        let operation = Operation { is_drill, ..operation(kind) };
        let preparing = Step::VARIANTS.iter().copied().filter(|step| operation.closes_after(*step));
        assert_eq!(Vec::from_iter(preparing), Vec::from_iter(expected), "{kind:?}");
    }
}

#[test]
fn a_failover_continues_the_stay_at_the_target_only_if_no_client_has_left_it() {
    let (source, target) = (Side::Source, Side::Target);
    for (id, writes, groups, has_stayed) in [
        ("1-failback", None, target, true),
        ("1-reverse", Some(target), target, true),
        ("1-failback", Some(source), target, false),
        ("1-failback", None, source, false),
        ("1-promote", None, target, false),
    ] {
        let supersedes = Some(Superseded { id: id.to_owned(), writes, groups });
        let failover = Operation { supersedes, ..operation(OperationKind::Failover) };
        assert_eq!(failover.interrupted_return(), has_stayed.then_some(id), "{failover:?}");
    }
}

#[test]
fn the_clients_of_a_gateway_are_held_for_as_long_as_no_side_is_open_to_them() {
    for kind in [OperationKind::Promote, OperationKind::Failback, OperationKind::Failover] {
        let mut moving = Operation { has_gateways: true, ..operation(kind) };
        let mut is_held = false;
        while let Next::Do(step) = moving.next() {
            moving.begin(step, NOW);
            moving.finish(String::new(), true, NOW);
            is_held = step == Step::HoldGateways || is_held && step != Step::SwitchGateways;
            assert!(is_held || moving.open_side().is_some(), "{kind:?} after {step:?}");
            assert_eq!(moving.closes_after(step), step == Step::PrepareGateways);
            assert!(step != Step::SwitchGateways || moving.is_open(kind.leaves().other()));
            let mut aborted = moving.clone();
            if step == Step::CarryClients && aborted.abort("a test".to_owned(), NOW).is_ok() {
                while let Next::Undo(undo, place) = aborted.next() {
                    assert!(undo != Step::ReleaseGateways || aborted.is_open(kind.leaves()), "{kind:?}");
                    is_held &= undo != Step::ReleaseGateways;
                    aborted.undone(place, NOW);
                }
                assert!(!std::mem::replace(&mut is_held, true), "{kind:?} does not release the gateway");
            }
        }
        assert!(!is_held && moving.has_finished(Step::CarryClients));
    }
}

#[test]
fn a_planned_move_holds_clients_for_seven_seconds_until_it_opens_a_side() {
    let left = |kind, until| {
        let mut moving = Operation { has_gateways: true, ..operation(kind) };
        for step in moving.planned_steps().into_iter().take_while(|step| *step != until).chain([until]) {
            moving.finish(String::new(), true, NOW);
            moving.begin(step, NOW);
        }
        Deadline::of(&moving, until, Default::default(), NOW + 3_000)
            .for_held_clients
            .map(|left| left.as_secs())
    };
    let steps = [Step::PrepareGateways, Step::HoldGateways, Step::CarryClients, Step::OpenTarget];
    assert_eq!(steps.map(|step| left(OperationKind::Promote, step)), [None, Some(4), Some(4), None]);
    assert_eq!(left(OperationKind::Failover, Step::CarryClients), None);
}

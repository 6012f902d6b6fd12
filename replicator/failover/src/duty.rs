//! What a cluster that was unreachable during an operation still needs when it returns.

use crate::active_side::ActiveRecord;
use crate::operation::{Operation, OperationKind, OperationState, Side};

/// If an automatic reverse fails, it is begun again after this time, up to `MOST_ATTEMPTS` times.
const RETRY_AFTER_MS: i64 = 30_000;
const MOST_ATTEMPTS: usize = 5;

/// What an operation that has ended could not do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Duty {
    /// It gave up opening this side, or opening it again after an abort.
    pub opens: Option<Side>,
    pub closes_source: bool,
}

impl Duty {
    pub fn of(operation: &Operation) -> Option<Self> {
        let (is_aborted, leaves) = (operation.state == OperationState::Aborted, operation.kind.leaves());
        let mut given_up = operation.steps.iter().filter(|begun| begun.is_incomplete);
        let is_left_closed =
            given_up.any(|begun| begun.step.opens().is_some_and(|(_, opens)| opens != is_aborted));
        let closes_source = operation.state == OperationState::Done
            && operation.kind == OperationKind::Failover
            && operation.options.deny_writes;
        let opens = is_left_closed.then_some(if is_aborted { leaves } else { leaves.other() });
        (is_left_closed || closes_source).then_some(Self { opens, closes_source })
    }

    /// The operation whose duty counts after the `last` one of a flow has ended. `earlier` has the reported ones, the newest first.
    pub fn bearer(
        last: Operation,
        record: &ActiveRecord,
        mut earlier: impl Iterator<Item = Operation>,
    ) -> Option<Operation> {
        let has_moved_clients =
            |one: &Operation| one.state == OperationState::Done && one.kind != OperationKind::Reverse;
        if Self::of(&last).is_some() || has_moved_clients(&last) {
            return Some(last).filter(|last| last.id == record.operation);
        }
        // A reverse opens nothing. Neither does a failback that was aborted, or that awaits its approval.
        earlier
            .find(has_moved_clients)
            .filter(|moved| moved.kind.leaves() == Side::Source && record.is_away())
    }

    /// The part that is still to be done, and can be done now.
    pub fn due(operation: &Operation, since: Aftermath) -> Option<Self> {
        let Self { opens, closes_source } = Self::of(operation)?;
        // Only a failover opens a side without reading the other one.
        let can_open = since.is_source_up || operation.is_emergency() && opens == Some(Side::Target);
        let opens = opens.filter(|_| can_open && !since.is_opened);
        let closes_source = closes_source && since.is_source_up && !since.is_closed;
        (opens.is_some() || closes_source).then_some(Self { opens, closes_source })
    }
}

/// What has happened since an operation ended.
#[derive(Clone, Copy, Debug, Default)]
pub struct Aftermath {
    pub is_source_up: bool,
    pub is_opened: bool,
    pub is_closed: bool,
}

/// What has become of the copy back since a flow's last operation.
#[derive(Clone, Copy, Debug, Default)]
pub struct CopyBack {
    pub is_running: bool,
    /// A person has aborted that operation.
    pub was_aborted_on_request: bool,
    /// The copy back has begun, although the source has unsent records that are not set aside yet.
    pub is_unfinished: bool,
    /// The reverses since the last move.
    pub attempts: usize,
}

impl CopyBack {
    /// Whether Strait is to begin a reverse without a command.
    pub fn is_due(self, last: &Operation, now_ms: i64) -> bool {
        let may_repeat = self.attempts < MOST_ATTEMPTS;
        match (last.kind, last.state) {
            (OperationKind::Failover, OperationState::Done) => last.options.reverse,
            (OperationKind::Reverse, _) if self.was_aborted_on_request => false,
            (OperationKind::Reverse, OperationState::Done) => self.is_unfinished && may_repeat,
            (OperationKind::Reverse | OperationKind::Failback, OperationState::Aborted) => {
                let is_needed = if self.is_running { self.is_unfinished } else { last.options.reverse };
                is_needed && may_repeat && last.ended_at_ms < Some(now_ms - RETRY_AFTER_MS)
            }
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::OperationKind::{Failback, Failover, Promote, Reverse};
    use super::OperationState::{Aborted, Done};
    use super::*;
    use crate::operation::{Options, Step};

    fn ended(kind: OperationKind, state: OperationState, given_up: Step) -> Operation {
        let mut operation = Operation::new("east--west", kind, Options::default(), 0);
        operation.begin(given_up, 0);
        operation.give_up(String::new(), 0);
        Operation { state, ended_at_ms: Some(0), ..operation }
    }

    #[test]
    fn the_active_side_is_opened_and_a_lost_source_is_closed() {
        for (kind, state, given_up, expected) in [
            (Promote, Done, Step::SyncGroups, None),
            (Promote, Done, Step::OpenTarget, Some((Some(Side::Target), false))),
            (Promote, Aborted, Step::CloseSource, Some((Some(Side::Source), false))),
            (Failback, Aborted, Step::CloseTarget, Some((Some(Side::Target), false))),
            (Failover, Done, Step::CommitGroups, Some((None, true))),
            (Failover, Aborted, Step::CommitGroups, None),
        ] {
            let duty = Duty::of(&ended(kind, state, given_up));
            assert_eq!(duty.map(|duty| (duty.opens, duty.closes_source)), expected, "{kind:?} {state:?}");
        }
    }

    #[test]
    fn the_target_of_a_failover_is_opened_whatever_has_become_of_the_source() {
        let (lost, target) = (Aftermath::default(), Some(Side::Target));
        let returned = Aftermath { is_source_up: true, ..lost };
        for (kind, since, expected) in [
            (Failover, lost, Some((target, false))),
            (Failover, Aftermath { is_opened: true, ..lost }, None),
            (Failover, returned, Some((target, true))),
            (Failover, Aftermath { is_opened: true, ..returned }, Some((None, true))),
            (Failover, Aftermath { is_closed: true, ..returned }, Some((target, false))),
            (Promote, lost, None),
            (Promote, returned, Some((target, false))),
        ] {
            let duty = Duty::due(&ended(kind, Done, Step::OpenTarget), since);
            assert_eq!(duty.map(|duty| (duty.opens, duty.closes_source)), expected, "{kind:?} {since:?}");
        }
    }

    #[test]
    fn a_duty_outlasts_the_operations_that_move_nobody() {
        let of = |kind, state, at_ms| Operation {
            state,
            ..Operation::new("east--west", kind, Options::default(), at_ms)
        };
        let record = |operation: &Operation| ActiveRecord::of(operation, ("east", "west"), None);
        let (failover, reverse, failback) =
            (of(Failover, Done, 1), of(Reverse, Done, 2), of(Failback, Done, 3));
        let (aborted, stayed) = (of(Failback, Aborted, 3), of(Promote, Aborted, 4));
        // The last operation, the one that wrote the record, the earlier ones, and the bearer.
        for (last, recorded, earlier, expected) in [
            (&failover, &failover, vec![], Some(&failover)),
            (&failover, &reverse, vec![], None),
            (&reverse, &reverse, vec![&failover], Some(&failover)),
            (&aborted, &aborted, vec![&reverse, &failover], Some(&failover)),
            (&reverse, &reverse, vec![&failback, &failover], None),
            (&stayed, &stayed, vec![&failover], None),
        ] {
            let bearer = Duty::bearer(last.clone(), &record(recorded), earlier.into_iter().cloned());
            assert_eq!(bearer.as_ref(), expected, "after {}", last.id);
        }
    }

    #[test]
    fn a_reverse_is_repeated_a_few_times_unless_a_person_has_stopped_it() {
        let (idle, later) = (CopyBack::default(), RETRY_AFTER_MS + 1);
        let stopped = CopyBack { was_aborted_on_request: true, ..idle };
        for (kind, state, copy_back, now_ms, expected) in [
            (Failover, Done, idle, 0, true),
            (Promote, Done, idle, later, false),
            (Reverse, Aborted, idle, 1, false),
            (Reverse, Aborted, idle, later, true),
            (Reverse, Aborted, CopyBack { attempts: MOST_ATTEMPTS, ..idle }, later, false),
            (Reverse, Aborted, stopped, later, false),
            (Failback, Aborted, stopped, later, true),
            (Failback, Aborted, CopyBack { is_running: true, ..idle }, later, false),
        ] {
            let last = ended(kind, state, Step::Check);
            assert_eq!(copy_back.is_due(&last, now_ms), expected, "{kind:?} {state:?} {copy_back:?}");
            let declined = Operation { options: Options { reverse: false, ..last.options }, ..last };
            assert!(!copy_back.is_due(&declined, now_ms));
        }
    }

    #[test]
    fn a_copy_back_that_has_left_records_unexamined_gets_another_reverse() {
        let whole = CopyBack { is_running: true, attempts: 1, ..CopyBack::default() };
        let unfinished = CopyBack { is_unfinished: true, ..whole };
        for (state, copy_back, expected) in [
            (Done, whole, false),
            (Done, unfinished, true),
            (Aborted, unfinished, true),
            (Done, CopyBack { attempts: MOST_ATTEMPTS, ..unfinished }, false),
        ] {
            let last = ended(Reverse, state, Step::CountUnsent);
            assert_eq!(copy_back.is_due(&last, RETRY_AFTER_MS + 1), expected, "{state:?} {copy_back:?}");
        }
    }
}

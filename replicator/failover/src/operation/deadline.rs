//! How long a step may take.

use std::time::Duration;

use strait_replicator_core::lease::Moment;

use super::{Operation, OperationKind, OperationState, Step};
use crate::scale::Scale;

/// An attempt that has begun may finish this long after the deadline.
const GRACE: Duration = Duration::from_secs(10);
/// The limit for one attempt of a step that reads records of every partition, and cannot report progress meanwhile.
const READING_LIMIT: Duration = Duration::from_secs(30 * 60);
/// A failover gives up the steps before it opens the target after this long. It leaves a margin above the 8 s in which the
/// lease of a dead daemon ends.
const EMERGENCY_LIMIT: Duration = Duration::from_secs(20);
/// A planned move holds the clients of a gateway for at most this long before it opens a side. The requests of franz-go time out after
/// 10 s, and the rest is needed to open either side.
const HOLD_LIMIT: Duration = Duration::from_secs(7);

/// The limits of one step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Deadline {
    /// How long the step may take without progress.
    pub without_progress: Duration,
    /// How long one attempt may take.
    pub attempt: Duration,
    /// How long the clients of a gateway can still wait, whatever progress the step makes.
    pub for_held_clients: Option<Duration>,
}

impl Deadline {
    pub fn of(operation: &Operation, step: Step, scale: Scale, now_ms: i64) -> Self {
        let limit = Duration::from_millis(operation.options.step_timeout_ms);
        let margin = Duration::from_millis(operation.options.quiet_ms) + scale.apply(GRACE);
        let (without_progress, attempt) = match step {
            Step::CommitGroups | Step::PauseFlow | Step::HoldGateways | Step::CarryClients
                if operation.is_emergency() =>
            {
                (EMERGENCY_LIMIT, EMERGENCY_LIMIT)
            }
            Step::CountUnsent | Step::SettleUnsent => (limit, scale.apply(READING_LIMIT)),
            // A flow that starts shows no progress until it has found the position of every partition.
            Step::RunFlow | Step::RunReverse => (scale.apply(limit), scale.apply(limit) + margin),
            _ => (limit, limit + margin),
        };
        let can_give_up = operation.kind != OperationKind::Failover
            && operation.state == OperationState::Running
            && operation.can_abort().is_ok();
        let hold = operation.steps.iter().find(|begun| can_give_up && begun.step == Step::HoldGateways);
        let for_held_clients = hold.map(|hold| HOLD_LIMIT.saturating_sub(now_ms.since(hold.started_at_ms)));
        Self { without_progress, attempt, for_held_clients }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::operation::OperationKind::{Failover, Promote};
    use crate::operation::Options;

    #[test]
    fn a_failover_waits_briefly_and_a_large_flow_gets_more_time() {
        for (kind, step, partitions, seconds) in [
            (Promote, Step::PauseFlow, 10, (60, 71)),
            (Failover, Step::PauseFlow, 20_000, (20, 20)),
            (Promote, Step::Drain, 20_000, (60, 81)),
            (Promote, Step::RunReverse, 20_000, (120, 141)),
            (Promote, Step::SettleUnsent, 10, (60, 1_800)),
        ] {
            let deadline = Deadline::of(
                &Operation::new("east--west", kind, Options::default(), 0),
                step,
                Scale::of(partitions),
                0,
            );
            assert_eq!(
                (deadline.without_progress.as_secs(), deadline.attempt.as_secs()),
                seconds,
                "{step:?}"
            );
        }
    }
}

//! How long a step may take.

use std::time::Duration;

use super::{Operation, Step};
use crate::scale::Scale;

/// An attempt that has begun may finish this long after the deadline.
const GRACE: Duration = Duration::from_secs(10);
/// The limit for one attempt of a step that reads records of every partition, and cannot report progress meanwhile.
const READING_LIMIT: Duration = Duration::from_secs(30 * 60);
/// A failover gives up the steps before it opens the target after this long. It leaves a margin above the 8 s in which the
/// lease of a dead daemon ends.
const EMERGENCY_LIMIT: Duration = Duration::from_secs(20);

/// The limits of one step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Deadline {
    /// How long the step may take without progress.
    pub without_progress: Duration,
    /// How long one attempt may take.
    pub attempt: Duration,
}

impl Deadline {
    pub fn of(operation: &Operation, step: Step, scale: Scale) -> Self {
        let limit = Duration::from_millis(operation.options.step_timeout_ms);
        let margin = Duration::from_millis(operation.options.quiet_ms) + scale.apply(GRACE);
        let (without_progress, attempt) = match step {
            Step::CommitGroups | Step::PauseFlow if operation.is_emergency() => {
                (EMERGENCY_LIMIT, EMERGENCY_LIMIT)
            }
            Step::CountUnsent | Step::SettleUnsent | Step::CompareRecords => {
                (limit, scale.apply(READING_LIMIT))
            }
            // A flow that starts shows no progress until it has found the position of every partition.
            Step::RunFlow | Step::RunReverse => (scale.apply(limit), scale.apply(limit) + margin),
            _ => (limit, limit + margin),
        };
        Self { without_progress, attempt }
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
            (Promote, Step::CompareRecords, 10, (60, 1_800)),
        ] {
            let deadline = Deadline::of(
                &Operation::new("east--west", kind, Options::default(), 0),
                step,
                Scale::of(partitions),
            );
            assert_eq!(
                (deadline.without_progress.as_secs(), deadline.attempt.as_secs()),
                seconds,
                "{step:?}"
            );
        }
    }
}

//! How long an action may take.

use std::time::Duration;

use strait_replicator_core::lease::Moment;

use crate::placement::{Course, Request};
use crate::reconcile::Action;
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
pub const HOLD_LIMIT: Duration = Duration::from_secs(7);

/// The limits of one action.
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
    pub fn of(request: &Request, action: Action, scale: Scale, now_ms: i64) -> Self {
        let operation = &request.operation;
        let limit = Duration::from_millis(operation.options.step_timeout_ms);
        let margin = Duration::from_millis(operation.options.quiet_ms) + scale.apply(GRACE);
        let (without_progress, attempt) = match action {
            Action::CommitGroups | Action::StopCopy | Action::HoldGateways | Action::CarryClients
                if operation.is_emergency() =>
            {
                (EMERGENCY_LIMIT, EMERGENCY_LIMIT)
            }
            Action::Examine | Action::Replay => (limit, scale.apply(READING_LIMIT)),
            // A flow that starts shows no progress until it has found the position of every partition.
            Action::Feed | Action::FeedStandby => (scale.apply(limit), scale.apply(limit) + margin),
            _ => (limit, limit + margin),
        };
        let holds_clients = operation.holds_clients() && request.course == Course::Asked;
        let held_since_ms = request.leaving_since_ms.filter(|_| holds_clients);
        let for_held_clients =
            held_since_ms.map(|since_ms| HOLD_LIMIT.saturating_sub(now_ms.since(since_ms)));
        Self { without_progress, attempt, for_held_clients }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::operation::OperationKind::{Failover, Promote};
    use crate::operation::{Operation, Options};
    use crate::topic_set::TopicSet;

    #[test]
    fn a_failover_waits_briefly_and_a_large_flow_gets_more_time() {
        for (kind, action, partitions, seconds) in [
            (Promote, Action::StopCopy, 10, (60, 71)),
            (Failover, Action::StopCopy, 20_000, (20, 20)),
            (Promote, Action::Drain, 20_000, (60, 81)),
            (Promote, Action::Feed, 20_000, (120, 141)),
            (Promote, Action::Replay, 10, (60, 1_800)),
        ] {
            let deadline = Deadline::of(
                &Request::new(
                    &Operation::new("east--west", kind, Options::default(), 0),
                    "east",
                    TopicSet::ALL,
                ),
                action,
                Scale::of(partitions),
                0,
            );
            assert_eq!(
                (deadline.without_progress.as_secs(), deadline.attempt.as_secs()),
                seconds,
                "{action:?}"
            );
        }
    }
}

//! Prepares the flow that is to copy from the cluster which has become active. The work is the same in both directions, and
//! `strait-failover` says which parts a flow needs.

use strait_failover::copy_turn::{Preparation, RestingFlow};
use strait_failover::operation::Direction;
use strait_failover::report::Findings;
use strait_failover::topic_set::TopicSet;

use super::outcome::NotDone;
use super::resumption::pass_returned;
use super::starting::Starting;
use super::steps::Steps;
use super::{aside, deleted_topics, positions};

/// Prepares the flow of a direction to copy these `topics` of its source. Nobody may write for that flow meanwhile.
pub(super) async fn prepare(
    steps: &Steps,
    (direction, topics): (Direction, &TopicSet),
    resting: RestingFlow,
    findings: &mut Findings,
) -> Result<(), NotDone> {
    let starting = &Starting::gather(steps, direction, resting).await?;
    for preparation in resting.preparations() {
        match preparation {
            Preparation::FinishRepair => steps.finish_repair_of(&starting.leg.flow.id(), topics).await?,
            Preparation::ForgetDeletedTopics => deleted_topics::forget_positions(&starting.leg).await?,
            Preparation::SetPositions => positions::set(steps, starting, findings).await?,
            Preparation::SkipUnsent => aside::leave_out(steps, starting, findings).await?,
            Preparation::PassReturned => pass_returned(steps, direction, findings).await?,
            Preparation::PassExpiredJump => positions::pass_expired_jump(steps, starting).await?,
        }
    }
    Ok(())
}

//! Prepares the flow that is to copy from the cluster which has become active. `strait-failover` says what it needs.

use strait_failover::copy_turn::{Preparation, RestingFlow};
use strait_failover::operation::Direction;
use strait_failover::report::Findings;
use strait_failover::topic_set::TopicSet;

use super::outcome::NotDone;
use super::resumption::pass_returned;
use super::steps::Steps;
use super::{deleted_topics, settle};
use Starting::{Flow, Reverse};

/// The flow that is about to copy.
#[derive(Clone, Copy)]
pub(super) enum Starting<'a> {
    /// A failback has just brought its source up to date, so it needs every preparation.
    Flow,
    /// It will leave out the `staying` topics.
    Reverse { resting: RestingFlow, staying: &'a TopicSet },
}

/// Nobody may write for that flow meanwhile.
pub(super) async fn prepare(
    steps: &Steps,
    starting: Starting<'_>,
    findings: &mut Findings,
) -> Result<(), NotDone> {
    let (direction, preparations) = match starting {
        Flow => (Direction::Forward, Preparation::ALL.to_vec()),
        Reverse { resting, .. } => (Direction::Back, resting.preparations()),
    };
    for preparation in preparations {
        match (preparation, starting) {
            (Preparation::FinishRepair, Flow) => steps.finish_repair().await?,
            (Preparation::FinishRepair, Reverse { staying, .. }) => {
                let id = steps.configured_flow()?.reversed().id();
                steps.finish_repair_of(&id, &staying.clone().complement()).await?;
            }
            (Preparation::ForgetDeletedTopics, _) => {
                deleted_topics::forget_positions(&steps.leg(direction).await?).await?;
            }
            (Preparation::SetPositions, Flow) => {
                steps.position_new_partitions().await?;
                steps.position_recreated_topics(findings).await?;
            }
            (Preparation::SetPositions, Reverse { resting, .. }) => {
                steps.position_reverse(resting.is_inverse, findings).await?;
            }
            (Preparation::SkipUnsent, Flow) => settle::record_dropped(steps, findings).await?,
            (Preparation::SkipUnsent, Reverse { resting, .. }) => {
                settle::skip_outdated_back(steps, resting.must_refill, findings).await?;
            }
            (Preparation::NoteReopened, _) => steps.note_reopened(direction).await?,
            (Preparation::PassReturned, _) => pass_returned(steps, direction, findings).await?,
            (Preparation::AlignOffsets, Flow) => steps.carry_shifts_back().await?,
            (Preparation::AlignOffsets, Reverse { .. }) => steps.pass_expired_jump().await?,
        }
    }
    Ok(())
}

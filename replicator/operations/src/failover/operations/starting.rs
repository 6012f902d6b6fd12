//! Gathers the facts for the flow that starts after a move. Only their origin depends on the direction.

use std::collections::BTreeSet;

use strait_failover::operation::{Direction, Side};
use strait_failover::repair::Repair;
use strait_failover::switch_point::SwitchPoint;

use super::outcome::NotDone;
use super::progress::Leg;
use super::steps::Steps;

/// The flow that is about to copy, and what the operation knows about its two clusters.
pub(super) struct Starting {
    pub(super) direction: Direction,
    /// Its source may have records from before clients last left it, as after a failover.
    pub(super) has_unsent: bool,
    /// It copies each remote topic back into its original.
    pub(super) is_inverse: bool,
    pub(super) leg: Leg,
    pub(super) opposite: Leg,
    /// Where its source was opened for clients.
    pub(super) opened: SwitchPoint,
    /// What its target has lost.
    pub(super) repair: Option<Repair>,
    /// The topics of its target that were created again while clients worked there.
    pub(super) replaced: BTreeSet<String>,
    /// It was already copying these topics when the operation began.
    pub(super) was_copying: bool,
}

impl Starting {
    pub(super) async fn gather(
        steps: &Steps,
        direction: Direction,
        is_inverse: bool,
    ) -> Result<Self, NotDone> {
        let (asked, (leg, opposite)) =
            (&steps.asked, (steps.leg(direction).await?, steps.leg(direction.opposite()).await?));
        let (opened, repair, replaced, was_copying) = match direction {
            // Only a failback starts this flow. It has just drained the target, which is therefore intact unless it has lost that step.
            Direction::Forward => {
                let stored = steps.opposite_switch_point()?.filter(|point| point.operation == asked.id);
                let mut opened = stored.unwrap_or_default();
                opened.is_unplanned = false;
                (opened, None, steps.recreated_topics().await?, false)
            }
            Direction::Back => {
                let was_copying = asked.reverse_ran
                    && asked.kind.leaves() == Side::Target
                    && !steps.placement()?.lacks_copy_at(&leg.flow.target);
                (steps.switch_point()?, steps.pending_repair()?, BTreeSet::new(), was_copying)
            }
        };
        let has_unsent = steps.context.control.wanted(&leg.flow.id()).has_unsent;
        Ok(Self { direction, has_unsent, is_inverse, leg, opposite, opened, repair, replaced, was_copying })
    }

    /// The repair, if the flow has yet to get the positions from which it refills its target.
    pub(super) fn refill(&self) -> Option<&Repair> {
        self.repair.as_ref().filter(|repair| !repair.is_refill_begun)
    }
}

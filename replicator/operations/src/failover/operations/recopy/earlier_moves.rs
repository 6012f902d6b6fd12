//! After a recopy, one log is a whole copy of the other, and what earlier moves have stored about the topic describes neither. Without
//! that, the next move treats it as any topic that clients have created at the active side.

use super::super::outcome::NotDone;
use super::super::progress::Leg;
use crate::control::{PlannedRecopy, SWITCH_POINT};
use crate::failover::FailoverContext;

/// Removes the topic from the positions and the switch point of the opposite flow, which rests.
pub(super) async fn forget(
    context: &FailoverContext,
    PlannedRecopy { sides, deleted }: &PlannedRecopy,
) -> Result<(), NotDone> {
    let (control, id) = (&context.control, sides.flow.reversed().id());
    let is_of_pair = control.is_derived(&id) || control.is_derived(&sides.flow.id());
    let Some(opposite) = context.applied_flow(&id).filter(|_| is_of_pair) else { return Ok(()) };
    let leg = Leg::new(context, opposite, sides.target.clone(), sides.source.clone())?;
    let places = (0..).take(deleted.partitions).map(|partition| (deleted.remote_topic.clone(), partition));
    leg.remove_positions(places.collect()).await?;
    let Some(mut point) = context.intact_switch_point(&id) else { return Ok(()) };
    point.forget(&deleted.topic);
    control.write_document(&id, SWITCH_POINT, &point).await.map_err(NotDone::not_yet)
}

//! A standby at which clients have worked can have records that the active side has never had: those that a failover has set aside, and
//! those that the flow's filter has dropped. They are no part of the history that a restore brings back.

use std::sync::Arc;

use super::super::aside;
use super::super::outcome::NotDone;
use super::super::progress::{Leg, read_from};
use super::comparison::{Comparison, Partition};
use crate::failover::FailoverContext;

/// Takes them out of the restorable records, so that they are only saved.
pub(super) async fn leave_out(
    context: &FailoverContext,
    leg: &Leg,
    Comparison { remote, partitions, .. }: &mut Comparison,
) -> Result<(), NotDone> {
    let Some(flow) = context.applied_flow(&leg.flow.reversed().id()) else { return Ok(()) };
    let (aside, rules) =
        (aside::stored(context, &flow)?.unwrap_or_default(), flow.record_rules(&remote.name));
    let opposite = Leg::new(context, flow, leg.target.clone(), leg.source.clone())?;
    // A record that has come from the active side stays restorable, whatever the filter would say.
    let returned = match rules.filter_hash() {
        0 => None,
        _ => Some(Arc::new(opposite.returning_producers().await?)),
    };
    for Partition { standby, surplus, .. } in partitions {
        let (place, restorable) = ((remote.name.clone(), standby.partition), &mut surplus.restorable);
        restorable.remove(aside.offsets_in(&place, &remote.id.to_string()));
        if let Some((returned, first)) = returned.clone().zip(restorable.first()) {
            read_from(&standby.clone().without(returned), first, |mut record| {
                if !rules.apply(&mut record) {
                    restorable.remove(record.offset..record.offset + 1);
                }
                true
            })
            .await?;
        }
    }
    Ok(())
}

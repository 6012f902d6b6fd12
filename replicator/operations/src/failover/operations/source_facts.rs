//! Keeps storing at the standby what only the active side can tell, for the day when that side no longer answers or has lost a topic.

use std::time::Duration;

use strait_failover::placement::Placement;
use strait_replicator_flow::configuration::Flow;

use super::outcome::NotDone;
use super::progress::Leg;
use super::{FailoverOperations, acl_changes, own_configs, producer_configs};
use crate::failover::first_copies;
use crate::periodic::Periodic;

const INTERVAL: Duration = Duration::from_secs(10);

/// Works forever.
pub(super) async fn keep_stored(operations: &FailoverOperations) {
    let context = &operations.context;
    let mut task = Periodic::new(
        &context.status,
        INTERVAL,
        "failed to store the ACLs and configs that a failover would apply, retrying",
    );
    loop {
        task.next_round().await;
        for flow in &context.control.applied_flows().flows {
            if !flow.paused && !context.is_away(&flow.source) {
                task.report(&flow.id(), store_for_failover(operations, flow).await);
            }
        }
    }
}

async fn store_for_failover(operations: &FailoverOperations, flow: &Flow) -> Result<(), NotDone> {
    let (context, id) = (&operations.context, flow.id());
    let record = context.control.placement(flow);
    let has_clients = |record: &Placement| record.writes_at(None) == Some(&flow.source) || record.is_split();
    let is_active =
        !operations.runs(flow) && record.as_ref().is_ok_and(|record| record.as_ref().is_none_or(has_clients));
    // The daemon that runs the flow does it, with the flow's connections.
    let Some(handle) = context.synced_here(&id).filter(|_| is_active) else { return Ok(()) };
    let leg = &Leg::new(context, flow.clone(), handle.source, handle.target)?;
    // A topic whose configs Strait may not read must not keep the ACLs from being stored.
    let (configs, acls) = tokio::join!(
        producer_configs::store_due(context, leg),
        acl_changes::store_changes(operations, leg, record)
    );
    let first_copies = first_copies::store(context, &id).await.map_err(NotDone::not_yet);
    acls.and(configs).and(first_copies).and(own_configs::store(context, leg).await)
}

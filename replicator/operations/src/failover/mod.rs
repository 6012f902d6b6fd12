//! Failover with I/O: what the rules of `strait-failover` need to know is asked of both clusters, and what they decide is done. All of
//! it runs on one thread beside the flows.

// The differences that a person has accepted.
mod acceptances;
// What is kept for an audit.
mod archive;
// Records that drills write.
pub(crate) mod canary;
// The ACLs of a cluster.
mod cluster_acls;
// What all of it has in common.
mod context;
// Drills.
pub mod drills;
// The past of flows.
pub mod history;
// Programs of the user that move clients.
mod hooks;
// The members of groups.
mod members;
// Moves, and the reconciler that carries them out.
pub mod operations;
// What both clusters store about their pair.
mod pair;
// The producer ids of flows.
mod producers;
// The topics that are copied for the first time.
mod first_copies;
// The gateway of a pair.
mod gateway;
// Readiness of each flow, all the time.
pub mod readiness;
// Single records of both sides.
mod records;
// Records that correct the keys of a compacted partition.
mod repair_records;
// Reports of operations and drills.
mod reports;
// Both sides compared record by record.
pub mod verification;
// The flow that copies back.
pub(crate) mod way_back;

use futures_util::future::LocalBoxFuture;
use strait_replicator_flow::flow::Ended;
use tokio::sync::watch;

pub use context::FailoverContext;
use drills::Drills;
pub use first_copies::first_copies;
pub use gateway::{GatewayInstance, GatewayStatus};
use history::Histories;
pub use hooks::{Hook, HookEvent};
use operations::FailoverOperations;
use readiness::Evaluations;
use verification::Verifications;

/// What REST asks and orders.
#[derive(Clone)]
pub struct Failover {
    pub readiness: Evaluations,
    pub operations: FailoverOperations,
    pub verifications: Verifications,
    pub drills: Drills,
    pub histories: Histories,
}

impl Failover {
    pub fn new(context: &FailoverContext) -> Self {
        let verifications = Verifications::new(context.clone());
        let readiness = Evaluations::new(context.clone(), verifications.audits.clone());
        let operations = FailoverOperations::new(context.clone(), readiness.clone(), verifications.clone());
        let drills =
            Drills::new(context.clone(), readiness.clone(), verifications.clone(), operations.clone());
        let histories = Histories::new(context.clone(), verifications.clone());
        Self { readiness, operations, verifications, drills, histories }
    }

    /// Runs until `shutdown` says true.
    pub fn run(self, mut shutdown: watch::Receiver<bool>) -> LocalBoxFuture<'static, Ended> {
        Box::pin(async move {
            let all = async {
                tokio::join!(
                    self.readiness.run(),
                    self.operations.run(),
                    self.verifications.run(),
                    self.drills.run()
                )
            };
            tokio::select! {
                _ = all => {}
                // An error means that the sender is gone: stop too.
                _ = shutdown.wait_for(|stop| *stop) => {}
            }
            Ended::Stopped
        })
    }
}

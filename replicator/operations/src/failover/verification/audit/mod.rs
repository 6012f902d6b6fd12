//! The audit, which compares both sides of each partition that this daemon copies, for as long as it runs.
//! [`PartitionAudit`] describes its levels and decides what is due.

// Level 1: the bounds of both logs against the offset map.
mod bounds;
// Levels 2 and 3: records.
mod comparisons;
// Level 1: records that the target has deleted too early.
mod deletions;
// Groups that are reading an earlier copy.
mod earlier_groups;
// Level 1 for the cluster that clients have left.
mod left_side;
// One flow, round after round.
mod rounds;
// What the tasks of one flow share.
mod shared;
// Level 1 for a move.
mod strays;
// Keys that only the copy has.
mod tombstones;
// Records outside the offset map.
mod unmapped;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures_util::future::join_all;
use strait_failover::verification::PartitionAudit;
use strait_health::facts::AuditBacklog;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::status::PartitionStatus;
use tokio::time::Instant;

use super::losses::Losses;
use crate::failover::FailoverContext;
use crate::wait::Wait;
use left_side::LeftSides;
use rounds::Auditor;
use shared::{Shared, place_of};
pub(in crate::failover) use strays::{Strays, UncopiedOffsets};

/// How long a planned move waits for the audit.
const CATCH_UP_LIMIT: Duration = Duration::from_secs(10);
/// How long readiness waits for the first round of a flow that has just started.
const FIRST_ROUND_LIMIT: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The audits of all flows.
#[derive(Clone)]
pub struct Audits {
    context: FailoverContext,
    pub losses: Losses,
    pub(crate) left_sides: LeftSides,
    flows: Arc<Mutex<BTreeMap<String, Arc<Shared>>>>,
}

impl Audits {
    pub(super) fn new(context: FailoverContext) -> Self {
        Self {
            losses: Losses::new(context.clone()),
            context,
            left_sides: LeftSides::default(),
            flows: Arc::default(),
        }
    }

    /// Works forever.
    pub(super) async fn run(self) {
        tokio::task::spawn_local(self.left_sides.clone().run(self.context.clone()));
        let mut monitored = self.context.control.monitored();
        loop {
            let flows = monitored.borrow_and_update().flows.clone();
            self.flows
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .retain(|id, _| flows.iter().any(|flow| flow.id() == *id));
            let all = flows.into_iter().map(|flow| Auditor::new(self.of_flow(&flow.id()), flow).run());
            let auditing = async {
                join_all(all).await;
                std::future::pending::<()>().await
            };
            tokio::select! {
                () = auditing => {}
                changed = monitored.changed() => if changed.is_err() { return },
            }
        }
    }

    fn of_flow(&self, id: &str) -> Arc<Shared> {
        let mut flows = self.flows.lock().unwrap_or_else(PoisonError::into_inner);
        flows.entry(id.to_owned()).or_insert_with(|| Arc::new(Shared::new(self.context.clone(), id))).clone()
    }

    /// How many of these partitions, which are those of this daemon, the audit cannot vouch for yet.
    pub fn backlog(&self, flow: &Flow, partitions: &[PartitionStatus]) -> AuditBacklog {
        self.of_flow(&flow.id()).backlog(flow, partitions)
    }

    /// Fills in how far each partition has been compared.
    pub fn show_progress(&self, flow: &str, partitions: &mut [PartitionStatus]) {
        let shared = self.of_flow(flow);
        let state = shared.state();
        for one in partitions {
            let audit = state.partitions.get(&place_of(one));
            one.compared_until = audit.and_then(PartitionAudit::compared_until);
            one.compared_at_ms = audit.and_then(|audit| audit.compared_at_ms);
        }
    }

    /// Hurries the first round for the partitions that have just started here, so that the status that follows has a verdict.
    pub(crate) async fn await_first_round(&self, flow: &Flow) {
        let (context, shared) = (&self.context, self.of_flow(&flow.id()));
        let has_seen_all = || {
            let is_away = context.is_away(&flow.source) || context.is_away(&flow.target);
            let status = context.status.flow(&shared.id).filter(|_| !flow.paused && !is_away);
            let has_unseen = status.is_some_and(|status| shared.backlog(flow, &status.partitions).unseen > 0);
            if has_unseen {
                shared.wake.notify_one();
            }
            !has_unseen
        };
        Wait::every(context.scale(flow).apply(POLL_INTERVAL))
            .at_most(FIRST_ROUND_LIMIT)
            .until(has_seen_all)
            .await;
    }

    /// Runs a round now, and waits a while for its comparisons.
    pub(crate) async fn catch_up(&self, flow: &Flow) {
        let (id, asked_at) = (flow.id(), Instant::now());
        let (shared, scale) = (self.of_flow(&id), self.context.scale(flow));
        shared.wake.notify_one();
        let is_done = || {
            let state = shared.state();
            state.round_began_at >= Some(asked_at) && !state.is_comparing
        };
        Wait::every(scale.apply(POLL_INTERVAL)).at_most(scale.apply(CATCH_UP_LIMIT)).until(is_done).await;
    }
}

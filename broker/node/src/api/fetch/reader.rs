//! Who fetches: a consumer, or a follower of this broker.

use std::sync::Arc;

use strait_broker_core::acl::Operation;
use strait_wire::message::fetch::FetchRequest;

use crate::request::RequestContext;
use crate::state::partition::Isolation;
use crate::state::replication::Replication;

/// First version whose consumers may read followers (KIP-392).
const FROM_FOLLOWERS: i16 = 11;

#[derive(Debug)]
pub(super) struct Reader {
    pub(super) isolation: Isolation,
    pub(super) needs_leader: bool,
    /// A consumer's `client.rack`.
    pub(super) rack: Option<String>,
    pub(super) follower: Option<Follower>,
}

#[derive(Debug)]
pub(super) struct Follower {
    pub(super) id: i32,
    pub(super) broker_epoch: i64,
    /// It has `ClusterAction`, and needs no ACL of any topic.
    pub(super) is_allowed: bool,
    pub(super) replication: Arc<Replication>,
}

impl Reader {
    /// A single node has no followers.
    pub(super) fn of(context: &RequestContext, request: &FetchRequest) -> Self {
        // Each version has one of both fields; the other is -1.
        let id = request.replica_id.max(request.replica_state.replica_id);
        let Some(replication) = context.node.replication.get().filter(|_| id >= 0).cloned() else {
            return Self {
                isolation: Isolation::of_level(request.isolation_level),
                needs_leader: context.version < FROM_FOLLOWERS && request.replica_id == -1,
                rack: Some(request.rack_id.clone()).filter(|rack| !rack.is_empty()),
                follower: None,
            };
        };
        let is_allowed = context.may_on_cluster(Operation::ClusterAction);
        let follower =
            Follower { id, broker_epoch: request.replica_state.replica_epoch, is_allowed, replication };
        Self { isolation: Isolation::Replica, needs_leader: true, rack: None, follower: Some(follower) }
    }

    /// Whether its answer changes only with the partition. A follower acknowledges records with each request, and a consumer
    /// with a rack may be sent to another replica at any time.
    pub(super) fn needs_only_news(&self, context: &RequestContext) -> bool {
        self.follower.is_none() && (self.rack.is_none() || context.node.replication.get().is_none())
    }

    /// Quotas and limits of clients do not apply: a follower that they held back would leave the ISR.
    pub(super) fn is_exempt(&self) -> bool {
        self.follower.as_ref().is_some_and(|follower| follower.is_allowed)
    }
}

//! The topics of a flow's target at which clients work.
//!
//! A topic has one active cluster, however many flows copy it. A flow that still writes there, from a third cluster, has
//! only an older copy of the topic's offsets and ACLs. Syncing them would undo what has happened at the target.

use strait_replicator_core::acl_plan::TopicAcl;

use super::third_flows::ThirdFlows;
use crate::configuration::Flow;
use crate::status::DaemonStatus;

/// The flows along which clients have moved to the target.
pub(super) struct ActiveAtTarget {
    has_own_clients: bool,
    /// Clients have left the source along any flow.
    has_source_moved: bool,
    others: ThirdFlows,
}

impl ActiveAtTarget {
    pub(super) fn of(flow: &Flow, status: &DaemonStatus) -> Self {
        let moved = status.failed_over_flows();
        let has_own_clients = moved.iter().any(|one| one.id() == flow.id());
        let has_source_moved = moved.iter().any(|one| one.source == flow.source);
        Self { has_own_clients, has_source_moved, others: ThirdFlows::among(flow, moved.into_iter()) }
    }

    /// Whether clients have moved to this remote topic along another flow.
    pub(super) fn has(&self, remote_topic: &str) -> bool {
        self.others.write_to(remote_topic)
    }

    /// Whether clients work at this remote topic, along whichever flow they have come.
    pub(super) fn has_clients_at(&self, remote_topic: &str) -> bool {
        self.has_own_clients || self.has(remote_topic)
    }

    /// Whether the target decides about one of its ACLs. A source whose clients have not moved still decides about those that were
    /// created there.
    pub(super) fn decides_about(&self, acl: &TopicAcl, is_from_source: bool) -> bool {
        let is_outdated = !is_from_source || self.has_source_moved;
        self.has_own_clients || is_outdated && acl.topics.prefix().is_none() && self.has(&acl.topics.name)
    }
}

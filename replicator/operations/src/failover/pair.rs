//! What both clusters of a pair store about it.

use std::collections::BTreeSet;

use strait_failover::switch_point::SwitchPoint;
use strait_failover::third_cluster::downstream;
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::flow::{ANONYMOUS_COPIES, Leftovers};
use strait_replicator_flow::state_topic::DamagedDocument;

use super::FailoverContext;
use crate::control::{Document, SWITCH_POINT};

pub(super) const LEFTOVERS: &Document<Leftovers> = &Document::new(Leftovers::DOCUMENT);

impl FailoverContext {
    /// The other clusters that get copies from either cluster of a pair, directly or along a chain.
    pub(super) fn third_clusters(&self, flow: &Flow) -> BTreeSet<String> {
        let applied = self.control.applied_flows();
        downstream(
            [&flow.source, &flow.target],
            applied.flows.iter().map(|other| (&*other.source, &*other.target)),
        )
    }

    /// The switch point of a flow. A damaged one is logged as an error.
    pub(super) fn intact_switch_point(&self, flow: &str) -> Option<SwitchPoint> {
        self.control.unless_damaged(self.control.remembered_document(flow, SWITCH_POINT)).flatten()
    }

    /// Whether the flow's target may hold copies without a producer id, even if the flow has one now.
    pub(super) fn has_copied_anonymously(&self, flow: &Flow) -> bool {
        !flow.has_producer_id()
            || self.control.has_document(&flow.id(), &Document::<bool>::new(ANONYMOUS_COPIES))
    }

    /// What remains of deleted topics at a flow's source.
    pub(super) fn leftovers(&self, flow: &Flow) -> Result<Leftovers, DamagedDocument> {
        Ok(self
            .control
            .document_at(&flow.source, &flow.pair_id(), LEFTOVERS)
            .transpose()?
            .flatten()
            .unwrap_or_default())
    }
}

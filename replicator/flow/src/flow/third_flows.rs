//! Flows that copy from third clusters to the target of a flow.

use std::sync::Arc;

use strait_replicator_core::selection::FlowSelection;

use crate::configuration::Flow;

/// Some of these flows, each with the topics that it selects.
pub(super) struct ThirdFlows(Vec<(Arc<Flow>, FlowSelection)>);

impl ThirdFlows {
    pub(super) fn among(flow: &Flow, candidates: impl Iterator<Item = Arc<Flow>>) -> Self {
        let others = candidates.filter(|other| other.target == flow.target && other.source != flow.source);
        // A flow with invalid settings copies nothing.
        Self(
            others
                .filter_map(|other| Some((other.clone(), other.selection(other.policy().ok()?).ok()?)))
                .collect(),
        )
    }

    /// Whether one of them copies a topic to this one without renaming it, which is how two flows come to share a remote topic.
    pub(super) fn write_to(&self, remote_topic: &str) -> bool {
        self.0.iter().any(|(other, selection)| {
            selection.moves(remote_topic)
                && selection.policy.remote_topic(other.name_of_source(), remote_topic) == remote_topic
        })
    }
}

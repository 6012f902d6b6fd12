//! A running flow as its tasks see it, while its settings change.

use std::sync::Arc;

use strait_replicator_core::selection::{FlowSelection, PatternError};
use strait_replicator_core::topic_plan::{Pairing, TopicRules};

use super::settings::{FlowSettings, Requests};
use crate::configuration::{Flow, Problem};

/// The flow, and what follows from its keys.
#[derive(Clone, Debug)]
pub(super) struct LiveFlow {
    pub(super) flow: Flow,
    /// Which topics are copied.
    pub(super) selection: FlowSelection,
    /// How remote topics are made and configured.
    pub(super) rules: TopicRules,
    pub(super) requests: Arc<Requests>,
    /// Greater with each change.
    pub(super) version: u64,
    /// A move has involved the flow, so its source may have records that came from its target.
    pub(super) has_moved: bool,
    pub(super) has_unsent_at_target: bool,
    pub(super) pairing: Pairing,
}

/// Keys that can't be used.
#[derive(Debug, thiserror::Error)]
pub(super) enum LiveFlowError {
    #[error("{} = {}: expected {}", .0.key, .0.value, .0.allowed)]
    Configuration(Problem),
    #[error(transparent)]
    Pattern(#[from] PatternError),
}

impl LiveFlow {
    /// `flow` has the settings, with what was found out about its clusters.
    pub(super) fn new(flow: Flow, settings: &FlowSettings) -> Result<Self, LiveFlowError> {
        let selection = flow.selection(flow.policy().map_err(LiveFlowError::Configuration)?)?;
        let rules = TopicRules { replication_factor: flow.replication_factor, configs: flow.config_rules()? };
        Ok(Self {
            flow,
            selection,
            rules,
            requests: settings.requests.clone(),
            version: settings.version,
            has_moved: settings.copies_generation > 0,
            has_unsent_at_target: settings.has_unsent_at_target,
            pairing: settings.pairing,
        })
    }

    /// The same flow with other settings; what was found out about its clusters stays.
    pub(super) fn with(&self, settings: &FlowSettings) -> Result<Self, LiveFlowError> {
        let renamed_before = self.flow.renamed_before.clone();
        Self::new(Flow { renamed_before, ..(*settings.flow).clone() }, settings)
    }
}

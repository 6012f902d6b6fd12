//! Notices a reverse flow that leaves out a moved topic, because the flow's selection has changed since it was derived, or because
//! further topics have failed over.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use strait_failover::role::DerivedFlow;
use strait_failover::topic_set::TopicSet;
use strait_replicator_flow::configuration::Flow;

use crate::failover::FailoverContext;
use crate::failover::pair::SWITCH_POINT;
use crate::failover::way_back::{selection_of, with_moved_topics};

/// The flow's `topics` and `topics_exclude`, and the generations of both roles.
type Version = (Vec<String>, Vec<String>, [i64; 2]);

/// The last answer for each flow. The status asks several times a second, and an answer compiles patterns.
#[derive(Clone, Default)]
pub(super) struct WayBackCoverage(Arc<Mutex<BTreeMap<String, (Version, bool)>>>);

impl WayBackCoverage {
    pub(super) fn has_gap(&self, context: &FailoverContext, flow: &Flow) -> bool {
        let (role, back) = (context.control.role(&flow.id()), context.control.role(&flow.reversed().id()));
        let split = role.split();
        let is_known = split.as_ref().map_or(role.is_held, |moved| !moved.is_open_ended());
        let Some(derived) = back.derived.filter(|_| is_known) else {
            return false;
        };
        let version = (flow.topics.clone(), flow.topics_exclude.clone(), [role.generation, back.generation]);
        let mut answers = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, has_gap)) = answers.get(&flow.id()).filter(|(known, _)| *known == version) {
            return *has_gap;
        }
        let has_gap = left_out(context, flow, split, derived).is_some();
        answers.insert(flow.id(), (version, has_gap));
        has_gap
    }
}

/// A flow with invalid settings reports these itself.
fn left_out(
    context: &FailoverContext,
    flow: &Flow,
    split: Option<TopicSet>,
    derived: DerivedFlow,
) -> Option<String> {
    let back = Flow::new(&derived.source, &derived.target).with_settings(derived.settings).ok()?;
    let (outbound, returning) =
        (selection_of(&with_moved_topics(flow.clone())).ok()?, selection_of(&back).ok()?);
    let remote_name = |topic: &String| outbound.policy.remote_topic(flow.name_of_source(), topic);
    let opened = match split {
        Some(moved) => Vec::from_iter(moved.names().iter().map(remote_name)),
        None => Vec::from_iter(context.control.intact_document(&flow.id(), SWITCH_POINT)?.ends.into_keys()),
    };
    opened.into_iter().find(|remote| {
        let topic = returning.policy.remote_topic(back.name_of_source(), remote);
        !returning.moves(remote) && outbound.moves(&topic) && remote_name(&topic) == *remote
    })
}

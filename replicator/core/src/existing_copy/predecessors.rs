//! Other flows that bring the records of a flow's source topic to the same remote topic.

use std::collections::BTreeSet;

use crate::shares::Shard;
use crate::state_record::{Key, State, Value};

/// The flows that copy a topic with the same origin into a remote topic. If `east` is copied to `west` and to `north`, the
/// flow from `east` to `north` is the predecessor of one from `west` to `north`. A flow that feeds the remote topic from an
/// unrelated source is none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Predecessors {
    pub flows: BTreeSet<String>,
    /// The producer ids with which these flows write to the target.
    pub producer_ids: BTreeSet<i64>,
}

impl Predecessors {
    /// Finds them in the target's state. `clusters` has the ids of the flow's source and of the clusters from which the source
    /// got the topic.
    pub fn find(state: &State, own_flow: &str, remote_topic: &str, clusters: &BTreeSet<&str>) -> Self {
        let mut found = Self::default();
        for record in state.iter() {
            if let (
                Key::RemoteTopic { flow, source_cluster_id, remote_topic: topic },
                Value::RemoteTopic(remote),
            ) = record
                && flow != own_flow
                && topic == remote_topic
            {
                let mut upstream =
                    remote.origins.iter().map(|origin| &origin.cluster_id).chain([source_cluster_id]);
                if upstream.any(|cluster_id| clusters.contains(cluster_id.as_str())) {
                    found.flows.insert(flow.clone());
                }
            }
        }
        // These keys come first.
        for record in state.iter().take_while(|(key, _)| matches!(key, Key::Producer { .. })) {
            if let (key, Value::Producer { producer_id, .. }) = record
                && key.flow().parse::<Shard>().is_ok_and(|shard| found.flows.contains(&shard.flow))
            {
                found.producer_ids.insert(*producer_id);
            }
        }
        found
    }
}

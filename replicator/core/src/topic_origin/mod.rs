//! Which topics of a cluster are copies of another cluster's, as the flows that made them recorded it. Aliases don't
//! prove it: two daemons may use the same ones for different clusters.

use std::collections::{BTreeMap, BTreeSet};

use crate::state_record::{Key, State, Value};

/// Origins kept of one topic; more only come together where many flows write to it.
const MOST_ORIGINS: usize = 64;

/// A topic of a cluster, by the cluster's id.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ClusterTopic {
    pub cluster_id: String,
    pub topic: String,
}

/// The topics of one cluster that are copies, each with the topics that it was copied from, over any number of hops.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TopicOrigins {
    /// Origins that were copied under another name.
    renamed: BTreeMap<String, BTreeSet<ClusterTopic>>,
    /// The ids of the clusters from which a topic was copied under its own name.
    same_name: BTreeMap<String, BTreeSet<String>>,
    /// By flow and topic: the names of the configs that the flow has set.
    configs: BTreeMap<String, BTreeMap<String, BTreeSet<String>>>,
}

impl TopicOrigins {
    /// The origins that a cluster's state topic records for that cluster's topics.
    pub fn of_state(state: &State) -> Self {
        let mut origins = Self::default();
        for record in state.iter() {
            let (Key::RemoteTopic { flow, remote_topic, source_cluster_id }, Value::RemoteTopic(remote)) =
                record
            else {
                continue;
            };
            let of_flow = origins.configs.entry(flow.clone()).or_default();
            of_flow.entry(remote_topic.clone()).or_default().extend(remote.settings.iter().cloned());
            origins.renamed.entry(remote_topic.clone()).or_default().extend(remote.origins.iter().cloned());
            if remote.origins.iter().all(|origin| origin.cluster_id != *source_cluster_id) {
                origins.same_name.entry(remote_topic.clone()).or_default().insert(source_cluster_id.clone());
            }
        }
        origins
    }

    /// The names of the configs that a flow has set on `topic`; `None` if that is no remote topic of the flow.
    pub fn configs_set_by(&self, flow: &str, topic: &str) -> Option<&BTreeSet<String>> {
        self.configs.get(flow)?.get(topic)
    }

    /// Whether `topic` is a copy of the topic `original` of another cluster.
    pub fn is_copy_of(&self, topic: &str, cluster_id: &str, original: &str) -> bool {
        let mut renamed = self.renamed.get(topic).into_iter().flatten();
        renamed.any(|origin| origin.cluster_id == cluster_id && origin.topic == original)
            || topic == original && self.clusters_with_same_name(topic).any(|id| id == cluster_id)
    }

    /// The ids of the clusters from which `topic` was copied under its own name.
    pub fn clusters_with_same_name(&self, topic: &str) -> impl Iterator<Item = &str> {
        self.same_name.get(topic).into_iter().flatten().take(MOST_ORIGINS).map(String::as_str)
    }

    /// The topics that were copied from this cluster, under any name.
    pub fn copies_from<'a>(&'a self, cluster_id: &'a str) -> impl Iterator<Item = &'a String> {
        self.renamed.keys().filter(move |topic| self.upstream_clusters(topic).any(|id| id == cluster_id))
    }

    /// The ids of all clusters from which `topic` was copied, under any name.
    pub fn upstream_clusters(&self, topic: &str) -> impl Iterator<Item = &str> {
        let renamed = self.renamed.get(topic).into_iter().flatten();
        renamed.map(|origin| origin.cluster_id.as_str()).chain(self.clusters_with_same_name(topic))
    }

    /// The topic of the target that `topic` is a copy of, where `remote_topic` would be another one than that.
    pub fn original_at(&self, target_cluster_id: &str, topic: &str, remote_topic: &str) -> Option<&str> {
        let origins = self.renamed.get(topic)?;
        let mut at_target = origins.iter().filter(|origin| origin.cluster_id == target_cluster_id).peekable();
        let first = at_target.peek().map(|origin| origin.topic.as_str());
        // Back into the topic that it came from: producer ids distinguish the records that are new there.
        if at_target.any(|origin| origin.topic == remote_topic) { None } else { first }
    }

    /// What the copy of `topic` is to be recorded with.
    pub fn of_copy(
        &self,
        source_cluster_id: &str,
        topic: &str,
        remote_topic: &str,
    ) -> BTreeSet<ClusterTopic> {
        let mut origins = self.renamed.get(topic).cloned().unwrap_or_default();
        // A topic that clients created during a move got its own name on the way back. It is an original for all further flows.
        origins.retain(|origin| !extends(&origin.topic, topic));
        if remote_topic != topic && origins.len() < MOST_ORIGINS {
            let (cluster_id, topic) = (source_cluster_id.to_owned(), topic.to_owned());
            origins.insert(ClusterTopic { cluster_id, topic });
        }
        origins
    }
}

/// Whether `longer` is `name` with a prefix or a suffix.
pub(crate) fn extends(longer: &str, name: &str) -> bool {
    longer.len() > name.len() && longer.contains(name)
}

#[cfg(test)]
mod tests;

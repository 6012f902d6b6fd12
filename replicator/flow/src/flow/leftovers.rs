//! Topics whose counterparts were deleted at the cluster that clients have left.
//!
//! Copying such a *leftover* would create the deleted topic again, so a flow leaves it out until an application writes to it.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use strait_client::{ClientError, Cluster, IsolationLevel, ListOffsetsAt, Metadata};

/// The leftovers of one cluster, by their names there. That cluster stores them under the id of the pair.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Leftovers(BTreeMap<String, Leftover>);

/// A topic as it was when clients arrived at its cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Leftover {
    /// The name of the deleted topic.
    counterpart: String,
    topic_id: String,
    ends: BTreeMap<i32, i64>,
}

impl Leftovers {
    /// The name of the document in the state topic.
    pub const DOCUMENT: &str = "leftovers";

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn contains(&self, topic: &str) -> bool {
        self.0.contains_key(topic)
    }

    /// Keeps those for whose name and counterpart the function returns true.
    pub fn retain(&mut self, keeps: impl Fn(&str, &str) -> bool) {
        self.0.retain(|topic, leftover| keeps(topic, &leftover.counterpart));
    }

    /// Adds a partition with its present end offset.
    pub fn insert(&mut self, topic: &strait_client::Topic, counterpart: &str, partition: i32, end: i64) {
        let new = || Leftover {
            counterpart: counterpart.to_owned(),
            topic_id: topic.id.to_string(),
            ends: BTreeMap::new(),
        };
        self.0.entry(topic.name.clone()).or_insert_with(new).ends.insert(partition, end);
    }

    /// Those that nobody has changed, and whose counterparts are still missing at the `other` cluster. A partition that does not answer counts as
    /// changed, because a needless copy does less harm than a missing one.
    pub async fn unused(
        &self,
        cluster: &Cluster,
        here: &Metadata,
        other: &Metadata,
    ) -> Result<BTreeSet<String>, ClientError> {
        let same = self.0.iter().filter(|(name, leftover)| {
            !other.topics.contains_key(&leftover.counterpart)
                && here.topics.get(*name).is_some_and(|topic| {
                    topic.id.to_string() == leftover.topic_id
                        && topic.partitions.keys().eq(leftover.ends.keys())
                })
        });
        let mut expected = BTreeMap::from_iter(same.flat_map(|(name, leftover)| {
            leftover.ends.iter().map(|(partition, end)| ((name.clone(), *partition), *end))
        }));
        if expected.is_empty() {
            return Ok(BTreeSet::new());
        }
        let places = Vec::from_iter(expected.keys().cloned());
        for (place, end) in
            cluster.list_offsets(&places, ListOffsetsAt::Latest, IsolationLevel::ReadUncommitted).await?
        {
            if end.is_ok_and(|end| expected.get(&place) == Some(&end.offset)) {
                expected.remove(&place);
            }
        }
        let changed = BTreeSet::from_iter(expected.into_keys().map(|(topic, _)| topic));
        Ok(places.into_iter().map(|(topic, _)| topic).filter(|topic| !changed.contains(topic)).collect())
    }
}

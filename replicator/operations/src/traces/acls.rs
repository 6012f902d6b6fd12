//! The ACLs that Strait has created at a cluster, by their records in its state topic.

use std::collections::{BTreeMap, BTreeSet};

use strait_client::Cluster;
use strait_replicator_core::acl_plan::{Permission, TopicAcl};
use strait_replicator_core::rename::ReplicationPolicy;
use strait_replicator_core::state_record::Key;
use strait_replicator_flow::denials::delete_acls;
use strait_replicator_flow::flow::acl_as_request;
use strait_replicator_flow::state_topic::{Isolation, StateTopic, StateView};

use super::TraceError;

/// Those of some flows.
#[derive(Clone)]
pub(crate) struct RecordedAcls {
    alias: String,
    cluster: Cluster,
    state: StateTopic,
    /// The cluster's topics of applications.
    topics: BTreeSet<String>,
    /// An ACL can have a record of each direction.
    records: BTreeMap<TopicAcl, Vec<Key>>,
}

impl RecordedAcls {
    pub(crate) async fn read(
        (alias, cluster): (&str, &Cluster),
        is_owner: impl Fn(&String) -> bool,
    ) -> Result<Self, TraceError> {
        let (mut state, mut view) = (StateTopic::of(cluster.clone()), StateView::without_positions());
        if state.exists().await.map_err(|error| TraceError::at(alias, error))? {
            let read = state.catch_up(&mut view, Isolation::OutsideTransactions).await;
            read.map_err(|error| TraceError::at(alias, error))?;
        }
        let mut records = BTreeMap::<TopicAcl, Vec<Key>>::new();
        for (key, _) in view.state.iter() {
            if let Key::Acl { flow, acl, .. } = key
                && is_owner(flow)
            {
                records.entry(acl.clone()).or_default().push(key.clone());
            }
        }
        let metadata = cluster.refresh(None).await.map_err(|error| TraceError::at(alias, error))?;
        let names = ReplicationPolicy::mirror_maker_default();
        let topics = metadata
            .topics
            .keys()
            .filter(|topic| !names.is_internal_topic(topic) && !names.is_heartbeats_topic(topic));
        Ok(Self {
            alias: alias.to_owned(),
            cluster: cluster.clone(),
            state,
            topics: topics.cloned().collect(),
            records,
        })
    }

    /// Keeps those that applied to topics which are `deleted`, and that guard no other topic of applications.
    pub(crate) fn retain_those_of(&mut self, deleted: &BTreeSet<String>) {
        let remaining = &self.topics - deleted;
        self.records.retain(|acl, _| is_only_for(acl, deleted, &remaining));
    }

    /// Keeps those with which Strait closes topics for writes.
    pub(super) fn retain_denials(&mut self) {
        // A user's DENY that a flow has copied can equal such an ACL.
        let is_of_move =
            |key: &Key| matches!(key, Key::Acl { source_cluster_id, .. } if source_cluster_id.is_empty());
        self.records.retain(|acl, keys| acl.permission == Permission::Deny && keys.iter().all(is_of_move));
    }

    pub(super) fn extend(&mut self, other: Self) {
        self.records.extend(other.records);
    }

    pub(super) fn acls(&self) -> impl Iterator<Item = &TopicAcl> {
        self.records.keys()
    }

    pub(crate) async fn delete(&self) -> Result<(), TraceError> {
        let acls = Vec::from_iter(self.acls().map(acl_as_request));
        delete_acls(&self.cluster, &self.alias, &acls)
            .await
            .map_err(|error| TraceError(error.to_string()))?;
        self.forget().await
    }

    /// Removes only the records, so that the ACLs count as the cluster's own from now on.
    pub(super) async fn forget(&self) -> Result<(), TraceError> {
        let keys = Vec::from_iter(self.records.values().flatten().cloned());
        if keys.is_empty() {
            return Ok(());
        }
        self.state.remove(&keys).await.map_err(|error| TraceError::at(&self.alias, error))
    }
}

fn is_only_for(acl: &TopicAcl, deleted: &BTreeSet<String>, remaining: &BTreeSet<String>) -> bool {
    // The names that a pattern matches follow each other, beginning with its own text.
    let start = acl.topics.prefix().unwrap_or(&acl.topics.name).to_owned();
    let applies = |topics: &BTreeSet<String>| {
        topics.range(start.clone()..).next().is_some_and(|first| acl.topics.matches(first))
    };
    // A pattern for all topics is also meant for those that applications create later.
    !start.is_empty() && applies(deleted) && !applies(remaining)
}

#[cfg(test)]
mod tests {
    use strait_replicator_core::acl_plan::TopicPattern;

    use super::*;

    #[test]
    fn an_acl_goes_with_the_last_topic_that_it_guards() {
        let names = |names: &[&str]| BTreeSet::from_iter(names.iter().map(|name| (*name).to_owned()));
        let (deleted, remaining) = (names(&["east.orders"]), names(&["east.payments", "orders"]));
        for (pattern, expected) in [
            (TopicPattern::literal("east.orders"), true),
            (TopicPattern::prefixed("east.ord"), true),
            (TopicPattern::prefixed("east."), false),
            (TopicPattern::literal("*"), false),
            (TopicPattern::literal("east.ord"), false),
            (TopicPattern::literal("invoices"), false),
        ] {
            assert_eq!(
                is_only_for(&TopicAcl::placeholder(pattern.clone()), &deleted, &remaining),
                expected,
                "{pattern:?}"
            );
        }
    }
}

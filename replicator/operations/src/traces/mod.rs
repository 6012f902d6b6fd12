//! What Strait has put at a cluster for itself: topics, groups and ACLs. Retiring a cluster removes those of its pairs, and uninstalling
//! Strait removes all. Neither touches the topics of applications, or records that Strait has saved.

// The ACLs that Strait has created.
mod acls;
// All traces at all clusters.
mod uninstall;

use std::collections::BTreeSet;
use std::fmt::Display;

use serde::Serialize;
use strait_client::Cluster;
use strait_failover::aside;
use strait_replicator_core::acl_plan::{PatternType, TopicAcl};
use strait_replicator_core::rename::{ReplicationPolicy, canary_topic};
use strait_replicator_flow::configuration::Flow;
use utoipa::ToSchema;

use crate::permissions::needs::Need;
use crate::permissions::require;
pub(crate) use acls::RecordedAcls;
pub use uninstall::Uninstallation;

/// Begins the name of the topic for what a recopy has saved. No flow copies such a topic.
pub(crate) const SAVED: &str = "__strait_saved.";
const HEARTBEATS: &str = "heartbeats";

/// Why traces were not found or removed.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct TraceError(String);

impl TraceError {
    fn at(alias: &str, error: impl Display) -> Self {
        Self(format!("{alias}: {error}"))
    }
}

/// One thing that is removed.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Trace {
    pub cluster: String,
    /// `flow`, `topic`, `group` or `acl`.
    pub kind: &'static str,
    pub name: String,
}

/// Which traces are meant.
pub(crate) struct Scope<'a> {
    /// The topics and ACLs of these flows and their opposites.
    pub(crate) flows: Vec<Flow>,
    /// Whether the ACLs of all other flows count too.
    pub(crate) has_all_acls: bool,
    /// Tells further topics and groups by their names.
    pub(crate) is_own: &'a (dyn Fn(&str) -> bool + Sync),
    /// Other flows still use MirrorMaker 2's liveness topic.
    pub(crate) spares_heartbeats: bool,
    /// The cluster is a standby no longer, so it is opened, and the ACLs that stay count as its own.
    pub(crate) opens: bool,
}

/// The traces at one cluster.
pub(crate) struct Traces {
    alias: String,
    cluster: Cluster,
    topics: BTreeSet<String>,
    groups: BTreeSet<String>,
    obsolete_acls: RecordedAcls,
    /// Only their records are removed, because applications depend on them.
    adopted_acls: Option<RecordedAcls>,
    /// The topics with records that may exist nowhere else.
    saved_topics: Vec<String>,
}

impl Traces {
    /// Fails if Strait may not remove them.
    pub(crate) async fn find(
        (alias, cluster): (&str, Cluster),
        scope: &Scope<'_>,
    ) -> Result<Self, TraceError> {
        let metadata = cluster.refresh(None).await.map_err(|error| TraceError::at(alias, error))?;
        let existing = BTreeSet::from_iter(metadata.topics.keys().cloned());
        let (saved_topics, others): (Vec<_>, Vec<_>) = existing
            .iter()
            .cloned()
            .partition(|topic| topic.starts_with(SAVED) || topic.ends_with(aside::SAVED));
        let mut topics = own_topics(alias, &scope.flows, &existing);
        topics.extend(others.into_iter().filter(|topic| (scope.is_own)(topic)));
        topics.retain(|topic| !(scope.spares_heartbeats && topic == HEARTBEATS));
        let groups = cluster.list_groups().await.map_err(|error| TraceError::at(alias, error))?;
        let groups = BTreeSet::from_iter(
            groups.into_iter().map(|group| group.group_id).filter(|id| (scope.is_own)(id)),
        );

        let ids = Vec::from_iter(scope.flows.iter().flat_map(|flow| [flow.id(), flow.reversed().id()]));
        let recorded =
            RecordedAcls::read((alias, &cluster), |flow| scope.has_all_acls || ids.contains(flow)).await?;
        let (mut obsolete_acls, mut denials) = (recorded.clone(), recorded.clone());
        obsolete_acls.retain_those_of(&topics);
        if scope.opens {
            denials.retain_denials();
            obsolete_acls.extend(denials);
        }

        let of_topics = topics.iter().map(|topic| Need::to_delete(alias, topic));
        let of_acls = obsolete_acls.acls().next().map(|_| Need::to_change_acls(alias));
        require(&cluster, alias, &Vec::from_iter(of_topics.chain(of_acls))).await.map_err(TraceError)?;
        let adopted_acls = scope.opens.then_some(recorded);
        Ok(Self {
            alias: alias.to_owned(),
            cluster,
            topics,
            groups,
            obsolete_acls,
            adopted_acls,
            saved_topics,
        })
    }

    pub(crate) fn list(&self) -> impl Iterator<Item = Trace> {
        let topics = self.topics.iter().map(|topic| ("topic", topic.clone()));
        let groups = self.groups.iter().map(|group| ("group", group.clone()));
        let acls = self.obsolete_acls.acls().map(|acl| ("acl", describe(acl)));
        topics.chain(groups).chain(acls).map(|(kind, name)| Trace { cluster: self.alias.clone(), kind, name })
    }

    /// Names the topics that only a person may delete.
    pub(crate) fn note(&self) -> Option<String> {
        let (alias, topics) = (&self.alias, self.saved_topics.join(", "));
        (!topics.is_empty()).then(|| {
            format!("{alias} keeps the records that Strait has saved, which may exist nowhere else; delete these topics and their ACLs when you are done: {topics}")
        })
    }

    /// The records of the ACLs are in one of the topics, so those go last. Returns a note for each group that stays for a while.
    pub(crate) async fn remove(&self) -> Result<Vec<String>, TraceError> {
        let Self { alias, cluster, .. } = self;
        self.obsolete_acls.delete().await?;
        if let Some(adopted) = &self.adopted_acls {
            adopted.forget().await?;
        }
        let groups = cluster.delete_groups(&Vec::from_iter(self.groups.iter().cloned())).await;
        let mut notes = Vec::new();
        for (group, result) in groups.map_err(|error| TraceError::at(alias, error))? {
            match result {
                Ok(()) => {}
                // It has offsets only in the topics that are deleted next.
                Err(error) if error.code.is_authorization() => notes.push(format!(
                    "Strait may not delete the group {group} at {alias}. It has no offsets left, so Kafka drops it within \
                     offsets.retention.check.interval.ms, which is 10 minutes by default"
                )),
                Err(error) => return Err(TraceError::at(alias, format!("failed to delete the group {group}: {error}"))),
            }
        }
        if self.topics.is_empty() {
            return Ok(notes);
        }
        let topics = cluster.delete_topics(&Vec::from_iter(self.topics.iter().cloned())).await;
        for (topic, result) in topics.map_err(|error| TraceError::at(alias, error))? {
            result.map_err(|error| {
                TraceError::at(alias, format!("failed to delete the topic {topic}: {error}"))
            })?;
        }
        Ok(notes)
    }
}

/// Those of the `existing` topics that these flows, or their opposites, keep at one of their clusters.
fn own_topics(alias: &str, flows: &[Flow], existing: &BTreeSet<String>) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for flow in flows {
        let names = [flow.name_of_source(), flow.name_of_target()];
        let [here, other] = if flow.source == alias { names } else { [names[1], names[0]] };
        // A flow may have had MirrorMaker 2's names earlier.
        for policy in flow.policy().into_iter().chain([ReplicationPolicy::mirror_maker_default()]) {
            let mut of_mirror_maker = vec![policy.checkpoints_topic(other), policy.offset_syncs_topic(other)];
            // Without those, a topic of this name belongs to an application.
            if of_mirror_maker.iter().any(|topic| existing.contains(topic)) {
                of_mirror_maker.extend([HEARTBEATS.to_owned(), policy.remote_topic(other, HEARTBEATS)]);
            }
            found.extend(of_mirror_maker);
            found.extend([canary_topic(other), policy.remote_topic(other, &canary_topic(here))]);
        }
    }
    &found & existing
}

fn describe(TopicAcl { topics, principal, operation, permission, .. }: &TopicAcl) -> String {
    let rest = if topics.kind == PatternType::Prefixed { "*" } else { "" };
    format!("{} {operation} on {}{rest} for {principal}", permission.name(), topics.name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pair_owns_only_the_topics_that_carry_its_names() {
        let names = |names: &[&str]| BTreeSet::from_iter(names.iter().map(|name| (*name).to_owned()));
        let canaries = names(&["__strait_canary.from.east", "__strait_canary.to.east"]);
        let of_mirror_maker = names(&[
            "east.checkpoints.internal",
            "east.heartbeats",
            "heartbeats",
            "mm2-offset-syncs.east.internal",
        ]);
        let others = names(&[
            "__strait_canary.to.north",
            "__strait_state",
            "east.orders",
            "north.checkpoints.internal",
        ]);
        let at_west =
            |existing: BTreeSet<String>| own_topics("west", &[Flow::new("east", "west")], &existing);
        assert_eq!(at_west(&(&canaries | &of_mirror_maker) | &others), &canaries | &of_mirror_maker);
        assert_eq!(at_west(&canaries | &names(&["heartbeats"])), canaries);
    }
}

//! Which topic ACLs are created and removed at the target. As MirrorMaker 2's (`MirrorSourceConnector`,
//! `syncTopicAcls`), and beyond it: prefixed patterns, removals, and nothing to write where nothing differs.
//! An ACL that the flow did not create at the target is never removed.

mod acl;
mod by_pattern;
mod exposure;
mod own_access;
mod renaming;
mod restriction;
mod subnet;

use std::collections::{BTreeMap, BTreeSet};

pub use acl::{ANY_HOST, EVERY_TOPIC, EVERYBODY, Operation, PatternType, Permission, TopicAcl, TopicPattern};
pub use by_pattern::ByPattern;
pub use exposure::{Copies, CopyOf, DefaultAccess, Exposure, Listed, exposures};
use own_access::Patterns;
pub use own_access::{AccessTest, OwnAccess};
pub use restriction::Restriction;
use restriction::Restrictions;
pub use subnet::{Subnet, SubnetSupport};

use crate::selection::FlowSelection;

/// How ACLs of the source become ACLs of the target.
#[derive(Clone, Debug)]
pub struct AclRules {
    pub selection: FlowSelection,
    pub source_alias: String,
    pub source_cluster_id: String,
    pub target_cluster_id: String,
}

/// What both clusters have.
#[derive(Clone, Copy)]
pub struct AclSides<'a> {
    pub source: &'a BTreeSet<TopicAcl>,
    /// Topics of the source that the flow copies.
    pub topics: &'a [String],
    /// ACLs that flows created at the source, with the id of the cluster where each was created by a person.
    pub copied_to_source: &'a BTreeMap<TopicAcl, String>,
    pub target: &'a BTreeSet<TopicAcl>,
    /// ACLs that the flow created at the target.
    pub made: &'a BTreeMap<TopicAcl, AclOrigin>,
    pub subnets: SubnetSupport,
    /// The remote topics that must not be more open than their originals.
    pub copies: &'a Copies,
    pub default: DefaultAccess,
    /// Whether the target decides about one of its ACLs, because the clients of its topics work there.
    pub is_outdated: &'a dyn Fn(&TopicAcl, &AclOrigin) -> bool,
}

/// The origin of an ACL that a flow created.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AclOrigin {
    /// The cluster where it was created by a person.
    pub cluster_id: String,
    /// Its resource pattern at the flow's source.
    pub topics: TopicPattern,
}

/// Why an ACL of copied topics has none at the target.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LeftOut {
    #[error("Strait does not copy WRITE permissions to the target")]
    Write,
    #[error(
        "the prefixed ACL has no equivalent at the target, because the renamed topics do not share a prefix: `{topic}` becomes `{remote_topic}`"
    )]
    NotOnePrefix { topic: String, remote_topic: String },
    #[error(
        "it originated at the target and reached the source through another flow, so Strait does not copy it back"
    )]
    FromTarget,
    #[error("the clients of its topics now work at the target, where it may have been revoked")]
    ClientsAtTarget,
}

/// What is to be done at the target, and what was found.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AclPlan {
    /// ACLs that the target lacks. Each is recorded in the state topic before it is created.
    pub create: BTreeMap<TopicAcl, AclOrigin>,
    /// ACLs that the flow created and that the source no longer has. Each is forgotten once it is removed.
    pub remove: BTreeSet<TopicAcl>,
    /// ACLs that the flow created and that neither side has any more: to be forgotten.
    pub forget: BTreeSet<TopicAcl>,
    /// ACLs of the source with those that the target is to have.
    pub wanted: BTreeMap<TopicAcl, TopicAcl>,
    /// ACLs of the source for copied topics that have none at the target.
    pub left_out: BTreeMap<TopicAcl, LeftOut>,
    /// ACLs of the source that the target gets in a narrower form or not at all, because it would read them differently.
    pub restricted: BTreeMap<TopicAcl, Restriction>,
    /// The copies that only a placeholder keeps closed, each with the name of its original.
    pub closed: BTreeMap<String, String>,
}

impl AclPlan {
    /// Copies no ACL about which the target decides, and opens none of those topics.
    fn leave_to_target(&mut self, sides: &AclSides<'_>) {
        let is_outdated = sides.is_outdated;
        let is_kept = |acl: &TopicAcl| {
            acl.is_placeholder() && sides.made.get(acl).is_some_and(|origin| is_outdated(acl, origin))
        };
        self.remove.retain(|acl| !is_kept(acl));
        let outdated = BTreeSet::from_iter(
            self.create.extract_if(.., |acl, origin| is_outdated(acl, origin)).map(|(acl, _)| acl),
        );
        let left_out = self.wanted.extract_if(.., |_, remote| outdated.contains(remote));
        self.left_out.extend(left_out.map(|(acl, _)| (acl, LeftOut::ClientsAtTarget)));
    }

    /// The wanted denials of WRITE that the target has although the flow has not `made` them, each with its pattern at the source.
    pub fn denials_of_others(
        &self,
        made: &BTreeMap<TopicAcl, AclOrigin>,
    ) -> BTreeMap<TopicAcl, TopicPattern> {
        let of_others = self.wanted.iter().filter(|(_, remote)| {
            (remote.permission, remote.operation) == (Permission::Deny, Operation::WRITE)
                && !made.contains_key(remote)
                && !self.create.contains_key(remote)
        });
        of_others.map(|(acl, remote)| (remote.clone(), acl.topics.clone())).collect()
    }

    /// Nothing is to be written, neither to the target nor to the state topic.
    pub fn is_settled(&self) -> bool {
        self.create.is_empty() && self.remove.is_empty() && self.forget.is_empty()
    }
}

impl AclRules {
    /// Compares both sides.
    pub fn plan(&self, sides: &AclSides<'_>) -> AclPlan {
        let mut plan = AclPlan::default();
        let restrictions = Restrictions::new(self, sides.source, sides.topics, sides.subnets);
        // These must leave the target although the source still has them.
        let mut replaced = BTreeSet::new();
        for acl in sides.source {
            match self.at_target(acl, sides) {
                None => {}
                Some(Err(reason)) => {
                    plan.left_out.insert(acl.clone(), reason);
                }
                Some(Ok(renamed)) => {
                    let (remote, restriction) = restrictions.apply(acl, renamed.clone());
                    plan.restricted.extend(restriction.map(|restriction| (acl.clone(), restriction)));
                    if remote != renamed {
                        replaced.insert(renamed);
                    }
                    if !sides.target.contains(&remote) {
                        plan.create.entry(remote.clone()).or_insert_with(|| self.origin(acl, sides));
                    }
                    plan.wanted.insert(acl.clone(), remote);
                }
            }
        }
        let wanted: BTreeSet<&TopicAcl> = plan.wanted.values().collect();
        let (mut remove, mut forget) = (BTreeSet::new(), BTreeSet::new());
        for (remote, origin) in sides.made.iter().filter(|(remote, _)| !remote.is_for_own_access()) {
            // An ACL whose topics are no longer selected, or have another name now, still guards what was copied.
            if wanted.contains(remote)
                || !replaced.contains(remote) && origin.is_still_at(sides.source, remote)
            {
                continue;
            }
            let is_last_guard = remote.is_placeholder()
                && !wanted.iter().any(|acl| acl.topics == remote.topics)
                && sides.source.iter().any(|acl| acl.topics == origin.topics);
            if is_last_guard {
                continue;
            }
            let gone = if sides.target.contains(remote) { &mut remove } else { &mut forget };
            gone.insert(remote.clone());
        }
        let mut plan = AclPlan { remove, forget, ..plan };
        plan.leave_to_target(sides);
        self.close_copies(&mut plan, sides);
        // Strait's own ACL goes last, in the pass after the others.
        let (of_others, mut missing_own) = (Patterns::of_others(sides, plan.create.keys()), Vec::new());
        for (own, origin) in sides.made.iter().filter(|(remote, _)| remote.is_for_own_access()) {
            match (of_others.overlap(&own.topics), sides.target.contains(own)) {
                (true, true) => {}
                (true, false) => missing_own.push((own.clone(), origin.clone())),
                (false, true) => _ = plan.remove.insert(own.clone()),
                (false, false) => _ = plan.forget.insert(own.clone()),
            }
        }
        plan.create.extend(missing_own);
        plan
    }

    /// The ACLs for WRITE and ALL that clients need at the target. The plan leaves them out: they are for a failover.
    pub fn write_permissions(
        &self,
        source: &BTreeSet<TopicAcl>,
        topics: &[String],
        subnets: SubnetSupport,
    ) -> BTreeSet<TopicAcl> {
        let restrictions = Restrictions::new(self, source, topics, subnets);
        let lets_write = |acl: &&TopicAcl| {
            acl.permission == Permission::Allow && [Operation::WRITE, Operation::ALL].contains(&acl.operation)
        };
        let at_target = |acl: &TopicAcl| {
            let topics = self.topics_at_target(&acl.topics, topics)?.ok()?;
            // A DENY that the target cannot enforce may rule out ALL, and still leave WRITE.
            let granted = [acl.operation, Operation::WRITE].map(|operation| {
                restrictions.apply(acl, TopicAcl { topics: topics.clone(), operation, ..acl.clone() }).0
            });
            granted.into_iter().find(|granted| !granted.is_placeholder())
        };
        source.iter().filter(lets_write).filter_map(at_target).collect()
    }

    fn origin(&self, acl: &TopicAcl, sides: &AclSides<'_>) -> AclOrigin {
        let cluster_id = sides.copied_to_source.get(acl).unwrap_or(&self.source_cluster_id);
        AclOrigin { cluster_id: cluster_id.clone(), topics: acl.topics.clone() }
    }
}

impl AclOrigin {
    fn is_still_at(&self, source: &BTreeSet<TopicAcl>, remote: &TopicAcl) -> bool {
        renaming::operations_at_source(remote).any(|operation| {
            source.contains(&TopicAcl { topics: self.topics.clone(), operation, ..remote.clone() })
        })
    }
}

#[cfg(test)]
mod tests;

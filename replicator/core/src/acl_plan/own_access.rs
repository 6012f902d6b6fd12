//! Keeps a flow from locking itself out of its remote topics.
//!
//! With `allow.everyone.if.no.acl.found`, everybody may use a topic until it gets its first ACL. If Strait's access rests on that, it
//! needs an ACL of its own before it copies the first ACL of a topic.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    ANY_HOST, AclOrigin, AclPlan, AclRules, AclSides, Operation, Permission, Restriction, TopicAcl,
    TopicPattern,
};

/// What happens to Strait's access to a topic when that topic gets its first ACL.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OwnAccess {
    /// Nothing: Strait is a super user, or it never had access without an ACL.
    Unaffected,
    /// It ends, unless an ACL names this principal.
    NeedsAclFor(String),
    /// It ends, and Strait does not know the principal that an ACL would have to name.
    NeedsUnknownPrincipal,
}

/// The ACLs with which the [`OwnAccess`] at a cluster is tested. They are about a topic that does not exist.
#[derive(Clone, Debug)]
pub struct AccessTest {
    pub topic: String,
}

impl AccessTest {
    /// Chooses a name that no ACL matches, apart from those that an interrupted test has left. No flow copies these names by default.
    pub fn of(flow: &str, acls: &BTreeSet<TopicAcl>) -> Option<Self> {
        let internal = ('a'..='z').map(|letter| format!("{letter}.acl-test.{flow}.internal"));
        let mut names =
            [format!("__strait_acl_test_{flow}"), format!("__acl_test_{flow}")].into_iter().chain(internal);
        let is_free =
            |name: &String| !acls.iter().any(|acl| acl.topics.prefix().is_some() && acl.topics.matches(name));
        names.find(is_free).map(|topic| Self { topic })
    }

    /// Gives the topic an ACL that applies to no client.
    pub fn first_acl(&self) -> TopicAcl {
        TopicAcl::placeholder(TopicPattern::literal(&self.topic))
    }

    pub fn acl_for(&self, principal: &str) -> TopicAcl {
        own_acl(TopicPattern::literal(&self.topic), principal)
    }
}

/// It grants what everybody could do before the topics had an ACL.
fn own_acl(topics: TopicPattern, principal: &str) -> TopicAcl {
    let (principal, host) = (principal.to_owned(), ANY_HOST.to_owned());
    TopicAcl { topics, principal, host, operation: Operation::ALL, permission: Permission::Allow }
}

impl TopicAcl {
    /// Whether an ACL that a flow creates is for Strait itself. A copied ACL never allows all operations.
    pub fn is_for_own_access(&self) -> bool {
        (self.operation, self.permission) == (Operation::ALL, Permission::Allow)
    }
}

/// Resource patterns, which can be compared with another one in a time that hardly depends on the number of names.
pub(super) struct Patterns<'a> {
    names: BTreeSet<&'a TopicPattern>,
    prefixes: BTreeSet<&'a TopicPattern>,
}

impl<'a> Patterns<'a> {
    fn of(acls: impl Iterator<Item = &'a TopicAcl>) -> Self {
        let (prefixes, names) = acls.map(|acl| &acl.topics).partition(|topics| topics.prefix().is_some());
        Self { names, prefixes }
    }

    /// Those of the ACLs that would lock Strait out if it had none of its own.
    pub(super) fn of_others(sides: &AclSides<'a>, create: impl Iterator<Item = &'a TopicAcl>) -> Self {
        let is_own = |acl: &&TopicAcl| acl.is_for_own_access() && sides.made.contains_key(acl);
        Self::of(sides.target.iter().filter(|acl| !is_own(acl)).chain(create))
    }

    fn cover(&self, topics: &TopicPattern) -> bool {
        self.names.contains(topics) || self.prefixes.iter().any(|prefix| prefix.covers(topics))
    }

    pub(super) fn overlap(&self, topics: &TopicPattern) -> bool {
        let has_part = || self.names.iter().chain(&self.prefixes).any(|other| topics.covers(other));
        self.cover(topics) || topics.prefix().is_some() && has_part()
    }
}

impl AclPlan {
    /// The patterns of the ACLs to be created that match some topic name for which the target has no ACL yet.
    pub fn first_acls(&self, target: &BTreeSet<TopicAcl>) -> BTreeSet<TopicPattern> {
        let present = Patterns::of(target.iter());
        self.create.keys().filter(|acl| !present.cover(&acl.topics)).map(|acl| acl.topics.clone()).collect()
    }
}

impl AclRules {
    /// Changes a plan so that Strait keeps its access. The caller creates the ACLs [for Strait](TopicAcl::is_for_own_access) first.
    pub fn keep_access(
        &self,
        plan: &mut AclPlan,
        target: &BTreeSet<TopicAcl>,
        made: &BTreeMap<TopicAcl, AclOrigin>,
        access: &OwnAccess,
    ) {
        let mut withheld = plan.first_acls(target);
        match access {
            OwnAccess::Unaffected => return,
            OwnAccess::NeedsAclFor(principal) => {
                // An ACL for a prefix would also give Strait the topics that somebody else's ACLs keep from it.
                let of_people = Patterns::of(target.iter().filter(|acl| !made.contains_key(acl)));
                for topics in withheld.extract_if(.., |topics| !of_people.overlap(topics)) {
                    let origin =
                        AclOrigin { cluster_id: self.source_cluster_id.clone(), topics: topics.clone() };
                    plan.create.insert(own_acl(topics, principal), origin);
                }
            }
            OwnAccess::NeedsUnknownPrincipal => {}
        }
        plan.create.retain(|acl, _| !withheld.contains(&acl.topics));
        for (acl, _) in plan.wanted.iter().filter(|(_, remote)| withheld.contains(&remote.topics)) {
            plan.restricted.insert(acl.clone(), Restriction::WouldLockOut);
        }
        for (_, topic) in
            plan.closed.extract_if(.., |remote, _| withheld.contains(&TopicPattern::literal(remote)))
        {
            plan.restricted
                .insert(TopicAcl::placeholder(TopicPattern::literal(topic)), Restriction::WouldLockOut);
        }
    }
}

//! A copy is never more open than its original.
//!
//! With `allow.everyone.if.no.acl.found`, everybody may read a topic that has no ACL. So a copy needs an ACL before it gets records, and
//! keeps one for as long as it exists, unless its original is open to everybody too. If the source has no ACL that could be copied, the
//! copy gets a [placeholder](TopicAcl::placeholder). The ACL sync arranges that with [`AclRules::plan`]. The planner does not rely on the
//! sync: it compares both clusters with [`exposures`], and holds back each topic that is exposed.

use std::collections::{BTreeMap, BTreeSet};

use super::restriction::limits;
use super::{
    AclOrigin, AclPlan, AclRules, AclSides, ByPattern, Operation, Permission, TopicAcl, TopicPattern,
};

/// Remote topics, each with its source topic.
pub type Copies = BTreeMap<String, CopyOf>;

/// The source topic of a remote topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CopyOf {
    pub topic: String,
    /// The remote topic existed first, and gets records back after a move. Its clients may rely on the target's default, so it is closed
    /// only if the source topic has an ACL.
    pub leads_back: bool,
}

/// What a cluster answers when it is asked for the ACLs of its topics.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Listed {
    NoAuthorizer,
    /// Strait may not describe them.
    Hidden,
    Acls(BTreeSet<TopicAcl>),
}

/// What is proven about topics without an ACL. Apache Kafka does not reveal that, so the default assumes the worst of both clusters.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DefaultAccess {
    pub is_source_open: bool,
    pub is_target_closed: bool,
}

/// Why clients whom the source refuses could read a copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Exposure {
    NoAuthorizer,
    /// The target may be open by default, and does not show whether the copy has an ACL.
    HiddenAcls,
    /// The target may be open by default, and the copy has no ACL.
    NoAcl,
    /// An ALLOW of the target lets this principal read, and the source's DENY for it is missing there.
    MissingDeny {
        principal: String,
    },
}

impl Listed {
    /// Whether some of these topics are known to have no ACL, so that the cluster's default decides about them.
    pub fn lacks_acl<'a>(&self, mut topics: impl Iterator<Item = &'a String>) -> bool {
        self.by_topic().is_some_and(|acls| topics.any(|topic| !has_any(&acls, topic)))
    }

    fn by_topic(&self) -> Option<ByPattern<'_, TopicAcl>> {
        if let Self::Acls(acls) = self { Some(ByPattern::of_acls(acls)) } else { None }
    }
}

/// The copies that would be more open than their originals, by the name of the remote topic. An ALLOW that somebody has created at the
/// target is that person's decision, unless it overrides a DENY of the source.
pub fn exposures(
    copies: &Copies,
    source: &Listed,
    target: &Listed,
    default: DefaultAccess,
) -> BTreeMap<String, Exposure> {
    let (at_source, at_target) = (source.by_topic(), target.by_topic());
    let exposure = |remote: &str, CopyOf { topic, leads_back }: &CopyOf| {
        let is_bare = at_source.as_ref().is_some_and(|acls| !has_any(acls, topic));
        let is_public = is_bare && (default.is_source_open || *leads_back);
        let relies_on_default = |exposure| (!is_public && !default.is_target_closed).then_some(exposure);
        match (source, target, &at_target) {
            (Listed::NoAuthorizer, ..) => None,
            (_, Listed::NoAuthorizer, _) => (!leads_back).then_some(Exposure::NoAuthorizer),
            (_, _, None) => relies_on_default(Exposure::HiddenAcls),
            (_, _, Some(acls)) if !has_any(acls, remote) => relies_on_default(Exposure::NoAcl),
            (_, _, Some(acls)) => {
                let mut denials = at_source.as_ref()?.matching(topic).filter(|acl| denies_reading(acl));
                let missing = denials.find(|deny| is_overridden(deny, acls, remote))?;
                Some(Exposure::MissingDeny { principal: missing.principal.clone() })
            }
        }
    };
    copies.iter().filter_map(|(remote, topic)| Some((remote.clone(), exposure(remote, topic)?))).collect()
}

fn denies_reading(acl: &TopicAcl) -> bool {
    acl.permission == Permission::Deny
        && [Operation::READ, Operation::ALL].contains(&acl.operation)
        && !acl.is_placeholder()
}

fn is_overridden(deny: &TopicAcl, target: &ByPattern<'_, TopicAcl>, remote: &str) -> bool {
    let deny = TopicAcl { topics: TopicPattern::literal(remote), operation: Operation::READ, ..deny.clone() };
    let is_enforced =
        target.matching(remote).any(|acl| denies_reading(acl) && acl.principal == deny.principal);
    let mut allowed = target.matching(remote).filter(|acl| acl.permission == Permission::Allow);
    !is_enforced && allowed.any(|allow| limits(&deny, allow, allow.operation))
}

impl AclRules {
    /// Changes a plan so that each copy has an ACL at every moment, even if the target refuses a part of the plan.
    pub(super) fn close_copies(&self, plan: &mut AclPlan, sides: &AclSides<'_>) {
        let (source, target) = (ByPattern::of_acls(sides.source), ByPattern::of_acls(sides.target));
        // A topic that was deleted together with its ACLs has not become more public.
        let existing = BTreeSet::from_iter(sides.topics.iter().map(String::as_str));
        for (remote, _) in sides.copies.iter().filter(|(_, of)| !existing.contains(of.topic.as_str())) {
            for denial in target.matching(remote).filter(|acl| denies_reading(acl)) {
                plan.remove.remove(denial);
            }
        }
        if sides.default.is_target_closed {
            return;
        }
        let is_public = |remote: &str, of: &CopyOf| {
            let was_closed = target.matching(remote).any(|acl| sides.made.contains_key(acl));
            let may_open = sides.default.is_source_open && existing.contains(of.topic.as_str());
            !has_any(&source, &of.topic)
                && (may_open || !was_closed && (sides.default.is_source_open || of.leads_back))
        };
        let created = ByPattern::of_acls(plan.create.keys());
        let needs_placeholder = |remote: &str| {
            let placeholder = TopicAcl::placeholder(TopicPattern::literal(remote));
            let is_own = |acl: &TopicAcl| acl.is_for_own_access() && sides.made.contains_key(acl);
            let mut staying =
                target.matching(remote).filter(|acl| !plan.remove.contains(*acl) && !is_own(acl));
            match sides.target.contains(&placeholder) {
                // Other people's ACLs and those of moves can vanish between two passes, so only a copied ACL replaces it.
                true => {
                    plan.remove.contains(&placeholder) && !staying.any(|acl| sides.made.contains_key(acl))
                }
                false => staying.next().is_none() && (has_any(&target, remote) || !has_any(&created, remote)),
            }
        };
        let closed =
            sides.copies.iter().filter(|(remote, of)| !is_public(remote, of) && needs_placeholder(remote));
        plan.closed = closed.map(|(remote, of)| (remote.clone(), of.topic.clone())).collect();
        for (remote, topic) in &plan.closed {
            let placeholder = TopicAcl::placeholder(TopicPattern::literal(remote));
            plan.remove.remove(&placeholder);
            plan.forget.remove(&placeholder);
            if !sides.target.contains(&placeholder) {
                let origin = AclOrigin {
                    cluster_id: self.source_cluster_id.clone(),
                    topics: TopicPattern::literal(topic),
                };
                plan.create.insert(placeholder, origin);
            }
        }
    }
}

fn has_any(acls: &ByPattern<'_, TopicAcl>, topic: &str) -> bool {
    acls.matching(topic).next().is_some()
}

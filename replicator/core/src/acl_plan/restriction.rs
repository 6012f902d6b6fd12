//! ACLs that the target would read differently from the source. The target then gets less access than the source gives, never more.

use std::collections::BTreeSet;

use super::subnet::{Subnet, SubnetSupport, hosts_overlap};
use super::{AclRules, EVERYBODY, Operation, Permission, TopicAcl, TopicPattern};

/// The unspecified address, from which no client connects. A DENY for it denies nothing, but its topics count as having an ACL.
const NO_HOST: &str = "0.0.0.0";

impl TopicAcl {
    /// An ACL that applies to no client, and only keeps its topics from being open by default.
    pub fn placeholder(topics: TopicPattern) -> Self {
        let (principal, host) = (EVERYBODY.to_owned(), NO_HOST.to_owned());
        Self { topics, principal, host, operation: Operation::READ, permission: Permission::Deny }
    }

    /// Whether it is a [placeholder](Self::placeholder), or takes the place of a withheld ALLOW in the same way.
    pub fn is_placeholder(&self) -> bool {
        self.permission == Permission::Deny && self.host == NO_HOST
    }
}

/// Why the target does not get an ACL as the source has it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Restriction {
    #[error(
        "the ACL's subnet {subnet} is copied to the target as a single address, because at least one of the two clusters does not support \
         subnets. Upgrade both clusters to metadata.version 4.4-IV1, or replace the subnet with addresses at the source"
    )]
    Narrowed { subnet: String },
    #[error(
        "this ALLOW ACL is withheld from the target. The source restricts it with a DENY ACL that the target cannot enforce (DENY {} for {} \
         from {} on {} `{}`). At the source, rewrite the DENY with literal topic names and single addresses",
        .deny.operation, .deny.principal, .deny.host, .deny.topics.kind.name(), .deny.topics.name
    )]
    Withheld { deny: TopicAcl },
    #[error(
        "this ACL is withheld from the target, because it would lock Strait out. The target lets everybody use a topic that has no ACL \
         (allow.everyone.if.no.acl.found). Give Strait an ACL for the same topics there. Strait does that itself if `principal` of the \
         target names its principal, and no other ACL applies to these topics"
    )]
    WouldLockOut,
}

/// Decides which ACLs of one source lose their meaning at the target.
pub(super) struct Restrictions<'a> {
    subnets: SubnetSupport,
    /// DENYs for copied topics that the target would not apply to every client and topic that they name.
    unenforced: Vec<&'a TopicAcl>,
}

impl<'a> Restrictions<'a> {
    pub(super) fn new(
        rules: &AclRules,
        source: &'a BTreeSet<TopicAcl>,
        topics: &[String],
        subnets: SubnetSupport,
    ) -> Self {
        // The source's version is not asked: other authorizers than Kafka's own support subnets without saying so.
        let is_unenforced = |deny: &&TopicAcl| match rules.topics_at_target(&deny.topics, topics) {
            None => false,
            Some(Err(_)) => true,
            Some(Ok(_)) => {
                !subnets.at_target && Subnet::parse(&deny.host).is_some_and(|subnet| !subnet.is_one_address())
            }
        };
        let denials = source.iter().filter(|acl| acl.permission == Permission::Deny);
        Self { subnets, unenforced: denials.filter(is_unenforced).collect() }
    }

    /// Returns what the target gets in place of `remote`, the renamed form of `acl`, and why that is less than the source has.
    ///
    /// No ACL is simply dropped, because `allow.everyone.if.no.acl.found` would open a topic without ACLs to everybody. A subnet is
    /// narrowed, and a withheld ALLOW leaves a placeholder.
    pub(super) fn apply(&self, acl: &TopicAcl, remote: TopicAcl) -> (TopicAcl, Option<Restriction>) {
        let is_allow = acl.permission == Permission::Allow;
        if is_allow
            && let Some(deny) = self.unenforced.iter().find(|deny| limits(deny, acl, remote.operation))
        {
            let placeholder = TopicAcl { host: NO_HOST.to_owned(), permission: Permission::Deny, ..remote };
            return (placeholder, Some(Restriction::Withheld { deny: (*deny).clone() }));
        }
        // An ALLOW that matches no client at the source must not begin to match at the target.
        let keeps_subnets = self.subnets.at_target && (self.subnets.at_source || !is_allow);
        match Subnet::parse(&acl.host).filter(|_| !keeps_subnets) {
            None => (remote, None),
            Some(subnet) => {
                let narrowed = Restriction::Narrowed { subnet: acl.host.clone() };
                (
                    TopicAcl { host: subnet.address(), ..remote },
                    (!subnet.is_one_address()).then_some(narrowed),
                )
            }
        }
    }
}

/// Whether a DENY takes away a part of what an ALLOW grants with this operation.
pub(super) fn limits(deny: &TopicAcl, allow: &TopicAcl, granted: Operation) -> bool {
    let principals = [deny.principal.as_str(), allow.principal.as_str()];
    (deny.operation == Operation::ALL || granted.grants(deny.operation))
        && (deny.principal == allow.principal || principals.contains(&EVERYBODY))
        && deny.topics.overlaps(&allow.topics)
        && hosts_overlap(&deny.host, &allow.host)
}

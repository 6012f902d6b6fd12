//! ACLs that the target would read differently from the source. The target then gets less access than the source gives, never more.

use std::collections::BTreeSet;

use super::subnet::{Subnet, SubnetSupport, hosts_overlap};
use super::{AclRules, EVERYBODY, Operation, Permission, TopicAcl};

/// Why the target does not get an ACL as the source has it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Restriction {
    #[error(
        "the subnet {subnet} is copied as a single address, because one of the clusters does not support subnets; upgrade it to \
         metadata.version 4.4-IV1, or replace the subnet with addresses at the source"
    )]
    Narrowed { subnet: String },
    #[error(
        "this ALLOW is withheld, because the target cannot enforce the DENY that limits it at the source ({} for {} from {} on \
         {} `{}`); rewrite that DENY with literal topic names and single addresses",
        .deny.operation, .deny.principal, .deny.host, .deny.topics.kind.name(), .deny.topics.name
    )]
    Withheld { deny: TopicAcl },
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
    /// A subnet is narrowed and not dropped, so that the topic keeps an ACL: `allow.everyone.if.no.acl.found` would otherwise
    /// open it to everybody.
    pub(super) fn apply(&self, acl: &TopicAcl, remote: TopicAcl) -> (Option<TopicAcl>, Option<Restriction>) {
        let is_allow = acl.permission == Permission::Allow;
        if is_allow
            && let Some(deny) = self.unenforced.iter().find(|deny| limits(deny, acl, remote.operation))
        {
            return (None, Some(Restriction::Withheld { deny: (*deny).clone() }));
        }
        // An ALLOW that matches no client at the source must not begin to match at the target.
        let keeps_subnets = self.subnets.at_target && (self.subnets.at_source || !is_allow);
        match Subnet::parse(&acl.host).filter(|_| !keeps_subnets) {
            None => (Some(remote), None),
            Some(subnet) => {
                let narrowed = Restriction::Narrowed { subnet: acl.host.clone() };
                (
                    Some(TopicAcl { host: subnet.address(), ..remote }),
                    (!subnet.is_one_address()).then_some(narrowed),
                )
            }
        }
    }
}

/// Whether a DENY takes away a part of what an ALLOW grants with this operation.
fn limits(deny: &TopicAcl, allow: &TopicAcl, granted: Operation) -> bool {
    let principals = [deny.principal.as_str(), allow.principal.as_str()];
    (deny.operation == Operation::ALL || granted.grants(deny.operation))
        && (deny.principal == allow.principal || principals.contains(&EVERYBODY))
        && deny.topics.overlaps(&allow.topics)
        && hosts_overlap(&deny.host, &allow.host)
}

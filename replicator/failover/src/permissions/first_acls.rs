//! Keeps a move from locking Strait out of a cluster with `allow.everyone.if.no.acl.found`, where the first ACL of a topic ends the
//! access of everybody whom it does not name.

use std::collections::BTreeSet;

use strait_replicator_core::acl_plan::{ANY_HOST, Operation, Permission, TopicAcl, TopicPattern};

use super::{matcher, restated};

/// The topics of a side, divided by whether opening it gives them their first ACL.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct FirstAcls {
    pub topics: BTreeSet<String>,
    others: BTreeSet<String>,
}

impl FirstAcls {
    /// A topic that one of the `wanted` ACLs names counts too, because Strait may have yet to create it.
    pub fn new<'a>(
        topics: Vec<String>,
        present: &BTreeSet<TopicAcl>,
        wanted: impl Iterator<Item = &'a TopicAcl> + Clone,
    ) -> Self {
        let named =
            wanted.clone().filter(|acl| acl.topics.prefix().is_none()).map(|acl| acl.topics.name.clone());
        let (has_acl, gets_acl) = (matcher(present.iter()), matcher(wanted));
        let (topics, others) =
            topics.into_iter().chain(named).partition(|topic| gets_acl(topic) && !has_acl(topic));
        Self { topics, others }
    }

    /// Lets Strait's principal keep what everybody could do with these topics.
    pub fn own_acls(&self, principal: &str) -> impl Iterator<Item = TopicAcl> {
        self.topics.iter().map(move |topic| TopicAcl {
            topics: TopicPattern::literal(topic),
            principal: principal.to_owned(),
            host: ANY_HOST.to_owned(),
            operation: Operation::ALL,
            permission: Permission::Allow,
        })
    }

    /// Narrows ACLs so that these topics get none, and stay open to everybody.
    pub fn withhold(&self, acls: &mut BTreeSet<TopicAcl>) {
        acls.retain(|acl| acl.topics.prefix().is_some() || !self.topics.contains(&acl.topics.name));
        let is_too_wide = |acl: &TopicAcl| {
            acl.topics.prefix().is_some() && self.topics.iter().any(|topic| acl.topics.matches(topic))
        };
        let too_wide = acls.extract_if(.., is_too_wide).collect();
        acls.extend(restated(&too_wide, self.others.iter().zip(&self.others)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(topics: TopicPattern) -> TopicAcl {
        let (principal, host) = ("User:shop".to_owned(), ANY_HOST.to_owned());
        TopicAcl { topics, principal, host, operation: Operation::WRITE, permission: Permission::Allow }
    }

    #[test]
    fn a_withheld_prefix_is_still_granted_for_the_topics_that_have_acls() {
        let topics = ["shop.open", "shop.guarded", "logs", "unnamed"].map(str::to_owned).into();
        let guarded = write(TopicPattern::literal("shop.guarded"));
        let present = [TopicAcl { operation: Operation::READ, ..guarded.clone() }].into();
        let mut wanted =
            BTreeSet::from([TopicPattern::prefixed("shop."), TopicPattern::literal("logs")].map(write));
        let first = FirstAcls::new(topics, &present, wanted.iter());
        assert!(first.own_acls("User:strait").map(|acl| acl.topics.name).eq(["logs", "shop.open"]));
        first.withhold(&mut wanted);
        assert_eq!(wanted, [guarded].into());
    }

    #[test]
    fn a_topic_that_does_not_exist_yet_gets_its_first_acl_too() {
        let first =
            FirstAcls::new(Vec::new(), &BTreeSet::new(), [write(TopicPattern::literal("logs"))].iter());
        assert!(first.own_acls("User:strait").map(|acl| acl.topics.name).eq(["logs"]));
    }
}

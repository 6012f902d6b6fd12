//! Keeps a move from locking Strait out of a cluster with `allow.everyone.if.no.acl.found`, where the first ACL of a topic ends the
//! access of everybody whom it does not name.

use std::collections::BTreeSet;

use strait_replicator_core::acl_plan::{ANY_HOST, Operation, Permission, TopicAcl, TopicPattern};

use super::{matcher, restated};

/// The topics of a side, divided by whether opening it gives them their first ACL.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FirstAcls {
    pub topics: BTreeSet<String>,
    others: BTreeSet<String>,
    /// The patterns that would give their first ACL to topics which are created later.
    pub prefixes: BTreeSet<TopicPattern>,
    /// The patterns under which every topic has an ACL anyway.
    guarded: BTreeSet<TopicPattern>,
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
        let mut prefixes = prefixes_of(wanted.clone());
        let guarded = prefixes_of(present.iter());
        prefixes.retain(|prefix| !guarded.iter().any(|wider| wider.covers(prefix)));
        let (has_acl, gets_acl) = (matcher(present.iter()), matcher(wanted));
        let (topics, others) =
            topics.into_iter().chain(named).partition(|topic| gets_acl(topic) && !has_acl(topic));
        Self { topics, others, prefixes, guarded }
    }

    pub fn is_empty(&self) -> bool {
        self.topics.is_empty() && self.prefixes.is_empty()
    }

    /// Returns the ACLs that let Strait's principal keep what everybody could do, and what must be withheld nevertheless. Strait takes no
    /// ACL for a prefix under which the `present` ACLs keep a topic from it.
    pub fn keep_for(self, principal: &str, present: &BTreeSet<TopicAcl>) -> (Vec<TopicAcl>, Self) {
        let own_acl = |topics: TopicPattern| TopicAcl {
            topics,
            principal: principal.to_owned(),
            host: ANY_HOST.to_owned(),
            operation: Operation::ALL,
            permission: Permission::Allow,
        };
        let (harmless, prefixes): (BTreeSet<_>, _) = self.prefixes.into_iter().partition(|prefix| {
            let mut guarded = present.iter().filter(|acl| prefix.covers(&acl.topics));
            guarded.all(|acl| present.contains(&own_acl(acl.topics.clone())))
        });
        let guarded = &self.guarded | &harmless;
        let own = self.topics.iter().map(TopicPattern::literal).chain(harmless).map(own_acl).collect();
        (own, Self { topics: BTreeSet::new(), others: &self.topics | &self.others, prefixes, guarded })
    }

    /// Narrows ACLs so that these topics get none, and stay open to everybody.
    pub fn withhold(&self, acls: &mut BTreeSet<TopicAcl>) {
        acls.retain(|acl| acl.topics.prefix().is_some() || !self.topics.contains(&acl.topics.name));
        let too_wide = acls.extract_if(.., |acl| self.prefixes.contains(&acl.topics)).collect();
        acls.extend(restated(&too_wide, self.others.iter().zip(&self.others)));
        for acl in too_wide {
            let narrower = self.guarded.iter().filter(|prefix| acl.topics.covers(prefix));
            acls.extend(narrower.map(|prefix| TopicAcl { topics: prefix.clone(), ..acl.clone() }));
        }
    }
}

fn prefixes_of<'a>(acls: impl Iterator<Item = &'a TopicAcl>) -> BTreeSet<TopicPattern> {
    acls.map(|acl| &acl.topics).filter(|topics| topics.prefix().is_some()).cloned().collect()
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
        let (own, _) = first.clone().keep_for("User:strait", &present);
        assert!(own.iter().map(|acl| &acl.topics.name).eq(["logs", "shop.open"]));
        first.withhold(&mut wanted);
        assert_eq!(wanted, [guarded].into());
    }

    #[test]
    fn a_topic_that_does_not_exist_yet_gets_its_first_acl_too() {
        let first =
            FirstAcls::new(Vec::new(), &BTreeSet::new(), [write(TopicPattern::literal("logs"))].iter());
        let (own, _) = first.keep_for("User:strait", &BTreeSet::new());
        assert!(own.iter().map(|acl| &acl.topics.name).eq(["logs"]));
    }

    #[test]
    fn a_prefix_neither_locks_strait_out_of_later_topics_nor_widens_its_rights() {
        let guarded = write(TopicPattern::literal("shop.guarded"));
        let of_strait =
            TopicAcl { principal: "User:strait".to_owned(), operation: Operation::ALL, ..guarded.clone() };
        for (present, for_strait, for_shop) in [
            (vec![], &["shop.open", "shop."][..], "shop."),
            (vec![guarded.clone(), of_strait], &["shop.open", "shop."], "shop."),
            (vec![guarded], &["shop.open"], "shop.open"),
            (vec![write(TopicPattern::prefixed("sh"))], &[], "shop."),
        ] {
            let present = BTreeSet::from_iter(present);
            let mut wanted = BTreeSet::from([write(TopicPattern::prefixed("shop."))]);
            let first = FirstAcls::new(vec!["shop.open".to_owned()], &present, wanted.iter());
            let (own, withheld) = first.keep_for("User:strait", &present);
            withheld.withhold(&mut wanted);
            assert!(own.iter().map(|acl| &acl.topics.name).eq(for_strait), "{present:?}");
            assert!(wanted.iter().map(|acl| &acl.topics.name).eq([for_shop]), "{present:?}");
        }
    }

    #[test]
    fn a_withheld_prefix_is_still_granted_for_a_narrower_one_that_has_acls() {
        let narrower = write(TopicPattern::prefixed("shop.eu."));
        let present = [TopicAcl { operation: Operation::READ, ..narrower.clone() }].into();
        let mut wanted = BTreeSet::from([write(TopicPattern::prefixed("shop."))]);
        let (own, withheld) =
            FirstAcls::new(Vec::new(), &present, wanted.iter()).keep_for("User:strait", &present);
        withheld.withhold(&mut wanted);
        assert_eq!((own, wanted), (Vec::new(), [narrower].into()));
    }
}

//! Which ACLs keep applications from writing to topics, where others let them.

// ACLs of groups and transactional ids, which applications need besides those of their topics.
mod applications;
// ACLs that were changed while clients were away.
mod changes;
// The requests that delete many ACLs.
mod deletion;
// Topics that are open to everybody until a move gives them an ACL.
mod first_acls;
// Rights and logins that do not move.
mod left_behind;
// The few ACLs that close a side while the clients of a gateway wait.
mod wide;

use std::collections::{BTreeMap, BTreeSet};

use strait_replicator_core::acl_plan::{
    ANY_HOST, ByPattern, EVERYBODY, Operation, Permission, TopicAcl, TopicPattern,
};

pub use applications::{ApplicationAcl, Applications, ClusterAcls, MissingAcl, ResourceKind};
pub use changes::{AclChanges, Reconciliation, lacking};
pub use deletion::{Deletion, deletions};
pub use first_acls::FirstAcls;
pub use left_behind::{Login, Right, topic_acls_only_at};
pub use wide::{is_wide, keeping_closed, narrowed, widened};

/// How a side's topics are closed for writes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Closing {
    /// ACLs that deny WRITE, one for each topic and principal.
    pub deny: BTreeSet<TopicAcl>,
    /// Topics to which everybody may write: an ACL against everybody would stop our own writes too.
    pub open_to_everybody: BTreeSet<String>,
    /// Topics that no ACL mentions. Their producers are super users or rely on `allow.everyone.if.no.acl.found`, so there is no
    /// principal to deny.
    pub without_acls: BTreeSet<String>,
}

impl Closing {
    /// Finds the topics that no ACL can close, without working out the ACLs for the others.
    pub fn of_open_topics(acls: &BTreeSet<TopicAcl>, topics: &[String]) -> Self {
        let for_everybody = acls.iter().filter(|acl| lets_write(acl) && acl.principal == EVERYBODY);
        let (is_open, has_acl) =
            (matcher(for_everybody), matcher(acls.iter().filter(|acl| !acl.is_placeholder())));
        Self {
            deny: BTreeSet::new(),
            open_to_everybody: topics.iter().filter(|topic| is_open(topic)).cloned().collect(),
            without_acls: topics.iter().filter(|topic| !has_acl(topic)).cloned().collect(),
        }
    }

    /// Says which topics of a cluster still accept writes after the ACLs in `deny` were created; `None` if all are closed.
    pub fn still_open(&self, alias: &str) -> Option<String> {
        let (open, bare) = (&self.open_to_everybody, &self.without_acls);
        let everybody = open
            .first()
            .map(|topic| format!("everybody may write to {} topics at {alias}, such as {topic}", open.len()));
        let without_acls = bare.first().map(|topic| {
            format!(
                "{} topics at {alias}, such as {topic}, have no ACL that names their producers",
                bare.len()
            )
        });
        everybody.into_iter().chain(without_acls).reduce(|first, second| format!("{first}, and {second}"))
    }
}

/// Denies WRITE to all who have it by an ACL. `own` are the principals that Strait writes with.
pub fn close(acls: &BTreeSet<TopicAcl>, topics: &[String], own: &[String]) -> Closing {
    let mut closing = Closing::of_open_topics(acls, topics);
    let can_be_denied = |acl: &&TopicAcl| acl.principal != EVERYBODY && !own.contains(&acl.principal);
    let writers = ByPattern::of_acls(acls.iter().filter(|acl| lets_write(acl)).filter(can_be_denied));
    for topic in topics {
        closing
            .deny
            .extend(writers.matching(topic).map(|acl| denial(TopicPattern::literal(topic), &acl.principal)));
    }
    closing
}

fn denial(topics: TopicPattern, principal: &str) -> TopicAcl {
    TopicAcl {
        topics,
        principal: principal.to_owned(),
        host: ANY_HOST.to_owned(),
        operation: Operation::WRITE,
        permission: Permission::Deny,
    }
}

/// Restates the ACLs that apply to some topics as literal ACLs. Each pair has a topic's name in `acls` and its new name.
pub fn restated<'a>(
    acls: &BTreeSet<TopicAcl>,
    names: impl IntoIterator<Item = (&'a String, &'a String)>,
) -> BTreeSet<TopicAcl> {
    let (acls, mut literal) = (ByPattern::of_acls(acls), BTreeSet::new());
    for (topic, new_name) in names {
        literal.extend(
            acls.matching(topic)
                .map(|acl| TopicAcl { topics: TopicPattern::literal(new_name), ..acl.clone() }),
        );
    }
    literal
}

/// The same for another cluster. That cluster may not understand a DENY for a subnet, so a topic that has one gets no ACL at all.
pub fn for_other_cluster(acls: &BTreeSet<TopicAcl>, names: &BTreeMap<String, String>) -> BTreeSet<TopicAcl> {
    let has_subnet =
        matcher(acls.iter().filter(|acl| acl.permission == Permission::Deny && acl.host.contains('/')));
    restated(acls, names.iter().filter(|(topic, _)| !has_subnet(topic)))
}

/// Tests whether an ACL lets anybody write to a topic.
pub fn writer_matcher(acls: &BTreeSet<TopicAcl>) -> impl Fn(&str) -> bool {
    matcher(acls.iter().filter(|acl| lets_write(acl)))
}

/// The topics that an ACL for writers names in full, whether or not they exist.
pub fn writable_names(acls: &BTreeSet<TopicAcl>) -> BTreeSet<String> {
    let literal = acls.iter().filter(|acl| lets_write(acl) && acl.topics.prefix().is_none());
    literal.map(|acl| acl.topics.name.clone()).collect()
}

fn lets_write(acl: &TopicAcl) -> bool {
    acl.permission == Permission::Allow && acl.operation.grants(Operation::WRITE)
}

/// Tests whether any of these ACLs is about a topic, in a time that hardly depends on their number.
fn matcher<'a>(acls: impl Iterator<Item = &'a TopicAcl>) -> impl Fn(&str) -> bool {
    let acls = ByPattern::of_acls(acls);
    move |topic| acls.matching(topic).next().is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn acl(topics: TopicPattern, principal: &str, operation: Operation, permission: Permission) -> TopicAcl {
        TopicAcl { topics, principal: principal.to_owned(), host: ANY_HOST.to_owned(), operation, permission }
    }

    #[test]
    fn whoever_may_write_is_denied_it() {
        let (shop, strait) = ("User:shop", "User:strait");
        let orders = || TopicPattern::literal("orders");
        let denied = |topic: &str, principal| {
            acl(TopicPattern::literal(topic), principal, Operation::WRITE, Permission::Deny)
        };
        let cases = [
            (
                "by name",
                acl(orders(), shop, Operation::WRITE, Permission::Allow),
                vec![denied("orders", shop)],
            ),
            (
                "everything",
                acl(orders(), shop, Operation::ALL, Permission::Allow),
                vec![denied("orders", shop)],
            ),
            (
                "by prefix",
                acl(TopicPattern::prefixed("o"), shop, Operation::WRITE, Permission::Allow),
                vec![denied("orders", shop), denied("outbox", shop)],
            ),
            (
                "every topic",
                acl(TopicPattern::literal("*"), shop, Operation::WRITE, Permission::Allow),
                vec![denied("audit", shop), denied("orders", shop), denied("outbox", shop)],
            ),
            ("a reader", acl(orders(), shop, Operation::READ, Permission::Allow), vec![]),
            ("denied before", acl(orders(), shop, Operation::WRITE, Permission::Deny), vec![]),
            ("ourselves", acl(orders(), strait, Operation::WRITE, Permission::Allow), vec![]),
            (
                "another topic",
                acl(TopicPattern::literal("x"), shop, Operation::WRITE, Permission::Allow),
                vec![],
            ),
        ];
        let topics = ["audit", "orders", "outbox"].map(str::to_owned);
        for (case, acl, expected) in cases {
            let closing = close(&BTreeSet::from([acl]), &topics, &[strait.to_owned()]);
            assert_eq!(closing.deny.into_iter().collect::<Vec<_>>(), expected, "{case}");
            assert_eq!(closing.open_to_everybody, BTreeSet::new(), "{case}");
        }
        let everybody = acl(orders(), EVERYBODY, Operation::WRITE, Permission::Allow);
        let closing = close(&BTreeSet::from([everybody]), &topics, &[]);
        assert_eq!(closing.open_to_everybody, BTreeSet::from(["orders".to_owned()]));
        assert_eq!(closing.deny, BTreeSet::new());
    }

    #[test]
    fn only_a_literal_acl_for_writers_names_a_topic() {
        let acls = [
            (TopicPattern::literal("orders"), Operation::ALL),
            (TopicPattern::literal("prices"), Operation::READ),
            (TopicPattern::literal("*"), Operation::WRITE),
            (TopicPattern::prefixed("audit"), Operation::WRITE),
        ];
        let acls = acls.map(|(topics, operation)| acl(topics, "User:shop", operation, Permission::Allow));
        assert_eq!(writable_names(&acls.into()), BTreeSet::from(["orders".to_owned()]));
    }

    #[test]
    fn a_topic_without_any_acl_cannot_be_closed() {
        let topics = ["audit", "orders"].map(str::to_owned);
        let still_open = |pattern| {
            let acls = BTreeSet::from([acl(pattern, "User:shop", Operation::READ, Permission::Allow)]);
            close(&acls, &topics, &[]).still_open("east")
        };
        let expected = "1 topics at east, such as audit, have no ACL that names their producers";
        assert_eq!(still_open(TopicPattern::prefixed("or")).as_deref(), Some(expected));
        assert_eq!(still_open(TopicPattern::literal("*")), None);
    }
}

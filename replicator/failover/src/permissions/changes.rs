//! Carries the changes that people have made to the ACLs of the active cluster over to the cluster that clients move to.
//!
//! Each cluster can have ACLs of its own, such as those of its brokers and tools. So the two are not made equal: only what was granted or
//! revoked during the clients' stay is applied.

use std::collections::{BTreeMap, BTreeSet};

use strait_replicator_core::acl_plan::TopicAcl;

use super::restated;

/// Literal ACLs, with the names that the topics have at the cluster that clients move to.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AclChanges {
    pub added: BTreeSet<TopicAcl>,
    pub removed: BTreeSet<TopicAcl>,
}

/// What a cluster needs in order to follow [`AclChanges`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reconciliation {
    pub create: BTreeSet<TopicAcl>,
    pub delete: BTreeSet<TopicAcl>,
    /// These were removed, but a wider ACL still has their effect. Deleting that one would change other rights too.
    pub still_in_effect: BTreeSet<TopicAcl>,
}

impl AclChanges {
    /// The changes between the arrival of clients and now. `names` has each topic with its name at the other cluster.
    pub fn between(
        arrival: &BTreeSet<TopicAcl>,
        now: &BTreeSet<TopicAcl>,
        names: &BTreeMap<String, String>,
    ) -> Self {
        let only_in = |these: &BTreeSet<TopicAcl>, others: &BTreeSet<TopicAcl>| {
            let mut changed = restated(&(these - others), names.keys().zip(names.keys()));
            changed.retain(|acl| !is_covered(others, acl));
            restated(&changed, names)
        };
        let (mut added, removed) = (only_in(now, arrival), only_in(arrival, now));
        // What is left of a right that was narrowed, such as Read in the place of All.
        let affected = names.iter().filter(|(_, name)| removed.iter().any(|acl| acl.topics.name == **name));
        let is_rest = |acl: &TopicAcl| is_covered(&removed, acl);
        added.extend(restated(now, affected).into_iter().filter(is_rest));
        Self { added, removed }
    }

    /// The ACLs of `own`, Strait's principal there, stay as they are.
    pub fn reconcile(&self, present: &BTreeSet<TopicAcl>, own: Option<&str>) -> Reconciliation {
        let of_others = |acl: &&TopicAcl| Some(acl.principal.as_str()) != own;
        let removed = BTreeSet::from_iter(self.removed.iter().filter(of_others).cloned());
        let kept = present - &removed;
        Reconciliation {
            create: self
                .added
                .iter()
                .filter(of_others)
                .filter(|acl| !is_covered(&kept, acl))
                .cloned()
                .collect(),
            delete: &removed & present,
            still_in_effect: removed.into_iter().filter(|acl| is_covered(&kept, acl)).collect(),
        }
    }
}

/// The permissions of `left` that `opened` lacks. Each pair of `names` has a topic's name in `left` and its name in `opened`.
pub fn lacking<'a>(
    left: &BTreeSet<TopicAcl>,
    opened: &BTreeSet<TopicAcl>,
    names: impl IntoIterator<Item = (&'a String, &'a String)>,
) -> BTreeSet<TopicAcl> {
    let mut lacking = restated(left, names);
    lacking.retain(|acl| !is_covered(opened, acl));
    lacking
}

/// Whether one of the ACLs has the effect of a literal one.
fn is_covered(acls: &BTreeSet<TopicAcl>, literal: &TopicAcl) -> bool {
    acls.contains(literal)
        || acls.iter().any(|acl| {
            (&acl.principal, &acl.host, acl.permission)
                == (&literal.principal, &literal.host, literal.permission)
                && acl.operation.grants(literal.operation)
                && acl.topics.matches(&literal.topics.name)
        })
}

#[cfg(test)]
mod tests {
    use strait_replicator_core::acl_plan::{Operation, Permission, TopicPattern};

    use super::*;

    /// Each is `USER OPERATION TOPIC`, and a topic that ends with `*` is a prefix.
    fn acls(text: &str) -> BTreeSet<TopicAcl> {
        let acl = |text: &str| {
            let [user, operation, topic] = text.split(' ').collect::<Vec<_>>()[..] else { return None };
            Some(TopicAcl {
                topics: topic.strip_suffix('*').map_or(TopicPattern::literal(topic), TopicPattern::prefixed),
                principal: user.to_owned(),
                host: "*".to_owned(),
                operation: match operation {
                    "all" => Operation::ALL,
                    "read" => Operation::READ,
                    _ => Operation::WRITE,
                },
                permission: Permission::Allow,
            })
        };
        text.split(", ").filter_map(acl).collect()
    }

    #[test]
    fn a_permission_is_lacking_unless_an_acl_has_its_effect() {
        let names = BTreeMap::from([("east.orders".to_owned(), "orders".to_owned())]);
        for (left, opened, expected) in [
            ("a write east.orders", "a write orders", ""),
            ("a write east.orders", "a all o*", ""),
            ("a write east.*", "a read orders, b write orders", "a write orders"),
            ("a write other", "", ""),
        ] {
            assert_eq!(lacking(&acls(left), &acls(opened), &names), acls(expected), "{left} to {opened}");
        }
    }

    #[test]
    fn only_what_has_changed_during_the_stay_is_carried_over() {
        let names = BTreeMap::from([("east.orders".to_owned(), "orders".to_owned())]);
        for ([arrival, now, present], expected) in [
            (["a write east.orders", "a write east.orders", "tool read orders"], ["", "", ""]),
            (
                ["a write east.orders", "b write east.*", "a write orders"],
                ["b write orders", "a write orders", ""],
            ),
            (["a write east.orders", "a write east.*", "a write orders"], ["", "", ""]),
            (
                ["a all east.orders, a read east.orders", "a read east.orders", "a all orders"],
                ["a read orders", "a all orders", ""],
            ),
            (["a write east.o*", "", "a write o*"], ["", "", "a write orders"]),
            (["strait write east.orders", "b write other", "strait write orders"], ["", "", ""]),
        ] {
            let found = AclChanges::between(&acls(arrival), &acls(now), &names)
                .reconcile(&acls(present), Some("strait"));
            assert_eq!(
                [found.create, found.delete, found.still_in_effect],
                expected.map(acls),
                "{arrival} to {now}"
            );
        }
    }
}

//! What the users of a flow's topics have at the source besides the ACLs that a flow copies or a move grants.

use std::collections::BTreeSet;
use std::fmt;

use strait_replicator_core::acl_plan::{
    ByPattern, EVERYBODY, Operation, PatternType, Permission, TopicAcl, TopicPattern,
};

use super::applications::{ApplicationAcl, Applications, ClusterAcls, ResourceKind};

/// The name of a SCRAM user, and Kafka's code of a mechanism for which it has a password.
pub type Login = (String, i8);

/// What a principal may do with groups, with transactional ids or with the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Right {
    /// `None` for the cluster.
    pub resource: Option<(ResourceKind, TopicPattern)>,
    pub principal: String,
    pub operation: Operation,
}

impl Right {
    pub(super) fn of(acl: &ApplicationAcl, operation: Operation) -> Self {
        Self { resource: Some((acl.kind, acl.pattern.clone())), principal: acl.principal.clone(), operation }
    }

    /// What tells it from every other right.
    pub(crate) fn name_parts(&self) -> [String; 3] {
        let resource = self.resource.as_ref().map_or_else(
            || "cluster".to_owned(),
            |(kind, TopicPattern { kind: pattern, name })| {
                let kind = if *kind == ResourceKind::Group { "group" } else { "transactional-id" };
                format!("{kind}{}:{name}", if *pattern == PatternType::Prefixed { "-prefix" } else { "" })
            },
        );
        [resource, self.principal.clone(), self.operation.to_string()]
    }
}

/// Such as ``READ on group `billing` for User:app``.
impl fmt::Display for Right {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { resource, principal, operation } = self;
        let Some((kind, pattern)) = resource else {
            return write!(formatter, "{operation} on the cluster for {principal}");
        };
        let resource = match (kind, pattern.kind) {
            (ResourceKind::Group, PatternType::Literal) => "group",
            (ResourceKind::Group, PatternType::Prefixed) => "groups that begin with",
            (ResourceKind::TransactionalId, PatternType::Literal) => "transactional id",
            (ResourceKind::TransactionalId, PatternType::Prefixed) => "transactional ids that begin with",
        };
        write!(formatter, "{operation} on {resource} `{}` for {principal}", pattern.name)
    }
}

/// The rights that `giving` gives to these principals, and `other` does not.
fn rights_only_at(giving: &ClusterAcls, other: &ClusterAcls, principals: &BTreeSet<&str>) -> Vec<Right> {
    let covers = |(holder, operation): (&str, Operation), (principal, wanted): (&str, Operation)| {
        [principal, EVERYBODY].contains(&holder) && operation.grants(wanted)
    };
    let on_cluster = giving.of_cluster.iter().filter(|(principal, wanted)| {
        principals.contains(principal.as_str())
            && !other
                .of_cluster
                .iter()
                .any(|(holder, operation)| covers((holder, *operation), (principal, *wanted)))
    });
    let at_other = ByPattern::new(&other.of_applications, |acl| &acl.pattern);
    let others = giving.of_applications.iter().filter(|acl| {
        let is_held = |held: &ApplicationAcl| {
            (held.kind, held.permission) == (acl.kind, Permission::Allow)
                && covers((&held.principal, held.operation), (&acl.principal, acl.operation))
        };
        acl.permission == Permission::Allow
            && principals.contains(acl.principal.as_str())
            && !at_other.covering(&acl.pattern).any(is_held)
    });
    on_cluster
        .map(|(principal, operation)| Right {
            resource: None,
            principal: principal.clone(),
            operation: *operation,
        })
        .chain(others.map(|acl| Right::of(acl, acl.operation)))
        .collect()
}

/// The ACLs that apply to copies at the `standby`, although none of their kind applies to an original at the `active` side. `names` has
/// each original with its copy. The ACLs with which Strait closes a standby do not count.
pub fn topic_acls_only_at<'a>(
    standby: &ClusterAcls,
    active: &ClusterAcls,
    names: impl Iterator<Item = (&'a str, String)>,
) -> Vec<TopicAcl> {
    let [of_copies, of_originals] =
        [standby, active].map(|side| ByPattern::new(&side.of_topics, |acl| &acl.topics));
    let is_closing = |acl: &TopicAcl| {
        acl.is_placeholder() || (acl.permission, acl.operation) == (Permission::Deny, Operation::WRITE)
    };
    let mut found = BTreeSet::new();
    for (topic, remote) in names {
        // The sync narrows an ACL that the standby would read differently, so hosts and the operations of a DENY do not count.
        let has_counterpart = |acl: &TopicAcl| {
            of_originals.matching(topic).any(|other| {
                other.permission == acl.permission
                    && [&acl.principal, EVERYBODY].contains(&other.principal.as_str())
                    && (acl.permission == Permission::Deny || other.operation.grants(acl.operation))
            })
        };
        found.extend(of_copies.matching(&remote).filter(|acl| !is_closing(acl) && !has_counterpart(acl)));
    }
    found.into_iter().cloned().collect()
}

impl Applications<'_> {
    /// Their rights on the cluster, and those on groups and transactional ids that no move grants, that the target lacks.
    pub fn rights_left_behind(&self, source: &ClusterAcls, target: &ClusterAcls) -> Vec<Right> {
        let mut rights = rights_only_at(source, target, &self.principals(source));
        rights.retain(|right| {
            right.resource.as_ref().is_none_or(|(kind, _)| !right.operation.grants(kind.operation()))
        });
        rights
    }

    /// Their rights that only the target gives them, such as those that were revoked at the source.
    pub fn rights_only_at_target(&self, source: &ClusterAcls, target: &ClusterAcls) -> Vec<Right> {
        rights_only_at(target, source, &self.principals(source))
    }

    /// Those of a cluster's logins that they use.
    pub fn logins(&self, source: &ClusterAcls, mut all: BTreeSet<Login>) -> BTreeSet<Login> {
        let principals = self.principals(source);
        all.retain(|(name, _)| principals.contains(format!("User:{name}").as_str()));
        all
    }

    /// Those that read or write the topics.
    pub fn principals<'s>(&self, source: &'s ClusterAcls) -> BTreeSet<&'s str> {
        let mut principals = &self.users(source, Operation::READ) | &self.users(source, Operation::WRITE);
        principals.retain(|principal| self.own_principal != Some(principal));
        principals
    }
}

#[cfg(test)]
mod tests {
    use strait_replicator_core::acl_plan::ANY_HOST;
    use strait_replicator_core::selection::TopicFilter;

    use super::*;

    const CREATE: Operation = Operation(5);
    const DESCRIBE: Operation = Operation(8);

    /// The user `app` and Strait read the flow's topic. Each of `holders` has these rights on the cluster and on all groups.
    fn acls(holders: &[&str], on_cluster: Operation, on_groups: Operation) -> ClusterAcls {
        let (host, permission) = (|| ANY_HOST.to_owned(), Permission::Allow);
        let reader = |principal: &str| TopicAcl {
            topics: TopicPattern::literal("orders"),
            principal: principal.to_owned(),
            host: host(),
            operation: Operation::READ,
            permission,
        };
        let of_groups = |principal: &&str| ApplicationAcl {
            kind: ResourceKind::Group,
            pattern: TopicPattern::literal("*"),
            principal: (*principal).to_owned(),
            host: host(),
            operation: on_groups,
            permission,
        };
        ClusterAcls {
            of_topics: ["User:app", "User:strait"].map(reader).into(),
            of_applications: holders.iter().map(of_groups).collect(),
            of_cluster: holders.iter().map(|principal| ((*principal).to_owned(), on_cluster)).collect(),
        }
    }

    fn ask<T>(question: impl FnOnce(Applications<'_>) -> T) -> T {
        let groups = TopicFilter::new(&[".*".to_owned()], &[]).expect("patterns");
        question(Applications {
            topics: &BTreeSet::from(["orders"]),
            groups: &groups,
            own_principal: Some("User:strait"),
        })
    }

    #[test]
    fn only_the_rights_of_applications_that_the_target_lacks_are_named() {
        let source = acls(&["User:app", "User:broker", "User:strait"], CREATE, DESCRIBE);
        let both = ["CREATE on the cluster for User:app", "DESCRIBE on group `*` for User:app"];
        for (case, target, expected) in [
            ("nothing", ClusterAcls::default(), &both[..]),
            ("the same", acls(&["User:app"], CREATE, DESCRIBE), &[]),
            ("more, for everybody", acls(&[EVERYBODY], Operation::ALL, Operation::READ), &[]),
            ("another right", acls(&["User:app"], DESCRIBE, DESCRIBE), &both[..1]),
            ("another user", acls(&["User:broker"], CREATE, DESCRIBE), &both[..]),
        ] {
            let rights = ask(|applications| applications.rights_left_behind(&source, &target));
            assert_eq!(Vec::from_iter(rights.iter().map(Right::to_string)), expected, "{case}");
            let revoked = ClusterAcls { of_topics: source.of_topics.clone(), ..target };
            let only_there = ask(|applications| applications.rights_only_at_target(&revoked, &source));
            assert_eq!(only_there, rights, "{case}");
        }
    }

    #[test]
    fn only_the_logins_of_applications_count() {
        let all = BTreeSet::from(["app", "broker", "strait"].map(|name| (name.to_owned(), 2)));
        let logins = ask(|applications| applications.logins(&acls(&[], CREATE, DESCRIBE), all));
        assert_eq!(logins, BTreeSet::from([("app".to_owned(), 2)]));
    }

    #[test]
    fn an_acl_of_a_copy_needs_a_counterpart_at_its_original() {
        use Permission::{Allow, Deny};
        let acl = |topic: &str, principal: &str, operation, permission| TopicAcl {
            topics: TopicPattern::literal(topic),
            principal: format!("User:{principal}"),
            host: ANY_HOST.to_owned(),
            operation,
            permission,
        };
        let side = |acl| ClusterAcls { of_topics: [acl].into(), ..ClusterAcls::default() };
        let active = side(acl("orders", "shop", Operation::ALL, Allow));
        for (at_standby, is_listed) in [
            (acl("east.orders", "shop", Operation::READ, Allow), false),
            (acl("east.orders", "shop", Operation::WRITE, Deny), false),
            (acl("east.orders", "shop", Operation::READ, Deny), true),
            (acl("*", "former", Operation::READ, Allow), true),
            (acl("local", "former", Operation::READ, Allow), false),
        ] {
            let names = [("orders", "east.orders".to_owned())].into_iter();
            let found = topic_acls_only_at(&side(at_standby.clone()), &active, names);
            assert_eq!(found, Vec::from_iter(is_listed.then_some(at_standby)));
        }
    }
}

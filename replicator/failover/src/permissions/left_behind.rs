//! What the users of a flow's topics have at the source besides the ACLs that a flow copies or a move grants.

use std::collections::BTreeSet;

use strait_replicator_core::acl_plan::{ByPattern, EVERYBODY, Operation, PatternType, Permission};

use super::applications::{ApplicationAcl, Applications, ClusterAcls, ResourceKind};

/// The name of a SCRAM user, and Kafka's code of a mechanism for which it has a password.
pub type Login = (String, i8);

impl Applications<'_> {
    /// Their rights on the cluster, and their other rights on groups and transactional ids, that the target lacks. Each is described for
    /// a person.
    pub fn rights_left_behind(&self, source: &ClusterAcls, target: &ClusterAcls) -> Vec<String> {
        let principals = self.principals(source);
        let covers = |(holder, operation): (&str, Operation), (principal, wanted): (&str, Operation)| {
            [principal, EVERYBODY].contains(&holder) && operation.grants(wanted)
        };
        let on_cluster = source.of_cluster.iter().filter(|(principal, wanted)| {
            principals.contains(principal.as_str())
                && !target
                    .of_cluster
                    .iter()
                    .any(|(holder, operation)| covers((holder, *operation), (principal, *wanted)))
        });
        let at_target = ByPattern::new(&target.of_applications, |acl| &acl.pattern);
        let others = source.of_applications.iter().filter(|acl| {
            let is_held = |held: &ApplicationAcl| {
                (held.kind, held.permission) == (acl.kind, Permission::Allow)
                    && covers((&held.principal, held.operation), (&acl.principal, acl.operation))
            };
            acl.permission == Permission::Allow
                && !acl.operation.grants(acl.kind.operation())
                && principals.contains(acl.principal.as_str())
                && !at_target.covering(&acl.pattern).any(is_held)
        });
        let others = others.map(|ApplicationAcl { kind, pattern, principal, operation, .. }| {
            let resource = if *kind == ResourceKind::Group { "group" } else { "transactional id" };
            let prefix = if pattern.kind == PatternType::Prefixed { " prefix" } else { "" };
            format!("{operation} on {resource}{prefix} `{}` for {principal}", pattern.name)
        });
        on_cluster
            .map(|(principal, operation)| format!("{operation} on the cluster for {principal}"))
            .chain(others)
            .collect()
    }

    /// Those of the source's logins that they use.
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
    use strait_replicator_core::acl_plan::{ANY_HOST, TopicAcl, TopicPattern};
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
            assert_eq!(
                ask(|applications| applications.rights_left_behind(&source, &target)),
                expected,
                "{case}"
            );
        }
    }

    #[test]
    fn only_the_logins_of_applications_count() {
        let all = BTreeSet::from(["app", "broker", "strait"].map(|name| (name.to_owned(), 2)));
        let logins = ask(|applications| applications.logins(&acls(&[], CREATE, DESCRIBE), all));
        assert_eq!(logins, BTreeSet::from([("app".to_owned(), 2)]));
    }
}

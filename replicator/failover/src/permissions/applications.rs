//! ACLs of groups and transactional ids. A flow does not copy them; an operation grants them when it opens a side.

use std::collections::{BTreeMap, BTreeSet};

use strait_replicator_core::acl_plan::{
    ANY_HOST, ByPattern, EVERYBODY, Operation, PatternType, Permission, TopicAcl, TopicPattern,
};
use strait_replicator_core::selection::TopicFilter;

use super::Right;

/// The prefix of the transactional ids that flows use. They differ between the clusters and do not move.
const OWN_TRANSACTIONAL_IDS: &str = "strait-";

/// The resource types besides topics that applications need.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ResourceKind {
    Group,
    TransactionalId,
}

impl ResourceKind {
    /// The operation that an application needs, both on this resource and on its topics.
    pub(super) fn operation(self) -> Operation {
        match self {
            Self::Group => Operation::READ,
            Self::TransactionalId => Operation::WRITE,
        }
    }
}

/// An ACL of groups or of transactional ids.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ApplicationAcl {
    pub kind: ResourceKind,
    /// Names are matched in the same way for every resource type.
    pub pattern: TopicPattern,
    pub principal: String,
    pub host: String,
    pub operation: Operation,
    pub permission: Permission,
}

/// The ACLs of one cluster.
#[derive(Clone, Debug, Default)]
pub struct ClusterAcls {
    pub of_topics: BTreeSet<TopicAcl>,
    pub of_applications: BTreeSet<ApplicationAcl>,
    /// The principals with the operations that they are allowed on the cluster itself.
    pub of_cluster: BTreeSet<(String, Operation)>,
}

impl ClusterAcls {
    /// Tests whether a new ACL may be the first of a group, or of one of Strait's transactional ids. At a cluster that is open by
    /// default, it then ends Strait's access.
    pub fn lock_out_matcher(&self) -> impl Fn(&ApplicationAcl) -> bool {
        let present = ByPattern::new(&self.of_applications, |acl| &acl.pattern);
        move |new| {
            let used = new.used_by_strait();
            used.overlaps(&new.pattern) && !present.covering(&used).any(|acl| acl.kind == new.kind)
        }
    }

    fn denials(&self) -> Vec<&ApplicationAcl> {
        self.of_applications.iter().filter(|acl| acl.permission == Permission::Deny).collect()
    }
}

impl ApplicationAcl {
    fn used_by_strait(&self) -> TopicPattern {
        match self.kind {
            ResourceKind::Group => self.pattern.clone(),
            ResourceKind::TransactionalId => TopicPattern::prefixed(OWN_TRANSACTIONAL_IDS),
        }
    }

    /// The ACL that keeps Strait's access beside this one.
    pub fn own_acl(&self, principal: &str) -> Self {
        Self {
            kind: self.kind,
            pattern: self.used_by_strait(),
            principal: principal.to_owned(),
            host: ANY_HOST.to_owned(),
            operation: self.kind.operation(),
            permission: Permission::Allow,
        }
    }
}

/// A permission that an application has at the source and lacks at the target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MissingAcl {
    /// The ALLOW of the source.
    pub acl: ApplicationAcl,
    /// The target has a DENY for it that the source does not have.
    pub is_denied: bool,
}

impl MissingAcl {
    pub fn right(&self) -> Right {
        Right::of(&self.acl, self.acl.kind.operation())
    }

    /// The options of `kafka-acls.sh` that grant it, quoted for a shell.
    pub fn options(&self) -> String {
        let ApplicationAcl { kind, pattern, principal, host, .. } = &self.acl;
        let quoted = |text: &str| format!("'{}'", text.replace('\'', r"'\''"));
        let resource = match kind {
            ResourceKind::Group => "--operation Read --group",
            ResourceKind::TransactionalId => "--operation Write --transactional-id",
        };
        let host = if host == ANY_HOST { String::new() } else { format!(" --allow-host {}", quoted(host)) };
        let prefixed =
            if pattern.kind == PatternType::Prefixed { " --resource-pattern-type prefixed" } else { "" };
        format!(
            "--add --allow-principal {}{host} {resource} {}{prefixed}",
            quoted(principal),
            quoted(&pattern.name)
        )
    }
}

/// The applications of one flow: the principals that may read or write its topics at the source.
#[derive(Clone, Copy, Debug)]
pub struct Applications<'a> {
    pub topics: &'a BTreeSet<&'a str>,
    /// The groups that the flow syncs.
    pub groups: &'a TopicFilter,
    /// Strait's own principal at the source, if it is known.
    pub own_principal: Option<&'a str>,
}

impl Applications<'_> {
    /// The permissions for groups and transactional ids that these applications would lose by moving to the target.
    pub fn missing_acls(&self, source: &ClusterAcls, target: &ClusterAcls) -> Vec<MissingAcl> {
        let mut denials: BTreeMap<&str, Vec<&ApplicationAcl>> = BTreeMap::new();
        for acl in target.denials().into_iter().filter(|acl| !source.of_applications.contains(*acl)) {
            denials.entry(&acl.principal).or_default().push(acl);
        }
        let by_pattern = ByPattern::new(&target.of_applications, |acl| &acl.pattern);
        let missing = self.needed(source).filter_map(|needed| {
            let principals = [needed.principal.as_str(), EVERYBODY];
            let applies = |acl: &ApplicationAcl| {
                acl.kind == needed.kind
                    && principals.contains(&acl.principal.as_str())
                    && acl.operation.grants(needed.kind.operation())
                    && (acl.host == ANY_HOST || acl.host == needed.host)
            };
            let mut of_principals =
                principals.into_iter().filter_map(|principal| denials.get(principal)).flatten();
            let is_denied = of_principals.any(|acl| applies(acl) && acl.pattern.overlaps(&needed.pattern));
            let is_allowed = by_pattern
                .covering(&needed.pattern)
                .any(|acl| acl.permission == Permission::Allow && applies(acl));
            (is_denied || !is_allowed).then(|| MissingAcl { acl: needed.clone(), is_denied })
        });
        missing.collect()
    }

    /// The ACLs that an operation creates at the side that it opens: the needed ALLOWs, and the DENYs that restrict them. The
    /// other cluster may not understand a DENY for a subnet, so an ALLOW that has one is left out.
    pub fn acls_to_grant(&self, source: &ClusterAcls) -> BTreeSet<ApplicationAcl> {
        let (denials, mut granted) = (source.denials(), BTreeSet::new());
        for allow in self.needed(source) {
            let denies = denials.iter().copied().filter(|acl| {
                let principals = [acl.principal.as_str(), allow.principal.as_str()];
                acl.kind == allow.kind
                    && (allow.operation == Operation::ALL || acl.operation.grants(allow.operation))
                    && acl.pattern.overlaps(&allow.pattern)
                    && (acl.principal == allow.principal || principals.contains(&EVERYBODY))
            });
            if denies.clone().all(|deny| !deny.host.contains('/')) {
                granted.extend(denies.cloned().chain([allow.clone()]));
            }
        }
        granted
    }

    /// The ALLOWs of the source that consumers and transactional producers of the flow's topics depend on.
    fn needed<'s>(&self, source: &'s ClusterAcls) -> impl Iterator<Item = &'s ApplicationAcl> {
        let (readers, writers) = (self.users(source, Operation::READ), self.users(source, Operation::WRITE));
        source.of_applications.iter().filter(move |acl| {
            let (users, moves) = match acl.kind {
                ResourceKind::Group => {
                    (&readers, acl.pattern.prefix().is_some() || self.groups.includes(&acl.pattern.name))
                }
                ResourceKind::TransactionalId => {
                    (&writers, !acl.pattern.name.starts_with(OWN_TRANSACTIONAL_IDS))
                }
            };
            let uses_topics = users.contains(acl.principal.as_str())
                || users.contains(EVERYBODY)
                || acl.principal == EVERYBODY && !users.is_empty();
            acl.permission == Permission::Allow
                && acl.operation.grants(acl.kind.operation())
                && self.own_principal != Some(acl.principal.as_str())
                && uses_topics
                && moves
        })
    }

    /// The principals that may do something with at least one of the flow's topics.
    pub(super) fn users<'s>(&self, source: &'s ClusterAcls, operation: Operation) -> BTreeSet<&'s str> {
        let has_topic = |pattern: &TopicPattern| match pattern.prefix() {
            Some(prefix) => {
                self.topics.range::<&str, _>(prefix..).next().is_some_and(|topic| topic.starts_with(prefix))
            }
            None => self.topics.contains(pattern.name.as_str()),
        };
        let allows = source
            .of_topics
            .iter()
            .filter(|acl| acl.permission == Permission::Allow && acl.operation.grants(operation));
        allows.filter(|acl| has_topic(&acl.topics)).map(|acl| acl.principal.as_str()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn group(pattern: TopicPattern, principal: &str) -> ApplicationAcl {
        ApplicationAcl {
            kind: ResourceKind::Group,
            pattern,
            principal: principal.to_owned(),
            host: ANY_HOST.to_owned(),
            operation: Operation::READ,
            permission: Permission::Allow,
        }
    }

    fn billing() -> ApplicationAcl {
        group(TopicPattern::literal("billing"), "User:app")
    }

    /// `User:app` and Strait may do everything with the flow's topic at the source.
    fn missing(source: &[ApplicationAcl], target: &[ApplicationAcl]) -> Vec<MissingAcl> {
        let of_topic = |principal: &str| TopicAcl {
            topics: TopicPattern::prefixed("ord"),
            principal: principal.to_owned(),
            host: ANY_HOST.to_owned(),
            operation: Operation::ALL,
            permission: Permission::Allow,
        };
        let acls = |acls: &[ApplicationAcl]| ClusterAcls {
            of_topics: ["User:app", "User:strait"].map(of_topic).into(),
            of_applications: acls.iter().cloned().collect(),
            ..ClusterAcls::default()
        };
        let groups = TopicFilter::new(&[".*".to_owned()], &["local".to_owned()]).expect("patterns");
        let topics = BTreeSet::from(["audit", "orders"]);
        Applications { topics: &topics, groups: &groups, own_principal: Some("User:strait") }
            .missing_acls(&acls(source), &acls(target))
    }

    #[test]
    fn only_the_permissions_of_the_flows_applications_are_needed() {
        let transactional =
            ApplicationAcl { kind: ResourceKind::TransactionalId, operation: Operation::ALL, ..billing() };
        for (acl, is_needed) in [
            (billing(), true),
            (transactional, true),
            (group(TopicPattern::literal("*"), EVERYBODY), true),
            (group(TopicPattern::literal("billing"), "User:other"), false),
            (group(TopicPattern::literal("billing"), "User:strait"), false),
            (group(TopicPattern::literal("local"), "User:app"), false),
            (ApplicationAcl { operation: Operation(8), ..billing() }, false),
            (ApplicationAcl { permission: Permission::Deny, ..billing() }, false),
        ] {
            assert_eq!(missing(std::slice::from_ref(&acl), &[]).len(), usize::from(is_needed), "{acl:?}");
        }
    }

    #[test]
    fn a_wider_acl_at_the_target_is_enough() {
        let deny = ApplicationAcl { permission: Permission::Deny, ..billing() };
        // Whether the missing permission is denied.
        for (target, expected) in [
            (vec![billing()], None),
            (vec![group(TopicPattern::prefixed("bill"), EVERYBODY)], None),
            (vec![ApplicationAcl { operation: Operation::ALL, ..billing() }], None),
            (vec![], Some(false)),
            (vec![ApplicationAcl { kind: ResourceKind::TransactionalId, ..billing() }], Some(false)),
            (vec![group(TopicPattern::literal("billing"), "User:other")], Some(false)),
            (vec![ApplicationAcl { host: "192.0.2.1".to_owned(), ..billing() }], Some(false)),
            (vec![billing(), deny], Some(true)),
        ] {
            let found = missing(&[billing()], &target).first().map(|one| one.is_denied);
            assert_eq!(found, expected, "{target:?}");
        }
    }

    #[test]
    fn an_allow_is_granted_only_together_with_the_denies_that_restrict_it() {
        let allow = group(TopicPattern::prefixed("bill"), "User:app");
        let deny =
            |host: &str| ApplicationAcl { permission: Permission::Deny, host: host.to_owned(), ..billing() };
        let granted = |acls: &[ApplicationAcl]| {
            let of_topic = TopicAcl {
                topics: TopicPattern::literal("orders"),
                principal: "User:app".to_owned(),
                host: ANY_HOST.to_owned(),
                operation: Operation::READ,
                permission: Permission::Allow,
            };
            let source = ClusterAcls {
                of_topics: [of_topic].into(),
                of_applications: acls.iter().cloned().collect(),
                ..ClusterAcls::default()
            };
            let groups = TopicFilter::new(&[".*".to_owned()], &[]).expect("patterns");
            Applications { topics: &["orders"].into(), groups: &groups, own_principal: None }
                .acls_to_grant(&source)
        };
        let everything = ApplicationAcl { operation: Operation::ALL, ..allow.clone() };
        let of_deletion = ApplicationAcl { operation: Operation(6), ..deny(ANY_HOST) };
        let restricted = [everything, deny(ANY_HOST), of_deletion.clone()];
        assert_eq!(granted(&restricted), restricted.into());
        assert_eq!(granted(&[allow.clone(), of_deletion]), [allow.clone()].into());
        assert_eq!(granted(&[allow, deny("10.0.0.0/8")]), BTreeSet::new());
    }

    #[test]
    fn options_are_quoted_for_a_shell() {
        let found = missing(&[group(TopicPattern::prefixed("it's"), "User:app")], &[]);
        let options = r"--add --allow-principal 'User:app' --operation Read --group 'it'\''s' --resource-pattern-type prefixed";
        assert_eq!(found[0].options(), options);
    }

    #[test]
    fn strait_keeps_the_groups_and_transactional_ids_that_get_their_first_acl() {
        let of_app = |kind: ResourceKind, name: &str| ApplicationAcl {
            kind,
            pattern: TopicPattern::literal(name),
            principal: "User:app".to_owned(),
            host: ANY_HOST.to_owned(),
            operation: kind.operation(),
            permission: Permission::Allow,
        };
        let present = ClusterAcls {
            of_applications: [of_app(ResourceKind::Group, "guarded")].into(),
            ..ClusterAcls::default()
        };
        for (kind, name, expected) in [
            (ResourceKind::Group, "billing", Some(TopicPattern::literal("billing"))),
            (ResourceKind::Group, "guarded", None),
            (ResourceKind::TransactionalId, "billing", None),
            (ResourceKind::TransactionalId, "*", Some(TopicPattern::prefixed("strait-"))),
        ] {
            let new = of_app(kind, name);
            assert_eq!(
                present.lock_out_matcher()(&new).then(|| new.own_acl("User:strait").pattern),
                expected,
                "{new:?}"
            );
        }
    }
}

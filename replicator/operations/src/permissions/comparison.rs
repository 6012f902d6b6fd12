//! Compares the permissions that are needed with a cluster's answers. Pure.

use std::collections::{BTreeMap, BTreeSet};

use super::needs::{Need, Operation, ResourceType};

/// What a cluster says about the principal's access to one resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Access {
    /// One bit for each allowed operation, by its code.
    Operations { bits: i32, exists: bool },
    /// The principal may not describe the resource, so the cluster reveals nothing else.
    Hidden,
    /// Why it could not be tested.
    Unknown(String),
}

pub(crate) type Answers = BTreeMap<(ResourceType, String), Access>;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Verdict<'a> {
    Allowed,
    Denied,
    /// It can be tested only once the principal may describe the resource.
    Hidden,
    Unknown(&'a str),
}

impl Operation {
    pub(crate) fn bit(self) -> i32 {
        1 << self as i32
    }
}

fn verdict<'a>(need: &Need, answers: &'a Answers) -> Verdict<'a> {
    let may_create_any = matches!(
        answers.get(&(ResourceType::Cluster, String::new())),
        Some(Access::Operations { bits, .. }) if bits & Operation::Create.bit() != 0
    );
    match (answers.get(&(need.resource_type, need.name.text.clone())), need.operation) {
        (None, _) => Verdict::Unknown("the cluster's response does not include this resource"),
        (Some(Access::Unknown(reason)), _) => Verdict::Unknown(reason),
        (Some(Access::Operations { exists: true, .. }), Operation::Create) => Verdict::Allowed,
        (_, Operation::Create) if may_create_any => Verdict::Allowed,
        (Some(Access::Operations { bits, .. }), operation) if bits & operation.bit() != 0 => Verdict::Allowed,
        // Unlike the other operations, these do not imply Describe.
        (Some(Access::Hidden), Operation::Create | Operation::DescribeConfigs | Operation::AlterConfigs) => {
            Verdict::Hidden
        }
        (Some(Access::Operations { .. } | Access::Hidden), _) => Verdict::Denied,
    }
}

/// What is missing on one resource or prefix.
#[derive(Clone, Default)]
pub(crate) struct Missing {
    pub(crate) denied: BTreeSet<Operation>,
    /// These can be tested only once the principal may describe the resource.
    pub(crate) hidden: BTreeSet<Operation>,
    pub(crate) purposes: BTreeSet<&'static str>,
    pub(crate) is_required: bool,
}

type Permission<'a> = (ResourceType, &'a String, Operation);

/// The needs at one cluster, by what the cluster has answered.
pub(crate) struct Comparison<'a> {
    /// By the type of the resource, whether its name is a prefix, and that name.
    pub(crate) missing: BTreeMap<(ResourceType, bool, &'a str), Missing>,
    pub(crate) granted: BTreeSet<Permission<'a>>,
    /// By the reason.
    pub(crate) untested: BTreeMap<&'a str, BTreeSet<Permission<'a>>>,
}

impl<'a> Comparison<'a> {
    pub(crate) fn of(needs: &[&'a Need], answers: &'a Answers) -> Self {
        let mut missing: BTreeMap<(ResourceType, bool, &str), Missing> = BTreeMap::new();
        let (mut granted, mut untested) = (BTreeSet::new(), BTreeMap::<&str, BTreeSet<_>>::new());
        for need in needs {
            let permission = (need.resource_type, &need.name.text, need.operation);
            let verdict = verdict(need, answers);
            match verdict {
                Verdict::Allowed => _ = granted.insert(permission),
                Verdict::Unknown(reason) => _ = untested.entry(reason).or_default().insert(permission),
                Verdict::Denied | Verdict::Hidden => {
                    let (is_prefixed, name) = match need.name.prefix.as_deref() {
                        None => (false, need.name.text.as_str()),
                        Some("") => (false, "*"),
                        Some(prefix) => (true, prefix),
                    };
                    let entry = missing.entry((need.resource_type, is_prefixed, name)).or_default();
                    let is_denied = verdict == Verdict::Denied;
                    let operations = if is_denied { &mut entry.denied } else { &mut entry.hidden };
                    operations.insert(need.operation);
                    entry.purposes.insert(need.purpose);
                    entry.is_required |= need.is_required && is_denied;
                }
            }
        }
        Self { missing, granted, untested }
    }

    /// One phrase for each resource on which something is denied. It fails if nothing is denied, but something is not known.
    pub(super) fn lacking(&self) -> Result<Vec<String>, String> {
        let (mut lacking, mut unknown) = (Vec::new(), self.untested.keys().next().map(ToString::to_string));
        for ((resource_type, is_prefixed, name), Missing { denied, hidden, .. }) in &self.missing {
            let resource = called(*resource_type, *is_prefixed, 1, name);
            if denied.is_empty() {
                unknown = Some(format!("{} on {resource} can't be tested without Describe", listed(hidden)));
            } else {
                lacking.push(format!("{} on {resource}", listed(denied)));
            }
        }
        unknown.filter(|_| lacking.is_empty()).map_or(Ok(lacking), Err)
    }
}

/// How a message refers to `count` resources or prefixes with these names.
pub(crate) fn called(resource_type: ResourceType, is_prefixed: bool, count: usize, names: &str) -> String {
    let noun = match resource_type {
        ResourceType::Cluster => return "the cluster".to_owned(),
        ResourceType::Topic => "topic",
        ResourceType::Group => "group",
    };
    match (is_prefixed, count) {
        (true, _) => format!("the {noun}s with the prefix {names}"),
        (false, 1) => format!("the {noun} {names}"),
        (false, _) => format!("the {noun}s {names}"),
    }
}

pub(crate) fn listed(operations: &BTreeSet<Operation>) -> String {
    operations.iter().map(|one| format!("{one:?}")).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::super::needs::Name;
    use super::*;

    #[test]
    fn a_denial_is_named_and_an_untested_permission_does_not_pass() {
        let need = |resource_type, name, operation| Need {
            resource_type,
            name: Name::literal(name),
            operation,
            ..Need::to_change_acls("east")
        };
        let of_group = need(ResourceType::Group, "billing", Operation::Read);
        let of_cluster = need(ResourceType::Cluster, "", Operation::AlterConfigs);
        let allows = |bits| Access::Operations { bits, exists: false };
        let unknown = || Access::Unknown("too old".to_owned());
        for (group, cluster, expected) in [
            (allows(!0), allows(!0), Ok("")),
            (allows(0), allows(0), Ok("AlterConfigs on the cluster; Read on the group billing")),
            (allows(0), unknown(), Ok("Read on the group billing")),
            (allows(!0), unknown(), Err("too old")),
            (allows(!0), Access::Hidden, Err("AlterConfigs on the cluster can't be tested without Describe")),
        ] {
            let answers = Answers::from([
                ((ResourceType::Group, "billing".to_owned()), group),
                ((ResourceType::Cluster, String::new()), cluster),
            ]);
            let found = Comparison::of(&[&of_group, &of_cluster], &answers).lacking();
            let found = found.map(|lacking| lacking.join("; "));
            assert_eq!(found.as_deref().map_err(String::as_str), expected);
        }
    }
}

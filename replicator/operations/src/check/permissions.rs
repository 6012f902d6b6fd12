//! Words the permissions that are missing at a cluster, and the `kafka-acls.sh` commands that grant them. Pure.

use std::collections::{BTreeMap, BTreeSet};

use super::report::{Finding, Level, some_of};
use crate::permissions::comparison::{Answers, Comparison, Missing, called, listed};
use crate::permissions::needs::{Need, Operation, ResourceType};

/// Whom a command grants something, and where.
pub(super) struct Grantee<'a> {
    pub(super) cluster: &'a str,
    pub(super) bootstrap: &'a str,
    pub(super) principal: &'a str,
    /// An IAM policy of Amazon MSK decides instead of ACLs.
    pub(super) uses_iam: bool,
}

/// One finding for each command that is needed, or one that says that nothing is missing.
pub(super) fn judge(grantee: &Grantee<'_>, needs: &[&Need], answers: &Answers) -> Vec<Finding> {
    let Comparison { missing, granted, untested } = Comparison::of(needs, answers);
    // Resources that lack the same operations share a command.
    let mut commands: BTreeMap<_, (Missing, Vec<&str>)> = BTreeMap::new();
    for ((resource_type, is_prefixed, name), missing) in missing {
        let key =
            (resource_type, is_prefixed, missing.is_required, missing.denied.clone(), missing.hidden.clone());
        let (together, names) = commands.entry(key).or_insert_with(|| (missing.clone(), Vec::new()));
        together.purposes.extend(missing.purposes);
        names.push(name);
    }
    let finding = |level, found| Finding::new(level, grantee.cluster, "permissions", found);
    let mut findings = Vec::new();
    for ((resource_type, is_prefixed, ..), (missing, names)) in &commands {
        let level = if missing.is_required { Level::Failure } else { Level::Warning };
        let resources = Resources { resource_type: *resource_type, is_prefixed: *is_prefixed, names };
        let fix = if grantee.uses_iam {
            resources.iam_advice(missing)
        } else {
            resources.command(grantee, missing)
        };
        findings.push(finding(level, resources.describe(grantee, missing)).with_fix(fix));
    }
    for (reason, permissions) in untested {
        findings.push(finding(
            Level::Warning,
            format!("{} permissions were not tested: {reason}", permissions.len()),
        ));
    }
    if findings.is_empty() {
        findings.push(finding(
            Level::Ok,
            format!("{} has all {} permissions that it needs", grantee.principal, granted.len()),
        ));
    }
    findings
}

struct Resources<'a> {
    resource_type: ResourceType,
    is_prefixed: bool,
    names: &'a [&'a str],
}

impl Resources<'_> {
    /// The option of `kafka-acls.sh`.
    fn option(&self) -> &'static str {
        match self.resource_type {
            ResourceType::Cluster => "--cluster",
            ResourceType::Topic => "--topic",
            ResourceType::Group => "--group",
        }
    }

    fn called(&self, names: &str) -> String {
        called(self.resource_type, self.is_prefixed, self.names.len(), names)
    }

    /// Unlike an ACL, an IAM action does not imply the permission to describe its resource.
    fn iam_advice(&self, missing: &Missing) -> String {
        let operations = missing.denied.union(&missing.hidden).copied().chain([Operation::Describe]);
        let actions =
            BTreeSet::from_iter(operations.map(|operation| iam_action(self.resource_type, operation)));
        format!(
            "In Strait's IAM policy, allow {} on {}.",
            Vec::from_iter(actions).join(", "),
            self.called(&self.names.join(", "))
        )
    }

    fn describe(&self, grantee: &Grantee<'_>, missing: &Missing) -> String {
        let resources = self.called(&some_of(self.names));
        let hidden = match missing.hidden.is_empty() {
            true => String::new(),
            false => format!("; {} can't be tested without Describe", listed(&missing.hidden)),
        };
        let denied = if missing.denied.is_empty() { "Describe".to_owned() } else { listed(&missing.denied) };
        let purposes = missing.purposes.iter().copied().collect::<Vec<_>>().join(", ");
        format!("{} lacks {denied} on {resources} (needed for {purposes}){hidden}", grantee.principal)
    }

    fn command(&self, grantee: &Grantee<'_>, missing: &Missing) -> String {
        let mut words = vec![
            "kafka-acls.sh",
            "--bootstrap-server",
            grantee.bootstrap,
            "--command-config",
            "admin.properties",
        ];
        words.extend(["--add", "--allow-principal", grantee.principal]);
        let mut operations: BTreeSet<Operation> = missing.denied.union(&missing.hidden).copied().collect();
        if missing.denied.is_empty() {
            operations.insert(Operation::Describe);
        }
        let operations: Vec<String> = operations.iter().map(|one| format!("{one:?}")).collect();
        words.extend(operations.iter().flat_map(|operation| ["--operation", operation]));
        let option = self.option();
        match self.resource_type {
            ResourceType::Cluster => words.push(option),
            _ => words.extend(self.names.iter().flat_map(|name| [option, name])),
        }
        if self.is_prefixed {
            words.extend(["--resource-pattern-type", "prefixed"]);
        }
        words.into_iter().map(quoted).collect::<Vec<_>>().join(" ")
    }
}

fn iam_action(resource_type: ResourceType, operation: Operation) -> String {
    let action = match (resource_type, operation) {
        (ResourceType::Topic, Operation::Read | Operation::Write) => format!("{operation:?}Data"),
        (_, Operation::Read | Operation::Write) => format!("Alter{resource_type:?}"),
        (_, Operation::DescribeConfigs) => format!("Describe{resource_type:?}DynamicConfiguration"),
        (_, Operation::AlterConfigs) => format!("Alter{resource_type:?}DynamicConfiguration"),
        _ => format!("{operation:?}{resource_type:?}"),
    };
    format!("kafka-cluster:{action}")
}

/// A word for a POSIX shell. A group id may contain anything.
fn quoted(word: &str) -> String {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "._-:,=/@".contains(letter);
    match !word.is_empty() && word.chars().all(is_plain) {
        true => word.to_owned(),
        false => format!("'{}'", word.replace('\'', r"'\''")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::permissions::comparison::Access;
    use crate::permissions::needs::Name;

    fn judged(
        resource_type: ResourceType,
        name: &str,
        operations: &[Operation],
        access: Access,
    ) -> Vec<Finding> {
        let need = |operation: &Operation| Need {
            cluster: "west".to_owned(),
            resource_type,
            name: Name::literal(name),
            operation: *operation,
            purpose: "a test",
            is_required: true,
        };
        let needs: Vec<Need> = operations.iter().map(need).collect();
        let grantee =
            Grantee { cluster: "west", bootstrap: "west:9092", principal: "User:strait", uses_iam: false };
        judge(&grantee, &Vec::from_iter(&needs), &Answers::from([((resource_type, name.to_owned()), access)]))
    }

    #[test]
    fn only_a_tested_permission_passes() {
        let writable = |exists| Access::Operations { bits: Operation::Write.bit(), exists };
        for (access, level, found) in [
            (writable(true), Level::Ok, "has all 2 permissions"),
            (writable(false), Level::Failure, "lacks Create on the topic t"),
            (
                Access::Hidden,
                Level::Failure,
                "lacks Write on the topic t (needed for a test); Create can't be tested",
            ),
            (Access::Unknown("too old".to_owned()), Level::Warning, "2 permissions were not tested: too old"),
        ] {
            let findings = judged(ResourceType::Topic, "t", &[Operation::Write, Operation::Create], access);
            assert!(
                matches!(&findings[..], [one] if one.level == level && one.found.contains(found)),
                "{findings:?}"
            );
        }
    }

    #[test]
    fn an_iam_identity_is_told_the_actions_of_its_policy() {
        for (resource_type, operation, expected) in [
            (ResourceType::Topic, Operation::Write, "DescribeTopic, WriteData on the topic a"),
            (ResourceType::Topic, Operation::Create, "CreateTopic, DescribeTopic on the topic a"),
            (ResourceType::Group, Operation::Read, "AlterGroup, DescribeGroup on the group a"),
            (
                ResourceType::Cluster,
                Operation::DescribeConfigs,
                "DescribeCluster, DescribeClusterDynamicConfiguration on the cluster",
            ),
        ] {
            let missing = Missing { denied: [operation].into(), ..Missing::default() };
            let advice = Resources { resource_type, is_prefixed: false, names: &["a"] }.iam_advice(&missing);
            assert_eq!(
                advice.replace("kafka-cluster:", ""),
                format!("In Strait's IAM policy, allow {expected}.")
            );
        }
    }

    #[test]
    fn a_name_stays_one_word_of_the_command() {
        let findings = judged(ResourceType::Group, "it's $(x)", &[Operation::Read], Access::Hidden);
        let expected = r"kafka-acls.sh --bootstrap-server west:9092 --command-config admin.properties --add --allow-principal User:strait --operation Read --group 'it'\''s $(x)'";
        assert_eq!(findings[0].fix.as_deref(), Some(expected));
    }
}

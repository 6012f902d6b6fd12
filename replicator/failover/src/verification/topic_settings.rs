//! What the configs of a topic and its remote topic mean for a comparison.

use std::collections::BTreeMap;

/// Values by name.
type Configs = BTreeMap<String, String>;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TopicSettings {
    /// At least one cluster has told its configs. They then stand for those of the other one.
    pub are_known: bool,
    /// One of them is compacted.
    pub is_compacted: bool,
    /// Records are deleted by age or size.
    pub is_deleted: bool,
    /// The age at which the target may delete records. `None` if it is meant to keep them.
    pub retention_ms: Option<i64>,
    /// The target may delete records by size, or the configs are not known. It may then rightly lack records of any age.
    pub may_delete_young_records: bool,
    /// The target stamps its own time.
    pub has_own_times: bool,
    /// One of them does.
    pub has_append_times: bool,
}

impl TopicSettings {
    /// If the flow copies a limit, the target is meant to keep whatever the source keeps, whichever value it has at the moment.
    pub fn of(source: Option<&Configs>, target: Option<&Configs>, is_copied: impl Fn(&str) -> bool) -> Self {
        let (Some(at_source), Some(at_target)) = (source.or(target), target.or(source)) else {
            return Self { may_delete_young_records: true, ..Self::default() };
        };
        let has = |configs: &Configs, name, value| configs.get(name).is_some_and(|has| has.contains(value));
        let either = |name, value| has(at_source, name, value) || has(at_target, name, value);
        let limit_of = |configs: &Configs, name| {
            let limit = configs.get(name)?.parse::<i64>().ok();
            limit.filter(|limit| *limit >= 0 && has(configs, "cleanup.policy", "delete"))
        };
        let limit = |name| match limit_of(at_target, name)? {
            own if is_copied(name) => Some(own.max(limit_of(at_source, name)?)),
            own => has(at_source, "cleanup.policy", "delete").then_some(own),
        };
        Self {
            are_known: true,
            is_compacted: either("cleanup.policy", "compact"),
            is_deleted: either("cleanup.policy", "delete"),
            retention_ms: limit("retention.ms"),
            may_delete_young_records: limit("retention.bytes").is_some(),
            has_own_times: target
                .is_some_and(|target| has(target, "message.timestamp.type", "LogAppendTime")),
            has_append_times: either("message.timestamp.type", "LogAppendTime"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn configs((policy, limit): (&str, i64)) -> Configs {
        let limits = ["retention.ms", "retention.bytes"].map(|name| (name.to_owned(), limit.to_string()));
        limits.into_iter().chain([("cleanup.policy".to_owned(), policy.to_owned())]).collect()
    }

    #[test]
    fn a_shorter_retention_of_the_target_counts_only_if_the_flow_leaves_it_alone() {
        let deleting = |limit| Some(("delete", limit));
        for (case, source, target, is_copied, expected) in [
            ("equal", deleting(7), deleting(7), true, Some(7)),
            ("longer", deleting(7), deleting(9), true, Some(9)),
            ("shorter", deleting(7), deleting(1), true, Some(7)),
            ("shorter on purpose", deleting(7), deleting(1), false, Some(1)),
            ("the source keeps all", deleting(-1), deleting(1), true, None),
            ("the same on purpose", deleting(-1), deleting(1), false, Some(1)),
            ("the target keeps all", deleting(7), deleting(-1), true, None),
            ("the source only compacts", Some(("compact", 7)), deleting(1), false, None),
            ("the target does not tell", deleting(7), None, true, Some(7)),
            ("the source does not tell", None, deleting(1), true, Some(1)),
        ] {
            let [source, target] = [source, target].map(|side| side.map(configs));
            let found = TopicSettings::of(source.as_ref(), target.as_ref(), |_| is_copied);
            assert_eq!(
                (found.retention_ms, found.may_delete_young_records),
                (expected, expected.is_some()),
                "{case}"
            );
        }
        assert!(!TopicSettings::of(None, None, |_| true).are_known);
    }
}

//! The configs that decide whether records survive, compared by their effective values.
//!
//! A source topic often inherits `cleanup.policy` or its retention from its brokers. If the remote topic inherited other values
//! from the target's brokers, the target would delete records that the source keeps. Such an inherited value is therefore
//! treated as if it were set on the source topic.

use std::collections::{BTreeMap, BTreeSet};

use super::{ConfigEntry, ConfigOrigin, ConfigRules, DefaultsFrom};

const CLEANUP_POLICY: &str = "cleanup.policy";
/// Limits that apply if the topic's policy includes `delete`.
const DELETION_LIMITS: [&str; 2] = ["retention.ms", "retention.bytes"];
/// Limits that apply if the topic's policy includes `compact`.
const COMPACTION_LIMITS: [&str; 2] = ["delete.retention.ms", "min.compaction.lag.ms"];
/// All configs that decide whether records survive.
pub const SURVIVAL_CONFIGS: [&str; 5] =
    [CLEANUP_POLICY, DELETION_LIMITS[0], DELETION_LIMITS[1], COMPACTION_LIMITS[0], COMPACTION_LIMITS[1]];

/// A config by which one topic removes records that another one keeps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShorterRetention {
    pub config: &'static str,
    /// The effective value at the topic that keeps the records.
    pub longer: String,
    pub shorter: String,
}

impl ShorterRetention {
    /// The configs by which `other` removes records that `keeping` keeps. A limit counts only if both policies use it.
    pub fn between(keeping: &[ConfigEntry], other: &[ConfigEntry]) -> Vec<Self> {
        let policies = [keeping, other].map(CleanupPolicy::of);
        let used = SURVIVAL_CONFIGS.into_iter().filter(|name| policies.iter().all(|one| one.uses(name)));
        used.filter_map(|config| {
            let (longer, shorter) = (value_of(keeping, config)?, value_of(other, config)?);
            loses_records(config, longer, shorter).then(|| Self {
                config,
                longer: longer.to_owned(),
                shorter: shorter.to_owned(),
            })
        })
        .collect()
    }
}

fn value_of<'a>(configs: &'a [ConfigEntry], name: &str) -> Option<&'a str> {
    configs.iter().find(|entry| entry.name == name)?.value.as_deref()
}

/// The values that topics of a cluster inherit from its brokers, as far as the configs of its topics have revealed them.
/// Reading the brokers' own configs would need a permission on the cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BrokerDefaults(BTreeMap<String, String>);

impl BrokerDefaults {
    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    /// Remembers the values that one topic of the cluster inherits.
    pub fn learn(&mut self, configs: &[ConfigEntry]) {
        for entry in configs.iter().filter(|entry| entry.origin != ConfigOrigin::Topic) {
            if let Some(value) = entry.value.as_ref().filter(|_| decides_survival(&entry.name)) {
                self.0.insert(entry.name.clone(), value.clone());
            }
        }
    }
}

/// What is known of the configs of a remote topic.
#[derive(Clone, Copy, Debug)]
pub struct RemoteConfigs<'a> {
    /// `None` if the topic does not exist yet, or the target does not describe it.
    pub configs: Option<&'a [ConfigEntry]>,
    /// The names of the configs that the flow has set on the topic.
    pub set_by_flow: &'a BTreeSet<String>,
    pub defaults: &'a BrokerDefaults,
}

impl ConfigRules {
    /// Returns the configs of a source topic as the plan is to see them: an inherited value counts as set on the topic if
    /// the remote topic would otherwise lose records that the source keeps.
    pub fn protecting_records(&self, source: &[ConfigEntry], remote: RemoteConfigs<'_>) -> Vec<ConfigEntry> {
        let policy = CleanupPolicy::of(source);
        let protect = |entry: &ConfigEntry| {
            let is_inherited = matches!(entry.origin, ConfigOrigin::Default | ConfigOrigin::StaticBroker);
            let origin = if !is_inherited || !decides_survival(&entry.name) {
                entry.origin
            } else if policy.uses(&entry.name) && self.must_be_set(entry, remote) {
                ConfigOrigin::Topic
            } else if self.defaults_from() == DefaultsFrom::Target {
                // The plan then removes a value that the flow set earlier and that is no longer needed.
                ConfigOrigin::Default
            } else {
                entry.origin
            };
            ConfigEntry { origin, ..entry.clone() }
        };
        source.iter().map(protect).collect()
    }

    /// The configs of a remote topic that a flow would change, so that the topic removes records which it keeps now.
    pub fn shortened(
        &self,
        source: &[ConfigEntry],
        remote: &[ConfigEntry],
        set_by_flow: &BTreeSet<String>,
    ) -> Vec<ShorterRetention> {
        let (changes, mut found) =
            (self.changes(source, remote, set_by_flow), ShorterRetention::between(remote, source));
        found.retain(|one| {
            changes.contains_key(one.config)
                || set_by_flow.contains(one.config) && !self.is_excluded(one.config)
        });
        found
    }

    fn must_be_set(&self, source: &ConfigEntry, remote: RemoteConfigs<'_>) -> bool {
        let (name, Some(value)) = (source.name.as_str(), source.value.as_deref()) else { return false };
        let loses = |at_target: &str| loses_records(name, value, at_target);
        let default_loses = remote.defaults.get(name).map(loses);
        let current = remote.configs.and_then(|configs| configs.iter().find(|entry| entry.name == name));
        let Some((origin, current)) = current.and_then(|entry| Some((entry.origin, entry.value.as_deref()?)))
        else {
            // Without knowledge of the target's default, assume Kafka's. The plan corrects the topic once it exists.
            return default_loses.unwrap_or_else(|| name == CLEANUP_POLICY && loses("delete"));
        };
        if origin != ConfigOrigin::Topic || self.defaults_from() == DefaultsFrom::Source {
            return loses(current);
        }
        if remote.set_by_flow.contains(name) {
            // The value hides the target's default, and is removed only if that default is known to be safe.
            return default_loses.unwrap_or(true);
        }
        // An operator may give a standby less retention. But nobody can want old keys of a compacted topic to be deleted.
        name == CLEANUP_POLICY
            && CleanupPolicy::parse(current).deletes
            && !CleanupPolicy::parse(value).deletes
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct CleanupPolicy {
    deletes: bool,
    compacts: bool,
}

impl CleanupPolicy {
    fn of(configs: &[ConfigEntry]) -> Self {
        Self::parse(value_of(configs, CLEANUP_POLICY).unwrap_or("delete"))
    }

    fn parse(list: &str) -> Self {
        let has = |wanted: &str| list.split(',').any(|policy| policy.trim() == wanted);
        Self { deletes: has("delete"), compacts: has("compact") }
    }

    /// Whether a config has an effect on a topic with this policy.
    fn uses(self, name: &str) -> bool {
        name == CLEANUP_POLICY
            || self.deletes && DELETION_LIMITS.contains(&name)
            || self.compacts && COMPACTION_LIMITS.contains(&name)
    }
}

pub(super) fn decides_survival(name: &str) -> bool {
    SURVIVAL_CONFIGS.contains(&name)
}

/// Whether a topic with the target's value removes records that one with the source's value keeps.
pub(super) fn loses_records(name: &str, source: &str, target: &str) -> bool {
    if name == CLEANUP_POLICY {
        let (source, target) = (CleanupPolicy::parse(source), CleanupPolicy::parse(target));
        return target.deletes && !source.deletes || target.compacts && !source.compacts;
    }
    // Kafka treats a negative limit as no limit.
    let limit = |text: &str| text.parse::<i64>().ok().map(|limit| if limit < 0 { i64::MAX } else { limit });
    limit(source).zip(limit(target)).map_or(source != target, |(source, target)| target < source)
}

#[cfg(test)]
mod tests {
    use ConfigOrigin::{Default as BuiltIn, DynamicBroker, StaticBroker, Topic};

    use super::*;
    use crate::topic_plan::{ConfigChange, DriftKind};

    const RETENTION: &str = "retention.ms";

    fn entry(name: &str, value: &str, origin: ConfigOrigin) -> ConfigEntry {
        ConfigEntry { name: name.to_owned(), value: Some(value.to_owned()), origin, ..ConfigEntry::default() }
    }

    fn defaults(name: &str, value: Option<&str>) -> BrokerDefaults {
        let mut defaults = BrokerDefaults::default();
        defaults.learn(&Vec::from_iter(value.map(|value| entry(name, value, StaticBroker))));
        defaults
    }

    /// The change of one config: its new value, or `default` if it is removed.
    fn change(
        source: &[ConfigEntry],
        target: ConfigEntry,
        is_ours: bool,
        default: Option<&str>,
    ) -> Option<String> {
        let rules = ConfigRules::mirror_maker_default();
        let set_by_flow = BTreeSet::from_iter(is_ours.then(|| target.name.clone()));
        let (defaults, name, target) = (defaults(&target.name, default), target.name.clone(), [target]);
        let remote = RemoteConfigs { configs: Some(&target), set_by_flow: &set_by_flow, defaults: &defaults };
        let mut changes = rules.changes(&rules.protecting_records(source, remote), &target, &set_by_flow);
        changes.remove(&name).map(|change| match change {
            ConfigChange::Set { value } => value,
            ConfigChange::Delete => "default".to_owned(),
        })
    }

    #[test]
    fn an_inherited_value_is_set_only_if_the_target_would_lose_records() {
        for (name, source, target, expected) in [
            (CLEANUP_POLICY, "compact", "delete", Some("compact")),
            (CLEANUP_POLICY, "compact", "compact,delete", Some("compact")),
            (CLEANUP_POLICY, "delete", "compact", Some("delete")),
            (CLEANUP_POLICY, "compact,delete", "delete, compact", None),
            (RETENTION, "30", "7", Some("30")),
            (RETENTION, "-1", "7", Some("-1")),
            (RETENTION, "7", "30", None),
            (RETENTION, "7", "-1", None),
            ("retention.bytes", "-1", "1000", Some("-1")),
            ("delete.retention.ms", "30", "7", None),
            ("segment.ms", "30", "7", None),
        ] {
            for (at_source, at_target) in
                [(StaticBroker, BuiltIn), (BuiltIn, StaticBroker), (BuiltIn, DynamicBroker)]
            {
                let found =
                    change(&[entry(name, source, at_source)], entry(name, target, at_target), false, None);
                assert_eq!(found.as_deref(), expected, "{name}: {source} and {target}");
            }
        }
    }

    #[test]
    fn a_retention_is_shorter_if_any_config_in_use_removes_more() {
        let configs =
            |policy, name, value| [entry(CLEANUP_POLICY, policy, Topic), entry(name, value, BuiltIn)];
        for (policies, name, values, expected) in [
            (["delete", "delete"], RETENTION, ["30", "7"], Some(RETENTION)),
            (["delete", "delete"], RETENTION, ["-1", "7"], Some(RETENTION)),
            (["delete", "delete"], RETENTION, ["7", "-1"], None),
            (["delete", "delete"], "retention.bytes", ["-1", "9"], Some("retention.bytes")),
            (["delete", "delete"], "delete.retention.ms", ["30", "7"], None),
            (["compact", "compact"], "delete.retention.ms", ["30", "7"], Some("delete.retention.ms")),
            (["compact", "compact"], "min.compaction.lag.ms", ["30", "0"], Some("min.compaction.lag.ms")),
            (["compact", "compact"], RETENTION, ["30", "7"], None),
            (["compact,delete", "compact"], RETENTION, ["30", "7"], None),
            (["compact", "delete"], RETENTION, ["7", "7"], Some(CLEANUP_POLICY)),
            (["delete", "compact,delete"], RETENTION, ["7", "7"], Some(CLEANUP_POLICY)),
        ] {
            let [keeping, other] = [0, 1].map(|side| configs(policies[side], name, values[side]));
            let found =
                Vec::from_iter(ShorterRetention::between(&keeping, &other).iter().map(|one| one.config));
            assert_eq!(found, Vec::from_iter(expected), "{policies:?}, {name}: {values:?}");
        }
    }

    #[test]
    fn a_flow_shortens_only_a_retention_that_it_writes() {
        for (origin, is_ours, exclude, is_shortened) in [
            (Topic, false, "other", true),
            (Topic, true, RETENTION, false),
            (BuiltIn, false, "other", false),
            (StaticBroker, false, "other", false),
            (StaticBroker, true, "other", true),
        ] {
            let rules = ConfigRules::new(&[exclude.to_owned()], DefaultsFrom::Target).expect("a pattern");
            let set_by_flow = BTreeSet::from_iter(is_ours.then(|| RETENTION.to_owned()));
            let found = rules.shortened(
                &[entry(RETENTION, "7", origin)],
                &[entry(RETENTION, "30", Topic)],
                &set_by_flow,
            );
            assert_eq!(!found.is_empty(), is_shortened, "{origin:?}, {is_ours}, {exclude}");
        }
    }

    #[test]
    fn a_limit_counts_only_under_the_policy_that_uses_it() {
        for (name, expected) in [(RETENTION, None), ("delete.retention.ms", Some("30"))] {
            let source = [entry(CLEANUP_POLICY, "compact", Topic), entry(name, "30", StaticBroker)];
            assert_eq!(
                change(&source, entry(name, "7", BuiltIn), false, None).as_deref(),
                expected,
                "{name}"
            );
        }
    }

    #[test]
    fn a_value_of_the_flow_is_removed_only_if_the_default_behind_it_is_safe() {
        let source = [entry(RETENTION, "30", StaticBroker)];
        for (current, default, expected) in [
            ("30", Some("7"), None),
            ("30", None, None),
            ("1", Some("7"), Some("30")),
            ("1", None, Some("30")),
            ("1", Some("30"), Some("default")),
        ] {
            let found = change(&source, entry(RETENTION, current, Topic), true, default);
            assert_eq!(found.as_deref(), expected, "{current} in place of {default:?}");
        }
    }

    #[test]
    fn a_value_of_an_operator_stays_unless_it_deletes_a_compacted_topic() {
        let of = |name, source, target| {
            change(&[entry(name, source, StaticBroker)], entry(name, target, Topic), false, None)
        };
        assert_eq!(of(RETENTION, "30", "1"), None);
        assert_eq!(of(CLEANUP_POLICY, "delete", "compact"), None);
        assert_eq!(of(CLEANUP_POLICY, "compact", "delete").as_deref(), Some("compact"));
    }

    #[test]
    fn a_new_topic_gets_the_values_that_it_needs() {
        let (rules, set_by_flow) = (ConfigRules::mirror_maker_default(), BTreeSet::new());
        for (name, source, default, is_set) in [
            (CLEANUP_POLICY, "compact", None, true),
            (CLEANUP_POLICY, "delete", None, false),
            (CLEANUP_POLICY, "delete", Some("compact"), true),
            (RETENTION, "30", Some("7"), true),
            (RETENTION, "30", Some("30"), false),
        ] {
            let remote = RemoteConfigs {
                configs: None,
                set_by_flow: &set_by_flow,
                defaults: &defaults(name, default),
            };
            let source = rules.protecting_records(&[entry(name, source, StaticBroker)], remote);
            assert_eq!(rules.at_creation(&source).contains_key(name), is_set, "{source:?} {default:?}");
        }
    }

    #[test]
    fn an_excluded_config_is_listed_and_not_written() {
        let rules =
            ConfigRules::new(&[r"retention\..*".to_owned()], DefaultsFrom::Target).expect("a pattern");
        let (target, set_by_flow) = ([entry(RETENTION, "7", BuiltIn)], BTreeSet::new());
        let remote = RemoteConfigs {
            configs: Some(&target),
            set_by_flow: &set_by_flow,
            defaults: &BrokerDefaults::default(),
        };
        let source = rules.protecting_records(&[entry(RETENTION, "30", StaticBroker)], remote);
        assert_eq!(rules.changes(&source, &target, &set_by_flow), BTreeMap::new());
        let kinds: Vec<DriftKind> =
            rules.drift(&source, &target, &set_by_flow).iter().map(|drift| drift.kind).collect();
        assert_eq!(kinds, [DriftKind::Excluded]);
    }
}

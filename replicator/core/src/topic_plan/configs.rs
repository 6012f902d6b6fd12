//! Which settings of a source topic its remote topic takes over: MirrorMaker 2's rule, but only what differs is written.

use std::collections::{BTreeMap, BTreeSet};

use fancy_regex::Regex;

use super::{ConfigChange, ConfigEntry, ConfigOrigin};
use crate::selection::{PatternError, full_match};

/// What the names of settings begin with that only our broker has, for the cluster that they are at.
const OF_OUR_BROKER: &str = "strait.";
/// MirrorMaker 2's `config.properties.exclude`.
pub const DEFAULT_CONFIG_EXCLUDES: [&str; 6] = [
    r"follower\.replication\.throttled\.replicas",
    r"leader\.replication\.throttled\.replicas",
    r"message\.timestamp\.difference\.max\.ms",
    r"message\.timestamp\.type",
    r"unclean\.leader\.election\.enable",
    r"min\.insync\.replicas",
];
/// The configs with which a topic refuses old records. Kafka 4.0 has removed the second one.
pub const AGE_LIMITS: [&str; 2] = ["message.timestamp.before.max.ms", "message.timestamp.difference.max.ms"];
/// Kafka's default of `message.timestamp.after.max.ms` since 4.0. Earlier versions have no limit.
const DEFAULT_TIMESTAMP_AFTER_MAX_MS: i64 = 60 * 60 * 1_000;

/// Whose default counts where the source topic does not set a value (`use.defaults.from`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DefaultsFrom {
    #[default]
    Target,
    Source,
}

/// Whether a setting says something about the cluster that a topic is at, which no copy takes over.
pub fn is_of_one_cluster(name: &str) -> bool {
    name.starts_with(OF_OUR_BROKER)
}

/// Whether a setting could make the target refuse records that the source holds. The source checked them when they were written, if it
/// had the setting then, but the target checks them when they are copied. A limit that is wider than Kafka's default only helps.
pub(super) fn could_block_copy(entry: &ConfigEntry) -> bool {
    let Some(limit) = entry.value.as_deref().and_then(|value| value.parse::<i64>().ok()) else {
        return false;
    };
    match entry.name.as_str() {
        name if AGE_LIMITS.contains(&name) => limit < i64::MAX,
        "message.timestamp.after.max.ms" => limit <= DEFAULT_TIMESTAMP_AFTER_MAX_MS,
        _ => false,
    }
}

/// What is taken over.
#[derive(Clone, Debug)]
pub struct ConfigRules {
    exclude: Vec<Regex>,
    defaults_from: DefaultsFrom,
}

impl ConfigRules {
    /// `exclude` takes the place of `DEFAULT_CONFIG_EXCLUDES`.
    pub fn new(exclude: &[String], defaults_from: DefaultsFrom) -> Result<Self, PatternError> {
        let exclude = exclude.iter().map(|pattern| full_match(pattern.trim())).collect::<Result<_, _>>()?;
        Ok(Self { exclude, defaults_from })
    }

    /// MirrorMaker 2's defaults.
    pub fn mirror_maker_default() -> Self {
        Self::new(&DEFAULT_CONFIG_EXCLUDES.map(str::to_owned), DefaultsFrom::Target)
            .expect("the defaults are regular expressions")
    }

    pub(super) fn defaults_from(&self) -> DefaultsFrom {
        self.defaults_from
    }

    /// The settings of a new remote topic.
    pub(super) fn at_creation(&self, source: &[ConfigEntry]) -> BTreeMap<String, String> {
        // Most settings have their defaults: patterns are held against the others only.
        source
            .iter()
            .filter(|entry| !self.is_left_to_target(entry) && self.is_taken_over(entry))
            .filter_map(|entry| Some((entry.name.clone(), entry.value.clone()?)))
            .collect()
    }

    /// Names of the settings that the flow sets at a remote topic, with those that it set before and that are still there.
    pub fn set_by_flow(
        &self,
        source: &[ConfigEntry],
        target: Option<&[ConfigEntry]>,
        before: &BTreeSet<String>,
    ) -> BTreeSet<String> {
        if self.defaults_from == DefaultsFrom::Source {
            // Nothing is ever taken back.
            return BTreeSet::new();
        }
        let is_there = |name: &String| {
            target.is_none_or(|target| {
                target.iter().any(|entry| entry.name == *name && entry.origin == ConfigOrigin::Topic)
            })
        };
        let before = before.iter().filter(|name| is_there(name)).cloned();
        self.at_creation(source).into_keys().chain(before).collect()
    }

    /// What differs at an existing remote topic. Settings that the source does not list stay, and so do those that others
    /// set at the target and the source leaves at its default.
    pub(super) fn changes(
        &self,
        source: &[ConfigEntry],
        target: &[ConfigEntry],
        set_by_flow: &BTreeSet<String>,
    ) -> BTreeMap<String, ConfigChange> {
        let target: BTreeMap<&str, &ConfigEntry> =
            target.iter().map(|entry| (entry.name.as_str(), entry)).collect();
        source
            .iter()
            .filter_map(|entry| {
                let target = target.get(entry.name.as_str()).copied();
                let change = self.change(entry, target, set_by_flow.contains(&entry.name))?;
                self.is_taken_over(entry).then(|| (entry.name.clone(), change))
            })
            .collect()
    }

    pub(super) fn change(
        &self,
        source: &ConfigEntry,
        target: Option<&ConfigEntry>,
        is_set_by_flow: bool,
    ) -> Option<ConfigChange> {
        let set_at_target = target.is_some_and(|target| target.origin == ConfigOrigin::Topic);
        if self.is_left_to_target(source) {
            return (set_at_target && is_set_by_flow).then_some(ConfigChange::Delete);
        }
        let value = source.value.clone()?;
        let same = target.is_some_and(|target| target.value.as_ref() == Some(&value));
        // An equal default at the target may change one day; a value set at the source is set at the target too.
        let settled = same && (set_at_target || source.origin == ConfigOrigin::Default);
        (!settled).then_some(ConfigChange::Set { value })
    }

    pub(super) fn is_taken_over(&self, source: &ConfigEntry) -> bool {
        source.origin != ConfigOrigin::StaticBroker && self.may_copy(source)
    }

    pub(super) fn may_copy(&self, source: &ConfigEntry) -> bool {
        !source.is_read_only
            && !source.is_sensitive
            && !is_of_one_cluster(&source.name)
            && !self.is_excluded(&source.name)
    }

    fn is_left_to_target(&self, source: &ConfigEntry) -> bool {
        source.origin == ConfigOrigin::Default && self.defaults_from == DefaultsFrom::Target
            || could_block_copy(source)
    }

    /// A pattern that can't be decided excludes: leaving a setting alone is the harmless side.
    pub fn is_excluded(&self, name: &str) -> bool {
        self.exclude.iter().any(|pattern| pattern.is_match(name).unwrap_or(true))
    }
}

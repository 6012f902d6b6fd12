//! What a flow may change in a topic that it did not create.
//!
//! When clients move, the standby holds the *original* topic, and the active side its copy. What applications change in the copy must
//! reach the original, or the move back would undo it. But the copy also differs for reasons of its own: its brokers have other defaults,
//! it may have refused a config, and Strait overrides some configs of a standby. None of that is a change.

use std::collections::{BTreeMap, BTreeSet};

use super::configs::{AGE_LIMITS, could_block_copy};
use super::survival::{decides_survival, loses_records};
use super::{BrokerDefaults, ConfigChange, ConfigEntry, ConfigOrigin, ConfigRules};

/// The config with which Strait has the log cleaner remove fillers soon.
pub const MAX_COMPACTION_LAG: &str = "max.compaction.lag.ms";
const SHORT_LAG_MS: i64 = 60_000;

/// How a flow relates to the flow in the opposite direction.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Pairing {
    #[default]
    OneWay,
    /// A user has configured both flows, so each cluster has applications of its own.
    TwoWay,
    /// A move has derived one flow from the other, so the flow copies from the side where clients work. After a failover, nobody has
    /// checked that this side keeps as much as the other one.
    TakingTurns { follows_failover: bool },
}

/// An original topic at the standby.
#[derive(Clone, Copy, Debug)]
pub struct Original<'a> {
    pub configs: &'a [ConfigEntry],
    /// The names of the configs that the opposite flow has set on the copy.
    pub copied: &'a BTreeSet<String>,
    pub defaults: &'a BrokerDefaults,
    pub may_shorten_retention: bool,
    pub keeps_offsets: bool,
}

/// The value of [`MAX_COMPACTION_LAG`] while a topic with these configs has fillers. Kafka refuses one below `min.compaction.lag.ms`.
pub fn filler_lag_ms(configs: &[ConfigEntry]) -> i64 {
    let least = configs.iter().find(|entry| entry.name == "min.compaction.lag.ms");
    least.and_then(|entry| entry.value.as_deref()?.parse().ok()).unwrap_or(0).max(SHORT_LAG_MS)
}

/// Leaves out the configs that somebody else has set at the target. Two flows that each overwrote them would swap the values.
pub fn leave_foreign_values(
    source: &mut Vec<ConfigEntry>,
    target: &[ConfigEntry],
    set_by_flow: &BTreeSet<String>,
) {
    let is_foreign =
        |entry: &&ConfigEntry| entry.origin == ConfigOrigin::Topic && !set_by_flow.contains(&entry.name);
    let foreign = BTreeSet::from_iter(target.iter().filter(is_foreign).map(|entry| &entry.name));
    source.retain(|entry| !foreign.contains(&entry.name));
}

impl ConfigRules {
    /// The changes with which an original follows its `copy`. Equal values are never written, so an inherited value stays inherited.
    pub fn changes_of_original(
        &self,
        copy: &[ConfigEntry],
        original: Original<'_>,
    ) -> BTreeMap<String, ConfigChange> {
        let current = BTreeMap::from_iter(original.configs.iter().map(|entry| (&entry.name, entry)));
        let changes = copy.iter().filter_map(|entry| {
            let current = current.get(&entry.name).filter(|current| current.value != entry.value)?;
            let is_override = AGE_LIMITS.contains(&entry.name.as_str())
                || could_block_copy(entry)
                || original.keeps_offsets
                    && (is_filler_lag(entry, copy) || is_filler_lag(current, original.configs));
            let change = original.change(entry, current).filter(|_| !is_override && self.may_copy(entry))?;
            Some((entry.name.clone(), change))
        });
        changes.collect()
    }
}

impl Original<'_> {
    fn change(&self, copy: &ConfigEntry, current: &ConfigEntry) -> Option<ConfigChange> {
        let (name, value) = (copy.name.as_str(), copy.value.as_deref()?);
        let loses = |kept: &str, other: &str| decides_survival(name) && loses_records(name, kept, other);
        let (shortens, set) =
            (loses(current.value.as_deref()?, value), ConfigChange::Set { value: value.to_owned() });
        if copy.origin == ConfigOrigin::Topic {
            return (!shortens || self.may_shorten_retention).then_some(set);
        }
        // A copy also lacks its configs if its cluster has lost it, and an application has created it again.
        if shortens || current.origin != ConfigOrigin::Topic || !self.copied.contains(name) {
            return None;
        }
        let is_default_safe =
            self.defaults.get(name).map_or(!decides_survival(name), |default| !loses(value, default));
        Some(if is_default_safe { ConfigChange::Delete } else { set })
    }
}

fn is_filler_lag(entry: &ConfigEntry, configs: &[ConfigEntry]) -> bool {
    entry.name == MAX_COMPACTION_LAG && entry.value == Some(filler_lag_ms(configs).to_string())
}

#[cfg(test)]
mod tests {
    use ConfigOrigin::{Default as BuiltIn, DynamicBroker, StaticBroker, Topic};

    use super::*;

    const RETENTION: &str = "retention.ms";
    const SIZE: &str = "max.message.bytes";

    fn entry(name: &str, (value, origin): (&str, ConfigOrigin)) -> ConfigEntry {
        ConfigEntry { name: name.to_owned(), value: Some(value.to_owned()), origin, ..ConfigEntry::default() }
    }

    /// The new value of one config, or `default` if it is removed. The original's brokers have a retention of 7.
    fn change(
        name: &str,
        [copy, current]: [(&str, ConfigOrigin); 2],
        adjust: impl FnOnce(&mut Original<'_>),
    ) -> Option<String> {
        let (configs, copied) = ([entry(name, current)], BTreeSet::from([name.to_owned()]));
        let mut defaults = BrokerDefaults::default();
        defaults.learn(&[entry(RETENTION, ("7", BuiltIn))]);
        let mut original = Original {
            configs: &configs,
            copied: &copied,
            defaults: &defaults,
            may_shorten_retention: true,
            keeps_offsets: false,
        };
        adjust(&mut original);
        let mut changes =
            ConfigRules::mirror_maker_default().changes_of_original(&[entry(name, copy)], original);
        changes.remove(name).map(|change| match change {
            ConfigChange::Set { value } => value,
            ConfigChange::Delete => "default".to_owned(),
        })
    }

    #[test]
    fn an_original_gets_only_what_was_changed_in_its_copy() {
        for (name, copy, current, expected) in [
            (RETENTION, ("365", Topic), ("7", BuiltIn), Some("365")),
            (RETENTION, ("1", Topic), ("30", Topic), Some("1")),
            (SIZE, ("9", Topic), ("5", Topic), Some("9")),
            // The config was removed.
            (SIZE, ("1", StaticBroker), ("5", Topic), Some("default")),
            (RETENTION, ("7", BuiltIn), ("1", Topic), Some("default")),
            (RETENTION, ("30", StaticBroker), ("10", Topic), Some("30")),
            (RETENTION, ("7", BuiltIn), ("-1", Topic), None),
            ("cleanup.policy", ("delete", BuiltIn), ("compact", Topic), None),
            // The flow has set what the original inherits.
            (RETENTION, ("30", Topic), ("30", StaticBroker), None),
            // The brokers have other defaults.
            (RETENTION, ("30", StaticBroker), ("7", BuiltIn), None),
            (SIZE, ("9", DynamicBroker), ("5", BuiltIn), None),
            // The config is excluded, or was lifted at one side.
            ("min.insync.replicas", ("1", Topic), ("2", Topic), None),
            ("min.insync.replicas", ("1", BuiltIn), ("2", Topic), None),
            (AGE_LIMITS[0], ("9223372036854775807", Topic), ("60", Topic), None),
            (AGE_LIMITS[0], ("60", Topic), ("9223372036854775807", Topic), None),
            ("message.timestamp.after.max.ms", ("60", Topic), ("3600000", BuiltIn), None),
        ] {
            assert_eq!(
                change(name, [copy, current], |_| {}).as_deref(),
                expected,
                "{name}: {copy:?}, {current:?}"
            );
        }
    }

    #[test]
    fn a_config_that_the_copy_has_never_had_stays() {
        static NONE: BTreeSet<String> = BTreeSet::new();
        assert_eq!(change(SIZE, [("1", BuiltIn), ("5", Topic)], |original| original.copied = &NONE), None);
    }

    #[test]
    fn a_failover_shortens_no_retention() {
        for (name, copy, expected) in
            [(RETENTION, "1", None), (RETENTION, "365", Some("365")), (SIZE, "1", Some("1"))]
        {
            let found = change(name, [(copy, Topic), ("30", Topic)], |original| {
                original.may_shorten_retention = false
            });
            assert_eq!(found.as_deref(), expected, "{name}: {copy}");
        }
    }

    #[test]
    fn the_lag_for_fillers_is_neither_copied_nor_overwritten() {
        for (keeps_offsets, copy, current, expected) in [
            (true, "60000", "90000", None),
            (true, "90000", "60000", None),
            (true, "70000", "90000", Some("70000")),
            (false, "60000", "90000", Some("60000")),
        ] {
            let values = [(copy, Topic), (current, Topic)];
            let found = change(MAX_COMPACTION_LAG, values, |original| original.keeps_offsets = keeps_offsets);
            assert_eq!(found.as_deref(), expected, "{keeps_offsets}, {copy}, {current}");
        }
    }

    #[test]
    fn a_two_way_flow_overwrites_only_defaults_and_its_own_values() {
        for (origin, is_own, is_copied) in
            [(Topic, false, false), (Topic, true, true), (BuiltIn, false, true)]
        {
            let mut source = vec![entry(RETENTION, ("1", Topic))];
            let set_by_flow = BTreeSet::from_iter(is_own.then(|| RETENTION.to_owned()));
            leave_foreign_values(&mut source, &[entry(RETENTION, ("30", origin))], &set_by_flow);
            assert_eq!(!source.is_empty(), is_copied, "{origin:?}, {is_own}");
        }
    }
}

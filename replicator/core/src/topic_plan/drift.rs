//! Where the settings of a remote topic are not its source's, also where they need not be.

use std::collections::{BTreeMap, BTreeSet};

use super::configs::{could_block_copy, is_of_one_cluster};
use super::{ConfigEntry, ConfigOrigin, ConfigRules};

/// A setting that differs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigDrift {
    pub name: String,
    /// What the source topic has, set or by default.
    pub source: Option<String>,
    /// What the remote topic has, set or by default; none where the target does not know the setting.
    pub target: Option<String>,
    pub kind: DriftKind,
}

/// Why it differs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DriftKind {
    /// It is to be changed at the target.
    Unsettled,
    /// It is left alone by rule.
    Excluded,
    /// It was set at the target by another than the flow, and the source has its default.
    SetAtTarget,
    /// The target does not know it.
    UnknownAtTarget,
}

impl ConfigRules {
    /// What differs at an existing remote topic, in the order of names.
    pub fn drift(
        &self,
        source: &[ConfigEntry],
        target: &[ConfigEntry],
        set_by_flow: &BTreeSet<String>,
    ) -> Vec<ConfigDrift> {
        let target: BTreeMap<&str, &ConfigEntry> =
            target.iter().map(|entry| (entry.name.as_str(), entry)).collect();
        let mut drift: Vec<ConfigDrift> = source
            .iter()
            .filter(|entry| !is_of_one_cluster(&entry.name))
            .filter_map(|entry| {
                let at_target = target.get(entry.name.as_str()).copied();
                let kind = self.kind_of(entry, at_target, set_by_flow.contains(&entry.name))?;
                Some(ConfigDrift {
                    name: entry.name.clone(),
                    source: entry.value.clone(),
                    target: at_target.and_then(|entry| entry.value.clone()),
                    kind,
                })
            })
            .collect();
        drift.sort_by(|one, other| one.name.cmp(&other.name));
        drift
    }

    fn kind_of(
        &self,
        source: &ConfigEntry,
        target: Option<&ConfigEntry>,
        is_set_by_flow: bool,
    ) -> Option<DriftKind> {
        let is_set = |entry: &ConfigEntry| entry.origin == ConfigOrigin::Topic;
        let Some(target) = target else {
            return is_set(source).then_some(DriftKind::UnknownAtTarget);
        };
        let differs = source.value != target.value && (is_set(source) || is_set(target));
        let change = self.change(source, Some(target), is_set_by_flow);
        if change.is_none() && !differs {
            return None;
        }
        if self.is_taken_over(source) {
            return match change {
                Some(_) => Some(DriftKind::Unsettled),
                None if is_set(source) && could_block_copy(source) => differs.then_some(DriftKind::Excluded),
                None => differs.then_some(DriftKind::SetAtTarget),
            };
        }
        (differs && self.is_excluded(&source.name)).then_some(DriftKind::Excluded)
    }
}

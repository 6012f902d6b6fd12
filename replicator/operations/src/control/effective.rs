//! Decides which stored changes are in force. Pure.
//!
//! Normally all of them are. If the file wins, only those remain that a failover may depend on, because ignoring them
//! could let both sides be written to: a pause, and the reverse of a flow of the file.

use std::collections::BTreeMap;

use strait_replicator_flow::configuration::Configuration;

use super::Known;
use super::desired::{
    DOCUMENT, DesiredFlow, EXISTENCE, Existence, Settings, SettingsOfFlows, desired, existence, is_override,
};

pub(super) const PAUSED: &str = "paused";

/// Changes by the alias of the target that stores them.
pub(super) type Changes = BTreeMap<String, SettingsOfFlows>;

impl Known {
    /// All flows as they are to run.
    pub(super) fn desired(&self) -> BTreeMap<String, DesiredFlow> {
        self.desired_with(&self.configuration, self.overrides())
    }

    /// The flows that another configuration and other changes would make.
    pub(super) fn desired_with(
        &self,
        configuration: &Configuration,
        changes: Changes,
    ) -> BTreeMap<String, DesiredFlow> {
        desired(configuration, &self.in_force(configuration, changes), &self.placements)
    }

    /// The changes of all targets as far as they are known, without documents.
    pub(super) fn overrides(&self) -> Changes {
        let mut all = self.last_changes.clone();
        all.extend(self.changes.iter().map(|(alias, flows)| (alias.clone(), without_documents(flows))));
        for (flow, spare) in self.spare_changes() {
            let known = all.entry(flow.target.clone()).or_default().entry(flow.id()).or_default();
            // The cache may have something newer.
            *known = spare.into_iter().chain(std::mem::take(known)).collect();
        }
        for (alias, flows) in &self.unstored_pauses {
            for (id, pause) in flows {
                all.entry(alias.clone()).or_default().entry(id.clone()).or_default().extend(pause.clone());
            }
        }
        all
    }

    pub(super) fn in_force(&self, configuration: &Configuration, mut changes: Changes) -> Changes {
        if self.file_wins {
            for (id, settings) in changes.values_mut().flatten() {
                keep_for_failover(configuration, id, settings);
            }
        }
        changes
    }
}

pub(super) fn without_documents(flows: &SettingsOfFlows) -> SettingsOfFlows {
    let of_flow = |settings: &Settings| -> Settings {
        let others = settings.iter().filter(|(name, _)| !name.starts_with(DOCUMENT));
        others.map(|(name, setting)| (name.clone(), setting.clone())).collect()
    };
    flows.iter().map(|(id, settings)| (id.clone(), of_flow(settings))).collect()
}

fn keep_for_failover(configuration: &Configuration, id: &str, settings: &mut Settings) {
    let is_in_file = configuration.flows.iter().any(|flow| flow.id() == id);
    let is_reverse = configuration.flows.iter().any(|flow| format!("{}--{}", flow.target, flow.source) == id);
    if !is_in_file && is_reverse && matches!(existence(settings), Some(Existence::Created { .. })) {
        return;
    }
    settings.retain(|name, setting| match name.as_str() {
        // A failover resumes a reverse flow that the file keeps paused.
        PAUSED => setting.value == "true" || is_reverse,
        // A derived flow can be deleted.
        EXISTENCE => is_reverse && !is_in_file,
        other => !is_override(other),
    });
}

#[cfg(test)]
mod tests {
    use strait_replicator_core::state_record::Setting;
    use strait_replicator_flow::configuration::Flow;

    use super::*;

    #[test]
    fn the_file_wins_over_all_but_a_failover() {
        let flows = vec![Flow::new("a", "b"), Flow::new("c", "d"), Flow::new("d", "c")];
        let configuration = Configuration { flows, ..Configuration::default() };
        let created = r#"{"created":{"source":"x","target":"y"}}"#;
        for (id, stored, kept) in [
            ("a--b", vec![("topics", "[]"), ("paused", "false"), ("restart", "true")], vec!["restart"]),
            ("a--b", vec![("paused", "true"), ("request/t/0", "1")], vec!["paused", "request/t/0"]),
            ("a--b", vec![("topics_exclude", r#"["junk"]"#)], vec![]),
            ("a--b", vec![("flow", "\"deleted\"")], vec![]),
            ("b--a", vec![("flow", created), ("topics", "[]")], vec!["flow", "topics"]),
            ("a--c", vec![("flow", created), ("topics", "[]")], vec![]),
            ("d--c", vec![("paused", "false"), ("topics", "[]")], vec!["paused"]),
        ] {
            let setting = |value: &str| Setting { value: value.to_owned(), ..Setting::default() };
            let mut settings: Settings =
                stored.iter().map(|(name, value)| ((*name).to_owned(), setting(value))).collect();
            keep_for_failover(&configuration, id, &mut settings);
            assert_eq!(Vec::from_iter(settings.keys()), kept, "{id} {stored:?}");
        }
    }
}

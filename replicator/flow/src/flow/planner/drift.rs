//! What REST, CLI and metrics are told of settings that differ.

use std::collections::BTreeMap;
use std::sync::Arc;

use strait_replicator_core::topic_plan::{ConfigDrift, DriftKind};

use super::Planner;
use super::config_changes::Changes;
use super::listing::Listing;
use crate::clock::unix_ms;
use crate::status::{ConfigState, ConfigStatus, ConfigsStatus};

/// Rows kept in memory; the totals count all.
const ROWS: usize = 10_000;

const RECREATED: &str =
    "the source topic was recreated, and its copy keeps the configs of the earlier one for now";
const ORIGINAL: &str = "the target has an original topic, which keeps its own value";

/// What was found before settings are written.
pub(super) struct Found {
    topics: usize,
    rows: Vec<ConfigStatus>,
}

impl Planner {
    /// Compares settings, once for each reading of them. The plan has `changes` for some remote topics.
    pub(super) fn find_drift(
        &mut self,
        listing: &Listing,
        changes: &BTreeMap<String, Changes>,
    ) -> Option<Found> {
        let settings = &listing.settings;
        if settings.read_at() == self.compared {
            return None;
        }
        (self.compared, self.compared_version) = (settings.read_at(), Some(listing.version));
        let mut found = Found { topics: 0, rows: Vec::new() };
        for (topic, remote) in &listing.selected {
            let sides = (settings.at_source(topic), settings.at_target(remote));
            let (Some(source), Some(target)) = sides else { continue };
            found.topics += 1;
            let source = self.protecting_records(settings, source, remote);
            let drift = self.context.rules.configs.drift(&source, target, self.set_by_flow(remote));
            let room = ROWS.saturating_sub(found.rows.len());
            found.rows.extend(
                drift.into_iter().take(room).map(|drift| self.row(topic, remote, drift, changes.get(remote))),
            );
        }
        Some(found)
    }

    /// Settings were read again and are the same.
    pub(super) fn show_compared(&mut self, listing: &Listing) {
        let read_at = listing.settings.read_at();
        if self.context.shard.is_first() && read_at != self.compared {
            self.compared = read_at;
            self.context.status.update(&self.context.flow.id(), |flow| flow.configs.at_ms = unix_ms());
        }
    }

    fn row(&self, topic: &str, remote: &str, drift: ConfigDrift, changes: Option<&Changes>) -> ConfigStatus {
        let is_written = changes.is_some_and(|changes| changes.contains_key(&drift.name));
        let mut reason = String::new();
        let state = match drift.kind {
            _ if is_written => ConfigState::Written,
            DriftKind::Unsettled if !self.context.flow.sync_topic_configs => ConfigState::Off,
            DriftKind::Unsettled => {
                reason.push_str(if self.recreated.keeps(remote) { RECREATED } else { ORIGINAL });
                ConfigState::Excluded
            }
            DriftKind::Excluded => ConfigState::Excluded,
            DriftKind::SetAtTarget => ConfigState::SetAtTarget,
            DriftKind::UnknownAtTarget => ConfigState::UnknownAtTarget,
        };
        ConfigStatus {
            topic: topic.to_owned(),
            remote_topic: remote.to_owned(),
            setting: drift.name,
            source_value: drift.source,
            target_value: drift.target,
            state,
            reason,
        }
    }

    /// After settings were written, or refused.
    pub(super) fn show_drift(&self, found: Option<Found>) {
        let written_total = self.written;
        let Some(Found { topics, mut rows }) = found else {
            return self
                .context
                .status
                .update(&self.context.flow.id(), |flow| flow.configs.written_total = written_total);
        };
        for row in rows.iter_mut().filter(|row| row.state == ConfigState::Written) {
            if let Some(reason) = self.unmade.reason(&row.remote_topic, &row.setting) {
                (row.state, row.reason) = (ConfigState::Refused, reason.to_owned());
            }
        }
        let shown = ConfigsStatus { topics, written_total, at_ms: unix_ms(), configs: Arc::new(rows) };
        self.context.status.update(&self.context.flow.id(), |flow| flow.configs = shown);
    }
}

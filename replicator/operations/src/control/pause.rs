//! Pauses that end at a set time, and pauses that take effect while the target can't store them.

use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::Flow;
use tracing::{info, warn};

use super::desired::Settings;
use super::effective::PAUSED;
use super::pause_end::{PAUSE_END, PauseEnd, changed_end, pause_end};
use super::state::{KeptSettings, SettingsError};
use super::{Change, Control, ControlError, Edit, How, Known};

impl Known {
    pub(super) fn pause_end(&self, flow: &Flow) -> Option<PauseEnd> {
        let id = flow.id();
        let settings = [&self.unstored_pauses, &self.changes]
            .into_iter()
            .find_map(|all| all.get(&flow.target)?.get(&id))?;
        pause_end(settings).filter(|_| flow.paused)
    }
}

impl Control {
    /// Pauses a flow, until a time or until somebody resumes it. If the target is unreachable, this daemon pauses the flow
    /// at once and stores the pause later, so that the flow does not start copying when the target returns.
    pub async fn pause(&self, id: &str, until_ms: Option<i64>, how: &How) -> Result<Change, ControlError> {
        let error = match self.edit(id, Edit::Pause { until_ms }, how).await {
            Err(error @ ControlError::Target { .. }) => error,
            other => return other,
        };
        let mut known = self.known();
        let before = known.desired().remove(id).ok_or_else(|| ControlError::NoFlow(id.to_owned()))?.flow;
        // These need what the target stores now.
        if known.file_wins || how.tag.is_some() || until_ms.is_some() && before.paused {
            return Err(error);
        }
        let mut after = before.clone();
        after.paused = true;
        let mut change = Change::new(id, Some(&before), Some(&after), how.dry_run);
        let end = until_ms.map(|until_ms| PauseEnd { since_ms: unix_ms(), until_ms });
        change.settings.extend(changed_end(None, end));
        change.warnings.push(format!(
            "the pause is not stored yet ({error}). It applies to this daemon only, and is lost if \
             the daemon restarts before the target is reachable again"
        ));
        if !how.dry_run {
            let mut records = Settings::from([(PAUSED.to_owned(), how.author.setting(&true))]);
            records.extend(end.map(|end| (PAUSE_END.to_owned(), how.author.setting(&end))));
            known.unstored_pauses.entry(before.target).or_default().insert(id.to_owned(), records);
            self.apply(&mut known);
            warn!(
                flow = id, by = how.author.name, %error,
                "the flow is paused on this daemon only, because the pause could not be stored at the target; Strait will store the pause \
                 when the target is reachable again"
            );
            change.report(&how.audit);
        }
        Ok(change)
    }

    /// The paused flows whose pauses have an end.
    pub fn pause_ends(&self) -> Vec<(String, PauseEnd)> {
        let paused = self.applied_flows();
        let known = self.known();
        paused.flows.iter().filter_map(|flow| Some((flow.id(), known.pause_end(flow)?))).collect()
    }

    /// Reads the changes that a target stores, and stores the pauses that have been waiting for it.
    pub(super) async fn read_target(
        &self,
        alias: &str,
        kept: &mut KeptSettings,
    ) -> Result<(), SettingsError> {
        self.read_and_take_in(alias, kept).await?;
        let waiting = self.known().unstored_pauses.get(alias).cloned().unwrap_or_default();
        for (id, pause) in waiting {
            let mut records = pause.clone();
            let is_paused_for_good = {
                let known = self.known();
                let stored = known.changes.get(alias).and_then(|flows| flows.get(&id));
                stored.is_some_and(|stored| {
                    stored.get(PAUSED).is_some_and(|paused| paused.value == "true")
                        && pause_end(stored).is_none()
                })
            };
            // Somebody else has paused the flow meanwhile, and must not find it resumed.
            if is_paused_for_good {
                records.remove(PAUSE_END);
            }
            let removed = Vec::from_iter((!records.contains_key(PAUSE_END)).then(|| PAUSE_END.to_owned()));
            self.take_in(alias, kept.write(&id, records.into_iter().collect(), removed).await?);
            if let Some(flows) = self.known().unstored_pauses.get_mut(alias) {
                flows.retain(|flow, newest| *flow != id || *newest != pause);
            }
            info!(flow = id, "the pause is now stored on the target");
        }
        Ok(())
    }
}

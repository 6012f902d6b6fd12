//! Changes that a person makes: checked, shown, written to the state topic of the target, and applied.

// Positions that are reset, and records that are skipped.
mod partitions;
// The records that an edit stores, and the flow that results.
mod records;
// Questions to a flow's source.
mod source;

use serde_json::{Map, Value};
use strait_http::AuditedChanges;
use strait_replicator_core::copy::StateName;
use strait_replicator_core::state_record::Setting;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::{Configuration, Flow, problem};
use tokio::task::spawn_blocking;
use tracing::info;

use super::desired::{DesiredFlow, Settings, blocked_partitions, obey};
use super::pause_end::{PauseEnd, changed_end, pause_end};
use super::plan::ChangeKind;
use super::{Change, Control, ControlError};
pub use partitions::PartitionEdit;
use records::{Records, after, records};
pub use source::ResetTo;
use source::existing_partitions;
pub(super) use source::offsets;

/// Who changes something, and why.
#[derive(Clone, Debug, Default)]
pub struct Author {
    pub name: String,
    pub reason: String,
}

/// How a change is made.
#[derive(Clone, Debug, Default)]
pub struct How {
    pub author: Author,
    pub dry_run: bool,
    /// The tag that the flow's settings must still have.
    pub tag: Option<String>,
    /// A caller of REST asks for it, not a step of a failover. If the file wins, such a change must not override it.
    pub is_external: bool,
    /// A change that resumes a flow also ends the hold that a move has put on it.
    pub ends_hold: bool,
    /// Receives the changed values for the audit log.
    pub audit: AuditedChanges,
}

/// What is to be done to a flow.
#[derive(Clone, Debug)]
pub enum Edit {
    Create(Map<String, Value>),
    /// Null returns a setting to that of the file.
    Change(Map<String, Value>),
    Delete,
    Restart,
    /// Adds topics or partitions to those that are paused, or removes them.
    PauseTopics {
        names: Vec<String>,
        is_paused: bool,
    },
    /// Sets the rate limit of one topic in bytes per second; 0 removes it.
    LimitTopic {
        topic: String,
        bytes: u64,
    },
    /// Adds one topic to those that are copied, or removes it.
    SelectTopic {
        topic: String,
        is_copied: bool,
    },
    /// Pauses the flow, until a time in milliseconds since 1970 or until somebody resumes it.
    Pause {
        until_ms: Option<i64>,
    },
    /// Resumes the flow, unless somebody has changed this end of its pause since.
    EndPause(PauseEnd),
    /// Removes all that this target stores in place of the file: changed keys, a creation or a deletion.
    Reset {
        target: String,
    },
}

impl Edit {
    fn resumes(&self) -> bool {
        matches!(self, Self::Change(settings) if settings.get("paused").is_some_and(|paused| *paused != true))
    }
}

impl Author {
    pub(super) fn setting(&self, value: &impl serde::Serialize) -> Setting {
        Setting {
            value: serde_json::to_string(value).unwrap_or_default(),
            changed_by: self.name.clone(),
            reason: self.reason.clone(),
            at_ms: unix_ms(),
        }
    }
}

/// A tag that differs when some setting of the flow differs.
pub fn tag_of(flow: &Flow) -> String {
    let values: Vec<(&str, Value)> =
        flow.values().into_iter().map(|(key, value)| (key.name(), value)).collect();
    let text = serde_json::to_string(&values).unwrap_or_default();
    // FNV-1a: the same in every build, so that a tag is good at each worker.
    let hash = text.bytes().fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3)
    });
    format!("\"{hash:016x}\"")
}

impl Control {
    /// Changes a flow, and gives what that did, or would do.
    pub async fn edit(&self, id: &str, edit: Edit, how: &How) -> Result<Change, ControlError> {
        if matches!(edit, Edit::Restart) && how.is_external {
            self.check_restart(id)?;
        }
        let target = self.target_of(id, &edit)?;
        let kept = self.kept(&target).ok_or_else(|| ControlError::NoFlow(id.to_owned()))?;
        let failed = |source| ControlError::Target { alias: target.clone(), source };
        let mut kept = kept.lock().await;
        self.read_target(&target, &mut kept).await.map_err(failed)?;
        let (configuration, settings, before) = self.as_it_is(&target, id);
        let mut placed = self.wanted(id);
        let before = before.map(|desired| desired.flow);
        if let (Some(wanted), Some(flow)) = (&how.tag, &before)
            && *wanted != tag_of(flow)
        {
            return Err(ControlError::Outdated(tag_of(flow)));
        }
        let ends_hold = how.is_external && placed.is_held && edit.resumes();
        if ends_hold && !how.ends_hold {
            return Err(ControlError::Conflict(format!(
                "flow {id} is held by a move, and resuming it could write old records behind newer ones at {target}. `strait status` \
                 names the next step; to resume the flow anyway, run `strait flow resume {id} --force`"
            )));
        }
        placed.is_held &= !ends_hold;
        // A pause of the user must not take over those with which a move waits for a transaction.
        let mut edited = before.clone();
        if let Some(Flow { paused_topics, .. }) = &mut edited {
            paused_topics.truncate(paused_topics.len().saturating_sub(blocked_partitions(&placed).len()));
        }
        let (records, mut after) = self.prepare((&target, id), edit.clone(), edited, how).await?;
        after.iter_mut().for_each(|after| obey(after, &placed));
        match (before.as_ref().filter(|_| how.is_external), &after) {
            (Some(before), Some(after)) => {
                self.check_moved_topics_stay(before, after)?;

                self.check_gateway_can_follow(before, after)?;
            }
            (Some(deleted), None) => self.check_not_moving(deleted)?,
            (None, _) => {}
        }
        let mut change = Change::new(id, before.as_ref(), after.as_ref(), how.dry_run);
        if matches!(edit, Edit::Restart) {
            change.kind = ChangeKind::Restarted;
        }
        let ends = changed_end(pause_end(&settings), pause_end(&records.applied_to(settings)));
        if ends.is_some() && change.kind == ChangeKind::Unchanged {
            change.kind = ChangeKind::Changed;
        }
        change.settings.extend(ends);
        // A step of a failover must not wait for a source that hangs.
        if how.is_external {
            self.add_topics(&configuration, &mut change, (before.as_ref(), after.as_ref())).await;
        }
        // The patterns may select an added topic already, as after the target has lost its removal.
        let is_about_topics = matches!(edit, Edit::SelectTopic { .. })
            || change.settings.iter().any(|setting| ["topics", "topics_exclude"].contains(&setting.key));
        if placed.is_held && is_about_topics {
            change.warnings.push(format!("flow {id} is held by a move, so it copies no further topics yet. Leave the clients of topics that have not moved to {target} where they are"));
        }
        change.warnings.extend(
            before.as_ref().filter(|_| after.is_none()).and_then(|deleted| self.warning_of_deletion(deleted)),
        );
        if how.dry_run || change.kind == ChangeKind::Unchanged && records.is_empty() {
            return Ok(change);
        }
        let Author { name, reason } = &how.author;
        info!(flow = id, kind = ?change.kind, by = name, reason, "a flow was changed on request");
        if !records.is_empty() {
            let written = kept.write(id, records.written, records.removed).await;
            self.take_in(&target, written.map_err(failed)?);
        }
        drop(kept);
        if let Some(flow) = after.filter(|_| ends_hold) {
            self.change_placement(&target, &flow, |placement| placement.resume(&flow.source)).await?;
        }
        change.report(&how.audit);
        // An error means that nobody follows changes.
        let _ = self.0.changed.send(change.clone());
        Ok(change)
    }

    /// The records of an edit, and the flow that results. This compiles patterns, so it does not run on the caller's thread.
    async fn prepare(
        &self,
        (target, id): (&str, &str),
        edit: Edit,
        before: Option<Flow>,
        how: &How,
    ) -> Result<(Records, Option<Flow>), ControlError> {
        let (configuration, settings, _) = self.as_it_is(target, id);
        let (in_force, is_locked) = {
            let known = self.known();
            let mut changes = known.in_force(&configuration, known.overrides());
            let in_force = changes.get_mut(target).and_then(|flows| flows.remove(id));
            (in_force.unwrap_or_default(), known.file_wins && how.is_external)
        };
        let (placed, id, author) = (self.wanted(id), id.to_owned(), how.author.clone());
        let derived = self.known().derived.get(&id).cloned();
        let prepared = spawn_blocking(move || {
            let mut records = records(&id, &edit, &settings, before.as_ref(), &author)?;
            let of_file = configuration.flows.iter().find(|flow| flow.id() == id);
            records.leave_moved_topics_to(&placed);
            records.tidy(of_file, &settings);
            if is_locked && records.overrides_file(of_file.is_some(), &edit) {
                return Err(ControlError::Conflict(
                    "this daemon runs with --file-wins, so flows can be changed only in its configuration file: edit the file and run `strait config reload`".to_owned(),
                ));
            }
            let after = after(&configuration, (&id, derived), in_force, &records)?;
            Ok((records, after))
        });
        prepared.await.map_err(|error| ControlError::Configuration(error.to_string()))?
    }

    /// Adds a topic to a flow or removes it. A misspelled name would change nothing, so the source must have the topic, unless
    /// `topics` or `topics_exclude` names it.
    pub async fn select_topic(
        &self,
        id: &str,
        topic: String,
        is_copied: bool,
        how: &How,
    ) -> Result<Change, ControlError> {
        let flow = self.flow(id).ok_or_else(|| ControlError::NoFlow(id.to_owned()))?.flow;
        if !flow.topics.iter().chain(&flow.topics_exclude).any(|pattern| pattern.replace(r"\.", ".") == topic)
        {
            let source = self.source(&self.configuration(), id, &flow.source).await?;
            existing_partitions(&source, &topic, None).await?;
        }
        self.edit(id, Edit::SelectTopic { topic, is_copied }, how).await
    }

    /// Limits the rate of a topic. A misspelled name would limit nothing, so the source must have the topic.
    pub async fn limit_topic(
        &self,
        id: &str,
        topic: String,
        bytes: u64,
        how: &How,
    ) -> Result<Change, ControlError> {
        let flow = self.flow(id).ok_or_else(|| ControlError::NoFlow(id.to_owned()))?.flow;
        if flow.rate_limit_of(&topic).is_none() {
            let source = self.source(&self.configuration(), id, &flow.source).await?;
            existing_partitions(&source, &topic, None).await?;
        }
        self.edit(id, Edit::LimitTopic { topic, bytes }, how).await
    }

    fn target_of(&self, id: &str, edit: &Edit) -> Result<String, ControlError> {
        match edit {
            Edit::Create(settings) => {
                let target = settings.get("target").and_then(Value::as_str).unwrap_or_default();
                let configuration = self.configuration();
                if configuration.clusters.contains_key(target) {
                    return Ok(target.to_owned());
                }
                let known: Vec<&str> = configuration.clusters.keys().map(String::as_str).collect();
                Err(wrong("target", target, &format!("a cluster of the configuration: {}", known.join(", "))))
            }
            Edit::Reset { target } => Ok(target.clone()),
            _ => Ok(self.flow(id).ok_or_else(|| ControlError::NoFlow(id.to_owned()))?.flow.target),
        }
    }

    /// The configuration, what the target keeps of a flow, and the flow that follows.
    fn as_it_is(&self, target: &str, id: &str) -> (Configuration, Settings, Option<DesiredFlow>) {
        let known = self.known();
        let settings = known.changes.get(target).and_then(|of_target| of_target.get(id)).cloned();
        let flow = known.desired().remove(id);
        (known.configuration.clone(), settings.unwrap_or_default(), flow)
    }

    /// Says so if the clients of a pair lose their copy with this flow.
    fn warning_of_deletion(&self, flow: &Flow) -> Option<String> {
        let (id, opposite, Flow { source, target, .. }) = (flow.id(), flow.reversed().id(), flow);
        let wanted = self.wanted(&id);
        if wanted.is_derived {
            return (!wanted.is_held).then(|| format!("the records that clients write at {source} get no copy any more; `strait move {opposite} --to {source}` creates {id} again"));
        }
        (self.is_derived(&opposite) && !wanted.at_target.is_empty()).then(|| {
            format!(
                "the reverse flow {opposite} ends with flow {id}, so the records that clients write at {target} get no copy any more. \
                 To copy or move them back, first create {id} again with the same settings"
            )
        })
    }

    fn check_gateway_can_follow(&self, before: &Flow, after: &Flow) -> Result<(), ControlError> {
        let has_gateway =
            || self.gateway_board(after).presences().values().any(|one| one.counts_at(unix_ms()));
        match after.obstacle_to_gateway().filter(|_| before.obstacle_to_gateway().is_none() && has_gateway())
        {
            Some(obstacle) => Err(ControlError::Conflict(format!(
                "a gateway has run for this flow within the last 15 minutes. After this change, {obstacle}"
            ))),
            None => Ok(()),
        }
    }

    /// A fenced flow stays stopped in this process whatever is stored, so a restart would be a false promise.
    fn check_restart(&self, id: &str) -> Result<(), ControlError> {
        if self.status().states().get(id) != Some(&StateName::Fenced) {
            return Ok(());
        }
        Err(ControlError::Conflict(format!(
            "flow {id} is fenced here, because another instance took it over. Restart this process to make it a standby, \
             or send the restart to the instance that runs the flow"
        )))
    }
}

fn wrong(key: &str, value: &str, allowed: &str) -> ControlError {
    ControlError::Settings(vec![problem(key, value, allowed)])
}

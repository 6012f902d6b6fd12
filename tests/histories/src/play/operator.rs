//! An operator's changes to flows, through the REST API and the configuration file.

use anyhow::Result;
use serde_json::{Value, json};
use ureq::http::Method;

use super::applications::Applications;
use super::conversion::convert;
use super::operations::run_move;
use super::remedies::{Remedies, advised_move, follow_plan};
use super::rest::{Answer, Rest};
use super::stage::Stage;
use super::topic_commands::change_topic;
use crate::check::Circumstance;
use crate::history::{Command, Edit, MISTYPED_PATTERN, Pair, Setup};

pub(super) struct Operator {
    /// The table of each flow in the file.
    file: Vec<(Pair, Value)>,
    /// The commands that will undo the operator's pauses, limits and removals.
    undos: Vec<Command>,
}

impl Operator {
    pub(super) fn new(setup: &Setup) -> Self {
        Self { file: setup.flows.iter().map(|flow| (flow.pair, flow.keys())).collect(), undos: Vec::new() }
    }

    pub(super) fn write_files(&self, stage: &mut Stage) -> Result<()> {
        let setup = stage.facts().setup.clone();
        stage.world.configure(&setup, &Vec::from_iter(self.file.iter().map(|(_, keys)| keys.clone())))
    }

    pub(super) async fn run(
        &mut self,
        stage: &mut Stage,
        applications: &mut Applications,
        command: &Command,
    ) -> Result<()> {
        match *command {
            Command::Move(asked) => return run_move(stage, applications, asked).await,
            Command::FollowStatus => {
                return Remedies::default().try_next(stage, applications).await.map(drop);
            }
            Command::Convert(flow) => convert(stage, flow).await?,
            Command::FollowPlan => return follow_plan(stage).await,
            Command::Edit { flow, edit, in_file } => self.edit(stage, flow, edit, in_file).await,
            _ => drop(self.change(stage, command).await),
        }
        stage.facts().disturb();
        Ok(())
    }

    /// Runs a command that is a single call.
    async fn change(&mut self, stage: &mut Stage, command: &Command) -> Answer {
        let none = Value::Null;
        let (answer, undo) = match *command {
            Command::Abort(flow) => (stage.post(&format!("flows/{flow}/operation/abort"), none).await, None),
            Command::Approve(flow) => {
                (stage.post(&format!("flows/{flow}/operation/approve"), none).await, None)
            }
            Command::Rehearse { flow, isolates } => {
                let (route, body) = match isolates {
                    true => ("drills", json!({ "mode": "isolate", "isolate_ms": 20_000 })),
                    false => ("rehearse", none),
                };
                let now = stage.facts().now;
                stage.facts().rehearsed_at = Some(now);
                (stage.post(&format!("flows/{flow}/{route}"), body).await, None)
            }
            Command::Pause { flow, seconds } => {
                let query =
                    seconds.map_or(String::new(), |seconds| format!("?duration_ms={}", seconds * 1_000));
                (
                    stage.post(&format!("flows/{flow}/pause{query}"), none).await,
                    seconds.is_none().then_some(Command::Resume(flow)),
                )
            }
            // The runbooks forbid this, and `FollowPlan` checks whether Strait advises it.
            Command::Resume(flow)
                if stage.facts().status.of(flow).any(|status| status.inactive.is_some()) =>
            {
                stage.tell_result("(left out, because clients have moved)");
                (Ok(none), None)
            }
            Command::Resume(flow) => (stage.post(&format!("flows/{flow}/resume"), none).await, None),
            Command::Restart(flow) => (stage.post(&format!("flows/{flow}/restart"), none).await, None),
            Command::Limit { flow, bytes_per_second } => (
                stage
                    .post(&format!("flows/{flow}/limit"), json!({ "rate_limit_bytes": bytes_per_second }))
                    .await,
                (bytes_per_second > 0).then_some(Command::Limit { flow, bytes_per_second: 0 }),
            ),
            Command::Delete(flow) => {
                stage.facts().followed.retain(|log| log.site != flow.source);
                stage.note(Circumstance::Edit);
                (
                    stage.call(Method::DELETE, &format!("flows/{flow}"), none).await,
                    self.keys_of(flow).map(|_| Command::Create(flow)),
                )
            }
            Command::Create(flow) => match self.keys_of(flow) {
                Some(keys) => {
                    let answer = stage.post("flows", keys.clone()).await;
                    stage.observer.on_state_lost(&stage.shared_facts.borrow().setup, |one| {
                        one == flow && answer.is_ok()
                    });
                    (answer, None)
                }
                None => (Ok(none), None),
            },
            Command::Topic { flow, topic, command } => change_topic(stage, flow, topic, command).await,
            Command::SyncGroups { flow, only } => {
                let path = only.map_or("groups:sync".to_owned(), |group| format!("groups/{group}/sync"));
                (stage.post(&format!("flows/{flow}/{path}"), json!({})).await, None)
            }
            Command::SetLogLevel => {
                (stage.call(Method::PUT, "log-level", json!({ "filter": "debug" })).await, None)
            }
            Command::Verify(flow) => (interrupt_verification(stage, flow).await, None),
            Command::ResetOverrides(flow) => {
                stage.note(Circumstance::Edit);
                (stage.post("config:reset", json!({ "flow": flow.to_string() })).await, None)
            }
            Command::Drain { daemon, undo } => (
                stage.post(&format!("workers/daemon-{daemon}/drain"), json!({ "undo": undo })).await,
                (!undo).then_some(Command::Drain { daemon, undo: true }),
            ),
            Command::Move(_)
            | Command::Edit { .. }
            | Command::Convert(_)
            | Command::FollowStatus
            | Command::FollowPlan => {
                unreachable!("more than one call")
            }
        };
        // A call that has failed for want of an answer may still take effect.
        let was_refused = answer
            .as_ref()
            .is_err_and(|problem| problem.starts_with('4') || problem.starts_with("no daemon"));
        self.undos.retain(|pending| pending != command || answer.is_err());
        self.undos.extend(undo.filter(|_| !was_refused));
        stage.is_held_by_operator = !self.undos.is_empty();
        answer
    }

    fn keys_of(&self, flow: Pair) -> Option<&Value> {
        self.file.iter().find(|(pair, _)| *pair == flow).map(|(_, keys)| keys)
    }

    /// Whether an undo was refused even after the move that Strait had advised.
    pub(super) fn has_changes(&self) -> bool {
        !self.undos.is_empty()
    }

    /// Undoes the operator's own pauses, limits and removals, and reloads the file everywhere.
    pub(super) async fn undo_changes(
        &mut self,
        stage: &mut Stage,
        applications: &mut Applications,
    ) -> Result<()> {
        let mut undos = self.undos.clone();
        undos.sort_by_key(|undo| !matches!(undo, Command::Create(_)));
        let mut refused = Vec::new();
        for undo in undos {
            stage.tell(&undo);
            let refusal = self.change(stage, &undo).await.err();
            if let Some(asked) = refusal.as_deref().and_then(advised_move) {
                stage.tell(asked);
                run_move(stage, applications, asked).await?;
                stage.tell(&undo);
                refused.extend(self.change(stage, &undo).await.is_err().then_some(undo));
            }
        }
        self.undos = refused;
        stage.is_held_by_operator = false;
        if stage.facts().has(Circumstance::Edit) {
            drop(reload(stage).await);
        }
        stage.look().await
    }

    async fn edit(&mut self, stage: &mut Stage, flow: Pair, edit: Edit, in_file: bool) {
        let is_possible = {
            let facts = stage.facts();
            let setup = facts.setup.flow(flow);
            // Applications could not follow new names or offsets after a move, or along several flows.
            let is_plain =
                facts.moved.is_empty() && facts.setup.flows.len() == 1 && !facts.has(Circumstance::Latest);
            setup.is_some() && (is_plain || !matches!(edit, Edit::Rename(_) | Edit::KeepOffsets))
        };
        if !is_possible {
            stage.tell_result("(not possible now)");
            return;
        }
        stage.note(Circumstance::Edit);
        stage.facts().followed.retain(|_| !matches!(edit, Edit::Rename(_)));
        let (key, value) = edit.key_and_value();
        let answer = if in_file {
            let before = self.file.clone();
            self.file
                .iter_mut()
                .filter(|(pair, _)| *pair == flow)
                .for_each(|(_, keys)| keys[key] = value.clone());
            if let Err(error) = self.write_files(stage) {
                self.file = before;
                return stage.tell_result(format_args!("error: {error}"));
            }
            reload(stage).await
        } else {
            stage.call(Method::PATCH, &format!("flows/{flow}"), json!({ key: value })).await
        };
        if edit == Edit::MistypePattern
            && answer.is_ok_and(|answer| !answer["warnings"].to_string().contains(MISTYPED_PATTERN))
        {
            stage.facts().mistyped.insert(flow);
        }
    }
}

/// Lets every running daemon read its file, and returns the answer of the last one.
async fn reload(stage: &mut Stage) -> Answer {
    let mut answer = Err("no daemon is running".to_owned());
    for rest in Rest::of_running_daemons(&stage.world) {
        answer = rest.post("config:reload", Value::Null).await;
    }
    answer.inspect_err(|problem| stage.tell_result(format_args!("error: {problem}")))
}

async fn interrupt_verification(stage: &mut Stage, flow: Pair) -> Answer {
    let started = stage.post(&format!("flows/{flow}/verify"), json!({})).await?;
    let path = format!("flows/{flow}/verifications/{}", started["id"].as_str().unwrap_or_default());
    stage.post(&format!("{path}/pause"), Value::Null).await?;
    stage.post(&format!("{path}/resume"), Value::Null).await
}

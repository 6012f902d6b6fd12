//! Follows the next steps that Strait prints, and those of the runbooks.

use std::collections::BTreeMap;

use anyhow::Result;
use serde_json::{Value, json};
use strait_client::NewPartitions;
use ureq::http::Method;

use super::applications::Applications;
use super::operations::run_move;
use super::stage::Stage;
use super::topic_commands::change_topic;
use crate::check::{Circumstance, Failure, Symptom, check_stop, is_second_path};
use crate::history::{Command, Move, Operation, Pair, Topic, TopicCommand};

/// The states in which a partition waits for a person.
const STOPPED: [&str; 6] = ["retention_gap", "recreated", "truncated", "diverged", "refused", "shifted"];

/// The words of the first command in `text` that begins with `start`, after that beginning.
fn quoted_command<'a>(text: &'a str, start: &str) -> Option<Vec<&'a str>> {
    text.split('`').find_map(|part| part.strip_prefix(start)).map(|rest| rest.split(' ').collect())
}

/// Tries each remedy at most twice, the second time with more force.
#[derive(Default)]
pub(super) struct Remedies {
    attempts: BTreeMap<String, u32>,
}

impl Remedies {
    /// Counts an attempt, and returns whether it is the second one. Returns `None` for any later one.
    fn attempt(&mut self, remedy: String) -> Option<bool> {
        let attempts = self.attempts.entry(remedy).or_default();
        *attempts += 1;
        (*attempts <= 2).then_some(*attempts == 2)
    }

    /// Returns whether there was anything to try.
    pub(super) async fn try_next(
        &mut self,
        stage: &mut Stage,
        applications: &mut Applications,
    ) -> Result<bool> {
        let has_tried = self.follow_advice(stage).await
            || self.add_partitions(stage).await?
            || self.run_operation(stage, applications).await?
            || self.restart_partition(stage).await?;
        if has_tried {
            stage.facts().disturb();
        }
        Ok(has_tried)
    }

    /// Changes the setting that the last report or a partition names.
    async fn follow_advice(&mut self, stage: &mut Stage) -> bool {
        let summary = stage.observer.last_report().map(|report| report.summary()).unwrap_or_default();
        let details =
            Vec::from_iter(stage.facts().status.partitions.iter().map(|(_, one)| one.detail.clone()));
        let mut texts = [&summary].into_iter().chain(&details);
        let words = texts.find_map(|text| quoted_command(text, "strait flow update ")).unwrap_or_default();
        let [flow, setting] = words[..] else { return false };
        let (Some((key, value)), Some(false)) = (setting.split_once('='), self.attempt(words.join(" ")))
        else {
            return false;
        };
        update(stage, flow, key, value).await;
        stage.note(Circumstance::Edit);
        true
    }

    async fn add_partitions(&mut self, stage: &mut Stage) -> Result<bool> {
        let flows = stage.facts().status.flows.clone();
        for (_, flow) in flows {
            let words = flow
                .last_error
                .as_deref()
                .and_then(|error| quoted_command(error, "strait topic alter "))
                .unwrap_or_default();
            if let [topic, "--partitions", total, ..] = words[..]
                && let Some(admin) = stage.world.admin(flow.target).cloned()
                && self.attempt(format!("{} {topic} {total}", flow.target)) == Some(false)
            {
                stage.tell(format_args!(
                    "$ strait topic alter {topic} --partitions {total}   # at {}",
                    flow.target
                ));
                admin
                    .create_partitions(vec![NewPartitions { topic: topic.to_owned(), total: total.parse()? }])
                    .await?;
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Runs the operation that the status names, or else the `reverse` with which the runbooks follow every failover.
    async fn run_operation(&mut self, stage: &mut Stage, applications: &mut Applications) -> Result<bool> {
        let printed = stage.facts().status.flows.iter().find_map(|(_, flow)| flow.next_operation());
        let next = printed.or(stage.observer.awaiting_reverse().map(|flow| (Operation::Reverse, flow)));
        let Some((operation, flow)) = next.filter(|(_, flow)| stage.world.admin(flow.source).is_some())
        else {
            return Ok(false);
        };
        let Some(force) = self.attempt(format!("{operation} {flow}")) else { return Ok(false) };
        let asked = Move { force, ..Move::plain(operation, flow) };
        stage.tell(asked);
        run_move(stage, applications, asked).await.map(|()| true)
    }

    /// Accepts the loss at which a partition has stopped, or copies its topic again.
    async fn restart_partition(&mut self, stage: &mut Stage) -> Result<bool> {
        let partitions = stage.facts().status.partitions.clone();
        for (flow, partition) in partitions {
            let (name, state) = (&partition.topic, partition.state.as_str());
            if !STOPPED.contains(&state) || stage.facts().status.of(flow).any(|status| status.is_resting()) {
                continue;
            }
            let Some(is_second) = self.attempt(format!("{flow} {name} {state}")) else { continue };
            stage.tell_result(format_args!(
                "{name}-{} of {flow} is {state}: {}",
                partition.partition, partition.detail
            ));
            let failure = check_stop(&stage.facts(), flow, &partition).filter(|_| state != "shifted");
            stage.fail(failure)?;
            let is_second_path = is_second_path(&stage.facts(), flow, &partition);
            match (Topic::named(name), state) {
                _ if is_second_path => {
                    stage.tell(format_args!("$ strait flow topic remove {flow} {name}"));
                    drop(stage.post(&format!("flows/{flow}/topics/{name}/remove"), Value::Null).await);
                    stage.facts().refused_paths.insert((flow, name.clone()));
                }
                (_, "refused") => update(stage, &flow.to_string(), "on_refused", "skip").await,
                (Some(topic), _) if is_second || state == "shifted" => {
                    stage.tell(Command::Topic { flow, topic, command: TopicCommand::Recopy });
                    drop(change_topic(stage, flow, topic, TopicCommand::Recopy).await);
                }
                (_, "shifted") => continue,
                _ => update(stage, &flow.to_string(), &format!("on_{state}"), "continue").await,
            }
            return Ok(true);
        }
        Ok(false)
    }
}

async fn update(stage: &mut Stage, flow: &str, key: &str, value: &str) {
    stage.tell(format_args!("$ strait flow update {flow} {key}={value}"));
    drop(stage.call(Method::PATCH, &format!("flows/{flow}"), json!({ key: value })).await);
}

pub(super) async fn follow_plan(stage: &mut Stage) -> Result<()> {
    let Ok(plan) = stage.post("config:plan", json!({})).await else { return Ok(()) };
    let advice = plan["hidden"].as_array().into_iter().flatten().filter_map(|hidden| hidden["undo"].as_str());
    for flow in advice.filter_map(|command| Pair::parse(command.strip_prefix("strait flow resume ")?)) {
        stage.tell(Command::Resume(flow));
        let is_failed_over = stage.facts().status.of(flow).any(|status| status.is_failed_over());
        if stage.post(&format!("flows/{flow}/resume"), Value::Null).await.is_ok() && is_failed_over {
            stage.fail([Failure::new(
                Symptom::AdviceUndoesMove,
                format!("Strait advised resuming {flow}, which has failed over, and did so"),
            )])?;
        }
    }
    Ok(())
}

//! An operator's commands for one topic of a flow.

use serde_json::{Value, json};

use super::rescue::Before;
use super::rest::Answer;
use super::stage::Stage;
use crate::check::{Circumstance, Facts, written_name};
use crate::history::{Command, Pair, Topic, TopicCommand};

/// The name by which the flow knows the topic.
fn source_name(facts: &Facts, flow: Pair, topic: Topic) -> String {
    if facts.setup.sites().contains(&flow.source) {
        written_name(facts, flow.source, topic)
    } else {
        topic.to_string()
    }
}

/// Also returns the command that undoes this one, if that is needed.
pub(super) async fn change_topic(
    stage: &mut Stage,
    flow: Pair,
    topic: Topic,
    command: TopicCommand,
) -> (Answer, Option<Command>) {
    use TopicCommand::*;
    let (verb, body, undo) = match command {
        Pause => ("pause", json!({}), Some(Resume)),
        Resume => ("resume", json!({}), None),
        Remove => ("remove", Value::Null, Some(Add)),
        Add => ("add", Value::Null, None),
        Limit => ("limit", json!({ "rate_limit_bytes": 50_000 }), None),
        Recopy => ("recopy", Value::Null, None),
        Restore => ("restore", Value::Null, None),
        Prune => ("prune", Value::Null, None),
        Skip => ("skip?reason=test", json!({ "partition": 0 }), None),
        ResetToEarliest => ("reset", json!({ "to": "earliest" }), None),
        ResetToLatest => ("reset", json!({ "to": "latest" }), None),
    };
    let name = source_name(&stage.facts(), flow, topic);
    let before =
        if matches!(command, Recopy | Restore) { Before::read(stage, flow, topic).await } else { None };
    let answer = stage.post(&format!("flows/{flow}/topics/{name}/{verb}"), body).await;
    if let Some((before, remote)) =
        before.zip(answer.as_ref().ok().and_then(|answer| answer["remote_topic"].as_str()))
    {
        let renumbered = answer.as_ref().ok().and_then(|answer| answer["renumbered_records"].as_u64());
        let of_offsets = match renumbered.filter(|_| command == Restore) {
            Some(renumbered) => before.judge_offsets(stage, renumbered as usize).await,
            None => None,
        };
        let failure = of_offsets.into_iter().chain(before.judge(stage, remote, command == Restore).await);
        // A failure that ends the history does so at the next look.
        drop(stage.fail(failure));
    }
    if !answer.as_ref().is_err_and(|problem| problem.starts_with('4')) {
        let facts = &mut *stage.facts();
        if command == ResetToEarliest {
            facts.topic(topic).reset_at = Some(stage.now());
        }
        let (is_latest, is_deleted) =
            (facts.has(Circumstance::Latest), matches!(command, Recopy | Restore | Prune));
        facts.circumstances.insert(if is_deleted || verb == "reset" || command == Skip {
            Circumstance::Recopy
        } else {
            Circumstance::Edit
        });
        // The move has left the topic behind on purpose, and Strait says that the resting flow does not copy it now.
        let stays_behind = command == Add
            && answer
                .as_ref()
                .is_ok_and(|change| change["warnings"].to_string().contains("is held by a move"));
        facts.followed.retain(|log| !is_deleted || !log.is_of(topic));
        let behind = if is_deleted && is_latest { facts.setup.sites_behind(flow) } else { [].into() };
        facts.each_record(Some(topic), |record| {
            record
                .not_expected_at
                .extend((stays_behind && record.log.site == flow.source).then_some(flow.target));
            record.may_vanish |= is_deleted;
            record.destroyed_at.extend(is_deleted.then_some(flow.target));
            record.not_expected_at.extend(&behind);
            record.may_repeat |= command == ResetToEarliest;
        });
    }
    // The manual says that a recopy which does not finish leaves the topic paused.
    let is_left_paused = answer.as_ref().is_err_and(|problem| {
        (problem.contains("`strait flow resume ") && problem.contains(" --topic "))
            || matches!(command, Recopy | Restore) && problem.starts_with("timeout")
    });
    (answer, undo.or(is_left_paused.then_some(Resume)).map(|command| Command::Topic { flow, topic, command }))
}

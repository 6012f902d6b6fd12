//! The operator accepts the losses and differences that the status names.

use anyhow::Result;
use serde_json::{Value, json};
use ureq::http::Method;

use super::stage::Stage;
use crate::check::check_difference;

/// More than a history has topics in all its flows.
const MOST_COMMANDS: usize = 40;

/// Returns what was accepted.
pub(super) async fn accept(stage: &mut Stage, flow: &str, topic: &str) -> Vec<Value> {
    stage.tell(format_args!("$ strait repair accept {flow} {topic}"));
    let answer =
        stage.post(&format!("flows/{flow}/topics/{topic}/accept"), json!({})).await.unwrap_or_default();
    let accepted = answer["accepted"].as_array().cloned().unwrap_or_default();
    accepted.iter().for_each(|one| stage.tell_result(one));
    accepted
}

/// Follows each step that accepts something, except in topics with a stopped partition. Returns whether anything was accepted.
pub(super) async fn accept_open_losses(stage: &mut Stage) -> Result<bool> {
    let mut has_accepted = false;
    for _ in 0..MOST_COMMANDS {
        if stage.rest().is_none() {
            break;
        }
        let health = stage.call(Method::GET, "health", Value::Null).await.unwrap_or_default();
        let sets = health["topic_sets"].as_array().into_iter().flatten();
        let problems = Vec::from_iter(sets.filter_map(|set| set["problems"].as_array()).flatten());
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let is_stopped = |step: &Value| {
            problems
                .iter()
                .any(|one| one["code"] == "partition_stopped" && one["step"]["command"] == step["command"])
        };
        let Some(problem) =
            problems.iter().find(|one| one["step"]["action"] == "accept" && !is_stopped(&one["step"]))
        else {
            break;
        };
        let (flow, topic) = (text(&problem["flow"]), text(&problem["step"]["topic"]));
        let accepted = accept(stage, &flow, &topic).await;
        let failure = accepted
            .iter()
            .find_map(|one| check_difference(&stage.facts(), &flow, &topic, &text(&one["reason"])));
        stage.fail(failure)?;
        if accepted.is_empty() {
            break;
        }
        has_accepted = true;
    }
    Ok(has_accepted)
}

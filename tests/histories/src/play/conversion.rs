//! `strait flow convert`, with the calls that the command makes.

use std::time::Duration;

use anyhow::Result;
use serde_json::Value;

use super::stage::Stage;
use super::topic_commands::change_topic;
use crate::check::{Circumstance, Failure, Symptom, check_conversion};
use crate::history::{Command, Pair, Topic, TopicCommand};

/// For the flow's restart, and for its new copies.
const PATIENCE: Duration = Duration::from_secs(80);

pub(super) async fn convert(stage: &mut Stage, flow: Pair) -> Result<()> {
    let is_possible = {
        let facts = stage.facts();
        // Applications could not follow new names or offsets after a move, or along several flows.
        matches!(facts.setup.flows[..], [only] if only.pair == flow) && facts.moved.is_empty()
    };
    if !is_possible {
        stage.tell_result("(not possible now)");
        return Ok(());
    }
    stage.note(Circumstance::Edit);
    let Ok(answer) = stage.post(&format!("flows/{flow}/convert"), Value::Null).await else { return Ok(()) };
    stage.facts().followed.clear();
    let topics = answer["topics"].as_array().into_iter().flatten();
    let repairs = Vec::from_iter(topics.filter_map(|one| {
        let command = match (one["action"].as_str()?, &one["earlier_copy"]) {
            ("recopy", _) => TopicCommand::Recopy,
            ("copy", Value::String(copy)) if *copy != one["topic"] => TopicCommand::Prune,
            _ => return None,
        };
        Some((Topic::named(one["topic"].as_str()?)?, command))
    }));
    let began = stage.now();
    let has_restarted = |stage: &Stage| {
        let facts = stage.facts();
        let mut partitions = facts.status.partitions.iter().map(|(_, one)| one);
        !facts.status.partitions.is_empty()
            && partitions.all(|one| one.remote_topic == one.topic && one.state != "waiting")
    };
    loop {
        stage.pause(Duration::from_secs(4)).await?;
        stage.look().await?;
        if has_restarted(stage) {
            break;
        } else if stage.now() > began + PATIENCE {
            return stage
                .fail([Failure::new(Symptom::Stuck, format!("{flow} has not restarted as a standby"))]);
        }
    }
    for (topic, command) in repairs {
        stage.tell(Command::Topic { flow, topic, command });
        drop(change_topic(stage, flow, topic, command).await);
    }
    stage.look().await?;
    let failure = check_conversion(&stage.facts(), flow);
    stage.fail(failure)
}

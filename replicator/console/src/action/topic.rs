//! Actions on a topic.

use super::field::{Field, Kind};
use super::{Action, Risk};
use crate::view::Partition;

/// What can be done with a topic whose partitions are in these states.
pub(crate) fn all(flow: &str, topic: &str, partitions: &[Partition<'_>]) -> Vec<Action> {
    let action = |name: &str, verb, effect, fields, risk| {
        let route = format!("/v1/flows/{{flow}}/topics/{{topic}}/{name}");
        let command = ["flow", "topic", name, flow, topic];
        Action { fields, risk, ..Action::new(verb, effect, (&route, &[flow, topic]), &command) }
    };
    let chosen =
        || Field::new("partitions", "Partitions", "Such as 0, 3. Empty: all.", Kind::Numbers, "--partition");
    let paused = partitions.iter().filter(|one| one.state == "paused").count();
    let mut actions = Vec::new();
    if paused == 0 || paused < partitions.len() {
        let effect = "Partitions of this topic are not copied until they are resumed.";
        actions.push(action("pause", "Pause", effect, vec![chosen(), Field::reason(false)], Risk::Low));
    }
    if paused > 0 {
        let effect = "Copying continues where it stopped.";
        actions.push(action("resume", "Resume", effect, vec![chosen(), Field::reason(false)], Risk::Low));
    }
    let hint = "earliest, latest, an offset, or a time such as 2026-12-24T08:00:00Z.";
    let to = Field::new("to", "Copy from", hint, Kind::Position, "--to-").required("");
    let effect =
        "Continues from another offset: records before it are skipped, records after it are copied again.";
    actions.push(action("reset", "Reset", effect, vec![to, chosen(), Field::reason(true)], Risk::Records));

    let refused = partitions.iter().find(|one| one.state == "refused").map(|one| one.partition.to_string());
    let hint = "Leave it empty to skip the refused record that blocks the partition.";
    let fields = vec![
        Field::new("partition", "Partition", "", Kind::Number, "--partition")
            .required(&refused.unwrap_or_default()),
        Field::new("first_offset", "First offset", hint, Kind::Number, "--first-offset"),
        Field::new("last_offset", "Last offset", "", Kind::Number, "--last-offset"),
        Field::reason(true),
    ];
    let effect = "The record is never copied. It is listed as a loss.";
    actions.push(action("skip", "Skip a record", effect, fields, Risk::Records));
    actions
}

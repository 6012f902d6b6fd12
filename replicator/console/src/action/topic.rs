//! Actions on one topic, and on several.

use super::field::{Field, Kind, option};
use super::{Action, Risk};
use crate::view::Partition;

/// A change of a flow that applies to one topic or to several.
struct Change {
    /// The end of its route.
    name: &'static str,
    verb: &'static str,
    effect: &'static str,
    /// The command below `strait flow`, and its option for a topic.
    command: (&'static str, &'static str),
    risk: Risk,
}

const PAUSE: Change = Change {
    name: "pause",
    verb: "Pause",
    effect: "Copying stops until you resume it.",
    command: ("pause", "--topic"),
    risk: Risk::Low,
};
const RESUME: Change = Change {
    name: "resume",
    verb: "Resume",
    effect: "Copying continues where it stopped.",
    command: ("resume", "--topic"),
    risk: Risk::Low,
};
const ADD: Change = Change {
    name: "add",
    verb: "Add topics",
    effect: "The flow copies these topics too.",
    command: ("update", "--add-topic"),
    risk: Risk::Low,
};
const REMOVE: Change = Change {
    name: "remove",
    verb: "Remove",
    effect: "New records are no longer copied. Those that the target already has stay there.",
    command: ("update", "--remove-topic"),
    risk: Risk::Records,
};

fn route(name: &str) -> String {
    format!("/v1/flows/{{flow}}/topics/{{topic}}/{name}")
}

impl Change {
    fn of_one(self, flow: &str, topic: &str, fields: Vec<Field>) -> Action {
        let action = Action::new(
            self.verb,
            self.effect,
            (&route(self.name), &[flow, topic]),
            &["flow", self.command.0, flow],
        );
        Action { fields, fixed_options: option(self.command.1, topic), risk: self.risk, ..action }
    }

    fn of_several(self, flow: &str, kind: Kind) -> Action {
        let topics =
            Field::new("topics", "Topics", "Names, separated by commas.", kind, self.command.1).required("");
        let action = Action::new(
            self.verb,
            self.effect,
            (&route(self.name), &[flow]),
            &["flow", self.command.0, flow],
        );
        Action { fields: vec![topics, Field::reason(false)], risk: self.risk, ..action }
    }
}

pub(crate) fn add(flow: &str) -> Action {
    ADD.of_several(flow, Kind::OtherTopics)
}

pub(crate) fn of_selection(flow: &str) -> [Action; 3] {
    [PAUSE, RESUME, REMOVE].map(|change| change.of_several(flow, Kind::SelectedTopics))
}

fn repair(flow: &str, topic: &str, name: &str, verb: &str, effect: &str) -> Action {
    let action = Action::new(verb, effect, (&route(name), &[flow, topic]), &["repair", name, flow, topic]);
    Action { fields: vec![Field::reason(true)], risk: Risk::Loss, ..action }
}

pub(crate) fn accept(flow: &str, topic: &str) -> Action {
    let effect = "The topic's losses and differences no longer count as problems, and partitions that have stopped at a loss continue.";
    Action { risk: Risk::Records, ..repair(flow, topic, "accept", "Accept the loss", effect) }
}

pub(crate) fn restore(flow: &str, topic: &str) -> Action {
    let effect = "Gives the source the history that only the remote topic has, and then recopies the topic. Records that had no copy yet are lost.";
    repair(flow, topic, "restore", "Restore", effect)
}

pub(crate) fn prune(flow: &str, topic: &str) -> Action {
    repair(
        flow,
        topic,
        "prune",
        "Prune",
        "Deletes the remote topic, whose original the source no longer has.",
    )
}

/// What can be done with a topic whose partitions are in these states.
pub(crate) fn all(flow: &str, topic: &str, partitions: &[Partition<'_>]) -> Vec<Action> {
    let action =
        |name, verb, effect, fields, risk| Action { fields, risk, ..repair(flow, topic, name, verb, effect) };
    let chosen =
        || Field::new("partitions", "Partitions", "Such as 0, 3. Empty: all.", Kind::Numbers, "--partition");
    let paused = partitions.iter().filter(|one| one.state == "paused").count();
    let mut actions = Vec::new();
    if paused == 0 || paused < partitions.len() {
        actions.push(PAUSE.of_one(flow, topic, vec![chosen(), Field::reason(false)]));
    }
    if paused > 0 {
        actions.push(RESUME.of_one(flow, topic, vec![chosen(), Field::reason(false)]));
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
    let effect = "Saves the records that only the remote topic has, deletes it, and copies all records of the source again.";
    actions.extend([
        restore(flow, topic),
        repair(flow, topic, "recopy", "Recopy", effect),
        REMOVE.of_one(flow, topic, vec![Field::reason(false)]),
    ]);
    actions
}

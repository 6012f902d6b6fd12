//! Moves of clients, and the actions that carry out a pair's next step.

use std::collections::BTreeSet;

use strait_health::{Action as Step, NextStep};

use super::field::{Field, Kind};
use super::{Action, Risk, flow, topic};
use crate::pair::{Extent, Pair};

/// None if the step only shows something.
pub(crate) fn of_step(pair: &Pair<'_>, step: &NextStep) -> Option<Action> {
    let action = match (step.action, step.to.as_deref()) {
        (Step::MoveAcceptingLoss, Some(to)) => unplanned(pair, &step.flow, to),
        (Step::Move, Some(to)) if pair.sets.iter().any(|set| set.producers_at.as_deref() == Some(to)) => {
            copy_back(planned(pair, &step.flow, to))
        }
        (Step::Move, Some(to)) => planned(pair, &step.flow, to),
        (Step::Reverse, _) => copy_back(of_operation(&step.flow, "reverse", "Copy back", "")),
        (Step::Approve, _) => approve(pair, &step.flow),
        (Step::Resume, _) => flow::resume(&step.flow),
        (Step::Accept, _) => topic::accept(&step.flow, step.topic.as_deref()?),
        (Step::Restore, _) => topic::restore(&step.flow, step.topic.as_deref()?),
        (Step::RemoveLimit, _) => flow::limit_rate(&step.flow, "0"),
        _ => return None,
    };
    Some(Action { id: format!("next-{}", pair.id), is_next_step: true, ..action })
}

/// The moves besides the next step. A row has one for each standby that is up, and its dialog can accept a loss. A page also has
/// a button for an unplanned move, whatever the state is.
pub(crate) fn on_offer(pair: &Pair<'_>, extent: Extent) -> Vec<Action> {
    let urged = pair
        .next_step()
        .filter(|step| step.action == Step::MoveAcceptingLoss)
        .and_then(|step| step.to.as_deref());
    let (can_be_planned, mut actions) = (pair.operation().is_none(), Vec::new());
    let destinations = if extent == Extent::Row { pair.standbys() } else { destinations(pair) };
    for to in destinations.into_iter().filter(|to| Some(*to) != urged) {
        if can_be_planned && !pair.is_down(to) {
            actions.push(planned(pair, pair.id, to));
        }
        if extent == Extent::Page || !can_be_planned && !pair.is_down(to) {
            actions.push(unplanned(pair, pair.id, to));
        }
    }
    actions
}

/// Either cluster can be the one that survives an operation, or the right one if nobody knows where clients work. No move can open
/// a cluster that is down.
pub(crate) fn destinations<'a>(pair: &Pair<'a>) -> BTreeSet<&'a str> {
    let is_open = pair.operation().is_some() || pair.sets.iter().any(|set| set.consumers_at.is_none());
    let mut clusters = if is_open { BTreeSet::from(pair.clusters) } else { pair.standbys() };
    clusters.retain(|cluster| !pair.is_down(cluster));
    clusters
}

/// A move stays a planned one for as long as the active cluster answers Strait, even if that cluster is of no use to clients.
pub(crate) fn forced_failovers(pair: &Pair<'_>) -> Vec<Action> {
    let action = |to: &str| {
        let from = pair.other(to);
        let effect = format!(
            "Moves clients to {} at once, even if {from} still answers. Strait then brings {from} up to date.",
            pair.address(to)
        );
        let (flow, verb) = (format!("{from}--{to}"), format!("Force a failover to {to}"));
        let action =
            Action::new(&verb, &effect, ("/v1/flows/{flow}/failover", &[&flow]), &["failover", "now", &flow]);
        Action { fields: vec![topics(), Field::reason(true)], risk: Risk::Loss, ..action }
    };
    destinations(pair).into_iter().map(action).collect()
}

pub(crate) fn abort(flow: &str) -> Action {
    let effect = "Rolls back the changes that the operation has made. If a cluster is lost, make an unplanned move instead.";
    of_operation(flow, "operation/abort", "Abort", effect)
}

fn approve(pair: &Pair<'_>, flow: &str) -> Action {
    let effect = pair.operation().map(|operation| {
        format!(
            "The {} begins at once. Afterwards, clients work at {}.",
            operation.kind,
            pair.address(&operation.to)
        )
    });
    of_operation(flow, "operation/approve", "Approve", &effect.unwrap_or_default())
}

fn of_operation(flow: &str, path: &str, verb: &str, effect: &str) -> Action {
    let (route, name) = (format!("/v1/flows/{{flow}}/{path}"), path.trim_start_matches("operation/"));
    Action {
        fields: vec![Field::reason(false)],
        ..Action::new(verb, effect, (&route, &[flow]), &["failover", name, flow])
    }
}

fn planned(pair: &Pair<'_>, flow: &str, to: &str) -> Action {
    let effect = format!("Clients move to {}, and Strait copies back from there.", pair.address(to));
    Action {
        id: format!("move-{}-{to}", pair.id),
        fields: fields(to, false),
        risk: Risk::Move,
        ..Action::new(&format!("Move to {to}"), &effect, ("/v1/flows/{flow}/move", &[flow]), &["move", flow])
    }
}

fn unplanned(pair: &Pair<'_>, flow: &str, to: &str) -> Action {
    Action {
        id: format!("unplanned-{}-{to}", pair.id),
        verb: format!("Unplanned move to {to}"),
        effect: format!(
            "Clients move to {}, even if the other cluster does not answer. Strait brings that cluster up to date when it returns.",
            pair.address(to)
        ),
        fields: fields(to, true),
        risk: Risk::Loss,
        ..planned(pair, flow, to)
    }
}

fn copy_back(mut action: Action) -> Action {
    action.fields.retain(|field| field.kind == Kind::Fixed);
    action
        .fields
        .extend([force("Accept a rebuilt cluster whose topics are not empty"), Field::reason(false)]);
    let effect =
        "Closes the cluster that clients have left to writes, and brings it up to date. No client moves.";
    Action { verb: "Copy back".to_owned(), effect: effect.to_owned(), risk: Risk::Move, ..action }
}

fn fields(to: &str, accepts_loss: bool) -> Vec<Field> {
    let loss = "Accept the loss of uncopied records if the active cluster does not answer";
    let choices = Kind::Choice(&[
        ("export", "Leave them aside; Strait has saved them in a topic of their own"),
        ("replay", "Replay them: produce them again, after the newer records"),
        ("drop", "Leave them aside, even if Strait cannot save them"),
    ]);
    let hint = "An earlier unplanned move may have left such records. By default they stay aside.";
    vec![
        Field::new("to", "", "", Kind::Fixed, "--to").required(to),
        topics(),
        Field::new("unsent", "Records that only the destination has", hint, choices, "--unsent").folded(),
        force("Move even if a readiness check has failed"),
        Field::new("accept_loss", loss, "", Kind::Flag(accepts_loss), "--accept-loss").folded(),
        Field::reason(true),
    ]
}

fn topics() -> Field {
    let hint = "Names or patterns, separated by commas. Leave it empty to move all topics.";
    Field::new("topics", "Only these topics", hint, Kind::Names, "--topics").folded()
}

fn force(label: &'static str) -> Field {
    Field::new("force", label, "", Kind::Flag(false), "--force").folded()
}

//! Actions on a flow, its groups and its verifications.

use super::field::{Field, Kind, option};
use super::{Action, Risk};
use crate::view::{Flow, Verification};

/// What can be done with a flow in its present state. `limit` is its rate limit, if that is known.
pub(crate) fn controls(flow: &Flow<'_>, limit: Option<&str>) -> Vec<Action> {
    let id = flow.id;
    let mut actions = match flow.state {
        _ if flow.is_held() => Vec::new(),
        "paused" => vec![resume(id)],
        _ => vec![pause(id)],
    };
    // A flow that is stopped here does not start again by a restart.
    if !flow.is_held() && !["fenced", "paused"].contains(&flow.state) {
        let effect = "The flow reconnects and resumes exactly where it stopped.";
        actions.push(Action::of_flow(id, "restart", "Restart", effect));
    }
    actions.push(limit_rate(id, limit.unwrap_or_default()));
    actions
}

/// The field begins with the value `limit`.
pub(super) fn limit_rate(flow: &str, limit: &str) -> Action {
    let hint = "0 is no limit, and 1000000 is 1 MB/s.";
    let bytes = Field::new("rate_limit_bytes", "Bytes per second", hint, Kind::Number, "--limit");
    Action {
        fields: vec![bytes.required(limit), Field::reason(false)],
        command: ["flow", "update", flow].map(str::to_owned).to_vec(),
        ..Action::of_flow(flow, "limit", "Limit rate", "Limits how fast the flow reads from its source.")
    }
}

pub(crate) fn accept_difference(flow: &str, name: &str) -> Action {
    let effect = "The difference stays listed, but no longer needs attention or holds up a move, until one of its values changes.";
    let call = ("/v1/flows/{flow}/differences:accept", &[flow][..]);
    Action {
        id: format!("accept-{name}"),
        object: name.to_owned(),
        fields: vec![Field::new("name", "", "", Kind::Fixed, "").required(name), Field::reason(true)],
        ..Action::new("Accept", effect, call, &["repair", "accept", flow])
    }
}

pub(super) fn resume(flow: &str) -> Action {
    Action::of_flow(flow, "resume", "Resume", "The flow copies from where it stopped.")
}

fn pause(flow: &str) -> Action {
    let hint = "The flow then resumes automatically, and the alerts about its lag stay quiet until then.";
    let minutes =
        Field { is_parameter: true, ..Field::new("duration_ms", "Minutes", hint, Kind::Minutes, "--for") };
    let effect = "The flow neither reads nor writes until it is resumed. Its lag grows meanwhile.";
    Action { fields: vec![minutes, Field::reason(false)], ..Action::of_flow(flow, "pause", "Pause", effect) }
}

pub(crate) fn delete(flow: &str) -> Action {
    let effect = "Nothing is copied any more. The remote topics and the positions stay at the target.";
    Action {
        method: "DELETE",
        fields: vec![Field::reason(false)],
        risk: Risk::Loss,
        ..Action::new("Delete flow", effect, ("/v1/flows/{flow}", &[flow]), &["flow", "delete", flow])
    }
}

pub(crate) fn sync_groups(flow: &str) -> Action {
    let effect = "Commits the translated offsets of all groups at the target now. An offset is never moved back there.";
    Action::new(
        "Sync groups",
        effect,
        ("/v1/flows/{flow}/groups:sync", &[flow]),
        &["tools", "group", "sync", flow],
    )
}

pub(crate) fn sync_group(flow: &str, group: &str) -> Action {
    let effect =
        "Commits the group's translated offsets at the target now. An offset is never moved back there.";
    let call = ("/v1/flows/{flow}/groups/{group}/sync", &[flow, group][..]);
    Action::new("Sync group", effect, call, &["tools", "group", "sync", flow, group])
}

/// Starts a verification, or pauses or resumes the newest one.
pub(crate) fn of_verification(flow: &str, newest: Option<&Verification>) -> Vec<Action> {
    let change = |verb, name: &str, effect| {
        let (flow, id) = newest.map_or((flow, ""), |newest| (newest.flow.as_str(), newest.id.as_str()));
        let route = format!("/v1/flows/{{flow}}/verifications/{{verification}}/{name}");
        let action = Action::new(verb, effect, (&route, &[flow, id]), &["flow", "verify", flow]);
        Action { has_dry_run: false, fixed_options: option(&format!("--{name}"), id), ..action }
    };
    let effect =
        "Compares source and target record by record. It reads both clusters while the flow keeps copying.";
    let start = Action {
        fields: vec![
            Field::new(
                "topics",
                "Topics",
                "Names or patterns, separated by commas. Leave it empty for all topics.",
                Kind::Names,
                "--topic",
            ),
            Field::new(
                "sample",
                "Percent of the records",
                "More than 0, and at most 100. Leave it empty to compare all records.",
                Kind::Percent,
                "--sample",
            ),
        ],
        has_dry_run: false,
        ..Action::of_flow(flow, "verify", "Verify", effect)
    };
    match newest.map(|newest| newest.state) {
        Some("running") => {
            vec![change("Pause verification", "pause", "It stops reading until you resume it.")]
        }
        Some("paused" | "failed") => {
            vec![change("Resume verification", "resume", "It continues where it stopped."), start]
        }
        _ => vec![start],
    }
}

//! Operations and drills that are possible now.

use super::field::{Field, Kind};
use super::{Action, Risk};
use crate::view::{Failover, Flow};

/// The operations that can begin, or what can be done with the one that has not ended.
pub(crate) fn operations(flow: &Flow<'_>, failover: &Failover) -> Vec<Action> {
    if let Some(current) = &failover.current {
        let told = |name: &str, verb, effect: &str| {
            let route = format!("/v1/flows/{{flow}}/operation/{name}");
            let action = Action::new(verb, effect, (&route, &[flow.id]), &["flow", name, flow.id]);
            Action { fields: vec![Field::reason(false)], ..action }
        };
        let approve = (current.state == "awaiting_approval")
            .then(|| told("approve", "Approve", &format!("The {} begins at once.", current.kind)));
        let abort = failover
            .can_abort
            .then(|| told("abort", "Abort", "Rolls back the changes that the operation has made."));
        return approve.into_iter().chain(abort).collect();
    }
    let operation = |name, verb, effect: &str, risk| Action {
        fields: vec![Field::reason(true)],
        risk,
        ..Action::of_flow(flow.id, name, verb, effect)
    };
    let (source, target) = addresses(flow, failover);
    match clients(flow, failover) {
        Clients::AtSource => {
            let promote =
                format!("Moves clients to {target} while {} is still up. No record is lost.", flow.source);
            let fail_over = format!(
                "Moves clients to {target} at once. Records that Strait has not yet copied are missing there."
            );
            vec![
                operation("promote", "Promote", &promote, Risk::Move),
                operation("failover", "Fail over", &fail_over, Risk::Loss),
            ]
        }
        Clients::AtTarget => {
            let reverse = format!("Blocks writes to {}, and replicates back to it.", flow.source);
            let mut failback =
                operation("failback", "Fail back", &format!("Moves clients back to {source}."), Risk::Move);
            failback.fields.push(unsent());
            vec![operation("reverse", "Reverse", &reverse, Risk::Move), failback]
        }
        Clients::Elsewhere => Vec::new(),
    }
}

/// The drills that can begin.
pub(crate) fn drills(flow: &Flow<'_>, failover: &Failover) -> Vec<Action> {
    let drill = |mode, fixed_body, verb, effect: &str, risk| Action {
        fixed_body,
        fields: vec![Field::reason(risk > Risk::Low)],
        risk,
        ..Action::new(
            verb,
            effect,
            ("/v1/flows/{flow}/drills", &[flow.id]),
            &["flow", "run-drill", flow.id, mode],
        )
    };
    let (source, target) = addresses(flow, failover);
    match clients(flow, failover) {
        _ if failover.current.is_some() => Vec::new(),
        Clients::AtSource => {
            let effect = "Runs checks and sends canary records. No client notices it.";
            let rehearse = Action::of_flow(flow.id, "rehearse", "Rehearse", effect);
            let effect =
                "Pauses the flow for a while, and measures how long it takes to catch up. No client moves.";
            let mut isolate = drill("isolate", r#""mode": "isolate""#, "Isolate", effect, Risk::Low);
            isolate
                .fields
                .insert(0, Field::new("isolate_ms", "Minutes", "1 to 60. Empty: 2.", Kind::Minutes, "--for"));
            let switchover =
                format!("Really moves clients to {target} by a promote, and measures each step.");
            let fail_over =
                format!("Really moves clients to {target} by a failover, which can lose records.");
            vec![
                rehearse,
                isolate,
                drill("switchover", r#""mode": "switchover""#, "Switchover drill", &switchover, Risk::Move),
                drill("failover", r#""mode": "failover""#, "Failover drill", &fail_over, Risk::Loss),
            ]
        }
        Clients::AtTarget => {
            let effect = format!("Really moves clients back to {source}, and measures each step.");
            vec![drill("failback", r#""mode": "failback""#, "Failback drill", &effect, Risk::Move)]
        }
        Clients::Elsewhere => Vec::new(),
    }
}

enum Clients {
    AtSource,
    AtTarget,
    /// The flow in the other direction moves them, or it is not known where they are.
    Elsewhere,
}

fn clients(flow: &Flow<'_>, failover: &Failover) -> Clients {
    match failover.consumers_at.as_str() {
        at if at == flow.source => Clients::AtSource,
        at if at == flow.target && flow.state != "inactive" => Clients::AtTarget,
        _ => Clients::Elsewhere,
    }
}

/// Source and target, each with its bootstrap servers.
fn addresses(flow: &Flow<'_>, failover: &Failover) -> (String, String) {
    (
        format!("{} ({})", flow.source, failover.source_bootstrap.join(", ")),
        format!("{} ({})", flow.target, failover.target_bootstrap.join(", ")),
    )
}

fn unsent() -> Field {
    let choices = Kind::Choice(&[
        ("drop", "Drop them: they stay only at the source"),
        ("export", "Export them to a topic of their own at the target"),
        ("replay", "Replay them: append them to the remote topic"),
    ]);
    let hint = "You have to choose if there are any.";
    Field::new("unsent", "Records that never reached the target", hint, choices, "--unsent")
}

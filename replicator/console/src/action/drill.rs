//! The drills that can begin now.

use super::field::{Field, Kind};
use super::{Action, Risk};
use crate::pair::Pair;
use crate::view::Flow;

pub(crate) fn all(flow: &Flow<'_>, pair: &Pair<'_>) -> Vec<Action> {
    let drill = |mode: &str, verb: &str, effect: &str, risk| Action {
        fields: vec![
            Field::new("mode", "", "", Kind::Fixed, "").required(mode),
            Field::reason(risk > Risk::Low),
        ],
        risk,
        ..Action::new(verb, effect, ("/v1/flows/{flow}/drills", &[flow.id]), &["failover", "drill", flow.id])
    };
    let (source, target) = (pair.address(flow.source), pair.address(flow.target));
    match flow.state {
        _ if pair.operation().is_some() => Vec::new(),
        "failed_over" => {
            let effect = format!("Really moves clients back to {source}, and measures each step.");
            vec![drill("failback", "Failback drill", &effect, Risk::Move)]
        }
        _ if flow.is_held() => Vec::new(),
        _ => {
            let effect =
                "Pauses the flow for a while, and measures how long it takes to catch up. No client moves.";
            let mut isolate = drill("isolate", "Isolate", effect, Risk::Low);
            isolate
                .fields
                .insert(1, Field::new("isolate_ms", "Minutes", "1 to 60. Empty: 2.", Kind::Minutes, "--for"));
            let switchover =
                format!("Really moves clients to {target} by a promote, and measures each step.");
            let fail_over =
                format!("Really moves clients to {target} by a failover, which can lose records.");
            vec![
                drill(
                    "rehearse",
                    "Rehearse",
                    "Runs checks and sends canary records. No client notices it.",
                    Risk::Low,
                ),
                isolate,
                drill("switchover", "Switchover drill", &switchover, Risk::Move),
                drill("failover", "Failover drill", &fail_over, Risk::Loss),
            ]
        }
    }
}

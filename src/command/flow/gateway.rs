//! `strait status gateway`: the instances of a pair's gateway, and their clients.

use serde_json::{Value, json};
use strait_failover::readiness::counted;

use crate::command::daemon::DaemonArguments;
use crate::command::daemon::answers::failover::{Gateway, GatewayInstance};
use crate::command::daemon::answers::parse;
use crate::command::kafka::{Columns, Output, print, print_answer};
use crate::{Failure, output};

const COLUMNS: Columns = Columns {
    all: &["instance", "address", "state", "seen_at_ms", "cluster", "reaches", "connections", "clients"],
    table: &["instance", "state", "cluster", "reaches", "connections", "clients"],
};

pub(super) fn show(daemon: &DaemonArguments, output: Output, flow: &str) -> Result<(), Failure> {
    let answer = daemon.read(&["v1", "flows", flow, "gateway"])?;
    if output.is_whole() {
        return print_answer(output, &answer);
    }
    let Gateway { cluster, phase, instances, refusals, lockouts } = parse(&answer)?;
    print(output, &COLUMNS, instances.iter().map(|instance| row(output, instance)).collect())?;
    output::tell(&format!("The gateway's active cluster is {cluster}, and its phase is {phase}."));
    for login in lockouts {
        output::tell(&format!("Since the last switch, {cluster} refuses {login}."));
    }
    for refusal in refusals {
        let attempts = counted(usize::try_from(refusal.count).unwrap_or(usize::MAX), "attempt");
        output::tell(&format!("Turned away ({}, {attempts}): {refusal}", refusal.reason));
    }
    Ok(())
}

/// What a silent instance last said may be outdated, so it counts as unknown.
fn row(output: Output, instance: &GatewayInstance) -> Vec<Value> {
    let GatewayInstance { name, address, seen_at_ms, is_silent, cluster, reaches, connections, clients } =
        instance;
    let clients = match output {
        Output::Jsonl => json!(clients),
        _ => json!(Vec::from_iter(clients.iter().map(|(id, count)| format!("{id} ({count})"))).join(", ")),
    };
    let current = |value: Value| match output {
        _ if !is_silent && !value.is_null() => value,
        Output::Table | Output::Wide => json!("unknown"),
        _ => Value::Null,
    };
    let known =
        [json!(name), json!(address), json!(if *is_silent { "silent" } else { "up" }), json!(seen_at_ms)];
    known
        .into_iter()
        .chain([json!(cluster), json!(reaches), json!(connections), clients].map(current))
        .collect()
}

//! `strait status gateway`: the instances of a pair's gateway, and their clients.

use serde_json::{Value, json};

use crate::command::daemon::DaemonArguments;
use crate::command::kafka::{Columns, Output, print, print_answer, printable};
use crate::{Failure, output};

const COLUMNS: Columns = Columns {
    all: &["instance", "address", "state", "seen_at_ms", "cluster", "reaches", "connections", "clients"],
    table: &["instance", "state", "cluster", "reaches", "connections", "clients"],
};

pub(super) fn show(daemon: &DaemonArguments, output: Output, flow: &str) -> Result<(), Failure> {
    let gateway = daemon.read(&["v1", "flows", flow, "gateway"])?;
    if output.is_whole() {
        return print_answer(output, &gateway);
    }
    let instances = gateway["instances"].as_array().into_iter().flatten();
    print(output, &COLUMNS, instances.map(|instance| row(output, instance)).collect())?;
    let [cluster, phase] =
        ["cluster", "phase"].map(|key| printable(gateway[key].as_str().unwrap_or("unknown")));
    output::tell(&format!("The gateway's active cluster is {cluster}, and its phase is {phase}."));
    Ok(())
}

/// What a silent instance last said may be outdated, so it counts as unknown.
fn row(output: Output, instance: &Value) -> Vec<Value> {
    let is_present = instance["is_silent"] == false;
    let current = |key: &str| match &instance[key] {
        value if is_present && !value.is_null() => match value.as_object() {
            Some(clients) if output != Output::Jsonl => clients
                .iter()
                .map(|(id, connections)| format!("{id} ({connections})"))
                .collect::<Vec<_>>()
                .join(", ")
                .into(),
            _ => value.clone(),
        },
        _ if matches!(output, Output::Table | Output::Wide) => json!("unknown"),
        _ => Value::Null,
    };
    let state = json!(if is_present { "up" } else { "silent" });
    let known =
        [instance["name"].clone(), instance["address"].clone(), state, instance["seen_at_ms"].clone()];
    known.into_iter().chain(["cluster", "reaches", "connections", "clients"].map(current)).collect()
}

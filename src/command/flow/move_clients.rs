//! `strait move`: one command that takes clients to a cluster, in either direction and whether or not the active cluster answers.

use std::collections::BTreeMap;

use serde_json::json;

use super::operation::{
    OperationArguments, TOPIC_COLUMNS, follow, show_plan, summary, tell_result, tell_step, tell_warnings,
};
use crate::command::daemon::answers::failover::{Operation, Plan, Report};
use crate::command::daemon::answers::flows::{Flow, Flows};
use crate::command::daemon::answers::{WithJson, parse};
use crate::command::daemon::{DaemonArguments, Request, flow, rows_of};
use crate::command::kafka::{Output, print_answer};
use crate::{Cause, Failure, output};

#[derive(clap::Args)]
#[command(
    after_help = "The exit code is 5 if the move is refused or aborted, and 3 if clients have moved but the result is not `passed`."
)]
pub(crate) struct Arguments {
    /// A flow between the two clusters, in either direction. You can leave it out if the destination has flows with only one other cluster.
    #[arg(value_parser = flow)]
    flow: Option<String>,
    /// The cluster at which clients are to work.
    #[arg(long, value_name = "CLUSTER")]
    to: String,
    /// Move even if the active cluster does not answer. Records that it has accepted and Strait has not yet copied are then missing.
    #[arg(long)]
    accept_loss: bool,
    /// What to do with records that exist only at the destination, because an earlier move with --accept-loss left them there.
    /// `export`, the default, leaves them aside and saved in a topic of their own; `replay` also produces them again; `drop` moves even if
    /// they cannot be saved.
    #[arg(long, value_parser = ["drop", "export", "replay"])]
    unsent: Option<String>,
    /// Move only the clients of the topics that match this pattern, including their consumer groups; can be repeated.
    #[arg(long, value_name = "PATTERN")]
    topics: Vec<String>,
    #[command(flatten)]
    how: OperationArguments,
    /// Output format. `wide` also prints each step, and `json` and `yaml` print the report.
    #[arg(short, long, value_enum, default_value_t = Output::Table)]
    output: Output,
    #[command(flatten)]
    daemon: DaemonArguments,
}

pub(crate) fn run(mut arguments: Arguments) -> Result<(), Failure> {
    arguments.daemon.keep_causes();
    let arguments = &arguments;
    let Arguments { to, how, daemon, output, .. } = arguments;
    let flow = match &arguments.flow {
        Some(flow) => flow.clone(),
        None => only_flow(&daemon.read_as::<Flows>(&["v1", "flows"])?.flows, to)?,
    };
    let mut body = how.options(arguments.unsent.as_deref());
    (body["to"], body["accept_loss"]) = (json!(to), json!(arguments.accept_loss));
    if !arguments.topics.is_empty() {
        body["topics"] = json!(arguments.topics);
    }
    let path = ["v1", "flows", &flow, "move"];
    let post = |is_dry| {
        how.change.begin(daemon, Request { method: "POST", body: Some(&body), ..Request::get(&path) }, is_dry)
    };
    if how.change.is_dry() {
        return show_plan(*output, &post(true)?);
    }
    how.change.confirmed(how.yes, &format!("move clients to {to}"), &|| {
        let answer = post(true)?;
        let plan: Plan = parse(&answer)?;
        if let Some(refused) = plan.refused {
            return Err(Failure::known(Cause::Conflict, refused));
        }
        tell_warnings(&plan);
        Ok((&TOPIC_COLUMNS, rows_of(&answer, "topics", &TOPIC_COLUMNS)))
    })?;
    let mut operation: WithJson<Operation> = parse(&post(false)?)?;
    let flow = operation.flow.clone();
    if !how.no_wait {
        if !operation.topics.is_empty() {
            output::tell(&format!("This move covers only these topics: {}.", operation.topics.join(", ")));
        }
        let mut instructions = Instructions::default();
        operation = follow(daemon, &flow, operation, |step| {
            if *output == Output::Wide || step.is_incomplete {
                tell_step(step);
            }
            instructions.after(&step.step, to).iter().for_each(|line| output::tell(line));
        })?;
    }
    show_end(arguments, &flow, &operation)
}

fn show_end(
    Arguments { daemon, output, .. }: &Arguments,
    flow: &str,
    operation: &WithJson<Operation>,
) -> Result<(), Failure> {
    let show = |answer| if output.is_whole() { print_answer(*output, answer) } else { Ok(()) };
    if operation.ended_at_ms.is_none() {
        output::tell(&format!(
            "The {}; `strait status {flow} operation` shows its progress.",
            summary(operation)
        ));
        return show(&operation.json);
    }
    let report: WithJson<Report> = daemon.read_as(&["v1", "flows", flow, "reports", &operation.id])?;
    show(&report.json)?;
    match &operation.aborted_because {
        Some(because) => Err(Failure::known(Cause::Conflict, format!("the move was aborted: {because}"))),
        None => tell_result(flow, &report),
    }
}

/// A flow between the destination and the one cluster that it is connected with.
fn only_flow(flows: &[Flow], to: &str) -> Result<String, Failure> {
    let by_peer = flows.iter().rev().filter_map(|flow| match (flow.source.as_str(), flow.target.as_str()) {
        (end, peer) | (peer, end) if end == to => Some((peer, flow.id.as_str())),
        _ => None,
    });
    let allowed = match Vec::from_iter(BTreeMap::from_iter(by_peer).into_values()).as_slice() {
        [only] => return Ok((*only).to_owned()),
        [] => format!(
            "a cluster of one of the flows ({})",
            Vec::from_iter(flows.iter().map(|flow| flow.id.as_str())).join(", ")
        ),
        several => format!("the name of a flow too, because {to} has several: {}", several.join(", ")),
    };
    Err(Failure::WrongInput(format!("error: --to {to}: expected {allowed}")))
}

/// Tells the operator when each kind of client is to move.
#[derive(Default)]
struct Instructions {
    is_open: bool,
    has_offsets: bool,
    has_gateway: bool,
}

impl Instructions {
    fn after(&mut self, step: &str, to: &str) -> Vec<String> {
        let mut lines = Vec::new();
        let others = if self.has_gateway { " that do not use the gateway" } else { "" };
        match step {
            "hold_gateways" => {
                self.has_gateway = true;
                return lines;
            }
            "switch_gateways" => return vec![format!("The gateway now leads its clients to {to}.")],
            "open_target" | "open_source" => {
                self.is_open = true;
                lines.push(format!("Move producers{others} to {to} now."));
            }
            "commit_groups" | "sync_groups" | "sync_groups_back" => self.has_offsets = true,
            _ => return lines,
        }
        lines.extend(
            (self.is_open && self.has_offsets).then(|| format!("Move consumers{others} to {to} now.")),
        );
        lines
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consumers_move_once_the_cluster_is_open_and_has_their_offsets() {
        for steps in
            [["commit_groups", "pause_flow", "open_target"], ["open_source", "sync_groups_back", "run_flow"]]
        {
            let mut instructions = Instructions::default();
            let lines = steps.map(|step| instructions.after(step, "west")).concat();
            assert_eq!(lines, ["Move producers to west now.", "Move consumers to west now."]);
        }
    }

    #[test]
    fn nobody_is_told_to_move_the_clients_of_a_gateway() {
        let mut instructions = Instructions::default();
        let steps = ["hold_gateways", "commit_groups", "carry_clients", "open_target", "switch_gateways"];
        let lines = steps.map(|step| instructions.after(step, "west")).concat();
        let expected = [
            "Move producers that do not use the gateway to west now.",
            "Move consumers that do not use the gateway to west now.",
            "The gateway now leads its clients to west.",
        ];
        assert_eq!(lines, expected);
    }

    #[test]
    fn the_flow_can_be_left_out_only_if_the_destination_has_one_peer() {
        let flows = [("east", "north"), ("east", "west"), ("west", "east")]
            .map(|(source, target)| json!({ "id": format!("{source}--{target}"), "source": source, "target": target, "state": "running" }))
            .map(|flow| parse(&flow).expect("a flow"));
        let found = |to| only_flow(&flows, to).ok();
        assert_eq!(
            [found("west"), found("east"), found("south")],
            [Some("east--west".to_owned()), None, None]
        );
    }
}

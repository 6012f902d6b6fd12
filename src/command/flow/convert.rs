//! `strait flow convert`: makes the target of a flow a standby. Each step begins with what the replicator shows now, so the command
//! continues where an earlier one was interrupted.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::Value;

use super::choice::FlowChoice;
use super::remote_topics::Deletion;
use super::wait;
use crate::command::daemon::answers::configuration::{Conversion, ConvertedTopic};
use crate::command::daemon::answers::flows::{Flow, PartitionList};
use crate::command::daemon::answers::parse;
use crate::command::daemon::{ChangeArguments, DaemonArguments, Request, WaitArguments, rows_of, show};
use crate::command::kafka::{Columns, Output};
use crate::{Failure, output};

const COLUMNS: Columns =
    Columns::few(&["topic", "action", "earlier_copy", "offsets_to_copy", "offsets_to_pad"]);
const QUESTION: &str = "convert the flow. A `copy` replaces its earlier one when it is complete, but a topic has no copy until its `recopy` is";
/// For the flow's restart with its new settings.
const RESTART_LIMIT: Duration = Duration::from_secs(120);

#[derive(clap::Args)]
#[command(
    after_help = "The command waits for the new copies. If you interrupt it, they continue; run it again to finish."
)]
pub(super) struct Arguments {
    #[command(flatten)]
    flow: FlowChoice,
    #[command(flatten)]
    change: ChangeArguments,
    /// Do not ask for confirmation.
    #[arg(long)]
    yes: bool,
}

pub(super) fn run(daemon: &DaemonArguments, output: Output, arguments: &Arguments) -> Result<(), Failure> {
    let Arguments { flow, change, yes } = arguments;
    let flow = flow.unmoved(daemon)?;
    let path = ["v1", "flows", flow, "convert"];
    let call = |is_dry| change.call(daemon, Request { method: "POST", ..Request::get(&path) }, is_dry);
    change.confirmed(*yes, QUESTION, &|| Ok((&COLUMNS, rows_of(&call(true)?, "topics", &COLUMNS))))?;
    let answer: Value = call(false)?;
    show(output, &answer, "topics", &COLUMNS)?;
    if change.is_dry() {
        return Ok(());
    }
    let Conversion { topics } = parse(&answer)?;
    WaitArguments::at_most(RESTART_LIMIT).until_done(&|| unfinished_restart(daemon, flow, &topics))?;
    let deletion = Deletion { daemon, flow, change, yes: true };
    for ConvertedTopic { topic, .. } in topics.iter().filter(|one| one.action == "recopy") {
        Deletion::tell_saved(&deletion.call("recopy", &[], topic, false)?);
    }
    wait::until_caught_up(daemon, Output::Table, flow, None)?;
    let renamed =
        topics.into_iter().filter(|one| one.earlier_copy.as_ref().is_some_and(|copy| *copy != one.topic));
    for topic in BTreeSet::from_iter(renamed.map(|one| one.topic).chain(deletion.unused("renamed")?)) {
        let pruned = deletion.call("prune", &[], &topic, false)?;
        Deletion::tell_saved(&pruned);
        output::tell(&format!(
            "deleted the earlier copy {}",
            pruned["remote_topic"].as_str().unwrap_or(&topic)
        ));
    }
    let Flow { target, .. } = daemon.read_as(&["v1", "flows", flow])?;
    output::tell(&format!(
        "{target} is a standby now. `strait config export FILE` prints your configuration file with these settings."
    ));
    Ok(())
}

/// Says what still runs with the old settings. A copy with other offsets has to stop before it can be replaced.
fn unfinished_restart(
    daemon: &DaemonArguments,
    flow: &str,
    topics: &[ConvertedTopic],
) -> Result<Option<String>, Failure> {
    let PartitionList { partitions, .. } = daemon.read_as(&["v1", "flows", flow, "partitions"])?;
    let stopped =
        BTreeSet::from_iter(partitions.iter().filter(|one| one.state == "diverged").map(|one| &one.topic));
    let renamed = BTreeSet::from_iter(
        partitions.iter().filter(|one| one.remote_topic != one.topic).map(|one| &one.topic),
    );
    // A worker lists only its own partitions. The others learn of the new settings before the pause with which a recopy begins.
    let (listed, is_worker) =
        (BTreeSet::from_iter(partitions.iter().map(|one| &one.topic)), wait::has_workers(daemon));
    let is_unchanged = |one: &&ConvertedTopic| {
        let is_here = !is_worker || listed.contains(&one.topic);
        renamed.contains(&one.topic) || one.action == "recopy" && is_here && !stopped.contains(&one.topic)
    };
    Ok(topics
        .iter()
        .find(is_unchanged)
        .map(|one| format!("{} is still copied with the earlier settings", one.topic)))
}

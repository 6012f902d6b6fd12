//! Offsets of a flow's groups committed at its target now, by a running replicator.

use serde_json::json;

use crate::Failure;
use crate::command::daemon::{DaemonArguments, flow, show};
use crate::command::kafka::{Columns, Output};

#[derive(clap::Args)]
pub(super) struct SyncArguments {
    /// Flow id, such as east--west.
    #[arg(value_parser = flow)]
    flow: String,
    /// Consumer group to sync. Default: all groups of the flow.
    group: Option<String>,
    /// Show the offsets that would be committed, without committing them.
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    daemon: DaemonArguments,
}

const GROUP_COLUMNS: Columns =
    Columns { all: &["id", "state", "reason", "is_memberless"], table: &["id", "state", "reason"] };
const PLACE_COLUMNS: Columns = Columns {
    all: &[
        "group",
        "topic",
        "partition",
        "remote_topic",
        "source_offset",
        "target_offset",
        "translation",
        "sync",
    ],
    table: &["group", "topic", "partition", "source_offset", "target_offset", "sync"],
};

pub(super) fn sync(arguments: &SyncArguments, output: Output) -> Result<(), Failure> {
    let flow = arguments.flow.as_str();
    let path = match &arguments.group {
        Some(group) => vec!["v1", "flows", flow, "groups", group, "sync"],
        None => vec!["v1", "flows", flow, "groups:sync"],
    };
    let answer = arguments.daemon.ask(&path, Some(&json!({ "dry_run": arguments.dry_run })))?;
    if matches!(output, Output::Table | Output::Wide) {
        show(output, &answer, "groups", &GROUP_COLUMNS)?;
    }
    show(output, &answer, "partitions", &PLACE_COLUMNS)
}

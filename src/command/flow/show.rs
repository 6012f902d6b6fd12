//! What a running replicator says of its flows.

use clap::Subcommand;
use serde_json::Value;

use super::filter::{PartitionFilter, STOPPED_AT_LOSS};
use super::topics;
use crate::command::daemon::answers::flows::{Flows, ListNotes, Partition, PartitionList, SyncStatus};
use crate::command::daemon::answers::parse;
use crate::command::daemon::{DaemonArguments, Request, WatchArguments, flow, show};
use crate::command::kafka::{Columns, Output};
use crate::{Cause, Failure};

#[derive(clap::Args)]
pub(super) struct FlowArgument {
    /// The flow's id, in the form SOURCE--TARGET, such as east--west. You can also write east->west.
    #[arg(value_parser = flow)]
    pub(super) flow: String,
    #[command(flatten)]
    pub(super) watch: WatchArguments,
}

#[derive(Subcommand)]
pub(super) enum Action {
    /// List all replication flows.
    #[command(hide = true)]
    List {
        #[command(flatten)]
        watch: WatchArguments,
    },
    /// Show the partitions of a flow and their states.
    #[command(visible_alias = "status")]
    #[command(hide = true)]
    Describe {
        #[command(flatten)]
        of: FlowArgument,
        #[command(flatten)]
        filter: PartitionFilter,
    },
    /// Show the topics of a flow, including those that are not copied, with the reason.
    #[command(hide = true)]
    Topics {
        #[command(flatten)]
        of: FlowArgument,
        /// Show only topics in this state, such as `copied`, or `orphaned` (the source topic is gone, but its copy remains).
        #[arg(long)]
        state: Option<String>,
    },
    /// Show the lag of each partition.
    #[command(hide = true)]
    Lag {
        #[command(flatten)]
        of: FlowArgument,
        #[command(flatten)]
        filter: PartitionFilter,
    },
    /// Show ranges of source offsets that were not copied, with the reason.
    #[command(visible_alias = "ledger")]
    #[command(hide = true)]
    Losses(FlowArgument),
    /// Show whether the offsets of each consumer group are synced to the target.
    #[command(hide = true)]
    Groups(FlowArgument),
    /// Show whether each ACL of the copied topics is synced to the target.
    #[command(hide = true)]
    Acls(FlowArgument),
    /// Show topic configs that differ between the source and the target, and why.
    #[command(hide = true)]
    Configs(FlowArgument),
    /// Show whether each user quota and client id quota is synced to the target.
    #[command(hide = true)]
    ClientQuotas(FlowArgument),
    /// Show whether each SCRAM user is synced to the target.
    #[command(hide = true)]
    ScramUsers(FlowArgument),
    /// Show a group's offsets at the source and at the target.
    #[command(hide = true)]
    Group {
        #[command(flatten)]
        of: FlowArgument,
        /// The consumer group to show.
        group: String,
    },
    /// Show the consumer group checkpoints in the MirrorMaker 2 checkpoints topic on the target.
    #[command(hide = true)]
    Checkpoints(FlowArgument),
    /// Show the MirrorMaker 2 heartbeats that have reached the target, from this flow and from earlier flows in a replication
    /// chain.
    #[command(hide = true)]
    Heartbeats(FlowArgument),
}

const FLOW_COLUMNS: Columns = Columns {
    all: &[
        "id",
        "state",
        "partition_count",
        "records_per_second",
        "lag_records",
        "lag_seconds",
        "records_total",
        "last_error",
    ],
    table: &["id", "state", "lag_records", "lag_seconds", "last_error"],
};
const PARTITION_COLUMNS: Columns = Columns {
    all: &["topic", "partition", "remote_topic", "state", "position", "detail"],
    table: &["topic", "partition", "state", "position", "detail"],
};
const LAG_COLUMNS: Columns = Columns {
    all: &["topic", "partition", "position", "source_end", "lag_records", "lag_seconds"],
    table: &["topic", "partition", "source_end", "lag_records", "lag_seconds"],
};
const LOSS_COLUMNS: Columns =
    Columns::few(&["topic", "partition", "first_offset", "last_offset", "at_ms", "reason"]);
const TOPIC_COLUMNS: Columns = Columns {
    all: &["topic", "remote_topic", "state", "partition_count", "running", "lag_records", "reason"],
    table: &["topic", "state", "partition_count", "lag_records", "reason"],
};
const GROUP_COLUMNS: Columns =
    Columns { all: &["id", "state", "reason", "is_memberless"], table: &["id", "state", "reason"] };
const ACL_COLUMNS: Columns = Columns {
    all: &[
        "topic",
        "pattern",
        "principal",
        "host",
        "operation",
        "permission",
        "remote_topic",
        "remote_pattern",
        "remote_operation",
        "state",
        "reason",
    ],
    table: &["topic", "principal", "operation", "permission", "state", "reason"],
};
const CONFIG_COLUMNS: Columns = Columns {
    all: &["topic", "remote_topic", "setting", "source_value", "target_value", "state", "reason"],
    table: &["topic", "setting", "state", "reason"],
};
const QUOTA_COLUMNS: Columns = Columns {
    all: &["user", "client_id", "key", "value", "target_value", "state", "reason"],
    table: &["user", "client_id", "key", "state", "reason"],
};
const USER_COLUMNS: Columns = Columns {
    all: &["user", "mechanism", "iterations", "target_iterations", "state", "reason"],
    table: &["user", "mechanism", "state", "reason"],
};
const PLACE_COLUMNS: Columns = Columns {
    all: &["topic", "partition", "remote_topic", "source_offset", "target_offset", "translation", "sync"],
    table: &["topic", "partition", "source_offset", "target_offset", "sync"],
};
const CHECKPOINT_COLUMNS: Columns = Columns {
    all: &["group", "remote_topic", "partition", "source_offset", "target_offset", "metadata", "at_ms"],
    table: &["group", "remote_topic", "partition", "source_offset", "target_offset"],
};
const HEARTBEAT_COLUMNS: Columns = Columns::few(&["topic", "source", "target", "at_ms"]);

pub(super) fn run(daemon: &DaemonArguments, output: Output, action: &Action) -> Result<(), Failure> {
    action.watch().run(&|| show_once(daemon, output, action))
}

impl Action {
    fn watch(&self) -> &WatchArguments {
        match self {
            Self::List { watch } => watch,
            Self::Describe { of, .. }
            | Self::Lag { of, .. }
            | Self::Group { of, .. }
            | Self::Topics { of, .. } => &of.watch,
            Self::Losses(of)
            | Self::Groups(of)
            | Self::Acls(of)
            | Self::Configs(of)
            | Self::ClientQuotas(of)
            | Self::ScramUsers(of)
            | Self::Checkpoints(of)
            | Self::Heartbeats(of) => &of.watch,
        }
    }
}

fn show_once(daemon: &DaemonArguments, output: Output, action: &Action) -> Result<(), Failure> {
    let read = |of: &FlowArgument, part: &str| daemon.read(&["v1", "flows", &of.flow, part]);
    let (answer, rows, columns) = match action {
        Action::List { .. } => (daemon.read(&["v1", "flows"])?, "flows", &FLOW_COLUMNS),
        Action::Describe { of, filter } => (filter.read(daemon, &of.flow)?, "partitions", &PARTITION_COLUMNS),
        Action::Topics { of, state: None } => (topics::merged(read(of, "topics")?), "topics", &TOPIC_COLUMNS),
        Action::Topics { of, state: Some(state) } => {
            let path = ["v1", "flows", &of.flow, "topics"];
            let answer =
                daemon.call(&Request { query: vec![("state", state.as_str())], ..Request::get(&path) })?;
            (topics::merged(answer.body), "topics", &TOPIC_COLUMNS)
        }
        Action::Lag { of, filter } => (filter.read(daemon, &of.flow)?, "partitions", &LAG_COLUMNS),
        Action::Losses(of) => (read(of, "ledger")?, "ledger", &LOSS_COLUMNS),
        Action::Groups(of) => (read(of, "groups")?, "groups", &GROUP_COLUMNS),
        Action::Acls(of) => (read(of, "acls")?, "acls", &ACL_COLUMNS),
        Action::Configs(of) => (read(of, "configs")?, "configs", &CONFIG_COLUMNS),
        Action::ClientQuotas(of) => (read(of, "client-quotas")?, "client_quotas", &QUOTA_COLUMNS),
        Action::ScramUsers(of) => (read(of, "scram-users")?, "scram_users", &USER_COLUMNS),
        Action::Group { of, group } => {
            let answer = daemon.read(&["v1", "flows", &of.flow, "groups", group])?;
            (answer, "partitions", &PLACE_COLUMNS)
        }
        Action::Checkpoints(of) => {
            let answer = daemon.ask(&["v1", "flows", &of.flow, "checkpoints"], None)?;
            (answer, "checkpoints", &CHECKPOINT_COLUMNS)
        }
        Action::Heartbeats(of) => {
            let answer = daemon.ask(&["v1", "flows", &of.flow, "heartbeats"], None)?;
            (answer, "heartbeats", &HEARTBEAT_COLUMNS)
        }
    };
    let ListNotes { sync, error } = parse(&answer)?;
    if let Some(SyncStatus { state: Some(state), reason: Some(reason) }) = sync
        && !reason.is_empty()
    {
        crate::output::tell(&format!("{state}: {reason}"));
    }
    if let Some(error) = error {
        // An empty list would say that there are no groups, which is not known.
        if !output.is_whole() && answer[rows].as_array().is_some_and(Vec::is_empty) {
            return Err(Failure::known(Cause::NotReady, error));
        }
        crate::output::tell(&error);
    }
    if let Action::Losses(of) = action
        && !topics::are_all_running(&parse(&read(of, "topics")?)?)
        && tell_pending_losses(&parse(&read(of, "partitions")?)?)
        && matches!(output, Output::Table | Output::Wide)
        && answer[rows].as_array().is_some_and(Vec::is_empty)
    {
        return Ok(());
    }
    let answer = if matches!(action, Action::List { .. }) && output == Output::Table {
        with_next_steps(answer)?
    } else {
        answer
    };
    show(output, &answer, rows, columns)?;
    if let Action::Describe { of, .. } = action {
        topics::tell_not_copied(&of.flow, &parse(&read(of, "topics")?)?);
    }
    Ok(())
}

/// Shows people which paused flows have failed over, and what to do next. Programs read this in the field `inactive`.
fn with_next_steps(mut answer: Value) -> Result<Value, Failure> {
    let Flows { flows } = parse(&answer)?;
    for (index, flow) in flows.iter().enumerate() {
        if let (Some(inactive), "failed_over") = (&flow.inactive, flow.shown_state()) {
            crate::output::tell(&format!("{} has failed over; {}", flow.id, inactive.next_step));
        }
        answer["flows"][index]["state"] = flow.shown_state().into();
    }
    Ok(answer)
}

/// Names the partitions that have stopped at a loss, which is recorded only once somebody accepts it. Returns whether there are any.
fn tell_pending_losses(list: &PartitionList) -> bool {
    let stopped =
        Vec::from_iter(list.partitions.iter().filter(|one| STOPPED_AT_LOSS.contains(&one.state.as_str())));
    for Partition { topic, partition, state, detail, .. } in &stopped {
        let line = format!("pending loss: {topic}:{partition} has stopped in the state {state}: {detail}");
        crate::output::tell(&line);
    }
    !stopped.is_empty()
}

//! What a running replicator says of its flows.

use serde_json::Value;

use super::filter::{PartitionFilter, STOPPED_AT_LOSS};
use super::topics;
use crate::command::daemon::answers::flows::{Flows, ListNotes, Partition, PartitionList, SyncStatus};
use crate::command::daemon::answers::parse;
use crate::command::daemon::{DaemonArguments, Request, show};
use crate::command::kafka::{Columns, Output};
use crate::{Cause, Failure};

/// A table about one flow.
pub(super) enum List {
    Partitions(PartitionFilter),
    Topics {
        state: Option<String>,
    },
    Lag(PartitionFilter),
    Losses,
    Groups,
    Acls,
    TopicConfigs,
    ClientQuotas,
    ScramUsers,
    /// The offsets of one group.
    Group(String),
    Checkpoints,
    Heartbeats,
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
    all: &[
        "topic",
        "partition",
        "remote_topic",
        "state",
        "position",
        "detail",
        "compared_until",
        "compared_at_ms",
    ],
    table: &["topic", "partition", "state", "position", "detail"],
};
const LAG_COLUMNS: Columns = Columns {
    all: &["topic", "partition", "position", "source_end", "lag_records", "lag_seconds"],
    table: &["topic", "partition", "source_end", "lag_records", "lag_seconds"],
};
const LOSS_COLUMNS: Columns =
    Columns::few(&["topic", "partition", "first_offset", "last_offset", "at_ms", "reason", "is_open"]);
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

pub(super) fn flows(daemon: &DaemonArguments, output: Output) -> Result<(), Failure> {
    let answer = daemon.read(&["v1", "flows"])?;
    let answer = if output == Output::Table { with_next_steps(answer)? } else { answer };
    show(output, &answer, "flows", &FLOW_COLUMNS)
}

pub(super) fn list(daemon: &DaemonArguments, output: Output, flow: &str, list: &List) -> Result<(), Failure> {
    let read = |part: &str| daemon.read(&["v1", "flows", flow, part]);
    let ask = |part: &str| daemon.ask(&["v1", "flows", flow, part], None);
    let mut lists_stopped_topics = false;
    let (answer, rows, columns) = match list {
        List::Partitions(filter) => (filter.read(daemon, flow)?, "partitions", &PARTITION_COLUMNS),
        List::Topics { state } => {
            let query = Vec::from_iter(state.iter().map(|state| ("state", state.as_str())));
            let answer = daemon.call(&Request { query, ..Request::get(&["v1", "flows", flow, "topics"]) })?;
            lists_stopped_topics = !topics::are_all_running(&parse(&answer.body)?);
            (topics::merged(answer.body), "topics", &TOPIC_COLUMNS)
        }
        List::Lag(filter) => (filter.read(daemon, flow)?, "partitions", &LAG_COLUMNS),
        List::Losses => (with_differences(read("ledger")?, output), "ledger", &LOSS_COLUMNS),
        List::Groups => (read("groups")?, "groups", &GROUP_COLUMNS),
        List::Acls => (read("acls")?, "acls", &ACL_COLUMNS),
        List::TopicConfigs => (read("configs")?, "configs", &CONFIG_COLUMNS),
        List::ClientQuotas => (read("client-quotas")?, "client_quotas", &QUOTA_COLUMNS),
        List::ScramUsers => (read("scram-users")?, "scram_users", &USER_COLUMNS),
        List::Group(group) => {
            (daemon.read(&["v1", "flows", flow, "groups", group])?, "partitions", &PLACE_COLUMNS)
        }
        List::Checkpoints => (ask("checkpoints")?, "checkpoints", &CHECKPOINT_COLUMNS),
        List::Heartbeats => (ask("heartbeats")?, "heartbeats", &HEARTBEAT_COLUMNS),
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
    if matches!(list, List::Losses)
        && !topics::are_all_running(&parse(&read("topics")?)?)
        && tell_pending_losses(&parse(&read("partitions")?)?)
        && matches!(output, Output::Table | Output::Wide)
        && answer[rows].as_array().is_some_and(Vec::is_empty)
    {
        return Ok(());
    }
    show(output, &answer, rows, columns)?;
    if lists_stopped_topics {
        tell_pending_losses(&parse(&read("partitions")?)?);
    }
    if matches!(list, List::Partitions(_)) {
        topics::tell_not_copied(flow, &parse(&read("topics")?)?);
    }
    Ok(())
}

/// A table lists the audit's differences below the entries of the ledger, and leaves out the entries that are no losses.
fn with_differences(mut answer: Value, output: Output) -> Value {
    let differences = answer["differences"].as_array().filter(|_| !output.is_whole()).cloned();
    if let Some((ledger, differences)) = answer["ledger"].as_array_mut().zip(differences) {
        ledger.retain(|entry| entry["reason"] != "superseded");
        ledger.extend(differences);
    }
    answer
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

//! What the preview of a move shows besides its dry run: the groups that move, the loss according to the model of health, and what
//! can hold the move up.

use std::collections::BTreeSet;

use axum::Json;
use axum::extract::{Path, Query, State};
use serde::{Deserialize, Serialize};
use strait_failover::flow_id;
use strait_http::Problem;
use strait_replicator_core::group::GroupState;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::status::GroupStatus;

use super::Console;
use crate::health::own_topics;

#[derive(Deserialize)]
pub(super) struct Direction {
    /// Clients move from the flow's target to its source.
    #[serde(default)]
    back: bool,
}

#[derive(Serialize)]
pub(super) struct Stakes {
    from: String,
    to: String,
    /// One for each set of topics that has its copy at the destination.
    losses: Vec<String>,
    /// None if this daemon does not know them.
    groups: Option<Vec<Group>>,
    /// The age of the oldest record that a planned move has to wait for.
    lag_seconds: Option<f64>,
    rate_limit_bytes: Option<u64>,
    /// Whether a failover has left records that only the destination has, and how many if they have been counted.
    has_unsent: bool,
    unsent_records: Option<u64>,
    /// The topics of heartbeats and canary records, by their names at the cluster that clients leave.
    own_topics: BTreeSet<String>,
}

#[derive(Serialize)]
struct Group {
    id: String,
    state: &'static str,
    /// By their names at the cluster that clients leave.
    topics: BTreeSet<String>,
}

pub(super) async fn of_move(
    State(console): State<Console>,
    Path(id): Path<String>,
    Query(Direction { back }): Query<Direction>,
) -> Result<Json<Stakes>, Problem> {
    let flows = console.daemon.status.flows();
    // A way back has no status until it has been derived.
    let mut ends = flows.iter().flat_map(|flow| [(&flow.source, &flow.target), (&flow.target, &flow.source)]);
    let (source, target) = ends
        .find(|(source, target)| id == flow_id::of(source, target))
        .ok_or_else(|| Problem::not_found("flow", &id))?;
    let (from, to) = if back { (target, source) } else { (source, target) };
    let health = console.daemon.health.judge(&flows);
    let sets = health.topic_sets.iter().filter(|set| {
        [&set.source, &set.target].contains(&from)
            && set.copies.first().is_some_and(|copy| copy.cluster == *to)
    });
    let leaving =
        flows.iter().find(|flow| flow.source == *from && flow.target == *to && !flow.is_synced_elsewhere);
    let groups = leaving.map(|flow| {
        flow.groups.statuses().filter(|one| one.state != GroupState::NotCopied).map(group).collect()
    });
    let (control, outbound) = (&console.daemon.health.control, flow_id::of(from, to));
    let (settings, resting) =
        (control.flow(&outbound).map(|known| known.flow), control.wanted(&flow_id::of(to, from)));
    let is_own = own_topics(settings.as_ref());
    let partitions = flows.iter().filter(|flow| flow.id == outbound).flat_map(|flow| &flow.partitions);
    Ok(Json(Stakes {
        lag_seconds: sets.clone().filter_map(|set| set.loss.seconds).reduce(f64::max),
        rate_limit_bytes: settings.map(|flow| flow.rate_limit_at(unix_ms())).filter(|limit| *limit > 0),
        has_unsent: resting.has_unsent && resting.unsent_records != Some(0),
        unsent_records: resting.unsent_records,
        own_topics: partitions.map(|one| &one.topic).filter(|topic| is_own(topic)).cloned().collect(),
        from: from.clone(),
        to: to.clone(),
        losses: sets.map(|set| set.loss.describe()).collect(),
        groups,
    }))
}

fn group(status: GroupStatus) -> Group {
    let topics = status.partitions.iter().map(|one| one.topic.to_string()).collect();
    Group { id: status.id, state: status.state.as_str(), topics }
}

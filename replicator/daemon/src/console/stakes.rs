//! What the preview of a move shows besides its dry run: the groups that move, and the loss according to the model of health.

use std::collections::BTreeSet;

use axum::Json;
use axum::extract::{Path, Query, State};
use serde::{Deserialize, Serialize};
use strait_http::Problem;
use strait_replicator_core::group::GroupState;
use strait_replicator_flow::status::GroupStatus;

use super::Console;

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
        .find(|(source, target)| id == format!("{source}--{target}"))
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
    Ok(Json(Stakes {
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

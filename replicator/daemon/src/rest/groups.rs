//! Groups of a flow, and `groups:sync`: translated offsets committed at the target now, or, as a dry run, what would be.

use std::collections::BTreeSet;

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use serde::{Deserialize, Serialize};
use strait_http::Problem;
use strait_replicator_core::copy::StateName;
use strait_replicator_flow::flow::{AskError, FlowRegistry, GroupQuestion, Groups};
use strait_replicator_flow::status::{
    DaemonStatus, FlowStatus, GroupPartitionStatus, GroupState, GroupStatus,
};
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::changes::ChangeQuery;
use super::pages::Paging;
use super::{Sources, find, find_summary, is_asked, not_running, refused};

pub(super) fn routes() -> OpenApiRouter<Sources> {
    OpenApiRouter::new()
        .routes(routes!(list_groups))
        .routes(routes!(get_group))
        .routes(routes!(sync_groups))
        .routes(routes!(sync_group))
}

/// Which groups are asked for.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct OfGroups {
    /// Only this group.
    group: Option<String>,
    /// Only groups in this state.
    #[param(value_type = Option<GroupState>)]
    state: Option<String>,
    /// Only groups that committed offsets of this topic of the source.
    topic: Option<String>,
}

/// Consumer groups of the source that committed offsets of copied topics.
#[derive(Serialize, ToSchema)]
struct GroupList {
    groups: Vec<GroupStatus>,
    /// Why groups could not be looked at the last time.
    error: Option<String>,
    /// For the next page; null on the last one.
    next_page_token: Option<String>,
}

/// The last sync may have come before the flow had begun to copy the group's topics.
fn explaining(flow: &FlowStatus) -> impl Fn(GroupStatus) -> GroupStatus {
    let copied = BTreeSet::from_iter(flow.partitions.iter().map(|one| one.topic.as_str()));
    move |mut group| {
        let may_be_copied = flow.state.as_str() == "waiting"
            || group.partitions.iter().any(|read| copied.contains(&*read.topic));
        if group.state.as_str() == "not_copied" && may_be_copied {
            "the copy of its partitions had not begun at the last sync, so wait for the next one"
                .clone_into(&mut group.reason);
        }
        group
    }
}

/// Lists the groups of a flow
#[utoipa::path(
    get, path = "/v1/flows/{flow}/groups", tag = "groups", params(OfGroups, Paging),
    responses((status = 200, description = "Groups, sorted by id.", body = GroupList))
)]
async fn list_groups(
    State(status): State<DaemonStatus>,
    Path(flow): Path<String>,
    Query(asked): Query<OfGroups>,
    Query(paging): Query<Paging>,
) -> Result<Json<GroupList>, Problem> {
    let flow = find(&status, &flow)?;
    let groups = flow.groups.statuses().map(explaining(&flow)).filter(|one| {
        let has_topic = |topic: &String| one.partitions.iter().any(|place| *place.topic == **topic);
        is_asked(asked.group.as_deref(), &one.id)
            && is_asked(asked.state.as_deref(), one.state.as_str())
            && asked.topic.as_ref().is_none_or(has_topic)
    });
    let (groups, next_page_token) = paging.page(groups, |one| one.id.clone())?;
    let elsewhere =
        "another instance syncs the groups of this flow, so this list is empty or stale; ask that instance";
    let error = if flow.is_synced_elsewhere { Some(elsewhere) } else { flow.groups_error() };
    Ok(Json(GroupList { groups, error: error.map(str::to_owned), next_page_token }))
}

/// A group with its offsets.
#[derive(Serialize, ToSchema)]
struct Group {
    group: GroupStatus,
    partitions: Vec<GroupPartitionStatus>,
}

/// Shows a group with its offsets at both sides
#[utoipa::path(
    get, path = "/v1/flows/{flow}/groups/{group}", tag = "groups",
    responses((status = 200, description = "The group.", body = Group))
)]
async fn get_group(
    State(status): State<DaemonStatus>,
    Path((flow, name)): Path<(String, String)>,
) -> Result<Json<Group>, Problem> {
    let flow = find(&status, &flow)?;
    let group = flow.groups.status_of(&name).map(explaining(&flow));
    let mut group = group.ok_or_else(|| Problem::not_found("group", &name))?;
    let partitions = std::mem::take(&mut group.partitions);
    Ok(Json(Group { group, partitions }))
}

/// How groups are synced.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct HowToSync {
    /// Only answers what would be done.
    #[serde(default)]
    dry_run: bool,
}

/// What became of groups.
#[derive(Serialize, ToSchema)]
struct Synced {
    groups: Vec<GroupStatus>,
    /// The offsets of all of them.
    partitions: Vec<SyncedPartition>,
}

/// A group's place in one partition.
#[derive(Serialize, ToSchema)]
struct SyncedPartition {
    group: String,
    #[serde(flatten)]
    place: GroupPartitionStatus,
}

/// Commits the offsets of all groups at the target
///
/// Offsets are translated now and committed also with `sync_group_offsets = false`, but never for a group that has members at the
/// target, and never backwards.
#[utoipa::path(
    post, path = "/v1/flows/{flow}/groups:sync", tag = "groups", params(ChangeQuery), security(("token" = ["operator"])),
    request_body = HowToSync,
    responses(
        (status = 200, description = "What was done, or would be.", body = Synced),
        (status = 502, description = "A cluster did not answer."),
        (status = 503, description = "The flow is not running on this instance."),
    )
)]
async fn sync_groups(
    State(status): State<DaemonStatus>,
    State(flows): State<FlowRegistry>,
    Path(flow): Path<String>,
    Query(asked): Query<ChangeQuery>,
    Json(how): Json<HowToSync>,
) -> Result<Json<Synced>, Problem> {
    Ok(Json(ask((&status, &flows), &flow, Groups::All, how.dry_run || asked.dry_run).await?.into()))
}

/// Commits the offsets of one group at the target
#[utoipa::path(
    post, path = "/v1/flows/{flow}/groups/{group}/sync", tag = "groups", params(ChangeQuery), security(("token" = ["operator"])),
    request_body = HowToSync,
    responses(
        (status = 200, description = "What was done, or would be.", body = Synced),
        (status = 502, description = "A cluster did not answer."),
        (status = 503, description = "The flow is not running on this instance."),
    )
)]
async fn sync_group(
    State(status): State<DaemonStatus>,
    State(flows): State<FlowRegistry>,
    Path((flow, group)): Path<(String, String)>,
    Query(asked): Query<ChangeQuery>,
    Json(how): Json<HowToSync>,
) -> Result<Json<Synced>, Problem> {
    let groups =
        ask((&status, &flows), &flow, Groups::Named(vec![group.clone()]), how.dry_run || asked.dry_run)
            .await?;
    if groups.is_empty() {
        return Err(Problem::not_found("group", &group));
    }
    Ok(Json(groups.into()))
}

async fn ask(
    (status, flows): (&DaemonStatus, &FlowRegistry),
    flow: &str,
    groups: Groups,
    dry_run: bool,
) -> Result<Vec<GroupStatus>, Problem> {
    let is_paused = find_summary(status, flow)?.state == StateName::Paused;
    let answer = async {
        let question = |answer| GroupQuestion::Sync { groups, dry_run, answer };
        flows.get(flow).ok_or(None)?.ask_groups(question).await.map_err(Some)
    };
    answer.await.map_err(|error| match error {
        None | Some(AskError::NotRunning(_)) if is_paused => {
            let detail = format!("flow {flow} is paused, and syncs no groups until it copies again");
            Problem::new(
                StatusCode::SERVICE_UNAVAILABLE,
                "flow-not-running",
                "The flow is not running",
                detail,
            )
        }
        None => not_running(flow),
        Some(error) => refused(flow, &error),
    })
}

impl From<Vec<GroupStatus>> for Synced {
    fn from(groups: Vec<GroupStatus>) -> Self {
        let places = groups.iter().flat_map(|group| {
            let place = |place: &GroupPartitionStatus| SyncedPartition {
                group: group.id.clone(),
                place: place.clone(),
            };
            group.partitions.iter().map(place)
        });
        let partitions = places.collect();
        Self { groups, partitions }
    }
}

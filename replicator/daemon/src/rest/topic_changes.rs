//! Topics and partitions added, removed, paused, limited, reset, and rid of records that can't be copied.

use std::collections::BTreeMap;

use axum::Json;
use axum::extract::{Path, State};
use serde::{Deserialize, Serialize};
use strait_http::Problem;
use strait_replicator_flow::configuration::Start;
use strait_replicator_flow::status::{DaemonStatus, FlowStatus};
use strait_replicator_operations::control::{
    Change, Control, Edit, How, PartitionChange, PartitionEdit, ResetTo,
};
use strait_replicator_operations::failover::Failover;
use strait_replicator_operations::failover::verification::Accepted;
use utoipa::ToSchema;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::changes::{Asked, ChangeQuery, edit, not_allowed, unchanged};
use super::{Sources, find};

pub(super) fn routes() -> OpenApiRouter<Sources> {
    OpenApiRouter::new()
        .routes(routes!(add_topic))
        .routes(routes!(remove_topic))
        .routes(routes!(pause_topic))
        .routes(routes!(resume_topic))
        .routes(routes!(limit_topic))
        .routes(routes!(reset_topic))
        .routes(routes!(skip_records))
        .routes(routes!(accept_losses))
}

/// Partitions of a topic.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct Partitions {
    /// All without it.
    partitions: Option<Vec<i32>>,
}

impl Partitions {
    /// Returns their entries for `paused_topics`. A misspelled name would pause nothing, so it is refused.
    async fn existing_names(
        &self,
        control: &Control,
        status: &DaemonStatus,
        flow: &str,
        topic: &str,
    ) -> Result<Vec<String>, Problem> {
        let names: Vec<String> = match non_empty(self.partitions.as_deref())? {
            Some(partitions) => partitions.iter().map(|partition| format!("{topic}:{partition}")).collect(),
            None => vec![topic.to_owned()],
        };
        // An entry can be removed even if its topic no longer exists.
        let paused = control.flow(flow).map(|desired| desired.flow.paused_topics).unwrap_or_default();
        if !names.iter().all(|name| paused.contains(name)) && !self.are_in(&find(status, flow)?, topic) {
            // Planning a reset asks the source for these partitions, and names the one that it does not have.
            let place = (topic, self.partitions.as_deref());
            let (reset, how) = (ResetTo::Start(Start::Latest), How { dry_run: true, ..How::default() });
            let planned = control.edit_partitions(flow, place, PartitionEdit::ResetTo(reset), &how).await;
            planned.map_err(|error| unchanged(&error))?;
        }
        Ok(names)
    }

    /// Whether the flow's status has them, in which case they can be paused even while the source is down.
    fn are_in(&self, flow: &FlowStatus, topic: &str) -> bool {
        let of_topic = flow.partitions.iter().filter(|one| one.topic == topic);
        let shown: Vec<i32> = of_topic.map(|one| one.partition).collect();
        !shown.is_empty() && self.partitions.iter().flatten().all(|partition| shown.contains(partition))
    }
}

fn non_empty(partitions: Option<&[i32]>) -> Result<Option<&[i32]>, Problem> {
    match partitions {
        Some([]) => Err(not_allowed("partitions = []", "at least one partition; omit the field to mean all")),
        _ => Ok(partitions),
    }
}

/// Adds a topic to a flow
///
/// Changes `topics` or `topics_exclude` for this topic alone.
#[utoipa::path(
    post, path = "/v1/flows/{flow}/topics/{topic}/add", tag = "topics", params(ChangeQuery),
    security(("token" = ["admin"])),
    responses(
        (status = 200, description = "What changed.", body = Change),
        (status = 409, description = "The flow's clients have moved to its target without this topic."),
        (status = 502, description = "A cluster did not answer."),
    )
)]
async fn add_topic(
    State(control): State<Control>,
    State(failover): State<Failover>,
    Path((flow, topic)): Path<(String, String)>,
    Asked(how): Asked,
) -> Result<Json<Change>, Problem> {
    failover.operations.check_addable(&flow, &topic).await.map_err(|error| unchanged(&error))?;
    control.select_topic(&flow, topic, true, &how).await.map(Json).map_err(|error| unchanged(&error))
}

/// Removes a topic from a flow
///
/// Changes `topics` or `topics_exclude` for this topic alone. The remote topic and the positions stay.
#[utoipa::path(
    post, path = "/v1/flows/{flow}/topics/{topic}/remove", tag = "topics", params(ChangeQuery),
    security(("token" = ["admin"])),
    responses(
        (status = 200, description = "What changed.", body = Change),
        (status = 502, description = "A cluster did not answer."),
    )
)]
async fn remove_topic(
    State(control): State<Control>,
    Path((flow, topic)): Path<(String, String)>,
    Asked(how): Asked,
) -> Result<Json<Change>, Problem> {
    control.select_topic(&flow, topic, false, &how).await.map(Json).map_err(|error| unchanged(&error))
}

/// Pauses a topic
#[utoipa::path(
    post, path = "/v1/flows/{flow}/topics/{topic}/pause", tag = "topics", params(ChangeQuery),
    security(("token" = ["operator"])),
    request_body = Partitions,
    responses(
        (status = 200, description = "What changed.", body = Change),
        (status = 502, description = "The target can't store the change."),
    )
)]
async fn pause_topic(
    State(control): State<Control>,
    State(status): State<DaemonStatus>,
    Path((flow, topic)): Path<(String, String)>,
    asked: Asked,
    Json(partitions): Json<Partitions>,
) -> Result<Json<Change>, Problem> {
    let names = partitions.existing_names(&control, &status, &flow, &topic).await?;
    edit(&control, &flow, Edit::PauseTopics { names, is_paused: true }, asked).await
}

/// Resumes a topic
#[utoipa::path(
    post, path = "/v1/flows/{flow}/topics/{topic}/resume", tag = "topics", params(ChangeQuery),
    security(("token" = ["operator"])),
    request_body = Partitions,
    responses(
        (status = 200, description = "What changed.", body = Change),
        (status = 502, description = "The target can't store the change."),
    )
)]
async fn resume_topic(
    State(control): State<Control>,
    State(status): State<DaemonStatus>,
    Path((flow, topic)): Path<(String, String)>,
    asked: Asked,
    Json(partitions): Json<Partitions>,
) -> Result<Json<Change>, Problem> {
    let names = partitions.existing_names(&control, &status, &flow, &topic).await?;
    edit(&control, &flow, Edit::PauseTopics { names, is_paused: false }, asked).await
}

/// The rate limit of a topic.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct TopicLimit {
    /// Bytes per second; 0 removes the limit.
    #[schema(minimum = 0)]
    rate_limit_bytes: i64,
}

/// Limits how fast a topic is read
///
/// The limit is stored in the flow's `topic_settings`. The flow's own limit applies too.
#[utoipa::path(
    post, path = "/v1/flows/{flow}/topics/{topic}/limit", tag = "topics", params(ChangeQuery),
    security(("token" = ["operator"])),
    request_body = TopicLimit,
    responses(
        (status = 200, description = "What changed.", body = Change),
        (status = 502, description = "A cluster did not answer."),
    )
)]
async fn limit_topic(
    State(control): State<Control>,
    Path((flow, topic)): Path<(String, String)>,
    Asked(how): Asked,
    Json(TopicLimit { rate_limit_bytes }): Json<TopicLimit>,
) -> Result<Json<Change>, Problem> {
    let negative = |_| not_allowed(&format!("rate_limit_bytes = {rate_limit_bytes}"), "at least 0");
    let bytes = u64::try_from(rate_limit_bytes).map_err(negative)?;
    control.limit_topic(&flow, topic, bytes, &how).await.map(Json).map_err(|error| unchanged(&error))
}

/// Where partitions resume.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct Reset {
    to: To,
    /// All of the topic without it.
    partitions: Option<Vec<i32>>,
}

/// An offset of the source; or `earliest`, `latest`, or a time as `2026-11-23T18:00:00Z`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(untagged)]
enum To {
    Offset(i64),
    #[schema(value_type = String)]
    Start(Start),
}

/// What became of partitions.
#[derive(Debug, Serialize, ToSchema)]
struct ChangedPartitions {
    partitions: Vec<PartitionChange>,
}

async fn edit_partitions(
    control: &Control,
    flow: &str,
    place: (&str, Option<&[i32]>),
    edit: PartitionEdit,
    Asked(how): Asked,
) -> Result<Json<ChangedPartitions>, Problem> {
    let changed = control.edit_partitions(flow, place, edit, &how).await;
    changed.map(|partitions| Json(ChangedPartitions { partitions })).map_err(|error| unchanged(&error))
}

/// Resets a topic to other offsets
///
/// Records after an earlier offset are copied once more, and follow those that are at the target. Records before a later offset are not
/// copied, and are in the ledger.
#[utoipa::path(
    post, path = "/v1/flows/{flow}/topics/{topic}/reset", tag = "topics", params(ChangeQuery),
    security(("token" = ["operator"])),
    request_body = Reset,
    responses(
        (status = 200, description = "What changes for each partition.", body = ChangedPartitions),
        (status = 502, description = "A cluster did not answer."),
    )
)]
async fn reset_topic(
    State(control): State<Control>,
    Path((flow, topic)): Path<(String, String)>,
    asked: Asked,
    Json(reset): Json<Reset>,
) -> Result<Json<ChangedPartitions>, Problem> {
    let to = match reset.to {
        To::Offset(offset) => ResetTo::Offset(offset),
        To::Start(start) => ResetTo::Start(start),
    };
    let place = (topic.as_str(), non_empty(reset.partitions.as_deref())?);
    edit_partitions(&control, &flow, place, PartitionEdit::ResetTo(to), asked).await
}

/// Records that are not to be copied.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct Skip {
    partition: i32,
    /// Without it, the record at which the partition stands.
    #[schema(minimum = 0)]
    first_offset: Option<i64>,
    /// Without it, `first_offset`.
    #[schema(minimum = 0)]
    last_offset: Option<i64>,
}

/// Leaves records out, such as one that the target refuses
///
/// They are in the ledger. `reason` is required.
#[utoipa::path(
    post, path = "/v1/flows/{flow}/topics/{topic}/skip", tag = "topics", params(ChangeQuery),
    security(("token" = ["operator"])),
    request_body = Skip,
    responses(
        (status = 200, description = "What is not copied.", body = ChangedPartitions),
        (status = 502, description = "A cluster did not answer."),
    )
)]
async fn skip_records(
    State(control): State<Control>,
    Path((flow, topic)): Path<(String, String)>,
    asked: Asked,
    Json(skip): Json<Skip>,
) -> Result<Json<ChangedPartitions>, Problem> {
    if asked.0.author.reason.trim().is_empty() && !asked.0.dry_run {
        return Err(not_allowed("reason", "a reason for the audit log, because skipping records loses data"));
    }
    let range = match (skip.first_offset, skip.last_offset) {
        (Some(first), last) => Some((first, last.unwrap_or(first))),
        (None, Some(_)) => {
            return Err(not_allowed("last_offset", "no last_offset unless first_offset is given too"));
        }
        (None, None) => None,
    };
    if range.is_some_and(|(first, last)| first < 0 || last < first || last == i64::MAX) {
        return Err(not_allowed(
            "last_offset",
            "an offset of at least first_offset, which must not be negative",
        ));
    }
    let place = (topic.as_str(), Some(&[skip.partition][..]));
    edit_partitions(&control, &flow, place, PartitionEdit::Skip(range), asked).await
}

/// The losses that were accepted.
#[derive(Debug, Serialize, ToSchema)]
struct AcceptedLosses {
    /// Empty if nothing was open.
    accepted: Vec<Accepted>,
}

/// Accepts the open losses and differences of a topic
///
/// They stay listed, but no longer count as problems or hold up a planned move. A partition that has stopped at a loss continues, and
/// stops again at the next one.
#[utoipa::path(
    post, path = "/v1/flows/{flow}/topics/{topic}/accept", tag = "topics", params(ChangeQuery),
    security(("token" = ["operator"])),
    request_body = Partitions,
    responses(
        (status = 200, description = "What was accepted.", body = AcceptedLosses),
        (status = 502, description = "The target can't store the change."),
    )
)]
async fn accept_losses(
    State(status): State<DaemonStatus>,
    State(failover): State<Failover>,
    Path((flow, topic)): Path<(String, String)>,
    Asked(how): Asked,
    Json(Partitions { partitions }): Json<Partitions>,
) -> Result<Json<AcceptedLosses>, Problem> {
    let reports = failover.readiness.other_workers(&flow).unwrap_or_default().facts;
    let mut stops = BTreeMap::from_iter(
        reports.iter().flat_map(|(_, shards, _)| shards.acceptable_stops(&topic)).cloned(),
    );
    let own = find(&status, &flow)?
        .partitions
        .into_iter()
        .filter(|one| one.topic == topic && one.awaits_acceptance);
    stops.extend(own.map(|one| (one.partition, one.state.to_string())));
    let place = (topic.as_str(), non_empty(partitions.as_deref())?);
    let accepted = failover.verifications.audits.losses.accept(&flow, place, stops, &how).await;
    accepted.map(|accepted| Json(AcceptedLosses { accepted })).map_err(|error| unchanged(&error))
}

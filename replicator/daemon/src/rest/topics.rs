//! Topics and partitions of a flow, and source offsets that were not copied.

use axum::Json;
use axum::extract::{Path, Query, State};
use serde::{Deserialize, Serialize};
use strait_http::Problem;
use strait_replicator_core::copy::{SUPERSEDED, StateName, UNSENT};
use strait_replicator_flow::status::{
    DaemonStatus, FlowState, MISSED_TOMBSTONES, PartitionStatus, TopicNotCopied, TopicState, TopicStatus,
};
use strait_replicator_operations::failover::verification::{ListedLoss, Verifications};
use strum::VariantNames;
use utoipa::openapi::schema::{Object, ObjectBuilder, Type};
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::pages::Paging;
use super::{Sources, find, find_summary, is_asked};

pub(super) fn routes() -> OpenApiRouter<Sources> {
    OpenApiRouter::new()
        .routes(routes!(list_topics))
        .routes(routes!(list_partitions))
        .routes(routes!(list_ledger))
}

/// Which topics are asked for.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct OfTopics {
    /// Only this topic of the source.
    topic: Option<String>,
    /// Only topics in this state. `copied` ones are in `topics`, all others in `not_copied`.
    state: Option<TopicState>,
    /// `true`: only topics of which records are missing at the target; `false`: only the others.
    behind: Option<bool>,
}

/// Topics of a flow.
#[derive(Serialize, ToSchema)]
struct TopicList {
    /// Those that are copied.
    topics: Vec<TopicStatus>,
    /// Those that are not, although `topics` of the flow includes them. They are not paged: they come with the first page.
    not_copied: Vec<TopicNotCopied>,
    /// For the next page; null on the last one.
    next_page_token: Option<String>,
}

/// Lists the topics of a flow
#[utoipa::path(
    get, path = "/v1/flows/{flow}/topics", tag = "topics", params(OfTopics, Paging),
    responses((status = 200, description = "Topics, sorted by name.", body = TopicList))
)]
async fn list_topics(
    State(status): State<DaemonStatus>,
    Path(flow): Path<String>,
    Query(asked): Query<OfTopics>,
    Query(paging): Query<Paging>,
) -> Result<Json<TopicList>, Problem> {
    let flow = find(&status, &flow)?;
    let is_named = |topic: &str| is_asked(asked.topic.as_deref(), topic);
    let topics = flow.topics().into_iter().filter(|one| {
        is_named(&one.topic)
            && is_asked(asked.state, one.state)
            && is_asked(asked.behind, one.lag_records != Some(0))
    });
    let (topics, next_page_token) = paging.page(topics, |one| one.topic.clone())?;
    let not_copied = flow.not_copied.iter().filter(|one| {
        paging.is_first()
            && asked.behind.is_none()
            && is_named(&one.topic)
            && is_asked(asked.state, one.state)
    });
    Ok(Json(TopicList { topics, not_copied: not_copied.cloned().collect(), next_page_token }))
}

/// Which partitions are asked for.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct OfPartitions {
    /// Only this topic of the source.
    topic: Option<String>,
    /// Only partitions in this state.
    #[param(value_type = Option<FlowState>)]
    state: Option<String>,
    /// `true`: only partitions of which records are missing at the target, or may be; `false`: only the others.
    behind: Option<bool>,
}

/// Partitions of a flow.
#[derive(Serialize, ToSchema)]
struct PartitionList {
    partitions: Vec<PartitionStatus>,
    /// The list lacks no partition that the source had at this time, apart from those of other workers. Null while that is not known.
    topics_listed_at_ms: Option<i64>,
    /// For the next page; null on the last one.
    next_page_token: Option<String>,
}

/// Lists the partitions of a flow
#[utoipa::path(
    get, path = "/v1/flows/{flow}/partitions", tag = "topics", params(OfPartitions, Paging),
    responses((status = 200, description = "Partitions, sorted by topic and number.", body = PartitionList))
)]
async fn list_partitions(
    State(verifications): State<Verifications>,
    State(status): State<DaemonStatus>,
    Path(flow): Path<String>,
    Query(asked): Query<OfPartitions>,
    Query(paging): Query<Paging>,
) -> Result<Json<PartitionList>, Problem> {
    let flow = find(&status, &flow)?;
    let topics_listed_at_ms = flow.topics_listed_at_ms;
    let partitions = flow.partitions.into_iter().filter(|one| {
        is_asked(asked.topic.as_deref(), &one.topic)
            && is_asked(asked.state.as_deref(), one.state.as_str())
            && is_asked(asked.behind, one.lag_records != Some(0))
    });
    let (mut partitions, next_page_token) =
        paging.page(partitions, |one| (one.topic.clone(), one.partition))?;
    verifications.audits.show_progress(&flow.id, &mut partitions);
    Ok(Json(PartitionList { partitions, topics_listed_at_ms, next_page_token }))
}

/// Which entries of the ledger are asked for.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct OfLedger {
    /// Only this topic of the source.
    topic: Option<String>,
    /// Only this partition.
    partition: Option<i32>,
    /// Only ranges that were lost for this reason.
    #[param(schema_with = loss_reason)]
    reason: Option<String>,
}

/// Most reasons are the name of the state in which a partition stops for them.
fn loss_reason() -> Object {
    let reasons = StateName::VARIANTS.iter().copied().chain([MISSED_TOMBSTONES, SUPERSEDED, UNSENT]);
    let schema = ObjectBuilder::new().schema_type(Type::String).enum_values(Some(reasons));
    schema.description(Some("Only ranges that were lost for this reason.")).build()
}

/// Ranges of source offsets that were not copied.
#[derive(Serialize, ToSchema)]
struct Ledger {
    ledger: Vec<ListedLoss>,
    /// What the audit has found. The reasons are `missing_at_target`, `altered_at_target`, `not_compared` and `missed_tombstones` with offsets of the source, and
    /// `written_at_target` and `kept_at_target` with offsets of the target. They are not paged: they come with the first page.
    differences: Vec<ListedLoss>,
    /// For the next page; null on the last one.
    next_page_token: Option<String>,
}

/// Lists what was not copied
///
/// The newest 10,000 ranges of source offsets that will never be copied.
#[utoipa::path(
    get, path = "/v1/flows/{flow}/ledger", tag = "topics", params(OfLedger, Paging),
    responses((status = 200, description = "Ranges, the newest last.", body = Ledger))
)]
async fn list_ledger(
    State(verifications): State<Verifications>,
    State(status): State<DaemonStatus>,
    Path(flow): Path<String>,
    Query(asked): Query<OfLedger>,
    Query(paging): Query<Paging>,
) -> Result<Json<Ledger>, Problem> {
    let flow = find_summary(&status, &flow)?;
    let is_meant = |ListedLoss { entry: one, .. }: &ListedLoss| {
        is_asked(asked.topic.as_deref(), &one.topic)
            && is_asked(asked.partition, one.partition)
            && is_asked(asked.reason.as_deref(), &one.reason)
    };
    let key = |ListedLoss { entry: one, .. }: &ListedLoss| {
        (one.at_ms, one.topic.clone(), one.partition, one.first_offset, one.last_offset, one.reason.clone())
    };
    let losses = &verifications.audits.losses;
    let (ledger, next_page_token) =
        paging.page(losses.ledger(&flow.id, flow.ledger()).into_iter().filter(is_meant), key)?;
    let differences =
        losses.differences(&flow.id).into_iter().filter(|one| paging.is_first() && is_meant(one)).collect();
    Ok(Json(Ledger { ledger, differences, next_page_token }))
}

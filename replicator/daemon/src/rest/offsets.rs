//! `POST /v1/flows/{id}/offsets:translate`: where offsets of one side are at the other, now. Asked about are raw
//! positions, groups, or a time.

use std::collections::{BTreeMap, BTreeSet};

use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use serde::{Deserialize, Serialize};
use strait_client::{IsolationLevel, ListOffsetsAt, TopicPartition};
use strait_http::Problem;
use strait_replicator_core::group::{ByPartition, Translated};
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::flow::{
    AskError, Direction, FlowHandle, FlowRegistry, GroupOffsets, GroupQuestion, Groups, Side, StoredOffsets,
};
use strait_replicator_flow::partition_reader::{PartitionError, PartitionReader};
use strait_replicator_flow::status::{DaemonStatus, GroupTranslation};
use strait_replicator_operations::control::Control;
use strait_replicator_operations::failover::operations::FailoverOperations;
use strait_wire::batch::Record;
use utoipa::ToSchema;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::{Sources, find, handle, refused};

/// Offsets in one question.
const MOST_OFFSETS: usize = 100_000;

/// Fetches behind what a broker says about a time.
const MOST_FETCHES: usize = 64;

pub(super) fn routes() -> OpenApiRouter<Sources> {
    OpenApiRouter::new().routes(routes!(translate_offsets))
}

/// What is asked: one of `offsets`, `groups`, `all_groups` and `time`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({ "groups": ["billing"] }))]
struct ToTranslate {
    #[serde(default)]
    direction: Way,
    /// These offsets.
    offsets: Option<Vec<At>>,
    /// What these groups committed.
    groups: Option<Vec<String>>,
    /// What all groups committed.
    #[serde(default)]
    all_groups: bool,
    /// Where records of a time begin.
    time: Option<AtTime>,
}

/// From which side offsets are translated.
#[derive(Clone, Copy, Debug, Default, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum Way {
    #[default]
    ToTarget,
    ToSource,
}

/// An offset of a topic by its name at the side that is asked about: the next that somebody will read.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct At {
    topic: String,
    partition: i32,
    offset: i64,
}

/// The first records of that time or later in all partitions of these topics, or of all that are copied.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct AtTime {
    /// Milliseconds since 1970.
    timestamp_ms: i64,
    #[serde(default)]
    topics: Vec<String>,
}

/// Translated offsets.
#[derive(Serialize, ToSchema)]
struct Offsets {
    offsets: Vec<Both>,
}

/// An offset at both sides.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = TranslatedOffset)]
struct Both {
    /// That committed it, where a group was asked about.
    group: Option<String>,
    topic: String,
    partition: i32,
    remote_topic: String,
    source_offset: Option<i64>,
    target_offset: Option<i64>,
    #[schema(value_type = GroupTranslation)]
    translation: &'static str,
}

/// An offset to translate, with the group that stands there.
struct AskedOffset {
    group: Option<String>,
    /// The topic at the side that is asked about.
    topic: String,
    partition: i32,
    offset: i64,
}

/// Translates offsets from one side to the other
#[utoipa::path(
    post, path = "/v1/flows/{flow}/offsets:translate", tag = "groups", security(("token" = ["viewer"])),
    request_body = ToTranslate,
    responses(
        (status = 200, description = "An entry for each offset.", body = Offsets),
        (status = 502, description = "A cluster did not answer."),
        (status = 503, description = "The flow is not running on this instance."),
    )
)]
async fn translate_offsets(
    State(status): State<DaemonStatus>,
    State(flows): State<FlowRegistry>,
    State(control): State<Control>,
    State(operations): State<FailoverOperations>,
    Path(id): Path<String>,
    Json(asked): Json<ToTranslate>,
) -> Result<Json<Offsets>, Problem> {
    let flow = find(&status, &id)?;
    let failed = |reason: String| refused(&id, &AskError::Failed(reason));
    let stored = match control.flow(&id).filter(|desired| desired.flow.paused) {
        Some(paused) => stored_copy(&operations, &paused.flow).await.map_err(failed)?,
        None => None,
    };
    let (stored, names) = stored.unzip();
    let names = names.unwrap_or_else(|| {
        Names::of(flow.partitions.into_iter().map(|of| (of.topic, of.partition, of.remote_topic)))
    });
    let handle = || handle(&flows, &id);
    let direction = match asked.direction {
        Way::ToTarget => Direction::ToTarget,
        Way::ToSource => Direction::ToSource,
    };
    let places = match (asked.offsets, asked.groups, asked.all_groups, asked.time) {
        (Some(offsets), None, false, None) => Ok(offsets.into_iter().map(AskedOffset::from).collect()),
        (None, Some(groups), false, None) => {
            of_groups((&id, &handle()?), direction, Groups::Named(groups)).await
        }
        (None, None, true, None) => of_groups((&id, &handle()?), direction, Groups::All).await,
        (None, None, false, Some(time)) => {
            let (handle, partitions) = (handle()?, names.partitions_of(direction, &time.topics));
            // Each partition is read, so the limit applies before that.
            check_size(partitions.len())?;
            of_time(&handle, direction, &partitions, time.timestamp_ms)
                .await
                .map_err(|error| refused(&id, &error))
        }
        _ => {
            let detail = "one of offsets, groups, all_groups and time is required".to_owned();
            return Err(Problem::new(StatusCode::BAD_REQUEST, "bad-question", "Bad question", detail));
        }
    };
    let places = places?;
    check_size(places.len())?;
    let known: Vec<Option<&(String, String)>> =
        places.iter().map(|place| names.of_topic(direction, &place.topic)).collect();
    let mut questions: ByPartition<Vec<i64>> = ByPartition::new();
    for (place, known) in places.iter().zip(&known) {
        let Some((topic, _)) = known else { continue };
        let of_topic = questions.entry(topic.clone()).or_default();
        of_topic.entry(place.partition).or_default().push(place.offset.max(0));
    }
    let mut answers = match stored {
        Some(stored) => stored
            .translate_for_consumers(direction, &questions)
            .await
            .map_err(|error| failed(error.to_string()))?,
        None => handle()?
            .translator
            .translate(direction, questions)
            .await
            .map_err(|error| refused(&id, &error.into()))?,
    };
    let rows = places.iter().zip(known).map(|(place, known)| {
        let of_topic = known.and_then(|(topic, _)| answers.get_mut(topic));
        let answer = of_topic.and_then(|of_topic| of_topic.get_mut(&place.partition)?.next());
        both(direction, place, known, answer.unwrap_or(Translated::NotCopied))
    });
    Ok(Json(Offsets { offsets: rows.collect() }))
}

fn check_size(offsets: usize) -> Result<(), Problem> {
    if offsets <= MOST_OFFSETS {
        return Ok(());
    }
    let detail = format!(
        "the request asks for {offsets} offsets, but at most {MOST_OFFSETS} are allowed in one request"
    );
    Err(Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "too-many-offsets", "Too many offsets", detail))
}

/// What a paused flow has stored. After a failover, this is how applications translate the offsets that they keep themselves.
async fn stored_copy(
    operations: &FailoverOperations,
    flow: &Flow,
) -> Result<Option<(StoredOffsets, Names)>, String> {
    let Some(stored) = operations.stored_offsets(flow).await? else { return Ok(None) };
    let policy = flow.policy().map_err(|problem| problem.allowed)?;
    let partitions =
        stored.partitions().await.map_err(|error| error.to_string())?.into_iter().map(|copied| {
            let remote = policy.remote_topic(flow.name_of_source(), &copied.name.topic);
            (copied.name.topic, copied.name.partition, remote)
        });
    Ok(Some((stored, Names::of(partitions))))
}

impl From<At> for AskedOffset {
    fn from(at: At) -> Self {
        Self { group: None, topic: at.topic, partition: at.partition, offset: at.offset }
    }
}

/// Topics of a flow by their names at both sides.
struct Names {
    by_source: BTreeMap<String, (String, String)>,
    by_target: BTreeMap<String, (String, String)>,
    partitions: Vec<(String, i32, String)>,
}

impl Names {
    /// Takes each partition with its topic's names at the source and at the target.
    fn of(partitions: impl Iterator<Item = (String, i32, String)>) -> Self {
        let partitions: Vec<_> = partitions.collect();
        let firsts = || partitions.chunk_by(|one, next| one.0 == next.0).map(|of_topic| &of_topic[0]);
        let pairs = || firsts().map(|(topic, _, remote)| (topic.clone(), remote.clone()));
        Self {
            by_source: pairs().map(|pair| (pair.0.clone(), pair)).collect(),
            by_target: pairs().map(|pair| (pair.1.clone(), pair)).collect(),
            partitions,
        }
    }

    /// The partitions of these topics, or of all if there are none, by their names at the side that is asked about.
    fn partitions_of(&self, direction: Direction, topics: &[String]) -> Vec<TopicPartition> {
        let topics = BTreeSet::from_iter(topics);
        let named = self.partitions.iter().map(|(topic, partition, remote)| match direction {
            Direction::ToTarget => (topic, *partition),
            Direction::ToSource => (remote, *partition),
        });
        let wanted = named.filter(|(topic, _)| topics.is_empty() || topics.contains(topic));
        wanted.map(|(topic, partition)| (topic.clone(), partition)).collect()
    }

    /// Both names of a topic.
    fn of_topic(&self, direction: Direction, topic: &str) -> Option<&(String, String)> {
        match direction {
            Direction::ToTarget => self.by_source.get(topic),
            Direction::ToSource => self.by_target.get(topic),
        }
    }
}

async fn of_groups(
    (flow, handle): (&str, &FlowHandle),
    direction: Direction,
    groups: Groups,
) -> Result<Vec<AskedOffset>, Problem> {
    let side = match direction {
        Direction::ToTarget => Side::Source,
        Direction::ToSource => Side::Target,
    };
    let named = if let Groups::Named(names) = &groups { names.clone() } else { Vec::new() };
    let found = handle.ask_groups(|answer| GroupQuestion::Committed { side, groups, answer }).await;
    let found = found.map_err(|error| refused(flow, &error))?;
    let known = BTreeSet::from_iter(found.iter().map(|group| group.group.as_str()));
    let unknown: Vec<String> = named.into_iter().filter(|name| !known.contains(name.as_str())).collect();
    if !unknown.is_empty() {
        return Err(no_group(&unknown, side));
    }
    let places = found.into_iter().flat_map(|GroupOffsets { group, offsets }| {
        offsets.into_iter().map(move |at| AskedOffset {
            group: Some(group.clone()),
            topic: at.topic,
            partition: at.partition,
            offset: at.offset,
        })
    });
    Ok(places.collect())
}

fn no_group(names: &[String], side: Side) -> Problem {
    let side = if side == Side::Source { "source" } else { "target" };
    let names = names.join("`, `");
    let detail = format!(
        "there is no group `{names}` at the {side}, or the flow's `groups` and `groups_exclude` settings exclude it"
    );
    Problem::new(StatusCode::NOT_FOUND, "group-not-found", "No such group", detail)
}

/// Where records of a time begin at the side that is asked about; behind the last one where there is none. A broker
/// counts markers of transactions too, which are younger than the records before them: they are passed over.
async fn of_time(
    handle: &FlowHandle,
    direction: Direction,
    wanted: &[TopicPartition],
    timestamp_ms: i64,
) -> Result<Vec<AskedOffset>, AskError> {
    let cluster = match direction {
        Direction::ToTarget => &handle.source,
        Direction::ToSource => &handle.target,
    };
    let mut places = Vec::new();
    let mut behind_end = Vec::new();
    for ((topic, partition), offset) in list(cluster, wanted, ListOffsetsAt::Timestamp(timestamp_ms)).await? {
        let reader = PartitionReader::new(cluster.clone(), topic.clone(), partition);
        let found = match offset {
            ..0 => None,
            offset => first_since(&reader, offset, timestamp_ms).await?,
        };
        match found {
            Some(offset) => places.push(AskedOffset { group: None, topic, partition, offset }),
            None => behind_end.push((topic, partition)),
        }
    }
    let ends = list(cluster, &behind_end, ListOffsetsAt::Latest).await?;
    places.extend(ends.into_iter().map(|((topic, partition), offset)| AskedOffset {
        group: None,
        topic,
        partition,
        offset,
    }));
    Ok(places)
}

/// The first record at or after an offset that is not older than a time.
async fn first_since(
    reader: &PartitionReader,
    from: i64,
    timestamp_ms: i64,
) -> Result<Option<i64>, AskError> {
    let failed = |error: PartitionError| AskError::Failed(error.to_string());
    let Some(leader) = reader.leader().await.map_err(failed)? else { return Ok(None) };
    let mut offset = from;
    for _ in 0..MOST_FETCHES {
        let before = offset;
        for batch in reader.batches(&leader, offset).await.map_err(failed)? {
            let is_it = |record: &&Record| record.offset >= before && record.timestamp >= timestamp_ms;
            if let Some(record) = batch.records.iter().find(is_it) {
                return Ok(Some(record.offset));
            }
            offset = offset.max(batch.next_offset);
        }
        if offset == before {
            return Ok(None);
        }
    }
    // Records out of order: what the broker said is as good as anything.
    Ok(Some(from))
}

async fn list(
    cluster: &strait_client::Cluster,
    partitions: &[TopicPartition],
    at: ListOffsetsAt,
) -> Result<Vec<(TopicPartition, i64)>, AskError> {
    if partitions.is_empty() {
        return Ok(Vec::new());
    }
    let listed = cluster.list_offsets(partitions, at, IsolationLevel::ReadCommitted).await;
    let listed = listed.map_err(|error| AskError::Failed(error.to_string()))?.into_iter();
    let offsets = listed.map(|((topic, partition), found)| match found {
        Ok(found) => Ok(((topic, partition), found.offset)),
        Err(error) => Err(AskError::Failed(format!("{topic}-{partition}: {error}"))),
    });
    offsets.collect()
}

fn both(
    direction: Direction,
    place: &AskedOffset,
    known: Option<&(String, String)>,
    answer: Translated,
) -> Both {
    let (asked, found) = (Some(place.offset), answer.offset());
    let (source_offset, target_offset) = match direction {
        Direction::ToTarget => (asked, found),
        Direction::ToSource => (found, asked),
    };
    let only = |side: Direction| if side == direction { place.topic.clone() } else { String::new() };
    let (topic, remote_topic) =
        known.cloned().unwrap_or_else(|| (only(Direction::ToTarget), only(Direction::ToSource)));
    let (group, partition) = (place.group.clone(), place.partition);
    let nothing = place.offset < 0;
    let translation = if nothing { Translated::NoOffset } else { answer }.name();
    let (source_offset, target_offset) = match nothing {
        true => (None, None),
        false => (source_offset, target_offset),
    };
    Both { group, topic, partition, remote_topic, source_offset, target_offset, translation }
}

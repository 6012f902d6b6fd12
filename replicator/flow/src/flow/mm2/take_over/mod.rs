//! Resuming where MirrorMaker 2 stopped: where its copy ends at the target, looked for near the positions in Connect's topic;
//! its offset syncs translate what it copied. Other replicators keep their offsets in a consumer group.

// Offsets in a consumer group at the source.
mod group;
// A preview, for a person.
mod plan;
// Positions in Connect's topic.
mod source_offset;

use std::collections::{BTreeMap, BTreeSet};

use strait_client::{ClientError, Cluster, IsolationLevel, ListOffsetsAt};
use strait_replicator_core::mirror_maker::{Alignment, RoughMap, StoredPosition, StoredPositions};
use strait_replicator_core::rename::ReplicationPolicy;
use strait_replicator_core::topic_partition::TopicPartition;
use strait_wire::batch::Record;
use strait_wire::mm2::OffsetSync;
use tracing::{info, warn};

use crate::clock::unix_ms;
use crate::configuration::{Flow, OffsetSyncs, Problem};
use crate::flow::copy_end::{CopyEnd, CopySearch, RemoteLog};
use crate::partition_reader::{PartitionError, PartitionReader};

use source_offset::SourceOffset;

pub(crate) use group::GroupEnd;
pub use plan::{TakeOverRow, plan};

/// Why MirrorMaker 2's state can't be read.
#[derive(Debug, thiserror::Error)]
pub enum TakeOverError {
    #[error(transparent)]
    Client(#[from] ClientError),
    #[error("{reason}")]
    Partition { reason: String, is_unauthorized: bool },
    #[error(
        "cannot tell yet how far MirrorMaker 2 has replicated: {topic}-{partition} has an open transaction at offset {offset}, and that \
         transaction must commit or abort first"
    )]
    OpenTransaction { topic: String, partition: i32, offset: i64 },
    #[error("{} = {}: expected {}", .0.key, .0.value, .0.allowed)]
    Configuration(Problem),
    #[error(transparent)]
    Pattern(#[from] strait_replicator_core::selection::PatternError),
}

impl From<PartitionError> for TakeOverError {
    fn from(error: PartitionError) -> Self {
        Self::Partition { reason: error.to_string(), is_unauthorized: error.is_unauthorized() }
    }
}

impl TakeOverError {
    /// The cluster does not allow what we asked for.
    pub fn is_unauthorized(&self) -> bool {
        match self {
            Self::Client(error) => error.is_unauthorized(),
            Self::Partition { is_unauthorized, .. } => *is_unauthorized,
            Self::OpenTransaction { .. } | Self::Configuration(_) | Self::Pattern(_) => false,
        }
    }
}

/// What the former replicator left of a flow.
pub(crate) struct TakeOver {
    flow: Flow,
    source: Cluster,
    target: Cluster,
    positions: BTreeMap<TopicPartition, StoredPosition>,
    pub(crate) syncs: BTreeMap<TopicPartition, RoughMap>,
}

/// Records of the source that are looked through for the end of a copy.
const MOST_RECORDS: u64 = 5_000_000;

impl TakeOver {
    /// Nothing where the flow is not told to take over.
    pub(crate) async fn read(
        flow: &Flow,
        source: &Cluster,
        target: &Cluster,
    ) -> Result<Option<Self>, TakeOverError> {
        if flow.take_over.is_empty() {
            return Ok((!flow.import_offsets_from_group.is_empty()).then(|| Self {
                flow: flow.clone(),
                source: source.clone(),
                target: target.clone(),
                positions: BTreeMap::new(),
                syncs: BTreeMap::new(),
            }));
        }
        let positions = positions(flow, target).await?;
        let syncs = syncs(flow, source, target).await?;
        info!(
            flow = %flow.id(), topic = flow.take_over, positions = positions.len(), synced = syncs.len(),
            "read MirrorMaker 2's stored offsets and offset syncs, to resume where it stopped"
        );
        let (source, target) = (source.clone(), target.clone());
        Ok(Some(Self { flow: flow.clone(), source, target, positions, syncs }))
    }

    /// Whether MirrorMaker 2 stored something of a partition.
    pub(crate) fn knows(&self, name: &TopicPartition) -> bool {
        self.positions.contains_key(name)
    }

    /// Where MirrorMaker 2's copy of a partition ends. What was stored of it only says where to look first.
    pub(crate) async fn copy_end(
        &self,
        name: &TopicPartition,
        remote_topic: &str,
    ) -> Result<CopyEnd, TakeOverError> {
        let source = PartitionReader::new(self.source.clone(), name.topic.clone(), name.partition);
        let target = PartitionReader::new(self.target.clone(), remote_topic.to_owned(), name.partition);
        let rules = self.flow.record_rules(&name.topic);
        let (target, source) =
            (target.committed().without_schema_ids(&rules), source.with_record_rules(rules));
        let remote = RemoteLog::read(&target).await?;
        if remote.is_open {
            return Ok(CopyEnd::Hidden { from: remote.end });
        }
        let last_copied = self.positions.get(name).map(|stored| stored.last_copied);
        // It is written later than a position, which a minute may pass before.
        let last_synced = self.syncs.get(name).and_then(RoughMap::newest).map(|(upstream, _)| upstream);
        let known = last_copied.max(last_synced);
        let nothing = |said: &str| Ok(CopyEnd::Nothing { said: said.to_owned() });
        match known {
            None if remote.end == 0 => return nothing("not copied by MirrorMaker 2"),
            Some(_) if remote.end == 0 => {
                return nothing(
                    "the remote partition is empty, so the offset that MirrorMaker 2 stored for an earlier one is ignored",
                );
            }
            Some(known) if known >= source.offset(ListOffsetsAt::Latest).await? => {
                return nothing(
                    "MirrorMaker 2's stored offset is beyond the end of the source partition, so it \
                     belongs to an earlier topic of this name and is ignored",
                );
            }
            Some(_) | None => {}
        }
        let search =
            CopySearch { source: &source, target: &target, remote: &remote, most_records: MOST_RECORDS };
        if !remote.has_records() {
            return self.emptied(search, known).await;
        }
        let found = |source_offset, said| Ok(search.found(source_offset, said));
        let mut alignment = search.align(known).await?;
        if alignment == Alignment::NotFound && known.is_some() {
            alignment = CopySearch { remote: &remote.with_other_times(), ..search }.align(known).await?;
        }
        match alignment {
            Alignment::At(offset) => return found(offset, said_of(offset, last_copied)),
            Alignment::Ambiguous { first, repeated } => {
                return found(
                    first,
                    format!(
                        "the last records are identical, so the end of the copy is ambiguous and up to {repeated} records may be copied twice"
                    ),
                );
            }
            Alignment::NotFound => {}
        }
        if let Some(known) = known
            && search.is_copied(known).await?
        {
            let said = "the target does not end with records of the source, so MirrorMaker 2's stored offset is used, \
                 and any records that it copied after that offset are copied twice";
            return found(known + 1, said.to_owned());
        }
        let is_shared = remote_topic == name.topic;
        if let Some(found) = search.resemblance(is_shared).await? {
            return Ok(CopyEnd::Unclear {
                said: format!("{found}, but Strait cannot tell where that copy ends"),
            });
        }
        nothing("the target holds records that did not come from the source")
    }

    /// The remote partition was written to and holds no committed record. What its retention took is not copied again; what
    /// somebody deleted is.
    async fn emptied(&self, search: CopySearch<'_>, known: Option<i64>) -> Result<CopyEnd, TakeOverError> {
        let CopySearch { source, target, remote, .. } = search;
        let retention = Retention::of(&self.remote_configs(&target.topic).await?);
        let begin = match (known.filter(|_| remote.lost_records()), retention) {
            (None, _) | (_, Retention::Nothing) => None,
            (Some(known), Retention::BySize) => Some(known + 1),
            (Some(known), Retention::Before(time)) => {
                let kept = source.offset(ListOffsetsAt::Timestamp(time)).await?;
                Some(if kept < 0 { known + 1 } else { kept.min(known + 1) })
            }
        };
        Ok(match begin {
            Some(source_offset) => search.found(
                source_offset,
                "the remote partition no longer has any records, so copying begins with the oldest \
                 source record that the target's retention would keep"
                    .to_owned(),
            ),
            None => CopyEnd::Nothing {
                said: "the remote partition no longer has any records, so MirrorMaker 2's stored offset is ignored".to_owned(),
            },
        })
    }

    /// The configs of a remote topic; none if the target does not report them.
    async fn remote_configs(&self, topic: &str) -> Result<BTreeMap<String, String>, TakeOverError> {
        let described = self.target.describe_topic_configs(&[topic.to_owned()]).await?;
        let configs = described.into_iter().filter_map(|(_, found)| found.ok()).flatten();
        Ok(configs.filter_map(|config| Some((config.name, config.value?))).collect())
    }
}

/// What a topic's settings make a broker delete.
enum Retention {
    Nothing,
    /// As much as is too much, or it is unknown.
    BySize,
    /// What is older than this time.
    Before(i64),
}

impl Retention {
    fn of(configs: &BTreeMap<String, String>) -> Self {
        let number = |name: &str| configs.get(name).and_then(|value| value.parse::<i64>().ok());
        let is_deleted = configs.get("cleanup.policy").is_none_or(|policy| policy.contains("delete"));
        match (number("retention.bytes"), number("retention.ms")) {
            _ if !is_deleted => Self::Nothing,
            (Some(bytes), _) if bytes >= 0 => Self::BySize,
            (_, Some(millis)) if millis >= 0 => Self::Before(unix_ms().saturating_sub(millis)),
            (_, Some(_)) => Self::Nothing,
            // The target does not report.
            (_, None) => Self::BySize,
        }
    }
}

/// How the place at which copying resumes relates to MirrorMaker 2's stored offset, for the preview and the log.
fn said_of(offset: i64, last_copied: Option<i64>) -> String {
    match last_copied.map(|last_copied| offset - last_copied - 1) {
        None => {
            "MirrorMaker 2 stored no offset, so copying resumes after the target's last record".to_owned()
        }
        Some(0) => "resumes at MirrorMaker 2's next record".to_owned(),
        Some(further) if further > 0 => {
            format!(
                "copying resumes after the target's last record, {further} offsets after MirrorMaker 2's stored offset"
            )
        }
        Some(less) => format!(
            "copying resumes after the target's last record, {} offsets before MirrorMaker 2's stored offset",
            -less
        ),
    }
}

/// Positions of a source, of the connector that the flow names.
async fn positions(
    flow: &Flow,
    target: &Cluster,
) -> Result<BTreeMap<TopicPartition, StoredPosition>, TakeOverError> {
    let mut positions = StoredPositions::of(&flow.mirror_maker_connector);
    let mut malformed = 0_u64;
    for reader in partitions_of(target, &flow.take_over).await? {
        let Some(leader) = reader.leader().await? else { continue };
        // What is in an open transaction may come to count: the flow starts when it has ended.
        let written = reader.uncommitted_end().await?;
        let end = reader.offset(ListOffsetsAt::Latest).await?;
        if end < written {
            let (topic, partition) = (reader.topic, reader.partition);
            return Err(TakeOverError::OpenTransaction { topic, partition, offset: end });
        }
        let begin = reader.offset(ListOffsetsAt::Earliest).await?;
        let take = |record: Record| {
            let Some(key) = &record.key else { return true };
            match SourceOffset::decode(key, record.value.as_deref()) {
                Ok(Some(found)) if found.cluster == flow.name_of_source() => {
                    let name = TopicPartition { topic: found.topic, partition: found.partition };
                    positions.push(name, found.connector, found.last_copied);
                }
                Ok(_) => {}
                Err(error) => {
                    if malformed == 0 {
                        let (topic, partition) = (&reader.topic, reader.partition);
                        warn!(topic, partition, offset = record.offset, %error, "skipping a record of MirrorMaker 2's offsets topic that is not a valid source offset");
                    }
                    malformed += 1;
                }
            }
            true
        };
        reader.read(&leader, begin, take).await?;
    }
    Ok(positions.finish())
}

/// Offset syncs, wherever MirrorMaker 2 put them.
async fn syncs(
    flow: &Flow,
    source: &Cluster,
    target: &Cluster,
) -> Result<BTreeMap<TopicPartition, RoughMap>, TakeOverError> {
    let policy = flow.policy().map_err(TakeOverError::Configuration)?;
    let (cluster, other) = match flow.offset_syncs {
        OffsetSyncs::Off => return Ok(BTreeMap::new()),
        OffsetSyncs::Source => (source, flow.name_of_target()),
        OffsetSyncs::Target => (target, flow.name_of_source()),
    };
    let mut syncs: BTreeMap<TopicPartition, RoughMap> = BTreeMap::new();
    for reader in partitions_of(cluster, &policy.offset_syncs_topic(other)).await? {
        let Some(leader) = reader.leader().await? else { continue };
        let begin = reader.offset(ListOffsetsAt::Earliest).await?;
        let take = |record: Record| {
            if let (Some(key), Some(value)) = (&record.key, &record.value)
                && let Ok(sync) = OffsetSync::decode(key, value)
            {
                let name = TopicPartition { topic: sync.topic, partition: sync.partition };
                syncs.entry(name).or_default().push(sync.upstream_offset, sync.downstream_offset);
            }
            true
        };
        reader.read(&leader, begin, take).await?;
    }
    forget_unproven(&mut syncs, flow, &policy, target).await?;
    Ok(syncs)
}

/// Syncs stay where they are when a target is recreated or goes back to an earlier state: those of records that its logs do
/// not reach translate nothing.
async fn forget_unproven(
    syncs: &mut BTreeMap<TopicPartition, RoughMap>,
    flow: &Flow,
    policy: &ReplicationPolicy,
    target: &Cluster,
) -> Result<(), TakeOverError> {
    let remote =
        |name: &TopicPartition| (policy.remote_topic(flow.name_of_source(), &name.topic), name.partition);
    let topics: BTreeSet<String> = syncs.keys().map(|name| remote(name).0).collect();
    let metadata = target.refresh(Some(&topics.into_iter().collect::<Vec<_>>())).await?;
    let is_there = |(topic, partition): &(String, i32)| {
        metadata.topics.get(topic).is_some_and(|topic| topic.partitions.contains_key(partition))
    };
    let places: Vec<(String, i32)> = syncs.keys().map(remote).filter(is_there).collect();
    let ends = target.list_offsets(&places, ListOffsetsAt::Latest, IsolationLevel::ReadCommitted).await?;
    let ends: BTreeMap<(String, i32), i64> =
        ends.into_iter().filter_map(|(place, end)| Some((place, end.ok()?.offset))).collect();
    for (name, map) in syncs {
        map.end_at(ends.get(&remote(name)).copied().unwrap_or(0));
    }
    Ok(())
}

/// A topic's partitions; none where it is not there.
async fn partitions_of(cluster: &Cluster, topic: &str) -> Result<Vec<PartitionReader>, TakeOverError> {
    let metadata = cluster.refresh(Some(&[topic.to_owned()])).await?;
    let partitions = metadata.topics.get(topic).into_iter().flat_map(|topic| topic.partitions.keys());
    let reader =
        |partition: &i32| PartitionReader::new(cluster.clone(), topic.to_owned(), *partition).committed();
    Ok(partitions.map(reader).collect())
}

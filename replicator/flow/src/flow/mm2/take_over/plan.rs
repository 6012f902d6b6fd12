//! What taking over would do, for a person. Nothing is written.

use std::collections::BTreeMap;

use serde::Serialize;
use strait_client::{Cluster, ListOffsetsAt};
use strait_replicator_core::mirror_maker::StoredPosition;
use strait_replicator_core::topic_partition::TopicPartition;

use super::{GroupEnd, TakeOver, TakeOverError};
use crate::configuration;
use crate::configuration::Flow;
use crate::flow::copy_end::{CopyEnd, Resumed};
use crate::flow::provenance::WritersBeside;
use crate::flow::selected_topics::renamed_before;
use crate::partition_reader::PartitionReader;

/// A partition that a flow would copy.
#[derive(Clone, Debug, Serialize)]
pub struct TakeOverRow {
    pub flow: String,
    pub topic: String,
    pub partition: i32,
    pub remote_topic: String,
    /// Where MirrorMaker 2's positions are looked for.
    pub positions_topic: String,
    /// The connector or consumer group whose position it is; nothing where there is none.
    pub connector: Option<String>,
    /// What the former replicator says it copied last; nothing where it has no position.
    pub last_copied: Option<i64>,
    /// Next to copy; nothing where the flow begins as it is configured to, or not now.
    pub source_offset: Option<i64>,
    pub source_end: i64,
    /// The end of the remote topic.
    pub target_offset: Option<i64>,
    /// For a person.
    pub said: String,
}

/// Looks at both clusters.
pub async fn plan(
    flow: &Flow,
    source: &configuration::Cluster,
    target: &configuration::Cluster,
) -> Result<Vec<TakeOverRow>, TakeOverError> {
    let source = Cluster::connect(source.client_config()).await?;
    let target = Cluster::connect(target.client_config()).await?;
    let (metadata, remote) = tokio::try_join!(source.refresh(None), target.refresh(None))?;
    let renamed_before = renamed_before(flow, &metadata, &remote);
    let flow = &Flow { renamed_before, ..flow.clone() };
    let selection = flow.selection(flow.policy().map_err(TakeOverError::Configuration)?)?;
    let take_over = TakeOver::read(flow, &source, &target).await?;
    let group = match take_over.as_ref().filter(|take_over| take_over.has_group()) {
        Some(take_over) => Some(take_over.group().await?),
        None => None,
    };
    let mut rows = Vec::new();
    for topic in metadata.topics.values() {
        if topic.is_internal || !selection.selects(&topic.name).is_selected() {
            continue;
        }
        let remote_topic = selection.policy.remote_topic(flow.name_of_source(), &topic.name);
        let mut by_group = BTreeMap::new();
        if let (Some(take_over), Some(group)) = (&take_over, &group) {
            let partitions = topic.partitions.keys().copied().collect();
            by_group = take_over
                .group_ends(group, (&topic.name, &remote_topic), &partitions, &WritersBeside::default())
                .await?;
        }
        for partition in topic.partitions.keys() {
            let name = TopicPartition { topic: topic.name.clone(), partition: *partition };
            let GroupEnd { end, warnings, .. } = match (by_group.remove(partition), &take_over) {
                (Some(found), _) => found,
                (None, Some(take_over)) => take_over.copy_end(&name, &remote_topic).await?.into(),
                (None, None) => {
                    CopyEnd::Nothing { said: "import_mm2_offsets_from names no topic".to_owned() }.into()
                }
            };
            let stored = take_over.as_ref().and_then(|take_over| take_over.positions.get(&name)).cloned();
            let committed = group.as_ref().and_then(|group| group.committed(&topic.name, *partition));
            let stored = stored.or(committed.map(|offset| StoredPosition {
                connector: flow.import_offsets_from_group.clone(),
                last_copied: offset - 1,
            }));
            let reader = PartitionReader::new(source.clone(), topic.name.clone(), *partition);
            let (resumed, mut said) = match end {
                CopyEnd::Found(Resumed { source_offset, target_offset, said }) => {
                    (Some((source_offset, target_offset)), said)
                }
                CopyEnd::Nothing { said } => {
                    (None, format!("{said}: begins at the configured initial offset"))
                }
                CopyEnd::Unclear { said } => (None, format!("{said}: the partition is not started")),
                CopyEnd::Hidden { from } => {
                    let said = "waits for the end of the transaction that is open at the target";
                    (None, format!("{said} from offset {from} on"))
                }
            };
            if group.as_ref().is_some_and(|group| group.consumes(&topic.name)) {
                said += "; waits until the group has no members";
            }
            said.extend(warnings.iter().map(|warning| format!(". WARNING: {warning}")));
            rows.push(TakeOverRow {
                flow: flow.id(),
                topic: topic.name.clone(),
                partition: *partition,
                remote_topic: remote_topic.clone(),
                positions_topic: flow.take_over.clone(),
                last_copied: stored.as_ref().map(|stored| stored.last_copied),
                connector: stored.map(|stored| stored.connector),
                source_offset: resumed.map(|(source_offset, _)| source_offset),
                source_end: reader.offset(ListOffsetsAt::Latest).await?,
                target_offset: resumed.map(|(_, target_offset)| target_offset),
                said,
            });
        }
    }
    Ok(rows)
}

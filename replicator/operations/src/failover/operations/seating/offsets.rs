//! Commits the offsets of the seated groups, and finds where the members of the others continue in partitions without an offset.

use std::collections::{BTreeMap, BTreeSet};

use strait_client::{BrokerError, ClientError, CommittedOffsets, ErrorCode, IsolationLevel, ListOffsetsAt};
use strait_failover::gateways::Restarts;
use strait_replicator_flow::clock::unix_ms;
use strait_wire::message::offset_commit::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};

use super::Groups;
use super::seats::Taken;
use crate::failover::gateway::unfit_topics;
use crate::failover::operations::progress::{Offsets, places_of};

impl Groups {
    /// A group keeps offsets in topics that it no longer reads. The flow syncs those that differ at the other side, which may lack others.
    pub(super) async fn commit(
        &self,
        id: &str,
        taken: &Taken,
        mut offsets: CommittedOffsets,
    ) -> Result<(), String> {
        let is_read = |topic: &String| self.usage.topics.contains_key(topic);
        for (topic, reason) in unfit_topics(&self.flow, offsets.keys()) {
            if is_read(&topic) {
                return Err(format!("it reads {topic}, which {reason}"));
            }
            offsets.remove(&topic);
        }
        let topics = offsets.iter().map(|(name, partitions)| {
            let partitions = partitions.iter().filter(|(_, committed)| committed.offset >= 0);
            let partitions = partitions.map(|(index, committed)| OffsetCommitRequestPartition {
                partition_index: *index,
                committed_offset: committed.offset,
                committed_leader_epoch: -1,
                committed_metadata: Some(committed.metadata.clone()),
            });
            OffsetCommitRequestTopic {
                name: name.clone(),
                partitions: partitions.collect(),
                ..Default::default()
            }
        });
        let topics = Vec::from_iter(topics.filter(|topic| !topic.partitions.is_empty()));
        if topics.is_empty() {
            return Ok(());
        }
        let response = taken.commit(&self.new, id, topics).await;
        for topic in response.map_err(|error| format!("its offsets were not committed: {error}"))?.topics {
            for partition in &topic.partitions {
                let code = ErrorCode(partition.error_code);
                if !code.is_ok() && (code != ErrorCode::UNKNOWN_TOPIC_OR_PARTITION || is_read(&topic.name)) {
                    return Err(format!(
                        "its offset in {}-{} was refused: {code}",
                        topic.name, partition.partition_index
                    ));
                }
            }
        }
        Ok(())
    }

    /// The offsets for [`Restarts`], in the partitions that one of these groups reads without having committed an offset.
    pub(super) async fn restart_offsets(
        &self,
        groups: &[String],
        committed: &BTreeMap<String, Result<CommittedOffsets, BrokerError>>,
    ) -> Result<Offsets, ClientError> {
        if groups.is_empty() {
            return Ok(Offsets::new());
        }
        let (mut consumed, mut places) = (self.old.consumed_topics(groups).await?, BTreeSet::new());
        for id in groups {
            let Some(Ok(offsets)) = committed.get(id) else { continue };
            let topics = consumed.remove(id).unwrap_or_else(|| offsets.keys().cloned().collect());
            let unfit = unfit_topics(&self.flow, &topics);
            let topics = Vec::from_iter(topics.into_iter().filter(|topic| !unfit.contains_key(topic)));
            places.extend(places_of(&self.old, &topics).await.into_iter().filter(|(topic, partition)| {
                offsets
                    .get(topic)
                    .and_then(|all| all.get(partition))
                    .is_none_or(|committed| committed.offset < 0)
            }));
        }
        let (places, recently) =
            (Vec::from_iter(places), ListOffsetsAt::Timestamp(unix_ms() - Restarts::REREAD_MS));
        let (ends, recent) = tokio::try_join!(
            self.old.list_offsets(&places, ListOffsetsAt::Latest, IsolationLevel::ReadUncommitted),
            self.old.list_offsets(&places, recently, IsolationLevel::ReadUncommitted)
        )?;
        // A partition without a recent record has no offset for that time, and keeps its end.
        let listed = ends.into_iter().chain(recent).filter_map(|(place, at)| Some((place, at.ok()?.offset)));
        let mut offsets = Offsets::new();
        offsets.extend(listed.filter(|(_, offset)| *offset >= 0));
        Ok(offsets)
    }
}

//! Partitions that wait behind an open transaction of the source: found, and said with the producer that holds it.

use std::collections::BTreeMap;

use strait_client::Connection;
use strait_replicator_core::copy::PartitionState;
use strait_wire::message::describe_producers::{DescribeProducersRequest, TopicRequest};
use tracing::warn;

use super::partition::CopiedPartition;
use super::{CopyTask, Event};
use crate::clock::unix_ms;

/// Ticks between looks.
const LOOK_TICKS: u64 = 10;
/// A transaction that has been all there is ahead for so long is logged to block.
const BLOCKED_AFTER_MS: u64 = 5_000;

/// What the source says of a partition's open transaction.
pub(super) struct OpenTransaction {
    index: usize,
    producer_id: i64,
    first_offset: i64,
    /// The timestamp of its newest record, if the source tells it.
    last_written_ms: Option<i64>,
}

impl CopiedPartition {
    /// Everything readable is copied, and an open transaction hides what follows.
    fn is_behind_transaction(&self) -> bool {
        self.source.end < self.source.high_watermark
            && self.replicator.position().source_offset >= self.source.end
            && matches!(self.replicator.state(), PartitionState::Running)
    }

    /// A fetch was answered: what blocked may be gone.
    pub(super) fn note_progress(&mut self, now_ms: u64) {
        self.first_source_end = self.first_source_end.or(self.told_at_ms.map(|_| self.source.end));
        if !self.is_behind_transaction() {
            self.blocked_since_ms = None;
            self.blocked = None;
        } else if self.blocked_since_ms.is_none() {
            self.blocked_since_ms = Some(now_ms);
        }
    }
}

impl CopyTask {
    pub(super) fn look_for_open_transactions(&mut self) {
        if !self.is_scan_due(LOOK_TICKS) {
            return;
        }
        let now_ms = self.now_ms();
        let mut by_leader: BTreeMap<i32, Vec<(usize, String, i32, i64)>> = BTreeMap::new();
        for (index, copied) in self.copied.iter_mut().enumerate() {
            let Some(copied) = copied else { continue };
            let was_blocked = copied.blocked.is_some();
            copied.note_progress(now_ms);
            if was_blocked && copied.blocked.is_none() {
                self.news.status.insert(index);
            }
            let Some(since_ms) = copied.blocked_since_ms.filter(|_| copied.blocked.is_none()) else {
                continue;
            };
            let sessions = &self.sources.get(copied.assignment.source.leader).1.sessions;
            if sessions.wanted(index).is_some() {
                copied.on_answered(sessions.answered_at_ms());
            }
            // A partition that is not fetched, for example under a rate limit, does not see its transaction end.
            if copied.told_at_ms >= Some(since_ms + BLOCKED_AFTER_MS) {
                let name = &copied.assignment.name;
                let asked = (index, name.topic.clone(), name.partition, copied.source.end);
                by_leader.entry(copied.assignment.source.leader).or_default().push(asked);
            }
        }
        for (leader, asked) in by_leader {
            let Some(connection) = self.sources.get(leader).0.connection.clone() else { continue };
            self.events
                .push(Box::pin(async move { Event::OpenTransactions(find(&connection, asked).await) }));
        }
    }

    pub(super) fn on_open_transactions(&mut self, found: Vec<OpenTransaction>) {
        let now_ms = self.now_ms();
        for open in found {
            let Some(copied) = self.copied[open.index].as_mut() else { continue };
            let Some(since_ms) = copied.blocked_since_ms.filter(|_| copied.is_behind_transaction()) else {
                continue;
            };
            let since_ms = unix_ms() - i64::try_from(now_ms - since_ms).unwrap_or(0);
            // Otherwise each restart would hide the age of a hanging transaction.
            let began_earlier = copied.first_source_end == Some(open.first_offset);
            let since_ms =
                open.last_written_ms.filter(|_| began_earlier).map_or(since_ms, |at_ms| at_ms.min(since_ms));
            let name = &copied.assignment.name;
            if copied.blocked.is_none() {
                warn!(
                    flow = %self.context.flow.id(), topic = %name.topic, partition = name.partition,
                    producer_id = open.producer_id, offset = open.first_offset,
                    "an open transaction at the source is blocking the replication of this partition until the transaction commits or aborts"
                );
            }
            self.news.status.insert(open.index);
            copied.blocked = Some(PartitionState::BlockedByTransaction {
                producer_id: open.producer_id,
                first_offset: open.first_offset,
                since_ms,
            });
        }
    }
}

/// The producers whose transactions begin where reading ends; -1 where the source does not report.
async fn find(connection: &Connection, asked: Vec<(usize, String, i32, i64)>) -> Vec<OpenTransaction> {
    let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for (_, topic, partition, _) in &asked {
        topics.entry(topic).or_default().push(*partition);
    }
    let topics = topics.into_iter().map(|(name, partition_indexes)| {
        let name = name.to_owned();
        TopicRequest { name, partition_indexes }
    });
    let request = DescribeProducersRequest { topics: topics.collect() };
    let response = connection.call(&request).await.ok();
    let mut holders: BTreeMap<(String, i32), (i64, i64)> = BTreeMap::new();
    for topic in response.into_iter().flat_map(|response| response.topics) {
        for partition in topic.partitions {
            let open =
                partition.active_producers.iter().filter(|producer| producer.current_txn_start_offset >= 0);
            if let Some(first) = open.min_by_key(|producer| producer.current_txn_start_offset) {
                holders.insert(
                    (topic.name.clone(), partition.partition_index),
                    (first.producer_id, first.last_timestamp),
                );
            }
        }
    }
    let found = asked.into_iter().map(|(index, topic, partition, first_offset)| {
        let (producer_id, last_timestamp) = holders.get(&(topic, partition)).copied().unwrap_or((-1, -1));
        let last_written_ms = Some(last_timestamp).filter(|at_ms| *at_ms > 0);
        OpenTransaction { index, producer_id, first_offset, last_written_ms }
    });
    found.collect()
}

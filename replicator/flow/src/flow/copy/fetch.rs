//! Fetches, and what is done with the records that they bring.

// Partitions that are fetched from a replica in our rack.
mod followers;
// Records on their way into their partitions.
mod intake;
// Partitions that are behind at a far source.
mod ranges;
// Requests as they are sent.
mod request;
// All other partitions.
mod sessions;
// Heavy work on several threads.
mod threads;
// Partitions that wait to learn who wrote their batches.
mod unknown_producers;

use strait_client::ConnectionError;
use strait_replicator_core::topic_partition::TopicPartition;
use strait_wire::ids::Uuid;
use strait_wire::message::fetch::{FetchResponse, PartitionData};

use super::CopyTask;
use super::partition::record_bytes;
pub(super) use followers::LeaderEnds;
pub(super) use ranges::{RangeFetch, ReceivedRanges};
pub(super) use sessions::{SessionFetch, SourceSide};
pub(super) use threads::Threads;
pub(super) use unknown_producers::{TopicAdmissions, UnknownProducers};

impl CopyTask {
    pub(super) fn fetch(&mut self, now_ms: u64) {
        self.classify_producers();
        self.fetch_sessions(now_ms);
        self.fetch_ranges(now_ms);
    }

    fn on_fetch_failed(&mut self, id: i32, error: &ConnectionError) {
        self.count_source_error(error);
        self.doubt_source_broker(id);
        self.on_source_broker_failed(id);
        self.report(format!("source broker {id}: {error}"));
    }

    /// The known partitions of a response by index. Their bytes count against rate limits.
    fn partitions_of(&mut self, response: FetchResponse) -> Vec<(usize, PartitionData)> {
        let mut parts = Vec::new();
        for topic in response.responses {
            for data in topic.partitions {
                let Some(index) = self.index_of(&topic.topic, topic.topic_id, data.partition_index) else {
                    continue;
                };
                self.count_for_rate_limits(index, &data);
                self.copied[index].iter().for_each(|copied| copied.traffic.fetched(record_bytes(&data)));
                parts.push((index, data));
            }
        }
        parts
    }

    fn index_of(&self, topic: &str, topic_id: Uuid, partition: i32) -> Option<usize> {
        if topic_id != Uuid::ZERO {
            return self.by_topic_id.get(&(topic_id, partition)).copied();
        }
        let name = TopicPartition { topic: topic.to_owned(), partition };
        self.by_name.get(&name).copied()
    }
}

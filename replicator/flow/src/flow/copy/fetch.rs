//! Fetches, and what is done with the records that they bring.

// Partitions that are behind at a far source.
mod ranges;
// Requests as they are sent.
mod request;
// All other partitions.
mod sessions;

use strait_client::ConnectionError;
use strait_replicator_core::copy::{BatchProducer, Intake, IntakeError, PartitionState};
use strait_replicator_core::rewrite::Poison;
use strait_replicator_core::topic_partition::TopicPartition;
use strait_wire::ids::Uuid;
use strait_wire::message::fetch::{FetchResponse, PartitionData};
use tracing::{error, warn};

use super::partition::record_bytes;
use super::produce::largest_batch;
use super::{CopyTask, Event};
use crate::clock::unix_ms;
use crate::flow::provenance::Classified;
use crate::state_topic::StateError;
pub(super) use ranges::RangeFetch;
pub(super) use sessions::{SessionFetch, SourceSide};

impl CopyTask {
    pub(super) fn fetch(&mut self, now_ms: u64) {
        self.fetch_sessions(now_ms);
        self.fetch_ranges(now_ms);
    }

    fn on_fetch_failed(&mut self, id: i32, error: &ConnectionError) {
        self.count_source_error(error);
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
                let bytes = record_bytes(&data);
                self.count_for_rate_limits(index, bytes);
                self.copied[index].iter().for_each(|copied| copied.traffic.fetched(bytes));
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

    fn take_in(&mut self, index: usize, offset: i64, data: &PartitionData) {
        let now_ms = self.now_ms();
        let old_before_ms = unix_ms() - self.context.old_after_ms;
        let verdicts = std::mem::take(&mut self.verdicts);
        let leader = self.copied[index].as_ref().map(|copied| copied.assignment.target.leader);
        let request_limit = leader.and_then(|id| self.targets.get(id).1.request_limit.reported());
        let schema_ids = self.context.schema_ids.ids.borrow().clone();
        let (mut repeated, mut unknown) = (0, Vec::new());
        let taken = self.with_partition(index, |copied| {
            copied.rewriter.editor().set_schema_ids(schema_ids);
            let before = copied.replicator.repeated();
            let largest_batch =
                request_limit.map(|bytes| largest_batch(bytes, &copied.assignment.target.topic));
            let intake = Intake {
                verdicts: &verdicts,
                old_before_ms,
                source_end: copied.source.end,
                largest_batch,
                refills_until: copied.assignment.refills_until,
            };
            let taken = intake.take_in(data, offset, &mut copied.rewriter, &mut copied.replicator);
            if matches!(taken, Err(IntakeError::UnknownProducers)) {
                unknown = copied.unknown_producers(data, intake);
            }
            repeated = copied.replicator.repeated() - before;
            copied.note_progress(now_ms);
            taken
        });
        self.verdicts = verdicts;
        self.count_filtered(index);
        if let Some(copied) = self.copied[index].as_ref().filter(|_| repeated > 0) {
            let name = &copied.assignment.name;
            warn!(
                flow = %self.context.shard, topic = %name.topic, partition = name.partition, repeated,
                "compaction at the source hides which records were already copied: at most this many are written twice"
            );
        }
        match taken {
            None => {}
            Some(Ok(())) => self.say_stopped(index, "the records that were fetched can't be copied"),
            Some(Err(IntakeError::UnknownProducers)) => self.classify(index, unknown),
            Some(Err(IntakeError::Poison(Poison::UnknownSchema { offset, id }))) => {
                self.await_schema(index, offset, id)
            }
            Some(Err(IntakeError::Poison(poison))) => self.on_poison(index, &poison),
            Some(Err(IntakeError::Batch(error))) => {
                let state = PartitionState::Poisoned { detail: error.to_string() };
                self.with_partition(index, |copied| copied.replicator.stop(state));
                self.say_stopped(index, "the source's answer can't be read");
            }
        }
    }

    /// Asks who some producers are; ranges wait meanwhile, and a session fetches the partition again.
    fn classify(&mut self, index: usize, unknown: Vec<BatchProducer>) {
        self.with_partition(index, |copied| copied.is_asking = true);
        let provenance = self.context.provenance.clone();
        self.events.push(Box::pin(async move {
            let result = provenance.lock().await.classify(&unknown).await;
            Event::Classified(index, result)
        }));
    }

    pub(super) fn on_classified(&mut self, index: usize, result: Result<Classified, StateError>) {
        match result {
            Ok(classified) => {
                self.verdicts.learn(classified.verdicts);
                self.context.origins = classified.origins;
                self.context.identities.extend(&classified.identities);
            }
            Err(error) => {
                error!(
                    flow = %self.context.flow.id(), %error,
                    "the source's state topic can't be read, so that flows' own records can't be distinguished"
                );
                self.report(format!("source: {error}"));
                self.return_to_session(index);
            }
        }
        self.with_partition(index, |copied| copied.is_asking = false);
        self.take_in_ranges(index);
    }
}

//! Results of batches: written, retried or failed, and what that means for the sequences of their partitions.

use std::collections::BTreeMap;
use std::sync::Arc;

use strait_wire::error_code::ErrorCode;
use strait_wire::message::produce::{PartitionProduceResponse, ProduceResponse};

use super::batch::Batch;
use super::delivery::Waiter;
use super::error::ProducerError;
use super::record::BatchMetadata;
use super::sender::Sender;
use super::verdict::{BatchResult, Verdict, is_fatal, wants_metadata};
use crate::cluster::TopicPartition;
use crate::error::{BrokerError, ConnectionError};

impl Sender {
    pub(super) fn on_produced(&mut self, number: u64, outcome: Result<ProduceResponse, ConnectionError>) {
        let Some(request) = self.requests.remove(&number) else { return };
        if let Some(node) = self.nodes.get_mut(&request.node) {
            node.in_flight = node.in_flight.saturating_sub(1);
        }
        match outcome {
            Ok(response) => {
                let mut results = self.by_partition(response);
                for (partition, batch) in request.batches {
                    self.on_returned(&partition);
                    match results.remove(&partition) {
                        Some(result) => self.on_result(partition, batch, result),
                        None => self.on_error(partition, batch, ErrorCode::UNKNOWN_SERVER_ERROR, -1, None),
                    }
                }
            }
            Err(error) => {
                tracing::debug!(%error, "produce request failed");
                for (partition, batch) in request.batches {
                    self.on_returned(&partition);
                    self.on_lost(partition, batch, &error);
                }
            }
        }
    }

    fn by_partition(&self, response: ProduceResponse) -> BTreeMap<TopicPartition, PartitionProduceResponse> {
        let mut results = BTreeMap::new();
        for topic in response.responses {
            let name = self.metadata.topic_name(&topic.name, topic.topic_id);
            for partition in topic.partition_responses {
                results.insert((name.clone(), partition.index), partition);
            }
        }
        results
    }

    fn on_result(
        &mut self,
        partition: TopicPartition,
        batch: Batch<Waiter>,
        result: PartitionProduceResponse,
    ) {
        let code = ErrorCode(result.error_code);
        if code.is_ok() {
            let base_offset = (result.base_offset >= 0).then_some(result.base_offset);
            let log_append_time_ms = (result.log_append_time_ms >= 0).then_some(result.log_append_time_ms);
            return self.on_written(&partition, batch, BatchMetadata { base_offset, log_append_time_ms });
        }
        let by_record = result.record_errors.into_iter().find_map(|error| error.batch_index_error_message);
        let message = result.error_message.or(by_record);
        self.on_error(partition, batch, code, result.log_start_offset, message);
    }

    fn on_written(&mut self, partition: &TopicPartition, batch: Batch<Waiter>, written: BatchMetadata) {
        if let Some(queue) = self.shared.state().accumulator.queue(partition) {
            queue.sequences.on_acked(batch.first, written.base_offset);
        }
        self.shared.finish(partition, batch, &Ok(written));
    }

    /// An error from a broker, or the code for a failed connection.
    pub(super) fn on_error(
        &mut self,
        partition: TopicPartition,
        mut batch: Batch<Waiter>,
        code: ErrorCode,
        log_start_offset: i64,
        message: Option<String>,
    ) {
        self.wants_refresh |= wants_metadata(code);
        let error = BrokerError { code, message };
        batch.last_error = Some(error.to_string());
        let verdict = self.verdict(&partition, &batch, code, log_start_offset);
        tracing::debug!(topic = partition.0, partition = partition.1, %error, ?verdict, "the broker returned an error for a produced batch");
        match verdict {
            Verdict::Written | Verdict::Duplicate => {
                let unknown = BatchMetadata { base_offset: None, log_append_time_ms: None };
                self.on_written(&partition, batch, unknown);
            }
            Verdict::Split => self.split(partition, batch),
            Verdict::Retry => self.put_back(&partition, batch),
            Verdict::RestartSequences => {
                self.restart(&partition);
                self.put_back(&partition, batch);
            }
            Verdict::Fail => {
                let (topic, partition_index) = partition.clone();
                let refused = ProducerError::Refused { topic, partition: partition_index, error };
                self.give_up(&partition, batch, refused);
            }
        }
    }

    fn verdict(
        &self,
        partition: &TopicPartition,
        batch: &Batch<Waiter>,
        code: ErrorCode,
        log_start_offset: i64,
    ) -> Verdict {
        let mut state = self.shared.state();
        let age_ms = self.shared.now_ms().saturating_sub(batch.created_ms);
        let in_time = age_ms < state.accumulator.limits.delivery_timeout_ms;
        let attempts_left = batch.attempts.saturating_sub(1) < self.shared.config.retries;
        let may_retry =
            in_time && attempts_left && state.failure.is_none() && state.transaction.failure().is_none();
        let result = BatchResult {
            code,
            log_start_offset,
            first: batch.first,
            records: batch.count(),
            may_retry,
            idempotent: self.shared.idempotent,
            transactional: self.shared.is_transactional(),
        };
        match state.accumulator.queue(partition) {
            Some(queue) => result.verdict(&queue.sequences),
            None => Verdict::Fail,
        }
    }

    fn put_back(&self, partition: &TopicPartition, mut batch: Batch<Waiter>) {
        batch.last_attempt_ms = self.shared.now_ms();
        if let Some(queue) = self.shared.state().accumulator.queue(partition) {
            queue.put_back(batch);
        }
    }

    fn split(&mut self, partition: TopicPartition, mut left: Batch<Waiter>) {
        let right = match left.split_off(self.shared.config.compression) {
            Ok(right) => right,
            Err(error) => return self.give_up(&partition, left, ProducerError::Batch(error)),
        };
        let mut state = self.shared.state();
        state.accumulator.on_split(left.id);
        if let Some(queue) = state.accumulator.queue(&partition) {
            queue.sequences.split(left.first, left.count());
            // The parts are retried at once, with all attempts.
            for mut part in [left, right] {
                part.attempts = 0;
                queue.put_back(part);
            }
        }
    }

    /// Fails a batch.
    pub(super) fn give_up(&mut self, partition: &TopicPartition, batch: Batch<Waiter>, error: ProducerError) {
        let fatal = error.code().is_some_and(is_fatal);
        let mut state = self.shared.state();
        let attempts_left = batch.attempts.saturating_sub(1) < self.shared.config.retries;
        let transactional = self.shared.is_transactional();
        if let Some(queue) = state.accumulator.queue(partition).filter(|_| self.shared.idempotent) {
            match (transactional, attempts_left) {
                // Without attempts left it is unknown which sequence the broker expects.
                (_, false) => queue.sequences.on_failed(batch.first),
                (true, true) => queue.sequences.close_gap(batch.first),
                (false, true) => {
                    queue.sequences.on_failed(batch.first);
                    queue.wants_restart = true;
                }
            }
        }
        if transactional {
            state.transaction.on_failure(Arc::new(error.clone()), fatal);
        }
        drop(state);
        self.shared.finish(partition, batch, &Err(error.clone()));
        if transactional {
            self.shared.fail_all(&error);
        }
    }
}

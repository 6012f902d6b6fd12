//! The transaction coordinator, and the leaders' questions to it.

use std::collections::BTreeSet;

use strait_broker_core::producer_state::{Marker, VerificationGuard};
use strait_broker_core::topic_partition::TopicPartition;
use strait_broker_core::transactions::{
    Addition, Effects, EndedTransaction, InitProducer, Markers, ProducerIdentity, TransactionVersion,
};
use strait_wire::batch::{ClosedBatch, ControlKind};
use strait_wire::error_code::ErrorCode;

use super::Cluster;

const TIMEOUT_MS: i32 = 20_000;
const NOBODY: ProducerIdentity = ProducerIdentity { producer_id: -1, producer_epoch: -1 };

impl Cluster {
    /// Asks the coordinator whether a batch belongs to an ongoing transaction, where the partition does not know (KIP-890).
    pub(super) fn verified(
        &mut self,
        place: &TopicPartition,
        batch: &ClosedBatch,
        transactional_id: Option<&str>,
    ) -> Result<VerificationGuard, ErrorCode> {
        let header = *batch.header();
        let Some(transactional_id) = transactional_id.filter(|_| header.attributes.is_transactional()) else {
            return Ok(VerificationGuard::NotAsked);
        };
        let now_ms = self.executor.unix_ms();
        let partition = self.partitions.get_mut(place).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)?;
        let guard = partition.producers.verify(&header, false, now_ms);
        if let VerificationGuard::Number(_) = guard {
            let partitions = BTreeSet::from([place.clone()]);
            let asked = self.transactions.verify_partitions(Addition {
                transactional_id,
                producer_id: header.producer_id,
                producer_epoch: header.producer_epoch,
                partitions: &partitions,
                version: TransactionVersion::V0,
            })?;
            asked.into_iter().find(|(_, code)| !code.is_ok()).map_or(Ok(()), |(_, code)| Err(code))?;
        }
        Ok(guard)
    }

    /// Fences earlier producers of the id. `CONCURRENT_TRANSACTIONS` until what they left open is ended.
    pub(crate) fn init_producer(&mut self, transactional_id: &str) -> Result<ProducerIdentity, ErrorCode> {
        let init = InitProducer { transactional_id, timeout_ms: TIMEOUT_MS, current: NOBODY };
        let mut next = self.next_producer_id;
        let outcome = self.transactions.init_producer(init, self.executor.unix_ms(), &mut || {
            next += 1;
            Ok(next)
        });
        self.next_producer_id = next;
        self.perform(outcome.effects);
        outcome.response
    }

    pub(crate) fn add_partitions(
        &mut self,
        transactional_id: &str,
        identity: ProducerIdentity,
        partitions: &BTreeSet<TopicPartition>,
    ) -> ErrorCode {
        let ProducerIdentity { producer_id, producer_epoch } = identity;
        let version = TransactionVersion::V0;
        let addition = Addition { transactional_id, producer_id, producer_epoch, partitions, version };
        let outcome = self.transactions.add_partitions(addition, self.executor.unix_ms());
        self.perform(outcome.effects);
        outcome.response
    }

    pub(crate) fn end_transaction(
        &mut self,
        transactional_id: &str,
        producer: ProducerIdentity,
        is_commit: bool,
    ) -> Result<(), ErrorCode> {
        let version = TransactionVersion::V0;
        let end = EndedTransaction { transactional_id, producer, is_commit, version };
        let mut next = self.next_producer_id;
        let outcome = self.transactions.end(end, self.executor.unix_ms(), &mut || {
            next += 1;
            Ok(next)
        });
        self.next_producer_id = next;
        self.perform(outcome.effects);
        outcome.response.map(drop)
    }

    pub(super) fn abort_timed_out(&mut self) {
        let effects = self.transactions.abort_timed_out(self.executor.unix_ms());
        self.perform(effects);
    }

    /// Markers come after the decision.
    fn perform(&mut self, effects: Effects) {
        for markers in effects.markers {
            let delay_ms = if self.executor.one_in(10) {
                self.executor.between(50, 600)
            } else {
                self.executor.between(0, 5)
            };
            self.later(delay_ms, move |cluster| cluster.write_markers(&markers));
        }
    }

    fn write_markers(&mut self, markers: &Markers) {
        let now_ms = self.executor.unix_ms();
        for place in &markers.partitions {
            let marker = Marker {
                producer_id: markers.producer_id,
                producer_epoch: markers.producer_epoch,
                kind: if markers.is_commit { ControlKind::Commit } else { ControlKind::Abort },
                coordinator_epoch: markers.coordinator_epoch,
                offset: 0,
                timestamp: now_ms,
                transaction_version: markers.version.level(),
            };
            if let Some(partition) = self.partitions.get_mut(place) {
                partition.append_marker(marker).expect("the coordinator's marker is in order");
                // The coordinator tries until all replicas have it.
                partition.replicated(partition.end());
            }
        }
        self.answer();
        let Markers { producer_id, producer_epoch, .. } = *markers;
        let producer = ProducerIdentity { producer_id, producer_epoch };
        let id = &markers.transactional_id;
        let effects = self.transactions.markers_written(id, producer, &markers.partitions, now_ms);
        self.perform(effects);
    }
}

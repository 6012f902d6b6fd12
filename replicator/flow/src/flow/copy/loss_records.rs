//! The ledger: ranges of the source that are not at the target, in log, status and state topic.

use strait_replicator_core::copy::StateName;
use strait_replicator_core::state_record::{Key, Value};
use tracing::error;

use super::dead_letter::{DeadLetter, DeadLetterError};
use super::{CopyTask, Event};
use crate::clock::unix_ms;
use crate::configuration::OnRefused;
use crate::flow::assignment::PartitionName;

/// A loss is in the ledger, and its partition may continue.
pub(super) struct LossEvent {
    index: usize,
    range: (i64, i64),
    result: Result<(), DeadLetterError>,
}

impl CopyTask {
    /// Puts the range into the ledger, and its records into the dead-letter topic where the flow has one.
    pub(super) fn leave_out(&mut self, index: usize, range: (i64, i64), reason: String) {
        let policies = self.policies(index);
        let Some(copied) = self.copied[index].as_mut() else { return };
        copied.is_setting_aside = true;
        let (name, source_topic_id) = (copied.assignment.name.clone(), copied.assignment.source.topic_id);
        self.count_loss(&name, StateName::Refused, range);
        let entry = self.loss_record(&name, StateName::Refused, range);
        let state = self.context.state.clone();
        let dead_letter = (policies.on_refused == OnRefused::DeadLetter).then(|| DeadLetter {
            source: self.context.source.clone(),
            target: self.context.target.clone(),
            topic: self.context.flow.dead_letter_topic(),
            replication_factor: self.context.flow.replication_factor,
            name,
            source_topic_id,
            range,
            reason,
        });
        self.events.push(Box::pin(async move {
            let sent = match dead_letter {
                Some(dead_letter) => dead_letter.send().await,
                None => Ok(()),
            };
            let result = match sent {
                Ok(()) => state.write(vec![entry]).await.map_err(DeadLetterError::from),
                Err(error) => Err(error),
            };
            Event::Loss(LossEvent { index, range, result })
        }));
    }

    pub(super) fn on_loss_event(&mut self, event: LossEvent) {
        self.with_partition(event.index, |copied| copied.is_setting_aside = false);
        if let Err(error) = event.result {
            error!(flow = %self.context.flow.id(), %error, "a refused record can't be set aside, partition stays stopped");
            self.report(error.to_string());
            return;
        }
        let now_ms = self.now_ms();
        self.with_partition(event.index, |copied| {
            copied.rewriter.left_out().add(event.range.0, event.range.1);
            copied.replicator.resume_without_refused(now_ms);
        });
    }

    /// Writes a range that is not copied into log, ledger and state topic.
    pub(super) fn record_loss(&mut self, name: &PartitionName, reason: StateName, range: (i64, i64)) {
        self.count_loss(name, reason, range);
        let state = self.context.state.clone();
        let entry = self.loss_record(name, reason, range);
        self.events.push(Box::pin(async move { Event::LossWritten(state.write(vec![entry]).await) }));
    }

    pub(super) fn record_loss_of(&mut self, index: usize, reason: StateName, range: (i64, i64)) {
        if let Some(name) = self.copied[index].as_ref().map(|copied| copied.assignment.name.clone()) {
            self.record_loss(&name, reason, range);
        }
    }

    /// Each range is counted and logged once, though it may be met again.
    pub(super) fn count_loss(&self, name: &PartitionName, reason: StateName, range: (i64, i64)) {
        if !self.context.losses.record(name, reason, range) {
            return;
        }
        let (first_offset, last_offset) = range;
        error!(
            flow = %self.context.flow.id(), topic = %name.topic, partition = name.partition, %reason, first_offset,
            last_offset, "records of the source are not at the target"
        );
    }

    pub(super) fn loss_record(
        &self,
        name: &PartitionName,
        reason: StateName,
        (first_offset, last_offset): (i64, i64),
    ) -> (Key, Value) {
        let key = Key::Loss {
            flow: self.context.flow.id(),
            source_cluster_id: self.context.source_cluster_id.clone(),
            topic: name.topic.clone(),
            partition: name.partition,
            first_offset,
        };
        (key, Value::Loss { reason: reason.to_string(), last_offset, at_ms: unix_ms() })
    }
}

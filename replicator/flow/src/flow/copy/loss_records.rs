//! Entries of the ledger on their way to the log, the status and the state topic.

use strait_replicator_core::copy::{Loss, StateName};
use strait_replicator_core::state_record::{Key, Value};
use strait_replicator_core::topic_partition::TopicPartition;
use strait_wire::batch::Compression;
use tracing::error;

use super::dead_letter::{DeadLetter, DeadLetterError};
use super::{CopyTask, Event};
use crate::clock::unix_ms;
use crate::flow::losses::say_recreated;

/// The result of setting refused records aside.
pub(super) struct SetAside {
    index: usize,
    loss: Loss,
    result: Result<(), DeadLetterError>,
}

impl CopyTask {
    /// Writes the records to the dead-letter topic if there is a `dead_letter_reason`, and then their range to the ledger.
    pub(super) fn set_aside(&mut self, index: usize, loss: Loss, dead_letter_reason: Option<String>) {
        let Some(copied) = self.copied[index].as_mut() else { return };
        copied.is_setting_aside = true;
        let (name, source_topic_id) = (copied.assignment.name.clone(), copied.assignment.source.topic_id);
        let (entry, state) = (self.ledger_entry(&name, loss), self.context.state.clone());
        let dead_letter = dead_letter_reason.map(|reason| DeadLetter {
            source: self.context.source.clone(),
            target: self.context.target.clone(),
            topic: self.context.flow.dead_letter_topic(),
            replication_factor: self.context.flow.replication_factor,
            rules: self.context.flow.record_rules(&name.topic),
            name,
            source_topic_id,
            range: (loss.first_offset, loss.last_offset),
            reason,
            compression: self
                .context
                .flow
                .recompression()
                .map_or(Compression::Zstd, |codec| codec.compression),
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
            Event::SetAside(SetAside { index, loss, result })
        }));
    }

    pub(super) fn on_set_aside(&mut self, SetAside { index, loss, result }: SetAside) {
        self.with_partition(index, |copied| copied.is_setting_aside = false);
        match result {
            Ok(()) => self.apply_loss_rules(index, |rules| rules.on_set_aside(loss)),
            Err(error) => {
                error!(
                    code = "set_aside_failed", flow = %self.context.flow.id(), %error,
                    "failed to skip a record that cannot be replicated: Strait must first store the loss (and the dead letter, if \
                     configured) at the target, and could not. The record's partition stays stopped"
                );
                self.report(error.to_string());
            }
        }
    }

    /// Adds a loss to the ledger, and has it published ahead of the next positions.
    pub(super) fn record_loss(&mut self, name: &TopicPartition, loss: Loss) {
        let entry = self.ledger_entry(name, loss);
        self.publisher.record_loss(entry);
    }

    /// The same for a loss that a person has chosen.
    pub(super) fn record_accepted_loss(&mut self, name: &TopicPartition, loss: Loss) {
        let entry = Loss::accepted(self.ledger_entry(name, loss));
        self.publisher.record_loss(entry);
    }

    /// Counts and logs a loss, unless it is already known, and returns its record for the state topic.
    fn ledger_entry(&self, name: &TopicPartition, loss: Loss) -> (Key, Value) {
        let (flow, Loss { reason, first_offset, last_offset }) = (self.context.flow.id(), loss);
        let is_new = self.context.losses.record(name, reason, (first_offset, last_offset));
        if is_new && reason == StateName::Recreated {
            say_recreated(&self.context.live.borrow().flow, name, first_offset);
        } else if is_new {
            error!(
                code = "data_loss",
                %flow, topic = %name.topic, partition = name.partition, %reason, first_offset, last_offset,
                "data loss: the source records from first_offset to last_offset are missing at the target; see `strait status losses`"
            );
        }
        loss.record(&flow, &self.context.route.source_cluster_id, name, unix_ms())
    }
}

//! Positions for MirrorMaker 2, so that it can continue where this flow stopped: how far each partition is acknowledged at
//! the target, as often as positions are published, and at the end.

use std::collections::HashMap;

use strait_replicator_core::mirror_maker::{DEDICATED_CONNECTOR, SourcePartition, position_value};
use strait_replicator_core::topic_partition::TopicPartition;
use tracing::{info, warn};

use super::{CopyTask, Event};
use crate::clock::unix_ms;
use crate::internal_topic::{InternalTopicError, KeyedRecord};
use crate::last_failure::LastFailure;

/// Positions on their way.
#[derive(Default)]
pub(super) struct HandOver {
    is_writing: bool,
    /// Next source offsets as the topic has them.
    written: HashMap<TopicPartition, i64>,
    last_failure: LastFailure,
}

/// Next source offsets that were to be written.
pub(super) type Handed = Vec<(TopicPartition, i64)>;

impl CopyTask {
    pub(super) fn is_handing_over(&self) -> bool {
        self.hand_over.is_writing
    }

    /// Writes positions that moved, unless the topic is still busy with the last ones.
    pub(super) fn publish_hand_over(&mut self) {
        let Some(topic) = self.context.hand_over.clone() else { return };
        if self.hand_over.is_writing || !self.owns_flow() {
            return;
        }
        let (handed, records) = self.due_hand_over();
        if records.is_empty() {
            return;
        }
        self.hand_over.is_writing = true;
        self.events.push(Box::pin(async move {
            Event::HandedOver(handed, topic.write_by_key(records, unix_ms()).await)
        }));
    }

    pub(super) fn on_handed_over(&mut self, handed: Handed, result: Result<(), InternalTopicError>) {
        self.hand_over.is_writing = false;
        match result {
            Ok(()) => {
                self.hand_over.written.extend(handed);
                self.hand_over.last_failure.end();
            }
            Err(error) => {
                if let Some(error) = self.hand_over.last_failure.news(&error) {
                    warn!(flow = %self.context.flow.id(), error, "failed to export the replication positions to the target, where \
                        MirrorMaker 2 would read them; retrying");
                }
            }
        }
    }

    pub(super) async fn hand_over_at_end(&mut self) {
        let Some(topic) = self.context.hand_over.clone().filter(|_| self.owns_flow()) else { return };
        let (handed, records) = self.due_hand_over();
        if !records.is_empty()
            && let Err(error) = topic.write_by_key(records, unix_ms()).await
        {
            warn!(
                flow = %self.context.flow.id(), topic = topic.name, %error,
                "failed to export the final replication positions to the target, where MirrorMaker 2 would read them; if MirrorMaker 2 \
                 takes over now, some records will be duplicated at the target"
            );
            return;
        }
        self.hand_over.written.extend(handed);
        let partitions = self.hand_over.written.len();
        info!(flow = %self.context.flow.id(), topic = topic.name, partitions, "exported the replication positions to MirrorMaker 2's offsets topic, so that MirrorMaker 2 can take over");
    }

    /// What differs from what is in the topic: a partition that is gone for now counts as long as it may come back.
    fn due_hand_over(&self) -> (Handed, Vec<KeyedRecord>) {
        let copied = self.copied.iter().flatten().filter(|copied| !copied.replicator.is_held());
        let copied = copied.map(|copied| (&copied.assignment.name, copied.replicator.position()));
        let due = copied.chain(&self.parked).filter_map(|(name, position)| {
            let next_offset = position.source_offset;
            let is_written = self.hand_over.written.get(name) == Some(&next_offset);
            (!is_written).then(|| (name.clone(), next_offset))
        });
        let due: Handed = due.collect();
        let records =
            due.iter().map(|(name, next_offset)| self.position_for_mirror_maker(name, *next_offset));
        let records = records.collect();
        (due, records)
    }

    fn position_for_mirror_maker(&self, name: &TopicPartition, next_offset: i64) -> KeyedRecord {
        let flow = &self.context.flow;
        let connector = match flow.mirror_maker_connector.as_str() {
            "" => DEDICATED_CONNECTOR,
            connector => connector,
        };
        let (topic, partition) = (name.topic.as_str(), name.partition);
        let of = SourcePartition { connector, cluster: flow.name_of_source(), topic, partition };
        (of.key(), position_value(next_offset))
    }
}

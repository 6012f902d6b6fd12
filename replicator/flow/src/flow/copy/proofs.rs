//! The requests with which partitions prove that both logs still lead up to their positions.

use strait_client::Connection;
use strait_replicator_core::copy::{PartitionState, TargetRead};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::fetch::PartitionData;
use tracing::warn;

use super::partition::CopiedPartition;
use super::target_end::{EndError, fetch_from};
use super::{CopyTask, Event};
use crate::flow::assignment::End;
use crate::partition_reader::PartitionFetch;

/// So many partitions without new records read their last batches in each tick, which takes ten seconds for 5,000.
const TURNS_PER_TICK: u64 = 50;
pub(super) const TARGET_READS_AT_ONCE: usize = 32;
/// Only a read from tiered storage waits, because the offset is below the log's end.
const READ_WAIT_MS: i32 = 1_000;

/// Whether a broker answers so for a batch that it no longer has, or cannot read.
pub(super) fn is_gone(code: ErrorCode) -> bool {
    [ErrorCode::OFFSET_OUT_OF_RANGE, ErrorCode::CORRUPT_MESSAGE, ErrorCode::UNKNOWN_SERVER_ERROR]
        .contains(&code)
}

impl CopyTask {
    /// A source broker has a new connection, or has lost one or a session, so it may have been restored.
    pub(super) fn doubt_source_broker(&mut self, id: i32) {
        for index in 0..self.copied.len() {
            let copied = self.copied[index].as_ref();
            if copied
                .is_some_and(|copied| [copied.assignment.source.leader, copied.read_broker()].contains(&id))
            {
                self.with_partition(index, |copied| copied.replicator.doubt_source());
            }
        }
    }

    pub(super) fn give_turns(&mut self) {
        for index in self.wanting_turns.take((TURNS_PER_TICK * self.ticks_passed.min(10)) as usize) {
            self.with_partition(index, |copied| {
                if copied.wanted().is_some() && copied.replicator.take_turn() {
                    let name = &copied.assignment.name;
                    warn!(
                        topic = %name.topic, partition = name.partition,
                        "cannot check whether the source partition was truncated, because the source does not return the last copied batch"
                    );
                }
            });
        }
    }

    /// The reads use the task's own connection, because they would hold up the lease on the shared one.
    pub(super) fn read_target(&mut self, index: usize, read: TargetRead) {
        let Some(assignment) = self.copied[index].as_ref().map(|copied| &copied.assignment) else { return };
        let (target, partition) = (assignment.target.clone(), assignment.name.partition);
        let Some(connection) = self.targets.get(target.leader).0.connection.clone() else {
            return self.on_target_read_failed(index, read, PartitionState::Waiting);
        };
        let permits = self.target_reads.clone();
        self.events.push(Box::pin(async move {
            let _permit = permits.acquire().await;
            Event::TargetRead(index, read, Box::new(fetch(&connection, &target, partition, read).await))
        }));
    }

    pub(super) fn on_target_read(
        &mut self,
        index: usize,
        read: TargetRead,
        result: Result<PartitionData, EndError>,
    ) {
        match result {
            Ok(data) => {
                let identities = self.context.identities.clone();
                let has_stopped = self.with_partition(index, |CopiedPartition { replicator, .. }| {
                    let was_stopped = replicator.state().is_stopped();
                    replicator.on_target_read(read, &data, &identities);
                    !was_stopped && replicator.state().is_stopped()
                });
                if has_stopped == Some(true) {
                    self.say_stopped(index, "the remote partition has copies beyond the stored position");
                }
            }
            Err(error) => {
                self.on_target_read_failed(index, read, error.state());
                self.report(error);
            }
        }
    }

    fn on_target_read_failed(&mut self, index: usize, read: TargetRead, state: PartitionState) {
        let now_ms = self.now_ms();
        self.with_partition(index, |copied| copied.replicator.on_target_read_failed(read, state, now_ms));
    }
}

async fn fetch(
    connection: &Connection,
    target: &End,
    partition: i32,
    read: TargetRead,
) -> Result<PartitionData, EndError> {
    let fetch = PartitionFetch {
        partition,
        offset: read.offset,
        max_bytes: read.max_bytes(),
        max_wait_ms: if read.is_committed() { 0 } else { READ_WAIT_MS },
        is_committed: read.is_committed(),
        ..PartitionFetch::default()
    };
    match fetch_from(connection, target, fetch).await {
        Err(error) if error.code().is_some_and(is_gone) => Ok(PartitionData::default()),
        // A new leader has yet to learn how far its predecessor's log was replicated.
        Ok(data) if data.high_watermark <= read.offset => {
            Err(EndError::Missing { topic: target.topic.clone(), partition })
        }
        result => result,
    }
}

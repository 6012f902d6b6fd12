//! What a person asks of single partitions: to resume at another offset, or without some records. A request is a record
//! of the state topic. The position that it leads to is written in one batch with its removal, so that it is done once.

use strait_replicator_core::copy::{PartitionState, StateName};
use strait_replicator_core::state_record::{Key, Value};
use tracing::{info, warn};

use super::map_chunks;
use super::map_chunks::Stored;
use super::{CopyTask, Event};
use crate::flow::settings::{Request, RequestKind};
use crate::state_topic::StateError;

/// A request is done, as far as the state topic took it.
pub(super) struct RequestDone {
    index: usize,
    request: Request,
    stored: Stored,
    result: Result<(), StateError>,
}

impl CopyTask {
    /// Does what was asked of partitions that have nothing on its way any more.
    pub(super) fn do_requests(&mut self) {
        if self.is_writing_positions() || self.transaction.is_committing() || !self.owns_flow() {
            return;
        }
        let is_ready = |copied: &super::CopiedPartition| {
            let is_free = copied.replicator.is_idle() && !copied.is_asking && !copied.is_setting_aside;
            copied.request.is_some() && is_free && !copied.replicator.is_held()
        };
        let ready = self.copied.iter().position(|copied| copied.as_ref().is_some_and(is_ready));
        // One at a time: the next follows when its position is written.
        if let Some(index) = ready
            && let Some(request) = self.copied[index].as_ref().and_then(|copied| copied.request.clone())
        {
            self.do_request(index, request);
        }
    }

    fn do_request(&mut self, index: usize, request: Request) {
        let now_ms = self.now_ms();
        let Some(copied) = self.copied[index].as_ref() else { return };
        let (name, position) = (copied.assignment.name.clone(), copied.replicator.position().source_offset);
        let mut loss = None;
        match request.kind {
            RequestKind::Reset { offset } => {
                info!(flow = %self.context.flow.id(), topic = %name.topic, partition = name.partition, position, offset, "partition is reset");
                if offset > position {
                    loss = Some((StateName::Skipped, (position, offset - 1)));
                }
                self.with_partition(index, |copied| {
                    copied.refusal = None;
                    copied.replicator.move_to(offset);
                    copied.replicator.resume(now_ms);
                });
            }
            RequestKind::Skip { first_offset, last_offset } => {
                loss = Some(self.skip(index, (first_offset, last_offset)));
            }
            RequestKind::SkipRefused => {
                let range = match copied.state() {
                    PartitionState::Refused { first_offset, last_offset, .. } => {
                        Some((*first_offset, *last_offset))
                    }
                    PartitionState::Poisoned { .. } => copied.poison,
                    // It resumed meanwhile.
                    _ => None,
                };
                loss = range.map(|range| self.skip(index, range));
            }
        }
        let loss = loss.map(|(reason, range)| {
            self.count_loss(&name, reason, range);
            self.loss_record(&name, reason, range)
        });
        self.write_done(index, request, loss);
    }

    /// Leaves records out; a partition that stands at them resumes.
    fn skip(&mut self, index: usize, (first, last): (i64, i64)) -> (StateName, (i64, i64)) {
        let now_ms = self.now_ms();
        self.with_partition(index, |copied| {
            copied.rewriter.left_out().add(first, last);
            copied.refusal = None;
            copied.replicator.resume_without_refused(now_ms);
        });
        (StateName::Refused, (first, last))
    }

    fn write_done(&mut self, index: usize, request: Request, loss: Option<(Key, Value)>) {
        let Some(copied) = self.copied[index].as_mut() else { return };
        let name = copied.assignment.name.clone();
        let (position, chunks) = copied.replicator.position_to_store();
        self.keep_chunks(index, chunks);
        let mut records = vec![self.position_record(&name, &position)];
        records.extend(loss);
        let done = Key::Setting { flow: self.context.flow.id(), name: request.setting.clone() };
        let (state, map_topic, chunks) =
            (self.context.state.clone(), self.context.map_topic.clone(), self.unstored_chunks());
        self.positions_in_write = true;
        self.events.push(Box::pin(async move {
            let stored = map_chunks::store(map_topic, chunks).await;
            let result = state.write_and_remove(&records, &[done]).await;
            Event::RequestDone(RequestDone { index, request, stored, result })
        }));
    }

    pub(super) fn on_request_done(&mut self, RequestDone { index, request, stored, result }: RequestDone) {
        self.positions_in_write = false;
        self.on_chunks_stored(stored);
        if let Err(error) = result {
            warn!(flow = %self.context.flow.id(), %error, "that a request is done can't be written, it may be done again after a restart");
        }
        self.with_partition(index, |copied| {
            if copied.request.as_ref() == Some(&request) {
                copied.request = None;
            }
        });
        self.do_requests();
    }
}

//! What an operator asks of a single partition: to resume at another offset, after a loss, or without some records. A request is a record of the
//! state topic. It is removed right behind the position that results from it, and the partition waits for that write, so a request that
//! is repeated after a crash has the same effect.

use strait_replicator_core::copy::{AcceptedStop, LossAction, PartitionState};
use strait_replicator_core::state_record::Key;
use tracing::info;

use super::CopyTask;
use super::partition::CopiedPartition;
use crate::flow::settings::{Request, RequestKind};

impl CopyTask {
    /// Carries out the requests of all partitions that have nothing on its way any more.
    pub(super) fn do_requests(&mut self) {
        if !self.owns_flow() || self.context.live.borrow().requests.is_empty() {
            return;
        }
        for index in 0..self.copied.len() {
            if let Some(request) = self.copied[index].as_ref().and_then(due_request) {
                self.do_request(index, request);
            }
        }
    }

    fn do_request(&mut self, index: usize, request: Request) {
        let Some(copied) = self.copied[index].as_mut() else { return };
        let (flow, name) = (self.context.flow.id(), &copied.assignment.name);
        let skipped = match request.kind {
            RequestKind::Reset { offset, is_latest, is_restored } => {
                let position = copied.replicator.position().source_offset;
                let offset =
                    if is_latest && !copied.state().is_stopped() { offset.max(position) } else { offset };
                info!(%flow, topic = %name.topic, partition = name.partition, position, offset, "the partition's replication position was reset on request");
                copied.refusal = None;
                self.apply_request(index, |rules| {
                    let mut actions = rules.reset(offset);
                    actions.retain(|action| !is_restored || *action == LossAction::StorePosition);
                    actions
                });
                self.take_over_feeds(index);
                None
            }
            RequestKind::Skip { first_offset, last_offset } => Some((first_offset, last_offset)),
            RequestKind::SkipRefused => refused_range(copied),
            RequestKind::AcceptLoss => {
                if let Some(stop) = AcceptedStop::of(&copied.replicator) {
                    // The ledger has the other kinds of loss already.
                    let is_found_again = matches!(
                        copied.state(),
                        PartitionState::Truncated { .. } | PartitionState::Diverged { .. }
                    );
                    copied.accepted_stop = is_found_again.then_some(stop);
                    self.apply_loss_rules(index, |rules| rules.accept());
                }
                None
            }
        };
        if let Some(range) = skipped {
            self.with_partition(index, |copied| copied.refusal = None);
            self.apply_request(index, |rules| rules.skip(range));
        }
        // Also when nothing was left to skip: the end of this write ends the request.
        self.publisher.store_position(index, &mut self.copied);
        self.publisher.remove_request(Key::Setting { flow, name: request.setting.clone() });
        self.requests_in_write.insert(index, request);
    }

    /// The position that a partition was waiting for is stored, and its request is removed if it had one.
    pub(super) fn on_position_stored(&mut self, index: usize) {
        let done = self.requests_in_write.remove(&index);
        self.with_partition(index, |copied| copied.request.take_if(|request| done.as_ref() == Some(request)));
    }
}

fn due_request(copied: &CopiedPartition) -> Option<Request> {
    let is_free = !copied.is_asking && !copied.is_setting_aside && copied.replicator.takes_requests();
    copied.request.as_ref().filter(|_| is_free).cloned()
}

/// The records at which a partition has stopped; `None` if it has resumed meanwhile.
fn refused_range(copied: &CopiedPartition) -> Option<(i64, i64)> {
    match copied.state() {
        PartitionState::Refused { first_offset, last_offset, .. } => Some((*first_offset, *last_offset)),
        state => copied.poison_of(state),
    }
}

//! Positions on their way to the state topic.

use strait_replicator_core::copy::{AfterWrite, PositionToStore, Publication, WriteResult};
use strait_replicator_core::state_record::{Key, Value};
use tracing::warn;

use super::map_chunks;
use super::map_chunks::Stored;
use super::{CopyTask, Event, TICK};
use crate::state_topic::{Isolation, StateError};

impl CopyTask {
    pub(super) fn publish_when_due(&mut self) {
        let interval_ms = u128::from(self.context.flow.position_interval_ms);
        let interval_ticks = u64::try_from(interval_ms / TICK.as_millis()).unwrap_or(u64::MAX).max(1);
        if self.is_due(interval_ticks) {
            self.store_again_if_lost();
            self.publisher.on_interval();
            self.publish_hand_over();
        }
    }

    /// If the target lost the state topic, the positions that were written again from a copy are not the newest.
    fn store_again_if_lost(&mut self) {
        let restored = self.context.lease.borrow().restored;
        if std::mem::replace(&mut self.restored, restored) != restored {
            self.publisher.on_state_lost(&mut self.copied);
        }
    }

    /// Starts the write that the publisher asks for, if any.
    pub(super) fn publish_positions(&mut self) {
        let Some(publication) = self.publisher.poll(&mut self.copied) else { return };
        let forgotten = self.forgotten_chunks();
        if publication.is_empty() && forgotten.is_empty() {
            return self.end_write(true);
        }
        let owner_check = publication.is_awaited.then(|| self.is_newest_owner());
        let (write, map_topic) = (self.write(publication), self.context.map_topic.clone());
        self.events.push(Box::pin(async move {
            let (stored, written) = write.await;
            let written = match (written, owner_check) {
                (Ok(()), Some(is_newest_owner)) => is_newest_owner.await,
                (written, _) => written.map(|()| true),
            };
            if !forgotten.is_empty()
                && let Err(error) = map_topic.forget(&forgotten).await
            {
                warn!(%error, "failed to delete obsolete chunks of the source-to-target offset map at the target");
            }
            Event::PositionsWritten(stored, written)
        }));
    }

    /// Reads the state topic to its end when it is awaited.
    fn is_newest_owner(&self) -> impl Future<Output = Result<bool, StateError>> + use<> {
        let (state, owners) = (self.context.state.clone(), self.owners.clone());
        let (shard, generation) = (self.context.shard.to_string(), self.context.generation);
        async move {
            let mut owners = owners.lock().await;
            state.catch_up(&mut owners, Isolation::OutsideTransactions).await?;
            Ok(owners.state.owner(&shard).is_none_or(|owner| owner.generation <= generation))
        }
    }

    /// Stores the waiting chunks of offset maps, and then the publication.
    fn write(
        &mut self,
        publication: Publication,
    ) -> impl Future<Output = (Stored, Result<(), StateError>)> + use<> {
        let Publication { ledger: mut records, positions, removals, .. } = publication;
        for PositionToStore { index, position, .. } in &positions {
            if let Some(copied) = self.copied[*index].as_mut() {
                copied.rewriter.left_out().forget_below(position.source_offset);
            }
        }
        records.extend(self.position_records(positions));
        let (state, map_topic, chunks) =
            (self.context.state.clone(), self.context.map_topic.clone(), self.unstored_chunks());
        async move {
            let stored = map_chunks::store(map_topic, chunks).await;
            (stored, state.write_and_remove(&records, &removals).await)
        }
    }

    pub(super) fn on_positions_written(&mut self, stored: Stored, result: Result<bool, StateError>) {
        self.on_chunks_stored(stored);
        if let Err(error) = &result {
            warn!(flow = %self.context.flow.id(), %error, "failed to store the replication positions at the target; a restart would have to reread more of the source");
        }
        self.end_write(result.unwrap_or(false));
    }

    fn end_write(&mut self, is_written: bool) {
        let result =
            WriteResult { is_written, has_unanswered_position: self.context.state.has_unanswered_position() };
        match self.publisher.on_written(result, &mut self.copied) {
            AfterWrite::Continue(indexes) => {
                indexes.into_iter().for_each(|index| self.on_position_stored(index))
            }
            AfterWrite::Reload => {
                self.reload("an earlier write of the replication position may still reach the state topic")
            }
        }
    }

    pub(super) async fn publish_positions_at_end(&mut self) {
        self.store_again_if_lost();
        let publication = self.publisher.poll_last(&mut self.copied);
        let (stored, written) = self.write(publication).await;
        self.on_chunks_stored(stored);
        if let Err(error) = written {
            warn!(flow = %self.context.flow.id(), %error, "failed to store the final replication positions at the target; the next start has to reread more of the source");
        }
    }

    /// The records for positions. Their chunks join those that wait to be stored.
    fn position_records(&mut self, positions: Vec<PositionToStore>) -> Vec<(Key, Value)> {
        let mut records = Vec::with_capacity(positions.len());
        for PositionToStore { index, position, chunks } in positions {
            let Some(name) = self.copied[index].as_ref().map(|copied| &copied.assignment.name) else {
                continue;
            };
            let (origins, generation) = (&self.context.origins, self.context.generation);
            records.push(self.context.route.position_record(name, &position, origins, generation));
            self.keep_chunks(index, chunks);
        }
        records
    }
}

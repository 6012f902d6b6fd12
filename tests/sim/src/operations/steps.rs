//! What each step does. Each can be done again after a crash.

use std::collections::BTreeSet;

use strait_broker_core::topic_partition::TopicPartition;
use strait_failover::operation::{Operation, OperationKind, OperationState, Side, Step, Unsent};

use super::{Interrupted, Operations, index, other};
use crate::bug::Bug;
use crate::cluster::RecordId;
use crate::flow::Flow;
use crate::world::READERS;

/// A side is quiet when it took no record for so long.
const QUIET_MS: u64 = 300;
const NEARLY_LEVEL: i64 = 100;

impl Operations {
    /// Does a step, again after a crash; gives whether there is something to take back.
    pub(super) async fn perform(&self, step: Step, operation: &Operation) -> Result<bool, Interrupted> {
        match step {
            Step::Check | Step::Compare | Step::CompareBack => {}
            // The clusters stand for Apache Kafka, and no operation is a drill.
            Step::SendClientsAway | Step::CopyCanary | Step::WriteCanary | Step::AwaitClients => {}
            Step::CloseSource => return Ok(self.set_open(Side::Source, false)),
            Step::CloseTarget => return Ok(self.set_open(Side::Target, false)),
            Step::OpenSource | Step::OpenTarget => return Ok(self.open(step, operation)),
            Step::AwaitQuietSource => self.await_quiet(Side::Source, operation).await?,
            Step::AwaitQuietTarget => self.await_quiet(Side::Target, operation).await?,
            Step::Drain => self.drain(&self.forward, operation).await?,
            Step::CatchUpBack => self.until(operation, || lag(&self.back) <= NEARLY_LEVEL).await?,
            Step::DrainBack => self.drain(&self.back, operation).await?,
            Step::CommitGroups => self.commit_groups(operation).await?,
            Step::SyncGroups => self.sync_groups(&self.forward, operation).await?,
            Step::SyncGroupsBack => {
                self.await_readers(Side::Target, operation).await?;
                self.sync_groups(&self.back, operation).await?;
            }
            Step::AwaitGroups => self.await_no_members(Side::Source, operation).await?,
            Step::AwaitGroupsBack => self.await_no_members(Side::Target, operation).await?,
            Step::PauseFlow => return self.pause(&self.forward, operation).await,
            Step::PauseReverse => return self.pause(&self.back, operation).await,
            Step::RunFlow => {
                self.forward.is_replaying.set(false);
                return Ok(!self.forward.is_wanted.replace(true));
            }
            Step::RunReverse => return Ok(!self.back.is_wanted.replace(true)),
            Step::CountUnsent => self.count_unsent(operation).await?,
            Step::SettleUnsent => self.settle_unsent(operation).await?,
        }
        Ok(true)
    }

    fn open(&self, step: Step, operation: &Operation) -> bool {
        match (operation.kind, operation.state) {
            (OperationKind::Promote, OperationState::Running) => self.forward.check_drained(),
            (OperationKind::Failback, OperationState::Running) => self.back.check_drained(),
            _ => {}
        }
        self.set_open(if step == Step::OpenSource { Side::Source } else { Side::Target }, true)
    }

    /// Gives whether it was otherwise.
    fn set_open(&self, side: Side, is_open: bool) -> bool {
        let other = self.cluster(other(side)).borrow();
        if is_open && other.is_open && !other.is_down {
            self.world
                .history
                .violate(format!("the {side:?} is opened for writes while the other side is open"));
        }
        drop(other);
        if is_open {
            [&self.forward, &self.back][index(side)].is_drained.set(false);
        }
        std::mem::replace(&mut self.cluster(side).borrow_mut().is_open, is_open) != is_open
    }

    async fn await_quiet(&self, side: Side, operation: &Operation) -> Result<(), Interrupted> {
        let ends = || self.ends(side);
        let (mut known, mut since) = (ends(), self.world.executor.now());
        self.until(operation, || {
            let now_ends = ends();
            if now_ends != known {
                (known, since) = (now_ends, self.world.executor.now());
            }
            // A transaction that is open may still be committed.
            self.world.executor.now() >= since + QUIET_MS && self.is_stable(side)
        })
        .await
    }

    fn ends(&self, side: Side) -> Vec<(TopicPartition, i64)> {
        let cluster = self.cluster(side).borrow();
        let places = self.forward.places.iter().map(|(place, _)| place);
        places.map(|place| (place.clone(), cluster.partition(place).end())).collect()
    }

    /// No transaction is open.
    fn is_stable(&self, side: Side) -> bool {
        let cluster = self.cluster(side).borrow();
        let mut partitions = self.forward.places.iter().map(|(place, _)| cluster.partition(place));
        partitions.all(|partition| partition.last_stable() == partition.end())
    }

    async fn drain(&self, flow: &Flow, operation: &Operation) -> Result<(), Interrupted> {
        if flow.has(Bug::OpensBeforeDrain) {
            return Ok(());
        }
        self.until(operation, || lag(flow) == 0).await?;
        flow.is_drained.set(true);
        Ok(())
    }

    /// Nobody writes for the flow any longer.
    async fn pause(&self, flow: &Flow, operation: &Operation) -> Result<bool, Interrupted> {
        let ran = flow.is_wanted.replace(false);
        self.until(operation, || flow.runs_at.borrow().is_empty()).await?;
        Ok(ran)
    }

    /// The last offsets that the flow knows are at the target: its rounds bring them there.
    async fn commit_groups(&self, operation: &Operation) -> Result<(), Interrupted> {
        self.world.groups_at.set(None);
        self.until(operation, || self.world.readers.get() == 0).await
    }

    /// Members leave, and one round that began afterwards brings their last offsets over.
    async fn sync_groups(&self, flow: &Flow, operation: &Operation) -> Result<(), Interrupted> {
        if !flow.has(Bug::MovesGroupsEarly) {
            self.world.groups_at.set(None);
            self.until(operation, || self.world.readers.get() == 0).await?;
            let begun = flow.rounds_begun.get();
            self.until(operation, || flow.complete_round.get() > begun).await?;
        }
        flow.check_moved(READERS);
        Ok(())
    }

    async fn await_no_members(&self, side: Side, operation: &Operation) -> Result<(), Interrupted> {
        self.until(operation, || self.cluster(side).borrow().active_state(READERS).is_none()).await
    }

    /// The model translates by the flow's own offset map alone, which does not have what came from the other side: groups read to the
    /// end before they leave.
    async fn await_readers(&self, side: Side, operation: &Operation) -> Result<(), Interrupted> {
        self.until(operation, || {
            let cluster = self.cluster(side).borrow();
            let committed = cluster.committed(READERS);
            let is_read = |(place, _): &(TopicPartition, bool)| {
                let end = cluster.partition(place).last_stable();
                self.world.groups_at.get().is_none()
                    || end == 0
                    || committed.get(place).is_some_and(|at| *at >= end)
            };
            self.forward.places.iter().all(is_read)
        })
        .await
    }

    /// Source records that the target never got.
    async fn count_unsent(&self, operation: &Operation) -> Result<(), Interrupted> {
        // Assumed, not ensured by the product: no batch from before the failover is still in the network (README.md).
        let arrived_at = self.world.network.last_arrival.get();
        self.until(operation, || self.world.executor.now() > arrived_at).await?;
        // What is in an open transaction is counted when that has ended; the flow may have left one at the target.
        self.until(operation, || {
            let is_away = self.cluster(Side::Source).borrow().is_down;
            !is_away && self.is_stable(Side::Source) && self.is_stable(Side::Target)
        })
        .await?;
        self.note_unsent();
        Ok(())
    }

    /// By what both logs hold.
    pub(super) fn note_unsent(&self) {
        let (source, target) = (self.cluster(Side::Source).borrow(), self.cluster(Side::Target).borrow());
        let mut unsent = self.world.history.unsent.borrow_mut();
        unsent.clear();
        for (place, _) in &self.forward.places {
            let there: BTreeSet<RecordId> =
                target.partition(place).before(i64::MAX).map(|(_, id)| id).collect();
            let here = source.partition(place).committed(0);
            let here = here.filter(|(_, id, _)| self.world.history.is_of(*id, &self.forward.source_id));
            unsent.extend(here.map(|(_, id, _)| id).filter(|id| !there.contains(id)));
        }
    }

    async fn settle_unsent(&self, operation: &Operation) -> Result<(), Interrupted> {
        match operation.options.unsent {
            Unsent::Replay => {
                // Up to here, and not to the last stable offset: the reverse flow may have a transaction open there.
                let ends = self.ends(Side::Source);
                self.forward.is_replaying.set(true);
                self.forward.is_wanted.set(true);
                self.until(operation, || {
                    let shown = self.forward.shown.borrow();
                    ends.iter().all(|(place, end)| shown.get(place).is_some_and(|at| at.position >= *end))
                })
                .await?;
                self.pause(&self.forward, operation).await?;
                self.note_unsent();
            }
            Unsent::Ask | Unsent::Drop | Unsent::Export => {
                let ends = self.ends(Side::Source);
                self.forward.resets.borrow_mut().extend(ends);
            }
        }
        Ok(())
    }
}

/// Offsets that can be read at the source and are not copied.
pub(crate) fn lag(flow: &Flow) -> i64 {
    let (source, shown) = (flow.source.borrow(), flow.shown.borrow());
    let behind = flow.places.iter().map(|(place, _)| {
        let position = shown.get(place).map_or(0, |shown| shown.position);
        (source.partition(place).last_stable() - position).max(0)
    });
    behind.sum()
}

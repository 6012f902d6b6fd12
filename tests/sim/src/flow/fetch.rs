//! Fetches, and gives each response to the core's `Intake` (`flow/copy/fetch.rs`, `flow/provenance.rs`).

use std::rc::Rc;

use strait_replicator_core::copy::{
    Admissions, BatchProducer, FetchAnswer, Intake, IntakeError, Origin, Verdict,
};
use strait_replicator_core::state_record::Isolation;
use strait_wire::message::fetch::PartitionData;

use super::copy::Copy;
use crate::bug::Bug;

/// Bytes of a partition in an answer to a fetch.
const FETCH_BYTES: usize = 3_000;

impl Copy {
    pub(super) fn fetch(self: &Rc<Self>) {
        for index in self.indexes() {
            let (place, offset, epoch) = {
                let copied = &mut self.partitions.borrow_mut()[index];
                let Some(offset) = copied.replicator.fetch_offset() else { continue };
                let has_reset = self.context.flow.resets.borrow().contains_key(&copied.place);
                if copied.is_asking || copied.is_fetching || has_reset {
                    continue;
                }
                copied.is_fetching = true;
                (copied.place.clone(), offset, copied.replicator.fetched_epoch())
            };
            let fetched = self.context.fetches.submit(move |cluster, reply| {
                let data = cluster.fetch(&place, offset, epoch, true, FETCH_BYTES);
                reply.send((data, cluster.partition(&place).leadership()));
            });
            let copy = self.clone();
            self.context.spawn(async move {
                let fetched = fetched.await;
                let has_records =
                    |data: &PartitionData| data.records.as_ref().is_some_and(|found| !found.is_empty());
                if !fetched.as_ref().is_ok_and(|(data, _)| has_records(data)) {
                    // A broker holds a fetch open while there is nothing.
                    copy.context.executor.sleep(20).await;
                }
                if let Ok((data, leadership)) = fetched {
                    copy.on_fetched(index, offset, data, leadership).await;
                }
                copy.with(index, |copied| copied.is_fetching = false);
            });
        }
    }

    pub(super) fn give_turns(&self) {
        for index in self.indexes() {
            let copied = &mut self.partitions.borrow_mut()[index];
            if !copied.is_asking && copied.replicator.fetch_offset().is_some() {
                copied.replicator.take_turn();
            }
        }
    }

    async fn on_fetched(
        self: &Rc<Self>,
        index: usize,
        asked: i64,
        mut data: PartitionData,
        leadership: (i32, u32),
    ) {
        let wanted = {
            let copied = &mut self.partitions.borrow_mut()[index];
            let is_new = copied.answered_in.replace(leadership).is_some_and(|last| last != leadership);
            if is_new && !self.context.flow.has(Bug::TrustsNewConnection) {
                copied.replicator.doubt_source();
            }
            copied.replicator.fetch_offset()
        };
        match FetchAnswer::of(&data, asked, wanted) {
            FetchAnswer::Records { is_current } => {
                let admitted = self.with(index, |copied| {
                    copied.source.on_response(&data, copied.rewriter.rules(), is_current);
                    copied.replicator.admit_response(&data, is_current)
                });
                let Some(offset) = admitted else { return };
                data.aborted_transactions.take_if(|_| self.context.flow.has(Bug::CopiesAborted));
                if let Err(unknown) = self.take_in(index, offset, &data) {
                    self.with(index, |copied| copied.is_asking = true);
                    self.classify(&unknown).await;
                    self.with(index, |copied| copied.is_asking = false);
                }
            }
            FetchAnswer::Rejected(_) if self.with(index, |copied| copied.replicator.on_probe_failed()) => {}
            FetchAnswer::Rejected(epoch_end) => self.ask_source_range(index, asked, epoch_end).await,
            FetchAnswer::Refused(_) | FetchAnswer::Outdated => {}
        }
    }

    /// The error has the producers that must be classified first.
    fn take_in(&self, index: usize, offset: i64, data: &PartitionData) -> Result<(), Vec<BatchProducer>> {
        let (verdicts, old_before_ms) = (self.verdicts.borrow(), self.old_before_ms());
        self.with(index, |copied| {
            // The model has two clusters, so no other flow can bring the same records.
            let mut admissions = Admissions::default();
            admissions.learn(Origin::SOURCE, Ok(()));
            let intake = Intake {
                verdicts: &verdicts,
                admissions: &admissions,
                old_before_ms,
                source_end: copied.source.end,
                largest_batch: None,
            };
            match intake.take_in(data, offset, &mut copied.rewriter, &mut copied.replicator) {
                Ok(()) => Ok(()),
                Err(IntakeError::UnknownProducers) => Err(intake.unknown_producers([data])),
                Err(error) => panic!("the source has only batches that can be copied: {error}"),
            }
        })
    }

    /// Asks whose producers these are; the partition is fetched again afterwards.
    async fn classify(&self, unknown: &[BatchProducer]) {
        let mut view = self.source_view.take();
        if self.context.source_state.catch_up(&mut view, Isolation::OutsideTransactions).await.is_err() {
            return;
        }
        let mut verdicts =
            self.producers.classify(&view.state, unknown).expect("the model has no third cluster");
        if self.context.flow.has(Bug::CopiesReturning) {
            verdicts.iter_mut().for_each(|(_, verdict)| *verdict = Verdict::Copy(Origin::SOURCE));
        }
        self.verdicts.borrow_mut().learn(verdicts);
        self.source_view.replace(view);
    }
}

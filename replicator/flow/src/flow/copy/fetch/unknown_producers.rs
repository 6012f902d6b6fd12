//! Partitions that wait to learn whether the producers of their batches are applications or other flows.
//!
//! Each question costs round trips to the source, and a new producer often writes to thousands of partitions. So one question is in flight
//! at a time, and it is asked for all partitions that wait.

use strait_replicator_core::copy::BatchProducer;
use tracing::error;

use crate::flow::copy::{CopyTask, Event};
use crate::flow::provenance::Classified;
use crate::state_topic::StateError;

/// A partition waits at most once, because it fetches nothing meanwhile.
#[derive(Default)]
pub(in crate::flow::copy) struct UnknownProducers {
    /// The partitions of the question in flight.
    asking: Vec<usize>,
    /// These need a later question, because the source's state topic must be read after their batches were fetched.
    waiting: Vec<(usize, Vec<BatchProducer>)>,
}

impl CopyTask {
    /// Ranges wait until the producers are known, and a session then fetches the partition again.
    pub(super) fn await_producers(&mut self, index: usize, unknown: Vec<BatchProducer>) {
        self.with_partition(index, |copied| copied.is_asking = true);
        self.unknown_producers.waiting.push((index, unknown));
    }

    pub(super) fn classify_producers(&mut self) {
        let UnknownProducers { asking, waiting } = &mut self.unknown_producers;
        if waiting.is_empty() || !asking.is_empty() {
            return;
        }
        asking.extend(waiting.iter().map(|(index, _)| *index));
        let mut unknown: Vec<BatchProducer> = waiting.drain(..).flat_map(|(_, unknown)| unknown).collect();
        unknown.sort_unstable();
        unknown.dedup();
        let provenance = self.context.provenance.clone();
        self.events.push(Box::pin(async move {
            Event::Classified(provenance.lock().await.classify(&unknown).await)
        }));
    }

    pub(in crate::flow::copy) fn on_classified(&mut self, result: Result<Classified, StateError>) {
        let mut answered = std::mem::take(&mut self.unknown_producers.asking);
        match result {
            Ok(classified) => {
                self.verdicts.learn(classified.verdicts);
                self.context.origins = classified.origins;
                self.context.identities.extend(&classified.identities);
                let known = self.unknown_producers.waiting.extract_if(.., |(_, producers)| {
                    producers.iter().all(|producer| self.verdicts.of(*producer).is_some())
                });
                answered.extend(known.map(|(index, _)| index));
            }
            Err(error) => {
                error!(
                    code = "source_state_unreadable",
                    flow = %self.context.flow.id(), %error,
                    "failed to read Strait's state topic at the source; Strait needs that topic to tell whether a producer is an \
                     application or another flow. Source partitions with records from new producers are not replicated until the read \
                     succeeds"
                );
                self.report(format!("source: {error}"));
                answered.iter().for_each(|index| self.return_to_session(*index));
            }
        }
        for index in &answered {
            self.with_partition(*index, |copied| copied.is_asking = false);
        }
        self.take_in_ranges(answered);
    }
}

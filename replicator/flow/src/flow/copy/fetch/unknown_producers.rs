//! Partitions that wait to learn whether the producers of their batches are applications or other flows, and whether this flow is the
//! one that brings their records to the remote topic.
//!
//! Each question costs round trips to the source, and a new producer often writes to thousands of partitions. So one question is in flight
//! at a time, and it is asked for all partitions that wait.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use strait_replicator_core::copy::{Admissions, BatchProducer, CopiedTopic, Origin, Verdict};
use strait_wire::ids::Uuid;
use tracing::error;

use crate::flow::assignment::End;
use crate::flow::copy::pause::pause_if_failed;
use crate::flow::copy::{CopyTask, Event};
use crate::flow::provenance::{Classified, Unclassified};
use crate::state_topic::StateError;

/// A partition waits at most once, because it fetches nothing meanwhile.
#[derive(Default)]
pub(in crate::flow::copy) struct UnknownProducers {
    /// The partitions of the question in flight.
    asking: Vec<usize>,
    /// These need a later question, because the source's state topic must be read after their batches were fetched.
    waiting: Vec<(usize, Vec<BatchProducer>)>,
}

/// The origins that are admitted to each remote topic, by its name.
#[derive(Default)]
pub(in crate::flow::copy) struct TopicAdmissions(HashMap<String, OfTopic>);

#[derive(Default)]
struct OfTopic {
    remote_topic_id: Uuid,
    admissions: Admissions,
    /// The origins whose claims are yet to be taken from other flows.
    taken_over: BTreeSet<Origin>,
}

impl TopicAdmissions {
    pub(super) fn of(&self, target: &End) -> &Admissions {
        let known = self.0.get(&target.topic).filter(|known| known.remote_topic_id == target.topic_id);
        known.map_or(Admissions::NONE, |known| &known.admissions)
    }

    /// The refused origins are claimed again.
    pub(in crate::flow::copy) fn retry(&mut self, target: &End) {
        if let Some(known) = self.0.get_mut(&target.topic) {
            known.admissions.forget_refusals();
        }
    }

    fn is_taking_over(&self, target: &End) -> bool {
        self.0.get(&target.topic).is_some_and(|known| !known.taken_over.is_empty())
    }

    fn entry(&mut self, topic: &CopiedTopic) -> &mut OfTopic {
        let known = self.0.entry(topic.remote_topic.clone()).or_default();
        if known.remote_topic_id != topic.remote_topic_id {
            *known = OfTopic { remote_topic_id: topic.remote_topic_id, ..OfTopic::default() };
        }
        known
    }
}

impl CopyTask {
    /// Ranges wait until the producers are known, and a session then fetches the partition again.
    pub(super) fn await_producers(&mut self, index: usize, unknown: Vec<BatchProducer>) {
        self.with_partition(index, |copied| copied.is_asking = true);
        self.unknown_producers.waiting.push((index, unknown));
    }

    /// Displaces the flows that have the refused origins. That must not wait for the next record, which they would copy too.
    pub(in crate::flow::copy) fn take_over_feeds(&mut self, index: usize) {
        let Some(target) = self.copied[index].as_ref().map(|copied| &copied.assignment.target) else {
            return;
        };
        if let Some(known) = self.admissions.0.get_mut(&target.topic) {
            known.taken_over.extend(known.admissions.forget_refusals());
        }
        if self.admissions.is_taking_over(target) {
            self.await_producers(index, Vec::new());
        }
    }

    pub(super) fn classify_producers(&mut self) {
        let UnknownProducers { asking, waiting } = &mut self.unknown_producers;
        if waiting.is_empty() || !asking.is_empty() {
            return;
        }
        asking.extend(waiting.iter().map(|(index, _)| *index));
        let mut asked: BTreeMap<CopiedTopic, Unclassified> = BTreeMap::new();
        for (index, producers) in waiting.drain(..) {
            let Some(assignment) = self.copied[index].as_ref().map(|copied| &copied.assignment) else {
                continue;
            };
            let topic = CopiedTopic {
                topic: assignment.name.topic.clone(),
                remote_topic: assignment.target.topic.clone(),
                remote_topic_id: assignment.target.topic_id,
            };
            let taken_over = self.admissions.entry(&topic).taken_over.clone();
            asked
                .entry(topic)
                .or_insert(Unclassified { taken_over, ..Default::default() })
                .producers
                .extend(producers);
        }
        let provenance = self.context.provenance.clone();
        self.events.push(Box::pin(async move {
            let classified = provenance.lock().await.classify(&asked).await;
            Event::Classified(pause_if_failed(classified).await)
        }));
    }

    pub(in crate::flow::copy) fn on_classified(&mut self, result: Result<Classified, StateError>) {
        let mut answered = std::mem::take(&mut self.unknown_producers.asking);
        match result {
            Ok(classified) => {
                self.verdicts.learn(classified.verdicts);
                self.context.origins = classified.origins;
                self.context.identities.extend(&classified.identities);
                for (topic, origin, admission) in classified.admissions {
                    let known = self.admissions.entry(&topic);
                    known.admissions.learn(origin, admission);
                    known.taken_over.remove(&origin);
                }
                let known = self.unknown_producers.waiting.extract_if(.., |(index, producers)| {
                    let Some(copied) = &self.copied[*index] else { return true };
                    !self.admissions.is_taking_over(&copied.assignment.target)
                        && producers.iter().all(|producer| match self.verdicts.of(*producer) {
                            Some(Verdict::Copy(origin) | Verdict::OfFormerTarget(origin)) => {
                                self.admissions.of(&copied.assignment.target).of(origin).is_some()
                            }
                            verdict => verdict.is_some(),
                        })
                });
                answered.extend(known.map(|(index, _)| index));
            }
            Err(error) => {
                if let Some(error) = self.show_error(error) {
                    error!(
                        code = "source_state_unreadable",
                        flow = %self.context.flow.id(), %error,
                        "failed to access Strait's state topic at the source or at the target; Strait needs both to tell whether a producer \
                         is an application or another flow. Source partitions with records from new producers are not replicated until \
                         that succeeds"
                    );
                }
                self.context.refresh.notify_one();
                answered.iter().for_each(|index| self.return_to_session(*index));
            }
        }
        for index in &answered {
            self.with_partition(*index, |copied| copied.is_asking = false);
        }
        self.take_in_ranges(answered);
    }
}

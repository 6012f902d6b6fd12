//! Fetched records on their way into their partitions, on several threads if that is heavy work.

use strait_replicator_core::copy::{BatchProducer, Intake, IntakeError, PartitionState};
use strait_replicator_core::rewrite::Poison;
use strait_wire::message::fetch::PartitionData;
use tracing::warn;

use crate::clock::unix_ms;
use crate::flow::copy::CopyTask;
use crate::flow::copy::awaiting::Cause;
use crate::flow::copy::partition::{CopiedPartition, record_bytes};
use crate::flow::copy::request_size::largest_batch;

/// A partition's part of a response, which is taken in from `offset` on.
pub(super) struct Arrival<'a> {
    pub(super) index: usize,
    pub(super) offset: i64,
    pub(super) data: &'a PartitionData,
}

/// All that a thread needs for one arrival.
struct Job<'a> {
    arrival: &'a Arrival<'a>,
    intake: Intake<'a>,
    copied: &'a mut CopiedPartition,
    held_before: usize,
    repeated_before: u64,
    result: Result<(), Box<IntakeError>>,
}

impl Job<'_> {
    fn run(&mut self) {
        let CopiedPartition { rewriter, replicator, .. } = self.copied;
        self.result = self
            .intake
            .take_in(self.arrival.data, self.arrival.offset, rewriter, replicator)
            .map_err(Box::new);
    }
}

impl CopyTask {
    /// Of a partition that a broker names twice, only the first part counts.
    pub(super) fn take_in(&mut self, mut arrivals: Vec<Arrival<'_>>) {
        arrivals.sort_by_key(|arrival| arrival.index);
        arrivals.dedup_by_key(|arrival| arrival.index);
        let mut failures = self.run_intakes(&arrivals).into_iter().peekable();
        for Arrival { index, .. } in arrivals {
            self.touch(index);
            self.count_filtered(index);
            match failures.next_if(|(failed, ..)| *failed == index) {
                Some((_, error, unknown)) => self.on_intake_failed(index, error, unknown),
                None => self.say_stopped(index, "the records that were fetched can't be copied"),
            }
        }
    }

    /// The arrivals must be in ascending order of their indexes. Returns those that failed, with their unknown producers.
    fn run_intakes(&mut self, arrivals: &[Arrival<'_>]) -> Vec<(usize, IntakeError, Vec<BatchProducer>)> {
        let (now_ms, old_before_ms) = (self.now_ms(), unix_ms() - self.context.old_after_ms);
        let (mut slots, mut passed) = (self.copied.iter_mut(), 0);
        let mut jobs = Vec::with_capacity(arrivals.len());
        for arrival in arrivals {
            let slot = slots.nth(arrival.index - std::mem::replace(&mut passed, arrival.index + 1));
            let Some(Some(copied)) = slot else { continue };
            copied.rewriter.editor().set_schema_ids(self.context.schema_ids.ids.borrow().clone());
            copied.leave_out_already_copied();
            let target = &copied.assignment.target;
            let request_limit = self.targets.get(target.leader).1.request_limit.reported();
            let intake = Intake {
                verdicts: &self.verdicts,
                admissions: self.admissions.of(target),
                old_before_ms,
                source_end: copied.source.end,
                largest_batch: request_limit.map(|bytes| largest_batch(bytes, &target.topic)),
            };
            let (held_before, repeated_before) =
                (copied.replicator.held_bytes(), copied.replicator.repeated());
            jobs.push(Job { arrival, intake, copied, held_before, repeated_before, result: Ok(()) });
        }
        let bytes = arrivals.iter().map(|arrival| record_bytes(arrival.data)).sum();
        self.threads.run(&mut jobs, bytes, Job::run);
        let mut failures = Vec::new();
        for Job { arrival, intake, copied, held_before, repeated_before, result } in jobs {
            self.usage.held = (self.usage.held + copied.replicator.held_bytes()).saturating_sub(held_before);
            copied.note_progress(now_ms);
            let (name, repeated) = (&copied.assignment.name, copied.replicator.repeated() - repeated_before);
            if repeated > 0 {
                warn!(
                    flow = %self.context.shard, topic = %name.topic, partition = name.partition, repeated,
                    "some records may be written twice to the target: the source partition was compacted, so Strait cannot tell which \
                     records it had already copied"
                );
            }
            if let Err(error) = result {
                let unknown = match *error {
                    IntakeError::UnknownProducers => copied.unknown_producers(arrival.data, intake),
                    _ => Vec::new(),
                };
                failures.push((arrival.index, *error, unknown));
            }
        }
        failures
    }

    fn on_intake_failed(&mut self, index: usize, error: IntakeError, unknown: Vec<BatchProducer>) {
        match error {
            IntakeError::UnknownProducers => self.await_producers(index, unknown),
            IntakeError::Poison(Poison::UnknownSchema { offset, id }) => {
                self.await_at(index, offset, Cause::Schema(id))
            }
            IntakeError::Fillers { offset } => self.await_at(index, offset, Cause::Padding),
            IntakeError::LostAtOrigin { first_offset, last_offset } => {
                self.on_lost_at_origin(index, (first_offset, last_offset))
            }
            IntakeError::SecondPath(conflict) => self.stop_when_drained(
                index,
                conflict,
                "another flow brings the same records to the remote topic",
            ),
            IntakeError::Poison(poison) => self.on_poison(index, &poison),
            IntakeError::Batch(error) => {
                self.stop_when_drained(index, error.to_string(), "the source's answer can't be read")
            }
        }
    }

    fn stop_when_drained(&mut self, index: usize, detail: String, cause: &str) {
        self.with_partition(index, |copied| {
            copied.end_ranges();
            copied.replicator.stop_when_drained(PartitionState::Poisoned { detail });
        });
        self.say_stopped(index, cause);
    }
}

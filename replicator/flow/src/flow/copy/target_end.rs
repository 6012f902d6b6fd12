//! Looking at the target before anything is sent: after a start and after every failure.

// Reads the ends of many partitions.
mod reader;
// The same for an operation, while the flow is paused.
mod beyond_position;
// Markers that retire producer ids.
mod retirement;

use std::collections::BTreeMap;
use std::time::Duration;

use strait_replicator_core::copy::{PartitionState, Suspicion, TargetEnd};
use tracing::{debug, error, warn};

use super::partition::CopiedPartition;
use super::{CopyTask, Event};
use crate::status::Subject;
pub use beyond_position::records_beyond;
pub(super) use reader::{EndError, fetch_from};
use reader::{EndReader, EndRequest};

/// Partitions in one look.
pub(super) const TAILS_AT_ONCE: usize = 2_000;
/// A look that takes longer is given up.
const TAIL_DEADLINE: Duration = Duration::from_secs(60);

/// Tails that could not be read, by the broker's answer.
type Failures = BTreeMap<Option<i16>, Vec<EndError>>;

pub(super) struct EndsRead {
    asked: Vec<EndRequest>,
    result: Result<Vec<Result<TargetEnd, EndError>>, EndsError>,
}

#[derive(Debug, thiserror::Error)]
enum EndsError {
    #[error(transparent)]
    TargetEnd(#[from] EndError),
    #[error("failed to read the last records of the target's partitions within {TAIL_DEADLINE:?}")]
    Deadline,
}

impl CopyTask {
    pub(super) fn read_target_ends(&mut self) {
        let now_ms = self.now_ms();
        for (id, (broker, side)) in self.targets.iter_mut() {
            let Some(connection) = &broker.connection else { continue };
            if side.is_reading_ends || side.recovering.is_empty() {
                continue;
            }
            let (mut asked, mut done) = (Vec::new(), Vec::new());
            for &index in &side.recovering {
                if asked.len() == TAILS_AT_ONCE {
                    break;
                }
                if let Some(copied) = self.copied[index].as_mut()
                    && copied.assignment.target.leader == id
                    && copied.replicator.is_recovering()
                {
                    let Some(question) = copied.replicator.poll_end_question(now_ms) else { continue };
                    let (target, partition) =
                        (copied.assignment.target.clone(), copied.assignment.name.partition);
                    asked.push(EndRequest { index, target, partition, question });
                }
                done.push(index);
            }
            done.iter().for_each(|index| _ = side.recovering.remove(index));
            if asked.is_empty() {
                continue;
            }
            side.is_reading_ends = true;
            let reader =
                EndReader { connection: connection.clone(), identities: self.context.identities.clone() };
            self.events.push(Box::pin(async move {
                let read = tokio::time::timeout(TAIL_DEADLINE, reader.read(&asked)).await;
                let result = match read {
                    Ok(tails) => tails.map_err(EndsError::from),
                    Err(_) => Err(EndsError::Deadline),
                };
                Event::Tails(id, EndsRead { asked, result })
            }));
        }
    }

    /// A leader that was away may have lost records. The next write would not show that if something else has taken the
    /// offsets of the lost copies. A partition that was writing has had an error, after which it reads the end anyway.
    pub(super) fn read_end_unless_writing(&mut self, index: usize) {
        let now_ms = self.now_ms();
        self.with_partition(index, |CopiedPartition { replicator, .. }| {
            if *replicator.state() == PartitionState::Running && !replicator.has_in_flight() {
                replicator.resume(now_ms);
            }
        });
    }

    /// A broker of the target accepts connections again.
    pub(super) fn on_target_returned(&mut self, id: i32) {
        for index in 0..self.copied.len() {
            if self.copied[index].as_ref().is_some_and(|copied| copied.assignment.target.leader == id) {
                self.read_end_unless_writing(index);
            }
        }
    }

    pub(super) fn on_target_ends(&mut self, id: i32, read: EndsRead) {
        self.targets.get(id).1.is_reading_ends = false;
        match read.result {
            Ok(tails) => {
                let mut failures = Failures::new();
                for (asked, tail) in read.asked.iter().zip(tails) {
                    if let Err(error) = self.on_target_end(asked, tail) {
                        failures.entry(error.code().map(|code| code.0)).or_default().push(error);
                    }
                }
                self.report_failures(&failures);
            }
            Err(error) => {
                let now_ms = self.now_ms();
                let detail = format!("target broker {id}: {error}");
                for asked in &read.asked {
                    let state = PartitionState::Unreachable { detail: detail.clone() };
                    self.with_partition(asked.index, |copied| {
                        copied.replicator.on_end_unanswered(asked.question);
                        copied.replicator.on_end_not_found(asked.question, state, now_ms);
                    });
                }
                self.report(detail);
            }
        }
    }

    /// One line for each kind of failure: a broker that has no metadata of a new topic yet refuses thousands of partitions.
    fn report_failures(&mut self, failures: &Failures) {
        for errors in failures.values() {
            let Some(error) = errors.first() else { continue };
            match errors.len() - 1 {
                0 => self.report(error),
                others => self.report(format_args!("{error}, and the same for {others} more partitions")),
            }
        }
    }

    fn on_target_end(
        &mut self,
        asked: &EndRequest,
        end: Result<TargetEnd, EndError>,
    ) -> Result<(), EndError> {
        let (index, question, now_ms) = (asked.index, asked.question, self.now_ms());
        let end = end.inspect_err(|error| {
            let state = error.state();
            self.with_partition(index, |copied| copied.replicator.on_end_not_found(question, state, now_ms));
        })?;
        let is_standby = self.context.live.borrow().has_moved;
        let effect = self.with_partition(index, |copied| {
            copied.replicator.set_standby(is_standby);
            copied.replicator.on_end_found(question, &end, now_ms)
        });
        let (Some(effect), Some(copied)) = (effect.flatten(), &self.copied[index]) else { return Ok(()) };
        let (name, position) = (&copied.assignment.name, copied.replicator.position());
        debug!(topic = %name.topic, partition = name.partition, ?end, ?position, "read the last records of the target partition");
        if effect.repeated > 0 {
            warn!(
                flow = self.context.flow.id(), topic = %name.topic, partition = name.partition, repeated = effect.repeated,
                "some records may be written twice to the target: Strait cannot match the last records of the target partition to source offsets"
            );
        }
        let is_stopped = copied.replicator.state().is_stopped();
        let is_empty = end.log_end == 0 && copied.replicator.is_idle();
        if let PartitionState::Diverged { .. } = copied.replicator.state() {
            self.say_stopped(
                index,
                "the records at the end of the remote partition do not match what Strait has copied",
            );
        }
        if is_empty {
            self.suspect_target(index, Suspicion::Empty);
        } else if !is_stopped {
            self.on_first_target_end(index, end.log_end);
        }
        if effect.must_store_position {
            self.publisher.store_position(index, &mut self.copied);
            self.touch(index);
        }
        if is_stopped {
            self.apply_loss_rules(index, |rules| rules.on_target_end(&end));
        }
        Ok(())
    }

    /// Shows that a partition stopped, and logs the reason once, however often it is tried again.
    pub(super) fn say_stopped(&self, index: usize, what: &str) {
        let Some(copied) =
            self.copied[index].as_ref().filter(|copied| copied.replicator.state().is_stopped())
        else {
            return;
        };
        let (name, state) = (&copied.assignment.name, copied.replicator.state());
        let shown = format!("{}-{}: {state}", name.topic, name.partition);
        self.context.status.report(&self.context.shard, Subject::Partition, &shown);
        if copied.refusal.as_ref().is_some_and(|refusal| refusal.state == *state) {
            return;
        }
        error!(
            code = "partition_stopped",
            flow = %self.context.flow.id(), topic = %name.topic, partition = name.partition, state = state.name().as_str(),
            position = copied.replicator.position().source_offset, detail = %state, "{what}, so replication of this partition stops"
        );
    }
}

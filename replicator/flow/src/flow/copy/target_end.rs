//! Looking at the target before anything is sent: after a start and after every failure.

// Reads the ends of many partitions.
mod reader;
// The same for an operation, while the flow is paused.
mod beyond_position;

use std::collections::BTreeMap;
use std::time::Duration;

use strait_replicator_core::copy::{PartitionState, TargetEnd};
use strait_wire::error_code::ErrorCode;
use tracing::{debug, error, warn};

use super::{CopyTask, Event};
use crate::status::Subject;
pub use beyond_position::records_beyond;
use reader::{EndError, EndReader, EndRequest};

/// Partitions in one look.
const TAILS_AT_ONCE: usize = 2_000;
/// A look that takes longer is given up.
const TAIL_DEADLINE: Duration = Duration::from_secs(60);
/// The pause before a partition looks again for the marker of its transaction.
const MARKER_PAUSE: Duration = Duration::from_millis(10);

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
    #[error("the target's ends are not read within {TAIL_DEADLINE:?}")]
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
            let mut asked = Vec::new();
            side.recovering.retain(|index| {
                let Some(copied) = self.copied[*index].as_mut() else { return false };
                if copied.assignment.target.leader != id || !copied.replicator.is_recovering() {
                    return false;
                }
                if asked.len() == TAILS_AT_ONCE || !copied.replicator.poll_target_end(now_ms) {
                    return true;
                }
                asked.push(EndRequest {
                    index: *index,
                    generation: copied.replicator.generation(),
                    target: copied.assignment.target.clone(),
                    partition: copied.assignment.name.partition,
                    from: copied.replicator.position().target_offset,
                    search: !copied.assignment.adopt_sequences && !copied.replicator.needs_log_end_only(),
                    batches: copied.replicator.searches_batches(),
                });
                false
            });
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
                self.wake_for_markers(&read.asked);
            }
            Err(error) => {
                let now_ms = self.now_ms();
                let detail = format!("target broker {id}: {error}");
                for asked in &read.asked {
                    let state = PartitionState::Unreachable { detail: detail.clone() };
                    self.with_partition(asked.index, |copied| {
                        if copied.replicator.generation() == asked.generation {
                            copied.replicator.on_target_end_failed(now_ms, state);
                        }
                    });
                }
                self.report(detail);
            }
        }
    }

    /// A commit marker follows within milliseconds, so the next look must not wait for the next tick.
    fn wake_for_markers(&mut self, asked: &[EndRequest]) {
        let mut replicators =
            asked.iter().filter_map(|asked| Some(&self.copied[asked.index].as_ref()?.replicator));
        if replicators.any(|replicator| replicator.needs_log_end_only() && replicator.is_recovering()) {
            self.events.push(Box::pin(async {
                tokio::time::sleep(MARKER_PAUSE).await;
                Event::Timer
            }));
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
        tail: Result<TargetEnd, EndError>,
    ) -> Result<(), EndError> {
        let now_ms = self.now_ms();
        let Some(copied) = self.copied[asked.index].as_mut() else { return Ok(()) };
        if copied.replicator.generation() != asked.generation {
            return Ok(());
        }
        match tail {
            Ok(tail) => {
                let flow = self.context.flow.id();
                // A restart could not count what is written from now on with the sequences that are stored.
                let is_outdated = !tail.sequences.is_empty()
                    || copied.assignment.recreated_at.is_some()
                    || copied.replicator.position().sequences.is_empty();
                if copied.assignment.adopt_sequences && is_outdated {
                    self.publisher.store_position(asked.index, &mut self.copied);
                }
                self.with_partition(asked.index, |copied| {
                    let before = copied.replicator.repeated();
                    copied.replicator.on_target_end(&tail, now_ms);
                    let repeated = copied.replicator.repeated() - before;
                    if repeated > 0 {
                        let name = &copied.assignment.name;
                        warn!(flow, topic = %name.topic, partition = name.partition, repeated, "records may be written twice, at most this many");
                    }
                    copied.assignment.adopt_sequences = false;
                    let (name, position) = (&copied.assignment.name, copied.replicator.position());
                    debug!(topic = %name.topic, partition = name.partition, ?tail, ?position, "target's tail is read");
                    copied.last_target_end = tail;
                });
                let copied = self.copied[asked.index].as_ref();
                if let Some(PartitionState::Diverged { .. }) = copied.map(|copied| copied.replicator.state())
                {
                    self.say_stopped(asked.index, "the target skipped records");
                }
                self.on_target_truncated(asked.index);
                Ok(())
            }
            Err(error) => {
                let state = match error.code() {
                    Some(code) if code == ErrorCode::TOPIC_AUTHORIZATION_FAILED => {
                        PartitionState::Unauthorized { code }
                    }
                    _ => PartitionState::Unreachable { detail: error.to_string() },
                };
                self.with_partition(asked.index, |copied| {
                    copied.replicator.on_target_end_failed(now_ms, state)
                });
                Err(error)
            }
        }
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
            flow = %self.context.flow.id(), topic = %name.topic, partition = name.partition, state = state.name().as_str(),
            position = copied.replicator.position().source_offset, detail = %state, "{what}, partition stops"
        );
    }
}

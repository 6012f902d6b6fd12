//! One flow continues the copy that another flow wrote, as when a third cluster follows the new active side after a failover.
//!
//! If both flows ran, each would bring the same records. The successor therefore leaves a note for its predecessor and restarts
//! it. The predecessor then holds the topic's partitions and no longer trusts their positions.
//!
//! The successor restarts too. It may have begun other partitions of the topic while they were empty at the target, and the
//! predecessor may have filled them since. Only when both flows have stopped does it remove the predecessor's claims.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::Deserialize;
use serde_json::json;
use strait_replicator_core::copy::Position;
use strait_replicator_core::state_record::Key;
use tokio::time::Instant;
use tracing::warn;

use super::{PlanError, Planner};
use crate::flow::notes::{self, Notes};
use crate::flow::restart::restart_record;
use crate::state_topic::StateError;

const NOTE: &str = "continued/";
/// A predecessor reads its settings every second and then waits for its batches in flight. One that can't read the state
/// topic loses its lease, and stops writing, within this time as well.
const STOPS_WITHIN: Duration = Duration::from_secs(6);

/// The note for one remote partition.
#[derive(Debug, Deserialize)]
struct Continuation {
    remote_topic: String,
    partition: i32,
    successor: String,
}

/// What follows from an empty remote partition.
pub(super) enum Emptiness {
    Certain,
    /// A predecessor may write to it until then.
    UncertainUntil(Instant),
    /// A stored position that was not trusted counts from now on.
    JustConfirmed,
}

#[derive(Default)]
pub(super) struct Succession {
    /// The remote partitions that other flows have continued, each with its successor unless that flow was deleted since.
    continued: BTreeMap<(String, i32), Option<String>>,
    /// The remote partitions that this flow has taken over, each with the predecessors that were told so before this run.
    taken_over: BTreeMap<(String, i32), BTreeSet<String>>,
    /// When those predecessors, and the earlier runs of this flow's other shards, have stopped.
    stopped_at: Option<Instant>,
    /// The partitions among `taken_over` that were still empty after that.
    empty: BTreeSet<(String, i32)>,
    /// The remote topics whose predecessors were told in this run, which is therefore about to end.
    announced: BTreeSet<String>,
    /// The remote topics from which this run has removed the predecessors' claims.
    released: BTreeSet<String>,
}

impl Succession {
    pub(super) fn of(notes: &Notes, flow: &str) -> Result<Self, StateError> {
        let mut succession = Self { stopped_at: Some(Instant::now() + STOPS_WITHIN), ..Self::default() };
        for (predecessor, note) in notes.of_all_flows::<Continuation>(NOTE)? {
            let remote = (note.remote_topic, note.partition);
            if predecessor == flow {
                let successor = Some(note.successor).filter(|successor| !notes.is_deleted(successor));
                succession.continued.insert(remote, successor);
            } else if note.successor == flow {
                succession.taken_over.entry(remote).or_default().insert(predecessor.to_owned());
            }
        }
        Ok(succession)
    }

    /// Whether a stored position says where the partition continues. One that was stored for an empty remote partition does not,
    /// if a predecessor may have filled that partition since.
    pub(super) fn trusts(&self, remote: &(String, i32), position: &Position) -> bool {
        let may_be_filled = position.target_offset == 0
            && self.taken_over.contains_key(remote)
            && !self.empty.contains(remote);
        !may_be_filled && !self.is_continued(remote)
    }

    /// Call this for a remote partition that was empty at `seen_at`.
    pub(super) fn on_empty(&mut self, remote: &(String, i32), seen_at: Instant) -> Emptiness {
        match self.stopped_at.filter(|_| self.taken_over.contains_key(remote)) {
            Some(stopped_at) if seen_at < stopped_at => Emptiness::UncertainUntil(stopped_at),
            Some(_) if self.empty.insert(remote.clone()) => Emptiness::JustConfirmed,
            _ => Emptiness::Certain,
        }
    }

    /// Whether another flow has written to the partition since this flow stored its position.
    fn is_continued(&self, remote: &(String, i32)) -> bool {
        self.continued.contains_key(remote)
    }

    /// The flow that copies to the partition now. It has taken the whole topic, so it also gets the partitions that were added since.
    pub(super) fn successor(&self, remote: &(String, i32)) -> Option<&str> {
        let ((topic, _), successor) = self.continued.range(..=remote).next_back()?;
        successor.as_deref().filter(|_| *topic == remote.0)
    }

    /// The key of the note that has to be removed when this flow takes the partition back.
    pub(super) fn note_key(&self, flow: &str, remote: &(String, i32)) -> Option<Key> {
        self.is_continued(remote).then(|| notes::key(flow, &note_name(&remote.0, remote.1)))
    }

    pub(super) fn on_taken_back(&mut self, remote: &(String, i32)) {
        self.continued.remove(remote);
    }
}

fn note_name(remote_topic: &str, partition: i32) -> String {
    format!("{NOTE}{remote_topic}/{partition}")
}

impl Planner {
    /// Makes the predecessors of a remote partition stop copying to its topic. Returns the time by which they have stopped.
    pub(super) async fn stop_predecessors(
        &mut self,
        predecessors: &BTreeSet<String>,
        remote: &(String, i32),
        partitions: i32,
    ) -> Result<Instant, PlanError> {
        let (remote_topic, told) = (&remote.0, self.succession.taken_over.get(remote));
        let are_told = told.is_some_and(|told| told.is_superset(predecessors));
        let Some(stopped_at) = self.succession.stopped_at.filter(|_| are_told) else {
            if !self.succession.announced.contains(remote_topic) {
                self.announce(predecessors, remote_topic, partitions).await?;
                self.succession.announced.insert(remote_topic.clone());
            }
            return Ok(Instant::now() + STOPS_WITHIN);
        };
        if Instant::now() >= stopped_at && !self.succession.released.contains(remote_topic) {
            self.context.provenance.lock().await.remove_feeds(predecessors, remote_topic).await?;
            self.succession.released.insert(remote_topic.clone());
        }
        Ok(stopped_at)
    }

    /// Leaves the notes for the predecessors, and restarts them and this flow.
    async fn announce(
        &self,
        predecessors: &BTreeSet<String>,
        remote_topic: &str,
        partitions: i32,
    ) -> Result<(), PlanError> {
        let (flow, mut records) = (self.context.flow.id(), Vec::new());
        for predecessor in predecessors {
            records.extend((0..partitions).map(|partition| {
                let note = json!({ "remote_topic": remote_topic, "partition": partition, "successor": flow });
                notes::record(predecessor, &note_name(remote_topic, partition), &note)
            }));
        }
        records.extend(predecessors.iter().chain([&flow]).map(|flow| restart_record(flow)));
        self.context.state.write(records).await?;
        for predecessor in predecessors {
            warn!(
                flow,
                remote_topic,
                predecessor,
                "this flow is taking over a target topic from another flow (predecessor); to prevent duplicates, the other flow stops \
                 writing to that topic"
            );
        }
        Ok(())
    }
}

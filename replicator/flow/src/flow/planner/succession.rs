//! One flow continues the copy that another flow wrote, as when a third cluster follows the new active side after a failover.
//!
//! If both flows ran, each would bring the same records. The successor therefore leaves a note for its predecessor and restarts
//! it. The predecessor then holds the topic's partitions and no longer trusts their positions.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::Deserialize;
use serde_json::json;
use strait_replicator_core::state_record::Key;
use tokio::time::Instant;
use tracing::warn;

use super::notes::{self, Notes};
use super::{PlanError, Planner};
use crate::flow::restart::restart_record;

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

#[derive(Default)]
pub(super) struct Succession {
    /// The remote partitions that other flows have continued, each with its successor unless that flow was deleted since.
    continued: BTreeMap<(String, i32), Option<String>>,
    /// When this flow told its predecessors to stop, by remote topic.
    announced: BTreeMap<String, Instant>,
}

impl Succession {
    pub(super) fn of(notes: &Notes, flow: &str) -> Self {
        let continued = notes.starting_with(flow, NOTE).into_iter().map(|note: Continuation| {
            let successor = Some(note.successor).filter(|successor| !notes.is_deleted(successor));
            ((note.remote_topic, note.partition), successor)
        });
        Self { continued: continued.collect(), announced: BTreeMap::new() }
    }

    /// Whether another flow has written to the partition since this flow stored its position.
    pub(super) fn is_continued(&self, remote: &(String, i32)) -> bool {
        self.continued.contains_key(remote)
    }

    /// The flow that copies to the partition now.
    pub(super) fn successor(&self, remote: &(String, i32)) -> Option<&str> {
        self.continued.get(remote)?.as_deref()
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
    /// Tells the predecessors of a remote topic to stop copying to it, once. Returns the time by which they have stopped.
    pub(super) async fn stop_predecessors(
        &mut self,
        predecessors: &BTreeSet<String>,
        remote_topic: &str,
        partitions: i32,
    ) -> Result<Instant, PlanError> {
        if let Some(at) = self.succession.announced.get(remote_topic) {
            return Ok(*at + STOPS_WITHIN);
        }
        let flow = self.context.flow.id();
        for predecessor in predecessors {
            let note = |partition| {
                let note = json!({ "remote_topic": remote_topic, "partition": partition, "successor": flow });
                notes::record(predecessor, &note_name(remote_topic, partition), &note)
            };
            self.context
                .state
                .write((0..partitions).map(note).chain([restart_record(predecessor)]).collect())
                .await?;
            warn!(
                flow,
                remote_topic,
                predecessor,
                "this flow is taking over a target topic from another flow (predecessor); to prevent duplicates, the other flow stops \
                 writing to that topic"
            );
        }
        self.context.provenance.lock().await.remove_feeds(predecessors, remote_topic).await?;
        let now = Instant::now();
        self.succession.announced.insert(remote_topic.to_owned(), now);
        Ok(now + STOPS_WITHIN)
    }
}

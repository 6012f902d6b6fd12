//! Carries out the core's [`PendingDeletions`](strait_replicator_core::copy::PendingDeletions): it translates the source's log starts,
//! and sends DeleteRecords for those that are due.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use strait_client::{Cluster, IsolationLevel, ListOffsetsAt};
use strait_replicator_core::copy::Identity;
use strait_replicator_core::copy::{PartitionLedger, PartitionState, StateName, deletion_obstacle};
use strait_replicator_core::group::{ByPartition, Translated};
use strait_wire::batch::{Entry, closed_batches};
use tokio::sync::Mutex;
use tracing::{info, warn};

use super::partition::CopiedPartition;
use super::{CopyTask, Event};
use crate::clock::unix_ms;
use crate::flow::assignment::End;
use crate::flow::offsets::question::Direction;
use crate::flow::provenance::Provenance;
use crate::partition_reader::{Leader, PartitionReader};

/// Ticks between two looks at the source's log starts.
const LOOK_TICKS: u64 = 20;
const SCAN_BYTES: i32 = 4 << 20;

/// The source's log start of a partition, with the target offset of its record if that is known.
pub(super) struct LogStart {
    index: usize,
    generation: u64,
    source_offset: i64,
    target_offset: Option<i64>,
}

/// A DeleteRecords that is due.
struct Deletion {
    index: usize,
    target: End,
    partition: i32,
    below: i64,
    /// Each record below the offset is one that the source has deleted, whoever wrote it. That holds with equal offsets, except for the
    /// unsent records of a failover, whose offsets the source has jumped over.
    is_all_of_source: bool,
}

/// The result of a [`Deletion`], by the partition's index.
pub(super) type Deleted = (usize, Result<(), String>);

impl CopiedPartition {
    /// Only a log start that came with a continuation of the copied log can be a deletion.
    fn is_following_source(&self) -> bool {
        let position = self.replicator.position().source_offset;
        *self.replicator.state() == PartitionState::Running
            && self.is_end_followed
            && !self.is_paused
            && (self.source.begin..=self.source.high_watermark).contains(&position)
    }

    /// Offsets can be equal again only after a recopy or a restore has removed the copies of an earlier topic of this name.
    fn deletion_obstacle(&self, ledger: &PartitionLedger) -> Option<&'static str> {
        let is_replaced = self.has_equal_offsets();
        let mut present = PartitionLedger::default();
        for loss in ledger.losses().filter(|loss| !is_replaced || loss.reason != StateName::Recreated) {
            present.add(loss, 0);
        }
        deletion_obstacle(self.replicator.position().outlives_source, &present)
    }

    fn has_equal_offsets(&self) -> bool {
        let alignment = self.replicator.position().alignment.as_ref();
        alignment.is_some_and(|alignment| alignment.late.is_empty() && !alignment.is_padding)
            && self.replicator.map().has_equal_offsets()
    }
}

impl CopyTask {
    pub(super) fn follow_deletions(&mut self) {
        if self.is_deleting || !self.is_scan_due(LOOK_TICKS) || !self.context.flow.may_follow_deletions() {
            return;
        }
        let (now_ms, mut starts, mut asked) = (unix_ms(), Vec::new(), ByPartition::<Vec<i64>>::new());
        for (index, copied) in self.copied.iter_mut().enumerate() {
            let Some(copied) = copied.as_mut().filter(|copied| copied.is_following_source()) else {
                continue;
            };
            let (name, source_offset) = (copied.assignment.name.clone(), copied.source.begin);
            let delay_ms = self.context.flow.deletion_delay_ms(&name.topic);
            copied.deletions.resume(copied.replicator.position().deletion);
            if self.context.flow.fills_originals {
                copied.deletions.begin_at(source_offset);
            }
            if delay_ms
                .is_some_and(|delay_ms| copied.deletions.needs_translation(source_offset, delay_ms, now_ms))
            {
                let target_offset = copied.has_equal_offsets().then_some(source_offset);
                asked.entry(name.topic.clone()).or_default().insert(name.partition, vec![source_offset]);
                starts.push((
                    name,
                    LogStart {
                        index,
                        generation: copied.replicator.generation(),
                        source_offset,
                        target_offset,
                    },
                ));
            }
        }
        if starts.is_empty() {
            return;
        }
        self.is_deleting = true;
        let translator = self.context.translator.clone();
        self.events.push(Box::pin(async move {
            let mut translated = translator.translate(Direction::ToTarget, asked).await.unwrap_or_default();
            let starts = starts.into_iter().map(|(name, start)| {
                let found =
                    translated.get_mut(&name.topic).and_then(|topic| topic.get_mut(&name.partition)?.next());
                let exact = if let Some(Translated::Exact(offset)) = found { Some(offset) } else { None };
                LogStart { target_offset: start.target_offset.or(exact), ..start }
            });
            Event::LogStarts(starts.collect())
        }));
    }

    pub(super) fn on_log_starts(&mut self, starts: Vec<LogStart>) {
        let mut due = Vec::new();
        for start in starts {
            let index = start.index;
            match self.due_deletion(&start) {
                Ok(deletion) => due.extend(deletion),
                Err(reason) => self.report_undeleted(index, reason),
            }
            self.store_oldest_deletion(index);
        }
        self.is_deleting = !due.is_empty() && self.owns_flow();
        if self.is_deleting {
            let (target, provenance) = (self.context.target.clone(), self.context.provenance.clone());
            self.events.push(Box::pin(async move {
                let deleted = delete(&target, provenance, &due).await;
                let failed = |error: String| due.iter().map(|one| (one.index, Err(error.clone()))).collect();
                Event::Deleted(deleted.unwrap_or_else(failed))
            }));
        }
    }

    fn due_deletion(&mut self, start: &LogStart) -> Result<Option<Deletion>, &'static str> {
        let (&LogStart { index, generation, source_offset, target_offset }, now_ms) = (start, unix_ms());
        let is_unchanged = |copied: &&mut CopiedPartition| {
            copied.replicator.generation() == generation && copied.is_following_source()
        };
        let Some(copied) = self.copied[index].as_mut().filter(is_unchanged) else { return Ok(None) };
        let name = &copied.assignment.name;
        self.context
            .losses
            .with_ledger(name, |ledger| copied.deletion_obstacle(ledger))
            .map_or(Ok(()), Err)?;
        let Some(delay_ms) = self.context.flow.deletion_delay_ms(&name.topic) else { return Ok(None) };
        // The offset map begins behind the log start if the copy did, and then the remote partition has nothing to delete yet.
        let is_empty_before = copied.replicator.map().begin().target == 0
            && source_offset < copied.replicator.map().begin().source;
        let target_offset = target_offset.or(is_empty_before.then_some(0));
        let target_offset = target_offset
            .ok_or("the offset map does not tell where the source's first record is at the target")?;
        let below = copied.deletions.on_translated((source_offset, target_offset), delay_ms, now_ms);
        let (target, partition) = (copied.assignment.target.clone(), name.partition);
        Ok(below.map(|below| Deletion {
            index,
            target,
            partition,
            below,
            is_all_of_source: copied.has_equal_offsets() && !self.context.live.borrow().has_unsent_at_target,
        }))
    }

    pub(super) fn on_deleted(&mut self, deleted: Vec<Deleted>) {
        self.is_deleting = false;
        for (index, result) in deleted {
            match result {
                Ok(()) => self.copied[index].iter_mut().for_each(|copied| copied.deletions.on_deleted()),
                Err(reason) => self.report_undeleted(index, &reason),
            }
            self.store_oldest_deletion(index);
        }
    }

    fn store_oldest_deletion(&mut self, index: usize) {
        if let Some(copied) = &mut self.copied[index] {
            copied.replicator.set_deletion(copied.deletions.oldest());
            self.publisher.on_partition_changed();
        }
    }

    fn report_undeleted(&mut self, index: usize, reason: &str) {
        let Some(assignment) = self.copied[index].as_ref().map(|copied| &copied.assignment) else { return };
        let (topic, partition) = (&assignment.target.topic, assignment.name.partition);
        let error = format!(
            "records that the source has deleted stay in {topic}-{partition} at the target, because {reason}"
        );
        if let Some(error) = self.show_error(error) {
            warn!(flow = %self.context.flow.id(), error, "failed to follow a deletion");
        }
    }
}

async fn delete(
    target: &Cluster,
    provenance: Rc<Mutex<Provenance>>,
    due: &[Deletion],
) -> Result<Vec<Deleted>, String> {
    let place = |one: &Deletion| (one.target.topic.clone(), one.partition);
    let own = provenance.lock().await.copying_producers().await.map_err(|error| error.to_string())?;
    let places = Vec::from_iter(due.iter().map(place));
    let starts = target.list_offsets(&places, ListOffsetsAt::Earliest, IsolationLevel::ReadUncommitted).await;
    let starts = BTreeMap::from_iter(starts.map_err(|error| error.to_string())?);
    let (mut results, mut allowed) = (BTreeMap::new(), Vec::new());
    for one in due {
        let start = starts.get(&place(one)).and_then(|start| start.as_ref().ok()).map(|start| start.offset);
        let below = match start {
            None => Err("the target does not report where the partition starts".to_owned()),
            Some(_) if one.is_all_of_source => Ok(one.below),
            Some(start) => end_of_copies(target, one, start, &own).await,
        };
        allowed.extend(below.iter().filter(|below| Some(**below) > start).map(|below| (place(one), *below)));
        let result = below.and_then(|below| match below < one.below {
            true => Err(format!("offset {below} holds a record that the flow did not copy, and DeleteRecords would remove that too. If nobody needs it, delete the records below offset {} with `kafka-delete-records.sh`", one.below)),
            false => Ok(()),
        });
        results.insert(place(one), (one.index, result));
    }
    for ((topic, partition), deleted) in
        target.delete_records(&allowed).await.map_err(|error| error.to_string())?
    {
        match deleted {
            Ok(log_start) => info!(
                topic,
                partition, log_start, "deleted records at the target that the source had deleted"
            ),
            Err(error) => {
                let reason = format!("the target refuses DeleteRecords with {error}");
                results.entry((topic, partition)).and_modify(|(_, result)| *result = Err(reason));
            }
        }
    }
    Ok(results.into_values().collect())
}

/// The offset of the first record from `start` on that is no copy of the flow's source, or else the one below which to delete.
async fn end_of_copies(
    target: &Cluster,
    deletion: &Deletion,
    start: i64,
    own: &BTreeSet<i64>,
) -> Result<i64, String> {
    let reader = PartitionReader::new(target.clone(), deletion.target.topic.clone(), deletion.partition);
    let (leader, mut next) =
        (Leader { id: deletion.target.leader, topic_id: deletion.target.topic_id }, start);
    while next < deletion.below {
        let (asked, data) =
            (next, reader.fetch(&leader, next, SCAN_BYTES).await.map_err(|error| error.to_string())?);
        for entry in closed_batches(data.records.unwrap_or_default().into_bytes()) {
            match entry.map_err(|error| error.to_string())? {
                Entry::Closed(batch)
                    if batch.header().attributes.is_control()
                        || own.contains(&Identity::published_id(batch.header().producer_id)) =>
                {
                    next = next.max(batch.header().next_offset());
                }
                Entry::Closed(_) | Entry::Legacy(_) => return Ok(next.min(deletion.below)),
            }
        }
        if next == asked {
            return Err(format!("the target returned no data for offset {asked}"));
        }
    }
    Ok(deletion.below)
}

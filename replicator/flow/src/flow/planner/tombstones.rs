//! Puts tombstones that the flow can have missed into the ledger. [`TombstoneWatch`] has the rule.
//!
//! The planner follows the positions of compacted partitions in the flow's status, so the copy itself does no extra work. It
//! reads the source only where a partition was copied too late.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use serde_json::json;
use strait_client::{ClientError, IsolationLevel, ListOffsetsAt};
use strait_replicator_core::missed_tombstones::{CopyProgress, GapSearch, TombstoneWatch, find_gap};
use strait_replicator_core::state_record::{Key, Value};
use strait_replicator_core::topic_partition::TopicPartition;
use strait_wire::batch::closed_batches;
use tokio::time::Instant;
use tracing::{debug, error, warn};

use super::Planner;
use super::pacing::PATIENCE;
use super::topic_configs::Settings;
use crate::clock::unix_ms;
use crate::flow::notes::{self, Notes};
use crate::partition_reader::{PartitionError, PartitionReader};
use crate::state_topic::StateError;
use crate::status::{LedgerEntry, MISSED_TOMBSTONES};

const NOTE: &str = "tombstones/";
const REOPENED: &str = "reopened/";
/// With the longest topic names, a note of this many partitions still fits into a batch of Kafka's default size.
const PARTITIONS_PER_NOTE: usize = 1_000;
/// The time between two rounds is this fraction of the shortest `delete.retention.ms`, within `ROUND_MS`.
const ROUNDS_PER_RETENTION: i64 = 8;
const ROUND_MS: (i64, i64) = (500, 300_000);
/// The longest time between two rounds while a partition is overdue.
const OVERDUE_ROUND_MS: i64 = 2_000;
/// A round searches the source for at most about this long, because changes of leaders wait meanwhile.
const SEARCH_LIMIT: Duration = Duration::from_secs(1);
const FETCH_BYTES: i32 = 4 << 20;

/// One partition in a note: topic, partition, when it was last caught up, the offset from which it is overdue, if it is, and the
/// `delete.retention.ms` of its topic at that time.
type StoredWatch = (String, i32, i64, Option<i64>, i64);

/// The record by which a move tells a flow that everything which it has yet to copy of a compacted topic was written after this time.
pub fn reopened_record(flow: &str, topic: &str, at_ms: i64) -> (Key, Value) {
    notes::record(flow, &format!("{REOPENED}{topic}"), &json!([topic, at_ms]))
}

/// The compacted partitions of one shard.
#[derive(Default)]
pub(super) struct TombstoneWatches {
    /// What earlier runs stored, until the partition begins.
    stored: BTreeMap<TopicPartition, (i64, Option<i64>, i64)>,
    /// By topic; see [`reopened_record`].
    reopened_at_ms: BTreeMap<String, i64>,
    /// Each watch with the `delete.retention.ms` of its topic.
    watches: BTreeMap<TopicPartition, (TombstoneWatch, i64)>,
    /// The notes as they were written last.
    written: Vec<StoredWatch>,
    has_new_watches: bool,
    next_round: Option<Instant>,
}

impl TombstoneWatches {
    /// Reads the notes of all shards, because a partition may have belonged to another one.
    pub(super) fn of(notes: &Notes, flow: &str) -> Result<Self, StateError> {
        let mut stored = BTreeMap::new();
        let watches = notes.starting_with::<Vec<StoredWatch>>(flow, NOTE)?.into_iter().flatten();
        for (topic, partition, caught_up_at_ms, overdue_from, retention_ms) in watches {
            let watch = (caught_up_at_ms, overdue_from, retention_ms);
            let newest = stored.entry(TopicPartition { topic, partition }).or_insert(watch);
            *newest = watch.max(*newest);
        }
        let reopened_at_ms = notes.starting_with::<(String, i64)>(flow, REOPENED)?.into_iter().collect();
        Ok(Self { stored, reopened_at_ms, ..Self::default() })
    }

    /// Begins to watch a partition if its topic is or was compacted. `has_copy` says that the target has earlier records of it.
    pub(super) fn begin(
        &mut self,
        name: &TopicPartition,
        position: i64,
        has_copy: bool,
        settings: &Settings,
    ) {
        let unknown =
            || Some((if has_copy { 0 } else { unix_ms() }, None, settings.delete_retention_ms(&name.topic)?));
        let stored = self.stored.remove(name).filter(|_| has_copy);
        let Some((caught_up_at_ms, overdue_from, retention_ms)) = stored.or_else(unknown) else { return };
        // Offsets that were already overdue have yet to be searched.
        let reopened_at_ms = self.reopened_at_ms.get(&name.topic).filter(|_| overdue_from.is_none());
        let caught_up_at_ms = caught_up_at_ms.max(reopened_at_ms.copied().unwrap_or(0));
        let watch = TombstoneWatch::new(overdue_from.unwrap_or(position), caught_up_at_ms);
        self.watches.insert(name.clone(), (watch, retention_ms));
        (self.has_new_watches, self.next_round) = (true, None);
    }

    /// Follows topics that have become compacted or have another `delete.retention.ms` now.
    pub(super) fn on_settings_changed(&mut self) {
        self.next_round = None;
    }

    /// The `delete.retention.ms` of a compacted topic, or the last one of a topic that was compacted.
    fn retention_ms(&self, name: &TopicPartition, settings: &Settings) -> Option<i64> {
        settings.delete_retention_ms(&name.topic).or_else(|| Some(self.watches.get(name)?.1))
    }

    fn interval(&self, now_ms: i64) -> Duration {
        let intervals = self.watches.values().map(|(watch, retention_ms)| {
            let longest = if watch.is_overdue(now_ms, *retention_ms) { OVERDUE_ROUND_MS } else { ROUND_MS.1 };
            (retention_ms / ROUNDS_PER_RETENTION).clamp(ROUND_MS.0, longest)
        });
        Duration::from_millis(intervals.min().unwrap_or(ROUND_MS.1).unsigned_abs())
    }
}

/// Why a partition could not be checked. The next round tries again.
#[derive(Debug, thiserror::Error)]
enum CheckError {
    #[error("failed to read from the source cluster: {0}")]
    Source(#[from] PartitionError),
    #[error("failed to record the possible loss of tombstones in Strait's state topic at the target: {0}")]
    Ledger(#[from] StateError),
}

impl Planner {
    /// Stores new watches before their partitions are copied, so that a crash can't hide that one was overdue.
    pub(super) async fn store_new_watches(&mut self) {
        if std::mem::take(&mut self.tombstones.has_new_watches) {
            self.store_watches().await;
        }
    }

    /// Looks at the progress of all compacted partitions, if a round is due.
    pub(super) async fn watch_tombstones(&mut self) {
        let Some(planned) = &self.planned else { return };
        if self.tombstones.next_round.is_some_and(|at| Instant::now() < at) {
            return;
        }
        let (listing, flow) = (planned.listing.clone(), self.context.flow.id());
        let progress = match self.progress_of_compacted(&listing.settings).await {
            Ok(progress) => progress,
            // The planner reports a source that does not answer. The round stays due.
            Err(error) => {
                return debug!(flow, %error, "failed to list the end offsets of compacted partitions");
            }
        };
        let deadline = Instant::now() + SEARCH_LIMIT;
        for (name, progress, retention_ms) in progress {
            let known = self.tombstones.watches.get(&name).copied();
            let (mut watch, earlier_ms) =
                known.unwrap_or_else(|| (TombstoneWatch::new(progress.position, unix_ms()), retention_ms));
            if earlier_ms != retention_ms {
                watch.on_retention_changed(unix_ms(), earlier_ms);
            }
            if let Some(offsets) = watch.observe(progress, unix_ms(), retention_ms)
                && let Err(error) = self.check(&name, &mut watch, offsets, progress, deadline).await
                && self.said.insert(format!("{}-{}: tombstones", name.topic, name.partition))
            {
                warn!(flow, topic = name.topic, partition = name.partition, %error, "failed to check whether the source removed tombstones before they were copied, retrying");
            }
            self.tombstones.watches.insert(name, (watch, retention_ms));
        }
        // A topic that is not selected at present has no settings in the listing, and keeps its watches. One that is no longer
        // compacted keeps those that are overdue.
        self.tombstones.watches.retain(|name, (watch, retention_ms)| {
            listing.settings.is_compacted(&name.topic) || watch.is_overdue(unix_ms(), *retention_ms)
        });
        self.store_watches().await;
        self.tombstones.next_round = Some(Instant::now() + self.tombstones.interval(unix_ms()));
    }

    /// The progress of each compacted partition, with the `delete.retention.ms` of its topic. The source is asked for its ends,
    /// because those in the status can be some seconds old.
    async fn progress_of_compacted(
        &self,
        settings: &Settings,
    ) -> Result<Vec<(TopicPartition, CopyProgress, i64)>, ClientError> {
        let compacted =
            self.begun.keys().filter(|name| self.tombstones.retention_ms(name, settings).is_some());
        let places: Vec<(String, i32)> = compacted.map(|name| (name.topic.clone(), name.partition)).collect();
        if places.is_empty() {
            return Ok(Vec::new());
        }
        let measured_at_ms = unix_ms();
        // The cleaner does not pass an open transaction either.
        let ends = self
            .context
            .source
            .list_offsets_within(PATIENCE, &places, ListOffsetsAt::Latest, IsolationLevel::ReadCommitted)
            .await?;
        let ends: BTreeMap<(String, i32), i64> =
            ends.into_iter().filter_map(|(place, end)| Some((place, end.ok()?.offset))).collect();
        let shown =
            self.context.status.flow(&self.context.flow.id()).into_iter().flat_map(|flow| flow.partitions);
        let progress = shown.filter_map(|shown| {
            let source_end = *ends.get(&(shown.topic.clone(), shown.partition))?;
            let progress = CopyProgress { position: shown.position?, source_end, measured_at_ms };
            let name = TopicPartition { topic: shown.topic, partition: shown.partition };
            let retention_ms = self.tombstones.retention_ms(&name, settings)?;
            Some((name, progress, retention_ms))
        });
        Ok(progress.collect())
    }

    /// Searches offsets that were copied too late for a gap.
    async fn check(
        &self,
        name: &TopicPartition,
        watch: &mut TombstoneWatch,
        offsets: Range<i64>,
        progress: CopyProgress,
        deadline: Instant,
    ) -> Result<(), CheckError> {
        // Heartbeats are compacted, but nobody deletes one.
        if self.context.selection.policy.is_heartbeats_topic(&name.topic) {
            watch.on_complete(offsets.end, progress);
            return Ok(());
        }
        if Instant::now() >= deadline {
            return Ok(());
        }
        let reader = PartitionReader::new(self.context.source.clone(), name.topic.clone(), name.partition);
        let leader = reader.leader().await?.ok_or_else(|| reader.no_leader())?;
        // The copy reports what retention has deleted as a loss of its own.
        let mut next = offsets.start.max(reader.offset(ListOffsetsAt::Earliest).await?);
        while next < offsets.end {
            let records = reader.fetch(&leader, next, FETCH_BYTES).await?.records;
            let entries = closed_batches(records.map_or_else(Bytes::new, |records| records.into_bytes()));
            match find_gap(entries, next..offsets.end).map_err(|error| reader.batch(next, error))? {
                GapSearch::GapAt(gap) => {
                    self.record_missed_tombstones(name, TombstoneWatch::lost_range(gap, progress)).await?;
                    watch.on_gap(progress);
                    return Ok(());
                }
                GapSearch::CompleteBelow(offset) if offset == next => break,
                GapSearch::CompleteBelow(offset) => next = offset,
            }
            if Instant::now() >= deadline {
                break;
            }
        }
        watch.on_complete(next, progress);
        Ok(())
    }

    async fn record_missed_tombstones(
        &self,
        name: &TopicPartition,
        range: (i64, i64),
    ) -> Result<(), StateError> {
        let (first_offset, last_offset) =
            self.context.losses.with_ledger(name, |ledger| ledger.without_replacing(range));
        let (flow, topic, partition) = (self.context.flow.id(), name.topic.clone(), name.partition);
        let (reason, at_ms) = (MISSED_TOMBSTONES.to_owned(), unix_ms());
        let source_cluster_id = self.context.source_cluster_id.clone();
        let key = Key::Loss {
            flow: flow.clone(),
            source_cluster_id,
            topic: topic.clone(),
            partition,
            first_offset,
        };
        self.context
            .state
            .write(vec![(key, Value::Loss { reason: reason.clone(), last_offset, at_ms })])
            .await?;
        error!(
            code = "tombstones_missed",
            flow,
            topic,
            partition,
            first_offset,
            last_offset,
            "possible data loss: the flow lagged for longer than delete.retention.ms, so the source may have removed tombstones before \
             they were copied. Deleted keys may remain at the target. Run `strait flow verify {flow}` to compare the keys"
        );
        self.context
            .status
            .record_loss(&flow, LedgerEntry { topic, partition, reason, first_offset, last_offset, at_ms });
        Ok(())
    }

    /// Writes the notes if they have changed. Older notes only make the next start more cautious, so a failure stops nothing.
    async fn store_watches(&mut self) {
        let now_ms = unix_ms();
        let watches = self.tombstones.watches.iter().map(|(name, (watch, retention_ms))| {
            let overdue_from = watch.is_overdue(now_ms, *retention_ms).then(|| watch.checked_offset());
            (name.topic.clone(), name.partition, watch.caught_up_at_ms(), overdue_from, *retention_ms)
        });
        let watches: Vec<StoredWatch> = watches.collect();
        if watches == self.tombstones.written {
            return;
        }
        let (flow, shard) = (self.context.flow.id(), self.context.shard.to_string().replace('#', "/"));
        let parts =
            watches.chunks(PARTITIONS_PER_NOTE).chain(watches.is_empty().then_some(&[][..])).enumerate();
        let records = parts
            .map(|(number, part)| notes::record(&flow, &format!("{NOTE}{shard}/{number}"), &json!(part)));
        match self.context.state.write(records.collect()).await {
            Ok(()) => self.tombstones.written = watches,
            Err(error) => {
                warn!(flow, %error, "failed to store at the target when the flow last caught up on each compacted partition, retrying; \
                    Strait needs these times to detect missed tombstones")
            }
        }
    }
}

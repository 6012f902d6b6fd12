//! Partitions without a position whose remote partitions are not empty.
//!
//! The records there may be a copy by another replicator, by another flow, or by this flow before its positions were lost. They
//! may also be unrelated. A copy is continued where it ends, and unrelated records are ignored. If the records may be a copy
//! and its end can't be found, the partition is held until an operator resets it, because it would be copied twice otherwise.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream;
use strait_client::{IsolationLevel, ListOffsetsAt};
use strait_replicator_core::copy::PartitionState;
use strait_replicator_core::existing_copy::{Obstacle, OverlapEnd, OverlapRules, Predecessors};
use strait_replicator_core::mirror_maker::Alignment;
use strait_replicator_core::state_record::State;
use strait_replicator_core::topic_partition::TopicPartition;
use tokio::time::Instant;
use tracing::{error, info, warn};

use super::former_replicator::FormerCopy;
use super::listing::Listing;
use super::other_history::OtherHistories;
use super::pacing::PATIENCE;
use super::positions::Fresh;
use super::succession::Emptiness;
use super::{PlanError, Planner};
use crate::configuration::Timestamps;
use crate::flow::copy_end::{CopyEnd, CopySearch, RemoteLog, Resumed};
use crate::flow::mm2::take_over::TakeOverError;
use crate::flow::notes::running_way_back;
use crate::flow::provenance::WritersBeside;
use crate::flow::settings::Request;
use crate::partition_reader::{PartitionError, PartitionReader};
use crate::state_topic::{Isolation, StateView};

/// Records that are looked through for the end of a copy of which nothing is known.
const MOST_RECORDS: u64 = 200_000;
/// Partitions that are looked at concurrently.
const AT_ONCE: usize = 8;
/// The end of a copy must stay the same for this long. Otherwise whoever wrote it is still writing, or the source is still
/// receiving records that the target already has.
const SETTLED_AFTER: Duration = Duration::from_secs(5);

/// A partition that is not begun.
#[derive(Clone, Debug)]
pub(super) struct Held {
    /// What a person sees.
    pub(super) state: PartitionState,
    /// First and last offset of the remote partition at that time.
    remote: (i64, i64),
    unsettled: Option<Unsettled>,
}

/// The end of a copy that may still move.
#[derive(Clone, Copy, Debug)]
struct Unsettled {
    source_offset: i64,
    /// How many later offsets the target has.
    copied_ahead: i64,
    look_again_at: Instant,
    /// Nothing can be decided while the source still ends at this offset.
    idle_at: Option<i64>,
}

/// What a comparison says about whether the end of a copy can still move.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Finality {
    Final,
    /// Whoever wrote the copy may still be writing.
    MayGrow,
    /// The replicator that wrote the copy is known to be running.
    Grows,
    /// Another flow has brought the target further than the source, which ends at this offset. The source may yet get the same records,
    /// and only its next record tells.
    TargetIsAhead {
        source_end: i64,
    },
}

impl Held {
    /// The source offset up to which the target is known to have a copy.
    pub(super) fn copied_below(&self) -> i64 {
        self.unsettled.map_or(0, |unsettled| unsettled.source_offset)
    }

    /// Whether it is time to see if the end of its copy has moved.
    pub(super) fn needs_look(&self) -> bool {
        self.unsettled.is_some_and(|unsettled| Instant::now() >= unsettled.look_again_at)
    }

    fn idle_at(&self) -> Option<i64> {
        self.unsettled?.idle_at
    }

    /// Whether the reason may be gone: a transaction ends, and records are deleted, by a person or with their topic.
    fn is_due(&self, (begin, end): (i64, i64)) -> bool {
        match self.unsettled {
            Some(_) => self.needs_look(),
            None => !self.state.is_stopped() || begin == end || end < self.remote.1,
        }
    }
}

/// The result of comparing a remote partition with its source.
struct Comparison {
    name: TopicPartition,
    /// First and last offset of the remote partition.
    log: (i64, i64),
    predecessors: BTreeSet<String>,
    end: Result<(CopyEnd, Finality), TakeOverError>,
    /// Source offsets after that end which the target has.
    present: Vec<Range<i64>>,
    warnings: Vec<String>,
    started_at: Instant,
}

impl Planner {
    /// Where new partitions continue whose remote partitions hold records. Those that can't be begun are taken out of `fresh`.
    pub(super) async fn find_earlier_copies(
        &mut self,
        listing: &Listing,
        fresh: &mut BTreeMap<TopicPartition, Fresh>,
    ) -> Result<BTreeMap<TopicPartition, Resumed>, PlanError> {
        let mut found = BTreeMap::new();
        let mut filled = self.filled_partitions(fresh).await?;
        if filled.is_empty() {
            return Ok(found);
        }
        let beside = self.context.provenance.lock().await.writers_beside().await?;
        self.hold_refilled(&mut filled, fresh).await?;
        let mut view = StateView::without_positions();
        self.context.state.catch_up(&mut view, Isolation::OutsideTransactions).await?;
        let names = filled.iter().map(|(name, _)| name.clone()).collect();
        let mut former = self.former_copies(names, &beside).await;
        let comparisons = filled.into_iter().map(|(name, log)| {
            let former = former.remove(&name);
            self.compare(listing, (name, log), former, &beside, &view.state)
        });
        let comparisons: Vec<_> = stream::iter(comparisons).buffer_unordered(AT_ONCE).collect().await;
        if self.context.provenance.lock().await.writers_beside().await? != beside {
            // Another flow has begun to write meanwhile, and its copies may have been taken for originals.
            comparisons.iter().for_each(|comparison| _ = fresh.remove(&comparison.name));
            return Ok(found);
        }
        let histories = OtherHistories::of(&self.context, &view.state);
        for comparison in comparisons {
            let unsettled = self.unsettled_end(listing, &comparison).await?;
            let Comparison { name, log, end, predecessors, present, warnings, .. } = comparison;
            let has_no_copy = matches!(end, Ok((CopyEnd::Nothing { .. }, _)));
            let begin = match unsettled {
                Some(_) => Err(PartitionState::Waiting),
                None if log.1 == 0 && has_no_copy => Ok(None),
                None if has_no_copy
                    && self.is_outdated(&name).await?
                    && self.would_replace_values(listing, &name, &beside).await =>
                {
                    Err(self.outdated_state(&name))
                }
                None if has_no_copy
                    && let Some(state) = self.stop_at_other_history(listing, &name, &histories).await =>
                {
                    Err(state)
                }
                // The target's records are the originals of those at the source, which the flow leaves out.
                None if has_no_copy && self.is_original(listing, &name.topic, &self.remote(&name).0) => {
                    Ok(None)
                }
                None => self.begins_at(&name, end.map(|(end, _)| end), &predecessors),
            };
            match begin {
                Ok(resumed) => {
                    let source_offset = resumed.as_ref().map_or(0, |resumed| resumed.source_offset);
                    self.store_copied_ahead(listing, &name, source_offset, &present).await?;
                    for warning in warnings {
                        warn!(flow = %self.context.flow.id(), topic = name.topic, partition = name.partition, "{warning}");
                    }
                    self.held.remove(&name);
                    found.extend(resumed.map(|resumed| (name, resumed)));
                }
                Err(state) => {
                    fresh.remove(&name);
                    self.hold(name, Held { state, remote: log, unsettled });
                }
            }
        }
        Ok(found)
    }

    /// The new partitions whose remote partitions have to be compared now, each with the remote partition's first and last
    /// offset. Partitions that have to wait are taken out of `fresh`.
    async fn filled_partitions(
        &mut self,
        fresh: &mut BTreeMap<TopicPartition, Fresh>,
    ) -> Result<Vec<(TopicPartition, (i64, i64))>, PlanError> {
        let new: Vec<TopicPartition> =
            fresh.keys().filter(|name| !self.was_begun(name, fresh)).cloned().collect();
        if new.is_empty() {
            return Ok(Vec::new());
        }
        let seen_at = Instant::now();
        let remote_logs = self.remote_logs(&new).await?;
        self.postpone_idle().await?;
        let (mut filled, mut disproved) = (Vec::new(), 0);
        // Such a replicator may have put a partition's records into any remote partition, so an empty one proves nothing.
        let has_group = self.former_replicator().is_some();
        for name in new {
            let remote = self.remote(&name);
            let Some(log) = remote_logs.get(&remote).copied() else {
                // What the target did not report is asked again with the next plan.
                fresh.remove(&name);
                continue;
            };
            let (held, successor) = (self.held.get(&name), self.succession.successor(&remote));
            if (successor.is_some()
                || held.is_some_and(|held| held.state.is_stopped() || held.unsettled.is_some()))
                && self.is_reset(&name)
            {
                // The copy task carries out the reset before it fetches anything.
                self.held.remove(&name);
            } else if let Some(successor) = successor {
                let state = self.continued_state(&name, successor);
                fresh.remove(&name);
                self.hold(name, Held { state, remote: log, unsettled: None });
            } else if held.is_some_and(|held| {
                !held.is_due(log) || has_group && held.state.is_stopped() && held.remote == log
            }) {
                fresh.remove(&name);
            } else if log.1 > 0 && self.is_paused(&name) && !self.is_reset(&name) {
                // Either log may change until it is resumed. A restore even fills the one and deletes the other.
                fresh.remove(&name);
                self.held.insert(name, Held { state: PartitionState::Waiting, remote: log, unsettled: None });
            } else if log.1 > 0 {
                filled.push((name, log));
            } else {
                let held = self.held.remove(&name);
                match self.succession.on_empty(&remote, seen_at) {
                    Emptiness::Certain if has_group => {
                        self.held.extend(held.map(|held| (name.clone(), held)));
                        fresh.entry(name.clone()).and_modify(|found| found.is_remote_empty = true);
                        filled.push((name, log));
                    }
                    Emptiness::Certain => {
                        let copier = self.context.take_over.as_ref();
                        disproved += usize::from(copier.is_some_and(|copier| copier.knows(&name)));
                        fresh.entry(name).and_modify(|found| found.is_remote_empty = true);
                    }
                    Emptiness::UncertainUntil(look_again_at) => {
                        let unsettled = Some(Unsettled {
                            source_offset: 0,
                            copied_ahead: 0,
                            look_again_at,
                            idle_at: None,
                        });
                        fresh.remove(&name);
                        self.held
                            .insert(name, Held { state: PartitionState::Waiting, remote: log, unsettled });
                    }
                    // The next plan finds out whether the partition has a position.
                    Emptiness::JustConfirmed => _ = fresh.remove(&name),
                }
            }
        }
        if disproved > 0 {
            warn!(
                flow = %self.context.flow.id(), partitions = disproved,
                "MirrorMaker 2 has stored offsets for some partitions, but those partitions are empty at the target; Strait ignores the \
                 stored offsets and replicates the source partitions from the beginning"
            );
        }
        // A comparison would wait for a partition that the source does not serve, and so would all others.
        let places = Vec::from_iter(filled.iter().map(|(name, _)| (name.topic.clone(), name.partition)));
        let served = BTreeMap::from_iter(self.list(&places, ListOffsetsAt::Latest).await?);
        for (name, _) in
            filled.extract_if(.., |(name, _)| !served.contains_key(&(name.topic.clone(), name.partition)))
        {
            fresh.remove(&name);
        }
        Ok(filled)
    }

    /// A source that is being refilled has yet to get records that the target already has, so a comparison would find too short a copy.
    async fn hold_refilled(
        &mut self,
        filled: &mut Vec<(TopicPartition, (i64, i64))>,
        fresh: &mut BTreeMap<TopicPartition, Fresh>,
    ) -> Result<(), PlanError> {
        let topics = self.context.provenance.lock().await.refilled_topics().await?;
        for (name, remote) in filled.extract_if(.., |(name, _)| topics.contains(&name.topic)) {
            let detail =
                "the source is being refilled, and Strait compares this partition with its copy afterwards"
                    .to_owned();
            fresh.remove(&name);
            self.hold(name, Held { state: PartitionState::Unreachable { detail }, remote, unsettled: None });
        }
        Ok(())
    }

    /// Partitions that wait for the source's next record are not compared again before it is there.
    async fn postpone_idle(&mut self) -> Result<(), PlanError> {
        let idle = self.held.iter().filter(|(_, held)| held.idle_at().is_some() && held.needs_look());
        let places: Vec<(String, i32)> = idle.map(|(name, _)| (name.topic.clone(), name.partition)).collect();
        if places.is_empty() {
            return Ok(());
        }
        for ((topic, partition), end) in self.list(&places, ListOffsetsAt::Latest).await? {
            let unsettled = self
                .held
                .get_mut(&TopicPartition { topic, partition })
                .and_then(|held| held.unsettled.as_mut());
            if let Some(unsettled) = unsettled.filter(|unsettled| unsettled.idle_at == Some(end)) {
                unsettled.look_again_at = Instant::now() + SETTLED_AFTER;
            }
        }
        Ok(())
    }

    fn is_paused(&self, name: &TopicPartition) -> bool {
        self.context.live.borrow().flow.is_paused(&name.topic, name.partition)
    }

    /// Whether an operator has decided where the partition continues.
    fn is_reset(&self, name: &TopicPartition) -> bool {
        let live = self.context.live.borrow();
        live.requests.get(name).is_some_and(Request::is_reset)
    }

    pub(super) fn reset_command(&self, name: &TopicPartition) -> String {
        format!(
            "strait repair reset {} {} --partition {}",
            self.context.flow.id(),
            name.topic,
            name.partition
        )
    }

    async fn is_outdated(&self, name: &TopicPartition) -> Result<bool, PlanError> {
        let provenance = self.context.provenance.lock().await;
        provenance.is_outdated(&self.context.flow, &name.topic).map_err(PlanError::SourceState)
    }

    /// Whether a compacted partition has records that would land among those of the target's own applications.
    async fn would_replace_values(
        &self,
        listing: &Listing,
        name: &TopicPartition,
        beside: &WritersBeside,
    ) -> bool {
        if self.remote(name).0 != name.topic || listing.settings.delete_retention_ms(&name.topic).is_none() {
            return false;
        }
        let source = PartitionReader::new(self.context.source.clone(), name.topic.clone(), name.partition)
            .committed()
            .without(beside.at_source.clone());
        RemoteLog::read(&source).await.ok().is_none_or(|log| log.has_records())
    }

    fn outdated_state(&self, name: &TopicPartition) -> PartitionState {
        let (target, reset) = (&self.context.flow.target, self.reset_command(name));
        PartitionState::Diverged {
            detail: format!(
                "the partition is held because its topic is compacted, and the source's older values would replace those that clients have \
                 written at {target}. To leave the older values out, run `{reset} --to-latest`"
            ),
        }
    }

    fn continued_state(&self, name: &TopicPartition, successor: &str) -> PartitionState {
        let (flow, reset) = (self.context.flow.id(), self.reset_command(name));
        let detail = format!(
            "the flow {successor} has taken over replicating this topic, and both flows would write the same records. To keep \
             it that way, exclude the topic from {flow}. To copy from this source again, run `strait flow delete {successor}` \
             and then `strait flow restart {flow}`. If {successor} was removed from the configuration file instead, name the \
             offset with `{reset} --to-offset OFFSET`"
        );
        PartitionState::Diverged { detail }
    }

    /// If the end of the copy may still move: where it is now, and when to look again.
    async fn unsettled_end(
        &mut self,
        listing: &Listing,
        comparison: &Comparison,
    ) -> Result<Option<Unsettled>, PlanError> {
        let Comparison { name, predecessors, end, present, started_at, .. } = comparison;
        let Ok((CopyEnd::Found(Resumed { source_offset, .. }), finality)) = end else { return Ok(None) };
        let source_offset = *source_offset;
        let copied_ahead = present.iter().map(|range| range.end - range.start).sum();
        if !predecessors.is_empty() {
            let remote = self.remote(name);
            let partitions = listing.target.topics.get(&remote.0).map_or(0, |topic| topic.partitions.len());
            let partitions = i32::try_from(partitions).unwrap_or(i32::MAX);
            let stopped_at = self.stop_predecessors(predecessors, &remote, partitions).await?;
            if *started_at < stopped_at {
                return Ok(Some(Unsettled {
                    source_offset,
                    copied_ahead,
                    look_again_at: stopped_at,
                    idle_at: None,
                }));
            }
        }
        let before = self
            .held
            .get(name)
            .and_then(|held| held.unsettled)
            .map(|one| (one.source_offset, one.copied_ahead));
        let idle_at = match *finality {
            Finality::TargetIsAhead { source_end } => Some(source_end),
            Finality::Grows => None,
            Finality::MayGrow if before != Some((source_offset, copied_ahead)) => None,
            Finality::MayGrow | Finality::Final => return Ok(None),
        };
        Ok(Some(Unsettled {
            source_offset,
            copied_ahead,
            look_again_at: Instant::now() + SETTLED_AFTER,
            idle_at,
        }))
    }

    /// Where a partition continues; nothing where it begins as configured, and an error where it does not begin.
    fn begins_at(
        &self,
        name: &TopicPartition,
        end: Result<CopyEnd, TakeOverError>,
        predecessors: &BTreeSet<String>,
    ) -> Result<Option<Resumed>, PartitionState> {
        let (flow, topic, partition) = (self.context.flow.id(), &name.topic, name.partition);
        match end {
            Ok(CopyEnd::Found(resumed)) => {
                let Resumed { source_offset, target_offset, said } = &resumed;
                info!(
                    flow,
                    topic,
                    partition,
                    source_offset,
                    target_offset,
                    said,
                    "the target already has a copy of this partition, so replication resumes where the copy ends"
                );
                Ok(Some(resumed))
            }
            Ok(CopyEnd::Nothing { said }) => {
                warn!(
                    flow,
                    topic,
                    partition,
                    said,
                    "the target partition already has records, but Strait does not recognize them as replicas of the source's records. \
                     Replication starts over and appends after the existing records, so the target may get duplicates"
                );
                Ok(None)
            }
            Ok(CopyEnd::Unclear { said }) => {
                let reset = self.reset_command(name);
                let mut detail = format!(
                    "the partition is held so that no record is copied twice: its replication position is lost or was never \
                     stored, and {said}. Run `{reset}` with `--to-offset OFFSET` to continue at the first source offset that \
                     the target lacks, or with `--to-earliest` to copy all records"
                );
                if let Some(other) = predecessors.first() {
                    detail += &format!(
                        ". The flow {other} has written this copy, so the same records would reach the remote topic twice if both \
                         flows ran. To keep {other}, exclude {topic} from {flow} instead"
                    );
                }
                Err(PartitionState::Diverged { detail })
            }
            Ok(CopyEnd::Hidden { from }) => Err(PartitionState::BehindTransaction { first_offset: from }),
            Err(error) if error.is_unauthorized() && !self.context.flow.has_producer_id() => {
                warn!(
                    flow, topic, partition, %error,
                    "Strait is not authorized to read the target partition and cannot tell which records are already copied; records may \
                     be duplicated at the target"
                );
                Ok(None)
            }
            Err(error) => Err(PartitionState::Unreachable { detail: error.to_string() }),
        }
    }

    /// Does not begin a partition, and logs the reason whenever it changes.
    fn hold(&mut self, name: TopicPartition, held: Held) {
        if held.idle_at().is_some() && self.held.get(&name).is_none_or(|known| known.idle_at().is_none()) {
            let (flow, reset, source_offset) =
                (self.context.flow.id(), self.reset_command(&name), held.copied_below());
            warn!(
                flow,
                topic = name.topic,
                partition = name.partition,
                "replication of this partition is waiting for the next record at the source. Another flow wrote records to the target, and \
                 the source does not have those records yet, so Strait cannot tell where to resume. To resume now, run `{reset} \
                 --to-offset {source_offset}`"
            );
        } else if self.held.get(&name).is_none_or(|known| known.state != held.state) {
            let (flow, state_topic) = (self.context.flow.id(), self.context.state.name());
            let (topic, partition, detail) = (&name.topic, name.partition, held.state.to_string());
            if let Some(Unsettled { source_offset, .. }) = held.unsettled {
                info!(
                    flow,
                    topic,
                    partition,
                    source_offset,
                    "found an existing copy of the partition at the target; waiting until nothing writes to it any more before resuming"
                );
            } else if held.state.is_stopped() {
                error!(code = "existing_copy_unresolved", flow, topic, partition, state_topic, "{detail}");
            } else {
                warn!(flow, topic, partition, "{detail}");
            }
        }
        self.held.insert(name, held);
    }

    async fn compare(
        &self,
        listing: &Listing,
        (name, log): (TopicPartition, (i64, i64)),
        former: Option<FormerCopy>,
        beside: &WritersBeside,
        target_state: &State,
    ) -> Comparison {
        let (started_at, (remote_topic, _)) = (Instant::now(), self.remote(&name));
        // What came to the source from the target does not return, so the flows that brought it there are no predecessors.
        let is_from_target =
            listing.origins.is_copy_of(&name.topic, &self.context.target_cluster_id, &remote_topic);
        let upstream = listing.origins.upstream_clusters(&name.topic);
        let upstream = upstream.filter(|id| *id != self.context.target_cluster_id && !is_from_target);
        let clusters = upstream.chain([self.context.source_cluster_id.as_str()]).collect();
        let mut predecessors =
            Predecessors::find(target_state, &self.context.flow.id(), &remote_topic, &clusters);
        if predecessors.flows.iter().any(|flow| running_way_back(target_state, flow).is_some()) {
            // The next move needs that flow, so this one is refused as a second path instead of taking over.
            predecessors = Predecessors::default();
        }
        let (mut present, mut warnings) = (Vec::new(), Vec::new());
        let end = match (former.filter(|_| predecessors.flows.is_empty()), &self.context.take_over) {
            (Some(FormerCopy::Ended(found)), _) => {
                (present, warnings) = (found.present, found.warnings);
                Ok((found.end, Finality::MayGrow))
            }
            (Some(FormerCopy::Running { committed }), _) => {
                let so_far = Resumed {
                    source_offset: committed.unwrap_or(0),
                    target_offset: log.1,
                    said: String::new(),
                };
                Ok((CopyEnd::Found(so_far), Finality::Grows))
            }
            // A missing permission holds the partition too, because it would otherwise be copied again as a whole.
            (Some(FormerCopy::Unreadable(reason)), _) => {
                Err(TakeOverError::Partition { reason, is_unauthorized: false })
            }
            (None, Some(take_over)) if predecessors.flows.is_empty() && !take_over.has_group() => {
                take_over.copy_end(&name, &remote_topic).await.map(|end| (end, Finality::Final))
            }
            (None, _) => {
                self.copy_end(listing, &name, beside, &predecessors).await.map_err(TakeOverError::from)
            }
        };
        Comparison { name, log, predecessors: predecessors.flows, end, present, warnings, started_at }
    }

    /// Where a copy ends of which no position is known.
    async fn copy_end(
        &self,
        listing: &Listing,
        name: &TopicPartition,
        beside: &WritersBeside,
        predecessors: &Predecessors,
    ) -> Result<(CopyEnd, Finality), PartitionError> {
        let (remote_topic, _) = self.remote(name);
        // Applications write to an original and to a topic that keeps its name, so that its last records alone prove nothing.
        let is_shared = remote_topic == name.topic || self.is_original(listing, &name.topic, &remote_topic);
        let has_predecessors = !predecessors.flows.is_empty();
        let unrelated = beside.at_target.difference(&predecessors.producer_ids).copied().collect();
        let source = PartitionReader::new(self.context.source.clone(), name.topic.clone(), name.partition);
        let target = PartitionReader::new(self.context.target.clone(), remote_topic, name.partition);
        let record_rules = self.context.flow.record_rules(&name.topic);
        let source = source.without(beside.at_source.clone()).with_record_rules(record_rules.clone());
        let target = target.without_schema_ids(&record_rules).committed().without(Arc::new(unrelated));
        let remote = RemoteLog::read(&target).await?;
        if remote.is_open {
            return Ok((CopyEnd::Hidden { from: remote.end }, Finality::Final));
        }
        let nothing = |said: &str| Ok((CopyEnd::Nothing { said: said.to_owned() }, Finality::Final));
        let unclear = |said| Ok((CopyEnd::Unclear { said }, Finality::Final));
        if !remote.has_records() {
            return nothing(
                "the remote partition holds no committed records, except any that were replicated from other source clusters",
            );
        }
        let is_compacted = listing.settings.delete_retention_ms(&name.topic).is_some();
        let search =
            CopySearch { source: &source, target: &target, remote: &remote, most_records: MOST_RECORDS };
        if !is_shared
            && !has_predecessors
            && let Alignment::At(offset) = search.align(None).await?
        {
            let said = "no position is stored, but the target ends with records of the source".to_owned();
            // The last records alone show neither a hole before them nor that they are a replay. Without timestamps, equal records
            // are too common for a longer comparison.
            let rules = OverlapRules { is_compacted, allows_other_writers: true, ..OverlapRules::default() };
            let compared = match remote.has_original_times() {
                true => Some(search.compare_newest(rules).await?),
                false => None,
            };
            return match compared {
                Some(Ok(end)) => Ok((search.found(end.source_offset, said), Finality::MayGrow)),
                Some(Err(obstacle @ (Obstacle::Missing { .. } | Obstacle::Repeated { .. }))) => {
                    unclear(format!("the remote partition ends with records of the source, but {obstacle}"))
                }
                Some(Err(_)) | None => Ok((search.found(offset, said), Finality::MayGrow)),
            };
        }
        let sampled = match self.context.flow.timestamps_of(&name.topic) {
            Timestamps::Source => remote.clone(),
            Timestamps::Producer => remote.with_other_times(),
        };
        let Some(resemblance) = CopySearch { remote: &sampled, ..search }.resemblance(is_shared).await?
        else {
            // The source has been emptied since the copy was found, and a refill may bring the same records again.
            let was_found =
                has_predecessors && self.held.get(name).is_some_and(|held| held.unsettled.is_some());
            if was_found && source.uncommitted_end().await? == 0 {
                return Ok((
                    search.found(0, "the source has lost its records".to_owned()),
                    Finality::TargetIsAhead { source_end: 0 },
                ));
            }
            return match self.context.has_lost_positions {
                true => unclear(format!("the remote partition has records up to offset {}", remote.end)),
                false => nothing("none of the remote partition's records came from the source"),
            };
        };
        let allows_other_writers = !is_shared || has_predecessors;
        if !allows_other_writers && !remote.has_original_times() {
            return unclear(format!(
                "{resemblance}, but without their timestamps they may be equal by chance"
            ));
        }
        let rules = OverlapRules { is_compacted, allows_other_writers, ..OverlapRules::default() };
        let source_end = source.clone().committed().offset(ListOffsetsAt::Latest).await?;
        match search.prove_end(rules).await? {
            Ok(OverlapEnd { source_offset, surplus, has_parted, .. }) => {
                let said = format!(
                    "the target has a copy of the source up to that offset, followed by {surplus} records that the source lacks"
                );
                let mut is_ahead = has_predecessors && surplus > 0 && !has_parted;
                if is_ahead {
                    // The source will never get the records of the target's own applications by another route.
                    let copies = target.clone().only(Arc::new(predecessors.producer_ids.clone()));
                    let among_copies = CopySearch { target: &copies, ..search };
                    let end = among_copies.compare_newest(rules).await?;
                    is_ahead = !end.is_ok_and(|end| end.surplus == 0 && end.source_offset == source_offset);
                    if is_ahead && record_rules.filter_hash() != 0 {
                        // The other flow may have copied records that the source has, and that this flow drops.
                        let unfiltered = source.clone().without_schema_ids(&record_rules);
                        let end =
                            CopySearch { source: &unfiltered, ..among_copies }.compare_newest(rules).await?;
                        is_ahead =
                            !end.is_ok_and(|end| end.surplus == 0 && end.source_offset >= source_offset);
                    }
                }
                Ok((
                    search.found(source_offset, said),
                    if is_ahead { Finality::TargetIsAhead { source_end } } else { Finality::MayGrow },
                ))
            }
            Err(obstacle) => unclear(format!("{resemblance}, but {obstacle}")),
        }
    }

    pub(super) fn remote(&self, name: &TopicPartition) -> (String, i32) {
        let policy = &self.context.selection.policy;
        (policy.remote_topic(self.context.flow.name_of_source(), &name.topic), name.partition)
    }

    /// First and last offsets of remote partitions.
    async fn remote_logs(
        &self,
        names: &[TopicPartition],
    ) -> Result<BTreeMap<(String, i32), (i64, i64)>, PlanError> {
        let places: Vec<(String, i32)> = names.iter().map(|name| self.remote(name)).collect();
        let (target, isolation) = (&self.context.target, IsolationLevel::ReadUncommitted);
        let (begins, ends) = tokio::join!(
            target.list_offsets_within(PATIENCE, &places, ListOffsetsAt::Earliest, isolation),
            target.list_offsets_within(PATIENCE, &places, ListOffsetsAt::Latest, isolation),
        );
        let ends = ends.map_err(PlanError::Target)?.into_iter();
        let ends: BTreeMap<(String, i32), i64> =
            ends.filter_map(|(place, end)| Some((place, end.ok()?.offset))).collect();
        let logs = begins.map_err(PlanError::Target)?.into_iter().filter_map(|(place, begin)| {
            let end = *ends.get(&place)?;
            Some((place, (begin.ok()?.offset, end)))
        });
        Ok(logs.collect())
    }
}

//! Remote partitions that are found empty or truncated. The source may hold records that came from them, which the flow would drop as if
//! they were still there. So such a partition fetches nothing until its position has the right [`EmptiedTarget`].

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use strait_client::{Cluster, IsolationLevel, ListOffsetsAt};
use strait_replicator_core::copy::{EmptiedTarget, Loss, StateName};
use strait_replicator_core::group::{ByPartition, Translated};

use super::{CopyTask, Event};
use crate::flow::offsets::question::Direction;
use crate::flow::offsets::stored::StoredOffsets;
use crate::flow::provenance::Returned;
use crate::state_topic::StateError;

/// A partition without a leader holds the others up for at most this long.
const PATIENCE: Duration = Duration::from_secs(2);
const RETRY_INTERVAL_MS: u64 = 1_000;

type Place = (String, i32);

/// One question is in flight at a time, for all partitions that wait.
#[derive(Default)]
pub(super) struct EmptyTargets {
    waiting: BTreeSet<usize>,
    asking: BTreeSet<usize>,
    /// Those of them that have lost at most their last records.
    kept_ends: BTreeMap<usize, KeptEnd>,
    retry_at_ms: u64,
}

/// By partition. One whose ends could not be read is missing.
pub(super) type Answers = BTreeMap<usize, Option<(EmptiedTarget, Lost)>>;

/// Which of the records that came from a remote partition it no longer has.
pub(super) enum Lost {
    /// All in the source's log, which starts at this offset.
    All(i64),
    /// Those at these offsets of the source.
    Tail(Range<i64>),
}

#[derive(Clone, Copy)]
struct KeptEnd {
    offset: i64,
    /// The flow has found that its own copies behind this offset are lost.
    is_truncated: bool,
}

struct Question {
    index: usize,
    source: Place,
    target: Place,
    /// Only the flow writes to such a partition, and it may have begun to pad it.
    keeps_offsets: bool,
    kept_end: Option<KeptEnd>,
}

impl CopyTask {
    pub(super) fn on_empty_target(&mut self, index: usize) {
        self.with_partition(index, |copied| (copied.has_empty_target, copied.has_seen_target) = (true, true));
        self.empty_targets.waiting.insert(index);
        self.empty_targets.kept_ends.remove(&index);
    }

    /// The partition is about to copy again what its remote partition has lost behind `kept_end`.
    pub(super) fn on_truncated_target(&mut self, index: usize, kept_end: i64) {
        self.ask_about_tail(index, KeptEnd { offset: kept_end, is_truncated: true });
    }

    /// A cluster that was restored together with its state topic agrees with the flow's position, and still lacks its own later records.
    pub(super) fn on_first_target_end(&mut self, index: usize, log_end: i64) {
        let Some(copied) = self.copied[index].as_mut() else { return };
        let position = copied.replicator.position();
        let is_refilling = position.emptied.is_some_and(|emptied| emptied.end() > position.source_offset);
        if !std::mem::replace(&mut copied.has_seen_target, true)
            && !is_refilling
            && self.context.live.borrow().has_role
        {
            self.ask_about_tail(index, KeptEnd { offset: log_end, is_truncated: false });
        }
    }

    fn ask_about_tail(&mut self, index: usize, end: KeptEnd) {
        if end.offset > 0 {
            self.on_empty_target(index);
            self.empty_targets.kept_ends.insert(index, end);
        }
    }

    pub(super) fn ask_about_empty_targets(&mut self) {
        let EmptyTargets { waiting, asking, retry_at_ms, .. } = &self.empty_targets;
        if waiting.is_empty() || !asking.is_empty() || self.now_ms() < *retry_at_ms {
            return;
        }
        let questions = std::mem::take(&mut self.empty_targets.waiting).into_iter().filter_map(|index| {
            let copied = self.copied[index].as_ref()?;
            let (name, remote_topic) = (&copied.assignment.name, copied.assignment.target.topic.clone());
            Some(Question {
                index,
                source: (name.topic.clone(), name.partition),
                target: (remote_topic, name.partition),
                keeps_offsets: copied.replicator.position().alignment.is_some(),
                kept_end: self.empty_targets.kept_ends.get(&index).copied(),
            })
        });
        let questions = Vec::from_iter(questions);
        if questions.is_empty() {
            return;
        }
        self.empty_targets.asking = questions.iter().map(|question| question.index).collect();
        let (provenance, flow) = (self.context.provenance.clone(), self.context.flow.clone());
        let (source, target) = (self.context.source.clone(), self.context.target.clone());
        self.events.push(Box::pin(async move {
            let returned = provenance.lock().await.returned(&flow).await;
            Event::EmptyTargets(match returned {
                Ok(Some(returned)) => {
                    answers(&source, &target, &flow.reversed().id(), &returned, questions).await
                }
                Ok(None) => Ok(questions.iter().map(|question| (question.index, None)).collect()),
                Err(error) => Err(format!("source: {error}")),
            })
        }));
    }

    pub(super) fn on_empty_targets(&mut self, answers: Result<Answers, String>) {
        let mut answers = answers.inspect_err(|error| self.report(error)).unwrap_or_default();
        for index in std::mem::take(&mut self.empty_targets.asking) {
            let Some(emptied) = answers.remove(&index) else {
                self.empty_targets.waiting.insert(index);
                self.empty_targets.retry_at_ms = self.now_ms() + RETRY_INTERVAL_MS;
                continue;
            };
            let Some(copied) = self.copied[index].as_mut() else { continue };
            copied.has_empty_target = self.empty_targets.waiting.contains(&index);
            let is_truncated = self.empty_targets.kept_ends.get(&index).is_some_and(|end| end.is_truncated);
            let position = copied.replicator.position();
            let emptied = emptied.filter(|(emptied, lost)| match lost {
                Lost::All(_) => Some(*emptied) != position.emptied,
                // The map of the opposite flow does not show what an earlier refill has brought.
                Lost::Tail(offsets) => is_truncated || offsets.end > position.source_offset,
            });
            if let Some((emptied, lost)) = emptied {
                copied.replicator.set_emptied_target(Some(emptied));
                self.apply_loss_rules(index, |rules| match lost {
                    Lost::All(log_start) => rules.on_emptied_target(log_start),
                    Lost::Tail(offsets) if is_truncated && !offsets.is_empty() => {
                        rules.on_lost_originals(offsets.start)
                    }
                    Lost::Tail(_) => Vec::new(),
                });
                self.publisher.store_position(index, &mut self.copied);
            }
            self.touch(index);
        }
    }

    pub(super) fn on_lost_at_origin(&mut self, index: usize, range: (i64, i64)) {
        let Some(name) = self.copied[index].as_ref().map(|copied| copied.assignment.name.clone()) else {
            return;
        };
        self.record_loss(&name, Loss::new(StateName::Truncated, range));
        self.with_partition(index, |copied| {
            copied.end_ranges();
            copied.replicator.set_emptied_target(None);
        });
    }
}

/// The target is asked after the source, because it may still have a record that has reached the source since it was seen empty.
async fn answers(
    source: &Cluster,
    target: &Cluster,
    opposite_flow: &str,
    returned: &Returned,
    questions: Vec<Question>,
) -> Result<Answers, String> {
    // A topic that is copied under a new name never had the records that came from its cluster.
    let (questions, others): (Vec<_>, Vec<_>) =
        questions.into_iter().partition(|question| returned.topics.contains(&question.target.0));
    let at_source = || questions.iter().map(|question| &question.source);
    let (source_starts, source_ends) = tokio::try_join!(
        offsets(source, "source", ListOffsetsAt::Earliest, at_source()),
        offsets(source, "source", ListOffsetsAt::Latest, at_source())
    )?;
    let lost_tails =
        lost_tails(source, opposite_flow, questions.iter().filter(|_| returned.is_target_standby).collect())
            .await
            .map_err(|error| format!("source: {error}"))?;
    let target_ends =
        offsets(target, "target", ListOffsetsAt::Latest, questions.iter().map(|question| &question.target))
            .await?;
    let until = |end| {
        if returned.is_target_standby {
            EmptiedTarget::RefillBetween(0, end)
        } else {
            EmptiedTarget::ReportUntil(end)
        }
    };

    let answers = questions.iter().filter_map(|question| {
        let (start, end) = (*source_starts.get(&question.source)?, *source_ends.get(&question.source)?);
        if let Some(kept) = question.kept_end {
            // If the target is growing, the opposite flow may have copied records that came after this end.
            let is_still_end = *target_ends.get(&question.target)? == kept.offset;
            let lost = lost_tails.get(&question.index).filter(|_| kept.is_truncated || is_still_end).map(
                |&(first, end)| {
                    (
                        EmptiedTarget::RefillBetween(first.unwrap_or(0), end),
                        Lost::Tail(first.map_or(end, |first| first.max(start))..end),
                    )
                },
            );
            return Some((question.index, lost));
        }
        let is_empty = question.keeps_offsets || *target_ends.get(&question.target)? == 0;
        Some((question.index, (is_empty && end > 0).then(|| (until(end), Lost::All(start)))))
    });
    Ok(answers.chain(others.iter().map(|question| (question.index, None))).collect())
}

/// Where the records begin and end at the source that the opposite flow has copied from behind each kept end. The beginning is `None` if
/// the loss reaches back before that flow's map.
async fn lost_tails(
    source: &Cluster,
    opposite_flow: &str,
    questions: Vec<&Question>,
) -> Result<BTreeMap<usize, (Option<i64>, i64)>, StateError> {
    let mut asked = ByPartition::<Vec<i64>>::new();
    for Question { target: (topic, partition), kept_end, .. } in &questions {
        if let Some(kept_end) = kept_end {
            asked.entry(topic.clone()).or_default().insert(*partition, vec![kept_end.offset, i64::MAX]);
        }
    }
    if asked.is_empty() {
        return Ok(BTreeMap::new());
    }
    let Some(map) = StoredOffsets::find(opposite_flow, source).await? else { return Ok(BTreeMap::new()) };
    let mut answers = map.translate(Direction::ToTarget, &asked).await?;
    let lost = questions.into_iter().filter_map(|Question { index, target: (topic, partition), .. }| {
        let answers = answers.get_mut(topic)?.get_mut(partition)?;
        let (first, end) = (answers.next()?, answers.next()?.offset()?);
        // A map begins behind this flow's own copies, so all its records follow the ones that are copied again.
        let first = if first == Translated::NoMapping {
            None
        } else {
            Some(first.exact().filter(|first| *first < end)?)
        };
        Some((*index, (first, end)))
    });
    Ok(lost.collect())
}

async fn offsets(
    cluster: &Cluster,
    side: &str,
    at: ListOffsetsAt,
    places: impl Iterator<Item = &Place>,
) -> Result<BTreeMap<Place, i64>, String> {
    let places = Vec::from_iter(places.cloned());
    let listed = cluster.list_offsets_within(PATIENCE, &places, at, IsolationLevel::ReadUncommitted).await;
    let listed = listed.map_err(|error| format!("{side}: {error}"))?;
    Ok(listed.into_iter().filter_map(|(place, end)| Some((place, end.ok()?.offset))).collect())
}

//! Remote partitions that are found empty or truncated. The source may hold records that came from them, which the flow would drop as if
//! they were still there. So such a partition fetches nothing until the core has judged a [`TargetSurvey`].

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use strait_client::{Cluster, IsolationLevel, ListOffsetsAt};
use strait_replicator_core::copy::{Loss, StateName, Suspicion, TargetSurvey};
use strait_replicator_core::group::{ByPartition, Translated};
use tokio::sync::OnceCell;

use super::{CopyTask, Event};
use crate::flow::offsets::question::Direction;
use crate::flow::offsets::stored::StoredOffsets;
use crate::flow::provenance::Returned;
use crate::state_topic::StateError;

/// A partition without a leader holds the others up for at most this long.
const PATIENCE: Duration = Duration::from_secs(2);
const RETRY_INTERVAL_MS: u64 = 1_000;

type Place = (String, i32);
type OppositeOffsets = OnceCell<Option<StoredOffsets>>;

/// One question is in flight at a time, for all partitions that wait.
#[derive(Default)]
pub(super) struct EmptyTargets {
    waiting: BTreeMap<usize, Suspicion>,
    asking: BTreeMap<usize, Suspicion>,
    retry_at_ms: u64,
    /// A large shard asks many questions as it starts. They share one read of the opposite flow's positions, which is freed afterwards.
    opposite: Option<Rc<OppositeOffsets>>,
}

/// By partition; `None` if no record has come from its target. One whose ends could not be read is missing.
pub(super) type Answers = BTreeMap<usize, Option<TargetSurvey>>;

struct Question {
    index: usize,
    source: Place,
    target: Place,
    kept_end: Option<i64>,
}

impl CopyTask {
    pub(super) fn suspect_target(&mut self, index: usize, suspicion: Suspicion) {
        self.with_partition(index, |copied| {
            (copied.suspicion, copied.has_seen_target) = (Some(suspicion), true)
        });
        self.empty_targets.waiting.insert(index, suspicion);
    }

    pub(super) fn on_first_target_end(&mut self, index: usize, log_end: i64) {
        let Some(copied) = self.copied[index].as_mut() else { return };
        let position = copied.replicator.position();
        let is_refilling = position.emptied.is_some_and(|emptied| emptied.end() > position.source_offset);
        if !std::mem::replace(&mut copied.has_seen_target, true)
            && log_end > 0
            && !is_refilling
            && self.context.live.borrow().has_moved
        {
            self.suspect_target(index, Suspicion::Restored(log_end));
        }
    }

    pub(super) fn ask_about_empty_targets(&mut self) {
        let EmptyTargets { waiting, asking, retry_at_ms, opposite } = &mut self.empty_targets;
        if opposite.is_some() && waiting.is_empty() && !self.targets.sides().any(|side| side.is_reading_ends)
        {
            *opposite = None;
        }
        let retry_at_ms = *retry_at_ms;
        if waiting.is_empty() || !asking.is_empty() || self.now_ms() < retry_at_ms {
            return;
        }
        let mut asking = std::mem::take(&mut self.empty_targets.waiting);
        asking.retain(|index, _| self.copied[*index].is_some());
        let questions = asking.iter().filter_map(|(&index, suspicion)| {
            let copied = self.copied[index].as_ref()?;
            let (name, remote_topic) = (&copied.assignment.name, copied.assignment.target.topic.clone());
            Some(Question {
                index,
                source: (name.topic.clone(), name.partition),
                target: (remote_topic, name.partition),
                kept_end: suspicion.kept_end(),
            })
        });
        let questions = Vec::from_iter(questions);
        if questions.is_empty() {
            return;
        }
        self.empty_targets.asking = asking;
        let (provenance, flow) = (self.context.provenance.clone(), self.context.flow.clone());
        let (source, target) = (self.context.source.clone(), self.context.target.clone());
        let opposite = self.empty_targets.opposite.get_or_insert_default().clone();
        self.events.push(Box::pin(async move {
            let returned = provenance.lock().await.returned(&flow).await;
            Event::EmptyTargets(match returned {
                Ok(Some(returned)) => {
                    answers(&source, &target, (&flow.reversed().id(), &*opposite), &returned, questions).await
                }
                Ok(None) => Ok(questions.iter().map(|question| (question.index, None)).collect()),
                Err(error) => Err(format!("source: {error}")),
            })
        }));
    }

    pub(super) fn on_empty_targets(&mut self, answers: Result<Answers, String>) {
        let mut answers = answers.inspect_err(|error| self.report(error)).unwrap_or_default();
        for (index, suspicion) in std::mem::take(&mut self.empty_targets.asking) {
            let Some(survey) = answers.remove(&index) else {
                self.empty_targets.waiting.entry(index).or_insert(suspicion);
                self.empty_targets.opposite = None;
                self.empty_targets.retry_at_ms = self.now_ms() + RETRY_INTERVAL_MS;
                continue;
            };
            let Some(copied) = self.copied[index].as_mut() else { continue };
            copied.suspicion = self.empty_targets.waiting.get(&index).copied();
            if copied.replicator.awaits_stored_position() {
                self.publisher.store_position(index, &mut self.copied);
            }
            if let Some(survey) = survey {
                self.apply_loss_rules(index, |rules| rules.on_target_survey(suspicion, &survey));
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

async fn answers(
    source: &Cluster,
    target: &Cluster,
    opposite: (&str, &OppositeOffsets),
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
    let opposite_maps =
        opposite_maps(source, opposite, questions.iter().filter(|_| returned.is_target_standby).collect())
            .await
            .map_err(|error| format!("source: {error}"))?;
    let target_ends =
        offsets(target, "target", ListOffsetsAt::Latest, questions.iter().map(|question| &question.target))
            .await?;
    let answers = questions.iter().filter_map(|question| {
        let survey = TargetSurvey {
            source_log: *source_starts.get(&question.source)?..*source_ends.get(&question.source)?,
            target_end: *target_ends.get(&question.target)?,
            is_standby: returned.is_target_standby,
            opposite_map: opposite_maps.get(&question.index).copied(),
        };
        Some((question.index, Some(survey)))
    });
    Ok(answers.chain(others.iter().map(|question| (question.index, None))).collect())
}

/// See [`TargetSurvey::opposite_map`].
async fn opposite_maps(
    source: &Cluster,
    (opposite_flow, offsets): (&str, &OppositeOffsets),
    questions: Vec<&Question>,
) -> Result<BTreeMap<usize, (Translated, i64)>, StateError> {
    let mut asked = ByPartition::<Vec<i64>>::new();
    for Question { target: (topic, partition), kept_end, .. } in &questions {
        if let Some(kept_end) = kept_end {
            asked.entry(topic.clone()).or_default().insert(*partition, vec![*kept_end, i64::MAX]);
        }
    }
    if asked.is_empty() {
        return Ok(BTreeMap::new());
    }
    let Some(map) = offsets.get_or_try_init(|| StoredOffsets::find(opposite_flow, source)).await? else {
        return Ok(BTreeMap::new());
    };
    let mut answers = map.translate(Direction::ToTarget, &asked).await?;
    let lost = questions.into_iter().filter_map(|Question { index, target: (topic, partition), .. }| {
        let answers = answers.get_mut(topic)?.get_mut(partition)?;
        Some((*index, (answers.next()?, answers.next()?.offset()?)))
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

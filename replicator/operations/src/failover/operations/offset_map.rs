//! Asks the offset map of a flow, whether or not that flow runs in this process.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use strait_client::Cluster;
use strait_failover::copies::Copies;
use strait_replicator_core::group::{ByPartition, Translated};
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::flow::{Direction as Way, FlowHandle, StoredOffsets};
use strait_replicator_flow::state_topic::Isolation;
use tokio::sync::Mutex;

use super::known_state::KnownState;
use super::outcome::NotDone;
use super::progress::{Place, newest_source_id};

/// Offsets, each with its partition.
pub(super) type Asked = BTreeSet<(Place, i64)>;
pub(super) type Answers = BTreeMap<(Place, i64), Translated>;

/// The stored maps of both directions. They are looked up once in each step.
#[derive(Default)]
pub(super) struct OffsetMaps(Mutex<Maps>);

/// By the id of their flow.
#[derive(Default)]
struct Maps {
    current: BTreeMap<String, Arc<StoredOffsets>>,
    /// Those of earlier steps. Their successors continue to read the state topic where these have stopped.
    earlier: BTreeMap<String, Arc<StoredOffsets>>,
}

impl OffsetMaps {
    pub(super) async fn forget(&self) {
        let Maps { current, earlier } = &mut *self.0.lock().await;
        earlier.append(current);
    }

    /// Also frees what they have read.
    pub(super) async fn clear(&self) {
        *self.0.lock().await = Maps::default();
    }

    /// The map of a flow, which is stored at `target`, whose state is `known`.
    pub(super) async fn of(
        &self,
        flow: &Flow,
        (target, known): (&Cluster, &KnownState),
        running: Option<FlowHandle>,
    ) -> Result<OffsetMap, NotDone> {
        let (id, mut maps) = (flow.id(), self.0.lock().await);
        if !maps.current.contains_key(&id) {
            let source_id = newest_source_id(
                &*known.read(target, &flow.target, Isolation::OutsideTransactions).await?,
                &id,
            );
            if let Some(source_id) = source_id {
                let earlier = maps.earlier.remove(&id);
                let found = StoredOffsets::of_source(&id, source_id, target, earlier.as_deref())
                    .await
                    .map_err(|error| NotDone::at_cluster(&flow.target, &error))?;
                maps.current.extend(found.map(|stored| (id.clone(), Arc::new(stored))));
            }
        }
        let stored = maps.current.get(&id).cloned();
        let recent = stored.as_deref().map(StoredOffsets::recent);
        Ok(OffsetMap { alias: flow.target.clone(), recent, stored, running })
    }
}

/// The offset map of one flow. Topics have their names at that flow's source.
pub(super) struct OffsetMap {
    /// The cluster that stores it.
    alias: String,
    stored: Option<Arc<StoredOffsets>>,
    /// Answers the questions about single offsets.
    recent: Option<StoredOffsets>,
    /// A flow that runs in this process knows more than it has stored.
    running: Option<FlowHandle>,
}

impl OffsetMap {
    pub(super) fn stored(&self) -> Option<&StoredOffsets> {
        self.stored.as_deref()
    }

    /// A map that translates nothing.
    pub(super) fn emptied(self) -> Self {
        Self { stored: None, recent: None, running: None, ..self }
    }

    /// The target offset at which the stored map of each partition begins.
    pub(super) async fn begins(&self) -> Result<BTreeMap<Place, i64>, NotDone> {
        let Some(stored) = self.stored() else { return Ok(BTreeMap::new()) };
        let partitions =
            stored.partitions().await.map_err(|error| NotDone::at_cluster(&self.alias, &error))?;
        Ok(partitions
            .into_iter()
            .map(|one| ((one.name.topic, one.name.partition), one.begin.target))
            .collect())
    }

    /// The offsets of the target that hold the copies of each partition, by the stored map.
    pub(super) async fn written(&self) -> Result<BTreeMap<Place, Copies>, NotDone> {
        let Some(stored) = self.stored() else { return Ok(BTreeMap::new()) };
        stored.written().await.map_err(|error| NotDone::at_cluster(&self.alias, &error))
    }

    /// Offsets without an answer belong to partitions that the flow has not copied.
    pub(super) async fn translate(&self, way: Way, asked: &Asked) -> Result<Answers, NotDone> {
        self.translate_by(self.stored(), way, asked).await
    }

    async fn translate_by(
        &self,
        stored: Option<&StoredOffsets>,
        way: Way,
        asked: &Asked,
    ) -> Result<Answers, NotDone> {
        let mut answers = match stored {
            Some(stored) => {
                let translated = stored.translate(way, &by_partition(asked)).await;
                in_order(asked, translated.map_err(|error| NotDone::at_cluster(&self.alias, &error))?)
            }
            None => Answers::new(),
        };
        let is_open = |one: &&(Place, i64)| answers.get(*one).is_none_or(|answer| answer.exact().is_none());
        let open: Asked = asked.iter().filter(is_open).cloned().collect();
        if let Some(running) = self.running.as_ref().filter(|_| !open.is_empty())
            && let Ok(newer) = running.translator.translate(way, by_partition(&open)).await
        {
            answers
                .extend(in_order(&open, newer).into_iter().filter(|(_, answer)| answer.offset().is_some()));
        }
        Ok(answers)
    }

    pub(super) async fn translate_one(
        &self,
        way: Way,
        place: &Place,
        offset: i64,
    ) -> Result<Translated, NotDone> {
        Ok(only(self.translate_by(self.recent.as_ref(), way, &[(place.clone(), offset)].into()).await?))
    }

    /// For offsets of the flow's target: the source offset of the first copied record at or after each.
    pub(super) async fn next_copied(&self, asked: &Asked) -> Result<Answers, NotDone> {
        self.next_copied_by(self.stored(), asked).await
    }

    pub(super) async fn next_copied_one(&self, place: &Place, offset: i64) -> Result<Translated, NotDone> {
        Ok(only(self.next_copied_by(self.recent.as_ref(), &[(place.clone(), offset)].into()).await?))
    }

    async fn next_copied_by(
        &self,
        stored: Option<&StoredOffsets>,
        asked: &Asked,
    ) -> Result<Answers, NotDone> {
        let Some(stored) = stored else { return Ok(Answers::new()) };
        let found = stored.next_copied(&by_partition(asked)).await;
        Ok(in_order(asked, found.map_err(|error| NotDone::at_cluster(&self.alias, &error))?))
    }
}

fn only(answers: Answers) -> Translated {
    answers.into_values().next().unwrap_or(Translated::NotCopied)
}

fn by_partition(asked: &Asked) -> ByPartition<Vec<i64>> {
    let mut offsets: ByPartition<Vec<i64>> = ByPartition::new();
    for ((topic, partition), offset) in asked {
        offsets.entry(topic.clone()).or_default().entry(*partition).or_default().push(*offset);
    }
    offsets
}

fn in_order(asked: &Asked, mut answers: ByPartition<std::vec::IntoIter<Translated>>) -> Answers {
    let answer =
        |one: &(Place, i64)| Some((one.clone(), answers.get_mut(&one.0.0)?.get_mut(&one.0.1)?.next()?));
    asked.iter().filter_map(answer).collect()
}

//! First positions of partitions, and topics that were recreated under the same name.

use std::collections::BTreeMap;

use strait_client::{IsolationLevel, ListOffsetsAt};
use strait_replicator_core::copy::{Beginning, Loss, Position, StateName};
use strait_replicator_core::state_record::{Key, Value};
use strait_replicator_core::topic_partition::TopicPartition;
use strait_wire::ids::Uuid;
use tracing::error;

use super::latest::LatestStart;
use super::listing::Listing;
use super::pacing::PATIENCE;
use super::{PlanError, Planner, Selected};
use crate::clock::unix_ms;
use crate::configuration::Start;
use crate::flow::copy_end::Resumed;
use crate::flow::losses::say_recreated;

/// A partition without a position of its own topic.
#[derive(Clone, Copy, Debug)]
pub(super) struct Fresh {
    topic_id: Uuid,
    recreated_at: Option<i64>,
    /// The remote partition is known to have never had a record.
    pub(super) is_remote_empty: bool,
}

impl Planner {
    /// Gives each new partition its position, on the target before anything is produced.
    pub(super) async fn begin_new(
        &mut self,
        selected: &[Selected<'_>],
        listing: &Listing,
    ) -> Result<(), PlanError> {
        self.forget_sequences().await?;
        self.held.retain(|name, held| {
            !held.needs_look() || selected.iter().any(|one| one.topic.name == name.topic)
        });
        let mut fresh = BTreeMap::new();
        for Selected { topic, remote } in selected {
            let ready = listing.target.topics.get(remote);
            for partition in topic.partitions.keys() {
                let name = TopicPartition { topic: topic.name.clone(), partition: *partition };
                if !self.context.shard.has(&name.topic, name.partition) {
                    continue;
                }
                let remote = ready.and_then(|topic| topic.partitions.get(partition));
                if remote.is_none_or(|remote| remote.leader < 0) {
                    continue;
                }
                if let Some(found) = self.begin_known(&name, topic.id).await? {
                    fresh.insert(name, found);
                }
            }
        }
        let resumed = self.find_earlier_copies(listing, &mut fresh).await?;
        if !fresh.is_empty() {
            self.begin_fresh(listing, fresh, resumed).await?;
        }
        Ok(())
    }

    /// A flow without a producer id drops its stored sequences, so that no later start counts records by them.
    async fn forget_sequences(&mut self) -> Result<(), PlanError> {
        if self.context.flow.has_producer_id() {
            return Ok(());
        }
        let mut names = Vec::new();
        for (name, position) in &mut self.context.stored {
            if !std::mem::take(&mut position.sequences).is_empty() {
                names.push(name.clone());
            }
        }
        let records: Vec<_> =
            names.iter().filter_map(|name| Some(self.record(name, self.context.stored.get(name)?))).collect();
        if !records.is_empty() {
            self.context.state.write(records).await?;
        }
        Ok(())
    }

    /// Continues from what is known; gives what must be begun.
    async fn begin_known(
        &mut self,
        name: &TopicPartition,
        topic_id: Uuid,
    ) -> Result<Option<Fresh>, PlanError> {
        if let Some(begun) = self.begun.get(name) {
            // The copy task knows how far the old topic was copied, and says so.
            let is_same = begun.position.source_topic_id == topic_id;
            return Ok((!is_same).then_some(Fresh { topic_id, recreated_at: None, is_remote_empty: false }));
        }
        let remote = self.remote(name);
        let stored = self.context.stored.get(name).filter(|stored| !stored.is_of_other_topic(&remote.0));
        let Some(position) = stored.filter(|stored| self.succession.trusts(&remote, stored)).cloned() else {
            return Ok(Some(Fresh { topic_id, recreated_at: None, is_remote_empty: false }));
        };
        let stopped_at = match Beginning::resumed(position, topic_id, self.context.flow.copy_delivery()) {
            Ok(beginning) => {
                self.context.stored.remove(name);
                self.begun.insert(name.clone(), beginning);
                return Ok(None);
            }
            Err(stopped_at) => stopped_at,
        };
        if self.record_loss(name, Loss::new(StateName::Recreated, (stopped_at, -1))).await? {
            say_recreated(&self.context.live.borrow().flow, name, stopped_at);
        }
        Ok(Some(Fresh { topic_id, recreated_at: Some(stopped_at), is_remote_empty: false }))
    }

    /// For a partition that is shown and not copied.
    pub(super) fn held_beginning(&self, topic_id: Uuid, offset: i64) -> Beginning {
        Beginning::first(Position::beginning_at(topic_id, offset), self.context.flow.copy_delivery(), None)
    }

    /// Returns whether the entry is new.
    async fn record_loss(&self, name: &TopicPartition, loss: Loss) -> Result<bool, PlanError> {
        let entry = loss.record(&self.context.flow.id(), &self.context.source_cluster_id, name, unix_ms());
        self.context.state.write(vec![entry]).await?;
        Ok(self.context.losses.record(name, loss.reason, (loss.first_offset, loss.last_offset)))
    }

    /// A copy under a new name begins at the source's oldest record. Neither copy has what the source has deleted since the earlier one stopped.
    async fn record_gap_between_copies(
        &self,
        name: &TopicPartition,
        begin: &Position,
    ) -> Result<(), PlanError> {
        let earlier = self.context.stored.get(name).filter(|stored| {
            stored.is_of_other_topic(&self.remote(name).0) && stored.source_topic_id == begin.source_topic_id
        });
        let Some(first_offset) = earlier.map(|earlier| earlier.source_offset) else { return Ok(()) };
        let (flow, last_offset) = (&self.context.flow, begin.source_offset - 1);
        let loss = Loss::new(StateName::RetentionGap, (first_offset, last_offset));
        if first_offset <= last_offset
            && flow.start_of(&name.topic) == Start::Earliest
            && self.record_loss(name, loss).await?
        {
            error!(
                code = "data_loss",
                flow = %flow.id(), topic = %name.topic, partition = name.partition, reason = %loss.reason, first_offset, last_offset,
                "data loss: the source deleted the records from first_offset to last_offset before the remote topic got its new name, and \
                 neither copy has them; see `strait status losses`"
            );
        }
        Ok(())
    }

    async fn begin_fresh(
        &mut self,
        listing: &Listing,
        fresh: BTreeMap<TopicPartition, Fresh>,
        mut resumed: BTreeMap<TopicPartition, Resumed>,
    ) -> Result<(), PlanError> {
        let mut records = Vec::new();
        let mut begun = Vec::new();
        for (name, offset) in self.start_offsets(listing, &fresh).await? {
            let Some(found) = fresh.get(&name) else { continue };
            let position = match resumed.remove(&name) {
                Some(Resumed { source_offset, target_offset, .. }) => {
                    Position::resuming_at(found.topic_id, source_offset, target_offset)
                }
                None => {
                    let position = Position::beginning_at(found.topic_id, offset);
                    self.record_gap_between_copies(&name, &position).await?;
                    position
                }
            };
            let position = Position { remote_topic: Some(self.remote(&name).0.into()), ..position };
            let beginning = Beginning::first(position, self.context.flow.copy_delivery(), found.recreated_at);
            if !self.was_begun(&name, &fresh) {
                records.push(self.record(&name, &beginning.position));
            }
            begun.push((name, beginning));
        }
        let flow = self.context.flow.id();
        let notes = begun.iter().filter_map(|(name, _)| self.succession.note_key(&flow, &self.remote(name)));
        self.context.state.write_and_remove(&records, &notes.collect::<Vec<_>>()).await?;
        for (name, _) in &begun {
            self.succession.on_taken_back(&self.remote(name));
        }
        self.begun.extend(begun);
        Ok(())
    }

    /// The partition was copied under the same name before.
    pub(super) fn was_begun(&self, name: &TopicPartition, fresh: &BTreeMap<TopicPartition, Fresh>) -> bool {
        let is_recreated = fresh.get(name).is_some_and(|found| found.recreated_at.is_some());
        is_recreated || self.begun.contains_key(name)
    }

    /// Where each partition begins: a topic that was recreated at its beginning, others as the flow says.
    async fn start_offsets(
        &self,
        listing: &Listing,
        fresh: &BTreeMap<TopicPartition, Fresh>,
    ) -> Result<Vec<(TopicPartition, i64)>, PlanError> {
        let mut by_start: BTreeMap<i64, Vec<(String, i32)>> = BTreeMap::new();
        let (mut stored_ends, mut offsets) = (BTreeMap::new(), Vec::new());
        for (name, found) in fresh {
            let start = match self.context.flow.start_setting(&name.topic) {
                _ if self.was_begun(name, fresh) => Start::Earliest,
                (Start::Latest, patterns) => match self.latest.start(&patterns, name, found.topic_id) {
                    Some(LatestStart::Offset(end)) => {
                        stored_ends.insert((name.topic.clone(), name.partition), end);
                        continue;
                    }
                    Some(LatestStart::Timestamp(at_ms)) => Start::Timestamp(at_ms),
                    Some(LatestStart::Earliest) => Start::Earliest,
                    None => continue,
                },
                (start, _) => start,
            };
            // The copy of an empty original has only records that were to return. Any that it has deleted are a retention gap.
            if matches!(start, Start::Earliest)
                && found.is_remote_empty
                && self.is_original(listing, &name.topic, &self.remote(name).0)
            {
                offsets.push((name.clone(), 0));
                continue;
            }
            by_start.entry(order_of(start)).or_default().push((name.topic.clone(), name.partition));
        }
        offsets.extend(self.within_logs(stored_ends).await?);
        for (order, partitions) in by_start {
            let mut behind_end = Vec::new();
            for ((topic, partition), offset) in self.list(&partitions, start_at(order)).await? {
                if offset < 0 {
                    behind_end.push((topic, partition));
                } else {
                    offsets.push((TopicPartition { topic, partition }, offset));
                }
            }
            if !behind_end.is_empty() {
                let ends = self.list(&behind_end, ListOffsetsAt::Latest).await?;
                offsets.extend(
                    ends.into_iter()
                        .map(|((topic, partition), offset)| (TopicPartition { topic, partition }, offset)),
                );
            }
        }
        Ok(offsets)
    }

    /// Moves each offset into its partition's log, whose start may have passed it since.
    async fn within_logs(
        &self,
        offsets: BTreeMap<(String, i32), i64>,
    ) -> Result<Vec<(TopicPartition, i64)>, PlanError> {
        let places = Vec::from_iter(offsets.keys().cloned());
        let starts = self.list(&places, ListOffsetsAt::Earliest).await?;
        let ends = BTreeMap::from_iter(self.list(&places, ListOffsetsAt::Latest).await?);
        let within = starts.into_iter().filter_map(|(place, start)| {
            // A log that ends before the offset has lost records, and what it has now may have come later.
            let offset = Some(*offsets.get(&place)?).filter(|offset| Some(offset) <= ends.get(&place));
            ends.contains_key(&place).then(|| {
                (TopicPartition { topic: place.0, partition: place.1 }, offset.unwrap_or(start).max(start))
            })
        });
        Ok(within.collect())
    }

    /// Leaves out the partitions that the source does not report.
    pub(super) async fn list(
        &self,
        partitions: &[(String, i32)],
        at: ListOffsetsAt,
    ) -> Result<Vec<((String, i32), i64)>, PlanError> {
        let listed = self
            .context
            .source
            .list_offsets_within(PATIENCE, partitions, at, IsolationLevel::ReadCommitted)
            .await;
        let listed = listed.map_err(PlanError::Source)?.into_iter();
        Ok(listed.filter_map(|(place, found)| Some((place, found.ok()?.offset))).collect())
    }

    fn record(&self, name: &TopicPartition, position: &Position) -> (Key, Value) {
        let route = self
            .context
            .flow
            .route(self.context.source_cluster_id.clone(), self.context.target_cluster_id.clone());
        let origins = std::slice::from_ref(&route.source_cluster_id);
        route.position_record(name, position, origins, self.context.generation)
    }
}

/// Starts as numbers: what ListOffsets takes for a time.
fn order_of(start: Start) -> i64 {
    match start {
        Start::Earliest => -2,
        Start::Latest => -1,
        Start::Timestamp(millis) => millis,
    }
}

fn start_at(order: i64) -> ListOffsetsAt {
    match order {
        -2 => ListOffsetsAt::Earliest,
        -1 => ListOffsetsAt::Latest,
        millis => ListOffsetsAt::Timestamp(millis),
    }
}

//! With equal offsets, the holes of a compacted topic hold fillers until the target's log cleaner removes them, and no move can begin
//! before that. By default the cleaner may take a week, so such a remote topic gets a short `max.compaction.lag.ms` meanwhile.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use strait_client::ListOffsetsAt;
use strait_replicator_core::state_record::{Key, StoredPosition, Value};
use strait_replicator_core::topic_plan::{ConfigEntry, ConfigOrigin, MAX_COMPACTION_LAG, filler_lag_ms};
use tokio::time::Instant;

use super::{PlanError, Planner};
use crate::state_topic::{Isolation, StateView};

const LOOK_INTERVAL: Duration = Duration::from_secs(3);
/// The lag also limits the span of timestamps in a segment, so a backlog would be cut into thousands of segments.
const CAUGHT_UP_SECONDS: f64 = 10.0;

#[derive(Default)]
pub(super) struct TopicsWithCopies {
    remote_topics: BTreeSet<String>,
    looked_at: Option<Instant>,
    /// Only a flow that is split needs it, for the partitions of other workers.
    positions: Option<StateView>,
    /// Where the source ended at the last look, in those of their topics that have fillers.
    earlier_ends: BTreeMap<(String, i32), i64>,
}

impl TopicsWithCopies {
    /// Changes the configs that a remote topic is to have. A value that the source sets comes back afterwards.
    pub(super) fn shorten_lag(&self, remote: &str, configs: &mut [ConfigEntry]) {
        if !self.remote_topics.contains(remote) {
            return;
        }
        let number = |entry: &ConfigEntry| entry.value.as_deref()?.parse::<i64>().ok();
        let lag_ms = filler_lag_ms(configs);
        if let Some(entry) = configs.iter_mut().find(|entry| entry.name == MAX_COMPACTION_LAG) {
            let lag_ms = number(entry).map_or(lag_ms, |own_ms| own_ms.min(lag_ms));
            (entry.value, entry.origin) = (Some(lag_ms.to_string()), ConfigOrigin::Topic);
        }
    }
}

impl Planner {
    /// Returns whether the topics with fillers have changed. The first shard looks for all.
    pub(super) async fn look_for_copies(&mut self) -> Result<bool, PlanError> {
        let (context, known) = (&self.context, &mut self.with_copies);
        let is_due = known.looked_at.is_none_or(|at| at.elapsed() >= LOOK_INTERVAL);
        if !is_due || !context.shard.is_first() || !context.flow.may_keep_offsets() {
            return Ok(false);
        }
        known.looked_at = Some(Instant::now());
        let Some(status) = context.status.flow(&context.flow.id()) else { return Ok(false) };
        let (mut found, mut behind) = (BTreeSet::new(), BTreeSet::new());
        for partition in &status.partitions {
            if partition.same_offsets.as_ref().is_some_and(|offsets| offsets.has_copies) {
                found.insert(partition.remote_topic.clone());
            }
            if partition.lag_seconds.is_none_or(|seconds| seconds > CAUGHT_UP_SECONDS) {
                behind.insert(partition.remote_topic.clone());
            }
        }
        if context.shard.share.is_some() {
            self.add_stored_copies(&mut found, &mut behind).await?;
        }
        found.retain(|topic| !behind.contains(topic));
        let known = &mut self.with_copies.remote_topics;
        Ok(std::mem::replace(known, found) != *known)
    }

    /// Adds what the stored positions say. A partition has caught up if its position has reached the source's end of the last look.
    async fn add_stored_copies(
        &mut self,
        found: &mut BTreeSet<String>,
        behind: &mut BTreeSet<String>,
    ) -> Result<(), PlanError> {
        let (context, id) = (&self.context, self.context.flow.id());
        let view = self.with_copies.positions.get_or_insert_with(StateView::of_positions);
        context.state.catch_up(view, Isolation::OutsideTransactions).await?;
        let positions = view.state.iter().filter_map(|record| match record {
            (Key::Position { flow, source_cluster_id, topic, partition }, Value::Position(position))
                if *flow == id && *source_cluster_id == context.source_cluster_id =>
            {
                Some((topic, *partition, position))
            }
            _ => None,
        });
        let source = context.source.metadata().await;
        let positions = Vec::from_iter(positions.filter(|(topic, ..)| source.topics.contains_key(*topic)));
        let has_copies = |position: &StoredPosition| {
            position.alignment.as_deref().is_some_and(|alignment| alignment.last_copy.is_some())
        };
        let with_copies = BTreeSet::from_iter(
            positions.iter().filter(|(.., position)| has_copies(position)).map(|(topic, ..)| *topic),
        );
        let mut places = Vec::new();
        for (topic, partition, position) in positions.iter().filter(|(topic, ..)| with_copies.contains(topic))
        {
            let (place, remote) = (
                ((*topic).clone(), *partition),
                context.selection.policy.remote_topic(context.flow.name_of_source(), topic),
            );
            if self.with_copies.earlier_ends.get(&place).is_none_or(|end| position.source_offset < *end) {
                behind.insert(remote.clone());
            }
            found.insert(remote);
            places.push(place);
        }
        self.with_copies.earlier_ends = match places.is_empty() {
            true => BTreeMap::new(),
            false => self.list(&places, ListOffsetsAt::Latest).await?.into_iter().collect(),
        };
        Ok(())
    }
}

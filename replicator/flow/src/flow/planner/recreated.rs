//! The copy of a recreated topic may hold the only history of the earlier one, which the new topic's retention or `cleanup.policy` could
//! delete. So it keeps its configs until somebody has decided what becomes of it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use strait_replicator_core::copy::StateName;
use strait_replicator_core::topic_partition::TopicPartition;
use strait_wire::ids::Uuid;

use super::listing::Listing;
use super::other_history::OtherHistories;
use super::{PlanError, Planner, PlannerContext};
use crate::state_topic::{Isolation, StateView};

/// The status shows a stop within this time.
const SHOWN_WITHIN: Duration = Duration::from_secs(10);
const LOOK_INTERVAL: Duration = Duration::from_secs(3);
/// A partition in one of these states may still be waiting for that decision.
const UNDECIDED: [StateName; 6] = [
    StateName::Recreated,
    StateName::Diverged,
    StateName::Paused,
    StateName::Standby,
    StateName::Waiting,
    StateName::Unreachable,
];

/// Both maps are by remote topic.
#[derive(Default)]
pub(super) struct RecreatedTopics {
    /// The id that its source topic had at the last look.
    source_ids: BTreeMap<String, Uuid>,
    /// Its own id when that of the source changed, and the time of that.
    kept: BTreeMap<String, (Uuid, Instant)>,
    looked_at: Option<Instant>,
}

impl RecreatedTopics {
    /// A decision changes nothing in the listings of the clusters.
    pub(super) fn needs_look(&self) -> bool {
        !self.kept.is_empty() && self.looked_at.is_none_or(|at| at.elapsed() >= LOOK_INTERVAL)
    }

    pub(super) fn keeps(&self, remote: &str) -> bool {
        self.kept.contains_key(remote)
    }
}

impl Planner {
    /// Keeps the configs of remote topics that were there before the flow had a position in them, and that may have another history.
    pub(super) async fn look_for_other_histories(&mut self, listing: &Listing) -> Result<(), PlanError> {
        let unknown = Vec::from_iter(listing.selected.iter().filter_map(|(topic, remote)| {
            let is_known =
                self.recreated.source_ids.contains_key(remote) || stored_id(&self.context, topic).is_some();
            listing.target.topics.get(remote).filter(|_| !is_known).map(|found| (topic, remote, found.id))
        }));
        if unknown.is_empty() {
            return Ok(());
        }
        let mut view = StateView::without_positions();
        self.context.state.catch_up(&mut view, Isolation::OutsideTransactions).await?;
        let known = OtherHistories::of(&self.context, &view.state);
        for (topic, remote, id) in unknown {
            if self.may_have_other_history(listing, &TopicPartition::new(topic, 0), &known) {
                self.recreated.kept.insert(remote.clone(), (id, Instant::now()));
            }
        }
        Ok(())
    }

    /// Finds the remote topics whose configs must not change now.
    pub(super) fn look_for_recreated(&mut self, listing: &Listing) {
        let (context, RecreatedTopics { source_ids, kept, looked_at }) = (&self.context, &mut self.recreated);
        *looked_at = Some(Instant::now());
        let remote_id = |remote: &String| listing.target.topics.get(remote).map(|topic| topic.id);
        for (topic, remote) in &listing.selected {
            let Some((id, own_id)) =
                listing.source.topics.get(topic).map(|topic| topic.id).zip(remote_id(remote))
            else {
                continue;
            };
            let stored = || stored_id(context, topic);
            if source_ids.insert(remote.clone(), id).or_else(stored).is_some_and(|earlier| earlier != id) {
                kept.insert(remote.clone(), (own_id, Instant::now()));
            }
        }
        source_ids.retain(|remote, _| remote_id(remote).is_some());
        if kept.is_empty() {
            return;
        }
        let partitions =
            context.status.flow(&context.flow.id()).into_iter().flat_map(|status| status.partitions);
        let undecided = BTreeSet::from_iter(
            partitions.filter(|one| UNDECIDED.contains(&one.state)).map(|one| one.remote_topic),
        );
        kept.retain(|remote, (id, since)| {
            remote_id(remote) == Some(*id) && (since.elapsed() < SHOWN_WITHIN || undecided.contains(remote))
        });
    }
}

/// The id that a source topic had according to the shard's stored positions.
fn stored_id(context: &PlannerContext, topic: &str) -> Option<Uuid> {
    let all = TopicPartition::new(topic, 0)..=TopicPartition::new(topic, i32::MAX);
    context.stored.range(all).next().map(|(_, position)| position.source_topic_id)
}

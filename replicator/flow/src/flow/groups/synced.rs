//! Keeps a note of each group whose offsets the flow has synced, by which a planned move recognizes the copies of deleted offsets.

use std::collections::BTreeMap;

use strait_client::CommittedOffsets;
use strait_failover::Offsets;
use strait_failover::synced_group::{SyncedGroup, day_of};
use strait_replicator_core::group::each;
use strait_replicator_core::state_record::{Key, State, Value};

use super::{GroupTask, SyncError};
use crate::clock::unix_ms;
use crate::flow::notes;
use crate::state_topic::{Isolation, StateView};
use crate::status::GroupSnapshot;

/// The notes of one flow at its target. Those of another source cluster say nothing about this one's groups.
pub struct SyncedGroups {
    flow: String,
    prefix: String,
    pub groups: BTreeMap<String, SyncedGroup>,
    /// The day on which the target was last asked whether it still has the offsets that were left there.
    checked_on: Option<i64>,
}

impl SyncedGroups {
    /// A damaged note is left out, so that its group keeps its offsets.
    pub fn of(state: &State, flow: String, source_cluster_id: &str) -> Self {
        let prefix = format!("synced-group/{source_cluster_id}/");
        let intact = notes::parse_each::<SyncedGroup>(state, Some(&flow), &prefix).flatten();
        let groups = intact.map(|(_, group)| (group.id.clone(), group)).collect();
        Self { flow, prefix, groups, checked_on: None }
    }

    /// Takes in new versions of some notes, and returns the records to write and to remove.
    pub fn replace(
        &mut self,
        changed: impl IntoIterator<Item = SyncedGroup>,
    ) -> (Vec<(Key, Value)>, Vec<Key>) {
        let (mut written, mut removed) = (Vec::new(), Vec::new());
        for group in changed {
            let name = format!("{}{}", self.prefix, group.id);
            if group.is_empty() {
                removed.extend(self.groups.remove(&group.id).map(|_| notes::key(&self.flow, &name)));
            } else if self.groups.get(&group.id) != Some(&group) {
                written.push(notes::record(&self.flow, &name, &serde_json::json!(group)));
                self.groups.insert(group.id.clone(), group);
            }
        }
        (written, removed)
    }

    /// A copy of a group's note, which is empty if it has none.
    pub fn get(&self, id: &str) -> SyncedGroup {
        self.groups.get(id).cloned().unwrap_or_else(|| SyncedGroup::new(id.to_owned()))
    }
}

impl GroupTask {
    /// Updates the notes after a round that has committed its offsets.
    pub(super) async fn note_synced(
        &mut self,
        earlier: &GroupSnapshot,
        found: &GroupSnapshot,
    ) -> Result<(), SyncError> {
        // After a failure it is not known what was written, so the notes are put back only at the end.
        let mut known = match self.synced.take() {
            Some(known) => known,
            None => {
                let (mut view, route) = (StateView::of_settings(), &self.context.route);
                let read = self.context.state.catch_up(&mut view, Isolation::OutsideTransactions).await;
                read.map_err(SyncError::TargetState)?;
                SyncedGroups::of(&view.state, route.flow.clone(), &route.source_cluster_id)
            }
        };
        let today = day_of(unix_ms());
        let mut changed = self.with_vanished(&known, found, today).await?;
        for group in &found.groups {
            let Some(outcome) = found.outcomes.get(&group.id) else { continue };
            let partitions = group.topics.values().flat_map(|topic| topic.partitions.values());
            let progress = partitions.fold(0, |sum: i64, one| sum.wrapping_add(one.source_offset));
            let mut note = changed.remove(&group.id).unwrap_or_else(|| known.get(&group.id));
            note.note_rewinds(outcome, |topic, partition| {
                let before = earlier.groups.iter().find(|before| before.id == group.id)?;
                before.topics.get(topic)?.partitions.get(&partition)?.translated.offset()
            });
            note.note_round(outcome, progress, today);
            if known.groups.get(&group.id) != Some(&note) {
                changed.insert(group.id.clone(), note);
            }
        }
        let (written, removed) = known.replace(changed.into_values());
        self.context.state.write_and_remove(&written, &removed).await.map_err(SyncError::TargetState)?;
        self.synced = Some(SyncedGroups { checked_on: Some(today), ..known });
        Ok(())
    }

    /// The notes of the groups that lack offsets at the source, with what the target has there.
    async fn with_vanished(
        &self,
        known: &SyncedGroups,
        found: &GroupSnapshot,
        today: i64,
    ) -> Result<BTreeMap<String, SyncedGroup>, SyncError> {
        let due = known.groups.values().filter(|group| {
            !found.untranslated.contains_key(&group.id)
                && (group.has_newly_vanished(found.outcomes.get(&group.id))
                    || group.has_left_offsets() && known.checked_on != Some(today))
        });
        let ids = Vec::from_iter(due.map(|group| group.id.clone()));
        if ids.is_empty() {
            return Ok(BTreeMap::new());
        }
        let committed = self.context.target.committed_offsets(&ids).await.map_err(SyncError::Target)?;
        let notes = committed.into_iter().filter_map(|(id, committed)| {
            let mut note = known.get(&id);
            note.note_vanished(found.outcomes.get(&id), &offsets_in(&committed.ok()?), today);
            Some((id, note))
        });
        Ok(notes.collect())
    }
}

/// Leaves out the partitions for which the group has committed that it has no offset.
pub fn offsets_in(committed: &CommittedOffsets) -> Offsets {
    let offsets = each(committed).filter(|(.., committed)| committed.offset >= 0);
    offsets.map(|(topic, partition, committed)| ((topic.to_owned(), partition), committed.offset)).collect()
}

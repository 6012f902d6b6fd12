//! Deletes the offsets at the destination of a planned move that were deleted at the active side. `strait-failover` has the rule.

use std::collections::{BTreeMap, BTreeSet};

use strait_client::Cluster;
use strait_failover::group_round::Commits;
use strait_failover::operation::{Direction, Side};
use strait_failover::report::Findings;
use strait_failover::synced_group::day_of;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::flow::{SyncedGroups, offsets_in};
use tokio::time::timeout;
use tracing::warn;

use super::group_commit::commit_each;
use super::lost_logs::LostLogs;
use super::outcome::NotDone;
use super::progress::{Leg, Place};
use super::steps::{LISTING_LIMIT, Steps};

/// A commit of this offset says that the group has none. Unlike OffsetDelete, it needs no permission to delete groups.
const NO_OFFSET: i64 = -1;

/// By group: partitions, by their names at the destination.
pub(super) type GroupPlaces = BTreeMap<String, Vec<Place>>;

impl Steps {
    /// The partitions in which a group has been synced, and has no offset at the active side now.
    pub(super) async fn absent_offsets(&self, leg: &Leg) -> Result<GroupPlaces, NotDone> {
        let synced = synced_groups(leg).await?;
        // In a two-way pair, a group can work at either side.
        if synced.groups.is_empty() || !self.takes_turns()? {
            return Ok(GroupPlaces::new());
        }
        let topics = leg.listed_topics().await?.into_iter();
        let sources = BTreeMap::from_iter(topics.map(|topic| (leg.remote_topic(&topic), topic)));
        let ids = Vec::from_iter(synced.groups.keys().cloned());
        let committed =
            leg.source.committed_offsets(&ids).await.map_err(|error| leg.source_failed(&error))?;
        let absent = committed.into_iter().filter_map(|(id, committed)| {
            let offsets = offsets_in(&committed.ok()?);
            let places = Vec::from_iter(synced.groups.get(&id)?.places().filter(|(remote, partition)| {
                sources.get(remote).is_some_and(|topic| !offsets.contains_key(&(topic.clone(), *partition)))
            }));
            (!places.is_empty()).then_some((id, places))
        });
        Ok(absent.collect())
    }

    /// Those of the `absent` offsets that the move deletes.
    pub(super) async fn deleted_offsets(
        &self,
        leg: &Leg,
        absent: &GroupPlaces,
    ) -> Result<GroupPlaces, NotDone> {
        let left = self.asked.kind.leaves();
        // A cluster that has lost the record of the last move may have lost the commits that followed it too.
        if absent.is_empty() || left == Side::Target && self.switch_point()?.operation.is_empty() {
            return Ok(GroupPlaces::new());
        }
        let (synced, lost) = (synced_groups(leg).await?, LostLogs::of(leg).await?);
        let lost_topics = BTreeSet::from_iter(lost.places.iter().map(|(topic, _)| leg.remote_topic(topic)));
        let (loss_day, today) = (lost.last_at_ms.map(day_of), day_of(unix_ms()));
        let readers = self.readers_among(left.other(), Some(absent.keys().cloned().collect())).await?;
        let deleted = readers.iter().filter_map(|reader| {
            let mut places =
                synced.groups.get(&reader.id)?.deleted(absent.get(&reader.id)?, reader, loss_day, today);
            places.retain(|(topic, _)| !lost_topics.contains(topic));
            (!places.is_empty()).then(|| (reader.id.clone(), places))
        });
        Ok(deleted.collect())
    }

    /// Gives the flow that is about to start the notes of the one that has stopped, and one for each group that has just moved. Without
    /// them, a group that is deleted before the first sync would look as if it had only ever worked at the new standby.
    /// The copy does not wait long for that.
    pub(super) async fn hand_over_synced_groups(&self, starting: Direction, findings: &Findings) {
        let handed = timeout(self.scale().apply(LISTING_LIMIT), self.hand_over(starting, findings)).await;
        if let Err(error) = handed.map_err(NotDone::not_yet).flatten() {
            warn!(flow = self.id, %error, "failed to note which consumer groups have moved");
        }
    }

    async fn hand_over(&self, starting: Direction, findings: &Findings) -> Result<(), NotDone> {
        if !self.takes_turns()? {
            return Ok(());
        }
        let (leg, stopped) = (self.leg(starting).await?, self.leg(starting.opposite()).await?);
        let (mut new, mut old) = (synced_groups(&leg).await?, synced_groups(&stopped).await?);
        let topics = stopped.topics().await?.into_iter();
        let sources = BTreeMap::from_iter(topics.map(|topic| (stopped.remote_topic(&topic), topic)));
        let mut places = GroupPlaces::new();
        for (id, group) in &old.groups {
            let moved = group
                .places()
                .filter_map(|(remote, partition)| Some((sources.get(&remote)?.clone(), partition)));
            places.entry(id.clone()).or_default().extend(moved);
        }
        for moved in findings.groups.iter().filter(|moved| moved.is_synced()) {
            let offsets =
                moved.offsets.iter().flat_map(|(topic, all)| all.keys().map(|index| (topic.clone(), *index)));
            places.entry(moved.group.clone()).or_default().extend(offsets);
        }
        let today = day_of(unix_ms());
        let added = Vec::from_iter(places.into_iter().map(|(id, places)| {
            let mut group = new.get(&id);
            places.into_iter().for_each(|place| group.add(place, today));
            group
        }));
        leg.write_state(new.replace(added).0, &[]).await?;
        let mut rest = Vec::from_iter(old.groups.values().cloned());
        rest.iter_mut().for_each(|group| group.retain_topics(|remote| !sources.contains_key(remote)));
        let (written, removed) = old.replace(rest);
        stopped.write_state(written, &removed).await
    }
}

/// Returns the groups whose offsets the destination has refused to delete, each with the error.
pub(super) async fn delete(
    cluster: &Cluster,
    alias: &str,
    deleted: &GroupPlaces,
) -> Result<BTreeMap<String, String>, NotDone> {
    let commits = Commits::from_iter(deleted.iter().map(|(id, places)| {
        (id.clone(), places.iter().map(|place| (place.clone(), (NO_OFFSET, String::new()))).collect())
    }));
    commit_each(cluster, alias, &commits).await
}

async fn synced_groups(leg: &Leg) -> Result<SyncedGroups, NotDone> {
    let source_id = leg.source_id().await?;
    Ok(SyncedGroups::of(&*leg.target_state().await?, leg.flow.id(), &source_id))
}

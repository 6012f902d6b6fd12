//! The consumer groups that read an operation's topics, and the steps that wait for them.

use std::collections::{BTreeMap, BTreeSet};

use strait_client::{ClientError, Cluster, GroupListing};
use strait_failover::group_round::Reader;
use strait_failover::operation::{Direction, Side};
use strait_replicator_core::group::{GroupChoice, GroupSelection, NotSyncedReason};
use strait_replicator_flow::flow::{IDLE_STATES, group_kind};

use super::outcome::{NotDone, Tried, unchanged};
use super::progress::listed;

use super::steps::Steps;

impl Steps {
    /// The groups of the flow that read the operation's topics at a side. A group with members and no offsets may do so too.
    pub(super) async fn readers_at(&self, side: Side) -> Result<Vec<Reader>, NotDone> {
        self.readers_among(side, None).await
    }

    /// The same at the side to which the `moving` groups go. A shared cluster also lists groups that Strait may not describe.
    pub(super) async fn arrived_at(&self, side: Side, moving: &[Reader]) -> Result<Vec<Reader>, NotDone> {
        self.readers_among(side, Some(moving.iter().map(|reader| reader.id.clone()).collect())).await
    }

    pub(super) async fn readers_among(
        &self,
        side: Side,
        only: Option<BTreeSet<String>>,
    ) -> Result<Vec<Reader>, NotDone> {
        let mut topics = BTreeSet::from_iter(self.topics_at(side).await?);
        if side == Side::Source {
            topics.extend(self.copies_at_source().await?);
        }
        self.readers_of(side, topics, only).await
    }

    /// The same for any `topics`, by their names at that side.
    pub(super) async fn readers_of(
        &self,
        side: Side,
        topics: BTreeSet<String>,
        only: Option<BTreeSet<String>>,
    ) -> Result<Vec<Reader>, NotDone> {
        let (flow, alias, cluster) = (self.configured_flow()?, self.alias(side)?, self.cluster(side).await?);
        let failed = |error| NotDone::at_cluster(&alias, &error);
        let selection =
            GroupSelection::new(&flow.groups, &flow.excluded_groups()).map_err(NotDone::lasting)?;
        let mut readers = BTreeMap::new();
        for group in list_with_states(&cluster).await.map_err(failed)? {
            let left_behind = match selection.choose(&group.group_id, group_kind(&group)) {
                _ if only.as_ref().is_some_and(|only| !only.contains(&group.group_id)) => continue,
                GroupChoice::Sync => None,
                GroupChoice::List(reason) => Some(reason),
                GroupChoice::Ignore => continue,
            };
            let (id, has_members) = (group.group_id, !IDLE_STATES.contains(&group.state.as_str()));
            readers.insert(id.clone(), Reader::new(id, has_members, left_behind));
        }
        let with_offsets =
            readers.values().filter(|reader| reader.left_behind != Some(NotSyncedReason::ShareGroup));
        let ids: Vec<String> = with_offsets.map(|reader| reader.id.clone()).collect();
        for (id, committed) in cluster.committed_offsets(&ids).await.map_err(failed)? {
            let committed =
                committed.map_err(|error| NotDone::not_yet(format!("group {id} at {alias}: {error}")))?;
            let Some(reader) = readers.get_mut(&id) else { continue };
            let may_read_them = committed.is_empty() && reader.has_members && reader.left_behind.is_none();
            for (topic, partitions) in committed.into_iter().filter(|(topic, _)| topics.contains(topic)) {
                for (partition, committed) in
                    partitions.into_iter().filter(|(_, committed)| committed.offset >= 0)
                {
                    reader.offsets.insert((topic.clone(), partition), committed.offset);
                    if !committed.metadata.is_empty() {
                        reader.metadata.insert((topic.clone(), partition), committed.metadata);
                    }
                }
            }
            if reader.offsets.is_empty() && !may_read_them {
                readers.remove(&id);
            }
        }
        Ok(readers.into_values().collect())
    }

    /// The topics at the source into which the reverse flow has copied.
    async fn copies_at_source(&self) -> Result<Vec<String>, NotDone> {
        let back = self.leg(Direction::Back).await?;
        // Deriving that flow has just listed the topics of its source.
        Ok(back.listed_topics().await?.iter().map(|topic| back.remote_topic(topic)).collect())
    }

    /// The groups that move and have members at a side.
    pub(super) async fn groups_with_members(&self, side: Side) -> Result<Vec<String>, NotDone> {
        let readers = self.readers_at(side).await?.into_iter();
        Ok(readers
            .filter(|reader| reader.has_members && reader.left_behind.is_none())
            .map(|reader| reader.id)
            .collect())
    }

    /// Waits until no group that moves has members at the side that clients leave.
    pub(super) async fn await_groups(&self, side: Side) -> Tried {
        let (alias, left) = (self.alias(side)?, self.groups_with_members(side).await?);
        if left.is_empty() {
            return unchanged(format!("no group has members at {alias}"));
        }
        let reason = format!("groups have members at {alias}: {}", listed(&left));
        // Fewer are progress.
        Err(NotDone::not_yet(reason).at(i64::MAX - left.len() as i64))
    }
}

/// Brokers before Kafka 2.6 and Azure Event Hubs list groups without their states, so those groups are described. A group whose state
/// remains unknown counts as having members.
pub(super) async fn list_with_states(cluster: &Cluster) -> Result<Vec<GroupListing>, ClientError> {
    let mut groups = cluster.list_groups().await?;
    let unknown: Vec<String> =
        groups.iter().filter(|group| group.state.is_empty()).map(|group| group.group_id.clone()).collect();
    if unknown.is_empty() {
        return Ok(groups);
    }
    let mut described: BTreeMap<_, _> = cluster.describe_groups(&unknown).await?.into_iter().collect();
    for group in &mut groups {
        if let Some(Ok(description)) = described.remove(&group.group_id) {
            group.state = description.state;
        }
    }
    Ok(groups)
}

//! Steps that move consumer groups.

use std::collections::BTreeMap;
use std::time::Duration;

use strait_client::GroupListing;
use strait_failover::operation::{Direction, Side};
use strait_failover::report::{Findings, GroupMove};
use strait_replicator_core::group::GroupState;
use strait_replicator_core::selection::TopicFilter;
use strait_replicator_flow::flow::{GroupQuestion, Groups, IDLE_STATES};
use strait_replicator_flow::status::GroupStatus;
use tokio::time::timeout;

use super::outcome::{NotDone, Tried, changed, unchanged};
use super::progress::{Offsets, named};
use super::steps::Steps;

/// For what is known of groups, where the source may be dead.
const KNOWN_LIMIT: Duration = Duration::from_secs(5);

impl Steps {
    /// The newest offsets that are known are committed, without the source.
    pub(super) async fn commit_groups(&self, findings: &mut Findings) -> Tried {
        let known = match self.context.flows.get(&self.id) {
            Some(handle) => match timeout(KNOWN_LIMIT, handle.commit_known_groups()).await {
                Ok(known) => known.map_err(|error| error.to_string()),
                Err(_) => Err("no answer in time".to_owned()),
            },
            None => Err(format!("{} does not run here", self.id)),
        };
        match known {
            Ok(groups) => {
                findings.groups = groups.iter().map(group_move).collect();
                changed(format!("offsets of {} groups", groups.len()))
            }
            Err(reason) => {
                let found = format!("groups have the offsets of their last sync: {reason}");
                findings.not_covered.push(found.clone());
                unchanged(found)
            }
        }
    }

    /// Groups of the flow that have members on a side.
    pub(super) async fn groups_with_members(&self, side: Side) -> Result<Vec<String>, NotDone> {
        let flow = self.flow_of(side.outgoing())?;
        let listed = self.cluster(&flow.source).await?.list_groups().await;
        let listed = listed.map_err(|error| NotDone::not_yet(format!("{}: {error}", flow.source)))?;
        let filter = TopicFilter::new(&flow.groups, &flow.groups_exclude).map_err(NotDone::lasting)?;
        let has_members = |group: &GroupListing| !IDLE_STATES.contains(&group.state.as_str());
        let of_flow =
            listed.into_iter().filter(|group| group.is_of_consumers() && filter.includes(&group.group_id));
        Ok(of_flow.filter(has_members).map(|group| group.group_id).collect())
    }

    /// Waits until nobody reads in a group on the side that is left.
    pub(super) async fn await_groups(&self, side: Side) -> Tried {
        let (alias, left) = (self.alias(side)?, self.groups_with_members(side).await?);
        if left.is_empty() {
            return unchanged(format!("no group has members at {alias}"));
        }
        let reason = format!("groups have members at {alias}: {}", left.join(", "));
        // Fewer are progress.
        Err(NotDone::not_yet(reason).at(i64::MAX - left.len() as i64))
    }

    /// Waits until groups have read to the end of the side that is left, and commits their offsets on the other.
    pub(super) async fn sync_groups(&self, direction: Direction, findings: &mut Findings) -> Tried {
        let leg = self.leg(direction).await?;
        let id = leg.flow.id();
        let handle =
            self.context.flows.get(&id).ok_or_else(|| NotDone::not_yet(format!("{id} does not run here")))?;
        let members = leg.source.list_groups().await.map_err(|error| leg.source_failed(&error))?;
        let ask = |answer| GroupQuestion::Sync { groups: Groups::All, dry_run: false, answer };
        let groups = handle.ask_groups(ask).await.map_err(NotDone::not_yet)?;
        findings.groups = groups.iter().map(group_move).collect();
        // Members that died with their cluster are in their group until their session times out.
        let not_synced = [GroupState::ActiveAtTarget, GroupState::Failed, GroupState::NotYetCopied];
        let held = groups.iter().filter(|group| not_synced.contains(&group.state));
        let held: Vec<String> = held.map(|group| format!("{} ({})", group.id, group.reason)).collect();
        if !held.is_empty() {
            let reason = format!("groups have no offsets at {} yet: {}", leg.flow.target, held.join(", "));
            return Err(NotDone::not_yet(reason));
        }
        let ends = leg.ends_to_copy().await?;
        let mut behind = Offsets::new();
        let mut read = 0;
        for group in &groups {
            let listed = members.iter().find(|listed| listed.group_id == group.id);
            let has_members = listed.is_some_and(|listed| !IDLE_STATES.contains(&listed.state.as_str()));
            for partition in group.partitions.iter().filter(|_| has_members) {
                let end = ends.get(&(partition.topic.to_string(), partition.partition)).copied().unwrap_or(0);
                read += partition.source_offset;
                let left = end - partition.source_offset;
                if left > 0 {
                    *behind
                        .entry((format!("{}: {}", group.id, partition.topic), partition.partition))
                        .or_default() += left;
                }
            }
        }
        if behind.is_empty() || findings.is_closed_to_consumers {
            return changed(format!(
                "{} groups have their last offsets at {}",
                groups.len(),
                leg.flow.target
            ));
        }
        Err(NotDone::not_yet(format!("groups still read at {}: {}", leg.flow.source, named(&behind)))
            .at(read))
    }
}

fn group_move(group: &GroupStatus) -> GroupMove {
    let mut offsets: BTreeMap<String, BTreeMap<i32, i64>> = BTreeMap::new();
    for partition in &group.partitions {
        offsets
            .entry(partition.topic.to_string())
            .or_default()
            .insert(partition.partition, partition.source_offset);
    }
    GroupMove {
        group: group.id.clone(),
        state: group.state.as_str().to_owned(),
        reason: group.reason.clone(),
        replayed: None,
        offsets,
    }
}

//! Translated offsets committed at the target.

use std::collections::BTreeMap;

use strait_client::{
    BrokerError, CommittedOffset, CommittedOffsets, GroupCommitter, GroupListing, TopicPartition,
};
use strait_replicator_core::group::{
    ByPartition, GroupOutcome, GroupState, PartitionSync, TargetGroup, sync_group,
};
use strait_wire::error_code::ErrorCode;
use tracing::debug;

use super::{GroupTask, SyncError};
use crate::flow::active_at_target::ActiveAtTarget;
use crate::status::{Outcomes, TranslatedGroup};

/// States of a group without members.
pub const IDLE_STATES: [&str; 2] = ["Empty", "Dead"];

impl GroupTask {
    /// What is to become of groups, as they are at the target now.
    pub(super) async fn outcomes(
        &self,
        groups: &[TranslatedGroup],
        listed: &BTreeMap<String, GroupListing>,
    ) -> Result<Outcomes, SyncError> {
        let mut targets = self.target_groups(groups, listed).await?;
        let active = ActiveAtTarget::of(&self.context.flow, &self.context.status);
        let opposite = self.context.flow.reversed().id();
        let is_two_way =
            self.context.status.active_flows().iter().any(|other| !other.paused && other.id() == opposite);
        let outcome = |group: &TranslatedGroup| {
            let nothing = TargetGroup::Idle { committed: BTreeMap::new() };
            let (target, offsets) = targets.remove(&group.id).unwrap_or((nothing, CommittedOffsets::new()));
            let committed =
                if let TargetGroup::Idle { committed } = &target { Some(committed) } else { None };
            let wanted =
                group.topics.iter().filter(|(remote, _)| !active.has(remote)).map(|(remote, topic)| {
                    let committed =
                        committed.and_then(|committed| committed.get(&**remote)).filter(|_| is_two_way);
                    let places = topic.partitions.iter().map(move |(partition, place)| {
                        let committed = committed
                            .and_then(|committed| committed.get(partition))
                            .filter(|_| place.source_offset == 0);
                        (*partition, place.translated.unless_ahead_of(committed.copied()))
                    });
                    (&**remote, places)
                });
            let mut outcome = sync_group(wanted, &target);
            // In a two-way pair, either side may have the newer text.
            if !is_two_way {
                follow_metadata(&mut outcome, group, &offsets);
            }
            let shared =
                group.topics.iter().find_map(|(remote, topic)| Some((remote, topic.other_source.as_ref()?)));
            if let Some((remote, flow)) = shared.filter(|_| outcome.state == GroupState::NoMapping) {
                outcome.reason = format!(
                    "{flow} has also copied records to {remote}, and an offset from {} could take the group past them",
                    self.context.flow.source
                );
            }
            (group.id.clone(), outcome)
        };
        Ok(groups.iter().map(outcome).collect())
    }

    async fn target_groups(
        &self,
        groups: &[TranslatedGroup],
        listed: &BTreeMap<String, GroupListing>,
    ) -> Result<BTreeMap<String, (TargetGroup, CommittedOffsets)>, SyncError> {
        let ids: Vec<String> = groups.iter().map(|group| group.id.clone()).collect();
        let unstated: Vec<String> = ids
            .iter()
            .filter(|id| listed.get(*id).is_some_and(|group| group.state.is_empty()))
            .cloned()
            .collect();
        let described = self.context.target.describe_groups(&unstated).await.map_err(SyncError::Target)?;
        let described: BTreeMap<String, String> = described
            .into_iter()
            .filter_map(|(id, description)| Some((id, description.ok()?.state)))
            .collect();
        let committed = self.context.target.committed_offsets(&ids).await.map_err(SyncError::Target)?;
        let groups = committed.into_iter().map(|(id, committed)| {
            let group = listed.get(&id);
            let state = described.get(&id).or(group.map(|group| &group.state));
            let target = match (group, state, &committed) {
                (Some(group), _, _) if !group.is_of_consumers() => {
                    TargetGroup::OtherProtocol { protocol_type: group.protocol_type.clone() }
                }
                (_, Some(state), _) if !IDLE_STATES.contains(&state.as_str()) => {
                    TargetGroup::Active { state: state.clone() }
                }
                (_, _, Ok(committed)) => TargetGroup::Idle { committed: offsets_of(committed) },
                (_, _, Err(error)) => TargetGroup::Unknown { reason: format!("target: {error}") },
            };
            (id, (target, committed.unwrap_or_default()))
        });
        Ok(groups.collect())
    }

    /// Gives for how many groups there was something to commit.
    pub(super) async fn commit(
        &self,
        committer: &GroupCommitter,
        groups: &[TranslatedGroup],
        outcomes: &mut Outcomes,
    ) -> Result<usize, SyncError> {
        let mut commits: BTreeMap<String, CommittedOffsets> = BTreeMap::new();
        for group in groups {
            let Some(outcome) = outcomes.get(&group.id) else { continue };
            let mut offsets = CommittedOffsets::new();
            for (topic, partition, offset) in outcome.commits() {
                let place = group.topics.get(topic).and_then(|topic| topic.partitions.get(&partition));
                let metadata = place.map(|place| place.metadata.clone()).unwrap_or_default();
                // An epoch of the source's leaders means nothing to those of the target.
                let committed = CommittedOffset { offset, leader_epoch: -1, metadata };
                offsets.entry(topic.to_owned()).or_default().insert(partition, committed);
            }
            if !offsets.is_empty() {
                commits.insert(group.id.clone(), offsets);
            }
        }
        let answers = committer.commit(&commits).await.map_err(SyncError::Target)?;
        let committed = answers.len();
        for (id, answer) in answers {
            let Some(outcome) = outcomes.get_mut(&id) else { continue };
            let refused = match answer {
                Ok(results) => results
                    .into_iter()
                    .find_map(|(partition, result)| result.err().map(|error| (Some(partition), error))),
                Err(error) => Some((None, error)),
            };
            match refused {
                Some((partition, error)) => {
                    debug!(flow = %self.context.flow.id(), group = id, ?partition, %error, "the target refuses a group's offsets");
                    refuse(outcome, partition.as_ref(), &error);
                }
                None => settle(outcome),
            }
        }
        Ok(committed)
    }
}

/// Commits an offset again if the target has it with other metadata, in which Kafka Streams keeps its stream time.
fn follow_metadata(outcome: &mut GroupOutcome, group: &TranslatedGroup, at_target: &CommittedOffsets) {
    for (topic, partitions) in &mut outcome.partitions {
        let Some((here, there)) = group.topics.get(topic.as_str()).zip(at_target.get(topic)) else {
            continue;
        };
        for (partition, sync) in partitions.iter_mut().filter(|(_, sync)| **sync == PartitionSync::Synced) {
            if let Some((place, committed)) = here.partitions.get(partition).zip(there.get(partition))
                && place.translated.exact().is_some()
                && place.metadata != committed.metadata
            {
                *sync = PartitionSync::Commit { offset: committed.offset };
            }
        }
    }
}

fn offsets_of(committed: &CommittedOffsets) -> ByPartition<i64> {
    let topics = committed.iter().map(|(topic, partitions)| {
        let partitions = partitions.iter().map(|(partition, committed)| (*partition, committed.offset));
        (topic.clone(), partitions.collect())
    });
    topics.collect()
}

/// The target has what was to be committed.
fn settle(outcome: &mut GroupOutcome) {
    for (_, sync) in outcome.partitions.values_mut().flatten() {
        if matches!(sync, PartitionSync::Commit { .. }) {
            *sync = PartitionSync::Synced;
        }
    }
}

fn refuse(outcome: &mut GroupOutcome, partition: Option<&TopicPartition>, error: &BrokerError) {
    // Somebody joined since the group was looked at.
    let has_members = [
        ErrorCode::UNKNOWN_MEMBER_ID,
        ErrorCode::ILLEGAL_GENERATION,
        ErrorCode::REBALANCE_IN_PROGRESS,
        ErrorCode::STALE_MEMBER_EPOCH,
    ];
    if has_members.contains(&error.code) {
        outcome.state = GroupState::ActiveAtTarget;
        outcome.reason = format!("it has active members at the target ({})", error.code);
        return;
    }
    outcome.state = GroupState::Failed;
    outcome.reason = match partition {
        Some((topic, partition)) => format!("target, {topic}-{partition}: {error}"),
        None => format!("target: {error}"),
    };
}

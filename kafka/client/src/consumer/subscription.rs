//! What a consumer reads, and its positions (`SubscriptionState`), without I/O.

use std::collections::{BTreeMap, BTreeSet};

use regex::Regex;

use super::config::AutoOffsetReset;
use super::error::ConsumerError;
use super::record::{OffsetAndMetadata, Offsets};
use crate::cluster::TopicPartition;

/// What was subscribed to, or assigned.
#[derive(Clone, Debug, Default)]
pub(crate) enum SubscriptionType {
    #[default]
    None,
    /// Topics of a group.
    Topics(BTreeSet<String>),
    /// The topics of a group whose whole name matches.
    Pattern(Regex),
    /// Partitions, without a group.
    Partitions,
}

/// The offset of the next record, and the leader epoch of the one before.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Position {
    pub(crate) offset: i64,
    pub(crate) leader_epoch: Option<i32>,
}

/// `FetchStates` of Kafka's client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FetchState {
    /// The committed offset of the group is to be looked up.
    Initializing,
    /// The offset of this policy is to be looked up.
    AwaitReset(AutoOffsetReset),
    Fetching(Position),
}

/// An assigned partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PartitionState {
    pub(crate) state: FetchState,
    /// Changes with each seek, so that results of earlier requests are ignored.
    pub(crate) version: u64,
}

#[derive(Debug, Default)]
pub(crate) struct SubscriptionState {
    pub(crate) kind: SubscriptionType,
    pub(crate) assigned: BTreeMap<TopicPartition, PartitionState>,
    next_version: u64,
}

impl SubscriptionState {
    pub(crate) fn subscribe(&mut self, topics: BTreeSet<String>) -> Result<(), ConsumerError> {
        self.check_group_allowed()?;
        self.kind = SubscriptionType::Topics(topics);
        Ok(())
    }

    pub(crate) fn subscribe_pattern(&mut self, pattern: &str) -> Result<(), ConsumerError> {
        self.check_group_allowed()?;
        let whole = Regex::new(&format!("^(?:{pattern})$"));
        self.kind = SubscriptionType::Pattern(
            whole.map_err(|error| ConsumerError::Pattern { reason: error.to_string() })?,
        );
        Ok(())
    }

    fn check_group_allowed(&self) -> Result<(), ConsumerError> {
        match self.kind {
            SubscriptionType::Partitions => Err(ConsumerError::MixedSubscription),
            SubscriptionType::None | SubscriptionType::Topics(_) | SubscriptionType::Pattern(_) => Ok(()),
        }
    }

    pub(crate) fn assign_manually(&mut self, partitions: &[TopicPartition]) -> Result<(), ConsumerError> {
        if self.is_group_managed() {
            return Err(ConsumerError::MixedSubscription);
        }
        self.kind = SubscriptionType::Partitions;
        self.assign(partitions.iter().cloned().collect());
        Ok(())
    }

    pub(crate) fn is_group_managed(&self) -> bool {
        matches!(self.kind, SubscriptionType::Topics(_) | SubscriptionType::Pattern(_))
    }

    /// The subscribed topics. `known` has names of topics, and whether they are internal.
    pub(crate) fn topics<'a>(
        &self,
        known: impl Iterator<Item = (&'a str, bool)>,
        exclude_internal: bool,
    ) -> BTreeSet<String> {
        match &self.kind {
            SubscriptionType::Topics(topics) => topics.clone(),
            SubscriptionType::Pattern(pattern) => {
                let matching = known
                    .filter(|(name, internal)| !(*internal && exclude_internal) && pattern.is_match(name));
                matching.map(|(name, _)| name.to_owned()).collect()
            }
            SubscriptionType::None | SubscriptionType::Partitions => BTreeSet::new(),
        }
    }

    /// Replaces the assignment. Partitions that stay assigned keep their positions.
    pub(crate) fn assign(&mut self, partitions: BTreeSet<TopicPartition>) {
        self.assigned.retain(|partition, _| partitions.contains(partition));
        for partition in partitions {
            self.next_version += 1;
            let version = self.next_version;
            self.assigned
                .entry(partition)
                .or_insert(PartitionState { state: FetchState::Initializing, version });
        }
    }

    pub(crate) fn partitions(&self) -> BTreeSet<TopicPartition> {
        self.assigned.keys().cloned().collect()
    }

    fn get(&mut self, partition: &TopicPartition) -> Result<&mut PartitionState, ConsumerError> {
        let missing = || ConsumerError::NotAssigned { partition: partition.clone() };
        self.assigned.get_mut(partition).ok_or_else(missing)
    }

    /// Sets the state; results of earlier requests are ignored.
    pub(crate) fn set_state(
        &mut self,
        partition: &TopicPartition,
        state: FetchState,
    ) -> Result<(), ConsumerError> {
        self.next_version += 1;
        let version = self.next_version;
        let assigned = self.get(partition)?;
        (assigned.state, assigned.version) = (state, version);
        Ok(())
    }

    /// Sets the state from the result of a request, unless the partition has another version since.
    pub(crate) fn resolve(&mut self, partition: &TopicPartition, version: u64, state: FetchState) {
        if let Some(assigned) = self.assigned.get_mut(partition)
            && assigned.version == version
        {
            assigned.state = state;
        }
    }

    pub(crate) fn position(&self, partition: &TopicPartition) -> Option<Position> {
        match self.assigned.get(partition)?.state {
            FetchState::Fetching(position) => Some(position),
            FetchState::Initializing | FetchState::AwaitReset(_) => None,
        }
    }

    /// Whether the position is still that of a request.
    pub(crate) fn is_at(&self, partition: &TopicPartition, version: u64, position: Position) -> bool {
        let assigned = self.assigned.get(partition);
        assigned.is_some_and(|assigned| {
            assigned.version == version && assigned.state == FetchState::Fetching(position)
        })
    }

    /// `poll` has returned the records before this position.
    pub(crate) fn advance(&mut self, partition: &TopicPartition, position: Position) {
        if let Some(assigned) = self.assigned.get_mut(partition) {
            assigned.state = FetchState::Fetching(position);
        }
    }

    /// Partitions that can be fetched, with their positions.
    pub(crate) fn fetchable(&self) -> impl Iterator<Item = (&TopicPartition, &PartitionState, Position)> {
        self.assigned.iter().filter_map(|(partition, assigned)| match assigned.state {
            FetchState::Fetching(position) => Some((partition, assigned, position)),
            _ => None,
        })
    }

    /// Partitions in some states, with their versions.
    pub(crate) fn in_state(&self, matches: impl Fn(FetchState) -> bool) -> Vec<(TopicPartition, u64)> {
        let found = self.assigned.iter().filter(|(_, assigned)| matches(assigned.state));
        found.map(|(partition, assigned)| (partition.clone(), assigned.version)).collect()
    }

    /// The positions of all partitions, to be committed.
    pub(crate) fn consumed(&self) -> Offsets {
        let at = self.assigned.iter().filter_map(|(partition, assigned)| match assigned.state {
            FetchState::Fetching(Position { offset, leader_epoch }) => {
                Some((partition.clone(), OffsetAndMetadata { offset, leader_epoch, metadata: String::new() }))
            }
            FetchState::Initializing | FetchState::AwaitReset(_) => None,
        });
        at.collect()
    }
}

#[cfg(test)]
#[path = "subscription_tests.rs"]
mod tests;

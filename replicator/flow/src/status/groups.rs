//! Groups, as a round over them found them and as REST and CLI show them.

use std::collections::BTreeMap;
use std::sync::Arc;

use litemap::LiteMap;
use serde::{Serialize, Serializer};
use strait_replicator_core::group::{GroupOutcome, GroupState, Translated, sync_interval_ms};
use utoipa::ToSchema;

/// One group of the source.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct GroupStatus {
    pub id: String,
    #[serde(serialize_with = "as_name")]
    #[schema(value_type = super::GroupState)]
    pub state: GroupState,
    /// Why it is in this state; empty when nothing is to be said.
    pub reason: String,
    /// Nobody was ever a member: another program, such as Flink or Spark, keeps its offsets.
    pub is_memberless: bool,
    /// When it was looked at, milliseconds since 1970.
    pub at_ms: i64,
    #[serde(skip)]
    pub partitions: Vec<GroupPartitionStatus>,
}

/// A group's place in one partition.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct GroupPartitionStatus {
    #[serde(serialize_with = "as_text")]
    #[schema(value_type = String)]
    pub topic: Arc<str>,
    pub partition: i32,
    #[serde(serialize_with = "as_text")]
    #[schema(value_type = String)]
    pub remote_topic: Arc<str>,
    /// What the group committed at the source: next to read.
    pub source_offset: i64,
    /// The same place at the target, where it is known.
    pub target_offset: Option<i64>,
    /// `exact`, or why it is not.
    #[schema(value_type = super::GroupTranslation)]
    pub translation: &'static str,
    /// What becomes of it at the target; nothing where that was not looked at.
    #[schema(value_type = Option<super::GroupSync>)]
    pub sync: Option<&'static str>,
}

/// What became of groups, by their ids.
pub(crate) type Outcomes = BTreeMap<String, GroupOutcome>;

/// The state and its reason for groups that have no translated offsets, by their ids.
pub(crate) type UntranslatedGroups = BTreeMap<String, (GroupState, String)>;

/// Groups of the source and what became of them, as of one round. It is shared by those who publish and show it.
#[derive(Debug, Default)]
pub struct GroupSnapshot {
    pub groups: Vec<TranslatedGroup>,
    /// Groups whose offsets could not be read, and groups of a kind that is not synced.
    pub(crate) untranslated: UntranslatedGroups,
    /// Without those that the target was not asked about.
    pub outcomes: Outcomes,
    /// When the pass ended, milliseconds since 1970.
    pub at_ms: i64,
}

/// A group with its offsets translated.
#[derive(Debug)]
pub struct TranslatedGroup {
    pub id: String,
    /// Has committed, but is no group with members: another program keeps its offsets.
    pub(crate) is_memberless: bool,
    /// By name at the target.
    pub topics: BTreeMap<Arc<str>, TranslatedTopic>,
}

#[derive(Debug)]
pub struct TranslatedTopic {
    pub source: Arc<str>,
    /// Another flow that feeds the remote topic, so that no offset is translated.
    pub other_source: Option<String>,
    pub partitions: LiteMap<i32, TranslatedPartition>,
}

#[derive(Debug)]
pub struct TranslatedPartition {
    pub source_offset: i64,
    /// The offset that was translated. It is that of the group's next record if `source_offset` has neither a record nor a translation.
    pub(crate) readable_offset: i64,
    pub metadata: String,
    pub translated: Translated,
}

impl GroupSnapshot {
    /// The interval at which these groups are synced. It exceeds the configured one if they have very many offsets.
    pub fn interval_ms(&self, configured_ms: u64) -> u64 {
        let topics = self.groups.iter().flat_map(|group| group.topics.values());
        sync_interval_ms(configured_ms, topics.map(|topic| topic.partitions.len()).sum())
    }

    /// The source partitions in which a group has an offset, and which the copy task did not have during the round.
    pub(crate) fn uncopied_partitions(&self) -> impl Iterator<Item = (&str, i32)> {
        self.groups.iter().flat_map(|group| group.topics.values()).flat_map(|topic| {
            let uncopied = topic.partitions.iter().filter(|(_, one)| one.translated == Translated::NotCopied);
            uncopied.map(|(partition, _)| (&*topic.source, *partition))
        })
    }

    /// Of all groups, with their ids.
    pub fn states(&self) -> impl Iterator<Item = (&str, GroupState)> {
        self.reasons().map(|(id, state, _)| (id, state))
    }

    /// The id, the state and the reason for that state of every group.
    pub fn reasons(&self) -> impl Iterator<Item = (&str, GroupState, &str)> {
        let translated = self.groups.iter().map(|group| {
            let (state, reason) = self.state(group);
            (group.id.as_str(), state, reason)
        });
        translated.chain(
            self.untranslated.iter().map(|(id, (state, reason))| (id.as_str(), *state, reason.as_str())),
        )
    }

    /// False for a group that no sync has met yet, as while a move suspends the sync.
    pub fn is_judged(&self, id: &str) -> bool {
        self.outcomes.contains_key(id) || self.untranslated.contains_key(id)
    }

    pub fn statuses(&self) -> impl Iterator<Item = GroupStatus> {
        let untranslated = self.untranslated.keys().filter_map(|id| self.untranslated_status(id));
        self.groups.iter().map(|group| self.status(group)).chain(untranslated)
    }

    pub fn status_of(&self, id: &str) -> Option<GroupStatus> {
        let translated = self.groups.iter().find(|group| group.id == id);
        translated.map(|group| self.status(group)).or_else(|| self.untranslated_status(id))
    }

    fn untranslated_status(&self, id: &str) -> Option<GroupStatus> {
        let (state, reason) = self.untranslated.get(id)?.clone();
        let (id, at_ms) = (id.to_owned(), self.at_ms);
        Some(GroupStatus { id, state, reason, is_memberless: false, at_ms, partitions: Vec::new() })
    }

    pub fn and(mut self, next: Self) -> Self {
        self.groups.extend(next.groups);
        self.untranslated.extend(next.untranslated);
        self.outcomes.extend(next.outcomes);
        self
    }

    /// With the reason.
    fn state(&self, group: &TranslatedGroup) -> (GroupState, &str) {
        match self.outcomes.get(&group.id) {
            Some(outcome) => (outcome.state, &outcome.reason),
            None => (GroupState::NotSynced, "sync_group_offsets is off, or a move has suspended the sync"),
        }
    }

    fn status(&self, group: &TranslatedGroup) -> GroupStatus {
        let outcome = self.outcomes.get(&group.id);
        let mut partitions = Vec::new();
        for (remote_topic, topic) in &group.topics {
            let sync = outcome.and_then(|outcome| outcome.partitions.get(&**remote_topic));
            partitions.extend(topic.partitions.iter().map(|(partition, place)| GroupPartitionStatus {
                topic: Arc::clone(&topic.source),
                partition: *partition,
                remote_topic: Arc::clone(remote_topic),
                source_offset: place.source_offset,
                target_offset: place.translated.offset(),
                translation: place.translated.name(),
                sync: sync.and_then(|sync| sync.get(partition)).map(|sync| sync.name()),
            }));
        }
        let (state, reason) = self.state(group);
        GroupStatus {
            id: group.id.clone(),
            state,
            reason: reason.to_owned(),
            is_memberless: group.is_memberless,
            at_ms: self.at_ms,
            partitions,
        }
    }
}

fn as_text<S: Serializer>(text: &str, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(text)
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes fields by reference")]
fn as_name<S: Serializer>(state: &GroupState, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(state.as_str())
}

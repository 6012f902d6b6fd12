//! Groups of the source, what they committed, and where that is at the target.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use strait_client::{ClientError, Cluster, CommittedOffset, CommittedOffsets, GroupListing};
use strait_replicator_core::group::{
    ByPartition, GroupChoice, GroupKind, GroupState, NotSyncedReason, Translated, fitted,
};
use strait_replicator_core::topic_partition::TopicPartition;
use tracing::warn;

use super::next_record::pass_unreadable;
use super::{Direction, GroupTask, Groups, Side, SyncError};
use crate::status::{TranslatedGroup, TranslatedPartition, TranslatedTopic, UntranslatedGroups};

/// The groups of a cluster that concern the flow.
#[derive(Default)]
pub(super) struct ListedGroups {
    pub(super) synced: Vec<GroupListing>,
    pub(super) not_synced: Vec<(String, NotSyncedReason)>,
}

/// Tells consumer groups from share groups and from groups of other protocols.
pub fn group_kind(group: &GroupListing) -> GroupKind {
    match group {
        _ if group.is_of_consumers() => GroupKind::CommitsOffsets,
        _ if group.is_share_group() => GroupKind::Share,
        _ => GroupKind::Other,
    }
}

/// A topic of the source. All groups that read it share its names.
#[derive(Clone)]
pub(super) struct KnownTopic {
    source: Arc<str>,
    pub(super) remote: Arc<str>,
    is_selected: bool,
}

/// What a group of the source committed.
pub(super) struct SourceGroup {
    id: String,
    is_memberless: bool,
    offsets: CommittedOffsets,
}

impl SourceGroup {
    /// As it was when it was translated last.
    pub(super) fn known(group: &TranslatedGroup) -> Self {
        let topics = group.topics.values().map(|topic| {
            let partitions = topic.partitions.iter().map(|(partition, known)| {
                let (offset, metadata) = (known.readable_offset, known.metadata.clone());
                (*partition, CommittedOffset { offset, leader_epoch: -1, metadata })
            });
            (topic.source.to_string(), partitions.collect())
        });
        Self { id: group.id.clone(), is_memberless: group.is_memberless, offsets: topics.collect() }
    }
}

/// Kafka's word for a committed offset that says there is none.
const NO_OFFSET: i64 = -1;

/// Each with its source topic and its index.
fn partitions_of(
    groups: &mut [TranslatedGroup],
) -> impl Iterator<Item = (&str, i32, &mut TranslatedPartition)> {
    let topics = groups.iter_mut().flat_map(|group| group.topics.values_mut());
    topics.flat_map(|TranslatedTopic { source, partitions, .. }| {
        let source: &str = source;
        partitions.iter_mut().map(move |(partition, one)| (source, *partition, one))
    })
}

impl GroupTask {
    /// Lists the groups of one side that are asked about.
    pub(super) async fn list(&self, side: Side, asked: &Groups) -> Result<ListedGroups, SyncError> {
        let (cluster, failed) = self.at(side);
        let (mut listed, is_asked) = (ListedGroups::default(), asked.filter());
        for group in cluster.list_groups().await.map_err(failed)? {
            if !is_asked(&group.group_id) {
                continue;
            }
            match self.groups.choose(&group.group_id, group_kind(&group)) {
                GroupChoice::Sync => listed.synced.push(group),
                GroupChoice::List(reason) => listed.not_synced.push((group.group_id, reason)),
                GroupChoice::Ignore => {}
            }
        }
        Ok(listed)
    }

    /// Returns the groups that a failover would leave behind. One whose offsets show that it reads no copied topic is not among them.
    pub(super) async fn left_behind(
        &self,
        groups: Vec<(String, NotSyncedReason)>,
    ) -> Result<UntranslatedGroups, SyncError> {
        let with_offsets = groups.iter().filter(|(_, reason)| *reason != NotSyncedReason::ShareGroup);
        let ids: Vec<String> = with_offsets.map(|(id, _)| id.clone()).collect();
        let committed = self.context.source.committed_offsets(&ids).await.map_err(SyncError::Source)?;
        let committed: BTreeMap<_, _> = committed.into_iter().collect();
        let may_read_copied_topic = |id: &String| match committed.get(id) {
            Some(Ok(offsets)) => offsets.keys().any(|topic| self.known_topic(topic).is_selected),
            Some(Err(_)) | None => true,
        };
        let groups = groups.into_iter().filter(|(id, _)| may_read_copied_topic(id));
        Ok(groups.map(|(id, reason)| (id, (GroupState::NotSynced, reason.to_string()))).collect())
    }

    pub(super) fn known_topic(&self, topic: &str) -> KnownTopic {
        let mut topics = self.known_topics.borrow_mut();
        if let Some(known) = topics.get(topic) {
            return known.clone();
        }
        let known = KnownTopic {
            source: topic.into(),
            remote: self.policy.remote_topic(self.context.flow.name_of_source(), topic).into(),
            is_selected: self.topics.selects(topic).is_selected(),
        };
        topics.insert(topic.to_owned(), known.clone());
        known
    }

    /// A side's cluster, and what its errors are here.
    pub(super) fn at(&self, side: Side) -> (&Cluster, fn(ClientError) -> SyncError) {
        match side {
            Side::Source => (&self.context.source, SyncError::Source),
            Side::Target => (&self.context.target, SyncError::Target),
        }
    }

    /// All that groups committed, and those of which it can't be read.
    pub(super) async fn committed_at_source(
        &self,
        followed: &[GroupListing],
    ) -> Result<(Vec<SourceGroup>, UntranslatedGroups), SyncError> {
        let ids: Vec<String> = followed.iter().map(|group| group.group_id.clone()).collect();
        let answers = self.context.source.committed_offsets(&ids).await.map_err(SyncError::Source)?;
        let memberless = followed.iter().filter(|group| group.protocol_type.is_empty());
        let memberless: BTreeSet<&str> = memberless.map(|group| group.group_id.as_str()).collect();
        let (mut groups, mut unread) = (Vec::with_capacity(answers.len()), UntranslatedGroups::new());
        for (id, committed) in answers {
            match committed {
                Ok(offsets) => {
                    let is_memberless = memberless.contains(id.as_str());
                    groups.push(SourceGroup { id, is_memberless, offsets });
                }
                Err(error) => {
                    // A lost coordinator fails thousands of groups, and the status has the reason for each.
                    if unread.is_empty() {
                        warn!(flow = %self.context.flow.id(), group = id, %error, "failed to read a group's offsets at the source");
                    }
                    unread.insert(
                        id,
                        (
                            GroupState::Failed,
                            format!("the source did not return the group's offsets: {error}"),
                        ),
                    );
                }
            }
        }
        Ok((groups, unread))
    }

    /// What MirrorMaker 2 copied is before the offset map begins: its syncs tell where, unless the topic is another now.
    /// The ledger of partitions that run elsewhere is not here, so that this is not known of them.
    fn roughly(&self, name: &TopicPartition, offset: i64) -> Translated {
        if !self.context.shard.has(&name.topic, name.partition) {
            return Translated::NoMapping;
        }
        let map = self.context.take_over.as_ref().and_then(|take_over| take_over.syncs.get(name));
        match map.and_then(|map| map.translate(offset)) {
            Some(found) if !self.context.losses.is_recreated(name) => Translated::Rough(found),
            Some(_) | None => Translated::NoMapping,
        }
    }

    pub(super) async fn translate(
        &self,
        groups: Vec<SourceGroup>,
        asks_source: bool,
    ) -> Result<Vec<TranslatedGroup>, SyncError> {
        let (mut groups, in_doubt) = self.translate_by_maps(groups, asks_source).await?;
        if asks_source && pass_unreadable(&self.context.source, partitions_of(&mut groups), &in_doubt).await {
            let (again, _) =
                self.translate_by_maps(groups.iter().map(SourceGroup::known).collect(), true).await?;
            for ((_, _, first), (_, _, second)) in
                partitions_of(&mut groups).zip(partitions_of(&mut { again }))
            {
                first.translated = second.translated;
            }
        }
        Ok(groups)
    }

    /// Also returns the partitions in which only the log can translate an offset.
    async fn translate_by_maps(
        &self,
        groups: Vec<SourceGroup>,
        asks_source: bool,
    ) -> Result<(Vec<TranslatedGroup>, BTreeSet<(String, i32)>), SyncError> {
        let mut asked: ByPartition<Vec<i64>> = ByPartition::new();
        for (topic, partitions) in groups.iter().flat_map(|group| &group.offsets) {
            let of_topic = asked.entry(topic.clone()).or_default();
            for (partition, committed) in partitions {
                of_topic.entry(*partition).or_default().push(committed.offset.max(0));
            }
        }
        let mut from_target = self.copied_from_target(&asked, asks_source).await?;
        let mut answers = self.context.translator.translate(Direction::ToTarget, asked).await?;
        // Other workers' partitions are translated by stored positions, which a topic keeps after it has moved or was excluded.
        answers.retain(|topic, _| self.known_topic(topic).is_selected);
        let other_sources =
            self.other_sources(answers.keys().filter(|topic| !from_target.covers(topic)).collect()).await?;
        let translated = groups.into_iter().map(|group| {
            let topics = group.offsets.into_iter().map(|(topic, partitions)| {
                let KnownTopic { source, remote, .. } = self.known_topic(&topic);
                let remote =
                    from_target.originals.get(&topic).map_or(remote, |original| original.as_str().into());
                let mut of_topic = answers.get_mut(&topic);
                let other_source = other_sources.get(&topic);
                let partitions = partitions.into_iter().map(|(partition, committed)| {
                    let answers = of_topic.as_mut().and_then(|of_topic| of_topic.get_mut(&partition));
                    let answer = answers.and_then(Iterator::next).unwrap_or(Translated::NotCopied);
                    let answer = from_target.limit_next(&topic, partition, answer);
                    let translated = match self.judge(answer, &topic, partition, committed.offset) {
                        translated if other_source.is_some() && translated.offset().is_some() => {
                            Translated::NoMapping
                        }
                        translated => translated,
                    };
                    let (source_offset, metadata) = (committed.offset, committed.metadata);
                    (
                        partition,
                        TranslatedPartition {
                            source_offset,
                            readable_offset: source_offset,
                            metadata,
                            translated,
                        },
                    )
                });
                (
                    remote,
                    TranslatedTopic {
                        source,
                        partitions: fitted(partitions),
                        other_source: other_source.cloned(),
                    },
                )
            });
            TranslatedGroup { topics: topics.collect(), id: group.id, is_memberless: group.is_memberless }
        });
        Ok((translated.collect(), from_target.in_doubt))
    }

    /// What the offset map does not say of an offset.
    fn judge(&self, answer: Translated, topic: &str, partition: i32, committed: i64) -> Translated {
        match answer {
            Translated::Exact(_) | Translated::NotYetCopied(_) | Translated::NoMapping
                if committed == NO_OFFSET =>
            {
                Translated::NoOffset
            }
            Translated::NoMapping => {
                self.roughly(&TopicPartition { topic: topic.to_owned(), partition }, committed)
            }
            answer => answer,
        }
    }
}

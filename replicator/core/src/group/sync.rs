//! What of a group is committed at the target: never backwards, never under a live member, never past what is copied.
//! For all that is not committed there is a reason.

use strum::{EnumString, IntoStaticStr, VariantNames};

use super::by_partition::{ByPartition, each, fitted};

/// A group's offset at the source, as an offset of the target.
#[derive(Clone, Copy, Debug, PartialEq, Eq, IntoStaticStr, VariantNames)]
#[strum(serialize_all = "snake_case")]
pub enum Translated {
    /// The record that the group reads next.
    Exact(i64),
    /// The group is ahead of the copy: the end of what is copied.
    NotYetCopied(i64),
    /// At or before the record, as near as MirrorMaker 2's offset syncs allow: MirrorMaker 2 copied it.
    Rough(i64),
    /// The offset map does not reach back so far.
    NoMapping,
    /// The partition is not copied, or not looked at yet.
    NotCopied,
    /// The group committed that it has no offset.
    NoOffset,
}

impl Translated {
    /// The offset at the other side, where it is known.
    pub fn offset(self) -> Option<i64> {
        match self {
            Self::Exact(offset) | Self::NotYetCopied(offset) | Self::Rough(offset) => Some(offset),
            Self::NoMapping | Self::NotCopied | Self::NoOffset => None,
        }
    }

    /// The offset at the other side, where it is exact.
    pub fn exact(self) -> Option<i64> {
        if let Self::Exact(offset) = self { Some(offset) } else { None }
    }

    /// The name in REST and CLI.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// The translation into a log that has lost its records from `kept_end` on.
    pub fn up_to(self, kept_end: i64) -> Self {
        if self.offset() > Some(kept_end) { Self::NotYetCopied(kept_end) } else { self }
    }

    /// Keeps a group where the target has it, if it has read nothing at the source and offsets are synced in both directions. The opposite
    /// flow commits offset 0 for records that the source has lost, which must not move the group past those records at the target.
    pub fn unless_ahead_of(self, committed: Option<i64>) -> Self {
        match (self, committed) {
            (Self::Exact(offset) | Self::NotYetCopied(offset), Some(committed))
                if (0..offset).contains(&committed) =>
            {
                Self::Exact(committed)
            }
            _ => self,
        }
    }
}

/// The group of the same name at the target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TargetGroup {
    /// It has no members; with its committed offsets. A group that does not exist has committed nothing.
    Idle { committed: ByPartition<i64> },
    /// Members are in it.
    Active { state: String },
    /// It is of another protocol, such as Connect's, whose name it is.
    OtherProtocol { protocol_type: String },
    /// The target did not answer.
    Unknown { reason: String },
}

/// The outcome for one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, IntoStaticStr, VariantNames)]
#[strum(serialize_all = "snake_case")]
pub enum PartitionSync {
    /// To be committed.
    Commit {
        offset: i64,
    },
    /// The target has it.
    Synced,
    /// The target's group is further on: it is left alone.
    AheadAtTarget {
        committed: i64,
    },
    /// Left alone, since its members decide.
    Held,
    NoMapping,
    NotCopied,
    NoOffset,
}

impl PartitionSync {
    /// The name in REST and CLI.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// The state of a group with a stable name.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, EnumString, IntoStaticStr, VariantNames,
)]
#[strum(serialize_all = "snake_case")]
pub enum GroupState {
    /// Every partition is where the source's group is.
    Synced,
    /// The source's group is ahead of the copy; the target's is at the end of the copy.
    NotYetCopied,
    /// The target's group is further on in some partition.
    AheadAtTarget,
    /// Some offset is older than the offset map.
    NoMapping,
    /// Members are in the target's group.
    ActiveAtTarget,
    /// The target's group is no group of consumers.
    OtherProtocol,
    /// Nothing of it is copied by this flow.
    NotCopied,
    /// It committed that it has no offset, wherever it is copied.
    NoOffset,
    /// A cluster could not be asked, or refused.
    Failed,
    /// Committing at the target is switched off, or the group is of a kind that the flow does not sync.
    NotSynced,
}

impl GroupState {
    /// The name in REST, CLI and metrics.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// The outcome for a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupOutcome {
    pub state: GroupState,
    /// For a person.
    pub reason: String,
    /// In some partition, the group's offset cannot be translated and the target has none.
    pub lacks_offsets: bool,
    /// By topic of the target.
    pub partitions: ByPartition<PartitionSync>,
}

impl GroupOutcome {
    /// What is to be committed: topic, partition and offset.
    pub fn commits(&self) -> impl Iterator<Item = (&str, i32, i64)> {
        each(&self.partitions).filter_map(|(topic, partition, sync)| match sync {
            PartitionSync::Commit { offset } => Some((topic, partition, *offset)),
            _ => None,
        })
    }
}

/// Decides what of a group is committed. `wanted` has its places by topic of the target, then partition.
pub fn sync_group<'a, Partitions>(
    wanted: impl Iterator<Item = (&'a str, Partitions)>,
    target: &TargetGroup,
) -> GroupOutcome
where
    Partitions: Iterator<Item = (i32, Translated)>,
{
    let (mut partitions, mut counts, mut lacks_offsets) = (ByPartition::new(), Counts::default(), false);
    for (topic, places) in wanted {
        let committed = match target {
            TargetGroup::Idle { committed } => Some(committed.get(topic)),
            _ => None,
        };
        let sync = |(partition, translated)| {
            let committed = committed.map(|of_topic| of_topic.and_then(|of_topic| of_topic.get(&partition)));
            let sync = sync_partition(translated, committed);
            counts.add(translated, sync);
            lacks_offsets |=
                sync == PartitionSync::NoMapping && committed.flatten().is_none_or(|offset| *offset < 0);
            (partition, sync)
        };
        partitions.insert(topic.to_owned(), fitted(places.map(sync)));
    }
    let (state, reason) = judge(&counts, target);
    GroupOutcome { state, reason, lacks_offsets, partitions }
}

/// Partitions of a group.
#[derive(Default)]
struct Counts {
    all: usize,
    /// The copy is behind them.
    behind: usize,
    rough: usize,
    ahead: usize,
    without_mapping: usize,
    without_offset: usize,
    not_copied: usize,
}

impl Counts {
    fn add(&mut self, translated: Translated, sync: PartitionSync) {
        self.all += 1;
        self.behind += usize::from(matches!(translated, Translated::NotYetCopied(_)));
        self.rough += usize::from(matches!(translated, Translated::Rough(_)));
        match sync {
            PartitionSync::AheadAtTarget { .. } => self.ahead += 1,
            PartitionSync::NoMapping => self.without_mapping += 1,
            PartitionSync::NoOffset => self.without_offset += 1,
            PartitionSync::NotCopied => self.not_copied += 1,
            PartitionSync::Commit { .. } | PartitionSync::Synced | PartitionSync::Held => {}
        }
    }
}

/// `committed` is what an idle group of the target has there; nothing of any other.
fn sync_partition(translated: Translated, committed: Option<Option<&i64>>) -> PartitionSync {
    let offset = match translated {
        Translated::Exact(offset) | Translated::NotYetCopied(offset) | Translated::Rough(offset) => offset,
        Translated::NoMapping => return PartitionSync::NoMapping,
        Translated::NotCopied => return PartitionSync::NotCopied,
        Translated::NoOffset => return PartitionSync::NoOffset,
    };
    match committed {
        None => PartitionSync::Held,
        Some(Some(committed)) if *committed == offset => PartitionSync::Synced,
        Some(Some(committed)) if *committed > offset => {
            PartitionSync::AheadAtTarget { committed: *committed }
        }
        Some(_) => PartitionSync::Commit { offset },
    }
}

fn judge(counts: &Counts, target: &TargetGroup) -> (GroupState, String) {
    let &Counts { all, behind, rough, ahead, without_mapping, without_offset, not_copied } = counts;
    let outside = without_offset + not_copied;
    let because = |state, reason: String| (state, reason);
    match target {
        TargetGroup::Unknown { reason } => because(GroupState::Failed, reason.clone()),
        _ if outside == all && without_offset > 0 => because(
            GroupState::NoOffset,
            format!(
                "the group has committed \"no offset\" in {without_offset} partitions, so there is nothing to sync"
            ),
        ),
        _ if outside == all => because(
            GroupState::NotCopied,
            "the flow copies none of the partitions that the group reads".to_owned(),
        ),
        TargetGroup::Active { state } => {
            because(GroupState::ActiveAtTarget, format!("it has active members at the target ({state})"))
        }
        TargetGroup::OtherProtocol { protocol_type } => because(
            GroupState::OtherProtocol,
            format!(
                "the target has a group with this name that is not a consumer group (protocol type {protocol_type})"
            ),
        ),
        TargetGroup::Idle { .. } if without_mapping > 0 => because(
            GroupState::NoMapping,
            format!(
                "the group's offsets in {without_mapping} partitions cannot be translated, because those records \
                 were never copied, were copied before Strait began to track offsets, or go round a ring of flows"
            ),
        ),
        TargetGroup::Idle { .. } if behind > 0 => because(
            GroupState::NotYetCopied,
            format!(
                "in {behind} partitions the group has consumed records that are not copied yet, so \
                 its offset at the target is the end of the copied records"
            ),
        ),
        TargetGroup::Idle { .. } if ahead > 0 => because(
            GroupState::AheadAtTarget,
            format!("in {ahead} partitions the group's committed offset is already ahead at the target"),
        ),
        TargetGroup::Idle { .. } if rough > 0 => because(
            GroupState::Synced,
            format!(
                "in {rough} partitions the group's offset is approximate, because it comes from \
                 MirrorMaker 2's offset syncs, so some records will be read again"
            ),
        ),
        TargetGroup::Idle { .. } => because(GroupState::Synced, String::new()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TOPIC: &str = "east.orders";

    fn of_topic<T: Copy>(partitions: &[(i32, T)]) -> ByPartition<T> {
        ByPartition::from([(TOPIC.to_owned(), partitions.iter().copied().collect())])
    }

    fn idle(committed: &[(i32, i64)]) -> TargetGroup {
        TargetGroup::Idle { committed: of_topic(committed) }
    }

    fn outcome(translated: Translated, target: &TargetGroup) -> (GroupState, PartitionSync) {
        let outcome = sync_group([(TOPIC, [(0, translated)].into_iter())].into_iter(), target);
        (outcome.state, outcome.partitions[TOPIC][&0])
    }

    #[test]
    fn a_group_moves_forward_only_and_only_while_nobody_is_in_it() {
        use GroupState as State;
        use PartitionSync as Sync;
        use Translated::{Exact, NoMapping, NoOffset, NotCopied, NotYetCopied, Rough};
        let active = TargetGroup::Active { state: "Stable".to_owned() };
        let connect = TargetGroup::OtherProtocol { protocol_type: "connect".to_owned() };
        let unknown = TargetGroup::Unknown { reason: "GROUP_AUTHORIZATION_FAILED".to_owned() };
        for (translated, target, state, sync) in [
            (Exact(5), idle(&[]), State::Synced, Sync::Commit { offset: 5 }),
            (Exact(5), idle(&[(0, 4)]), State::Synced, Sync::Commit { offset: 5 }),
            (Exact(5), idle(&[(0, -1)]), State::Synced, Sync::Commit { offset: 5 }),
            (Exact(5), idle(&[(0, 5)]), State::Synced, Sync::Synced),
            (Exact(5), idle(&[(0, 6)]), State::AheadAtTarget, Sync::AheadAtTarget { committed: 6 }),
            (Exact(5), active.clone(), State::ActiveAtTarget, Sync::Held),
            (Exact(5), connect, State::OtherProtocol, Sync::Held),
            (Exact(5), unknown, State::Failed, Sync::Held),
            (NotYetCopied(3), idle(&[]), State::NotYetCopied, Sync::Commit { offset: 3 }),
            (NotYetCopied(3), idle(&[(0, 3)]), State::NotYetCopied, Sync::Synced),
            (Rough(4), idle(&[]), State::Synced, Sync::Commit { offset: 4 }),
            (Rough(4), idle(&[(0, 5)]), State::AheadAtTarget, Sync::AheadAtTarget { committed: 5 }),
            (NoMapping, idle(&[]), State::NoMapping, Sync::NoMapping),
            (NoMapping, active.clone(), State::ActiveAtTarget, Sync::NoMapping),
            (NotCopied, idle(&[]), State::NotCopied, Sync::NotCopied),
            (NotCopied, active, State::NotCopied, Sync::NotCopied),
            (NoOffset, idle(&[]), State::NoOffset, Sync::NoOffset),
            (NoOffset, idle(&[(0, 7)]), State::NoOffset, Sync::NoOffset),
        ] {
            assert_eq!(outcome(translated, &target), (state, sync), "{translated:?} {target:?}");
        }
    }

    #[test]
    fn a_group_without_a_translation_lacks_an_offset_only_if_the_target_has_none() {
        let lacks = |target| {
            sync_group([(TOPIC, [(0, Translated::NoMapping)].into_iter())].into_iter(), &target).lacks_offsets
        };
        assert_eq!([idle(&[]), idle(&[(0, -1)]), idle(&[(0, 4)])].map(lacks), [true, true, false]);
    }

    #[test]
    fn the_worst_partition_names_the_group() {
        let places =
            [(0, Translated::Exact(5)), (1, Translated::NotYetCopied(7)), (2, Translated::NoMapping)];
        let outcome = sync_group([(TOPIC, places.into_iter())].into_iter(), &idle(&[(0, 9)]));
        assert_eq!(outcome.state, GroupState::NoMapping);
        assert_eq!(outcome.commits().collect::<Vec<_>>(), [(TOPIC, 1, 7)]);
    }

    #[test]
    fn a_group_that_has_read_nothing_is_not_moved_forward() {
        use Translated::{Exact, NoMapping, NotYetCopied};
        for (translated, committed, expected) in [
            (Exact(26), Some(2), Exact(2)),
            (NotYetCopied(26), Some(2), Exact(2)),
            (Exact(26), Some(30), Exact(26)),
            (Exact(26), Some(-1), Exact(26)),
            (Exact(26), None, Exact(26)),
            (NoMapping, Some(2), NoMapping),
        ] {
            assert_eq!(translated.unless_ahead_of(committed), expected, "{translated:?} and {committed:?}");
        }
    }
}

//! Which groups of the source are synced, which are listed with the reason why not, and which are ignored.

use crate::selection::{PatternError, TopicFilter};

/// MirrorMaker 2's default exclusion of the groups of sink connectors, which many files repeat.
const SINK_CONNECTORS: &str = "connect-.*";

/// How a group keeps its progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GroupKind {
    /// Consumer groups, Streams groups and groups without members commit offsets.
    CommitsOffsets,
    Share,
    /// Groups that only coordinate their members and read nothing, such as those of Connect workers.
    Other,
}

/// What a flow does with a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GroupChoice {
    Sync,
    /// Somebody may expect the group at the target, so it is shown with the reason.
    List(NotSyncedReason),
    /// The group reads nothing, or the user's own patterns leave it out.
    Ignore,
}

/// Why the progress of a group does not reach the target.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotSyncedReason {
    #[error(
        "it is a share group, and Strait does not sync the offsets of share groups; at the target, share.auto.offset.reset decides where \
         the group starts"
    )]
    ShareGroup,
    #[error(
        "the group's name looks like that of a Kafka Connect sink connector, and groups_exclude contains `connect-.*`"
    )]
    SinkConnector,
}

/// The patterns `groups` and `groups_exclude` of a flow.
#[derive(Clone, Debug)]
pub struct GroupSelection {
    filter: TopicFilter,
    /// The same without the pattern for sink connectors, which is rarely a decision of the user.
    with_sink_connectors: TopicFilter,
}

impl GroupSelection {
    pub fn new(include: &[String], exclude: &[String]) -> Result<Self, PatternError> {
        let others: Vec<String> =
            exclude.iter().filter(|pattern| pattern.trim() != SINK_CONNECTORS).cloned().collect();
        Ok(Self {
            filter: TopicFilter::new(include, exclude)?,
            with_sink_connectors: TopicFilter::new(include, &others)?,
        })
    }

    /// The filter for the ids of groups that are synced.
    pub fn filter(&self) -> &TopicFilter {
        &self.filter
    }

    pub fn choose(&self, id: &str, kind: GroupKind) -> GroupChoice {
        match kind {
            GroupKind::CommitsOffsets if self.filter.includes(id) => GroupChoice::Sync,
            GroupKind::CommitsOffsets if self.with_sink_connectors.includes(id) => {
                GroupChoice::List(NotSyncedReason::SinkConnector)
            }
            GroupKind::Share if self.with_sink_connectors.includes(id) => {
                GroupChoice::List(NotSyncedReason::ShareGroup)
            }
            GroupKind::CommitsOffsets | GroupKind::Share | GroupKind::Other => GroupChoice::Ignore,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::GroupChoice::{Ignore, List, Sync};
    use super::GroupKind::{CommitsOffsets, Other, Share};
    use super::*;

    #[test]
    fn a_group_that_reads_is_synced_or_listed_unless_the_user_leaves_it_out() {
        let exclude = ["console-consumer-.*", "connect-.*", "connect-test", "queue-test"].map(str::to_owned);
        let selection = GroupSelection::new(&[".*".to_owned()], &exclude).expect("patterns");
        for (id, kind, expected) in [
            ("billing", CommitsOffsets, Sync),
            ("two\nlines\r\n", CommitsOffsets, Sync),
            (" größe/100% ", CommitsOffsets, Sync),
            ("", CommitsOffsets, Sync),
            ("connect-archive", CommitsOffsets, List(NotSyncedReason::SinkConnector)),
            ("queue", Share, List(NotSyncedReason::ShareGroup)),
            ("connect-test", CommitsOffsets, Ignore),
            ("queue-test", Share, Ignore),
            ("console-consumer-1\n", CommitsOffsets, Ignore),
            ("connect-cluster", Other, Ignore),
        ] {
            assert_eq!(selection.choose(id, kind), expected, "{id:?}");
        }
    }
}

//! Where the applications of a topic work, what they may do there, and how far their groups have read.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, SystemTime};

use super::RecordId;
use crate::check::acl;
use crate::history::{Site, User};

#[derive(Clone, Debug)]
pub(crate) struct TopicFacts {
    pub(crate) producers_at: Site,
    pub(crate) consumers_at: Site,
    /// The clusters to which its producers have moved, and from which they have not failed back.
    pub(crate) visited: BTreeSet<Site>,
    /// Strait has closed the old side, and not yet opened the new one.
    pub(crate) is_closed: bool,
    /// When it was created or last got a partition. `None` while it does not exist.
    pub(crate) changed_at: Option<Duration>,
    /// Where and when it was deleted, unless something has happened since that may rightly bring it back.
    pub(crate) deleted: Option<(Site, Duration)>,
    /// The cluster that its consumers have left, if their last move was a failover.
    pub(crate) failed_over_from: Option<Site>,
    /// When a flow was last seen copying it.
    pub(crate) copied_at: Option<Duration>,
    /// When an operator last reset a flow to its earliest record.
    pub(crate) reset_at: Option<Duration>,
    /// The permissions that are certain.
    pub(crate) rights: BTreeMap<User, Right>,
    /// Those that have stayed at a cluster, because clients failed over before the topic was ever copied.
    pub(crate) rights_left_behind: BTreeMap<(Site, User), Right>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Right {
    pub(crate) operations: &'static [i8],
    pub(crate) changed_at: Duration,
    /// It was granted where the user already had it, after a failover that may have missed its revocation at the old side.
    pub(crate) is_invisible: bool,
}

impl Right {
    pub(in crate::check) fn allows(&self, operation: i8) -> bool {
        self.operations.contains(&operation) || self.operations.contains(&acl::ALL)
    }
}

/// A group's progress in one topic.
#[derive(Clone, Debug, Default)]
pub(crate) struct Reader {
    pub(crate) read: BTreeSet<RecordId>,
    /// When and where it last committed. `None` if the offsets may have expired, or were lost in a failover.
    pub(crate) committed: Option<(Duration, Site)>,
    /// When a cluster could first tell that the group reads the topic: at its first join, or else at its first commit.
    pub(crate) known_since: Option<SystemTime>,
    /// For a group without members: its first commit after a pause, in which nothing showed that it was still reading.
    pub(crate) resumed_at: Option<SystemTime>,
    /// Its own cluster has lost or reused offsets, so that it may skip records without Strait.
    pub(crate) may_skip: bool,
}

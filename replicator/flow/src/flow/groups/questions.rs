//! Questions about groups from outside.

use std::collections::BTreeSet;

use tokio::sync::oneshot;

use crate::status::GroupStatus;

/// Which groups.
#[derive(Clone, Debug)]
pub enum Groups {
    All,
    Named(Vec<String>),
}

impl Groups {
    /// Tells whether a group is one of them.
    pub(super) fn filter(&self) -> impl Fn(&str) -> bool {
        let names = match self {
            Self::All => None,
            Self::Named(names) => Some(BTreeSet::from_iter(names.iter().map(String::as_str))),
        };
        move |id: &str| names.as_ref().is_none_or(|names| names.contains(id))
    }
}

/// A side of the flow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    Source,
    Target,
}

/// What a group committed at one side; maybe nothing.
#[derive(Clone, Debug)]
pub struct GroupOffsets {
    pub group: String,
    pub offsets: Vec<CommittedAt>,
}

/// An offset that a group committed.
#[derive(Clone, Debug)]
pub struct CommittedAt {
    /// By its name at that side.
    pub topic: String,
    pub partition: i32,
    pub offset: i64,
}

/// A question, and where its answer or the reason for none goes.
pub enum GroupQuestion {
    /// Groups of the source: where they stand, and what would be committed at the target, or is.
    Sync { groups: Groups, dry_run: bool, answer: oneshot::Sender<Result<Vec<GroupStatus>, String>> },
    /// What groups had committed when the source answered last is committed at the target, by the newest offset map. The source is
    /// not asked.
    CommitKnown { answer: oneshot::Sender<Result<Vec<GroupStatus>, String>> },
    /// What groups committed at one side. Groups that are not there are left out.
    Committed { side: Side, groups: Groups, answer: oneshot::Sender<Result<Vec<GroupOffsets>, String>> },
}

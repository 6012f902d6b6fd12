//! What somebody has asked of a pair, as its placement keeps it.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::Opposite;
use crate::operation::{Operation, OperationKind};
use crate::reconcile::Action;
use crate::topic_set::TopicSet;

/// A move, or the request to give a standby its copy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    /// As it was asked for. It has no steps, so nothing can be decided by them.
    pub operation: Operation,
    /// The cluster at which its topics worked when it began.
    pub origin: String,
    pub(crate) topics: TopicSet,
    /// What the flow opposite to its own is, if a user has configured that one.
    pub(super) opposite: Option<Opposite>,
    /// Strait has derived its own flow.
    pub(super) is_along_way_back: bool,
    pub course: Course,
    /// An earlier request had failed to open its destination.
    pub finds_unopened: bool,
    /// When the origin began to close.
    pub leaving_since_ms: Option<i64>,
    /// The actions that must not be repeated, once they are done or given up.
    pub(crate) marks: BTreeSet<Action>,
    /// It has come as far as preparing both sides for the pause of a gateway, which an abort has to take back.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_preparing_sides: bool,
    /// Its origin has been closed, or that was given up.
    pub(super) has_closed: bool,
    pub(super) has_tried_opening: bool,
    /// The sources of the flows that stand still for it, whichever topics they would copy.
    pub(super) halted: BTreeSet<String>,
    /// Counts its stored changes. The journal of the operation has the same number, unless its cluster has lost data.
    pub revision: u64,
    /// That has happened.
    pub has_lost_journal: bool,
    pub(super) has_ended: bool,
}

/// What has become of the topics of a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Course {
    Asked,
    Moved,
    Aborted { because: String },
}

impl Request {
    /// The operation without its steps. `topics` has those that it moves, by their names at home.
    pub fn new(operation: &Operation, origin: &str, topics: TopicSet) -> Self {
        Self {
            operation: operation.as_asked(),
            origin: origin.to_owned(),
            topics,
            opposite: None,
            is_along_way_back: false,
            course: Course::Asked,
            finds_unopened: false,
            leaving_since_ms: None,
            marks: BTreeSet::new(),
            is_preparing_sides: false,
            has_closed: false,
            has_tried_opening: false,
            halted: BTreeSet::new(),
            revision: 0,
            has_lost_journal: false,
            has_ended: false,
        }
    }

    /// For a request whose flow Strait has derived.
    pub fn along_way_back(self) -> Self {
        Self { is_along_way_back: true, ..self }
    }

    /// For a request whose flow has an opposite one that a user has configured.
    pub fn beside(self, opposite: Opposite) -> Self {
        Self { opposite: Some(opposite), ..self }
    }

    /// Whether it loses nothing, because it drains its origin first.
    pub fn is_planned(&self) -> bool {
        matches!(self.operation.kind, OperationKind::Promote | OperationKind::Failback)
    }

    pub(super) fn moves_clients(&self) -> bool {
        self.operation.kind != OperationKind::Reverse && self.aborted_because().is_none()
    }

    pub(super) fn have_groups_moved(&self) -> bool {
        self.marks.contains(&Action::MoveGroups) || self.marks.contains(&Action::CommitGroups)
    }

    pub fn aborted_because(&self) -> Option<&str> {
        match &self.course {
            Course::Aborted { because } => Some(because),
            Course::Asked | Course::Moved => None,
        }
    }

    /// Whether clients can still be told to stay where they are.
    pub fn can_abort(&self) -> Result<(), AbortError> {
        match self.course {
            _ if self.has_ended => Err(AbortError::Ended),
            _ if self.operation.supersedes.is_some() => Err(AbortError::Superseding),
            Course::Moved => Err(AbortError::Final(Action::Open.step(self.operation.kind).as_str())),
            Course::Asked | Course::Aborted { .. } => Ok(()),
        }
    }

    /// Whether an action that misses its deadline aborts the request. Otherwise the action is given up: clients may have moved, or they
    /// have no origin to stay at.
    pub fn aborts_at_deadline(&self) -> bool {
        self.course == Course::Asked && self.can_abort().is_ok() && !self.operation.is_emergency()
    }
}

/// Why an operation can't be aborted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AbortError {
    #[error("it has already ended")]
    Ended,
    #[error(
        "clients may already have begun to switch clusters in step {0}, so the operation must run to its end"
    )]
    Final(&'static str),
    #[error(
        "this operation replaced an earlier one, and Strait cannot roll back the earlier operation's changes"
    )]
    Superseding,
}

//! How an attempt of a step ended.

use std::fmt::Display;

use strait_replicator_flow::denials::AclError;
use strait_replicator_flow::state_topic::DamagedDocument;

pub(super) use strait_failover::readiness::counted;

/// A step is done.
#[derive(Debug)]
pub(super) struct Done {
    /// For a person.
    pub(super) found: String,
    pub(super) has_changed: bool,
}

impl Done {
    /// Two parts of one step.
    pub(super) fn and(self, other: Self) -> Self {
        Self {
            found: format!("{}; {}", self.found, other.found),
            has_changed: self.has_changed || other.has_changed,
        }
    }
}

/// A step is not done yet.
#[derive(Debug, thiserror::Error)]
#[error("{reason}")]
pub(in crate::failover) struct NotDone {
    pub(super) reason: String,
    /// Grows while it gets further: then it is given more time.
    pub(super) progress: i64,
    /// Trying again would help only if somebody changes something.
    pub(super) is_lasting: bool,
}

impl NotDone {
    pub(super) fn not_yet(reason: impl Display) -> Self {
        Self { reason: reason.to_string(), progress: 0, is_lasting: false }
    }

    /// A request to a cluster has failed.
    pub(super) fn at_cluster(alias: &str, error: &impl Display) -> Self {
        Self::not_yet(format!("{alias}: {error}"))
    }

    pub(super) fn lasting(reason: impl Display) -> Self {
        Self { is_lasting: true, ..Self::not_yet(reason) }
    }

    pub(super) fn at(self, progress: i64) -> Self {
        Self { progress, ..self }
    }
}

impl From<AclError> for NotDone {
    fn from(error: AclError) -> Self {
        Self { is_lasting: error.refusal.is_some_and(|code| code.is_authorization()), ..Self::not_yet(error) }
    }
}

impl From<DamagedDocument> for NotDone {
    fn from(damaged: DamagedDocument) -> Self {
        Self::lasting(damaged)
    }
}

pub(super) type Tried = Result<Done, NotDone>;

pub(super) fn unchanged(found: impl Display) -> Tried {
    Ok(Done { found: found.to_string(), has_changed: false })
}

pub(super) fn changed(found: impl Display) -> Tried {
    Ok(Done { found: found.to_string(), has_changed: true })
}

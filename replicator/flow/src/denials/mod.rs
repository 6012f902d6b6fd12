//! Closes topics for the writes of applications, by ACLs that deny them. A flow closes the copies that it creates, and a move closes the side
//! that clients leave and opens the other one. `strait-failover` says which ACLs that takes.

// What the principal may do with topics.
mod authorized;
// The ACLs that Strait has created for this purpose.
mod created;
// Strait's own writes must stay allowed.
mod lock_out;

use std::fmt::Display;

use strait_wire::error_code::ErrorCode;

pub use authorized::{NOT_REPORTED, TOO_OLD, authorized_operations};
pub(crate) use created::denials_in;
pub use created::{CreatedAcls, create_acls, created_for, delete_acls};
pub use lock_out::{await_everywhere, deny_others};

/// Why the ACLs of a cluster were not changed.
#[derive(Debug, thiserror::Error)]
#[error("{reason}")]
pub struct AclError {
    reason: String,
    /// The error with which a broker has refused to create an ACL, or to report what it allows.
    pub refusal: Option<ErrorCode>,
}

impl AclError {
    pub(crate) fn at(alias: &str, error: impl Display) -> Self {
        Self { reason: format!("{alias}: {error}"), refusal: None }
    }
}

//! Users of SCRAM in the metadata log (`UserScramCredentialRecord`, `RemoveUserScramCredentialRecord`).

/// A user with one mechanism.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ScramUser {
    pub(crate) name: String,
    /// `ScramMechanism.type`.
    pub(crate) mechanism: i8,
}

//! Logins that [`SaslConfig`](super::SaslConfig) cannot describe, because their credentials are fetched or computed for
//! each authentication. A [`Transport`](crate::Transport) supplies them.

use std::collections::BTreeMap;
use std::fmt;
use std::pin::Pin;

use super::{ScramHash, Secret, SecurityError};

/// Credentials that are being fetched.
pub type Preparing<'a> = Pin<Box<dyn Future<Output = Result<Credentials, LoginError>> + Send + 'a>>;

/// A source of credentials for one SASL mechanism.
pub trait Login: fmt::Debug + Send + Sync {
    /// The name of the mechanism in `SaslHandshake`.
    fn mechanism(&self) -> &'static str;

    /// Returns the credentials for one authentication with the broker that advertises `host`.
    fn prepare<'a>(&'a self, host: &'a str) -> Preparing<'a>;

    /// Reads the files and variables that the login needs, without contacting a server or running a program.
    fn check(&self) -> Result<(), SecurityError>;

    /// A broker has refused the credentials, so a cached copy may be out of date.
    fn on_refused(&self) {}
}

/// What one authentication sends.
pub enum Credentials {
    /// For OAUTHBEARER, with SASL extensions (KIP-342).
    Bearer { token: Secret, extensions: BTreeMap<String, String> },
    /// For SCRAM with a delegation token (KIP-48).
    DelegationToken { hash: ScramHash, id: String, hmac: Secret },
    /// For any other mechanism: its first message, and what computes the following ones.
    Messages { first: Vec<u8>, conversation: Box<dyn Conversation> },
}

/// The client's side of a SASL exchange after its first message.
pub trait Conversation: Send {
    /// Returns the reply to the broker's message, or `None` once the exchange is complete. It must not block.
    fn reply(&mut self, message: &[u8]) -> Result<Option<Vec<u8>>, LoginError>;
}

/// Why there are no credentials. The text never contains a secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{reason}")]
pub struct LoginError {
    reason: String,
    is_temporary: bool,
}

impl LoginError {
    /// The issuer of the credentials is unreachable or overloaded. A connection fails with
    /// [`ConnectionError::Connect`](crate::ConnectionError::Connect), whose source is this error, and is retried.
    pub fn temporary(reason: impl Into<String>) -> Self {
        Self { reason: reason.into(), is_temporary: true }
    }

    /// A retry helps only after a credential or a setting has changed. A connection fails with
    /// [`ConnectionError::Unauthorized`](crate::ConnectionError::Unauthorized).
    pub fn refused(reason: impl Into<String>) -> Self {
        Self { reason: reason.into(), is_temporary: false }
    }

    pub fn is_temporary(&self) -> bool {
        self.is_temporary
    }
}

impl From<SecurityError> for LoginError {
    fn from(error: SecurityError) -> Self {
        Self::refused(error.to_string())
    }
}

//! SASL on the server's side: which requests are allowed when, the mechanisms, how long a session lasts
//! (`SaslServerAuthenticator`). Nonces and time come in as arguments; passwords and keys from [`Credentials`].

// The mechanisms that a client can use.
mod mechanism;
// Why it fails, and the message for the client.
mod error;
// One exchange, from the first request to the last token.
mod exchange;
// The authenticated client, and when its session ends.
mod session;
// The mechanisms.
mod bearer;
pub mod jwt;
mod plain;
pub mod scram;

#[cfg(test)]
mod tests;

pub use bearer::BearerToken;
pub use error::SaslError;
pub use exchange::{Authenticated, Expected, SaslExchange, Step, TokenContext, UnexpectedRequestError};
pub use mechanism::Mechanism;
pub use session::{SaslSession, lifetime_ms};

use scram::{ScramCredential, ScramMechanism};

/// Users and tokens that the server accepts.
pub trait Credentials {
    /// The password of a user of PLAIN.
    fn password(&self, username: &str) -> Option<String>;

    /// The salted keys of a user of SCRAM.
    fn scram(&self, mechanism: ScramMechanism, username: &str) -> Option<ScramCredential>;

    /// A verified token. None: it is refused, for whatever reason.
    fn bearer(&self, token: &str, now_ms: i64) -> Option<BearerToken>;

    /// A secret of this server, from which users that do not exist get salts that always stay the same.
    fn secret(&self) -> &[u8];
}

//! Credentials: the certificates that are trusted, and the client's own. Named files are read again for each
//! connection.

// Passwords and tokens.
mod secret;
// Files, with a limit on their size.
mod files;
// Certificates and keys: PEM, PKCS#12, JKS.
mod jks;
mod key_store;
// The same as text in the settings.
mod inline_pem;
// TLS settings.
mod tls;
// SASL settings, and the messages of SCRAM.
mod sasl;
mod scram;
// Credentials that are fetched or computed for each authentication.
mod login;
// The syntax of `sasl.jaas.config`.
mod jaas;

use std::io;
use std::path::{Path, PathBuf};

pub use inline_pem::InlinePem;
pub use jaas::{JaasError, LoginModule, parse_jaas};
pub use key_store::{ClientIdentity, Identity, Store, private_key_from_pem, trusted_from_pem};
pub use login::{Conversation, Credentials, Login, LoginError, Preparing};
pub use sasl::{SaslConfig, is_sasl_extension};
pub use scram::{SaltedPassword, ScramHash};
pub(crate) use scram::{ScramClient, ScramProof, random_bytes};
pub use secret::{Secret, SecretSource};
pub use tls::{TlsConfig, Trust};

/// How a connection is secured.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Security {
    pub tls: Option<TlsConfig>,
    pub sasl: Option<SaslConfig>,
}

impl Security {
    /// Reads all files that the settings name, as a connection does.
    pub fn check(&self) -> Result<(), SecurityError> {
        self.check_with(None)
    }

    pub(crate) fn check_with(&self, inline: Option<&InlinePem>) -> Result<(), SecurityError> {
        if let Some(tls) = &self.tls {
            tls.client_config(inline)?;
        }
        match &self.sasl {
            Some(sasl) => sasl.check(),
            None => Ok(()),
        }
    }

    /// Whether a password or token is sent without encryption.
    pub fn sends_secrets_in_clear(&self) -> bool {
        self.tls.is_none() && self.sasl.as_ref().is_some_and(SaslConfig::sends_secret)
    }
}

/// The certificates that the operating system trusts.
pub fn system_trust() -> Result<rustls::RootCertStore, SecurityError> {
    tls::roots(&Trust::System)
}

/// A credential that can't be used.
#[derive(Debug, thiserror::Error)]
pub enum SecurityError {
    #[error("{} can't be read: {source}", .file.display())]
    Unreadable { file: PathBuf, source: io::Error },
    #[error("{} can't be used: {reason}", .file.display())]
    Unusable { file: PathBuf, reason: String },
    #[error("the environment variable {name} is missing or not valid text")]
    NoVariable { name: String },
    #[error("no trusted CA certificates were found on this system: {reason}")]
    NoSystemTrust { reason: String },
    #[error("{host} is not a valid host name for TLS")]
    NoServerName { host: String },
    #[error("the operating system's random number generator failed")]
    NoRandomness,
    #[error("a password can't be hashed: {reason}")]
    NotHashed { reason: String },
}

impl SecurityError {
    /// The file that caused the error.
    pub fn file(&self) -> Option<&Path> {
        match self {
            Self::Unreadable { file, .. } | Self::Unusable { file, .. } => Some(file),
            Self::NoVariable { .. }
            | Self::NoSystemTrust { .. }
            | Self::NoServerName { .. }
            | Self::NoRandomness
            | Self::NotHashed { .. } => None,
        }
    }
}

//! Bearer tokens, and the mechanism OAUTHBEARER with them.

// Signed statements of the client's identity.
mod assertion;
// The issuers.
mod azure;
mod command;
mod endpoint;
mod google;
// The lifetime of a token, and the form of a token response.
mod token;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use strait_client::{Credentials, Login, LoginError, Preparing, Secret, SecurityError};

pub use assertion::{Assertion, SigningKey};
pub use endpoint::TokenEndpoint;

use crate::environment::Environment;
use crate::renewal::{Cache, Caches, Issuer, Lease};

/// Where bearer tokens come from.
#[derive(Clone, Debug, PartialEq)]
pub enum TokenIssuer {
    Endpoint(Box<TokenEndpoint>),
    /// A program that prints a token, and its arguments.
    Command(Vec<String>),
    /// Microsoft Entra ID, with the identity that the environment describes or the machine has.
    Azure {
        scope: String,
        client_id: Option<String>,
    },
    /// Google's Application Default Credentials, in the form that its Managed Service for Apache Kafka expects.
    Google,
}

impl Issuer for TokenIssuer {
    type Value = Secret;

    fn issue(&self) -> Result<Lease<Secret>, LoginError> {
        match self {
            Self::Endpoint(endpoint) => endpoint.request(),
            Self::Command(command) => command::run(command),
            Self::Azure { scope, client_id } => {
                azure::token(&Environment::of_process(), scope, client_id.as_deref())
            }
            Self::Google => google::token(&Environment::of_process()),
        }
    }
}

/// The current token of an issuer. All sources of equal issuers share one token, which is renewed while any exists.
#[derive(Clone)]
pub struct TokenSource(Arc<Cache<TokenIssuer>>);

impl TokenSource {
    /// Nothing is fetched before a token is first asked for.
    pub fn new(issuer: &TokenIssuer) -> Self {
        static CACHES: Caches<TokenIssuer> = Caches::new();
        Self(CACHES.of(issuer))
    }

    /// Returns a valid token, or the reason why the issuer gave none. It waits only while there is neither.
    pub async fn current_token(&self) -> Result<Secret, LoginError> {
        self.0.current().await
    }

    /// The same for a thread that may block.
    pub fn current_token_blocking(&self) -> Result<Secret, LoginError> {
        self.0.current_blocking()
    }

    /// A server has refused the token, so it is replaced early.
    pub fn on_refused(&self) {
        self.0.on_refused();
    }

    /// Reads the files and variables that the issuer's description names, without contacting it.
    pub fn check(&self) -> Result<(), SecurityError> {
        match &self.0.issuer {
            TokenIssuer::Endpoint(endpoint) => endpoint.check(),
            TokenIssuer::Command(_) | TokenIssuer::Azure { .. } | TokenIssuer::Google => Ok(()),
        }
    }
}

impl fmt::Debug for TokenSource {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_tuple("TokenSource").field(&self.0.issuer).finish()
    }
}

/// A login with OAUTHBEARER.
#[derive(Debug)]
pub struct BearerLogin {
    source: TokenSource,
    extensions: BTreeMap<String, String>,
}

impl BearerLogin {
    /// `extensions` are sent with the token (KIP-342).
    pub fn new(source: TokenSource, extensions: BTreeMap<String, String>) -> Self {
        Self { source, extensions }
    }
}

impl Login for BearerLogin {
    fn mechanism(&self) -> &'static str {
        "OAUTHBEARER"
    }

    fn prepare<'a>(&'a self, _host: &'a str) -> Preparing<'a> {
        Box::pin(async {
            Ok(Credentials::Bearer {
                token: self.source.current_token().await?,
                extensions: self.extensions.clone(),
            })
        })
    }

    fn check(&self) -> Result<(), SecurityError> {
        self.source.check()
    }

    fn on_refused(&self) {
        self.source.on_refused();
    }
}

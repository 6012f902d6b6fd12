//! SASL authentication by `SaslHandshake` and `SaslAuthenticate`.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use strait_wire::codec::{Request, request_frame, response_body};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use strait_wire::message::sasl_handshake::SaslHandshakeRequest;

use super::Connection;
use super::exclusive::ExclusiveConnection;
use super::tls::host_of;
use crate::config::ClientConfig;
use crate::error::ConnectionError;
use crate::security::{
    Conversation, Credentials, Login, LoginError, SaslConfig, ScramClient, ScramHash, ScramProof, Secret,
    random_bytes,
};

/// With version 0 SASL messages are sent without Kafka frames.
const FRAMED_VERSION: i16 = 1;
/// The first version of SaslAuthenticate whose response has the session's lifetime. Brokers have it since Kafka 2.2.
const LIFETIME_VERSION: i16 = 1;
/// A broker's reason for a refusal is shortened to this length.
const MAX_REASON_CHARACTERS: usize = 300;
/// No mechanism needs more messages.
const MAX_MESSAGES: usize = 16;
/// Amazon MSK reports these as failed authentications, but the same credentials work a moment later.
const TEMPORARY_REFUSALS: [&str; 2] = ["Too many connects", "Session too short"];

/// Where the credentials of a connection come from.
pub(super) enum Authenticator {
    Configured(SaslConfig),
    Login(Arc<dyn Login>),
}

/// The credentials for one authentication.
pub(super) enum Prepared {
    Plain { username: String, password: Secret },
    Scram { hash: ScramHash, username: String, password: Secret },
    Other(Credentials),
}

impl Authenticator {
    /// `None` if the connection does not use SASL.
    pub(super) fn of(config: &ClientConfig) -> Option<Self> {
        let login = config.transport.login().map(Self::Login);
        login.or_else(|| config.security.sasl.clone().map(Self::Configured))
    }

    fn mechanism(&self) -> &'static str {
        match self {
            Self::Configured(sasl) => sasl.mechanism(),
            Self::Login(login) => login.mechanism(),
        }
    }

    /// Reads or fetches the credentials for the broker at `address`.
    pub(super) async fn prepare(&self, address: &str) -> Result<Prepared, ConnectionError> {
        let sasl = match self {
            Self::Configured(sasl) => sasl,
            Self::Login(login) => {
                let credentials = login.prepare(host_of(address)).await;
                return credentials.map(Prepared::Other).map_err(|error| login_failure(address, error));
            }
        };
        let unreadable = |source| ConnectionError::Security { address: address.to_owned(), source };
        let secret = sasl.read_secret().map_err(unreadable)?;
        Ok(match sasl {
            SaslConfig::Plain { username, .. } => {
                Prepared::Plain { username: username.clone(), password: secret }
            }
            SaslConfig::Scram { hash, username, .. } => {
                Prepared::Scram { hash: *hash, username: username.clone(), password: secret }
            }
            SaslConfig::OauthBearer { extensions, .. } => {
                Prepared::Other(Credentials::Bearer { token: secret, extensions: extensions.clone() })
            }
        })
    }
}

fn login_failure(address: &str, error: LoginError) -> ConnectionError {
    let address = address.to_owned();
    match error.is_temporary() {
        true => ConnectionError::Connect { address, source: io::Error::other(error) },
        false => ConnectionError::Unauthorized { address, reason: error.to_string() },
    }
}

impl Connection {
    /// Authenticates while no other request is sent. Returns the lifetime of the session; zero: unlimited.
    pub(super) async fn authenticate(
        &self,
        authenticator: &Authenticator,
        prepared: Prepared,
    ) -> Result<Duration, ConnectionError> {
        let line = Line::Own(self, self.exclusive().await?);
        SaslExchange { address: self.address(), line, authenticator }.run(prepared).await
    }
}

/// A connection to a broker whose frames somebody else writes and reads.
pub trait Relay: Send {
    /// Sends a whole frame, and returns the broker's response without its length.
    fn exchange(&mut self, request: Vec<Bytes>) -> BoxFuture<'_, io::Result<Bytes>>;
}

/// Logs in with the SASL credentials of `config`, for the first time or again, on a connection to the broker at `address`. The caller
/// limits the time that this takes. Returns the lifetime of the session; zero: unlimited.
pub fn log_in_over<'a>(
    relay: &'a mut dyn Relay,
    config: &'a ClientConfig,
    address: &'a str,
) -> BoxFuture<'a, Result<Duration, ConnectionError>> {
    Box::pin(async move {
        let missing = || login_failure(address, LoginError::refused("no SASL login is configured"));
        let authenticator = &Authenticator::of(config).ok_or_else(missing)?;
        let prepared = authenticator.prepare(address).await?;
        let line = Line::Relayed { relay, client_id: &config.client_id };
        SaslExchange { address, line, authenticator }.run(prepared).await
    })
}

/// What carries the requests of an exchange.
enum Line<'a> {
    Own(&'a Connection, ExclusiveConnection<'a>),
    Relayed { relay: &'a mut dyn Relay, client_id: &'a str },
}

struct SaslExchange<'a> {
    address: &'a str,
    line: Line<'a>,
    authenticator: &'a Authenticator,
}

impl SaslExchange<'_> {
    async fn run(mut self, prepared: Prepared) -> Result<Duration, ConnectionError> {
        self.handshake().await?;
        let last = match prepared {
            Prepared::Plain { username, password } => {
                self.send(format!("\0{username}\0{}", password.expose())).await
            }
            Prepared::Scram { hash, username, password } => {
                let client = ScramClient::new(hash, &username, &self.nonce()?);
                self.scram(client, password).await
            }
            Prepared::Other(Credentials::DelegationToken { hash, id, hmac }) => {
                let client = ScramClient::new(hash, &id, &self.nonce()?).for_delegation_token();
                self.scram(client, hmac).await
            }
            Prepared::Other(Credentials::Bearer { token, extensions }) => {
                self.bearer(&token, &extensions).await
            }
            Prepared::Other(Credentials::Messages { first, conversation }) => {
                self.converse(first, conversation).await
            }
        };
        if let Authenticator::Login(login) = self.authenticator
            && last.as_ref().is_err_and(ConnectionError::is_unauthorized)
        {
            login.on_refused();
        }
        Ok(Duration::from_millis(u64::try_from(last?.session_lifetime_ms).unwrap_or(0)))
    }

    fn nonce(&self) -> Result<String, ConnectionError> {
        let failure = |source| ConnectionError::Security { address: self.address.to_owned(), source };
        Ok(URL_SAFE_NO_PAD.encode(random_bytes().map_err(failure)?))
    }

    fn unauthorized(&self, reason: &str) -> ConnectionError {
        let reason = reason.chars().take(MAX_REASON_CHARACTERS).collect();
        ConnectionError::Unauthorized { address: self.address.to_owned(), reason }
    }

    async fn call<R: Request>(&mut self, request: &R, version: i16) -> Result<R::Response, ConnectionError> {
        let (relay, client_id) = match &mut self.line {
            Line::Own(_, exclusive) => return exclusive.call(request, version).await,
            Line::Relayed { relay, client_id } => (relay, *client_id),
        };
        let (address, api) = (self.address, R::KEY);
        // No other request is in flight, so the correlation id tells nothing apart.
        let request = request_frame(request, version, 0, client_id)
            .map_err(|source| ConnectionError::Encode { address: address.to_owned(), api, source })?;
        let response = relay.exchange(request).await.map_err(|error| ConnectionError::Closed {
            address: address.to_owned(),
            reason: error.to_string(),
        })?;
        let body = response_body::<R>(response, version).map(|(_, body)| body);
        body.map_err(|source| ConnectionError::Decode { address: address.to_owned(), api, source })
    }

    async fn handshake(&mut self) -> Result<(), ConnectionError> {
        let mechanism = self.authenticator.mechanism();
        let request = SaslHandshakeRequest { mechanism: mechanism.to_owned() };
        let response = self.call(&request, FRAMED_VERSION).await?;
        let reason = match ErrorCode(response.error_code) {
            ErrorCode::NONE => return Ok(()),
            ErrorCode::UNSUPPORTED_SASL_MECHANISM => {
                format!(
                    "the broker does not support the SASL mechanism {mechanism}, only {}",
                    response.mechanisms.join(", ")
                )
            }
            ErrorCode::ILLEGAL_SASL_STATE => "the broker does not expect SASL on this listener".to_owned(),
            code => format!("the broker rejected the SASL handshake for {mechanism}: {code}"),
        };
        Err(self.unauthorized(&reason))
    }

    async fn send(&mut self, message: impl Into<Bytes>) -> Result<SaslAuthenticateResponse, ConnectionError> {
        let request = SaslAuthenticateRequest { auth_bytes: message.into() };
        let version = match &self.line {
            Line::Own(connection, _) => connection.version_of::<SaslAuthenticateRequest>()?,
            Line::Relayed { .. } => LIFETIME_VERSION,
        };
        let response = self.call(&request, version).await?;
        let code = ErrorCode(response.error_code);
        if code.is_ok() {
            return Ok(response);
        }
        let reason = response.error_message.unwrap_or_else(|| code.to_string());
        if let Some(refusal) = TEMPORARY_REFUSALS.iter().find(|refusal| reason.contains(**refusal)) {
            let error =
                LoginError::temporary(format!("the broker temporarily rejected the login: {refusal}"));
            return Err(login_failure(self.address, error));
        }
        Err(self.unauthorized(&format!("{}: {reason}", self.authenticator.mechanism())))
    }

    async fn converse(
        &mut self,
        mut message: Vec<u8>,
        mut conversation: Box<dyn Conversation>,
    ) -> Result<SaslAuthenticateResponse, ConnectionError> {
        for _ in 0..MAX_MESSAGES {
            let response = self.send(message).await?;
            match conversation.reply(&response.auth_bytes) {
                Ok(Some(reply)) => message = reply,
                Ok(None) => return Ok(response),
                Err(error) => return Err(login_failure(self.address, error)),
            }
        }
        let reason = format!(
            "{} authentication did not complete within {MAX_MESSAGES} messages",
            self.authenticator.mechanism()
        );
        Err(self.unauthorized(&reason))
    }

    /// A broker that rejects the token sends the reason, and its refusal after one more byte (RFC 7628).
    async fn bearer(
        &mut self,
        token: &Secret,
        extensions: &BTreeMap<String, String>,
    ) -> Result<SaslAuthenticateResponse, ConnectionError> {
        let response = self.send(bearer_message(token, extensions)).await?;
        if response.auth_bytes.is_empty() {
            return Ok(response);
        }
        let details = String::from_utf8_lossy(&response.auth_bytes).into_owned();
        let refused = self.send("\u{1}".to_owned()).await.err();
        let reason = refused.map_or(details.clone(), |error| format!("{details} ({error})"));
        Err(self.unauthorized(&format!("{}: {reason}", self.authenticator.mechanism())))
    }

    async fn scram(
        &mut self,
        client: ScramClient,
        password: Secret,
    ) -> Result<SaslAuthenticateResponse, ConnectionError> {
        let first = self.send(client.first_message()).await?;
        let proof = self.prove(client, text(&first.auth_bytes), password).await?;
        let last = self.send(proof.message.clone()).await?;
        proof.verify(&text(&last.auth_bytes)).map_err(|error| self.unauthorized(&error.to_string()))?;
        Ok(last)
    }

    /// Runs on a thread for blocking work: the iterations take long.
    async fn prove(
        &mut self,
        client: ScramClient,
        server_first: String,
        password: Secret,
    ) -> Result<ScramProof, ConnectionError> {
        let proved = tokio::task::spawn_blocking(move || client.prove(&server_first, &password)).await;
        let refused = |reason: String| self.unauthorized(&reason);
        proved.map_err(|error| refused(error.to_string()))?.map_err(|error| refused(error.to_string()))
    }
}

/// The first message of RFC 7628.
fn bearer_message(token: &Secret, extensions: &BTreeMap<String, String>) -> String {
    let extensions: String = extensions.iter().map(|(name, value)| format!("{name}={value}\u{1}")).collect();
    format!("n,,\u{1}auth=Bearer {}\u{1}{extensions}\u{1}", token.expose().trim())
}

fn text(bytes: &Bytes) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The bytes of `OAuthBearerClientInitialResponse`.
    #[test]
    fn extensions_follow_the_token() {
        let token = Secret::new("abc\n".to_owned());
        let extensions = [("logicalCluster", "lkc-1"), ("identityPoolId", "pool-2")];
        let extensions = extensions.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        let expected = "n,,\u{1}auth=Bearer abc\u{1}identityPoolId=pool-2\u{1}logicalCluster=lkc-1\u{1}\u{1}";
        assert_eq!(bearer_message(&token, &extensions), expected);
        assert_eq!(bearer_message(&token, &BTreeMap::new()), "n,,\u{1}auth=Bearer abc\u{1}\u{1}");
    }
}

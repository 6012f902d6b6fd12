//! Checks a client's password against the logins file. None of the client's SASL frames reaches the broker.
//!
//! A login has two halves. The client proves its password, which yields [`Verified`]. The caller then logs in at the broker with that user's
//! mapped credentials, and only then does the client get its last answer. That answer has the lifetime of the broker's session, so the
//! client renews both halves together, and the broker closes the connection of a client that does not.

use std::sync::OnceLock;
use std::time::Duration;

use bytes::Bytes;
use strait_sasl::scram::{ScramCredential, ScramMechanism};
use strait_sasl::{
    Authenticated, BearerToken, Credentials, Expected, Mechanism, SaslExchange, SaslSession, Step,
    TokenContext,
};
use strait_wire::api_key::ApiKey;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use strait_wire::message::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse};

use crate::request::{Incoming, LARGEST_LOGIN, Violation, framed};
use crate::users::{Account, Users};

/// The mechanisms that prove a password.
const MECHANISMS: [Mechanism; 3] =
    [Mechanism::Plain, Mechanism::Scram(ScramMechanism::Sha256), Mechanism::Scram(ScramMechanism::Sha512)];
/// The broker's own reason could name the mapped credentials, so only the log has it.
const REFUSED_BY_CLUSTER: &str =
    "Authentication failed: the gateway could not log in at the cluster for this user; see the gateway's log";

/// Who is logged in on a connection. A later login must have the same user and mechanism.
#[derive(Default)]
pub(crate) struct MappedLogin(Option<SaslSession>);

/// One exchange with a client, against one version of the logins file.
pub struct LoginCheck<'a> {
    exchange: SaslExchange,
    context: TokenContext<'a>,
    lookup: Lookup<'a>,
}

/// What follows from a frame of the client.
pub enum LoginStep {
    /// Send this frame, and read the next one.
    Challenge(Vec<Bytes>),
    Verified(Verified),
    Denied(Denial),
}

/// A client that has proved its password, and waits for its last answer.
pub struct Verified {
    authenticated: Authenticated,
    request: Incoming,
    last_token: Vec<u8>,
    is_again: bool,
}

/// A failed login, which ends its connection.
pub struct Denial {
    /// The frame for the client, or nothing. It is the same for a wrong password and for an unknown user.
    pub answer: Vec<Bytes>,
    /// For the operator. It has no secret.
    pub reason: String,
}

/// Remembers whether the client has named a user of the file. Any other name is never reported, because it may be a password.
struct Lookup<'a> {
    users: &'a Users,
    known_user: OnceLock<String>,
}

impl MappedLogin {
    pub(crate) fn begin<'a>(
        &mut self,
        users: &'a Users,
        nonce: &'a str,
        now_ms: i64,
    ) -> Result<LoginCheck<'a>, Violation> {
        if self.0.as_mut().is_some_and(|session| !session.may_begin_again(now_ms)) {
            return Err(Violation::NeedlessLogin);
        }
        let exchange = match self.0.clone() {
            Some(session) => SaslExchange::again(MECHANISMS.to_vec(), session),
            None => SaslExchange::new(MECHANISMS.to_vec()),
        };
        let context = TokenContext { nonce, now_ms, allows_nonce_prefix: true };
        Ok(LoginCheck { exchange, context, lookup: Lookup { users, known_user: OnceLock::new() } })
    }

    pub(crate) fn end(
        &mut self,
        verified: Verified,
        lifetime: Duration,
        now_ms: i64,
    ) -> Result<Vec<Bytes>, Violation> {
        let Verified { authenticated: Authenticated { mechanism, name, .. }, request, last_token, .. } =
            verified;
        let lifetime_ms = i64::try_from(lifetime.as_millis()).unwrap_or(i64::MAX);
        let session = SaslSession::new(mechanism, name, (lifetime_ms > 0).then_some(lifetime_ms), now_ms);
        self.0 = Some(match &self.0 {
            Some(before) => before.followed_by(session),
            None => session,
        });
        accepted(&request, last_token, lifetime_ms)
    }
}

impl LoginCheck<'_> {
    /// Reads the header of the client's next frame, unless that is a token without one.
    pub fn read(&self, frame: Bytes) -> Result<Incoming, Violation> {
        match self.exchange.expected() {
            Expected::Token => Ok(Incoming::token(frame)),
            Expected::Request => Incoming::parse(frame, None),
        }
    }

    pub fn on_request(&mut self, request: Incoming) -> Result<LoginStep, Violation> {
        if request.frame.len() > LARGEST_LOGIN {
            return Err(Violation::LargeLogin(request.frame.len()));
        }
        if self.exchange.expected() == Expected::Token {
            return self.on_token(&request.frame.clone(), request);
        }
        self.exchange.permit(request.key())?;
        match request.key() {
            ApiKey::SASL_HANDSHAKE => self.on_handshake(&request),
            ApiKey::SASL_AUTHENTICATE => {
                self.on_token(&request.body::<SaslAuthenticateRequest>()?.auth_bytes, request)
            }
            key => Err(Violation::NotLoggedIn(key)),
        }
    }

    fn on_handshake(&mut self, request: &Incoming) -> Result<LoginStep, Violation> {
        let SaslHandshakeRequest { mechanism } = request.body()?;
        let is_offered = self.exchange.handshake(&mechanism, request.version());
        let error = if is_offered { ErrorCode::NONE } else { ErrorCode::UNSUPPORTED_SASL_MECHANISM };
        let mechanisms = MECHANISMS.map(|mechanism| mechanism.name().to_owned()).to_vec();
        let answer = request
            .answer::<SaslHandshakeRequest>(&SaslHandshakeResponse { error_code: error.0, mechanisms })?;
        let reason = "with a logins file, clients must log in with PLAIN or SCRAM".to_owned();
        Ok(if is_offered {
            LoginStep::Challenge(answer)
        } else {
            LoginStep::Denied(Denial { answer, reason })
        })
    }

    fn on_token(&mut self, token: &[u8], request: Incoming) -> Result<LoginStep, Violation> {
        let (mechanism, is_again) =
            (self.exchange.mechanism().unwrap_or(Mechanism::Plain), self.exchange.is_again());
        Ok(match self.exchange.token(token, &self.lookup, self.context) {
            Ok(Step::Challenge(challenge)) => LoginStep::Challenge(accepted(&request, challenge, 0)?),
            Ok(Step::Complete { answer, authenticated }) => {
                LoginStep::Verified(Verified { authenticated, request, last_token: answer, is_again })
            }
            Err(error) => LoginStep::Denied(Denial {
                answer: refused(&request, error.client_message(mechanism, is_again))?,
                reason: match self.lookup.known_user.get() {
                    Some(user) => format!("the login of {user} with {mechanism} failed: {error}"),
                    None => format!("a login with {mechanism} named no user of the logins file: {error}"),
                },
            }),
        })
    }
}

impl Verified {
    pub fn user(&self) -> &str {
        &self.authenticated.name
    }

    /// The cluster has refused the mapped credentials. Renewed ones may belong to another principal, which a broker accepts only on a new
    /// connection. So a client that logs in again gets no error, which could be fatal for it, and reconnects.
    pub fn denied(self, cluster: &str, reason: &str) -> Result<Denial, Violation> {
        Ok(Denial {
            answer: refused(&self.request, (!self.is_again).then(|| REFUSED_BY_CLUSTER.to_owned()))?,
            reason: format!("the mapped credentials of {} do not work at {cluster}: {reason}", self.user()),
        })
    }
}

fn accepted(request: &Incoming, token: Vec<u8>, session_lifetime_ms: i64) -> Result<Vec<Bytes>, Violation> {
    if request.is_bare_token() {
        return Ok(framed(vec![token.into()]));
    }
    let response =
        SaslAuthenticateResponse { auth_bytes: token.into(), session_lifetime_ms, ..Default::default() };
    request.answer::<SaslAuthenticateRequest>(&response)
}

/// A token without a header has no form of refusal.
fn refused(request: &Incoming, error_message: Option<String>) -> Result<Vec<Bytes>, Violation> {
    if request.is_bare_token() || error_message.is_none() {
        return Ok(Vec::new());
    }
    let error_code = ErrorCode::SASL_AUTHENTICATION_FAILED.0;
    request.answer::<SaslAuthenticateRequest>(&SaslAuthenticateResponse {
        error_code,
        error_message,
        ..Default::default()
    })
}

impl Lookup<'_> {
    fn account(&self, name: &str) -> Option<&Account> {
        let account = self.users.account(name)?;
        self.known_user.get_or_init(|| name.to_owned());
        Some(account)
    }
}

impl Credentials for Lookup<'_> {
    fn password(&self, username: &str) -> Option<String> {
        Some(self.account(username)?.password.clone())
    }

    fn scram(&self, mechanism: ScramMechanism, username: &str) -> Option<ScramCredential> {
        self.account(username)?.scram.get(&mechanism).cloned()
    }

    fn bearer(&self, _: &str, _: i64) -> Option<BearerToken> {
        None
    }

    fn secret(&self) -> &[u8] {
        self.users.secret()
    }
}

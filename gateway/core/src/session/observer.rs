//! What a session learns about its client in passing: its library, and whose login the broker has accepted or refused.

use std::fmt;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use strait_failover::gateways::{Login, Risk, Term, Used};
use strait_wire::message::api_versions::ApiVersionsRequest;

use super::{Noted, Session};
use crate::request::Incoming;

/// Client ids and the names and versions of libraries are cut off here.
const LONGEST_TEXT: usize = 128;
/// A longer token is not kept for a trial. One with many claims has less than half of this.
const LONGEST_TOKEN: usize = 32 << 10;

/// The one message of a login with PLAIN or OAUTHBEARER. It has the client's secret, and works at any cluster that accepts that.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Token(Arc<[u8]>);

/// Something about a client that a move depends on.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Observation {
    /// The token is handed over only once, so that no session keeps it.
    LoggedIn {
        login: Login,
        term: Term,
        token: Option<Token>,
    },
    Risk {
        risk: Risk,
        client_id: String,
    },
    /// The gateway does not let it read a topic, because its position there would name other records.
    Withheld {
        client_id: String,
    },
}

/// A login that was refused.
#[derive(Debug, PartialEq, Eq)]
pub struct FailedLogin {
    pub mechanism: String,
    /// `None` if the mechanism was refused, whoever uses it.
    pub login: Option<Login>,
    pub reason: String,
}

#[derive(Default)]
pub(super) struct Observer {
    client_id: Option<String>,
    software: Option<[String; 2]>,
    mechanism: String,
    /// The login whose first token has been sent.
    attempt: Option<(Login, Option<Token>)>,
    failure: Option<FailedLogin>,
}

impl Token {
    pub fn expose(&self) -> &[u8] {
        &self.0
    }
}

impl fmt::Debug for Token {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("(hidden)")
    }
}

fn start_of(text: &str) -> String {
    text[..text.floor_char_boundary(LONGEST_TEXT)].to_owned()
}

/// Who a client claims to be in its first token. Only the broker verifies that.
fn login_in(mechanism: &str, token: &[u8]) -> Login {
    let text = String::from_utf8_lossy(token);
    let user = match mechanism {
        // RFC 4616. In a token with fewer parts, the second one could be the password.
        "PLAIN" => text.split('\0').nth(1).filter(|_| text.matches('\0').count() == 2).map(str::to_owned),
        "OAUTHBEARER" => subject_in(&text),
        _ if text.split(',').any(|part| part == "tokenauth=true") => return Login::of_delegation_tokens(),
        // RFC 5802.
        _ => text
            .split(',')
            .nth(2)
            .and_then(|part| Some(part.strip_prefix("n=")?.replace("=2C", ",").replace("=3D", "="))),
    };
    Login::new(mechanism, &user.unwrap_or_default())
}

/// The claim `sub` of the JWT in a message of RFC 7628.
fn subject_in(message: &str) -> Option<String> {
    let token = message.split('\u{1}').find_map(|pair| pair.strip_prefix("auth="))?;
    let claims = URL_SAFE_NO_PAD.decode(token.split('.').nth(1)?.trim_end_matches('=')).ok()?;
    serde_json::from_slice::<serde_json::Value>(&claims).ok()?.get("sub")?.as_str().map(str::to_owned)
}

impl Session {
    /// That of the client's first request, or its start.
    pub fn client_id(&self) -> &str {
        self.observer.client_id.as_deref().unwrap_or_default()
    }

    pub(super) fn note_client_id(&mut self, incoming: &Incoming) {
        self.observer.client_id.get_or_insert_with(|| start_of(incoming.client_id()));
    }

    pub(crate) fn on_software(&mut self, request: &ApiVersionsRequest) {
        let (name, version) = (&request.client_software_name, &request.client_software_version);
        self.observer.software = (!name.is_empty()).then(|| [start_of(name), start_of(version)]);
    }

    /// The risk of the client's library, now that a broker has let it use something.
    pub(super) fn risk_with(&self, noted: &Noted) -> Option<Risk> {
        let software =
            self.observer.software.as_ref().map(|[name, version]| (name.as_str(), version.as_str()));
        match noted {
            Noted::Client(_) => None,
            _ => Risk::of_library(
                software,
                self.client_id(),
                matches!(noted, Noted::Name(Used::TransactionalId(..))),
            ),
        }
    }

    pub(super) fn note_risk(&mut self, risk: Risk) {
        self.note(Noted::Client(Observation::Risk { risk, client_id: self.client_id().to_owned() }));
    }

    pub(crate) fn note_withheld(&mut self) {
        self.note(Noted::Client(Observation::Withheld { client_id: self.client_id().to_owned() }));
    }

    pub(crate) fn note_login(&mut self, login: Login, token: Option<Token>) {
        let term = self.route.term;
        self.note(Noted::Client(Observation::LoggedIn { login: login.clone(), term, token: None }));
        self.news.extend(
            token.map(|token| Noted::Client(Observation::LoggedIn { login, term, token: Some(token) })),
        );
        self.observer.failure = None;
    }

    pub(crate) fn on_mechanism(&mut self, mechanism: &str) {
        (self.observer.mechanism, self.observer.attempt) = (start_of(mechanism), None);
    }

    /// Takes each token that the client sends.
    pub(crate) fn on_token(&mut self, token: &[u8]) {
        let Observer { mechanism, attempt, .. } = &mut self.observer;
        attempt.get_or_insert_with(|| {
            let can_be_tried =
                ["PLAIN", "OAUTHBEARER"].contains(&mechanism.as_str()) && token.len() <= LONGEST_TOKEN;
            (login_in(mechanism, token), can_be_tried.then(|| Token(token.into())))
        });
    }

    pub(crate) fn on_login_accepted(&mut self) {
        if let Some((login, token)) = self.observer.attempt.take() {
            self.note_login(login, token);
        }
    }

    /// The mechanism was refused, unless the client has sent a token. The first reason counts.
    pub(crate) fn on_login_refused(&mut self, reason: String) {
        let Observer { mechanism, attempt, failure, .. } = &mut self.observer;
        failure.get_or_insert(FailedLogin {
            mechanism: mechanism.clone(),
            login: attempt.take().map(|(login, _)| login),
            reason,
        });
    }

    /// The cluster has refused the credentials to which the client's login is mapped.
    pub fn on_mapped_login_refused(&mut self, user: &str, reason: String) {
        self.observer.attempt = Some((Login::mapped(user), None));
        self.on_login_refused(reason);
    }

    /// A broker refuses a token without a header by closing the connection.
    pub fn on_broker_gone(&mut self) {
        if self.observer.attempt.is_some() {
            self.on_login_refused("the broker has closed the connection during the login".to_owned());
        }
    }

    /// The refusal with which the client's last login has ended.
    pub fn take_failed_login(&mut self) -> Option<FailedLogin> {
        self.observer.failure.take()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_login_has_the_user_of_its_first_token_and_nothing_else_of_it() {
        let jwt =
            format!("n,,\u{1}auth=Bearer e30.{}.x\u{1}\u{1}", URL_SAFE_NO_PAD.encode(r#"{"sub":"shop"}"#));
        for (mechanism, token, expected) in [
            ("PLAIN", "\0shop\0secret", "PLAIN/shop"),
            ("PLAIN", "shop\0secret", "PLAIN/"),
            ("OAUTHBEARER", &jwt, "OAUTHBEARER/shop"),
            ("OAUTHBEARER", "n,,\u{1}auth=Bearer opaque\u{1}\u{1}", "OAUTHBEARER/"),
            ("SCRAM-SHA-512", "n,,n=a=2Cb,r=1", "SCRAM-SHA-512/a,b"),
            ("SCRAM-SHA-256", "n,,n=id,r=1,tokenauth=true", "delegation-token/"),
        ] {
            assert_eq!(String::from(login_in(mechanism, token.as_bytes())), expected);
        }
        assert_eq!(format!("{:?}", Token(b"secret"[..].into())), "(hidden)");
    }

    proptest! {
        #[test]
        fn any_token_gives_a_short_name(token in "(\\x00|\\x01|,|\\.|n=|auth=|e30|é{1,200})*", mechanism in "PLAIN|OAUTHBEARER|SCRAM-SHA-256") {
            prop_assert!(login_in(&mechanism, token.as_bytes()).user().len() <= LONGEST_TEXT);
        }
    }
}

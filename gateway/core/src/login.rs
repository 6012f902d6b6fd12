//! Follows a client's SASL exchange with its broker, to know when the broker has accepted it. The tokens pass unchanged.

use strait_wire::api_key::ApiKey;

/// The mechanisms that work through a proxy. Kerberos and the IAM of Amazon MSK are bound to the broker's host name.
pub(crate) const MECHANISMS: [&str; 4] = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"];
/// A longer name is not reported.
const LONGEST_USER: usize = 255;

/// An exchange that has begun.
#[derive(Debug)]
struct Exchange {
    mechanism: String,
    has_bare_tokens: bool,
    accepted_tokens: u8,
    scram_user: Option<String>,
}

/// How far a client is with its login.
#[derive(Debug)]
pub(crate) struct Login {
    is_accepted: bool,
    exchange: Option<Exchange>,
}

impl Login {
    pub(crate) fn new(is_required: bool) -> Self {
        Self { is_accepted: !is_required, exchange: None }
    }

    pub(crate) fn is_accepted(&self) -> bool {
        self.is_accepted
    }

    /// The broker has accepted the credentials to which the client's login is mapped.
    pub(crate) fn on_mapped(&mut self) {
        self.is_accepted = true;
    }

    pub(crate) fn allows(&self, key: ApiKey) -> bool {
        self.is_accepted
            || [ApiKey::API_VERSIONS, ApiKey::SASL_HANDSHAKE, ApiKey::SASL_AUTHENTICATE].contains(&key)
    }

    /// Whether the next frame is a token without a header.
    pub(crate) fn expects_bare_token(&self) -> bool {
        self.exchange.as_ref().is_some_and(|exchange| exchange.has_bare_tokens)
    }

    /// The broker has accepted a SaslHandshake, for the first login or for a later one.
    pub(crate) fn on_handshake(&mut self, mechanism: String, version: i16) {
        self.exchange =
            Some(Exchange { mechanism, has_bare_tokens: version == 0, accepted_tokens: 0, scram_user: None });
    }

    /// The broker has answered a token without an error. Returns the user if that ends a login with SCRAM.
    pub(crate) fn on_accepted(&mut self, token: &[u8], challenge: &[u8]) -> Option<String> {
        let exchange = self.exchange.as_mut()?;
        exchange.accepted_tokens = exchange.accepted_tokens.saturating_add(1);
        let has_ended = match exchange.mechanism.as_str() {
            "PLAIN" => true,
            // The broker refuses a token with a challenge that has the error.
            "OAUTHBEARER" => challenge.is_empty(),
            _ if exchange.accepted_tokens == 1 => {
                exchange.scram_user = scram_user(token);
                false
            }
            _ => true,
        };
        self.is_accepted |= has_ended;
        self.exchange.take_if(|_| has_ended)?.scram_user
    }
}

/// The user in the client's first message (RFC 5802). A delegation token has its id there, and is no user.
fn scram_user(token: &[u8]) -> Option<String> {
    let mut parts = std::str::from_utf8(token).ok()?.split(',').skip(2);
    let user = parts.next()?.strip_prefix("n=").filter(|user| user.len() <= LONGEST_USER)?;
    parts.all(|part| part != "tokenauth=true").then(|| user.replace("=2C", ",").replace("=3D", "="))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether the login is accepted after each token, and the user that it reports.
    fn follow(mechanism: &str, exchange: &[(&str, &str)]) -> (Vec<bool>, Option<String>) {
        let (mut login, mut user) = (Login::new(true), None);
        login.on_handshake(mechanism.to_owned(), 1);
        let accepted = exchange.iter().map(|(token, challenge)| {
            user = login.on_accepted(token.as_bytes(), challenge.as_bytes());
            login.allows(ApiKey::METADATA)
        });
        (accepted.collect(), user)
    }

    #[test]
    fn a_login_counts_only_after_its_last_token() {
        assert_eq!(follow("PLAIN", &[("\0a\0b", "")]), (vec![true], None));
        assert_eq!(
            follow("SCRAM-SHA-512", &[("n,,n=a=2Cb,r=1", "r=12"), ("c=biws", "v=1")]),
            (vec![false, true], Some("a,b".to_owned()))
        );
        assert_eq!(
            follow("SCRAM-SHA-256", &[("n,,n=id,r=1,tokenauth=true", "r=12"), ("c=biws", "v=1")]),
            (vec![false, true], None)
        );
        assert_eq!(follow("OAUTHBEARER", &[("n,,", r#"{"status":"invalid_token"}"#)]), (vec![false], None));
        assert_eq!(follow("OAUTHBEARER", &[("n,,", "")]), (vec![true], None));
    }

    #[test]
    fn a_token_without_a_handshake_is_no_login() {
        let mut login = Login::new(true);
        login.on_accepted(b"", b"");
        assert!(!login.is_accepted());
    }
}

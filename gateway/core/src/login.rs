//! Follows a client's SASL exchange with its broker, to know when the broker has accepted it. The tokens pass unchanged.

use strait_wire::api_key::ApiKey;

/// The mechanisms that work through a proxy. Kerberos and the IAM of Amazon MSK are bound to the broker's host name.
pub(crate) const MECHANISMS: [&str; 4] = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"];

/// An exchange that has begun.
#[derive(Debug)]
struct Exchange {
    mechanism: String,
    has_bare_tokens: bool,
    accepted_tokens: u8,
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
        self.exchange = Some(Exchange { mechanism, has_bare_tokens: version == 0, accepted_tokens: 0 });
    }

    /// The broker has answered a token without an error. Returns whether that ends the login.
    pub(crate) fn on_accepted(&mut self, challenge: &[u8]) -> bool {
        let Some(exchange) = self.exchange.as_mut() else { return false };
        exchange.accepted_tokens = exchange.accepted_tokens.saturating_add(1);
        let has_ended = match exchange.mechanism.as_str() {
            "PLAIN" => true,
            // The broker refuses a token with a challenge that has the error.
            "OAUTHBEARER" => challenge.is_empty(),
            _ => exchange.accepted_tokens > 1,
        };
        self.is_accepted |= has_ended;
        self.exchange.take_if(|_| has_ended).is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether the login is accepted after each of the broker's challenges.
    fn follow(mechanism: &str, challenges: &[&str]) -> Vec<bool> {
        let mut login = Login::new(true);
        login.on_handshake(mechanism.to_owned(), 1);
        let accepted = challenges.iter().map(|challenge| {
            let has_ended = login.on_accepted(challenge.as_bytes());
            assert_eq!(login.allows(ApiKey::METADATA), has_ended);
            has_ended
        });
        accepted.collect()
    }

    #[test]
    fn a_login_counts_only_after_its_last_token() {
        assert_eq!(follow("PLAIN", &[""]), [true]);
        assert_eq!(follow("SCRAM-SHA-512", &["r=12", "v=1"]), [false, true]);
        assert_eq!(follow("OAUTHBEARER", &[r#"{"status":"invalid_token"}"#]), [false]);
        assert_eq!(follow("OAUTHBEARER", &[""]), [true]);
    }

    #[test]
    fn a_token_without_a_handshake_is_no_login() {
        let mut login = Login::new(true);
        login.on_accepted(b"");
        assert!(!login.is_accepted());
    }
}

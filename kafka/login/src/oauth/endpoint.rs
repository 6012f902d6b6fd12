//! Requests to an OAuth token endpoint: by client secret (KIP-768), client assertion (KIP-1258) or jwt-bearer (KIP-1139).

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use strait_client::{LoginError, Secret, SecretSource, SecurityError, Store};

use super::assertion::Assertion;
use super::token;
use crate::http::{Request, encode, form};
use crate::renewal::Lease;

pub(super) const JWT_BEARER_GRANT: &str = "urn:ietf:params:oauth:grant-type:jwt-bearer";
const JWT_ASSERTION_TYPE: &str = "urn:ietf:params:oauth:client-assertion-type:jwt-bearer";

/// A token endpoint, and how the client proves its identity there.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct TokenEndpoint {
    pub url: String,
    /// The authorities of the endpoint's certificate; by default, those of the system.
    pub trust: Option<Store>,
    pub client_id: Option<String>,
    /// Sent with `client_id` by HTTP Basic authentication.
    pub client_secret: Option<SecretSource>,
    /// Whether id and secret are URL-encoded first. RFC 6749 requires it, but many servers do not decode them.
    pub is_url_encoded: bool,
    pub assertion: Option<Assertion>,
    /// Whether the assertion is the grant, instead of the client's authentication for the grant `client_credentials`.
    pub is_jwt_bearer: bool,
    pub scope: Option<String>,
    pub audience: Option<String>,
}

impl TokenEndpoint {
    pub fn new(url: String) -> Self {
        Self { url, ..Self::default() }
    }

    pub(super) fn check(&self) -> Result<(), SecurityError> {
        self.trust.as_ref().map(Store::trusted).transpose()?;
        self.client_secret.as_ref().map(SecretSource::read).transpose()?;
        self.assertion.as_ref().map(Assertion::current).transpose().map(drop)
    }

    pub(super) fn request(&self) -> Result<Lease<Secret>, LoginError> {
        let secret = self.client_secret.as_ref().map(SecretSource::read).transpose()?;
        let assertion = self.assertion.as_ref().map(Assertion::current).transpose()?;
        let (secret, assertion) =
            (secret.as_ref().map(Secret::expose), assertion.as_ref().map(Secret::expose));
        let mut fields = match assertion {
            Some(assertion) if self.is_jwt_bearer => {
                vec![("grant_type", JWT_BEARER_GRANT), ("assertion", assertion)]
            }
            Some(assertion) => vec![
                ("grant_type", "client_credentials"),
                ("client_assertion_type", JWT_ASSERTION_TYPE),
                ("client_assertion", assertion),
            ],
            None => vec![("grant_type", "client_credentials")],
        };
        let optional = [
            ("client_id", self.client_id.as_deref().filter(|_| secret.is_none())),
            ("scope", self.scope.as_deref()),
            ("audience", self.audience.as_deref()),
        ];
        fields.extend(optional.into_iter().filter_map(|(name, value)| Some((name, value?))));
        let mut request = Request::post_form("the token endpoint", &self.url, form(&fields))
            .header("accept", "application/json")
            .trusting(self.trust.as_ref());
        let basic = secret.map(|secret| self.basic(secret));
        if let Some(basic) = &basic {
            request = request.header("authorization", format!("Basic {basic}"));
        }
        token::of_response(
            &request.send()?,
            &[basic.as_deref(), secret, assertion].map(Option::unwrap_or_default),
        )
    }

    fn basic(&self, secret: &str) -> String {
        let id = self.client_id.as_deref().unwrap_or_default();
        STANDARD.encode(match self.is_url_encoded {
            true => format!("{}:{}", encode(id), encode(secret)),
            false => format!("{id}:{secret}"),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mock::Server;

    const TOKEN: &str = r#"{"access_token":"t1","expires_in":60}"#;

    fn by_secret(server: &Server) -> TokenEndpoint {
        TokenEndpoint {
            client_id: Some("my app".to_owned()),
            client_secret: Some(SecretSource::Value(Secret::new("a+canary%".to_owned()))),
            ..TokenEndpoint::new(server.url("/token"))
        }
    }

    #[test]
    fn a_secret_is_sent_by_basic_authentication() {
        for (is_url_encoded, pair) in [(false, "my app:a+canary%"), (true, "my%20app:a%2Bcanary%25")] {
            let server = Server::answering(&[(200, TOKEN)]);
            let endpoint =
                TokenEndpoint { is_url_encoded, scope: Some("a b".to_owned()), ..by_secret(&server) };
            let lease = endpoint.request().expect("a token");
            assert_eq!((lease.value.expose(), lease.lifetime.as_secs()), ("t1", 60));
            let [seen] = server.seen();
            assert_eq!(seen.line, "POST /token");
            assert_eq!(seen.header("authorization"), format!("Basic {}", STANDARD.encode(pair)));
            assert_eq!(seen.body, "grant_type=client_credentials&scope=a%20b");
        }
    }

    #[test]
    fn an_assertion_authenticates_the_client_or_is_the_grant() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        std::fs::write(file.path(), "a.b.c\n").expect("written");
        let server = Server::answering(&[(200, TOKEN), (200, TOKEN)]);
        for is_jwt_bearer in [false, true] {
            let assertion = Some(Assertion::File(file.path().to_owned()));
            let endpoint =
                TokenEndpoint { assertion, is_jwt_bearer, client_secret: None, ..by_secret(&server) };
            endpoint.request().expect("a token");
        }
        let [client, grant] = server.seen();
        assert_eq!(
            ["grant_type", "client_assertion_type", "client_assertion", "client_id"]
                .map(|name| client.field(name)),
            ["client_credentials", JWT_ASSERTION_TYPE, "a.b.c", "my app"]
        );
        assert_eq!(["grant_type", "assertion"].map(|name| grant.field(name)), [JWT_BEARER_GRANT, "a.b.c"]);
    }

    #[test]
    fn failures_name_the_endpoint_and_no_secret() {
        let echo = r#"{"error":"invalid_client","error_description":"a+canary% is wrong"}"#;
        for (status, body, is_temporary, part) in [
            (401, echo, false, "refused the request (HTTP 401): invalid_client: *** is wrong"),
            (400, "<html>a+canary%</html>", false, "(HTTP 400)"),
            (302, "", false, "(HTTP 302)"),
            (429, "", true, "is unavailable (HTTP 429)"),
            (503, "[]", true, "is unavailable (HTTP 503)"),
            (200, r#"{"token":"canary"}"#, false, "has no valid access_token"),
            (0, "", true, "is unreachable"),
        ] {
            let server = Server::answering(&[(status, body)]);
            let error = by_secret(&server).request().err().expect("a failure");
            let text = error.to_string();
            assert!(
                text.contains(part) && text.contains(&server.url("/token")) && !text.contains("canary"),
                "{text}"
            );
            assert_eq!(error.is_temporary(), is_temporary, "{text}");
        }
    }
}

//! Token responses (RFC 6749, section 5), and the lifetime of a token.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::Value;
use strait_client::{LoginError, Secret};

use crate::http::{Response, quote};
use crate::renewal::Lease;

/// For an opaque token whose issuer states no lifetime.
const ASSUMED_LIFETIME: Duration = Duration::from_secs(300);

pub(super) fn unix_seconds() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs()
}

/// A part of a JWT.
pub(super) fn encode_part(part: &Value) -> String {
    URL_SAFE_NO_PAD.encode(part.to_string())
}

/// The token of a response, or its error without any of the `secrets` that were sent.
pub(super) fn of_response(response: &Response, secrets: &[&str]) -> Result<Lease<Secret>, LoginError> {
    let body = response.json();
    if !response.is_success() {
        let details: Vec<&str> =
            ["error", "error_description"].iter().filter_map(|name| body[name].as_str()).collect();
        return Err(response.error(&quote(&details.join(": "), secrets)));
    }
    of_json(&body).ok_or_else(|| response.lacks("access_token"))
}

pub(super) fn of_json(body: &Value) -> Option<Lease<Secret>> {
    let token = body["access_token"].as_str().or_else(|| body["id_token"].as_str())?;
    // Azure's metadata service sends the number as a string.
    let expires_in = body["expires_in"].as_u64().or_else(|| body["expires_in"].as_str()?.parse().ok());
    lease(token, expires_in)
}

/// `None` if the text cannot be a token: it must fit into a SASL message and an HTTP header.
pub(super) fn lease(token: &str, expires_in: Option<u64>) -> Option<Lease<Secret>> {
    let is_token = !token.is_empty() && token.bytes().all(|byte| byte.is_ascii_graphic());
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    is_token
        .then(|| Lease { value: Secret::new(token.to_owned()), lifetime: lifetime(token, expires_in, now) })
}

/// Brokers go by the claim `exp`, so the earlier end counts. If `exp` has passed on a token that was just issued with a
/// lifetime, this machine's clock is ahead, and only the stated lifetime counts.
fn lifetime(token: &str, expires_in: Option<u64>, now: Duration) -> Duration {
    let left = expiry(token).map(|expiry| expiry.saturating_sub(now));
    match (expires_in.map(Duration::from_secs), left) {
        (Some(stated), Some(left)) if !left.is_zero() => stated.min(left),
        (Some(only), _) | (None, Some(only)) => only,
        (None, None) => ASSUMED_LIFETIME,
    }
}

fn expiry(token: &str) -> Option<Duration> {
    let claims = URL_SAFE_NO_PAD.decode(token.split('.').nth(1)?.trim_end_matches('=')).ok()?;
    let claims: Value = serde_json::from_slice(&claims).ok()?;
    Duration::try_from_secs_f64(claims.get("exp")?.as_f64()?).ok()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_earlier_end_of_a_token_counts() {
        let jwt = |exp: Value| format!("e30.{}.x", encode_part(&json!({ "exp": exp })));
        for (token, expires_in, expected) in [
            (jwt(json!(1_059)), Some(60), 59),
            (jwt(json!(2_000)), Some(60), 60),
            (jwt(json!(900)), Some(60), 60),
            (jwt(json!(1_030.0)), None, 30),
            (jwt(json!(900)), None, 0),
            (jwt(json!(-1)), None, 300),
            (jwt(json!(1e300)), None, 300),
            ("opaque".to_owned(), Some(45), 45),
            ("opaque".to_owned(), None, 300),
        ] {
            assert_eq!(
                lifetime(&token, expires_in, Duration::from_secs(1_000)).as_secs(),
                expected,
                "{token}"
            );
        }
    }

    #[test]
    fn text_that_would_break_a_sasl_message_is_not_a_token() {
        for text in ["", "two words", "a\u{1}b=c", "é"] {
            assert!(lease(text, None).is_none(), "{text:?}");
        }
    }
}

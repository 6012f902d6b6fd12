//! AWS Signature Version 4.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use aws_lc_rs::{digest, hmac};
use strait_client::Secret;

use crate::http::{FORM_TYPE, form};

const ALGORITHM: &str = "AWS4-HMAC-SHA256";
/// How long a presigned request is valid.
const EXPIRES_SECONDS: &str = "900";

/// AWS credentials.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Keys {
    pub(super) id: String,
    pub(super) secret: Secret,
    pub(super) session_token: Option<Secret>,
}

impl Keys {
    pub(super) fn new(id: &str, secret: &str, session_token: Option<&str>) -> Self {
        let own = |text: &str| Secret::new(text.to_owned());
        Self { id: id.to_owned(), secret: own(secret), session_token: session_token.map(own) }
    }
}

/// The time until an expiration in RFC 3339, as AWS states it.
pub(super) fn time_until(expiration: &str) -> Option<Duration> {
    let expiration = humantime::parse_rfc3339_weak(expiration.trim_end_matches("+00:00")).ok()?;
    Some(expiration.duration_since(SystemTime::now()).unwrap_or_default())
}

/// Signs requests to one service at one time.
pub(super) struct Signer<'a> {
    keys: &'a Keys,
    /// `YYYYMMDDTHHMMSSZ`.
    time: String,
    /// `YYYYMMDD/REGION/SERVICE/aws4_request`.
    scope: String,
}

impl<'a> Signer<'a> {
    pub(super) fn new(keys: &'a Keys, region: &str, service: &str, now: SystemTime) -> Self {
        let time = humantime::format_rfc3339_seconds(now.max(UNIX_EPOCH)).to_string().replace(['-', ':'], "");
        let scope = format!("{}/{region}/{service}/aws4_request", &time[..8]);
        Self { keys, time, scope }
    }

    /// The query of a presigned `kafka-cluster:Connect`, sorted by name, and then its signature.
    pub(super) fn presign_connect(&self, host: &str) -> Vec<(&'static str, String)> {
        let mut query = vec![
            ("Action", "kafka-cluster:Connect".to_owned()),
            ("X-Amz-Algorithm", ALGORITHM.to_owned()),
            ("X-Amz-Credential", format!("{}/{}", self.keys.id, self.scope)),
            ("X-Amz-Date", self.time.clone()),
            ("X-Amz-Expires", EXPIRES_SECONDS.to_owned()),
        ];
        query.extend(self.session_token().map(|token| ("X-Amz-Security-Token", token)));
        query.push(("X-Amz-SignedHeaders", "host".to_owned()));
        let request = format!("GET\n/\n{}\nhost:{host}\n\nhost\n{}", form(&query), sha256(""));
        query.push(("X-Amz-Signature", self.signature(&request)));
        query
    }

    /// The headers that sign a form which is posted to `path` at `authority`, except its content type.
    pub(super) fn sign_form(&self, authority: &str, path: &str, body: &str) -> Vec<(&'static str, String)> {
        let mut headers = vec![("host", authority.to_owned()), ("x-amz-date", self.time.clone())];
        headers.extend(self.session_token().map(|token| ("x-amz-security-token", token)));
        let (mut lines, mut names) = (format!("content-type:{FORM_TYPE}\n"), "content-type".to_owned());
        for (name, value) in &headers {
            lines.push_str(&format!("{name}:{value}\n"));
            names.push_str(&format!(";{name}"));
        }
        let signature = self.signature(&format!("POST\n{path}\n\n{lines}\n{names}\n{}", sha256(body)));
        let credential = format!("{}/{}", self.keys.id, self.scope);
        let authorization =
            format!("{ALGORITHM} Credential={credential}, SignedHeaders={names}, Signature={signature}");
        headers.push(("authorization", authorization));
        headers
    }

    fn session_token(&self) -> Option<String> {
        self.keys.session_token.as_ref().map(|token| token.expose().to_owned())
    }

    fn signature(&self, canonical_request: &str) -> String {
        let signed = format!("{ALGORITHM}\n{}\n{}\n{}", self.time, self.scope, sha256(canonical_request));
        let secret = format!("AWS4{}", self.keys.secret.expose()).into_bytes();
        let chain = |key: Vec<u8>, part: &str| {
            hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), part.as_bytes()).as_ref().to_vec()
        };
        hex(&self.scope.split('/').chain([signed.as_str()]).fold(secret, chain))
    }
}

fn sha256(text: &str) -> String {
    hex(digest::digest(&digest::SHA256, text.as_bytes()).as_ref())
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The signature is the one that botocore's `SigV4Auth` computes.
    #[test]
    fn a_form_is_signed_as_by_the_sdk() {
        let keys = Keys::new("AKIDEXAMPLE", "test-secret", Some("a+b/c="));
        let signer = Signer::new(&keys, "eu-west-1", "sts", UNIX_EPOCH + Duration::from_secs(1_767_225_600));
        let headers =
            signer.sign_form("sts.eu-west-1.amazonaws.com", "/", "Action=AssumeRole&Version=2011-06-15");
        let expected = "AWS4-HMAC-SHA256 Credential=AKIDEXAMPLE/20260101/eu-west-1/sts/aws4_request, \
                        SignedHeaders=content-type;host;x-amz-date;x-amz-security-token, \
                        Signature=a03213d93080021cb1462e726bbea44c5079c9213c20ebe7ac8ae3231d9fd095";
        assert_eq!(headers.last(), Some(&("authorization", expected.to_owned())));
    }

    #[test]
    fn expirations_are_read_in_each_form_that_aws_uses() {
        for text in ["2001-01-01T00:00:00Z", "2001-01-01T00:00:00.123Z", "2001-01-01T00:00:00+00:00"] {
            assert_eq!(time_until(text), Some(Duration::ZERO), "{text}");
        }
        assert_eq!(time_until("tomorrow"), None);
    }
}

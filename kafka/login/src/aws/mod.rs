//! IAM access control of Amazon MSK, by the mechanism `AWS_MSK_IAM` or by OAUTHBEARER.

// Where credentials are looked for, and the places.
mod chain;
mod metadata;
mod profile;
mod sts;
// Signature Version 4.
mod signature;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::{Map, Value};
use strait_client::{
    Conversation, Credentials, Login, LoginError, Preparing, Secret, SecretSource, SecurityError,
};
use tokio::time::Instant;

use crate::environment::Environment;
use crate::http::form;
use crate::renewal::{Cache, Caches, Issuer, Lease, lock};
use signature::{Keys, Signer};

const USER_AGENT: &str = concat!("strait/", env!("CARGO_PKG_VERSION"));
const PAYLOAD_VERSION: &str = "2020_10_22";
/// Brokers accept 20 new IAM connections a second, and the smallest ones fewer.
const LOGIN_INTERVAL: Duration = Duration::from_millis(50);
/// How far ahead logins to one broker are scheduled.
const LONGEST_QUEUE: Duration = Duration::from_secs(5);

/// Which AWS identity logs in. What is not set comes from the environment, as in AWS's SDKs.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct AwsIam {
    /// The cluster's region. By default it comes from a broker's host name, or from `AWS_REGION`.
    pub region: Option<String>,
    /// A profile of the shared files, which replaces the search for credentials.
    pub profile: Option<String>,
    /// An access key, which replaces the search for credentials.
    pub access_key: Option<AwsAccessKey>,
    /// A role that is assumed with the credentials.
    pub role: Option<AwsRole>,
    pub sts_region: Option<String>,
    pub sts_endpoint: Option<String>,
}

/// An access key in the configuration.
#[derive(Clone, Debug, PartialEq)]
pub struct AwsAccessKey {
    pub id: SecretSource,
    pub secret: SecretSource,
    pub session_token: Option<SecretSource>,
}

impl AwsAccessKey {
    fn read(&self) -> Result<Keys, SecurityError> {
        let session_token = self.session_token.as_ref().map(SecretSource::read).transpose()?;
        Ok(Keys { id: self.id.read()?.expose().to_owned(), secret: self.secret.read()?, session_token })
    }
}

/// A role to assume.
#[derive(Clone, Debug, PartialEq)]
pub struct AwsRole {
    pub arn: String,
    /// It is part of the principal, which must stay the same when a connection authenticates again.
    pub session_name: String,
    pub external_id: Option<SecretSource>,
}

impl AwsRole {
    pub fn new(arn: String) -> Self {
        Self { arn, session_name: "strait".to_owned(), external_id: None }
    }
}

impl AwsIam {
    /// The login by the mechanism `AWS_MSK_IAM`.
    pub fn login(&self) -> Arc<dyn Login> {
        Arc::new(IamLogin { cache: CACHES.of(self), is_bearer: false })
    }

    /// The login by the mechanism OAUTHBEARER.
    pub fn bearer_login(&self) -> Arc<dyn Login> {
        Arc::new(IamLogin { cache: CACHES.of(self), is_bearer: true })
    }

    fn region(&self, host: &str, environment: &Environment) -> Option<String> {
        let region = self.region.as_deref().or_else(|| region_of_host(host));
        let region = region
            .or_else(|| environment.get("AWS_REGION"))
            .or_else(|| environment.get("AWS_DEFAULT_REGION"));
        region.map(str::to_owned)
    }
}

static CACHES: Caches<AwsIam> = Caches::new();

impl Issuer for AwsIam {
    type Value = Keys;

    fn issue(&self) -> Result<Lease<Keys>, LoginError> {
        chain::credentials(self, &Environment::of_process())
    }
}

/// The region in the host name of an MSK broker, such as `b-1.demo.abc.c2.kafka.eu-west-1.amazonaws.com`.
pub fn region_of_host(host: &str) -> Option<&str> {
    let name = host.strip_suffix(".cn").unwrap_or(host);
    let name = name.strip_suffix(".amazonaws.com").or_else(|| name.strip_suffix(".on.aws"))?;
    let (rest, region) = name.rsplit_once('.')?;
    rest.rsplit('.').next()?.starts_with("kafka").then_some(region)
}

struct IamLogin {
    cache: Arc<Cache<AwsIam>>,
    is_bearer: bool,
}

impl fmt::Debug for IamLogin {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_tuple(self.mechanism()).field(&self.cache.issuer).finish()
    }
}

impl Login for IamLogin {
    fn mechanism(&self) -> &'static str {
        if self.is_bearer { "OAUTHBEARER" } else { "AWS_MSK_IAM" }
    }

    fn prepare<'a>(&'a self, host: &'a str) -> Preparing<'a> {
        Box::pin(async move {
            let region = self.cache.issuer.region(host, &Environment::of_process()).ok_or_else(|| {
                LoginError::refused(format!(
                    "the AWS region of {host} is unknown: set aws_region, or AWS_REGION"
                ))
            })?;
            let keys = self.cache.current().await?;
            tokio::time::sleep_until(next_turn(host, Instant::now())?).await;
            // Each authentication gets a new signature, whose age decides the length of the session.
            let signer = Signer::new(&keys, &region, "kafka-cluster", SystemTime::now());
            Ok(match self.is_bearer {
                true => {
                    Credentials::Bearer { token: bearer_token(&signer, &region), extensions: BTreeMap::new() }
                }
                false => Credentials::Messages {
                    first: payload(&signer, host),
                    conversation: Box::new(Acceptance),
                },
            })
        })
    }

    fn check(&self) -> Result<(), SecurityError> {
        let AwsIam { access_key, role, .. } = &self.cache.issuer;
        access_key.as_ref().map(AwsAccessKey::read).transpose()?;
        role.as_ref().and_then(|role| role.external_id.as_ref()).map(SecretSource::read).transpose().map(drop)
    }

    fn on_refused(&self) {
        self.cache.on_refused();
    }
}

/// Spaces this process's logins to one broker.
fn next_turn(host: &str, now: Instant) -> Result<Instant, LoginError> {
    static FREE_AT: Mutex<BTreeMap<String, Instant>> = Mutex::new(BTreeMap::new());
    let mut free_at = lock(&FREE_AT);
    free_at.retain(|_, free| *free > now);
    let free = free_at.entry(host.to_owned()).or_insert(now);
    let turn = *free;
    if turn > now + LONGEST_QUEUE {
        return Err(LoginError::temporary("too many connections are waiting for their IAM login"));
    }
    *free += LOGIN_INTERVAL;
    Ok(turn)
}

fn bearer_token(signer: &Signer<'_>, region: &str) -> Secret {
    let host = format!("kafka.{region}.amazonaws.com");
    let mut query = signer.presign_connect(&host);
    query.push(("User-Agent", USER_AGENT.to_owned()));
    Secret::new(URL_SAFE_NO_PAD.encode(format!("https://{host}/?{}", form(&query))))
}

fn payload(signer: &Signer<'_>, host: &str) -> Vec<u8> {
    let own = [("version", PAYLOAD_VERSION), ("host", host), ("user-agent", USER_AGENT)];
    let pairs =
        signer.presign_connect(host).into_iter().chain(own.map(|(name, value)| (name, value.to_owned())));
    let members: Map<String, Value> =
        pairs.map(|(name, value)| (name.to_ascii_lowercase(), value.into())).collect();
    Value::Object(members).to_string().into_bytes()
}

/// The broker accepts a login with a JSON object that has its version.
struct Acceptance;

impl Conversation for Acceptance {
    fn reply(&mut self, message: &[u8]) -> Result<Option<Vec<u8>>, LoginError> {
        match serde_json::from_slice::<Value>(message).is_ok_and(|answer| answer["version"].is_string()) {
            true => Ok(None),
            false => Err(LoginError::refused("AWS_MSK_IAM: the broker did not confirm the login")),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::UNIX_EPOCH;

    use serde_json::json;

    use super::*;

    #[test]
    fn the_region_is_in_the_host_name() {
        for (host, region) in [
            ("b-1.demo.abc.c2.kafka.eu-west-1.amazonaws.com", Some("eu-west-1")),
            ("boot-abc.c1.kafka-serverless.us-east-2.amazonaws.com", Some("us-east-2")),
            ("b-1.demo.abc.c2.kafka.cn-north-1.amazonaws.com.cn", Some("cn-north-1")),
            ("nlb-1.elb.eu-west-1.amazonaws.com", None),
            ("kafka.example.com", None),
        ] {
            assert_eq!(region_of_host(host), region, "{host}");
        }
    }

    /// The signature is the one that the signer of AWS's SDK for Java computes.
    #[test]
    fn the_payload_is_signed_as_by_the_sdk() {
        let keys = Keys::new("AKIDEXAMPLE", "test-secret", Some("a+b/c="));
        let signer =
            Signer::new(&keys, "eu-west-1", "kafka-cluster", UNIX_EPOCH + Duration::from_secs(1_767_225_600));
        let host = "b-1.demo.kafka.eu-west-1.amazonaws.com";
        let expected = json!({
            "version": "2020_10_22",
            "host": host,
            "user-agent": USER_AGENT,
            "action": "kafka-cluster:Connect",
            "x-amz-algorithm": "AWS4-HMAC-SHA256",
            "x-amz-credential": "AKIDEXAMPLE/20260101/eu-west-1/kafka-cluster/aws4_request",
            "x-amz-date": "20260101T000000Z",
            "x-amz-expires": "900",
            "x-amz-security-token": "a+b/c=",
            "x-amz-signedheaders": "host",
            "x-amz-signature": "ca1ea71a326e8459fde2b9ad0cfbc1f0b7f172c3bbc36937bca31d55d47d677b",
        });
        assert_eq!(serde_json::from_slice::<Value>(&payload(&signer, host)).expect("JSON"), expected);
        let url = URL_SAFE_NO_PAD.decode(bearer_token(&signer, "eu-west-1").expose()).expect("Base64");
        assert!(url.starts_with(
            b"https://kafka.eu-west-1.amazonaws.com/?Action=kafka-cluster%3AConnect&X-Amz-Algorithm="
        ));
    }

    #[test]
    fn an_empty_answer_is_a_refusal() {
        assert!(Acceptance.reply(b"").is_err());
        assert_eq!(Acceptance.reply(br#"{"version":"2020_10_22","request-id":"1"}"#), Ok(None));
    }

    #[test]
    fn logins_to_one_broker_are_spaced() {
        let now = Instant::now();
        let turns: Vec<Instant> = std::iter::from_fn(|| next_turn("b-1", now).ok()).collect();
        assert_eq!(
            (turns[0], turns[1], turns.last()),
            (now, now + LOGIN_INTERVAL, Some(&(now + LONGEST_QUEUE)))
        );
        assert_eq!(next_turn("b-2", now), Ok(now));
    }
}

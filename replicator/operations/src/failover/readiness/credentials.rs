//! Certificates and tokens: those of our files, and those that brokers present.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::Deserialize;
use strait_client::{ClientConfig, Cluster, SaslConfig, SecretSource};
use strait_failover::readiness::facts::{Credential, Known};
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration;
use strait_replicator_flow::configuration::own_certificate;
use tokio::time::Instant;
use x509_cert::Certificate;
use x509_cert::der::Decode;

use super::clusters::Clusters;
use super::lock;
use crate::failover::FailoverContext;

/// Key stores are slow to open.
const CHECKED_FOR: Duration = Duration::from_secs(8);
/// A connection is as old as it is: before a certificate is said to end, a new one is opened.
const ENDS_SOON_MS: i64 = 30 * 24 * 3_600 * 1_000;
/// Brokers that are looked at.
const MOST_BROKERS: usize = 50;

/// When, for which configuration, and what was found.
type Checked = (Instant, configuration::Cluster, Vec<Credential>);

/// What was found last, by alias.
#[derive(Clone, Default)]
pub(super) struct CheckedCredentials(Arc<Mutex<BTreeMap<String, Checked>>>);

impl CheckedCredentials {
    pub(super) async fn of(
        &self,
        clusters: &Clusters,
        context: &FailoverContext,
        alias: &str,
    ) -> Vec<Credential> {
        let Some(configured) = context.control.monitored().borrow().clusters.get(alias).cloned() else {
            return Vec::new();
        };
        if let Some((at, known, found)) = lock(&self.0).get(alias)
            && at.elapsed() < CHECKED_FOR
            && *known == configured
        {
            return found.clone();
        }
        let config = configured.client_config();
        let has_tls = config.security.tls.is_some();
        let reading = tokio::task::spawn_blocking(move || of_files(&config));
        let presented = async {
            // A cluster that does not answer has a check of its own.
            if has_tls { clusters.ask(alias, of_brokers).await.unwrap_or_default() } else { Vec::new() }
        };
        let (read, presented) = tokio::join!(reading, presented);
        let mut found = read.unwrap_or_default();
        found.extend(presented);
        lock(&self.0).insert(alias.to_owned(), (Instant::now(), configured, found.clone()));
        found
    }
}

fn of_files(config: &ClientConfig) -> Vec<Credential> {
    let (security, mut found) = (&config.security, Vec::new());
    if let Err(error) = config.check() {
        let name = "a credential that the configuration names".to_owned();
        found.push(Credential { name, ends_at_ms: Err(error.to_string()), is_renewed: false });
        return found;
    }
    found.extend(own_certificate(config).map(|certificate| certificate_of("Strait's", &certificate)));
    if let Some(SaslConfig::OauthBearer { token_file, .. }) = &security.sasl
        && let Ok(token) = SecretSource::File(token_file.clone()).read()
    {
        let name = format!("token in {}", token_file.display());
        found.push(Credential { name, ends_at_ms: Ok(end_of_token(token.expose())), is_renewed: true });
    }
    found
}

async fn of_brokers(cluster: Cluster) -> Known<Vec<Credential>> {
    let metadata = cluster.metadata().await;
    let mut found = Vec::new();
    for broker in metadata.brokers.values().take(MOST_BROKERS) {
        let Ok(connection) = cluster.connection_to(broker.id).await else { continue };
        let owner = format!("broker {}'s", broker.id);
        let presented = |connection: &strait_client::Connection| {
            connection.broker_certificates().next().map(|certificate| certificate_of(&owner, certificate))
        };
        let Some(credential) = presented(&connection) else { continue };
        let ends_soon = matches!(credential.ends_at_ms, Ok(Some(at_ms)) if at_ms < unix_ms() + ENDS_SOON_MS);
        let newer = match ends_soon {
            true => cluster.dedicated(broker.id).await.ok().and_then(|connection| presented(&connection)),
            false => None,
        };
        found.push(newer.unwrap_or(credential));
    }
    Ok(found)
}

fn certificate_of(owner: &str, der: &[u8]) -> Credential {
    let (subject, ends_at_ms) = match Certificate::from_der(der) {
        Ok(certificate) => {
            let certificate = certificate.tbs_certificate();
            let end = certificate.validity().not_after.to_unix_duration();
            (certificate.subject().to_string(), Ok(Some(i64::try_from(end.as_millis()).unwrap_or(i64::MAX))))
        }
        Err(error) => ("that can't be read".to_owned(), Err(error.to_string())),
    };
    Credential { name: format!("{owner} certificate {subject}"), ends_at_ms, is_renewed: false }
}

/// Nothing where it is no JWT, or does not say it.
fn end_of_token(token: &str) -> Option<i64> {
    #[derive(Deserialize)]
    struct Claims {
        exp: f64,
    }
    let claims = URL_SAFE_NO_PAD.decode(token.split('.').nth(1)?.trim_end_matches('=')).ok()?;
    let claims: Claims = serde_json::from_slice(&claims).ok()?;
    Some((claims.exp * 1_000.0) as i64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_says_when_it_ends() {
        let token = |claims: &str| format!("e30.{}.x", URL_SAFE_NO_PAD.encode(claims));
        for (token, expected) in [
            (token(r#"{"sub":"strait","exp":1798115465}"#), Some(1_798_115_465_000)),
            (token(r#"{"exp":1.5}"#), Some(1_500)),
            (token(r#"{"sub":"strait"}"#), None),
            (token("no JSON"), None),
            ("opaque".to_owned(), None),
            (String::new(), None),
        ] {
            assert_eq!(end_of_token(&token), expected, "{token}");
        }
    }

    #[test]
    fn bytes_that_are_no_certificate_are_said_to_be_none() {
        for bytes in [&b""[..], b"x", &[0x30, 0x82, 0xff, 0xff]] {
            assert!(certificate_of("ours", bytes).ends_at_ms.is_err());
        }
    }
}

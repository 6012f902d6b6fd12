//! TLS at a listener: the broker's certificate, read again when its files change, and the name in the client's.

use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::SystemTime;

use rustls::crypto::CryptoProvider;
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::version::{TLS12, TLS13};
use rustls::{RootCertStore, ServerConfig, SupportedCipherSuite};
use strait_broker_core::principal::{self, ANONYMOUS};
use strait_broker_core::topic_config::BrokerConfigs;
use strait_client::{ClientIdentity, Identity, SecurityError, system_trust, trusted_from_pem};
use strait_server::{ClientCertificates, TlsSetupError};
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

use crate::settings::{ClientAuth, IdentitySource, Listener, Settings, TlsSettings, TrustSource};
use crate::system::threads::blocking;

/// TLS can't be used with these settings.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    #[error(transparent)]
    Security(#[from] SecurityError),
    #[error("TLS: {0}")]
    Tls(#[from] rustls::Error),
    #[error("ssl.cipher.suites = {given}: none of these cipher suites is supported; expected any of {known}")]
    Ciphers { given: String, known: String },
    #[error("cannot set up the verification of client certificates: {0}")]
    Verifier(#[from] rustls::server::VerifierBuilderError),
}

/// TLS at one listener, for all its connections.
#[derive(Debug)]
pub(crate) struct Tls {
    broker: Arc<Settings>,
    listener: Listener,
    current: Mutex<Current>,
}

#[derive(Debug)]
struct Current {
    settings: TlsSettings,
    /// What the settings are from: they may change while the broker runs.
    configs: Arc<BrokerConfigs>,
    config: Arc<ServerConfig>,
    /// Times and lengths of its files when they were read.
    files: Vec<FileState>,
}

/// When a file was changed and how long it is; None where it can't be seen.
type FileState = Option<(SystemTime, u64)>;

impl Tls {
    /// Reads everything from the files that the settings of a listener name. Blocks.
    pub(crate) fn new(
        (broker, configs): (Arc<Settings>, Arc<BrokerConfigs>),
        listener: Listener,
        settings: TlsSettings,
    ) -> Result<Self, TlsError> {
        let files = states(&settings);
        let current = Mutex::new(Current { config: config(&settings)?, settings, configs, files });
        Ok(Self { broker, listener, current })
    }

    /// Whether the files can be used. Blocks.
    pub(crate) fn check(settings: &TlsSettings) -> Result<(), TlsError> {
        config(settings).map(drop)
    }

    /// The certificate as it is in its files. Where they can't be used this is logged once, and the last good one stays
    /// in use.
    fn config(&self) -> Arc<ServerConfig> {
        let mut current = self.current.lock().unwrap_or_else(PoisonError::into_inner);
        let configs = self.broker.in_force();
        let is_changed = !Arc::ptr_eq(&configs, &current.configs);
        if is_changed {
            match self.broker.as_if_started(&configs).tls(&self.listener) {
                Ok(settings) => current.settings = settings,
                Err(error) => {
                    tracing::warn!(%error, "the updated TLS settings are invalid; keeping the previous settings")
                }
            }
            current.configs = configs;
        }
        let files = states(&current.settings);
        if is_changed || files != current.files {
            match blocking(|| config(&current.settings)) {
                Ok(config) => {
                    tracing::info!("reloaded the listener's TLS certificates");
                    current.config = config;
                }
                Err(error) => {
                    tracing::warn!(%error, "the updated TLS certificates are invalid; keeping the previous certificates")
                }
            }
            current.files = files;
        }
        Arc::clone(&current.config)
    }

    /// The handshake with a client.
    pub(crate) async fn accept(&self, stream: TcpStream) -> io::Result<TlsStream<TcpStream>> {
        TlsAcceptor::from(self.config()).accept(stream).await
    }

    /// The principal of a client by its certificate. None: no mapping rule matches.
    pub(crate) fn principal(&self, stream: &TlsStream<TcpStream>) -> Option<String> {
        let shown = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
        let Some(certificate) = shown else { return Some(ANONYMOUS.to_owned()) };
        let current = self.current.lock().unwrap_or_else(PoisonError::into_inner);
        let name = current.settings.principals.name(&principal::subject(certificate)?)?;
        Some(format!("User:{name}"))
    }
}

fn states(settings: &TlsSettings) -> Vec<FileState> {
    let state = |path: &PathBuf| {
        let metadata = path.metadata().ok()?;
        Some((metadata.modified().ok()?, metadata.len()))
    };
    files(settings).iter().map(state).collect()
}

fn files(settings: &TlsSettings) -> Vec<PathBuf> {
    let mut files = Vec::new();
    match &settings.identity {
        IdentitySource::Files(ClientIdentity::Store { store, .. }) => files.push(store.file.clone()),
        IdentitySource::Files(ClientIdentity::Pem { certificate_file, key_file, .. }) => {
            files.extend([certificate_file.clone(), key_file.clone()]);
        }
        IdentitySource::Text { .. } => {}
    }
    if let TrustSource::File(store) = &settings.trust {
        files.push(store.file.clone());
    }
    files
}

fn config(settings: &TlsSettings) -> Result<Arc<ServerConfig>, TlsError> {
    let Identity { chain, key } = match &settings.identity {
        IdentitySource::Files(files) => files.read()?,
        IdentitySource::Text { chain, key, key_password } => {
            Identity::from_pem("ssl.keystore.key", chain, key, key_password.as_ref())?
        }
    };
    let versions = [(settings.has_tls_1_3, &TLS13), (settings.has_tls_1_2, &TLS12)];
    let versions = versions.into_iter().filter_map(|(is_on, version)| is_on.then_some(version)).collect();
    let provider = provider(&settings.ciphers)?;
    let clients = match settings.client_auth {
        ClientAuth::None => ClientCertificates::None,
        ClientAuth::Requested => ClientCertificates::Requested(roots(&settings.trust)?),
        ClientAuth::Required => ClientCertificates::Required(roots(&settings.trust)?),
    };
    let tls = strait_server::TlsSettings { chain, key, clients, versions, provider };
    tls.server_config().map_err(|error| match error {
        TlsSetupError::Tls(error) => error.into(),
        TlsSetupError::Verifier(error) => error.into(),
    })
}

/// With those ciphers only that are named, or all.
fn provider(names: &[String]) -> Result<CryptoProvider, TlsError> {
    let mut provider = default_provider();
    if names.is_empty() {
        return Ok(provider);
    }
    // Java names those of TLS 1.3 without their version.
    let java = |suite: &SupportedCipherSuite| format!("{:?}", suite.suite()).replace("TLS13_", "TLS_");
    let known = provider.cipher_suites.iter().map(java).collect::<Vec<_>>().join(", ");
    provider.cipher_suites.retain(|suite| names.contains(&java(suite)));
    match provider.cipher_suites.is_empty() {
        true => Err(TlsError::Ciphers { given: names.join(","), known }),
        false => Ok(provider),
    }
}

fn roots(trust: &TrustSource) -> Result<RootCertStore, TlsError> {
    let trusted = match trust {
        TrustSource::System => return Ok(system_trust()?),
        TrustSource::File(store) => store.trusted()?,
        TrustSource::Text(text) => trusted_from_pem("ssl.truststore.certificates", text)?,
    };
    let mut roots = RootCertStore::empty();
    for certificate in trusted {
        roots.add(certificate)?;
    }
    Ok(roots)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ciphers_have_javas_names() {
        let kept = |names: &[&str]| {
            let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
            provider(&names).map(|provider| provider.cipher_suites.len())
        };
        let known =
            ["TLS_AES_256_GCM_SHA384", "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "TLS_RSA_WITH_NULL_MD5"];
        assert_eq!(kept(&known).expect("two of them"), 2);
        assert!(kept(&[]).expect("all") > 2);
        let error = kept(&known[2..]).expect_err("none").to_string();
        assert!(error.contains("TLS_AES_256_GCM_SHA384"), "{error}");
    }
}

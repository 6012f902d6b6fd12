//! The TLS settings of a listener, and the configuration that rustls gets from them.

use std::sync::Arc;

use rustls::crypto::CryptoProvider;
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::{NoClientAuth, VerifierBuilderError, WebPkiClientVerifier};
use rustls::{ALL_VERSIONS, RootCertStore, ServerConfig, SupportedProtocolVersion};

/// Whether clients are asked for a certificate, and the authorities that may have issued it.
#[derive(Debug)]
pub enum ClientCertificates {
    None,
    Requested(RootCertStore),
    Required(RootCertStore),
}

/// How a listener encrypts its connections.
#[derive(Debug)]
pub struct TlsSettings {
    pub chain: Vec<CertificateDer<'static>>,
    pub key: PrivateKeyDer<'static>,
    pub clients: ClientCertificates,
    pub versions: Vec<&'static SupportedProtocolVersion>,
    /// It has the cipher suites.
    pub provider: CryptoProvider,
}

/// The settings cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum TlsSetupError {
    #[error(transparent)]
    Tls(#[from] rustls::Error),
    #[error("cannot set up the verification of client certificates: {0}")]
    Verifier(#[from] VerifierBuilderError),
}

impl TlsSettings {
    /// Offers all versions and cipher suites, and asks clients for no certificate.
    pub fn new(chain: Vec<CertificateDer<'static>>, key: PrivateKeyDer<'static>) -> Self {
        Self {
            chain,
            key,
            clients: ClientCertificates::None,
            versions: ALL_VERSIONS.to_vec(),
            provider: default_provider(),
        }
    }

    pub fn server_config(self) -> Result<Arc<ServerConfig>, TlsSetupError> {
        let trusting = |roots| {
            WebPkiClientVerifier::builder_with_provider(Arc::new(roots), Arc::new(default_provider()))
        };
        let verifier = match self.clients {
            ClientCertificates::None => Arc::new(NoClientAuth),
            ClientCertificates::Requested(roots) => trusting(roots).allow_unauthenticated().build()?,
            ClientCertificates::Required(roots) => trusting(roots).build()?,
        };
        let builder = ServerConfig::builder_with_provider(Arc::new(self.provider))
            .with_protocol_versions(&self.versions)?;
        Ok(Arc::new(builder.with_client_cert_verifier(verifier).with_single_cert(self.chain, self.key)?))
    }
}

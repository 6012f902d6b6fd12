//! How a broker's certificate is verified, and which one the client presents.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{WantsClientCert, verify_server_cert_signed_by_trust_anchor};
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::crypto::{CryptoProvider, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{ClientConfig, ConfigBuilder, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};

use super::SecurityError;
use super::files::{matching_files, unusable};
use super::inline_pem::InlinePem;
use super::key_store::{ClientIdentity, Identity, Store};

/// TLS settings of a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TlsConfig {
    pub trust: Trust,
    /// The client's certificate, for brokers that require mutual TLS.
    pub identity: Option<ClientIdentity>,
    /// Whether the broker's certificate must match the host name.
    pub verify_hostname: bool,
}

impl Default for TlsConfig {
    fn default() -> Self {
        Self { trust: Trust::System, identity: None, verify_hostname: true }
    }
}

/// The certificate authorities that are trusted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Trust {
    /// Those of the operating system.
    System,
    Store(Store),
    /// Those of several files; names may contain `*` and `?`.
    Files(Vec<PathBuf>),
}

impl TlsConfig {
    /// Reads all files that the settings name, except those that `inline` replaces.
    pub(crate) fn client_config(&self, inline: Option<&InlinePem>) -> Result<ClientConfig, SecurityError> {
        let builder = self.with_trust(inline)?;
        let inline = inline.map(InlinePem::read_identity).transpose()?.flatten();
        let (Identity { chain, key }, file) = match (inline, &self.identity) {
            (Some(identity), _) => (identity, Path::new(InlinePem::IDENTITY)),
            (None, Some(identity)) => (identity.read()?, identity.file()),
            (None, None) => return Ok(builder.with_no_client_auth()),
        };
        builder.with_client_auth_cert(chain, key).map_err(|error| unusable(file, &error.to_string()))
    }

    /// The same with the certificate of somebody else, or with none.
    pub(crate) fn client_config_for(
        &self,
        inline: Option<&InlinePem>,
        identity: Option<Identity>,
    ) -> Result<ClientConfig, SecurityError> {
        let builder = self.with_trust(inline)?;
        let Some(Identity { chain, key }) = identity else { return Ok(builder.with_no_client_auth()) };
        builder
            .with_client_auth_cert(chain, key)
            .map_err(|error| unusable(Path::new("the client's certificate"), &error.to_string()))
    }

    fn with_trust(
        &self,
        inline: Option<&InlinePem>,
    ) -> Result<ConfigBuilder<ClientConfig, WantsClientCert>, SecurityError> {
        let roots = match inline.map(InlinePem::read_trusted).transpose()?.flatten() {
            Some(certificates) => {
                let mut roots = RootCertStore::empty();
                let added = certificates.into_iter().try_for_each(|certificate| roots.add(certificate));
                added.map_err(|error| unusable(Path::new(InlinePem::TRUSTED), &error.to_string()))?;
                roots
            }
            None => roots(&self.trust)?,
        };
        let provider = Arc::new(default_provider());
        let builder = ClientConfig::builder_with_provider(provider.clone())
            .with_safe_default_protocol_versions()
            .map_err(|error| SecurityError::NoSystemTrust { reason: error.to_string() })?;
        Ok(match self.verify_hostname {
            true => builder.with_root_certificates(roots),
            false => {
                let verifier = AnyHostname { roots, provider };
                builder.dangerous().with_custom_certificate_verifier(Arc::new(verifier))
            }
        })
    }
}

/// The certificates of all trusted authorities.
pub(super) fn roots(trust: &Trust) -> Result<RootCertStore, SecurityError> {
    let mut roots = RootCertStore::empty();
    let mut add = |store: &Store| {
        for certificate in store.trusted()? {
            roots.add(certificate).map_err(|error| unusable(&store.file, &error.to_string()))?;
        }
        Ok(())
    };
    match trust {
        Trust::Store(store) => add(store)?,
        Trust::Files(paths) => {
            for path in paths {
                for file in matching_files(path)? {
                    add(&Store { file, password: None })?;
                }
            }
        }
        Trust::System => {
            let found = rustls_native_certs::load_native_certs();
            roots.add_parsable_certificates(found.certs);
            if roots.is_empty() {
                let reasons: Vec<String> = found.errors.iter().map(ToString::to_string).collect();
                return Err(SecurityError::NoSystemTrust { reason: reasons.join("; ") });
            }
        }
    }
    Ok(roots)
}

/// Accepts a certificate of a trusted authority for any host name.
#[derive(Debug)]
struct AnyHostname {
    roots: RootCertStore,
    provider: Arc<CryptoProvider>,
}

impl ServerCertVerifier for AnyHostname {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let certificate = ParsedCertificate::try_from(end_entity)?;
        let algorithms = self.provider.signature_verification_algorithms.all;
        verify_server_cert_signed_by_trust_anchor(&certificate, &self.roots, intermediates, now, algorithms)?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let algorithms = &self.provider.signature_verification_algorithms;
        verify_tls12_signature(message, certificate, signed, algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let algorithms = &self.provider.signature_verification_algorithms;
        verify_tls13_signature(message, certificate, signed, algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}

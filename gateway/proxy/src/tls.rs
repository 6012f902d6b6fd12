//! TLS towards clients: the name that a client asks for, and the identity in its certificate.

use std::sync::Arc;

use fancy_regex::Regex;
use rustls::pki_types::CertificateDer;
use rustls::{RootCertStore, ServerConfig};
use strait_client::Identity;
use strait_http::{Reloaded, Source};
use strait_replicator_core::selection::full_match;
use strait_replicator_flow::configuration::GatewayTls;
use strait_server::{ClientCertificates, TlsSettings};
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

use crate::connection::Closed;
use crate::issuer::{Issuer, Subject};
use crate::metrics::Reason;

/// What the files of `[gateway.tls]` have.
struct Loaded {
    config: Arc<ServerConfig>,
    issuer: Option<Arc<Issuer>>,
}

/// TLS at all ports of the gateway. Its files are read again when they change.
pub(crate) struct Tls {
    loaded: Arc<Reloaded<Loaded>>,
    subjects: Vec<Regex>,
}

/// A client whose certificate the gateway has verified.
pub(crate) struct CertifiedClient {
    subject: Subject,
    issuer: Arc<Issuer>,
}

impl CertifiedClient {
    /// A new certificate with the client's subject, for one connection to a broker.
    pub(crate) fn identity(&self) -> Result<Identity, Closed> {
        self.issuer.issue(&self.subject).map_err(|error| {
            Closed::new(Reason::Certificate, format!("failed to issue a certificate: {error}"))
        })
    }
}

impl Tls {
    /// Reads the files for the first time. Blocks.
    pub(crate) fn new(settings: &GatewayTls) -> Result<Self, String> {
        let subjects = settings
            .client_subjects
            .iter()
            .map(|pattern| full_match(pattern).map_err(|error| error.to_string()))
            .collect::<Result<_, _>>()?;
        let (files, settings) = (settings.files(), settings.clone());
        let source = Source::new(files, move || load(&settings).map_err(|error| error.to_string()));
        Ok(Self { loaded: Arc::new(Reloaded::new("the gateway's certificates", source)?), subjects })
    }

    pub(crate) async fn accept(
        &self,
        stream: TcpStream,
    ) -> Result<(TlsStream<TcpStream>, Option<CertifiedClient>), Closed> {
        let loaded = self.loaded.current().await;
        let stream = TlsAcceptor::from(Arc::clone(&loaded.config))
            .accept(stream)
            .await
            .map_err(|error| Closed::of_client(&error, Reason::Tls))?;
        let Some(issuer) = loaded.issuer.clone() else { return Ok((stream, None)) };
        let subject = self.allowed_subject(stream.get_ref().1.peer_certificates().and_then(<[_]>::first))?;
        Ok((stream, Some(CertifiedClient { subject, issuer })))
    }

    /// The issuer could vouch for any subject, including that of a super user. So only the configured ones pass.
    fn allowed_subject(&self, certificate: Option<&CertificateDer<'_>>) -> Result<Subject, Closed> {
        let subject = certificate.and_then(|certificate| Subject::of(certificate).ok());
        let subject = subject.ok_or_else(|| {
            Closed::new(Reason::Certificate, "the client's certificate has no subject that can be read")
        })?;
        let name = subject.to_string();
        match self.subjects.iter().any(|pattern| pattern.is_match(&name).unwrap_or(false)) {
            true => Ok(subject),
            false => Err(Closed::new(
                Reason::Certificate,
                format!("gateway.tls.client_subjects does not allow the subject {name:?}"),
            )),
        }
    }
}

fn load(settings: &GatewayTls) -> Result<Loaded, Box<dyn std::error::Error>> {
    let Identity { chain, key } = settings.identity()?;
    let mut tls = TlsSettings::new(chain, key);
    if let Some(authorities) = settings.client_authorities() {
        let mut roots = RootCertStore::empty();
        authorities.trusted()?.into_iter().try_for_each(|authority| roots.add(authority))?;
        tls.clients = ClientCertificates::Required(roots);
    }
    Ok(Loaded {
        config: tls.server_config()?,
        issuer: settings.issuer()?.map(Issuer::new).transpose()?.map(Arc::new),
    })
}

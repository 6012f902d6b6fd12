//! TLS towards clients: the name that a client asks for, and the identity in its certificate.

use std::sync::{Arc, Mutex};

use fancy_regex::Regex;
use rustls::client::verify_server_name;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::server::ParsedCertificate;
use rustls::{RootCertStore, ServerConfig};
use strait_client::Identity;
use strait_failover::gateways::Certificate;
use strait_http::{Reloaded, Source};
use strait_replicator_core::selection::full_match;
use strait_replicator_flow::configuration::GatewayTls;
use strait_server::{ClientCertificates, TlsSettings};
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;
use x509_cert::der::Decode;

use crate::connection::Closed;
use crate::instance::lock;
use crate::issuer::{Issuer, Subject};
use crate::metrics::Reason;

/// What the files of `[gateway.tls]` have.
struct Loaded {
    config: Arc<ServerConfig>,
    issuer: Option<Arc<Issuer>>,
    certificates: Vec<Certificate>,
}

/// TLS at all ports of the gateway. Its files are read again when they change.
pub(crate) struct Tls {
    loaded: Arc<Reloaded<Loaded>>,
    subjects: Vec<Regex>,
    last_subject: Mutex<Option<Arc<Subject>>>,
}

/// A client whose certificate the gateway has verified.
pub(crate) struct CertifiedClient {
    subject: Arc<Subject>,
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
    /// Reads the files for the first time. Blocks. `address` is the one that the gateway advertises.
    pub(crate) fn new(settings: &GatewayTls, address: &str) -> Result<Self, String> {
        let subjects = settings
            .client_subjects
            .iter()
            .map(|pattern| full_match(pattern).map_err(|error| error.to_string()))
            .collect::<Result<_, _>>()?;
        let (files, settings) = (settings.files(), settings.clone());
        let host = address.rsplit_once(':').unwrap_or_default().0.replace("{id}", "1");
        let source = Source::new(files, move || load(&settings, &host).map_err(|error| error.to_string()));
        Ok(Self {
            loaded: Arc::new(Reloaded::new("the gateway's certificates", source)?),
            subjects,
            last_subject: Mutex::default(),
        })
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
        let subject = Arc::clone(lock(&self.last_subject).insert(Arc::new(subject)));
        Ok((stream, Some(CertifiedClient { subject, issuer })))
    }

    /// The last client that has presented a certificate, with the issuer of the present files.
    pub(crate) async fn last_client(&self) -> Option<CertifiedClient> {
        let issuer = self.loaded.current().await.issuer.clone()?;
        Some(CertifiedClient { subject: lock(&self.last_subject).clone()?, issuer })
    }

    /// The certificates that the gateway presents to its clients and to the brokers.
    pub(crate) async fn certificates(&self) -> Vec<Certificate> {
        self.loaded.current().await.certificates.clone()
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

/// The certificates in the file that `key` names.
fn describe(key: &str, chain: &[CertificateDer<'_>], lacks_name: Option<String>) -> Option<Certificate> {
    Some(Certificate { key: key.to_owned(), ends_at_ms: chain.iter().filter_map(end_of).min()?, lacks_name })
}

fn end_of(certificate: &CertificateDer<'_>) -> Option<i64> {
    let end = x509_cert::Certificate::from_der(certificate).ok()?.tbs_certificate().validity().not_after;
    end.to_unix_duration().as_millis().try_into().ok()
}

fn is_valid_for(certificate: &CertificateDer<'_>, host: &str) -> bool {
    let parsed = ParsedCertificate::try_from(certificate).ok().zip(ServerName::try_from(host).ok());
    parsed.is_some_and(|(certificate, name)| verify_server_name(&certificate, &name).is_ok())
}

fn load(settings: &GatewayTls, host: &str) -> Result<Loaded, Box<dyn std::error::Error>> {
    let Identity { chain, key } = settings.identity()?;
    let issuer = settings.issuer()?;
    let lacks_name = (!chain.first().is_some_and(|own| is_valid_for(own, host))).then(|| host.to_owned());
    let own = describe("certificate_file", &chain, lacks_name);
    let of_issuer =
        issuer.as_ref().and_then(|issuer| describe("issuer_certificate_file", &issuer.chain, None));
    let mut tls = TlsSettings::new(chain, key);
    if let Some(authorities) = settings.client_authorities() {
        let mut roots = RootCertStore::empty();
        authorities.trusted()?.into_iter().try_for_each(|authority| roots.add(authority))?;
        tls.clients = ClientCertificates::Required(roots);
    }
    Ok(Loaded {
        config: tls.server_config()?,
        issuer: issuer.map(Issuer::new).transpose()?.map(Arc::new),
        certificates: own.into_iter().chain(of_issuer).collect(),
    })
}

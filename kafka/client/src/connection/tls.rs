//! The TLS handshake of a connection.

use std::io;
use std::sync::Arc;

use rustls::AlertDescription;
use rustls::pki_types::{CertificateDer, ServerName};
use tokio::io::BufReader;
use tokio_rustls::TlsConnector;

use crate::error::ConnectionError;
use crate::security::{Identity, InlinePem, SecurityError, TlsConfig};
use crate::transport::BoxedStream;

/// Without a buffer below it, rustls makes a system call for every 4 KiB that it reads.
const READ_BUFFER: usize = 64 << 10;
/// Encrypted bytes that one system call may write. They take memory only while they wait.
const WRITE_BUFFER: usize = 256 << 10;

/// A stream to a broker.
pub(super) struct Opened {
    pub(super) stream: BoxedStream,
    /// What the broker presented, its own certificate first; none without TLS.
    pub(super) certificates: Vec<CertificateDer<'static>>,
}

/// Whose certificate the broker gets.
pub(super) enum Presented {
    /// That of the settings, if they have one.
    Own,
    Other(Option<Identity>),
}

/// Encrypts a stream to `address` and verifies the broker's certificate.
pub(super) async fn connect(
    tls: &TlsConfig,
    inline: Option<&InlinePem>,
    presented: Presented,
    address: &str,
    stream: BoxedStream,
) -> Result<Opened, ConnectionError> {
    let own = |source| ConnectionError::Security { address: address.to_owned(), source };
    let (read, inline, name) = (tls.clone(), inline.cloned(), server_name(address).map_err(own)?);
    let config = tokio::task::spawn_blocking(move || match presented {
        Presented::Own => read.client_config(inline.as_ref()),
        Presented::Other(identity) => read.client_config_for(inline.as_ref(), identity),
    })
    .await
    .map_err(|error| io_failure(address, io::Error::other(error)))?
    .map_err(own)?;
    let stream = BufReader::with_capacity(READ_BUFFER, stream);
    match TlsConnector::from(Arc::new(config)).connect(name, stream).await {
        Ok(mut stream) => {
            stream.get_mut().1.set_buffer_limit(Some(WRITE_BUFFER));
            let presented = stream.get_ref().1.peer_certificates().unwrap_or_default();
            let certificates = presented.iter().map(|certificate| certificate.clone().into_owned()).collect();
            Ok(Opened { stream: Box::new(stream), certificates })
        }
        Err(error) => Err(io_failure(address, error)),
    }
}

fn io_failure(address: &str, source: io::Error) -> ConnectionError {
    let address = address.to_owned();
    if is_refusal(&source) {
        let reason = format!("TLS: {source}");
        return ConnectionError::Unauthorized { address, reason };
    }
    ConnectionError::Tls { address, source }
}

/// Whether the broker rejected the client's certificate, or requires one.
pub(super) fn is_refusal(error: &io::Error) -> bool {
    let inner = error.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>());
    let Some(rustls::Error::AlertReceived(alert)) = inner else { return false };
    matches!(
        alert,
        AlertDescription::CertificateRequired
            | AlertDescription::BadCertificate
            | AlertDescription::NoCertificate
            | AlertDescription::UnsupportedCertificate
            | AlertDescription::CertificateRevoked
            | AlertDescription::CertificateExpired
            | AlertDescription::CertificateUnknown
            | AlertDescription::UnknownCA
            | AlertDescription::AccessDenied
    )
}

/// The host of `host:port`, without the brackets of an IPv6 address.
pub(super) fn host_of(address: &str) -> &str {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    host.trim_start_matches('[').trim_end_matches(']')
}

fn server_name(address: &str) -> Result<ServerName<'static>, SecurityError> {
    let host = host_of(address);
    ServerName::try_from(host.to_owned()).map_err(|_| SecurityError::NoServerName { host: host.to_owned() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_is_the_host_of_the_address() {
        for (address, name) in
            [("kafka-1:9092", "kafka-1"), ("127.0.0.1:1", "127.0.0.1"), ("[::1]:9092", "::1")]
        {
            assert_eq!(server_name(address).expect("a name").to_str(), name);
        }
        assert!(server_name("no host:9092").is_err());
    }
}

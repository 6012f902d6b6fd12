//! The certificate with which Strait logs in to a cluster.

use strait_client::{ClientConfig, InlinePem};
use x509_cert::Certificate;
use x509_cert::der::Decode;

/// Strait's client certificate in DER. It reads files, and may block.
pub fn own_certificate(config: &ClientConfig) -> Option<Vec<u8>> {
    let inline = config.transport.inline_pem().map(InlinePem::read_identity).and_then(Result::ok).flatten();
    let identity = inline.or_else(|| config.security.tls.as_ref()?.identity.as_ref()?.read().ok())?;
    Some(identity.chain.first()?.to_vec())
}

/// The subject of that certificate, such as `CN=strait,O=Example`.
pub(super) fn own_subject(config: &ClientConfig) -> Option<String> {
    Some(Certificate::from_der(&own_certificate(config)?).ok()?.tbs_certificate().subject().to_string())
}

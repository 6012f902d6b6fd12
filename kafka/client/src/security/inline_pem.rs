//! Certificates and keys as PEM text in the settings (KIP-651).

use rustls::pki_types::CertificateDer;

use super::key_store::{Identity, trusted_from_pem};
use super::{Secret, SecretSource, SecurityError};

/// PEM texts that replace the trusted certificates or the identity of a [`TlsConfig`](super::TlsConfig). As in Kafka's
/// clients, any white space may replace their line breaks.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InlinePem {
    /// The certificates of the trusted authorities.
    pub trusted: Option<String>,
    /// The client's certificate chain and its private key.
    pub identity: Option<(String, SecretSource)>,
    pub key_password: Option<SecretSource>,
}

impl InlinePem {
    /// What errors report in place of a file name for the trusted certificates.
    pub const TRUSTED: &str = "the inline PEM of the trusted certificates";
    /// What errors report in place of a file name for the client's certificate and key.
    pub const IDENTITY: &str = "the inline PEM of the client's certificate and key";

    pub(super) fn read_trusted(&self) -> Result<Option<Vec<CertificateDer<'static>>>, SecurityError> {
        self.trusted.as_ref().map(|text| trusted_from_pem(Self::TRUSTED, &with_line_breaks(text))).transpose()
    }

    /// The client's certificate and key, if they are inline.
    pub fn read_identity(&self) -> Result<Option<Identity>, SecurityError> {
        let Some((chain, key)) = &self.identity else { return Ok(None) };
        let key = Secret::new(with_line_breaks(key.read()?.expose()));
        let password = self.key_password.as_ref().map(SecretSource::read).transpose()?;
        Identity::from_pem(Self::IDENTITY, &with_line_breaks(chain), &key, password.as_ref()).map(Some)
    }
}

/// Restores the lines of each section. Text outside the sections is dropped.
fn with_line_breaks(text: &str) -> String {
    const LINE: usize = 64;
    let mut out = String::with_capacity(text.len() * 2);
    for section in text.split("-----BEGIN ").skip(1) {
        let Some((label, rest)) = section.split_once("-----") else { continue };
        let Some((body, _)) = rest.split_once("-----END ") else { continue };
        out.push_str(&format!("-----BEGIN {label}-----"));
        for (index, letter) in body.chars().filter(|letter| !letter.is_whitespace()).enumerate() {
            if index % LINE == 0 {
                out.push('\n');
            }
            out.push(letter);
        }
        out.push_str(&format!("\n-----END {label}-----\n"));
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_white_space_may_replace_line_breaks() {
        let chain = include_str!("../../tests/security/stores/certificate.pem");
        let key = include_str!("../../tests/security/stores/key.pem");
        let expected = Identity::from_pem("files", chain, &Secret::new(key.to_owned()), None).expect("PEM");
        for space in ["\n", " ", "\r\n\t  ", ""] {
            let key = SecretSource::Value(Secret::new(key.replace('\n', space)));
            let chain = chain.replace('\n', space);
            let pem =
                InlinePem { trusted: Some(chain.clone()), identity: Some((chain, key)), key_password: None };
            let identity = pem.read_identity().expect("read").expect("inline");
            assert_eq!((&identity.chain, &identity.key), (&expected.chain, &expected.key), "{space:?}");
            assert_eq!(pem.read_trusted().expect("read").as_ref(), Some(&expected.chain));
        }
    }

    #[test]
    fn text_without_a_certificate_is_refused() {
        let pem = InlinePem {
            trusted: Some("-----BEGIN CERTIFICATE----- AAAA".to_owned()),
            ..InlinePem::default()
        };
        let error = pem.read_trusted().expect_err("truncated").to_string();
        assert!(error.starts_with(InlinePem::TRUSTED), "{error}");
    }
}

//! Issues the short-lived certificates with which the gateway connects to brokers on behalf of its clients.
//!
//! A broker derives the principal from the subject, so that is copied byte for byte. Certificate builders rebuild a subject from its
//! attributes, and lose repeated ones such as `DC`. That is why this file puts the few fields of RFC 5280 together itself.

use std::fmt;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use aws_lc_rs::encoding::AsDer;
use aws_lc_rs::signature::{ECDSA_P256_SHA256_ASN1_SIGNING, EcdsaKeyPair, KeyPair};
use rustls::SignatureScheme;
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer};
use rustls::sign::{CertifiedKey, SigningKey};
use strait_client::Identity;
use x509_cert::Certificate;
use x509_cert::der::asn1::{Any, BitString, ObjectIdentifier, OctetString, Uint};
use x509_cert::der::{Decode, Encode, Tag, TagNumber};
use x509_cert::name::Name;
use x509_cert::time::Time;

/// A certificate is checked only in the handshake. The margin on both sides is for a broker whose clock differs.
const MARGIN: Duration = Duration::from_secs(15 * 60);

/// The schemes with which an authority can sign, each with its algorithm and whether that has a NULL parameter.
const SCHEMES: [(SignatureScheme, &str, bool); 5] = [
    (SignatureScheme::RSA_PKCS1_SHA256, "1.2.840.113549.1.1.11", true),
    (SignatureScheme::ECDSA_NISTP256_SHA256, "1.2.840.10045.4.3.2", false),
    (SignatureScheme::ECDSA_NISTP384_SHA384, "1.2.840.10045.4.3.3", false),
    (SignatureScheme::ECDSA_NISTP521_SHA512, "1.2.840.10045.4.3.4", false),
    (SignatureScheme::ED25519, "1.3.101.112", false),
];
const EXTENDED_KEY_USAGE: &str = "2.5.29.37";
const CLIENT_AUTHENTICATION: &str = "1.3.6.1.5.5.7.3.2";
/// Version 3 of X.509.
const VERSION: u8 = 2;

type Error = Box<dyn std::error::Error + Send + Sync>;

/// The subject of a client's certificate.
pub(crate) struct Subject(Name);

/// An authority that the brokers trust, and the one key for which it issues certificates. That key never leaves the process.
pub(crate) struct Issuer {
    chain: Vec<CertificateDer<'static>>,
    name: Name,
    signer: Arc<dyn SigningKey>,
    public_key: Vec<u8>,
    private_key: PrivatePkcs8KeyDer<'static>,
}

impl Subject {
    pub(crate) fn of(certificate: &[u8]) -> Result<Self, Error> {
        Ok(Self(Certificate::from_der(certificate)?.tbs_certificate().subject().clone()))
    }
}

/// As RFC 4514 writes it, and as Kafka's principals have it: `CN=billing,O=Example`.
impl fmt::Display for Subject {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(formatter)
    }
}

fn sequence(parts: &[Vec<u8>]) -> Result<Vec<u8>, Error> {
    Ok(Any::new(Tag::Sequence, parts.concat())?.to_der()?)
}

fn explicit(number: u32, value: Vec<u8>) -> Result<Vec<u8>, Error> {
    Ok(Any::new(Tag::ContextSpecific { constructed: true, number: TagNumber(number) }, value)?.to_der()?)
}

fn identifier(text: &str) -> Result<Vec<u8>, Error> {
    Ok(ObjectIdentifier::new(text).map_err(|error| error.to_string())?.to_der()?)
}

impl Issuer {
    pub(crate) fn new(authority: Identity) -> Result<Self, String> {
        Self::try_new(authority)
            .map_err(|error| format!("gateway.tls.issuer_key_file cannot issue certificates: {error}"))
    }

    fn try_new(Identity { chain, key }: Identity) -> Result<Self, Error> {
        let name = Subject::of(chain.first().ok_or("there is no certificate")?)?.0;
        let signer = default_provider().key_provider.load_private_key(key)?;
        CertifiedKey::new(chain.clone(), Arc::clone(&signer)).keys_match()?;
        let pair = EcdsaKeyPair::generate(&ECDSA_P256_SHA256_ASN1_SIGNING)?;
        let (public_key, private_key) =
            (pair.public_key().as_der()?.as_ref().to_vec(), pair.to_pkcs8v1()?.as_ref().to_vec().into());
        Ok(Self { chain, name, signer, public_key, private_key })
    }

    pub(crate) fn issue(&self, subject: &Subject) -> Result<Identity, Error> {
        let signer = SCHEMES.iter().find_map(|(scheme, name, has_null)| {
            Some((self.signer.choose_scheme(&[*scheme])?, name, *has_null))
        });
        let (signer, algorithm, has_null) =
            signer.ok_or("the issuer's key is not an RSA, ECDSA or Ed25519 key")?;
        let algorithm =
            sequence(&[identifier(algorithm)?, if has_null { Any::null().to_der()? } else { Vec::new() }])?;
        let (mut serial, now) = ([0; 16], SystemTime::now());
        getrandom::fill(&mut serial).map_err(|error| error.to_string())?;
        let usage = OctetString::new(sequence(&[identifier(CLIENT_AUTHENTICATION)?])?)?.to_der()?;
        let signed = sequence(&[
            explicit(0, VERSION.to_der()?)?,
            Uint::new(&serial)?.to_der()?,
            algorithm.clone(),
            self.name.to_der()?,
            sequence(&[Time::try_from(now - MARGIN)?.to_der()?, Time::try_from(now + MARGIN)?.to_der()?])?,
            subject.0.to_der()?,
            self.public_key.clone(),
            explicit(3, sequence(&[sequence(&[identifier(EXTENDED_KEY_USAGE)?, usage])?])?)?,
        ])?;
        let signature = BitString::from_bytes(&signer.sign(&signed)?)?.to_der()?;
        let certificate = CertificateDer::from(sequence(&[signed, algorithm, signature])?);
        Ok(Identity {
            chain: [certificate].into_iter().chain(self.chain.iter().cloned()).collect(),
            key: self.private_key.clone_key().into(),
        })
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use rustls::RootCertStore;
    use rustls::pki_types::pem::PemObject;
    use rustls::pki_types::{PrivateKeyDer, UnixTime};
    use rustls::server::WebPkiClientVerifier;

    use super::*;

    fn self_signed(key: &str, subject: &str) -> Identity {
        let arguments = format!("req -x509 -nodes -keyout - -subj {subject} -newkey {key}");
        let pem = Command::new("openssl").args(arguments.split(' ')).output().expect("openssl").stdout;
        Identity {
            chain: vec![CertificateDer::from_pem_slice(&pem).expect("a certificate")],
            key: PrivateKeyDer::from_pem_slice(&pem).expect("a key"),
        }
    }

    #[test]
    fn every_kind_of_authority_issues_a_short_lived_certificate_with_the_clients_subject() {
        let client = self_signed("ed25519", "/DC=example/DC=shop/OU=a/OU=b/CN=billing");
        let subject = Subject::of(&client.chain[0]).expect("a subject");
        assert_eq!(subject.to_string(), "CN=billing,OU=b,OU=a,DC=shop,DC=example");
        let curve = |name| format!("ec -pkeyopt ec_paramgen_curve:{name}");
        for key in ["rsa:2048", "ed25519", &curve("P-256"), &curve("P-384"), &curve("P-521")] {
            let (authority, mut roots) = (self_signed(key, "/CN=issuer"), RootCertStore::empty());
            roots.add(authority.chain[0].clone()).expect("an authority");
            let verifier =
                WebPkiClientVerifier::builder_with_provider(roots.into(), default_provider().into());
            let verifier = verifier.build().expect("a verifier");
            let issued = Issuer::new(authority).expect("an issuer").issue(&subject).expect("a certificate");
            let is_valid_after = |wait| {
                let now = Duration::from_secs(UnixTime::now().as_secs());
                verifier
                    .verify_client_cert(&issued.chain[0], &[], UnixTime::since_unix_epoch(now + wait))
                    .is_ok()
            };
            assert_eq!([Duration::ZERO, MARGIN * 2].map(is_valid_after), [true, false], "{key}");
            assert_eq!(Subject::of(&issued.chain[0]).expect("a subject").0, subject.0, "{key}");
        }
    }

    #[test]
    fn a_key_that_belongs_to_another_certificate_is_refused() {
        let [one, other] = [(); 2].map(|()| self_signed("ed25519", "/CN=issuer"));
        let error = Issuer::new(Identity { chain: one.chain, key: other.key }).err().expect("an error");
        assert!(error.starts_with("gateway.tls.issuer_key_file cannot issue"), "{error}");
    }
}

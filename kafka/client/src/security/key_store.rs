//! Certificates and keys in files of PEM, PKCS#12 and JKS. The first bytes of a file decide its format.

use std::path::{Path, PathBuf};

use p12_keystore::{KeyStore, Pkcs12Archive, Pkcs12ImportPolicy};
use pkcs8::{EncryptedPrivateKeyInfoRef, SecretDocument};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer};

use super::SecurityError;
use super::files::{self, unusable};
use super::jks;
use super::secret::{Secret, SecretSource};

/// A file of certificates or keys: PEM, PKCS#12 or JKS.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Store {
    pub file: PathBuf,
    pub password: Option<SecretSource>,
}

/// The files of the client's certificate and key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClientIdentity {
    Pem {
        certificate_file: PathBuf,
        key_file: PathBuf,
        key_password: Option<SecretSource>,
    },
    /// Without `key_password` the key has the password of the store.
    Store {
        store: Store,
        key_password: Option<SecretSource>,
    },
}

impl Store {
    /// The certificates of a trust store.
    pub fn trusted(&self) -> Result<Vec<CertificateDer<'static>>, SecurityError> {
        let (path, bytes) = (&self.file, files::read(&self.file)?);
        let password = self.password.as_ref().map(SecretSource::read).transpose()?;
        let found: Vec<Vec<u8>> = match format_of(path, &bytes)? {
            Format::Pem => return pem_certificates(path, &bytes),
            Format::Jks => {
                jks::read(&bytes, password.as_ref().map(Secret::expose))
                    .map_err(|error| unusable(path, &error.to_string()))?
                    .trusted
            }
            Format::Pkcs12 => {
                let archive = Pkcs12Archive::from_pkcs12(&bytes, expose(password.as_ref()))
                    .map_err(|error| unusable(path, &error.to_string()))?;
                let trusted = archive.certs.iter().filter(|bag| bag.local_key_id.is_none());
                trusted.map(|bag| bag.cert.as_der().to_vec()).collect()
            }
        };
        match found.is_empty() {
            true => Err(unusable(path, "it contains no trusted certificate")),
            false => Ok(found.into_iter().map(CertificateDer::from).collect()),
        }
    }

    /// The first key of a key store with its certificates.
    fn identity(&self, key_password: Option<&SecretSource>) -> Result<Identity, SecurityError> {
        let (path, bytes) = (&self.file, files::read(&self.file)?);
        let password = self.password.as_ref().map(SecretSource::read).transpose()?;
        let key_password = match key_password {
            Some(source) => Some(source.read()?),
            None => password.clone(),
        };
        match format_of(path, &bytes)? {
            Format::Pem => Ok(Identity {
                chain: pem_certificates(path, &bytes)?,
                key: pem_key(path, &bytes, key_password.as_ref())?,
            }),
            Format::Pkcs12 => pkcs12_identity(path, &bytes, expose(password.as_ref())),
            Format::Jks => {
                let refused = |error: jks::JksError| unusable(path, &error.to_string());
                let store = jks::read(&bytes, password.as_ref().map(Secret::expose)).map_err(refused)?;
                let entry = store.keys.first().ok_or_else(|| unusable(path, "it contains no private key"))?;
                let key = entry.open(expose(key_password.as_ref())).map_err(refused)?;
                let chain = entry.chain.iter().cloned().map(CertificateDer::from).collect();
                Ok(Identity { chain, key: PrivatePkcs8KeyDer::from(key.to_vec()).into() })
            }
        }
    }
}

impl ClientIdentity {
    /// Reads certificate and key from their files.
    pub fn read(&self) -> Result<Identity, SecurityError> {
        match self {
            Self::Pem { certificate_file, key_file, key_password } => {
                let key_password = key_password.as_ref().map(SecretSource::read).transpose()?;
                let chain = pem_certificates(certificate_file, &files::read(certificate_file)?)?;
                let key = pem_key(key_file, &files::read(key_file)?, key_password.as_ref())?;
                Ok(Identity { chain, key })
            }
            Self::Store { store, key_password } => store.identity(key_password.as_ref()),
        }
    }

    pub(super) fn file(&self) -> &Path {
        match self {
            Self::Pem { certificate_file, .. } => certificate_file,
            Self::Store { store, .. } => &store.file,
        }
    }
}

/// The client's certificate with its chain, and its key.
#[derive(Debug)]
pub struct Identity {
    pub chain: Vec<CertificateDer<'static>>,
    pub key: PrivateKeyDer<'static>,
}

impl Identity {
    /// Reads certificates and key from PEM text; errors report `name` as its source.
    pub fn from_pem(
        name: &str,
        chain: &str,
        key: &Secret,
        key_password: Option<&Secret>,
    ) -> Result<Self, SecurityError> {
        let path = Path::new(name);
        let chain = pem_certificates(path, chain.as_bytes())?;
        Ok(Self { chain, key: pem_key(path, key.expose().as_bytes(), key_password)? })
    }
}

/// Reads certificates from PEM text; errors report `name` as its source.
pub fn trusted_from_pem(name: &str, text: &str) -> Result<Vec<CertificateDer<'static>>, SecurityError> {
    pem_certificates(Path::new(name), text.as_bytes())
}

/// Reads a private key from PEM text, which may be encrypted; errors report `name` as its source.
pub fn private_key_from_pem(
    name: &Path,
    text: &Secret,
    password: Option<&Secret>,
) -> Result<PrivateKeyDer<'static>, SecurityError> {
    pem_key(name, text.expose().as_bytes(), password)
}

enum Format {
    Pem,
    Pkcs12,
    Jks,
}

fn format_of(path: &Path, bytes: &[u8]) -> Result<Format, SecurityError> {
    match bytes {
        [0xfe, 0xed, 0xfe, 0xed, ..] => Ok(Format::Jks),
        [0xce, 0xce, 0xce, 0xce, ..] => Err(unusable(
            path,
            "JCEKS key stores are not supported; convert it with `keytool -importkeystore -deststoretype PKCS12`",
        )),
        [0x30, ..] => Ok(Format::Pkcs12),
        _ if bytes.windows(11).any(|window| window == b"-----BEGIN ") => Ok(Format::Pem),
        _ => Err(unusable(path, "it is not in PEM, PKCS#12 or JKS format")),
    }
}

fn pkcs12_identity(path: &Path, bytes: &[u8], password: &str) -> Result<Identity, SecurityError> {
    let store = KeyStore::from_pkcs12(bytes, password, Pkcs12ImportPolicy::Strict)
        .map_err(|error| unusable(path, &error.to_string()))?;
    let (_, entry) = store
        .private_key_chain()
        .ok_or_else(|| unusable(path, "it contains no private key with a certificate"))?;
    let chain = entry.certs().iter().map(|certificate| CertificateDer::from(certificate.as_der().to_vec()));
    let key = PrivatePkcs8KeyDer::from(entry.key().as_der().to_vec());
    Ok(Identity { chain: chain.collect(), key: key.into() })
}

fn pem_certificates(path: &Path, bytes: &[u8]) -> Result<Vec<CertificateDer<'static>>, SecurityError> {
    let certificates: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(bytes).collect();
    match certificates {
        Ok(certificates) if certificates.is_empty() => Err(unusable(path, "it contains no PEM certificate")),
        Ok(certificates) => Ok(certificates),
        Err(error) => Err(unusable(path, &error.to_string())),
    }
}

fn pem_key(
    path: &Path,
    bytes: &[u8],
    password: Option<&Secret>,
) -> Result<PrivateKeyDer<'static>, SecurityError> {
    let text = std::str::from_utf8(bytes).map_err(|error| unusable(path, &error.to_string()))?;
    if text.contains("Proc-Type: 4,ENCRYPTED") {
        return Err(unusable(
            path,
            "its private key uses legacy PEM encryption; convert it with `openssl pkcs8 -topk8`",
        ));
    }
    let Some(encrypted) = text.find("-----BEGIN ENCRYPTED PRIVATE KEY-----") else {
        return PrivateKeyDer::from_pem_slice(bytes).map_err(|error| unusable(path, &error.to_string()));
    };
    let password =
        password.ok_or_else(|| unusable(path, "its key is encrypted and no key password is given"))?;
    let end = "-----END ENCRYPTED PRIVATE KEY-----";
    let section = text[encrypted..].find(end).map(|length| &text[encrypted..encrypted + length + end.len()]);
    let section = section.ok_or_else(|| unusable(path, "its key is truncated"))?;
    let (_, document) =
        SecretDocument::from_pem(section).map_err(|error| unusable(path, &error.to_string()))?;
    let key = EncryptedPrivateKeyInfoRef::try_from(document.as_bytes())
        .and_then(|encrypted| encrypted.decrypt(password.expose()))
        .map_err(|error| unusable(path, &format!("its key can't be decrypted: {error}")))?;
    Ok(PrivatePkcs8KeyDer::from(key.as_bytes().to_vec()).into())
}

fn expose(password: Option<&Secret>) -> &str {
    password.map_or("", Secret::expose)
}

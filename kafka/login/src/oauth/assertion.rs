//! JWT assertions (RFC 7523), read from a file or signed with RS256 or ES256.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use aws_lc_rs::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jsonwebtoken::EncodingKey;
use pkcs8::PrivateKeyInfoRef;
use serde_json::{Map, Value, json};
use strait_client::{Secret, SecretSource, SecurityError, private_key_from_pem};

use super::token::unix_seconds;

/// `nbf` is this many seconds in the past, for a server whose clock is behind.
const CLOCK_SKEW_SECONDS: u64 = 60;

/// A JWT by which the client proves its identity to the token endpoint.
#[derive(Clone, Debug, PartialEq)]
pub enum Assertion {
    /// Another program writes it, such as Kubernetes. The file is read for each request.
    File(PathBuf),
    Signed(SigningKey),
}

/// A private key, and the content of the assertions that it signs.
#[derive(Clone, Debug, PartialEq)]
pub struct SigningKey {
    /// PEM. An RSA key signs with RS256, and a P-256 key with ES256.
    pub file: PathBuf,
    pub password: Option<SecretSource>,
    /// Such as `iss`, `sub` and `aud`. The claims `iat`, `nbf`, `exp` and `jti` are always added.
    pub claims: BTreeMap<String, String>,
    /// JSON with the objects `header` and `payload`, whose members are added (KIP-1139).
    pub template_file: Option<PathBuf>,
    pub lifetime: Duration,
}

impl SigningKey {
    fn sign(&self) -> Result<Secret, SecurityError> {
        let pem = SecretSource::File(self.file.clone()).read()?;
        let password = self.password.as_ref().map(SecretSource::read).transpose()?;
        let signer = Signer::new(&self.file, &pem, password.as_ref())?;
        let [header, template] = self.template_file.as_deref().map(template).transpose()?.unwrap_or_default();
        let mut claims: Map<String, Value> =
            self.claims.iter().map(|(name, value)| (name.clone(), value.as_str().into())).collect();
        claims.extend(template);
        signer.assertion(header, claims, self.lifetime)
    }
}

impl Assertion {
    pub(super) fn current(&self) -> Result<Secret, SecurityError> {
        match self {
            Self::File(file) => {
                Ok(Secret::new(SecretSource::File(file.clone()).read()?.expose().trim().to_owned()))
            }
            Self::Signed(key) => key.sign(),
        }
    }
}

/// The header and the claims of a template.
fn template(file: &Path) -> Result<[Map<String, Value>; 2], SecurityError> {
    let text = SecretSource::File(file.to_owned()).read()?;
    let invalid = || unusable(file, "expected JSON with the objects `header` and `payload`");
    let mut parts: Map<String, Value> = serde_json::from_str(text.expose()).map_err(|_| invalid())?;
    let mut part = |name| match parts.remove(name) {
        None => Ok(Map::new()),
        Some(Value::Object(members)) => Ok(members),
        Some(_) => Err(invalid()),
    };
    let found = [part("header")?, part("payload")?];
    if parts.is_empty() { Ok(found) } else { Err(invalid()) }
}

fn unusable(file: &Path, reason: &str) -> SecurityError {
    SecurityError::Unusable { file: file.to_owned(), reason: reason.to_owned() }
}

pub(super) struct Signer<'a> {
    algorithm: &'static str,
    key: EncodingKey,
    /// Where the key comes from.
    file: &'a Path,
}

impl<'a> Signer<'a> {
    pub(super) fn new(
        file: &'a Path,
        pem: &Secret,
        password: Option<&Secret>,
    ) -> Result<Self, SecurityError> {
        let key = private_key_from_pem(file, pem, password)?;
        let der = key.secret_der();
        // The library takes an EC key only in PKCS#8, and an RSA key only in PKCS#1. It checks the key when it signs.
        let p256 = EcdsaKeyPair::from_private_key_der(&ECDSA_P256_SHA256_FIXED_SIGNING, der).ok();
        let (algorithm, key) = match p256.and_then(|key| key.to_pkcs8v1().ok()) {
            Some(pkcs8) => ("ES256", EncodingKey::from_ec_der(pkcs8.as_ref())),
            None => {
                let pkcs1 = PrivateKeyInfoRef::try_from(der).map_or(der, |info| info.private_key.as_bytes());
                ("RS256", EncodingKey::from_rsa_der(pkcs1))
            }
        };
        Ok(Self { algorithm, key, file })
    }

    /// Adds the algorithm, the times and a unique id, which servers need to detect a replay, and signs the result.
    pub(super) fn assertion(
        &self,
        mut header: Map<String, Value>,
        mut claims: Map<String, Value>,
        lifetime: Duration,
    ) -> Result<Secret, SecurityError> {
        header.insert("alg".to_owned(), self.algorithm.into());
        header.entry("typ").or_insert("JWT".into());
        let header = serde_json::from_value(header.into()).map_err(|error| {
            unusable(self.file, &format!("the header of the assertion that it signs is invalid: {error}"))
        })?;
        let (now, mut id) = (unix_seconds(), [0; 16]);
        aws_lc_rs::rand::fill(&mut id).map_err(|_| SecurityError::NoRandomness)?;
        let added = [
            ("iat", json!(now)),
            ("nbf", json!(now.saturating_sub(CLOCK_SKEW_SECONDS))),
            ("exp", json!(now.saturating_add(lifetime.as_secs()))),
            ("jti", json!(URL_SAFE_NO_PAD.encode(id))),
        ];
        claims.extend(added.map(|(name, value)| (name.to_owned(), value)));
        jsonwebtoken::encode(&header, &claims, &self.key).map(Secret::new).map_err(|_| {
            unusable(self.file, "expected an RSA key of at least 2048 bits, or an EC key on the curve P-256")
        })
    }
}

#[cfg(test)]
pub(super) mod tests {
    use aws_lc_rs::encoding::AsDer;
    use aws_lc_rs::rsa::KeySize;
    use aws_lc_rs::signature::{
        ECDSA_P256_SHA256_FIXED, KeyPair, RSA_PKCS1_2048_8192_SHA256, RsaKeyPair, UnparsedPublicKey,
    };
    use base64::engine::general_purpose::STANDARD;

    use super::*;

    fn pem(der: &[u8]) -> String {
        format!("-----BEGIN PRIVATE KEY-----\n{}\n-----END PRIVATE KEY-----\n", STANDARD.encode(der))
    }

    /// A private key in PEM, and its public key.
    pub(in crate::oauth) fn p256() -> (String, UnparsedPublicKey<Vec<u8>>) {
        let key = EcdsaKeyPair::generate(&ECDSA_P256_SHA256_FIXED_SIGNING).expect("a key");
        let public = UnparsedPublicKey::new(&ECDSA_P256_SHA256_FIXED, key.public_key().as_ref().to_vec());
        (pem(key.to_pkcs8v1().expect("PKCS#8").as_ref()), public)
    }

    pub(in crate::oauth) fn rsa() -> (String, UnparsedPublicKey<Vec<u8>>) {
        let key = RsaKeyPair::generate(KeySize::Rsa2048).expect("a key");
        let public = UnparsedPublicKey::new(&RSA_PKCS1_2048_8192_SHA256, key.public_key().as_ref().to_vec());
        (pem(key.as_der().expect("PKCS#8").as_ref()), public)
    }

    /// The header and the claims of a JWT whose signature is valid.
    pub(in crate::oauth) fn verified(jwt: &str, public: &UnparsedPublicKey<Vec<u8>>) -> [Value; 2] {
        let decode = |part: &str| URL_SAFE_NO_PAD.decode(part).expect("Base64");
        let (signed, signature) = jwt.rsplit_once('.').expect("three parts");
        public.verify(signed.as_bytes(), &decode(signature)).expect("a valid signature");
        let (header, claims) = signed.split_once('.').expect("three parts");
        [header, claims].map(|part| serde_json::from_slice(&decode(part)).expect("JSON"))
    }

    #[test]
    fn the_key_decides_the_algorithm() {
        let folder = tempfile::tempdir().expect("a folder");
        let (file, template) = (folder.path().join("key.pem"), folder.path().join("template.json"));
        std::fs::write(&template, r#"{"header":{"kid":"k1","own":[1]},"payload":{"aud":["a","b"]}}"#)
            .expect("written");
        for ((pem, public), algorithm) in [(rsa(), "RS256"), (p256(), "ES256")] {
            std::fs::write(&file, pem).expect("written");
            let claims = [("iss".to_owned(), "strait".to_owned())].into();
            let key = SigningKey {
                file: file.clone(),
                password: None,
                claims,
                template_file: Some(template.clone()),
                lifetime: Duration::from_secs(300),
            };
            let sign = || verified(key.sign().expect("signed").expose(), &public);
            let [header, claims] = sign();
            assert_eq!(header, json!({ "alg": algorithm, "typ": "JWT", "kid": "k1", "own": [1] }));
            assert_eq!((&claims["iss"], &claims["aud"]), (&json!("strait"), &json!(["a", "b"])));
            let issued = claims["iat"].as_u64().expect("a time");
            assert_eq!((&claims["nbf"], &claims["exp"]), (&json!(issued - 60), &json!(issued + 300)));
            assert_ne!(claims["jti"], sign()[1]["jti"]);
        }
    }

    #[test]
    fn a_template_has_a_header_and_a_payload_only() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        for text in ["", "[]", r#"{"header":1}"#, r#"{"iss":"strait"}"#] {
            std::fs::write(file.path(), text).expect("written");
            assert!(template(file.path()).is_err(), "{text}");
        }
    }
}

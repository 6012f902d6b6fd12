//! Public keys in JSON (RFC 7517, 7518): RSA, and elliptic curves of 256 bits.

use jsonwebtoken::jwk::{AlgorithmParameters, EllipticCurve, Jwk, PublicKeyUse};
use jsonwebtoken::{Algorithm, DecodingKey};
use serde_json::Value;

use super::JwtError;

/// Keys that can't be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KeySetError {
    #[error("invalid JSON key set: {reason}")]
    Malformed { reason: String },
    #[error("the JSON Web Key Set contains no key for RS256 or ES256")]
    Empty,
}

/// Keys by which tokens are checked.
#[derive(Clone, Debug)]
pub struct KeySet {
    keys: Vec<Key>,
}

#[derive(Clone, Debug)]
struct Key {
    id: Option<String>,
    algorithm: Algorithm,
    material: DecodingKey,
}

impl KeySet {
    /// Reads `{"keys": [...]}`. Keys of other kinds and for other uses are left out.
    pub fn parse(text: &[u8]) -> Result<Self, KeySetError> {
        let malformed = |reason: String| KeySetError::Malformed { reason };
        let set: Value = serde_json::from_slice(text).map_err(|error| malformed(error.to_string()))?;
        let listed = set.get("keys").and_then(Value::as_array);
        let listed = listed.ok_or_else(|| malformed("the `keys` array is missing".to_owned()))?;
        let keys: Vec<Key> = listed.iter().filter_map(Key::read).collect();
        if keys.is_empty() { Err(KeySetError::Empty) } else { Ok(Self { keys }) }
    }

    /// Checks a signature by the key that is named, or else by any that fits.
    pub(super) fn verify(
        &self,
        (algorithm, key_id): (&str, Option<&str>),
        signed: &[u8],
        signature: &str,
    ) -> Result<(), JwtError> {
        let Ok(algorithm @ (Algorithm::RS256 | Algorithm::ES256)) = algorithm.parse() else {
            return Err(JwtError::Algorithm { found: algorithm.to_owned() });
        };
        let is_meant =
            |key: &&Key| key.algorithm == algorithm && (key_id.is_none() || key.id.as_deref() == key_id);
        let has_signed = |key: &Key| {
            jsonwebtoken::crypto::verify(signature, signed, &key.material, algorithm).unwrap_or(false)
        };
        if self.keys.iter().filter(is_meant).any(has_signed) { Ok(()) } else { Err(JwtError::Signature) }
    }
}

impl Key {
    fn read(json: &Value) -> Option<Self> {
        let key: Jwk = serde_json::from_value(json.clone()).ok()?;
        let algorithm = match &key.algorithm {
            AlgorithmParameters::RSA(_) => Algorithm::RS256,
            AlgorithmParameters::EllipticCurve(point) if point.curve == EllipticCurve::P256 => {
                Algorithm::ES256
            }
            _ => return None,
        };
        let material = DecodingKey::from_jwk(&key).ok()?;
        let is_for_signatures =
            key.common.public_key_use.is_none_or(|purpose| purpose == PublicKeyUse::Signature)
                && key.common.key_algorithm.is_none_or(|named| named == algorithm.into());
        is_for_signatures.then_some(Self { id: key.common.key_id, algorithm, material })
    }
}

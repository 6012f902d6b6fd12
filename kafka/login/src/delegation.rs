//! SCRAM with a delegation token (KIP-48).

use strait_client::{Credentials, Login, Preparing, ScramHash, SecretSource, SecurityError};

/// A login with a delegation token. Whoever created the token must renew it.
#[derive(Debug)]
pub struct DelegationToken {
    hash: ScramHash,
    id: String,
    hmac: SecretSource,
}

impl DelegationToken {
    /// `hmac` is in Base64, as `kafka-delegation-tokens.sh` prints it.
    pub fn new(hash: ScramHash, id: String, hmac: SecretSource) -> Self {
        Self { hash, id, hmac }
    }
}

impl Login for DelegationToken {
    fn mechanism(&self) -> &'static str {
        match self.hash {
            ScramHash::Sha256 => "SCRAM-SHA-256",
            ScramHash::Sha512 => "SCRAM-SHA-512",
        }
    }

    fn prepare<'a>(&'a self, _host: &'a str) -> Preparing<'a> {
        Box::pin(async {
            Ok(Credentials::DelegationToken { hash: self.hash, id: self.id.clone(), hmac: self.hmac.read()? })
        })
    }

    fn check(&self) -> Result<(), SecurityError> {
        self.hmac.read().map(drop)
    }
}

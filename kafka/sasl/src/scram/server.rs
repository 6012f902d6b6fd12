//! The server's two steps.

use aws_lc_rs::constant_time::verify_slices_are_equal;

use super::credential::{ScramCredential, ScramMechanism};
use super::message::{ClientFinal, ClientFirst, ScramError, server_final, server_first};

/// The client sent its first message.
#[derive(Debug)]
pub(crate) struct ScramFirst(ClientFirst);

/// The client knows the salt and has to prove that it knows the password.
#[derive(Debug)]
pub(crate) struct ScramServer {
    mechanism: ScramMechanism,
    username: String,
    nonce: String,
    /// First messages of both sides.
    exchanged: String,
    credential: ScramCredential,
    is_known: bool,
}

impl ScramFirst {
    pub(crate) fn parse(message: &[u8]) -> Result<Self, ScramError> {
        ClientFirst::parse(message).map(Self)
    }

    pub(crate) fn username(&self) -> &str {
        &self.0.username
    }

    /// The salt of the user. One that is not known gets a salt too, and fails at the end as with a wrong password.
    pub(crate) fn answer(
        self,
        mechanism: ScramMechanism,
        credential: Option<ScramCredential>,
        server_nonce: &str,
        secret: &[u8],
    ) -> Result<(ScramServer, String), ScramError> {
        let ClientFirst { identity, username, nonce, is_token, bare } = self.0;
        if !identity.is_empty() && identity != username {
            return Err(ScramError::OtherIdentity);
        }
        let is_usable = |credential: &ScramCredential| {
            !is_token && credential.iterations >= ScramMechanism::LEAST_ITERATIONS
        };
        let unknown_user = ScramCredential::of_unknown_user(mechanism, secret, &username);
        let credential = credential.filter(is_usable);
        let is_known = credential.is_some();
        let credential = credential.unwrap_or(unknown_user);
        let nonce = format!("{nonce}{server_nonce}");
        let answer = server_first(&nonce, &credential.salt, credential.iterations);
        let exchanged = format!("{bare},{answer}");
        Ok((ScramServer { mechanism, username, nonce, exchanged, credential, is_known }, answer))
    }
}

impl ScramServer {
    /// Checks the proof; returns the name and the response by which the client knows the broker.
    pub(crate) fn finish(
        self,
        message: &[u8],
        allows_nonce_prefix: bool,
    ) -> Result<(String, String), ScramError> {
        let message = ClientFinal::parse(message)?;
        if !message
            .nonce
            .strip_suffix(&self.nonce)
            .is_some_and(|prefix| prefix.is_empty() || allows_nonce_prefix)
        {
            return Err(ScramError::Nonce);
        }
        let signed = format!("{},{}", self.exchanged, message.without_proof);
        let signature = self.mechanism.hmac(&self.credential.stored_key, signed.as_bytes());
        let client_key: Vec<u8> =
            message.proof.iter().zip(&signature).map(|(proof, signature)| proof ^ signature).collect();
        let stored_key = self.mechanism.hash(&client_key);
        let is_proved = message.proof.len() == signature.len()
            && verify_slices_are_equal(&stored_key, &self.credential.stored_key).is_ok();
        match (self.is_known, is_proved) {
            (true, true) => {
                let signature = self.mechanism.hmac(&self.credential.server_key, signed.as_bytes());
                Ok((self.username, server_final(&signature)))
            }
            (true, false) => Err(ScramError::WrongPassword),
            (false, _) => Err(ScramError::UnknownUser),
        }
    }
}

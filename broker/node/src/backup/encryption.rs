//! Encrypted files. Each append is one frame: its length, a random nonce, and the bytes under AES-256-GCM. Each
//! generation has a key of its own, from the passphrase by PBKDF2.

use std::num::NonZeroU32;

use aws_lc_rs::aead::{AES_256_GCM, Aad, NONCE_LEN, Nonce, RandomizedNonceKey};
use aws_lc_rs::pbkdf2;
use strait_client::Secret;

use super::error::BackupError;

const ITERATIONS: NonZeroU32 = NonZeroU32::new(600_000).expect("not zero");

pub(super) struct Key(RandomizedNonceKey);

impl Key {
    pub(super) fn derive(passphrase: &Secret, salt: &str) -> Result<Self, BackupError> {
        let mut key = [0; 32];
        pbkdf2::derive(
            pbkdf2::PBKDF2_HMAC_SHA256,
            ITERATIONS,
            salt.as_bytes(),
            passphrase.expose().as_bytes(),
            &mut key,
        );
        RandomizedNonceKey::new(&AES_256_GCM, &key).map(Self).map_err(|_| BackupError::Encryption)
    }

    /// One frame.
    pub(super) fn encrypt(&self, mut bytes: Vec<u8>) -> Result<Vec<u8>, BackupError> {
        let nonce =
            self.0.seal_in_place_append_tag(Aad::empty(), &mut bytes).map_err(|_| BackupError::Encryption)?;
        let nonce: &[u8; NONCE_LEN] = nonce.as_ref();
        Ok([&(bytes.len() as u64).to_be_bytes()[..], nonce, &bytes].concat())
    }

    /// The contents of the frames before the first one that can't be decrypted.
    pub(super) fn decrypt(&self, mut frames: &mut [u8]) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(frames.len());
        while let Some((contents, rest)) = self.decrypt_frame(frames) {
            bytes.extend_from_slice(contents);
            frames = rest;
        }
        bytes
    }

    fn decrypt_frame<'a>(&self, frames: &'a mut [u8]) -> Option<(&'a [u8], &'a mut [u8])> {
        let (length, rest) = frames.split_first_chunk_mut()?;
        let (nonce, rest) = rest.split_first_chunk_mut()?;
        let (sealed, rest) = rest.split_at_mut_checked(usize::try_from(u64::from_be_bytes(*length)).ok()?)?;
        Some((self.0.open_in_place(Nonce::assume_unique_for_key(*nonce), Aad::empty(), sealed).ok()?, rest))
    }
}

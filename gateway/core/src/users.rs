//! The users of the logins file, with what is needed to check their passwords.

use std::collections::BTreeMap;

use strait_sasl::scram::{ScramCredential, ScramMechanism};

/// It has no `Debug`, because it holds passwords.
pub struct Users {
    /// The salts of SCRAM follow from it, also for users that do not exist.
    secret: [u8; 32],
    accounts: BTreeMap<String, Account>,
}

#[derive(Clone)]
pub(crate) struct Account {
    pub(crate) password: String,
    pub(crate) scram: BTreeMap<ScramMechanism, ScramCredential>,
}

impl Users {
    /// Nobody can log in yet. `secret` must be random.
    pub fn new(secret: [u8; 32]) -> Self {
        Self { secret, accounts: BTreeMap::new() }
    }

    /// Exactly these names with their passwords. Each new password takes milliseconds to hash. That happens here, because a slow first
    /// login would reveal that its user exists.
    pub fn replaced_by<'a>(&self, passwords: impl IntoIterator<Item = (&'a str, &'a str)>) -> Self {
        let accounts = passwords.into_iter().map(|(name, password)| {
            let hashed = |hash| (hash, ScramCredential::of_password(hash, &self.secret, name, password));
            let unchanged = self.accounts.get(name).filter(|account| account.password == password);
            let account = unchanged.cloned().unwrap_or_else(|| Account {
                password: password.to_owned(),
                scram: [ScramMechanism::Sha256, ScramMechanism::Sha512].map(hashed).into(),
            });
            (name.to_owned(), account)
        });
        Self { secret: self.secret, accounts: accounts.collect() }
    }

    pub(crate) fn secret(&self) -> &[u8] {
        &self.secret
    }

    pub(crate) fn account(&self, name: &str) -> Option<&Account> {
        self.accounts.get(name)
    }
}

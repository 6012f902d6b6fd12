//! How Strait authenticates with a cluster.

use std::collections::BTreeMap;
use std::path::PathBuf;

use strait_client::{SaslConfig, ScramHash, SecretSource, is_sasl_extension};

use super::check::Keys;
use super::secret::Secret;
use crate::configuration::key::{choice, keys};

keys! {
    /// A mechanism and what it needs.
    pub struct Sasl in "clusters.ALIAS.sasl." {
        required "SASL" {
            /// SASL mechanism.
            mechanism: Mechanism, example: "\"SCRAM-SHA-512\"";
        }

        "SASL" {
            /// User name.
            username: Option<String> = None, allowed: "a name; none with OAUTHBEARER", example: "\"strait\"";
            /// Password of the user.
            password: Option<Secret> = None,
                allowed: "the secret itself or `${env:NAME}`; none with OAUTHBEARER", example: "\"${env:EAST_PASSWORD}\"";
            /// File with the password of the user.
            password_file: Option<PathBuf> = None, allowed: "a file", example: "\"east.password\"";
            /// File with a token that another program renews. Read at each authentication.
            token_file: Option<PathBuf> = None, allowed: "a file, with OAUTHBEARER", example: "\"east.token\"";
            /// SASL extensions that are sent with the token (KIP-342).
            extensions: BTreeMap<String, String> = BTreeMap::new(),
                allowed: "names of letters, each with a text, with OAUTHBEARER",
                example: "{ logicalCluster = \"lkc-1\" }";
        }
    }
}

choice! {
    /// How Strait authenticates.
    pub enum Mechanism {
        Plain = "PLAIN",
        ScramSha256 = "SCRAM-SHA-256",
        ScramSha512 = "SCRAM-SHA-512",
        OauthBearer = "OAUTHBEARER",
    }
}

impl Sasl {
    pub(super) fn files(&self) -> [(&'static str, Option<&PathBuf>); 2] {
        [("password_file", self.password_file.as_ref()), ("token_file", self.token_file.as_ref())]
    }

    pub(super) fn secrets(&self) -> [(&'static str, Option<&Secret>); 1] {
        [("password", self.password.as_ref())]
    }

    pub(super) fn validate(&self, keys: &mut Keys<'_>) {
        let has_user = self.mechanism != Mechanism::OauthBearer;
        let username = self.username.as_deref().unwrap_or_default();
        let (text, file) = (self.password.as_ref(), self.password_file.as_ref());
        keys.password("password", text, file, has_user);
        if has_user {
            if username.is_empty() {
                keys.problem("username", &"\"\"", "a name");
            }
            if text.is_none() && file.is_none() {
                keys.problem("password", &"nothing", "password or password_file");
            }
            if let Some(file) = &self.token_file {
                keys.problem("token_file", &file.display(), "only with mechanism OAUTHBEARER");
            }
            for (name, value) in &self.extensions {
                keys.problem(&format!("extensions.{name}"), value, "only with mechanism OAUTHBEARER");
            }
        } else {
            if !username.is_empty() {
                keys.problem("username", &username, "none with mechanism OAUTHBEARER");
            }
            if self.token_file.is_none() {
                keys.problem("token_file", &"nothing", "a file");
            }
            for (name, value) in
                self.extensions.iter().filter(|(name, value)| !is_sasl_extension(name, value))
            {
                let allowed = "a name of letters, but not `auth`, with a text of ASCII";
                keys.problem(&format!("extensions.{name}"), value, allowed);
            }
        }
    }

    /// Keys that validation finds missing are empty here.
    pub(super) fn client(&self) -> SaslConfig {
        let username = self.username.clone().unwrap_or_default();
        let password = Secret::source(self.password.as_ref(), self.password_file.as_ref())
            .unwrap_or_else(|| SecretSource::File(PathBuf::new()));
        let scram = |hash| SaslConfig::Scram { hash, username: username.clone(), password: password.clone() };
        match self.mechanism {
            Mechanism::Plain => SaslConfig::Plain { username, password },
            Mechanism::ScramSha256 => scram(ScramHash::Sha256),
            Mechanism::ScramSha512 => scram(ScramHash::Sha512),
            Mechanism::OauthBearer => SaslConfig::OauthBearer {
                token_file: self.token_file.clone().unwrap_or_default(),
                extensions: self.extensions.clone(),
            },
        }
    }
}

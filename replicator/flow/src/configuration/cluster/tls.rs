//! How the stream to a cluster is encrypted.

use std::path::PathBuf;

use strait_client::{ClientIdentity, InlinePem, Store, TlsConfig, Trust};

use super::check::Keys;
use super::secret::Secret;
use crate::configuration::key::keys;

const STORE: &str = "a file in JKS, PKCS#12 or PEM";
const FILE: &str = "a file";

keys! {
    /// TLS. The table alone enables it, even if it is empty.
    pub struct Tls in "clusters.ALIAS.tls." {
        "TLS" {
            /// Trusted certificates. If no key names any, Strait trusts the certificates of the system.
            ca_file: Option<PathBuf> = None, allowed: "a file in PEM; not with truststore_file", example: "\"ca.pem\"";
            /// Trusted certificates in several files.
            ca_files: Vec<PathBuf> = Vec::new(),
                allowed: "files in PEM, JKS or PKCS#12 without a password; `*` and `?` in their names; not with ca_file or \
                          truststore_file",
                example: "[\"/etc/strait/ca/*.crt\"]";
            /// Trusted certificates as text. Any white space may replace the line breaks.
            ca_pem: Option<String> = None, allowed: "PEM; not with another key for trusted certificates",
                example: "\"${env:CA_PEM}\"";
            /// Trusted certificates in a truststore.
            truststore_file: Option<PathBuf> = None, allowed: STORE, example: "\"trust.jks\"";
            /// Password of the truststore.
            truststore_password: Option<Secret> = None, example: "\"${env:TRUST_PASSWORD}\"";
            /// File with the password of the truststore.
            truststore_password_file: Option<PathBuf> = None, allowed: FILE, example: "\"trust.password\"";
            /// Strait's certificate, for brokers that require client authentication (mutual TLS).
            certificate_file: Option<PathBuf> = None, allowed: "a file in PEM, with key_file; not with keystore_file",
                example: "\"strait.pem\"";
            /// Private key of that certificate.
            key_file: Option<PathBuf> = None, allowed: "a file in PEM, with certificate_file", example: "\"strait.key\"";
            /// Strait's certificate chain as text.
            certificate_pem: Option<String> = None, allowed: "PEM, with key_pem; not with certificate_file or keystore_file",
                example: "\"${env:CERTIFICATE_PEM}\"";
            /// Private key of that certificate as text.
            key_pem: Option<Secret> = None, allowed: "PEM or `${env:NAME}`, with certificate_pem", example: "\"${env:KEY_PEM}\"";
            /// Password of the private key. In a keystore the default is the keystore's password.
            key_password: Option<Secret> = None, example: "\"${env:KEY_PASSWORD}\"";
            /// File with the password of the private key.
            key_password_file: Option<PathBuf> = None, allowed: FILE, example: "\"key.password\"";
            /// Strait's certificate and private key in a keystore.
            keystore_file: Option<PathBuf> = None, allowed: STORE, example: "\"strait.p12\"";
            /// Password of the keystore.
            keystore_password: Option<Secret> = None, example: "\"${env:STORE_PASSWORD}\"";
            /// File with the password of the keystore.
            keystore_password_file: Option<PathBuf> = None, allowed: FILE, example: "\"store.password\"";
            /// Checks that the broker's certificate was issued for the host to which Strait connects.
            verify_hostname: bool = true, example: "false";
        }
    }
}

impl Tls {
    /// Whether Strait presents a client certificate.
    pub(super) fn has_certificate(&self) -> bool {
        self.certificate_file.is_some() || self.certificate_pem.is_some() || self.keystore_file.is_some()
    }

    pub(super) fn files(&self) -> Vec<(&'static str, Option<&PathBuf>)> {
        let named = [
            ("ca_file", self.ca_file.as_ref()),
            ("certificate_file", self.certificate_file.as_ref()),
            ("key_file", self.key_file.as_ref()),
            ("key_password_file", self.key_password_file.as_ref()),
            ("truststore_file", self.truststore_file.as_ref()),
            ("truststore_password_file", self.truststore_password_file.as_ref()),
            ("keystore_file", self.keystore_file.as_ref()),
            ("keystore_password_file", self.keystore_password_file.as_ref()),
        ];
        named.into_iter().chain(self.ca_files.iter().map(|file| ("ca_files", Some(file)))).collect()
    }

    pub(super) fn secrets(&self) -> [(&'static str, Option<&Secret>); 4] {
        [
            ("key_pem", self.key_pem.as_ref()),
            ("key_password", self.key_password.as_ref()),
            ("truststore_password", self.truststore_password.as_ref()),
            ("keystore_password", self.keystore_password.as_ref()),
        ]
    }

    pub(super) fn validate(&self, keys: &mut Keys<'_>) {
        if let (Some(file), Some(_)) = (&self.ca_file, &self.truststore_file) {
            keys.problem("ca_file", &file.display(), "only one of ca_file and truststore_file");
        }
        if let Some(file) = self.ca_files.first()
            && (self.ca_file.is_some() || self.truststore_file.is_some())
        {
            keys.problem("ca_files", &file.display(), "only one of ca_file, ca_files and truststore_file");
        }
        if let (Some(file), Some(_)) = (&self.certificate_file, &self.keystore_file) {
            keys.problem(
                "certificate_file",
                &file.display(),
                "only one of certificate_file and keystore_file",
            );
        }
        match (&self.certificate_file, &self.key_file) {
            (Some(file), None) => {
                keys.problem("certificate_file", &file.display(), "together with key_file");
            }
            (None, Some(file)) => keys.problem("key_file", &file.display(), "together with certificate_file"),
            _ => {}
        }
        self.validate_inline(keys);
        let has_key = self.key_pem.is_some() || self.key_file.is_some() || self.keystore_file.is_some();
        keys.password("key_password", self.key_password.as_ref(), self.key_password_file.as_ref(), has_key);
        let (text, file) = (self.truststore_password.as_ref(), self.truststore_password_file.as_ref());
        keys.password("truststore_password", text, file, self.truststore_file.is_some());
        let (text, file) = (self.keystore_password.as_ref(), self.keystore_password_file.as_ref());
        keys.password("keystore_password", text, file, self.keystore_file.is_some());
    }

    fn validate_inline(&self, keys: &mut Keys<'_>) {
        // Somebody may have put a private key into the wrong key.
        const SHOWN: &str = "the text";
        if self.ca_pem.is_some() && self.trust() != Trust::System {
            keys.problem("ca_pem", &SHOWN, "only one of ca_pem, ca_file, ca_files and truststore_file");
        }
        keys.password("key_pem", self.key_pem.as_ref(), None, self.certificate_pem.is_some());
        if self.certificate_pem.is_some() && (self.key_pem.is_none() || self.identity().is_some()) {
            keys.problem(
                "certificate_pem",
                &SHOWN,
                "together with key_pem, and without certificate_file or keystore_file",
            );
        }
        for (key, text) in [("ca_pem", &self.ca_pem), ("certificate_pem", &self.certificate_pem)] {
            if text.as_ref().is_some_and(|text| text.contains("PRIVATE KEY")) {
                keys.problem(
                    key,
                    &SHOWN,
                    "certificates only, because this key is shown; a private key belongs in key_pem",
                );
            }
        }
    }

    pub(super) fn inline_pem(&self) -> InlinePem {
        InlinePem {
            trusted: self.ca_pem.clone(),
            identity: self.certificate_pem.clone().zip(self.key_pem.as_ref().map(Secret::source_of)),
            key_password: Secret::source(self.key_password.as_ref(), self.key_password_file.as_ref()),
        }
    }

    pub(super) fn client(&self) -> TlsConfig {
        TlsConfig { trust: self.trust(), identity: self.identity(), verify_hostname: self.verify_hostname }
    }

    fn trust(&self) -> Trust {
        let (text, file) = (self.truststore_password.as_ref(), self.truststore_password_file.as_ref());
        match (&self.ca_file, &self.truststore_file) {
            (Some(file), _) => Trust::Store(Store { file: file.clone(), password: None }),
            (None, Some(store)) => {
                Trust::Store(Store { file: store.clone(), password: Secret::source(text, file) })
            }
            (None, None) if self.ca_files.is_empty() => Trust::System,
            (None, None) => Trust::Files(self.ca_files.clone()),
        }
    }

    fn identity(&self) -> Option<ClientIdentity> {
        let key_password = Secret::source(self.key_password.as_ref(), self.key_password_file.as_ref());
        if let (Some(certificate_file), Some(key_file)) = (&self.certificate_file, &self.key_file) {
            let (certificate_file, key_file) = (certificate_file.clone(), key_file.clone());
            return Some(ClientIdentity::Pem { certificate_file, key_file, key_password });
        }
        let (text, file) = (self.keystore_password.as_ref(), self.keystore_password_file.as_ref());
        self.keystore_file.as_ref().map(|store| {
            let store = Store { file: store.clone(), password: Secret::source(text, file) };
            ClientIdentity::Store { store, key_password }
        })
    }
}

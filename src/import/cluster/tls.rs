//! Encryption: stores, passwords, names of hosts.

use serde_json::{Map, Value};

use super::super::settings::Reader;
use super::secret;

const STORES: [(&str, &str, &str); 2] = [
    ("ssl.truststore", "truststore_file", "truststore_password"),
    ("ssl.keystore", "keystore_file", "keystore_password"),
];
/// Names of our own, for files that Java's clients can't be given.
const PEM_FILES: [(&str, &str); 2] =
    [("pem.certificate.location", "certificate_file"), ("pem.key.location", "key_file")];
/// Certificates of several files, such as `*.crt` of a folder.
const TRUSTED_FILES: &str = "pem.trusted.locations";
/// Certificates as PEM text (KIP-651).
const INLINE: [(&str, &str); 2] =
    [("ssl.truststore.certificates", "ca_pem"), ("ssl.keystore.certificate.chain", "certificate_pem")];

pub(super) fn translate(reader: &mut Reader<'_>) -> Value {
    let mut tls = Map::new();
    for (prefix, file_key, password_key) in STORES {
        let kind = format!("{prefix}.type");
        let store = reader.text(&kind).unwrap_or_default().to_ascii_uppercase();
        if !matches!(store.as_str(), "" | "JKS" | "PKCS12" | "PEM") {
            reader.refuse(&kind, "expected JKS, PKCS12 or PEM; keytool -importkeystore converts others");
        }
        let Some(file) = reader.text(&format!("{prefix}.location")) else { continue };
        tls.insert(file_key.to_owned(), file.into());
        secret::put(reader, &format!("{prefix}.password"), &mut tls, password_key);
    }
    for (name, key) in INLINE {
        if let Some(text) = reader.text(name).filter(|text| !text.is_empty()) {
            tls.insert(key.to_owned(), text.into());
        }
    }
    secret::put(reader, "ssl.keystore.key", &mut tls, "key_pem");
    if tls.contains_key("keystore_file") || tls.contains_key("key_pem") {
        secret::put(reader, "ssl.key.password", &mut tls, "key_password");
    }
    for (name, key) in PEM_FILES {
        if let Some(file) = reader.text(name) {
            tls.insert(key.to_owned(), file.into());
        }
    }
    if let Some(files) = reader.list(TRUSTED_FILES) {
        tls.insert("ca_files".to_owned(), files.into());
    }
    if reader.text("ssl.engine.factory.class").is_some_and(|class| !class.is_empty()) {
        reader.refuse("ssl.engine.factory.class", "custom classes are not supported");
    }
    match reader
        .text("ssl.endpoint.identification.algorithm")
        .map(|text| text.to_ascii_lowercase())
        .as_deref()
    {
        None | Some("https") => {}
        Some("") => {
            tls.insert("verify_hostname".to_owned(), false.into());
        }
        Some(_) => reader.refuse("ssl.endpoint.identification.algorithm", "expected https or an empty value"),
    }
    Value::Object(tls)
}

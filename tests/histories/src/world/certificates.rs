//! The keys with which daemons and real brokers prove themselves to each other.

use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

/// The subject of the daemons' certificate, which Kafka takes as their principal.
pub(super) const SUBJECT: &str = "CN=strait,O=Histories";
const PASSWORD: &str = "histories";

/// Creates `broker.p12`, `strait.p12` and their self-signed certificates in `folder`.
pub(crate) fn create(folder: &Path) -> Result<()> {
    for (name, subject) in [("broker", "CN=broker"), ("strait", SUBJECT)] {
        let generate = format!("-genkeypair -keyalg EC -dname {subject} -ext SAN=ip:127.0.0.1");
        for action in [generate, format!("-exportcert -rfc -file {name}.pem")] {
            let arguments = format!("{action} -alias {name} -keystore {name}.p12 -storepass {PASSWORD}");
            let output = Command::new("keytool")
                .args(arguments.split(' '))
                .current_dir(folder)
                .output()
                .context("failed to run keytool")?;
            ensure!(
                output.status.success(),
                "keytool {action} failed: {}",
                String::from_utf8_lossy(&output.stdout)
            );
        }
    }
    Ok(())
}

pub(super) fn broker_properties(folder: &Path) -> [(&'static str, String); 6] {
    let path = |name| folder.join(name).display().to_string();
    [
        ("ssl.client.auth", "required".to_owned()),
        ("ssl.keystore.type", "PKCS12".to_owned()),
        ("ssl.keystore.location", path("broker.p12")),
        ("ssl.keystore.password", PASSWORD.to_owned()),
        ("ssl.truststore.type", "PEM".to_owned()),
        ("ssl.truststore.location", path("strait.pem")),
    ]
}

/// The table `tls` of a cluster in a daemon's file.
pub(super) fn daemon_table(folder: &Path) -> Value {
    json!({
        "ca_file": folder.join("broker.pem"),
        "keystore_file": folder.join("strait.p12"),
        "keystore_password": PASSWORD,
    })
}

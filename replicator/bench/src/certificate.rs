//! A self-signed certificate for 127.0.0.1, which brokers and proxies present and copiers trust.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;

use rustls::ServerConfig;
use rustls::crypto::aws_lc_rs::default_provider;
use strait_client::{ClientIdentity, Secret, SecretSource, Store};
use tokio_rustls::TlsAcceptor;

use crate::error::BenchError;
use crate::peers::output;

/// The key lives in a temporary folder and only as long as one benchmark.
const PASSWORD: &str = "benchmark";

pub(crate) struct Certificate {
    keystore: PathBuf,
    pub(crate) pem_file: PathBuf,
}

impl Certificate {
    /// Makes the files in `folder` with Java's keytool.
    pub(crate) fn make(folder: &Path) -> Result<Self, BenchError> {
        let made = Self { keystore: folder.join("broker.p12"), pem_file: folder.join("broker.pem") };
        let mut generate = made.keytool("-genkeypair");
        generate.args(["-keyalg", "EC", "-dname", "CN=benchmark", "-ext", "san=ip:127.0.0.1"]);
        output(generate)?;
        let mut export = made.keytool("-exportcert");
        export.args(["-rfc", "-file"]).arg(&made.pem_file);
        output(export)?;
        Ok(made)
    }

    fn keytool(&self, action: &str) -> Command {
        let mut command = Command::new("keytool");
        command.args([action, "-alias", "broker", "-storetype", "PKCS12", "-storepass", PASSWORD]);
        command.arg("-keystore").arg(&self.keystore).stdin(Stdio::null());
        command
    }

    pub(crate) fn broker_properties(&self) -> [String; 3] {
        [
            "ssl.keystore.type=PKCS12".to_owned(),
            format!("ssl.keystore.location={}", self.keystore.display()),
            format!("ssl.keystore.password={PASSWORD}"),
        ]
    }

    pub(crate) fn acceptor(&self) -> Result<TlsAcceptor, BenchError> {
        let password = Some(SecretSource::Value(Secret::new(PASSWORD.to_owned())));
        let store = Store { file: self.keystore.clone(), password };
        let identity = ClientIdentity::Store { store, key_password: None }.read()?;
        let config = ServerConfig::builder_with_provider(Arc::new(default_provider()))
            .with_safe_default_protocol_versions()?
            .with_no_client_auth()
            .with_single_cert(identity.chain, identity.key)?;
        Ok(Arc::new(config).into())
    }
}

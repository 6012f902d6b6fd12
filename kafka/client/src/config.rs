//! Settings of connections to a cluster.

use std::sync::Arc;
use std::time::Duration;

use crate::security::{Security, SecurityError};
use crate::transport::{Tcp, Transport};

/// Settings of connections to a cluster.
#[derive(Clone, Debug)]
pub struct ClientConfig {
    /// `host:port` of some brokers.
    pub bootstrap: Vec<String>,
    pub client_id: String,
    pub connect_timeout: Duration,
    /// For one response.
    pub request_timeout: Duration,
    /// For one operation with all retries.
    pub operation_timeout: Duration,
    /// Largest response.
    pub max_frame_bytes: usize,
    /// Most requests in flight on one connection.
    pub max_in_flight: usize,
    pub transport: Arc<dyn Transport>,
    pub security: Security,
}

impl ClientConfig {
    /// Reads all files and variables that a connection needs, including those of the transport and its login.
    pub fn check(&self) -> Result<(), SecurityError> {
        self.security.check_with(self.transport.inline_pem())?;
        self.transport.check()?;
        self.transport.login().map_or(Ok(()), |login| login.check())
    }

    /// Whether a password, a token or a signature that can be replayed is sent without encryption.
    pub(crate) fn sends_secrets_in_clear(&self) -> bool {
        let Some(login) = self.transport.login() else { return self.security.sends_secrets_in_clear() };
        self.security.tls.is_none()
            && login.mechanism() != "GSSAPI"
            && !login.mechanism().starts_with("SCRAM")
    }
}

impl Default for ClientConfig {
    fn default() -> Self {
        Self {
            bootstrap: Vec::new(),
            client_id: "strait".to_owned(),
            connect_timeout: Duration::from_secs(10),
            request_timeout: Duration::from_secs(30),
            operation_timeout: Duration::from_secs(60),
            max_frame_bytes: 128 << 20,
            max_in_flight: 4_096,
            transport: Arc::new(Tcp),
            security: Security::default(),
        }
    }
}

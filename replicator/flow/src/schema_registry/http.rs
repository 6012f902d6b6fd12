//! Requests to a registry over HTTP.

use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rustls::pki_types::PrivateKeyDer;
use serde::de::DeserializeOwned;
use serde_json::Value;
use strait_client::{Identity, SecretSource};
use strait_http::{client_config, system_authorities};
use strait_login::TokenSource;
use tokio::sync::oneshot;
use tokio::time::sleep_until;
use ureq::Agent;
use ureq::http::{Method, Request};
use ureq::tls::{Certificate, ClientCert, PrivateKey};

use super::memory::SharedMemory;
use crate::configuration::SchemaRegistry;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const TIMEOUT: Duration = Duration::from_secs(30);
const MOST_RESPONSE_BYTES: u64 = 64 << 20;
/// Of a registry's error message, which can quote a whole schema.
const SHOWN_CHARACTERS: usize = 300;
/// How often one request may be answered with 429.
const MOST_REFUSALS: usize = 20;
const CONTENT_TYPE: &str = "application/vnd.schemaregistry.v1+json";

/// Why a registry did not do what it was asked.
#[derive(Clone, Debug, thiserror::Error)]
#[error("failed to use the Schema Registry of {alias}: {reason}")]
pub struct RegistryError {
    /// The cluster that the registry belongs to.
    pub alias: String,
    pub reason: String,
    /// The HTTP status, if the registry answered with an error.
    status: Option<u16>,
    /// The registry's own error code, which a proxy in front of it does not send.
    code: Option<i64>,
    retry_after: Option<Duration>,
}

impl RegistryError {
    pub(crate) fn new(alias: &str, reason: impl ToString) -> Self {
        Self {
            alias: alias.to_owned(),
            reason: printable(&reason.to_string()),
            status: None,
            code: None,
            retry_after: None,
        }
    }

    /// The same error, as if the registry had answered with this status.
    pub(super) fn with_status(self, status: u16) -> Self {
        Self { status: Some(status), ..self }
    }

    /// Redpanda answers like this if it cannot parse a schema that is looked up.
    pub(super) fn is_internal(&self) -> bool {
        self.status == Some(500)
    }

    /// The subject, version or setting does not exist, as opposed to the path.
    pub(super) fn is_absent(&self) -> bool {
        self.status == Some(404) && self.code.is_some_and(|code| code > 40_400)
    }

    /// The registry refuses this one change, and may well accept others.
    pub(super) fn is_refusal(&self) -> bool {
        matches!(self.status, Some(400 | 409 | 422))
    }

    /// The registry does not have this call, or has nothing under its path.
    pub(super) fn is_unsupported(&self) -> bool {
        matches!(self.status, Some(404 | 405 | 501))
    }
}

/// Takes an expected error for the lack of an answer.
pub(super) fn none_if<T>(
    answer: Result<T, RegistryError>,
    is_expected: fn(&RegistryError) -> bool,
) -> Result<Option<T>, RegistryError> {
    answer.map(Some).or_else(|error| if is_expected(&error) { Ok(None) } else { Err(error) })
}

pub(crate) fn printable(text: &str) -> String {
    text.chars()
        .map(
            |letter| {
                if letter.is_control() { letter.escape_default().to_string() } else { letter.to_string() }
            },
        )
        .collect()
}

/// The connections to one registry.
#[derive(Clone, Debug)]
pub(super) struct Http {
    pub(super) alias: String,
    settings: Arc<SchemaRegistry>,
    agent: Agent,
    tokens: Option<TokenSource>,
    pub(super) memory: SharedMemory,
}

impl Http {
    /// Reads the certificates, and does not connect yet.
    pub(super) fn new(
        alias: &str,
        settings: &SchemaRegistry,
        memory: SharedMemory,
    ) -> Result<Self, RegistryError> {
        let agent = agent(settings).map_err(|reason| RegistryError::new(alias, reason))?;
        let tokens = settings.token_source();
        memory.lock().tokens.clone_from(&tokens);
        Ok(Self { alias: alias.to_owned(), settings: Arc::new(settings.clone()), agent, tokens, memory })
    }

    /// Waits for its turn, and repeats a request that the registry's rate limit refuses.
    pub(super) async fn call<T: DeserializeOwned + Send + 'static>(
        &self,
        method: Method,
        path: String,
        body: Option<Value>,
    ) -> Result<T, RegistryError> {
        let origin = self.memory.created_at;
        for _ in 0..MOST_REFUSALS {
            let turn = self.memory.lock().pace.reserve(origin.elapsed());
            if turn > origin.elapsed() {
                sleep_until(origin + turn).await;
            }
            if self.memory.lock().pace.is_paused(origin.elapsed()) {
                continue;
            }
            match self.call_once(method.clone(), path.clone(), body.clone()).await {
                Err(error) if error.status == Some(429) => {
                    self.memory.lock().pace.on_refused(error.retry_after, origin.elapsed())
                }
                answer => return answer,
            }
        }
        Err(self.failed(format!("{method} {path}: 429 Too Many Requests, {MOST_REFUSALS} times in a row; raise the registry's rate limit")))
    }

    /// The HTTP client blocks. A thread of the runtime's pool would delay the flow's stop until a silent registry has timed out.
    async fn call_once<T: DeserializeOwned + Send + 'static>(
        &self,
        method: Method,
        path: String,
        body: Option<Value>,
    ) -> Result<T, RegistryError> {
        let (http, (answer, answered)) = (self.clone(), oneshot::channel());
        let call = move || drop(answer.send(http.call_blocking(&method, &path, body.as_ref())));
        std::thread::Builder::new()
            .name("schema-registry".to_owned())
            .spawn(call)
            .map_err(|error| self.failed(error))?;
        answered.await.map_err(|error| self.failed(error))?
    }

    fn call_blocking<T: DeserializeOwned>(
        &self,
        method: &Method,
        path: &str,
        body: Option<&Value>,
    ) -> Result<T, RegistryError> {
        let url = format!("{}{path}", self.settings.url.trim_end_matches('/'));
        let failed = |reason: &dyn std::fmt::Display| self.failed(format!("{method} {url}: {reason}"));
        let mut request = Request::builder().method(method).uri(&url);
        for (name, value) in &self.settings.headers {
            request = request.header(name, value);
        }
        if let Some(authorization) = self.authorization()? {
            request = request.header("authorization", authorization);
        }
        let response = match body {
            Some(body) => request
                .header("content-type", CONTENT_TYPE)
                .body(body.to_string())
                .map(|one| self.agent.run(one)),
            None => request.body(()).map(|one| self.agent.run(one)),
        };
        let mut response = response.map_err(|error| failed(&error))?.map_err(|error| failed(&error))?;
        let status = response.status();
        let bytes = response.body_mut().with_config().limit(MOST_RESPONSE_BYTES).read_to_vec();
        let bytes = bytes.map_err(|error| failed(&error))?;
        if status.is_success() {
            return serde_json::from_slice(&bytes)
                .map_err(|error| failed(&format!("unexpected answer: {error}")));
        }
        if let Some(tokens) = self.tokens.as_ref().filter(|_| status == 401) {
            tokens.on_refused();
        }
        let seconds =
            response.headers().get("retry-after").and_then(|value| value.to_str().ok()?.trim().parse().ok());
        let answer: Value = serde_json::from_slice(&bytes).unwrap_or_default();
        let reason = match (status.as_u16(), answer["message"].as_str()) {
            // The body may quote the credentials.
            (401 | 403, _) => {
                format!("{status}; check the credentials in `schema_registry` and their permissions")
            }
            (_, Some(message)) => format!("{status}: {message:.SHOWN_CHARACTERS$}"),
            (_, None) => status.to_string(),
        };
        Err(RegistryError {
            status: Some(status.as_u16()),
            code: answer["error_code"].as_i64(),
            retry_after: seconds.map(Duration::from_secs),
            ..failed(&reason)
        })
    }

    fn authorization(&self) -> Result<Option<String>, RegistryError> {
        let read = |source: SecretSource| source.read().map_err(|error| self.failed(error));
        if let Some(tokens) = &self.tokens {
            let token = tokens.current_token_blocking().map_err(|error| self.failed(error))?;
            return Ok(Some(format!("Bearer {}", token.expose())));
        }
        if let Some(file) = &self.settings.token_file {
            return Ok(Some(format!("Bearer {}", read(SecretSource::File(file.clone()))?.expose())));
        }
        let Some((user, password)) = self.settings.username.as_ref().zip(self.settings.password_source())
        else {
            return Ok(None);
        };
        Ok(Some(format!("Basic {}", STANDARD.encode(format!("{user}:{}", read(password)?.expose())))))
    }

    pub(super) fn failed(&self, reason: impl ToString) -> RegistryError {
        RegistryError::new(&self.alias, reason)
    }
}

fn agent(settings: &SchemaRegistry) -> Result<Agent, String> {
    let authorities = match settings.truststore() {
        Some(store) => store.trusted().map_err(|error| error.to_string())?,
        None => system_authorities(&settings.url),
    };
    let identity = settings.identity().map_err(|error| error.to_string())?;
    let config = client_config(&settings.url, &authorities, identity.map(client_certificate).transpose()?);
    Ok(config.timeout_connect(Some(CONNECT_TIMEOUT)).timeout_global(Some(TIMEOUT)).build().into())
}

/// The HTTP client takes a private key only as PEM.
fn client_certificate(Identity { chain, key }: Identity) -> Result<ClientCert, String> {
    let label = match key {
        PrivateKeyDer::Pkcs1(_) => "RSA PRIVATE KEY",
        PrivateKeyDer::Sec1(_) => "EC PRIVATE KEY",
        _ => "PRIVATE KEY",
    };
    let pem =
        format!("-----BEGIN {label}-----\n{}\n-----END {label}-----\n", STANDARD.encode(key.secret_der()));
    let key = PrivateKey::from_pem(pem.as_bytes()).map_err(|error| format!("key_file: {error}"))?;
    let chain = Vec::from_iter(chain.iter().map(|certificate| Certificate::from_der(certificate).to_owned()));
    Ok(ClientCert::new_with_certs(&chain, key))
}

//! Who may call what: tokens, client certificates, names of the server, and what each answer is protected with.

// What roles may do.
mod rules;
// Secrets by name.
mod tokens;
// The token that a server creates for its machine's administrator.
mod admin_token;
// Names that a server answers to.
mod host;
// Who sent a request.
mod caller;
// Requests that changed something, and who sent them.
mod audit;
// The values that a request changed.
mod audited_changes;
// From a request to its answer.
mod guard;

use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;

use axum::Router;
use axum::http::Method;
use axum::middleware::from_fn_with_state;
use rustls::ServerConfig;

pub use admin_token::AdminTokenFile;
pub use audit::{Audit, AuditEntry};
pub use audited_changes::{AuditedChange, AuditedChanges};
pub use rules::Role;

use crate::reload::{Reloaded, Source};
use crate::tls::{Certificates, Subject, server_config};
use host::Hosts;
use tokens::Tokens;

/// The name of callers that show neither a token nor a certificate.
const ANONYMOUS: &str = "anonymous";

/// Who calls; an extension of each request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Caller {
    /// That of the token or certificate, or `anonymous`.
    pub name: String,
    pub role: Role,
    pub address: IpAddr,
}

impl Caller {
    /// Whether the caller has no role at all, and was let in only because the route is open to everybody.
    pub fn is_stranger(&self) -> bool {
        self.name == ANONYMOUS && self.role == Role::Viewer
    }
}

/// Where a request came in; an extension that the server adds.
#[derive(Clone, Debug)]
pub(crate) struct Peer {
    pub(crate) address: IpAddr,
    /// Whether only this machine can connect.
    pub(crate) is_listener_loopback: bool,
    pub(crate) certificate: Option<Subject>,
}

/// What is configured.
#[derive(Default)]
pub struct AccessSettings {
    /// `host:port` as configured: the server answers to this host.
    pub listen: String,
    /// Further names by which it is called.
    pub allowed_hosts: Vec<String>,
    /// The text of a tokens file. Without any tokens, only this machine gets more than probes and metrics.
    pub tokens: Option<Source<String>>,
    /// The only token, unless there is a tokens file.
    pub admin_token: Option<AdminTokenFile>,
    /// Without them, there is no TLS.
    pub certificates: Option<Source<Certificates>>,
    /// Whether `/metrics` needs no token although there is a tokens file.
    pub open_metrics: bool,
}

/// Files that can't be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AccessError {
    #[error("tokens: {0}")]
    Tokens(String),
    #[error("http.admin_token_file: {0}")]
    AdminToken(String),
    #[error("TLS: {0}")]
    Tls(String),
}

type NeedOf = fn(&Method, Option<&str>) -> Role;

/// Decides who may call a server's routes.
#[derive(Clone)]
pub struct Access(Arc<Inner>);

struct Inner {
    hosts: Hosts,
    /// Whether there is a key for further names.
    has_allowed_hosts: bool,
    tokens: Option<Arc<Reloaded<Tokens>>>,
    /// Where `tokens` come from, if not from a tokens file.
    admin_token: Option<AdminTokenFile>,
    tls: Option<Arc<Reloaded<Arc<ServerConfig>>>>,
    has_open_metrics: bool,
    need: NeedOf,
    audit: Audit,
}

impl Inner {
    fn new(hosts: Hosts, need: NeedOf) -> Self {
        Self {
            hosts,
            has_allowed_hosts: false,
            tokens: None,
            admin_token: None,
            tls: None,
            has_open_metrics: true,
            need,
            audit: Audit::default(),
        }
    }

    /// Whether a path needs no token.
    fn is_open(&self, path: &str) -> bool {
        match path {
            "/livez" | "/readyz" => true,
            "/metrics" => self.has_open_metrics,
            // Browsers send no token when they load a page. Where there are tokens, these pages therefore have no data.
            _ => self.tokens.is_some() && (path == "/" || path.starts_with("/console")),
        }
    }
}

impl Access {
    /// Reads tokens and certificates. `need` gives the role that a route requires, by its path as it is in the router.
    pub fn new(settings: AccessSettings, need: NeedOf) -> Result<Self, AccessError> {
        let AccessSettings { listen, allowed_hosts, tokens, admin_token, certificates, open_metrics } =
            settings;
        let has_open_metrics = open_metrics || tokens.is_none();
        let admin_token = admin_token.filter(|_| tokens.is_none());
        let parse = |text: String| Tokens::parse(&text).map_err(|error| error.to_string());
        let tokens = match &admin_token {
            Some(file) => {
                Some(Reloaded::new("http.admin_token_file", file.tokens()).map_err(AccessError::AdminToken))
            }
            None => tokens.map(|source| {
                Reloaded::new("http.tokens_file", source.then(parse)).map_err(AccessError::Tokens)
            }),
        };
        let tls = certificates.map(|source| Reloaded::new("http.tls", source.then(server_config)));
        Ok(Self(Arc::new(Inner {
            tokens: tokens.transpose()?.map(Arc::new),
            admin_token,
            tls: tls.transpose().map_err(AccessError::Tls)?.map(Arc::new),
            has_open_metrics,
            has_allowed_hosts: true,
            ..Inner::new(Hosts::new(&listen, &allowed_hosts), need)
        })))
    }

    /// For a server at `listen` that has only probes and metrics.
    pub fn without_tokens(listen: &str) -> Self {
        let need: NeedOf = |_, _| Role::Viewer;
        Self(Arc::new(Inner::new(Hosts::new(listen, &[]), need)))
    }

    /// Lets only those through who may call, and gives every error the form of problem details.
    pub fn protect(&self, router: Router) -> Router {
        router.layer(from_fn_with_state(self.clone(), guard::answer))
    }

    /// What changed something since the start.
    pub fn audit(&self) -> Audit {
        self.0.audit.clone()
    }

    /// What a connection is accepted with; None without TLS.
    pub(crate) async fn tls(&self) -> Option<Arc<ServerConfig>> {
        match &self.0.tls {
            Some(config) => Some(Arc::clone(&*config.current().await)),
            None => None,
        }
    }
}

impl fmt::Debug for Access {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Inner { hosts, tokens, tls, .. } = &*self.0;
        let mut shown = formatter.debug_struct("Access");
        shown.field("hosts", hosts).field("has_tokens", &tokens.is_some()).field("has_tls", &tls.is_some());
        shown.finish_non_exhaustive()
    }
}

//! The broker's listeners: each accepted connection is counted, gets the listener's advertised address, and is served in a
//! task of its own.

// Limits for connections.
mod connection_limiter;

use std::io;
use std::net::SocketAddr;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use strait_sasl::Mechanism;
use strait_server::{accept, bind};
use strait_wire::message::broker_registration;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;

pub(crate) use connection_limiter::ConnectionLimiter;

use connection_limiter::Decision;

use crate::server::connection::AcceptedConnection;
use crate::server::sasl::{Sasl, SaslSetupError};
use crate::settings::{Endpoint, Listener as Configured, SettingError, Settings, broker_keys};
use crate::state::node::Node;
use crate::tls::{Tls, TlsError};

/// Connections get this long to be answered when the broker stops.
const DRAIN: Duration = Duration::from_secs(5);
/// Most connections of a listener that are held before they are closed.
const MOST_HELD: usize = 1_000;

/// A listener can't be opened.
#[derive(Debug, thiserror::Error)]
pub enum ListenError {
    #[error("can't listen on {address}: {source}")]
    Bind { address: String, source: io::Error },
    #[error(transparent)]
    Setting(#[from] SettingError),
    #[error("listener {listener}: {source}")]
    Tls { listener: String, source: TlsError },
    #[error("listener {listener}: {source}")]
    Sasl { listener: String, source: SaslSetupError },
}

/// A listener that clients can connect to.
#[derive(Debug)]
pub(crate) struct Listener {
    configured: Configured,
    socket: TcpListener,
    /// Where it listens.
    local: SocketAddr,
    advertised: Option<Arc<Endpoint>>,
    tls: Option<Arc<Tls>>,
    sasl: Option<Arc<Sasl>>,
}

impl Listener {
    /// Opens all listeners of the settings.
    pub(crate) async fn open_all(settings: &Arc<Settings>) -> Result<Vec<Self>, ListenError> {
        let mut opened = Vec::new();
        for configured in settings.listeners()? {
            let failed = |source| {
                let address = format!("{}:{}", configured.host, configured.port);
                ListenError::Bind { address, source }
            };
            let backlog =
                u32::try_from(settings.size(broker_keys::SOCKET_LISTEN_BACKLOG_SIZE)).unwrap_or(u32::MAX);
            let socket = bind(&configured.host, configured.port, backlog).await.map_err(failed)?;
            let local = socket.local_addr().map_err(failed)?;
            let advertised =
                configured.advertised.clone().map(|endpoint| Arc::new(with_port(endpoint, local)));
            let sasl = match configured.protocol.has_sasl() {
                true => Some(Arc::new(sasl(settings, &configured)?)),
                false => None,
            };
            let tls = match configured.protocol.has_tls() {
                true => Some(Arc::new(tls(settings, &configured)?)),
                false => None,
            };
            opened.push(Self { configured, socket, local, advertised, tls, sasl });
        }
        Ok(opened)
    }

    /// The address that clients on this machine get.
    pub(crate) fn bootstrap(&self) -> String {
        let Endpoint { host, port } = &*self.endpoint(self.local);
        let host = if host.contains(':') { format!("[{host}]") } else { host.clone() };
        format!("{host}:{port}")
    }

    pub(crate) fn name(&self) -> &str {
        &self.configured.name
    }

    /// The listener as the controller of a cluster gets it.
    pub(crate) fn registered(&self) -> broker_registration::Listener {
        let Endpoint { host, port } = Endpoint::clone(&self.endpoint(self.local));
        let (name, security_protocol) = (self.name().to_owned(), self.configured.protocol as i16);
        broker_registration::Listener { name, host, port, security_protocol }
    }

    /// Closes each new connection, without end: clients of a broker that is starting go to another one at once.
    pub(crate) async fn refuse(&self) {
        loop {
            drop(accept(&self.socket, self.name()).await);
        }
    }

    /// Accepts connections until the broker stops, then waits for them a while.
    pub(crate) async fn serve(self, node: Arc<Node>, limiter: Arc<ConnectionLimiter>) {
        let mut connections = JoinSet::new();
        tokio::select! {
            () = self.accept_for_ever(&node, &limiter, &mut connections) => {}
            () = node.stopped() => {}
        }
        drop(self.socket);
        let drained = async { while connections.join_next().await.is_some() {} };
        if tokio::time::timeout(DRAIN, drained).await.is_err() {
            connections.shutdown().await;
        }
    }

    async fn accept_for_ever(
        &self,
        node: &Arc<Node>,
        limiter: &Arc<ConnectionLimiter>,
        connections: &mut JoinSet<()>,
    ) {
        let held = Arc::new(Semaphore::new(MOST_HELD));
        loop {
            let (stream, peer) = accept(&self.socket, self.name()).await;
            while connections.try_join_next().is_some() {}
            let ip_rate = node.quotas.connections(peer.ip());
            let permit = match limiter.admit(self.name(), peer.ip(), ip_rate).await {
                Decision::Serve(permit) => permit,
                Decision::Close => continue,
                Decision::CloseAfter(delay) => {
                    hold(stream, delay, &held, connections);
                    continue;
                }
            };
            let Some(accepted) = self.accepted(node, stream, peer) else { continue };
            connections.spawn(async move {
                // One client must not be able to stop the broker, so a panic only ends its connection.
                if AssertUnwindSafe(accepted.serve()).catch_unwind().await.is_err() {
                    tracing::error!(%peer, "a request caused a panic, and its connection was closed; please report this as a bug");
                }
                drop(permit);
            });
        }
    }

    fn accepted(&self, node: &Arc<Node>, stream: TcpStream, peer: SocketAddr) -> Option<AcceptedConnection> {
        let endpoint = self.endpoint(stream.local_addr().ok()?);
        let (listener, tls, sasl) = (self.name().to_owned(), self.tls.clone(), self.sasl.clone());
        Some(AcceptedConnection { node: Arc::clone(node), stream, peer, endpoint, listener, tls, sasl })
    }

    /// The address for a client that connected to `local`.
    fn endpoint(&self, local: SocketAddr) -> Arc<Endpoint> {
        self.advertised.clone().unwrap_or_else(|| Arc::new(reached(&self.configured.host, local)))
    }
}

/// Closes a connection after a while; at once where many wait for that already.
fn hold(stream: TcpStream, delay: Duration, held: &Arc<Semaphore>, connections: &mut JoinSet<()>) {
    if let Ok(permit) = Arc::clone(held).try_acquire_owned() {
        connections.spawn(async move {
            tokio::time::sleep(delay).await;
            drop((stream, permit));
        });
    }
}

fn tls(settings: &Arc<Settings>, listener: &Configured) -> Result<Tls, ListenError> {
    let failed = |source| ListenError::Tls { listener: listener.name.clone(), source };
    let configs = settings.in_force();
    let found = settings.as_if_started(&configs).tls(listener)?;
    Tls::new((Arc::clone(settings), configs), listener.clone(), found).map_err(failed)
}

fn sasl(settings: &Settings, listener: &Configured) -> Result<Sasl, ListenError> {
    let failed = |source| ListenError::Sasl { listener: listener.name.clone(), source };
    let (name, settings) = (&listener.name, settings.sasl(&listener.name)?);
    if settings.mechanisms.contains(&Mechanism::Plain) {
        if !listener.protocol.has_tls() {
            tracing::warn!(listener = name, "SASL PLAIN without TLS: passwords are sent unencrypted");
        }
        if settings.users.is_empty() {
            tracing::warn!(
                listener = name,
                "sasl.jaas.config defines no users for SASL PLAIN, so no client can log in with PLAIN"
            );
        }
    }
    Sasl::new(settings).map_err(failed)
}

/// Port 0 is advertised as the one that was found.
fn with_port(endpoint: Endpoint, local: SocketAddr) -> Endpoint {
    let port = if endpoint.port == 0 { local.port() } else { endpoint.port };
    Endpoint { port, ..endpoint }
}

/// Where a client reached the broker: a name that was given, else the address of the connection.
fn reached(host: &str, local: SocketAddr) -> Endpoint {
    let is_address = host.parse::<std::net::IpAddr>().is_ok();
    let host =
        if host.is_empty() || is_address { local.ip().to_canonical().to_string() } else { host.to_owned() };
    Endpoint { host, port: local.port() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_are_told_what_they_can_reach() {
        let local = "10.0.0.7:9092".parse().expect("an address");
        let host = |listen| reached(listen, local).host;
        assert_eq!(host("0.0.0.0"), "10.0.0.7");
        assert_eq!(host("::"), "10.0.0.7");
        assert_eq!(host("kafka.example"), "kafka.example");
        assert_eq!(host(""), "10.0.0.7");
        assert_eq!(reached("", "[::ffff:10.0.0.7]:1".parse().expect("an address")).host, "10.0.0.7");
    }
}

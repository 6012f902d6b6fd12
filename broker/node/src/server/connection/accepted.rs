//! A connection that was just accepted: with TLS the handshake comes before anything else.

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use strait_broker_core::principal::ANONYMOUS;
use strait_server::{Frames, ReadHalf, WriteHalf, plain_halves, tls_halves};
use tokio::net::TcpStream;

use super::{Connection, is_gone};
use crate::request::Session;
use crate::server::sasl::Sasl;
use crate::settings::{Endpoint, broker_keys};
use crate::state::node::Node;
use crate::tls::Tls;

/// A connection that a listener accepted.
pub(crate) struct AcceptedConnection {
    pub(crate) node: Arc<Node>,
    pub(crate) stream: TcpStream,
    pub(crate) peer: SocketAddr,
    /// The address of the broker for this client.
    pub(crate) endpoint: Arc<Endpoint>,
    pub(crate) listener: String,
    pub(crate) tls: Option<Arc<Tls>>,
    pub(crate) sasl: Option<Arc<Sasl>>,
}

impl AcceptedConnection {
    /// Serves the client until it disconnects, is idle for too long, sends what can't be answered, or the broker stops
    /// between two requests.
    pub(crate) async fn serve(self) {
        let (peer, node) = (self.peer, Arc::clone(&self.node));
        let mut stop: Pin<&mut _> = std::pin::pin!(node.stopped());
        let opened = tokio::select! {
            opened = self.open() => opened,
            () = stop.as_mut() => return,
        };
        match opened {
            Ok(connection) => connection.run(stop).await,
            Err(error) if is_gone(&error) => {}
            Err(error) => tracing::info!(%peer, %error, "client authentication failed"),
        }
    }

    async fn open(self) -> io::Result<Connection> {
        self.stream.set_nodelay(true)?;
        let idle = u64::try_from(self.node.settings.number(broker_keys::CONNECTIONS_MAX_IDLE_MS)).ok();
        let idle = idle.map(Duration::from_millis);
        let (halves, principal) = match self.tls {
            None => (plain_halves(self.stream), ANONYMOUS.to_owned()),
            // Boxed: few connections have it, and all would hold its room.
            Some(tls) => Box::pin(encrypted(&tls, self.stream, idle)).await?,
        };
        let (reader, writer): (ReadHalf, WriteHalf) = halves;
        let memory = Arc::clone(&self.node.request_memory);
        let frames =
            Frames::new(reader, self.node.settings.size(broker_keys::SOCKET_REQUEST_MAX_BYTES), memory);
        let (peer, endpoint, listener) = (self.peer, self.endpoint, self.listener);
        let session = Arc::new(Session { principal, peer, endpoint, listener, is_strait: Arc::default() });
        let (node, sasl) = (self.node, self.sasl);
        Ok(Connection { node, session, sasl, sasl_session: None, frames, writer, idle })
    }
}

type Halves = (ReadHalf, WriteHalf);

async fn encrypted(tls: &Tls, stream: TcpStream, idle: Option<Duration>) -> io::Result<(Halves, String)> {
    let shaken = tls.accept(stream);
    let stream = match idle {
        Some(idle) => tokio::time::timeout(idle, shaken).await.map_err(|_| io::ErrorKind::TimedOut)??,
        None => shaken.await?,
    };
    let unnamed =
        || io::Error::other("no rule in ssl.principal.mapping.rules matches the client's certificate");
    let principal = tls.principal(&stream).ok_or_else(unnamed)?;
    Ok((tls_halves(stream), principal))
}

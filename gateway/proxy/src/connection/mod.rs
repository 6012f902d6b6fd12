//! One client's connection, and its own connection to a broker. The two are never shared, so no client can act with another's login.
//!
//! Requests and responses are forwarded by two loops of one task, so that neither side can block the other. The requests' loop tells the
//! other one what each request is owed.

// Connects to a broker, however long the cluster takes.
mod greeting;
// A login that the gateway checks itself, and replaces at the broker.
mod mapped_login;
// Frames that wait to be written together.
mod outbox;
// From the client to the broker.
mod requests;
// From the broker to the client.
mod responses;

use std::fmt::Display;
use std::io;
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use strait_gateway_core::{ProxyHeader, Session, Violation};
use strait_replicator_flow::clock::unix_ms;
use strait_server::{Frames, ReadHalf, WriteHalf, plain_halves, tls_halves};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::{SetOnce, mpsc};
use tokio::time::{sleep, timeout};
use tracing::{debug, info};

use crate::instance::{CurrentRoute, Instance, lock};
use crate::logins::User;
use crate::metrics::Reason;
use crate::tls::{CertifiedClient, Tls};
use greeting::Greeted;
use outbox::Outbox;
use requests::Requests;
use responses::Responses;

/// For a TLS handshake, and for a login.
const LOGIN_LIMIT: Duration = Duration::from_secs(30);
/// For a connection without a request, and for a peer that reads nothing. It is Kafka's default for `connections.max.idle.ms`.
const IDLE_LIMIT: Duration = Duration::from_secs(600);
/// The largest frame before a login. It is Kafka's default for `sasl.server.max.receive.size`.
const LOGIN_BYTES: usize = 512 << 10;
/// The most requests of one connection that wait for their responses.
const MOST_IN_FLIGHT: usize = 128;
/// How long a connection has for its last responses after a switch, and then for closing.
const CLOSING_LIMIT: Duration = Duration::from_secs(1);

/// Why a connection has ended, unless its client has closed it.
#[derive(Debug)]
pub(crate) struct Closed(Option<(Reason, String)>);

/// A connection that a listener has accepted.
pub(crate) struct Accepted<'a> {
    pub(crate) instance: &'a Instance,
    pub(crate) peer: SocketAddr,
    /// The broker that the port stands for.
    pub(crate) broker: Option<i32>,
    /// Spreads bootstrap connections over the brokers.
    pub(crate) turn: usize,
}

/// The client's side of a connection.
struct Client {
    frames: Frames<ReadHalf>,
    outbox: Outbox<WriteHalf>,
    certified: Option<CertifiedClient>,
    /// Its client id, once its session has ended.
    id: String,
}

/// What both loops share.
struct Link<'a> {
    instance: &'a Instance,
    route: CurrentRoute,
    /// The broker's address. Another broker stands in for one that the cluster lacks.
    address: String,
    session: Mutex<Session>,
    /// The entry of the logins file whose password the client has proved.
    user: SetOnce<Arc<User>>,
}

impl Closed {
    const BY_CLIENT: Self = Self(None);

    pub(crate) fn new(reason: Reason, detail: impl Display) -> Self {
        Self(Some((reason, detail.to_string())))
    }

    /// `reason` is that of bytes which make no sense.
    pub(crate) fn of_client(error: &io::Error, reason: Reason) -> Self {
        match error.kind() {
            io::ErrorKind::InvalidData => Self::new(reason, error),
            io::ErrorKind::OutOfMemory => Self::new(Reason::Memory, error),
            io::ErrorKind::TimedOut => Self::new(Reason::Idle, error),
            _ => Self::BY_CLIENT,
        }
    }

    fn of_broker(error: &io::Error) -> Self {
        Self::new(
            if error.kind() == io::ErrorKind::OutOfMemory { Reason::Memory } else { Reason::Broker },
            error,
        )
    }

    fn by_revocation() -> Self {
        Self::new(Reason::Login, "the client's user was changed in the logins file, or removed from it")
    }

    fn by_switch() -> Self {
        Self::new(Reason::Switch, "the gateway has changed clusters")
    }
}

impl From<Violation> for Closed {
    fn from(violation: Violation) -> Self {
        Self::new(
            if matches!(violation, Violation::NotLoggedIn(_)) { Reason::Login } else { Reason::Protocol },
            violation,
        )
    }
}

impl Link<'_> {
    /// Completes when the term of this connection has ended.
    async fn switched(&self) {
        self.instance.traffic.route_after(Some(self.route.0.term())).await;
    }

    /// Notes a refused login. It is why the connection has ended, even if the client was the first to close it.
    fn failed_login(&self, closed: Closed) -> Closed {
        let Some(failed) = lock(&self.session).take_failed_login() else { return closed };
        lock(&self.instance.clients).on_failed_login(&failed, self.route.0.term(), unix_ms());
        if failed.login.is_some_and(|login| login.is_mapped()) {
            closed
        } else {
            Closed::new(Reason::Login, failed.reason)
        }
    }

    /// Whether the logins file no longer has the entry with which the client has logged in.
    fn is_revoked(&self) -> bool {
        let mapped = self.instance.logins.as_ref().zip(self.user.get());
        mapped.is_some_and(|(logins, user)| !logins.current().has(user, self.route.0.cluster()))
    }

    /// Completes when that is so.
    async fn revoked(&self) {
        match &self.instance.logins {
            Some(logins) => logins.revoked(self.user.wait().await, self.route.0.cluster()).await,
            None => std::future::pending().await,
        }
    }
}

impl Accepted<'_> {
    /// Serves the client until either side closes, the gateway changes clusters, or `drain` completes.
    pub(crate) async fn serve(
        mut self,
        stream: TcpStream,
        tls: Option<&Tls>,
        drain: impl Future<Output = ()>,
    ) {
        let (_counted, mut drain) = (self.instance.counters.count_connection(), pin!(drain));
        let opened = tokio::select! {
            // Boxed, because a connection keeps the memory of its largest step for all its life.
            opened = timeout(LOGIN_LIMIT, Box::pin(self.open(stream, tls))) => opened,
            () = drain.as_mut() => return,
        };
        match opened.unwrap_or_else(|_| Err(Closed::new(Reason::Tls, "the handshake timed out"))) {
            Ok(mut client) => {
                let closed = self.relay(&mut client, drain).await;
                self.report(closed, &client.id);
                // Closing with unread requests would reset the connection, and the client could lose its last responses.
                let closed = async {
                    drop(client.outbox.writer().shutdown().await);
                    while let Ok(Some(_)) = client.frames.next().await {}
                };
                drop(timeout(CLOSING_LIMIT, Box::pin(closed)).await);
            }
            Err(closed) => self.report(closed, ""),
        }
    }

    /// A client that is turned away again and again is logged only once. Every failed login is logged, as in Kafka, because the next one
    /// may be for another user.
    pub(crate) fn report(&self, Closed(closed): Closed, client_id: &str) {
        let Some((reason, detail)) = closed else { return };
        self.instance.counters.on_closed(reason);
        let is_news = match reason {
            Reason::Switch | Reason::Idle => false,
            Reason::Broker => true,
            _ => {
                let address = self.peer.ip();
                let client = if client_id.is_empty() {
                    address.to_string()
                } else {
                    format!("{client_id} at {address}")
                };
                lock(&self.instance.clients).refusals.note(&client, (reason.into(), &detail), unix_ms())
                    || reason == Reason::Login
            }
        };
        match is_news {
            true => info!(peer = %self.peer, broker = self.broker, detail, "closed a client connection"),
            false => debug!(peer = %self.peer, broker = self.broker, detail, "closed a client connection"),
        }
    }

    async fn open(&mut self, mut stream: TcpStream, tls: Option<&Tls>) -> Result<Client, Closed> {
        stream.set_nodelay(true).map_err(|_| Closed::BY_CLIENT)?;
        if self.instance.load_balancers.iter().any(|subnet| subnet.contains(&self.peer.ip())) {
            self.peer = read_proxy_header(&mut stream).await?.unwrap_or(self.peer);
        }
        let ((reader, writer), certified) = match tls {
            None => (plain_halves(stream), None),
            Some(tls) => {
                let (stream, certified) = tls.accept(stream).await?;
                let named = stream
                    .get_ref()
                    .1
                    .server_name()
                    .and_then(|name| self.instance.addresses.broker_named(name));
                self.broker = self.broker.or(named);
                (tls_halves(stream), certified)
            }
        };
        let memory = &self.instance.memory;
        let frames = Frames::new(reader, self.instance.largest_request(), Arc::clone(&memory.logins));
        Ok(Client { frames, outbox: Outbox::new(writer), certified, id: String::new() })
    }

    async fn relay(&self, client: &mut Client, mut drain: Pin<&mut impl Future<Output = ()>>) -> Closed {
        let greeted = tokio::select! {
            greeted = greeting::greet(self, client) => greeted,
            () = drain.as_mut() => return Closed::BY_CLIENT,
        };
        let Greeted { link, broker: (from_broker, to_broker), first } = match greeted {
            Ok(greeted) => greeted,
            Err(closed) => return closed,
        };
        // A client that takes this connection for one to its broker would get NOT_LEADER_OR_FOLLOWER for ever.
        let stop = pin!(async {
            tokio::select! {
                () = drain => {}
                () = link.revoked() => {}
                () = self.instance.brokers_of(&link.route.0).is_elsewhere(self.broker.unwrap_or(-1), &link.address) => {}
            }
        });
        let (owing, owed) = mpsc::channel(MOST_IN_FLIGHT);
        let requests = Requests::new(&link, &mut client.frames, Outbox::new(to_broker), owing);
        let mut responses = pin!(Responses::new(&link, from_broker, &mut client.outbox, owed).run());
        let both = async {
            tokio::select! {
                ended = requests.run(first, stop) => match ended {
                    Ok(_open_broker) => responses.await,
                    Err(closed) => closed,
                },
                closed = &mut responses => closed,
            }
        };
        let closed = tokio::select! {
            closed = both => closed,
            () = async { link.revoked().await; sleep(CLOSING_LIMIT).await } => Closed::BY_CLIENT,
            () = async { link.switched().await; sleep(CLOSING_LIMIT).await } => Closed::by_switch(),
        };
        client.id = lock(&link.session).client_id().to_owned();
        if link.is_revoked() { Closed::by_revocation() } else { link.failed_login(closed) }
    }
}

/// Returns the client's address, if the header has one. It reads nothing beyond the header, because TLS may follow.
async fn read_proxy_header(stream: &mut TcpStream) -> Result<Option<SocketAddr>, Closed> {
    let mut header = Vec::new();
    loop {
        let missing = match ProxyHeader::parse(&header)? {
            ProxyHeader::Complete(client) => return Ok(client),
            ProxyHeader::Lacks(missing) => missing,
        };
        let length = header.len();
        header.resize(length + missing, 0);
        stream.read_exact(&mut header[length..]).await.map_err(|_| Closed::BY_CLIENT)?;
    }
}

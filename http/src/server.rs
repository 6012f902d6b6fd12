//! Listens, says where, and stops when asked.

use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, copy, sink};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsAcceptor;
use tower::ServiceExt;
use tracing::{debug, info, warn};

use crate::access::{Access, Peer};
use crate::tls;

/// Connections at a time. Further ones wait until one of these ends.
const CONNECTIONS: usize = 512;
/// For a TLS handshake, and for the head of a request; a connection that is idle for so long is closed.
const READ_LIMIT: Duration = Duration::from_secs(30);
/// How long, and how many bytes, a client may still send after its last answer.
const DRAIN_LIMIT: Duration = Duration::from_secs(5);
const DRAIN_BYTES: u64 = 64 << 20;
/// After a connection can't be accepted, as there are too many open files.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(500);

type Boxed<'a> = Pin<Box<dyn Future<Output = ()> + Send + 'a>>;

/// A socket that listens; nobody is served yet.
#[derive(Debug)]
pub struct Server {
    listener: TcpListener,
    address: SocketAddr,
}

impl Server {
    /// Listens on `listen` (`host:port`, port 0 takes any free one).
    ///
    /// # Errors
    /// An address that can't be listened on.
    pub async fn bind(listen: &str) -> io::Result<Self> {
        let listener = TcpListener::bind(listen).await?;
        let address = listener.local_addr()?;
        info!(%address, "http listening");
        Ok(Self { listener, address })
    }

    /// Where it listens.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Serves `router` to those whom `access` lets in, until `shutdown` completes. Requests that were received by then are
    /// answered.
    pub async fn serve(self, access: &Access, router: Router, shutdown: impl Future<Output = ()> + Send) {
        self.serve_boxed(access, router, Box::pin(shutdown)).await;
    }

    /// Boxed on both sides, so that the HTTP server is compiled in this crate and not in each that calls it.
    fn serve_boxed<'a>(self, access: &'a Access, router: Router, shutdown: Boxed<'a>) -> Boxed<'a> {
        Box::pin(self.serve_until(access, router, shutdown))
    }

    async fn serve_until(self, access: &Access, router: Router, mut shutdown: Boxed<'_>) {
        let Self { listener, address } = self;
        let (stop, stopped) = watch::channel(false);
        let served =
            Served { access: access.clone(), router: access.protect(router), listener: address, stopped };
        let limit = Arc::new(Semaphore::new(CONNECTIONS));
        let mut connections = JoinSet::new();
        loop {
            let next = async { (Arc::clone(&limit).acquire_owned().await, accept(&listener).await) };
            let (turn, (stream, address)) = tokio::select! {
                next = next => next,
                () = &mut shutdown => break,
            };
            let served = served.clone();
            connections.spawn(async move {
                let _turn = turn;
                served.connection(stream, address).await;
            });
            while connections.try_join_next().is_some() {}
        }
        // The port is free for the next process from here on.
        drop(listener);
        stop.send_replace(true);
        while connections.join_next().await.is_some() {}
    }
}

async fn accept(listener: &TcpListener) -> (TcpStream, SocketAddr) {
    loop {
        match listener.accept().await {
            Ok(accepted) => return accepted,
            Err(error) if error.kind() == io::ErrorKind::ConnectionAborted => {}
            Err(error) => {
                warn!(%error, "failed to accept an HTTP connection");
                sleep(ACCEPT_BACKOFF).await;
            }
        }
    }
}

/// What all connections have in common.
#[derive(Clone)]
struct Served {
    access: Access,
    router: Router,
    listener: SocketAddr,
    stopped: watch::Receiver<bool>,
}

impl Served {
    async fn connection(self, stream: TcpStream, address: SocketAddr) {
        // Answers are small, and written whole.
        if let Err(error) = stream.set_nodelay(true) {
            debug!(%error, "failed to set TCP_NODELAY on an HTTP connection");
        }
        let peer = Peer {
            address: address.ip().to_canonical(),
            is_listener_loopback: self.listener.ip().to_canonical().is_loopback(),
            certificate: None,
        };
        let Some(config) = self.access.tls().await else { return self.requests(stream, peer).await };
        match timeout(READ_LIMIT, TlsAcceptor::from(config).accept(stream)).await {
            Ok(Ok(stream)) => {
                let certificate = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
                let certificate = certificate.and_then(|certificate| tls::subject(certificate));
                self.requests(stream, Peer { certificate, ..peer }).await;
            }
            Ok(Err(error)) => debug!(%address, %error, "TLS handshake failed"),
            Err(_) => debug!(%address, "TLS handshake timed out"),
        }
    }

    async fn requests(mut self, mut stream: impl AsyncRead + AsyncWrite + Unpin, peer: Peer) {
        if let Err(error) = self.answer(&mut stream, peer).await {
            debug!(%error, "an HTTP connection ended early");
            if error.is_timeout() {
                return;
            }
        }
        // A close with unread bytes resets the connection: who still sends a refused body would not get the answer
        // (RFC 9112, 9.6).
        let (mut unread, mut discarded) = (stream.take(DRAIN_BYTES), sink());
        tokio::select! {
            _ = timeout(DRAIN_LIMIT, copy(&mut unread, &mut discarded)) => {}
            () = self.stop_requested() => {}
        }
    }

    async fn answer(&mut self, stream: impl AsyncRead + AsyncWrite + Unpin, peer: Peer) -> hyper::Result<()> {
        let router = self.router.clone();
        let service = service_fn(move |mut request: hyper::Request<Incoming>| {
            request.extensions_mut().insert(peer.clone());
            router.clone().oneshot(request.map(Body::new))
        });
        let mut builder = http1::Builder::new();
        builder.timer(TokioTimer::new()).header_read_timeout(READ_LIMIT);
        let mut connection = pin!(builder.serve_connection(TokioIo::new(stream), service));
        tokio::select! {
            ended = connection.as_mut() => ended,
            () = self.stop_requested() => {
                connection.as_mut().graceful_shutdown();
                connection.await
            }
        }
    }

    async fn stop_requested(&mut self) {
        // An error means that the server is gone: stop too.
        let _ = self.stopped.wait_for(|stopped| *stopped).await;
    }
}

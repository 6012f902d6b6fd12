//! Byte streams to brokers.

use std::fmt;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpSocket, TcpStream, lookup_host};

use crate::security::{InlinePem, Login, SecurityError};

/// A stream of bytes in both directions.
pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

/// Any stream.
pub type BoxedStream = Box<dyn Stream>;

/// A stream that is being opened.
pub type Opening<'a> = Pin<Box<dyn Future<Output = io::Result<BoxedStream>> + Send + 'a>>;

/// Opens streams to `host:port`. Host names are resolved with each call.
pub trait Transport: fmt::Debug + Send + Sync {
    fn open<'a>(&'a self, address: &'a str) -> Opening<'a>;

    /// The login of connections over this transport. It overrides `sasl` of [`Security`](crate::Security).
    fn login(&self) -> Option<Arc<dyn Login>> {
        None
    }

    /// Certificates and keys that override those of `tls` of [`Security`](crate::Security).
    fn inline_pem(&self) -> Option<&InlinePem> {
        None
    }

    /// Reads the secrets that opening a stream needs, such as the password of a proxy.
    fn check(&self) -> Result<(), SecurityError> {
        Ok(())
    }
}

/// TCP with `TCP_NODELAY`. Keepalive keeps idle connections known to firewalls, and detects a lost peer after 80 s.
#[derive(Clone, Copy, Debug, Default)]
pub struct Tcp;

/// Congestion control without pacing. The system's default may pace packets (BBR), which is slow on the loopback
/// interface.
#[cfg(target_os = "linux")]
const UNPACED: &[u8] = b"reno";
const KEEPALIVE_IDLE: Duration = Duration::from_secs(20);
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(15);
const KEEPALIVE_PROBES: u32 = 4;

impl Transport for Tcp {
    fn open<'a>(&'a self, address: &'a str) -> Opening<'a> {
        Box::pin(async move {
            let stream = connect(address).await?;
            stream.set_nodelay(true)?;
            SockRef::from(&stream).set_tcp_keepalive(&keepalive())?;
            Ok(Box::new(stream) as BoxedStream)
        })
    }
}

/// Connects to the first address that accepts.
async fn connect(address: &str) -> io::Result<TcpStream> {
    let mut last = io::Error::new(io::ErrorKind::NotFound, "the host name does not resolve to any address");
    for address in lookup_host(address).await? {
        match socket(address)?.connect(address).await {
            Ok(stream) => return Ok(stream),
            Err(error) => last = error,
        }
    }
    Err(last)
}

fn socket(address: SocketAddr) -> io::Result<TcpSocket> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    #[cfg(target_os = "linux")]
    if address.ip().is_loopback() {
        // Only an optimization.
        let _ = SockRef::from(&socket).set_tcp_congestion(UNPACED);
    }
    Ok(socket)
}

fn keepalive() -> TcpKeepalive {
    TcpKeepalive::new()
        .with_time(KEEPALIVE_IDLE)
        .with_interval(KEEPALIVE_INTERVAL)
        .with_retries(KEEPALIVE_PROBES)
}

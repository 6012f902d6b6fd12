//! A proxy that makes one broker acknowledge as late as a leader that waits for its followers.
//!
//! Kafka serves one request of a connection at a time, and so does the proxy: requests in flight do not hide the wait.
//! It must read the requests, so it ends TLS itself.

use std::io;
use std::net::Ipv4Addr;
use std::time::Duration;

use strait_wire::codec::Request;
use strait_wire::message::produce::ProduceRequest;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep_until};
use tokio_rustls::TlsAcceptor;

use crate::delay_line::{listen, unpaced_socket};

/// Kafka's default `socket.request.max.bytes`.
const LARGEST_FRAME: u32 = 100 << 20;

/// Forwards until it is dropped.
pub(crate) struct SlowAcknowledgements {
    pub(crate) port: u16,
    _stop: oneshot::Sender<()>,
}

impl SlowAcknowledgements {
    /// Leads from a free port to port `to`. Each produce request takes at least `wait`.
    pub(crate) fn start(to: u16, wait: Duration, tls: Option<TlsAcceptor>) -> io::Result<Self> {
        let (port, stop) = listen(move |client| connect(client, to, wait, tls.clone()))?;
        Ok(Self { port, _stop: stop })
    }
}

async fn connect(client: TcpStream, to: u16, wait: Duration, tls: Option<TlsAcceptor>) -> io::Result<()> {
    let broker = unpaced_socket()?.connect((Ipv4Addr::LOCALHOST, to).into()).await?;
    match tls {
        Some(tls) => serve(tls.accept(client).await?, broker, wait).await,
        None => serve(client, broker, wait).await,
    }
}

/// Every request must have a response, as all have except produce requests with `acks=0`.
async fn serve(
    mut client: impl AsyncRead + AsyncWrite + Unpin,
    mut broker: impl AsyncRead + AsyncWrite + Unpin,
    wait: Duration,
) -> io::Result<()> {
    let mut frame = Vec::new();
    loop {
        read_frame(&mut client, &mut frame).await?;
        let is_produce = frame[4..].starts_with(&ProduceRequest::KEY.0.to_be_bytes());
        let due = Instant::now() + wait;
        broker.write_all(&frame).await?;
        read_frame(&mut broker, &mut frame).await?;
        if is_produce {
            sleep_until(due).await;
        }
        client.write_all(&frame).await?;
        client.flush().await?;
    }
}

/// Reads a frame together with its length.
async fn read_frame(from: &mut (impl AsyncRead + Unpin), frame: &mut Vec<u8>) -> io::Result<()> {
    let length = from.read_u32().await?;
    if length > LARGEST_FRAME {
        return Err(io::ErrorKind::InvalidData.into());
    }
    frame.resize(4 + length as usize, 0);
    frame[..4].copy_from_slice(&length.to_be_bytes());
    from.read_exact(&mut frame[4..]).await.map(drop)
}

//! A TCP proxy on loopback that delays both directions, as the line between two datacenters does.

use std::io;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::{BufMut, Bytes, BytesMut};
use socket2::SockRef;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpSocket, TcpStream};
use tokio::sync::{Semaphore, mpsc, oneshot};
use tokio::time::{Instant, sleep, sleep_until};

/// The window of a connection whose socket buffers are no limit.
pub const LARGE_WINDOW: usize = 64 << 20;
/// Least room for a read, and the size of a new buffer.
const BUFFER_BYTES: (usize, usize) = (16 << 10, 256 << 10);

/// Forwards until it is dropped.
#[derive(Debug)]
pub struct DelayLine {
    port: u16,
    shared: Arc<Shared>,
    _stop: oneshot::Sender<()>,
}

#[derive(Debug)]
struct Shared {
    to: u16,
    window: usize,
    round_trip_us: AtomicU64,
    bytes: AtomicU64,
}

impl DelayLine {
    /// Leads from a free port to port `to`, without a delay at first. Each connection carries at most `window` bytes in
    /// a round trip in each direction.
    pub fn start(to: u16, window: usize) -> io::Result<Self> {
        let shared =
            Arc::new(Shared { to, window, round_trip_us: AtomicU64::new(0), bytes: AtomicU64::new(0) });
        let of_clients = shared.clone();
        let (port, stop) = listen(move |client| connect(client, of_clients.clone()))?;
        Ok(Self { port, shared, _stop: stop })
    }

    pub fn port(&self) -> u16 {
        self.port
    }

    pub fn set_round_trip(&self, round_trip: Duration) {
        let microseconds = u64::try_from(round_trip.as_micros()).unwrap_or(u64::MAX);
        self.shared.round_trip_us.store(microseconds, Ordering::Relaxed);
    }

    /// Carried in both directions so far.
    pub fn bytes(&self) -> u64 {
        self.shared.bytes.load(Ordering::Relaxed)
    }
}

impl Shared {
    fn one_way(&self) -> Duration {
        Duration::from_micros(self.round_trip_us.load(Ordering::Relaxed) / 2)
    }
}

/// The system's congestion control may pace packets, which is slow on loopback.
pub(crate) fn unpaced_socket() -> io::Result<TcpSocket> {
    let socket = TcpSocket::new_v4()?;
    socket.set_nodelay(true)?;
    #[cfg(target_os = "linux")]
    let _ = SockRef::from(&socket).set_tcp_congestion(b"reno");
    Ok(socket)
}

/// Serves the clients of a free port on a new thread, until the sender that it returns with the port is dropped.
pub(crate) fn listen<F: Future<Output = io::Result<()>> + Send + 'static>(
    serve: impl Fn(TcpStream) -> F + Send + 'static,
) -> io::Result<(u16, oneshot::Sender<()>)> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let socket = unpaced_socket()?;
    socket.bind((Ipv4Addr::LOCALHOST, 0).into())?;
    let listener = {
        let _entered = runtime.enter();
        socket.listen(1_024)?
    };
    let port = listener.local_addr()?.port();
    let (stop, stopped) = oneshot::channel();
    runtime.spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            tokio::spawn(serve(client));
        }
    });
    std::thread::spawn(move || runtime.block_on(stopped));
    Ok((port, stop))
}

async fn connect(client: TcpStream, shared: Arc<Shared>) -> io::Result<()> {
    // TCP's handshake.
    sleep(2 * shared.one_way()).await;
    let server = unpaced_socket()?.connect((Ipv4Addr::LOCALHOST, shared.to).into()).await?;
    let ((from_client, to_client), (from_server, to_server)) = (client.into_split(), server.into_split());
    tokio::join!(forward(from_client, to_server, &shared), forward(from_server, to_client, &shared));
    Ok(())
}

/// One direction. What is on the line still arrives when its sender is gone. The window bounds both queues.
async fn forward(from: OwnedReadHalf, mut to: OwnedWriteHalf, shared: &Shared) {
    let window = Semaphore::new(shared.window);
    let (sent, mut arriving) = mpsc::unbounded_channel::<(Instant, Bytes)>();
    let (delivered, mut acknowledged) = mpsc::unbounded_channel();
    let deliver = async move {
        while let Some((due, bytes)) = arriving.recv().await {
            wait_until(due).await;
            to.write_all(&bytes).await.ok()?;
            delivered.send((Instant::now() + shared.one_way(), bytes.len())).ok()?;
        }
        Some(())
    };
    let acknowledge = async {
        while let Some((due, bytes)) = acknowledged.recv().await {
            wait_until(due).await;
            window.add_permits(bytes);
        }
        window.close();
    };
    tokio::join!(read(from, &window, sent, shared), deliver, acknowledge);
}

async fn read(
    mut from: OwnedReadHalf,
    window: &Semaphore,
    sent: mpsc::UnboundedSender<(Instant, Bytes)>,
    shared: &Shared,
) -> Option<()> {
    let mut buffer = BytesMut::new();
    loop {
        drop(window.acquire().await.ok()?);
        if buffer.capacity() < BUFFER_BYTES.0 {
            buffer = BytesMut::with_capacity(BUFFER_BYTES.1);
        }
        let read = from.read_buf(&mut (&mut buffer).limit(window.available_permits())).await;
        let bytes = read.ok().filter(|bytes| *bytes > 0)?;
        window.forget_permits(bytes);
        shared.bytes.fetch_add(bytes as u64, Ordering::Relaxed);
        sent.send((Instant::now() + shared.one_way(), buffer.split().freeze())).ok()?;
    }
}

/// A timer takes up to a millisecond even for a time that has passed.
async fn wait_until(due: Instant) {
    if due > Instant::now() {
        sleep_until(due).await;
    }
}

//! A bootstrap address for the clients of several clusters: it passes their first requests on to a broker of the cluster where
//! they are to work. Its answers name the brokers, to which the clients connect themselves.

// What clients may ask for.
mod requests;

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use socket2::SockRef;
use tokio::io::{AsyncReadExt, AsyncWriteExt, copy, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tracing::{debug, info, warn};

use crate::transport::{BoxedStream, Tcp, Transport};

/// For each broker until it accepts, and for a client until it says something.
const PATIENCE: Duration = Duration::from_secs(10);
/// After a failed accept, such as with too many open files.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
/// Clients need a bootstrap address for moments only; one that keeps the connection opens another one.
const LONGEST_CONNECTION: Duration = Duration::from_secs(600);

/// Where clients are to work.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ActiveCluster {
    /// Its alias, for the log.
    pub name: String,
    /// `host:port` of some brokers, as clients reach them.
    pub bootstrap: Vec<String>,
}

/// None while clients may not work at any cluster.
pub type Active = Option<Arc<ActiveCluster>>;

/// A listening bootstrap address.
#[derive(Debug)]
pub struct BootstrapServer {
    socket: TcpListener,
    places: Arc<Semaphore>,
}

impl BootstrapServer {
    /// Listens; `most_clients` are served at once, and others closed.
    pub async fn bind(address: &str, most_clients: usize) -> io::Result<Self> {
        let places = Arc::new(Semaphore::new(most_clients.min(Semaphore::MAX_PERMITS)));
        Ok(Self { socket: TcpListener::bind(address).await?, places })
    }

    pub fn address(&self) -> io::Result<SocketAddr> {
        self.socket.local_addr()
    }

    /// Serves clients for ever. When another cluster becomes active all connections are closed: their clients ask again.
    pub async fn serve(self, active: watch::Receiver<Active>) {
        let mut clients = JoinSet::new();
        let mut was_full = false;
        loop {
            let (stream, peer) = match self.socket.accept().await {
                Ok(accepted) => accepted,
                Err(error) => {
                    warn!(%error, "failed to accept a client connection on the bootstrap address");
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                    continue;
                }
            };
            while clients.try_join_next().is_some() {}
            let place = Arc::clone(&self.places).try_acquire_owned().ok();
            if place.is_none() && !was_full {
                warn!(
                    clients = clients.len(),
                    "the bootstrap address has reached its connection limit; closing new connections"
                );
            }
            was_full = place.is_none();
            let Some(place) = place else { continue };
            clients.spawn(client(stream, peer, place, active.clone()));
        }
    }
}

/// One connection until its end.
async fn client(
    stream: TcpStream,
    peer: SocketAddr,
    _place: OwnedSemaphorePermit,
    mut active: watch::Receiver<Active>,
) {
    let Some(cluster) = active.borrow_and_update().clone() else {
        debug!(%peer, "closing a bootstrap connection, because no cluster is active; the client must retry");
        return;
    };
    let outcome = tokio::select! {
        outcome = timeout(LONGEST_CONNECTION, pass(stream, &cluster)) => outcome.unwrap_or(Ok(())),
        () = changed(&mut active, &cluster) => Ok(()),
    };
    match outcome {
        Ok(()) => debug!(%peer, cluster = cluster.name, "finished serving a bootstrap client"),
        Err(error) if is_gone(&error) => {
            debug!(%peer, cluster = cluster.name, "a bootstrap client disconnected")
        }
        Err(error) => {
            info!(%peer, cluster = cluster.name, %error, "closed a bootstrap connection after an error")
        }
    }
}

/// Completes when another cluster becomes active, or none.
async fn changed(active: &mut watch::Receiver<Active>, cluster: &Arc<ActiveCluster>) {
    let is_other = |now: &Active| now.as_ref() != Some(cluster);
    if active.wait_for(is_other).await.is_err() {
        std::future::pending().await
    }
}

fn is_gone(error: &io::Error) -> bool {
    use io::ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, UnexpectedEof};
    matches!(error.kind(), BrokenPipe | ConnectionAborted | ConnectionReset | UnexpectedEof)
}

/// Connects a client with a broker. What is encrypted can't be looked at and passes as it is: the broker proves itself to the
/// client, and the client to the broker.
async fn pass(mut client: TcpStream, cluster: &ActiveCluster) -> io::Result<()> {
    SockRef::from(&client).set_tcp_nodelay(true)?;
    let mut first = [0];
    if timeout(PATIENCE, client.peek(&mut first)).await?? == 0 {
        return Ok(());
    }
    let mut broker = connect(cluster).await?;
    if requests::is_tls(first[0]) {
        return copy_bidirectional(&mut client, &mut broker).await.map(drop);
    }
    let (mut from_client, mut to_client) = client.split();
    let (mut from_broker, mut to_broker) = tokio::io::split(broker);
    tokio::select! {
        outcome = pass_requests(&mut from_client, &mut to_broker) => outcome,
        outcome = copy(&mut from_broker, &mut to_client) => outcome.map(drop),
    }
}

/// Any broker that accepts.
async fn connect(cluster: &ActiveCluster) -> io::Result<BoxedStream> {
    let mut failures = Vec::new();
    for address in &cluster.bootstrap {
        match timeout(PATIENCE, Tcp.open(address)).await.unwrap_or_else(|late| Err(late.into())) {
            Ok(stream) => return Ok(stream),
            Err(error) => failures.push(format!("{address}: {error}")),
        }
    }
    Err(io::Error::other(format!(
        "could not connect to any broker of the active cluster: {}",
        failures.join(", ")
    )))
}

async fn pass_requests(
    client: &mut (impl AsyncReadExt + Unpin),
    broker: &mut (impl AsyncWriteExt + Unpin),
) -> io::Result<()> {
    loop {
        let mut head = [0; requests::HEAD];
        client.read_exact(&mut head).await?;
        let rest = requests::check(head)
            .map_err(|refusal| io::Error::new(io::ErrorKind::InvalidData, refusal.to_string()))?;
        broker.write_all(&head).await?;
        let rest = u64::try_from(rest).unwrap_or(u64::MAX);
        if copy(&mut client.take(rest), broker).await? < rest {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        broker.flush().await?;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A broker that answers each request with its name, and waits for the next one.
    async fn broker(name: &'static str) -> Arc<ActiveCluster> {
        let socket = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let bootstrap = vec!["127.0.0.1:1".to_owned(), socket.local_addr().expect("bound").to_string()];
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = socket.accept().await {
                tokio::spawn(async move {
                    let mut request = [0; 12];
                    while stream.read_exact(&mut request).await.is_ok() {
                        stream.write_all(name.as_bytes()).await.expect("answered");
                    }
                });
            }
        });
        Arc::new(ActiveCluster { name: name.to_owned(), bootstrap })
    }

    async fn ask(stream: &mut TcpStream, key: u8) -> Option<String> {
        stream.write_all(&[0, 0, 0, 8, 0, key, 0, 1, 0, 0, 0, 0]).await.ok()?;
        let mut answer = [0; 4];
        stream.read_exact(&mut answer).await.ok()?;
        Some(String::from_utf8_lossy(&answer).into_owned())
    }

    #[tokio::test]
    async fn clients_reach_the_active_cluster_and_nothing_else() {
        let (east, west) = (broker("east").await, broker("west").await);
        let server = BootstrapServer::bind("127.0.0.1:0", 2).await.expect("a port");
        let address = server.address().expect("bound");
        let (sender, active) = watch::channel(None);
        tokio::spawn(server.serve(active));
        let open = || async move { TcpStream::connect(address).await.expect("accepted") };

        assert_eq!(ask(&mut open().await, 3).await, None, "no cluster is active");
        sender.send_replace(Some(east));
        let mut first = open().await;
        assert_eq!(ask(&mut first, 3).await.as_deref(), Some("east"));
        assert_eq!(ask(&mut first, 18).await.as_deref(), Some("east"), "it may ask more");
        assert_eq!(ask(&mut open().await, 0).await, None, "nobody produces here");

        sender.send_replace(Some(west));
        assert_eq!(ask(&mut first, 3).await, None, "it has to connect again");
        let (mut second, mut third) = (open().await, open().await);
        assert_eq!(ask(&mut second, 3).await.as_deref(), Some("west"));
        assert_eq!(ask(&mut third, 3).await.as_deref(), Some("west"));
        assert_eq!(ask(&mut open().await, 3).await, None, "two are served at once");
        drop(second);
        let mut tls = loop {
            let mut stream = open().await;
            stream.write_all(&[0x16; 12]).await.expect("sent");
            let mut answer = [0; 4];
            if stream.read_exact(&mut answer).await.is_ok() {
                assert_eq!(&answer, b"west");
                break stream;
            }
        };
        assert_eq!(ask(&mut tls, 0).await.as_deref(), Some("west"), "what is encrypted passes");
    }
}

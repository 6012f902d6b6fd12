//! Binds the sockets of listeners, and accepts their connections.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use rustix::net::sockopt::set_tcp_congestion;
use tokio::net::{TcpListener, TcpSocket, TcpStream, lookup_host};

/// Congestion control without timers between packets, which every Linux has. The system's own may have them (BBR): within a
/// machine they take longer than the packets.
const UNPACED: &str = "reno";
/// The pause after a failed accept, for example when there are too many open files.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Listens with room for `backlog` clients that were not accepted yet. Without a host on all addresses of the machine.
pub async fn bind(host: &str, port: u16, backlog: u32) -> io::Result<TcpListener> {
    let addresses: Vec<SocketAddr> = if host.is_empty() {
        // Of both families, where the machine has both.
        let all = [IpAddr::V6(Ipv6Addr::UNSPECIFIED), IpAddr::V4(Ipv4Addr::UNSPECIFIED)];
        all.into_iter().map(|address| SocketAddr::new(address, port)).collect()
    } else {
        in_order_of_java(lookup_host((host, port)).await?)
    };
    let mut last = io::Error::new(io::ErrorKind::NotFound, "the host name does not resolve to any address");
    for address in addresses {
        match listen(address, backlog) {
            Ok(listener) => return Ok(listener),
            // On another address clients would not find this broker.
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => return Err(error),
            Err(error) => last = error,
        }
    }
    Err(last)
}

/// Waits for the next connection to the listener with this name. An IPv4 client of an IPv6 socket gets its IPv4 address.
pub async fn accept(socket: &TcpListener, listener: &str) -> (TcpStream, SocketAddr) {
    loop {
        match socket.accept().await {
            Ok((stream, peer)) => return (stream, SocketAddr::new(peer.ip().to_canonical(), peer.port())),
            Err(error) => {
                tracing::warn!(listener, %error, "failed to accept a client connection");
                tokio::time::sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

/// The first address that a name has in Java: of IPv4, where it has one. `localhost` is then where clients and health
/// checks of that family look for it.
fn in_order_of_java(found: impl Iterator<Item = SocketAddr>) -> Vec<SocketAddr> {
    let (first, second): (Vec<_>, Vec<_>) = found.partition(SocketAddr::is_ipv4);
    [first, second].concat()
}

fn listen(address: SocketAddr, backlog: u32) -> io::Result<TcpListener> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    socket.set_reuseaddr(true)?;
    if address.ip().is_loopback() {
        // Connections have it from their listener. Where that fails, they are slower.
        let _ = set_tcp_congestion(&socket, UNPACED);
    }
    socket.bind(address)?;
    socket.listen(backlog)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn localhost_is_where_java_has_it() {
        let addresses = ["[::1]:9092", "127.0.0.1:9092", "[::2]:9092", "127.0.0.2:9092"]
            .map(|address| address.parse().expect("an address"));
        let ordered = in_order_of_java(addresses.into_iter());
        assert_eq!(ordered, [addresses[1], addresses[3], addresses[0], addresses[2]]);
    }
}

//! Binding the sockets of listeners.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use rustix::net::sockopt::set_tcp_congestion;
use tokio::net::{TcpListener, TcpSocket, lookup_host};

/// Congestion control without timers between packets, which every Linux has. The system's own may have them (BBR): within a
/// machine they take longer than the packets.
const UNPACED: &str = "reno";

/// Listens with room for `backlog` clients that were not accepted yet. Without a host on all addresses of the machine.
pub(super) async fn bind(host: &str, port: u16, backlog: u32) -> io::Result<TcpListener> {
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

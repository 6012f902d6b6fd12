//! Which clients the host of an ACL stands for: all, one address, or a subnet (KIP-1276, `CidrUtils`).

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// All names, hosts or users.
pub(super) const WILDCARD: &str = "*";

/// A block of addresses in CIDR notation, such as `10.0.0.0/8`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Subnet {
    address: IpAddr,
    prefix_length: u32,
}

impl Subnet {
    /// Accepts what Kafka accepts, because a DENY that Kafka's controllers have stored must also apply here.
    pub(super) fn parse(host: &str) -> Option<Self> {
        let (address, length) = host.split_once('/')?;
        let (address, prefix_length, width) = match address.contains(':') {
            true => (IpAddr::V6(ipv6(address)?), length.parse().ok()?, Ipv6Addr::BITS),
            false => (IpAddr::V4(ipv4(address)?), decimal(length, 2)?.into(), Ipv4Addr::BITS),
        };
        (prefix_length <= width).then_some(Self { address, prefix_length })
    }

    /// A subnet never contains an address of the other IP version.
    fn contains(self, client: IpAddr) -> bool {
        let equal_bits = match (self.address, client) {
            (IpAddr::V4(own), IpAddr::V4(client)) => (own.to_bits() ^ client.to_bits()).leading_zeros(),
            (IpAddr::V6(own), IpAddr::V6(client)) => (own.to_bits() ^ client.to_bits()).leading_zeros(),
            _ => return false,
        };
        equal_bits >= self.prefix_length
    }
}

/// Whether an ACL for `host` applies to a client with this address.
pub(super) fn matches(host: &str, client: &str) -> bool {
    if host == WILDCARD || host == client {
        return true;
    }
    if host.contains('/') {
        return Subnet::parse(host)
            .zip(client.parse().ok())
            .is_some_and(|(subnet, client)| subnet.contains(client));
    }
    // ACLs that were written for Kafka spell out every group of an IPv6 address, as Java does.
    host.contains(':') && host.parse::<Ipv6Addr>().is_ok_and(|address| client.parse() == Ok(address))
}

/// Unlike Rust's parser, Kafka's allows leading zeros.
fn ipv4(text: &str) -> Option<Ipv4Addr> {
    let octets: Vec<u8> = text.split('.').map(|octet| decimal(octet, 3)).collect::<Option<_>>()?;
    <[u8; 4]>::try_from(octets).ok().map(Ipv4Addr::from)
}

/// Java allows brackets and a zone, and does not count an IPv4-mapped address as IPv6.
fn ipv6(text: &str) -> Option<Ipv6Addr> {
    let text = text.strip_prefix('[').and_then(|inner| inner.strip_suffix(']')).unwrap_or(text);
    let address: Ipv6Addr = text.split_once('%').map_or(text, |(address, _)| address).parse().ok()?;
    address.to_ipv4_mapped().is_none().then_some(address)
}

fn decimal(text: &str, most_digits: usize) -> Option<u8> {
    let is_plain = text.len() <= most_digits && text.bytes().all(|byte| byte.is_ascii_digit());
    text.parse().ok().filter(|_| is_plain)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_match_the_clients_that_they_stand_for() {
        for (host, client, expected) in [
            ("*", "10.0.0.1", true),
            ("10.0.0.1", "10.0.0.10", false),
            ("10.0.0.0/8", "10.0.0.0", true),
            ("10.0.0.0/8", "10.255.255.255", true),
            ("10.0.0.0/8", "11.0.0.0", false),
            ("10.9.9.9/8", "10.0.0.1", true),
            ("010.000.0.0/08", "10.0.0.1", true),
            ("10.0.0.2/31", "10.0.0.3", true),
            ("10.0.0.2/32", "10.0.0.3", false),
            ("0.0.0.0/0", "192.0.2.1", true),
            ("0.0.0.0/0", "::1", false),
            ("::/0", "192.0.2.1", false),
            ("2001:db8::/32", "2001:db8:1::5", true),
            ("[2001:db8::]/32", "2001:db8:1::5", true),
            ("2001:db8::/32", "2001:db9::5", false),
            ("::1/128", "::1", true),
            ("0:0:0:0:0:0:0:1", "::1", true),
            ("0:0:0:0:0:0:0:1", "::2", false),
            ("10.0.0.0/99", "10.0.0.0", false),
        ] {
            assert_eq!(matches(host, client), expected, "{host} and {client}");
        }
    }

    #[test]
    fn malformed_subnets_are_refused() {
        for host in [
            "/",
            "10.0.0.0/",
            "10.0.0/8",
            "10.0.0.256/8",
            "10.0.0.0/33",
            "10.0.0.0/+8",
            "::/129",
            "::ffff:10.0.0.0/104",
        ] {
            assert_eq!(Subnet::parse(host), None, "{host}");
        }
    }
}

//! Subnets as the host of an ACL (KIP-1276). Brokers before Kafka 4.4 compare such a host as text, so it matches no client there.

use std::net::IpAddr;

/// The first `metadata.version` at which Kafka matches clients against subnets: 4.4-IV1.
const SUBNETS_FROM: i16 = 32;

/// Which clusters are known to match clients against subnets.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SubnetSupport {
    pub at_source: bool,
    pub at_target: bool,
}

impl SubnetSupport {
    /// Decides by the `metadata.version` of each cluster. A cluster that reports none, such as one with ZooKeeper, has no subnets.
    pub fn of(source_version: Option<i16>, target_version: Option<i16>) -> Self {
        let has_subnets = |version: Option<i16>| version.is_some_and(|version| version >= SUBNETS_FROM);
        Self { at_source: has_subnets(source_version), at_target: has_subnets(target_version) }
    }
}

/// A block of addresses in CIDR notation, such as `10.0.0.0/8`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Subnet {
    address: IpAddr,
    prefix_length: u32,
}

impl Subnet {
    /// Returns `None` for a host that is not a valid subnet, such as `*` or a single address.
    pub fn parse(host: &str) -> Option<Self> {
        let (address, prefix_length) = host.split_once('/')?;
        let subnet = Self { address: parse_address(address)?, prefix_length: prefix_length.parse().ok()? };
        (subnet.prefix_length <= subnet.width()).then_some(subnet)
    }

    /// The address before the slash, spelled as a broker spells the address of a client.
    pub(super) fn address(self) -> String {
        match self.address {
            IpAddr::V4(address) => address.to_string(),
            IpAddr::V6(address) => address.segments().map(|segment| format!("{segment:x}")).join(":"),
        }
    }

    pub(super) fn is_one_address(self) -> bool {
        self.prefix_length == self.width()
    }

    fn width(self) -> u32 {
        if self.address.is_ipv4() { 32 } else { 128 }
    }

    fn overlaps(self, other: Self) -> bool {
        let differing_bits = match (self.address, other.address) {
            (IpAddr::V4(one), IpAddr::V4(other)) => u128::from(one.to_bits() ^ other.to_bits()) << 96,
            (IpAddr::V6(one), IpAddr::V6(other)) => one.to_bits() ^ other.to_bits(),
            _ => return false,
        };
        differing_bits.leading_zeros() >= self.prefix_length.min(other.prefix_length)
    }
}

/// Kafka also accepts an IPv4 address with leading zeros, which are decimal, and an IPv6 address in brackets.
fn parse_address(text: &str) -> Option<IpAddr> {
    if let Some(inside) = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
        return inside.parse().ok().map(IpAddr::V6);
    }
    text.parse().ok().or_else(|| {
        let octets: Vec<u8> = text.split('.').map(|octet| octet.parse().ok()).collect::<Option<_>>()?;
        <[u8; 4]>::try_from(octets).ok().map(IpAddr::from)
    })
}

/// Whether some client matches the hosts of two ACLs.
pub(super) fn hosts_overlap(one: &str, other: &str) -> bool {
    let addresses = |host: &str| {
        Subnet::parse(host).or_else(|| {
            let single = Subnet { address: host.parse().ok()?, prefix_length: 0 };
            Some(Subnet { prefix_length: single.width(), ..single })
        })
    };
    [one, other].contains(&super::ANY_HOST)
        || one == other
        || addresses(one).zip(addresses(other)).is_some_and(|(one, other)| one.overlaps(other))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_overlap_if_they_share_an_address() {
        for (one, other, expected) in [
            ("10.0.0.0/8", "*", true),
            ("10.0.0.0/8", "10.200.0.1", true),
            ("10.0.0.0/8", "11.0.0.1", false),
            ("10.0.0.0/8", "10.1.0.0/16", true),
            ("10.0.0.0/9", "10.128.0.0/9", false),
            ("0.0.0.0/0", "192.0.2.1", true),
            ("0.0.0.0/0", "2001:db8::1", false),
            ("2001:db8::/32", "2001:db8:0:0:0:0:0:1", true),
            ("2001:db8::/32", "2001:db9::/32", false),
            ("192.168.001.0/24", "192.168.1.7", true),
            ("[2001:db8::]/32", "2001:db8:0:0:0:0:0:1", true),
            ("10.0.0.0/99", "10.0.0.0", false),
        ] {
            assert_eq!(
                (hosts_overlap(one, other), hosts_overlap(other, one)),
                (expected, expected),
                "{one} {other}"
            );
        }
    }

    #[test]
    fn an_address_is_spelled_as_java_spells_it() {
        let address = |host| Subnet::parse(host).map(Subnet::address);
        assert_eq!(address("2001:db8::/32").as_deref(), Some("2001:db8:0:0:0:0:0:0"));
        assert_eq!(
            [address("*"), address("10.0.0.1"), address("10.0.0.0/33"), address("a/8")],
            [const { None }; 4]
        );
    }

    #[test]
    fn subnets_begin_with_metadata_version_32() {
        assert_eq!(
            SubnetSupport::of(Some(31), Some(32)),
            SubnetSupport { at_source: false, at_target: true }
        );
        assert_eq!(SubnetSupport::of(Some(33), None), SubnetSupport { at_source: true, at_target: false });
    }
}

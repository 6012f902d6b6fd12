//! The header of the PROXY protocol, in which a load balancer names the client whose bytes follow.

use std::net::{IpAddr, SocketAddr};

use ppp::{v1, v2};

use crate::request::Violation;

/// Version 1 is one line of at most this length, and version 2 has its length in a start of this size.
const LONGEST_LINE: usize = 107;
const BINARY_START: usize = 16;

/// What the first bytes of a connection are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProxyHeader {
    /// At least this many more bytes belong to the header.
    Lacks(usize),
    /// It has no client if the load balancer speaks for itself, as in a health check.
    Complete(Option<SocketAddr>),
}

impl ProxyHeader {
    /// Begin with no bytes, and add exactly those that are lacking.
    pub fn parse(bytes: &[u8]) -> Result<Self, Violation> {
        let prefix = v1::PROTOCOL_PREFIX.as_bytes();
        match bytes.len() < prefix.len() {
            true => Ok(Self::Lacks(prefix.len() - bytes.len())),
            false if bytes.starts_with(prefix) => Self::of_text(bytes),
            false => Self::of_binary(bytes),
        }
    }

    fn of_text(bytes: &[u8]) -> Result<Self, Violation> {
        if !bytes.ends_with(b"\n") && bytes.len() < LONGEST_LINE {
            return Ok(Self::Lacks(1));
        }
        let header =
            v1::Header::try_from(bytes).map_err(|error| Violation::ProxyHeader(error.to_string()))?;
        Ok(match header.addresses {
            v1::Addresses::Tcp4(ends) => Self::of_client(ends.source_address.into(), ends.source_port),
            v1::Addresses::Tcp6(ends) => Self::of_client(ends.source_address.into(), ends.source_port),
            v1::Addresses::Unknown => Self::Complete(None),
        })
    }

    fn of_binary(bytes: &[u8]) -> Result<Self, Violation> {
        match v2::Header::try_from(bytes).map(|header| (header.command, header.addresses)) {
            Ok((v2::Command::Proxy, v2::Addresses::IPv4(ends))) => {
                Ok(Self::of_client(ends.source_address.into(), ends.source_port))
            }
            Ok((v2::Command::Proxy, v2::Addresses::IPv6(ends))) => {
                Ok(Self::of_client(ends.source_address.into(), ends.source_port))
            }
            Ok(_) => Ok(Self::Complete(None)),
            Err(v2::ParseError::Incomplete(found)) => Ok(Self::Lacks(BINARY_START - found)),
            Err(v2::ParseError::Partial(found, announced)) => Ok(Self::Lacks(announced - found)),
            Err(error) => Err(Violation::ProxyHeader(error.to_string())),
        }
    }

    fn of_client(address: IpAddr, port: u16) -> Self {
        Self::Complete(Some(SocketAddr::new(address.to_canonical(), port)))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Each header with its client.
    const HEADERS: [(&[u8], &str); 6] = [
        (b"PROXY TCP4 192.0.2.7 198.51.100.1 4711 9092\r\n", "192.0.2.7:4711"),
        (b"PROXY TCP6 2001:db8::7 2001:db8::1 4711 9092\r\n", "[2001:db8::7]:4711"),
        (b"PROXY UNKNOWN\r\n", ""),
        (
            b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0c\xc0\0\x02\x07\xc6\x33\x64\x01\x12\x67\x23\x84",
            "192.0.2.7:4711",
        ),
        // With a further field, and then the command LOCAL, whose addresses do not count.
        (
            b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x10\xc0\0\x02\x07\xc6\x33\x64\x01\x12\x67\x23\x84\x04\0\x01\0",
            "192.0.2.7:4711",
        ),
        (b"\r\n\r\n\0\r\nQUIT\n\x20\x11\0\x0c\xc0\0\x02\x07\xc6\x33\x64\x01\x12\x67\x23\x84", ""),
    ];

    /// Reads as a connection does from a stream that continues with zeros. Returns the client and the number of bytes read.
    fn read(stream: &[u8]) -> Option<(Option<SocketAddr>, usize)> {
        let (mut stream, mut header) = (stream.iter().copied().chain(std::iter::repeat(0)), Vec::new());
        loop {
            match ProxyHeader::parse(&header).ok()? {
                ProxyHeader::Complete(client) => return Some((client, header.len())),
                ProxyHeader::Lacks(missing) => {
                    assert!(missing > 0 && header.len() + missing <= BINARY_START + usize::from(u16::MAX));
                    header.extend(stream.by_ref().take(missing));
                }
            }
        }
    }

    #[test]
    fn a_header_is_read_to_its_end_and_no_further() {
        for (header, client) in HEADERS {
            assert_eq!(read(header), Some((client.parse().ok(), header.len())), "{}", header.escape_ascii());
        }
    }

    #[test]
    fn other_bytes_are_refused() {
        let (kafka, tls) = (b"\0\0\0\x0a\0\x12\0\0\0\0\0\x01\xff\xff", b"\x16\x03\x01\x02\0\x01");
        for bytes in [&kafka[..], tls, b"PROXY TCP4 192.0.2.7", b"PROXY TCP4 a b 1 2\r\n", b"PROXY UNKNOWN\n"]
        {
            assert_eq!(read(bytes), None, "{}", bytes.escape_ascii());
        }
    }

    proptest! {
        #[test]
        fn damage_causes_neither_a_panic_nor_endless_reading(
            changes in prop::collection::vec((any::<usize>(), prop_oneof![any::<u8>(), Just(b'\r'), Just(b'\n'), Just(b' ')]), 1..5)
        ) {
            for (header, _) in HEADERS {
                let mut bytes = header.to_vec();
                changes.iter().for_each(|(at, byte)| bytes[at % header.len()] = *byte);
                if let Some((_, length)) = read(&bytes) {
                    prop_assert!(!bytes.starts_with(b"PROXY") || bytes[..length].ends_with(b"\n"));
                }
            }
        }
    }
}

//! Tunnels through a SOCKS5 proxy (RFC 1928, RFC 1929) or an HTTP proxy (`CONNECT`). The proxy resolves host names.

use std::io;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use strait_client::{BoxedStream, Secret, SecretSource, SecurityError, Tcp, Transport};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio_socks::Error as SocksError;
use tokio_socks::tcp::Socks5Stream;

const LONGEST_HTTP_HEAD: usize = 16 << 10;

/// A proxy for the connections to brokers.
#[derive(Clone, Debug)]
pub struct Proxy {
    url: String,
    /// A user name and its password.
    user: Option<(String, SecretSource)>,
}

enum Protocol {
    Socks5,
    Http,
}

type User<'a> = Option<(&'a str, &'a Secret)>;

impl Proxy {
    /// What a proxy's URL must be.
    pub const EXPECTED: &str = "socks5://HOST:PORT or http://HOST:PORT, without a user name or password";

    /// With an invalid URL, every connection fails; none bypasses the proxy.
    pub fn new(url: String, user: Option<(String, SecretSource)>) -> Self {
        Self { url, user }
    }

    /// An invalid URL may contain a password, so it must not be shown.
    pub fn is_valid_url(url: &str) -> bool {
        parse(url).is_some()
    }

    pub(super) fn check(&self) -> Result<(), SecurityError> {
        self.user.as_ref().map_or(Ok(()), |(_, password)| password.read().map(drop))
    }

    pub(super) async fn connect(&self, target: &str) -> io::Result<BoxedStream> {
        let invalid = || io::Error::other(format!("invalid proxy: expected {}", Self::EXPECTED));
        let (protocol, address) = parse(&self.url).ok_or_else(invalid)?;
        let tunnel = async {
            let password = self.user.as_ref().map(|(_, password)| password.read());
            let password = password.transpose().map_err(io::Error::other)?;
            let user = self.user.as_ref().map(|(name, _)| name.as_str()).zip(password.as_ref());
            let mut stream = Tcp.open(address).await?;
            match protocol {
                Protocol::Socks5 => socks5(&mut stream, target, user).await?,
                Protocol::Http => http_connect(&mut stream, target, user).await?,
            }
            Ok(stream)
        };
        tunnel.await.map_err(|error: io::Error| {
            let is_closed = error.kind() == io::ErrorKind::UnexpectedEof;
            let reason = if is_closed { "it closed the connection".to_owned() } else { error.to_string() };
            io::Error::new(error.kind(), format!("the proxy {}: {reason}", self.url))
        })
    }
}

fn parse(url: &str) -> Option<(Protocol, &str)> {
    let (scheme, address) = url.trim_end_matches('/').split_once("://")?;
    let protocol = match scheme {
        "socks5" | "socks5h" => Protocol::Socks5,
        "http" => Protocol::Http,
        _ => return None,
    };
    split(address).ok().map(|_| (protocol, address))
}

/// Brokers choose their advertised names, which must not add anything to a request to the proxy.
fn split(address: &str) -> io::Result<(&str, u16)> {
    let is_host = |host: &str| {
        !host.is_empty() && host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._:".contains(&byte))
    };
    let parts = address
        .rsplit_once(':')
        .and_then(|(host, port)| Some((host.trim_matches(['[', ']']), port.parse().ok()?)));
    let parts = parts.filter(|(host, port)| is_host(host) && *port > 0);
    parts.ok_or_else(|| io::Error::other(format!("{address:?} is not host:port")))
}

async fn socks5(stream: &mut BoxedStream, target: &str, user: User<'_>) -> io::Result<()> {
    let target = split(target)?;
    let tunnel = match user {
        Some((name, password)) => {
            Socks5Stream::connect_with_password_and_socket(stream, target, name, password.expose()).await
        }
        None => Socks5Stream::connect_with_socket(stream, target).await,
    };
    tunnel.map(drop).map_err(|error| match error {
        SocksError::Io(error) => error,
        SocksError::InvalidResponseVersion => io::Error::other("it does not speak SOCKS5"),
        SocksError::PasswordAuthFailure(_) => io::Error::other("it refused the user name or the password"),
        SocksError::NoAcceptableAuthMethods | SocksError::AuthorizationRequired if user.is_none() => {
            io::Error::other("it requires a user name and password")
        }
        error => io::Error::other(format!("could not connect: {error}")),
    })
}

async fn http_connect(stream: &mut BoxedStream, target: &str, user: User<'_>) -> io::Result<()> {
    split(target)?;
    let login = user.map_or(String::new(), |(name, password)| {
        format!("Proxy-Authorization: Basic {}\r\n", STANDARD.encode(format!("{name}:{}", password.expose())))
    });
    stream
        .write_all(format!("CONNECT {target} HTTP/1.1\r\nHost: {target}\r\n{login}\r\n").as_bytes())
        .await?;
    // Byte by byte, because everything after the head belongs to the tunnel.
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") && !head.ends_with(b"\n\n") {
        if head.len() == LONGEST_HTTP_HEAD {
            return Err(io::Error::other(format!("its response is longer than {LONGEST_HTTP_HEAD} bytes")));
        }
        head.push(stream.read_u8().await?);
    }
    let head = String::from_utf8_lossy(&head);
    let status =
        head.strip_prefix("HTTP/1.").and_then(|rest| rest.split_whitespace().nth(1)?.parse::<u16>().ok());
    Err(io::Error::other(match status {
        Some(200..=299) => return Ok(()),
        Some(407) if user.is_some() => "it refused the user name or the password (HTTP 407)".to_owned(),
        Some(407) => "it requires a user name and password (HTTP 407)".to_owned(),
        Some(status) => format!("it answered CONNECT with HTTP {status}"),
        None => "it does not speak HTTP".to_owned(),
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs a handshake against prepared replies. Returns what was sent, or the error.
    async fn handshake(
        protocol: Protocol,
        target: &str,
        has_user: bool,
        replies: &[u8],
    ) -> Result<Vec<u8>, String> {
        let (near, mut far) = tokio::io::duplex(1 << 16);
        far.write_all(&[replies, b"!"].concat()).await.expect("written");
        far.shutdown().await.expect("closed");
        let (mut stream, password): (BoxedStream, _) = (Box::new(near), Secret::new("pw".to_owned()));
        let user = has_user.then_some(("me", &password));
        let outcome = match protocol {
            Protocol::Socks5 => socks5(&mut stream, target, user).await,
            Protocol::Http => http_connect(&mut stream, target, user).await,
        };
        outcome.map_err(|error| error.to_string())?;
        assert_eq!(stream.read_u8().await.expect("the first byte of the tunnel"), b'!');
        drop(stream);
        let mut sent = Vec::new();
        far.read_to_end(&mut sent).await.expect("read");
        Ok(sent)
    }

    #[tokio::test]
    async fn socks5_sends_the_name_and_reads_the_whole_reply() {
        for bound in [&b"\x01\0\0\0\0\0\0"[..], b"\x03\x02ab\0\0", b"\x04aaaabbbbccccdddd\0\0"] {
            let sent =
                handshake(Protocol::Socks5, "kafka:9092", false, &[b"\x05\0\x05\0\0", bound].concat()).await;
            assert_eq!(sent.expect("a tunnel"), b"\x05\x01\0\x05\x01\0\x03\x05kafka\x23\x84");
        }
        let sent =
            handshake(Protocol::Socks5, "10.0.0.1:1", true, b"\x05\x02\x01\0\x05\0\0\x01\0\0\0\0\0\0").await;
        assert_eq!(
            sent.expect("a tunnel"),
            b"\x05\x02\0\x02\x01\x02me\x02pw\x05\x01\0\x01\x0a\0\0\x01\0\x01"
        );
    }

    #[tokio::test]
    async fn http_connect_reads_no_further_than_the_head() {
        let sent = handshake(Protocol::Http, "kafka:9092", true, b"HTTP/1.1 200 OK\r\nVia: x\r\n\r\n").await;
        let expected =
            "CONNECT kafka:9092 HTTP/1.1\r\nHost: kafka:9092\r\nProxy-Authorization: Basic bWU6cHc=\r\n\r\n";
        assert_eq!(sent.expect("a tunnel"), expected.as_bytes());
    }

    #[tokio::test]
    async fn failures_say_what_the_proxy_answered() {
        let endless = [b'x'; LONGEST_HTTP_HEAD];
        for (protocol, target, has_user, replies, part) in [
            (Protocol::Socks5, "k:1", false, &b"\x05\xff"[..], "requires a user name and password"),
            (Protocol::Socks5, "k:1", true, b"\x05\x02\x01\x01", "refused the user name"),
            (Protocol::Socks5, "k:1", false, b"\x05\0\x05\x04\0\x01", "Host unreachable"),
            (Protocol::Socks5, "k:1", false, b"\x05\0\x05\x63\0\x01", "could not connect"),
            (Protocol::Socks5, "k:1", false, b"HTTP/1.1 400", "does not speak SOCKS5"),
            (Protocol::Http, "k:1", false, b"HTTP/1.1 407 X\r\n\r\n", "requires a user name and password"),
            (Protocol::Http, "k:1", false, b"HTTP/1.0 502 X\r\n\r\n", "HTTP 502"),
            (Protocol::Http, "k:1", false, &endless, "is longer than"),
            (Protocol::Http, "k\r\nX: y:1", false, b"", "is not host:port"),
        ] {
            let error = handshake(protocol, target, has_user, replies).await.expect_err(part);
            assert!(error.contains(part), "{error}");
        }
    }

    #[test]
    fn a_url_has_a_protocol_a_host_and_a_port_only() {
        for (url, is_valid) in [
            ("socks5://proxy:1080", true),
            ("http://[::1]:3128/", true),
            ("socks5://me:pw@proxy:1080", false),
            ("https://proxy:3128", false),
            ("http://proxy", false),
            ("proxy:1080", false),
        ] {
            assert_eq!(Proxy::is_valid_url(url), is_valid, "{url}");
        }
    }
}

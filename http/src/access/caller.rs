//! Who sent a request, and from where.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use axum::http::{HeaderMap, header};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;

use super::rules::{Call, Proof, role_of};
use super::tokens::{Known, Tokens};
use super::{ANONYMOUS, Caller, Peer};

/// What proxies add. Only the last address in the first of them is not the sender's own claim.
const OF_PROXIES: [&str; 5] = ["x-forwarded-for", "forwarded", "x-real-ip", "x-forwarded-host", "via"];

/// A caller, and what is decided by.
pub(super) struct Identified {
    pub(super) caller: Caller,
    pub(super) call: Call,
    /// Whether it shows a valid bearer token, which no browser adds to what a foreign page sends. A browser does add
    /// the Basic credentials that it remembers, so these do not count.
    pub(super) has_token: bool,
}

impl Identified {
    /// A token takes precedence over a certificate. If the route `takes_basic`, it may also be sent as a password.
    pub(super) fn of(
        headers: &HeaderMap,
        peer: Option<&Peer>,
        tokens: Option<&Tokens>,
        takes_basic: bool,
    ) -> Self {
        let address = address(headers, peer);
        let (mut name, mut proof) = (ANONYMOUS.to_owned(), Proof::None);
        let authorization = headers.get(header::AUTHORIZATION);
        let credentials = |scheme| authorization.and_then(|value| credentials(value.as_bytes(), scheme));
        let bearer = credentials("Bearer ");
        let certificate = peer.and_then(|peer| peer.certificate.as_ref());
        match (tokens, authorization, certificate) {
            (Some(tokens), Some(_), _) => {
                let known = match bearer {
                    Some(token) => tokens.find(token),
                    None => credentials("Basic ")
                        .filter(|_| takes_basic)
                        .and_then(|basic| find_basic(tokens, basic)),
                };
                name = known.map_or(name, |known| known.name.clone());
                proof = proof_of(known);
            }
            (Some(tokens), None, Some(subject)) => {
                name.clone_from(&subject.name);
                proof = proof_of(tokens.find_certificate(&subject.name, subject.common_name.as_deref()));
            }
            _ => {}
        }
        let call = Call { proof, is_local: address.is_loopback() };
        let has_token = bearer.is_some() && matches!(proof, Proof::Known(_));
        Self { caller: Caller { name, role: role_of(call, tokens.is_some()), address }, call, has_token }
    }
}

fn proof_of(known: Option<&Known>) -> Proof {
    known.map_or(Proof::Unknown, |known| Proof::Known(known.role))
}

/// What follows the scheme in an `Authorization` header.
fn credentials<'a>(authorization: &'a [u8], scheme: &str) -> Option<&'a [u8]> {
    let (given, credentials) = authorization.split_at_checked(scheme.len())?;
    given.eq_ignore_ascii_case(scheme.as_bytes()).then(|| credentials.trim_ascii())
}

/// Finds the token whose name and secret are the user name and password of HTTP Basic (RFC 7617).
fn find_basic<'a>(tokens: &'a Tokens, encoded: &[u8]) -> Option<&'a Known> {
    let decoded = String::from_utf8(BASE64_STANDARD.decode(encoded).ok()?).ok()?;
    let (name, secret) = decoded.split_once(':')?;
    tokens.find(secret.as_bytes()).filter(|known| known.name == name)
}

/// A call that a proxy on this machine passes on comes from where the proxy says, or from an unknown address.
fn address(headers: &HeaderMap, peer: Option<&Peer>) -> IpAddr {
    let unknown = IpAddr::V4(Ipv4Addr::UNSPECIFIED);
    let Some(peer) = peer else { return unknown };
    if !peer.address.is_loopback() || !OF_PROXIES.iter().any(|name| headers.contains_key(*name)) {
        return peer.address;
    }
    let forwarded = headers.get_all(OF_PROXIES[0]).iter().next_back().and_then(|value| value.to_str().ok());
    let last = forwarded.and_then(|addresses| addresses.rsplit(',').next()).unwrap_or_default().trim();
    let with_port = || last.parse().map(|address: SocketAddr| address.ip());
    last.parse().or_else(|_| with_port()).map_or(unknown, |address: IpAddr| address.to_canonical())
}

#[cfg(test)]
mod tests {
    use axum::http::{HeaderName, HeaderValue};

    use super::*;
    use crate::access::Role;
    use crate::tls::Subject;

    type Given = &'static [(&'static str, &'static str)];

    fn headers(given: &[(&'static str, &'static str)]) -> HeaderMap {
        let mut headers = HeaderMap::new();
        for (name, value) in given {
            headers.append(HeaderName::from_static(name), HeaderValue::from_static(value));
        }
        headers
    }

    fn peer(address: &str, certificate: Option<&str>) -> Peer {
        let subject = |name: &str| Subject { name: format!("CN={name}"), common_name: Some(name.to_owned()) };
        let address = address.parse().expect("an address");
        Peer { address, is_listener_loopback: false, certificate: certificate.map(subject) }
    }

    #[test]
    fn callers_are_known_by_token_or_certificate() {
        let tokens = Tokens::parse("alice admin canary\nbob viewer certificate").expect("tokens");
        let (admin, viewer) = (Proof::Known(Role::Admin), Proof::Known(Role::Viewer));
        let table = [
            (None, None, ANONYMOUS, Proof::None),
            (Some("Bearer canary"), None, "alice", admin),
            (Some("bearer  canary "), None, "alice", admin),
            (Some("Bearer canary2"), None, ANONYMOUS, Proof::Unknown),
            (Some("Basic canary"), None, ANONYMOUS, Proof::Unknown),
            (Some("Bearer"), None, ANONYMOUS, Proof::Unknown),
            (None, Some("bob"), "CN=bob", viewer),
            (None, Some("eve"), "CN=eve", Proof::Unknown),
            (Some("Bearer canary"), Some("bob"), "alice", admin),
            (Some("Bearer wrong"), Some("bob"), ANONYMOUS, Proof::Unknown),
        ];
        for (authorization, certificate, name, proof) in table {
            let headers = headers(&Vec::from_iter(authorization.map(|value| ("authorization", value))));
            let peer = peer("10.0.0.1", certificate);
            let found = Identified::of(&headers, Some(&peer), Some(&tokens), false);
            assert_eq!((found.caller.name.as_str(), found.call.proof), (name, proof), "{authorization:?}");
            assert_eq!(found.has_token, name == "alice");
            let found = Identified::of(&headers, Some(&peer), None, false);
            assert_eq!((found.caller.name.as_str(), found.call.proof), (ANONYMOUS, Proof::None));
        }
    }

    #[test]
    fn basic_credentials_are_the_name_and_secret_of_a_token() {
        let tokens = Tokens::parse("alice admin can:ary\nbob viewer other").expect("tokens");
        for (credentials, takes_basic, proof) in [
            ("alice:can:ary", true, Proof::Known(Role::Admin)),
            ("alice:can:ary", false, Proof::Unknown),
            ("alice:other", true, Proof::Unknown),
            ("alice:", true, Proof::Unknown),
            ("other", true, Proof::Unknown),
        ] {
            let value = format!("Basic {}", BASE64_STANDARD.encode(credentials)).parse().expect("a header");
            let headers = HeaderMap::from_iter([(header::AUTHORIZATION, value)]);
            let found = Identified::of(&headers, None, Some(&tokens), takes_basic);
            assert_eq!((found.call.proof, found.has_token), (proof, false), "{credentials}");
        }
    }

    #[test]
    fn a_proxy_on_this_machine_hides_nobody() {
        let table: &[(&str, Given, &str)] = &[
            ("127.0.0.1", &[], "127.0.0.1"),
            ("::1", &[], "::1"),
            ("127.0.0.1", &[("x-forwarded-for", "127.0.0.1, 10.0.0.9")], "10.0.0.9"),
            ("127.0.0.1", &[("x-forwarded-for", "10.0.0.9"), ("x-forwarded-for", "127.0.0.1")], "127.0.0.1"),
            ("127.0.0.1", &[("x-forwarded-for", "10.0.0.9:4711")], "10.0.0.9"),
            ("127.0.0.1", &[("x-forwarded-for", "somebody")], "0.0.0.0"),
            ("127.0.0.1", &[("via", "1.1 proxy")], "0.0.0.0"),
            ("10.0.0.1", &[("x-forwarded-for", "127.0.0.1")], "10.0.0.1"),
        ];
        for (from, given, expected) in table {
            let found = address(&headers(given), Some(&peer(from, None)));
            assert_eq!(found.to_string(), *expected, "{from} {given:?}");
        }
        assert!(address(&HeaderMap::new(), None).is_unspecified());
    }
}

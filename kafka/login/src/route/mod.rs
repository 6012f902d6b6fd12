//! The way to a cluster's brokers: which addresses are dialled, through which proxy, and with which login.

// SOCKS5 and HTTP proxies.
mod proxy;

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use strait_client::{InlinePem, Login, Opening, SecurityError, Tcp, Transport};

pub use proxy::Proxy;

/// A transport over TCP. TLS and the login use the advertised name of a broker, whatever address is dialled.
#[derive(Clone, Debug, Default)]
pub struct Route {
    /// From an advertised `host:port` or `host` to the `host:port` or `host` to dial.
    pub address_map: BTreeMap<String, String>,
    pub proxy: Option<Proxy>,
    pub login: Option<Arc<dyn Login>>,
    pub inline_pem: Option<InlinePem>,
}

impl Route {
    /// An entry with the port takes precedence over one for the whole host.
    fn dialled(&self, advertised: &str) -> Option<String> {
        let (host, port) = advertised.rsplit_once(':')?;
        let entry = |name: &str| self.address_map.iter().find(|(from, _)| from.eq_ignore_ascii_case(name));
        let (_, to) = entry(advertised).or_else(|| entry(host))?;
        let has_port = to.contains(':') && !to.ends_with(']');
        Some(if has_port { to.clone() } else { format!("{to}:{port}") })
    }
}

impl Transport for Route {
    fn open<'a>(&'a self, address: &'a str) -> Opening<'a> {
        Box::pin(async move {
            let mapped = self.dialled(address);
            let dialled = mapped.as_deref().unwrap_or(address);
            let opened = match &self.proxy {
                Some(proxy) => proxy.connect(dialled).await,
                None => Tcp.open(dialled).await,
            };
            opened.map_err(|error| match &mapped {
                Some(mapped) => io::Error::new(error.kind(), format!("mapped to {mapped}: {error}")),
                None => error,
            })
        })
    }

    fn login(&self) -> Option<Arc<dyn Login>> {
        self.login.clone()
    }

    fn inline_pem(&self) -> Option<&InlinePem> {
        self.inline_pem.as_ref()
    }

    fn check(&self) -> Result<(), SecurityError> {
        self.proxy.as_ref().map_or(Ok(()), Proxy::check)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_most_specific_entry_decides() {
        let entries = [("a:9092", "gate:1"), ("a", "other"), ("b", "[::1]"), ("[::2]", "gate:2")];
        let address_map = entries.map(|(from, to)| (from.to_owned(), to.to_owned())).into();
        let route = Route { address_map, ..Route::default() };
        for (advertised, dialled) in [
            ("a:9092", Some("gate:1")),
            ("A:9093", Some("other:9093")),
            ("b:9092", Some("[::1]:9092")),
            ("[::2]:9092", Some("gate:2")),
            ("ab:9092", None),
        ] {
            assert_eq!(route.dialled(advertised).as_deref(), dialled, "{advertised}");
        }
    }
}

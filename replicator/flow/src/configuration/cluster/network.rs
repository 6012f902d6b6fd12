//! The proxy and the address map of a cluster.

use strait_login::{Proxy, Route};

use super::Cluster;
use super::check::{HIDDEN, Keys};
use super::secret::Secret;
use super::tls::Tls;
use crate::configuration::address::is_address;

impl Cluster {
    pub(super) fn route(&self) -> Route {
        let first = self.bootstrap.first().map_or("", String::as_str);
        let host = first.rsplit_once(':').map_or(first, |(host, _)| host);
        let password = Secret::source(self.proxy_password.as_ref(), self.proxy_password_file.as_ref());
        Route {
            address_map: self.address_map.clone(),
            proxy: self.proxy.clone().map(|url| Proxy::new(url, self.proxy_username.clone().zip(password))),
            login: self.sasl.as_ref().and_then(|sasl| sasl.login(host)),
            inline_pem: self.tls.as_ref().map(Tls::inline_pem),
        }
    }

    pub(super) fn validate_network(&self, keys: &mut Keys<'_>) {
        if self.proxy.as_deref().is_some_and(|url| !Proxy::is_valid_url(url)) {
            keys.problem("proxy", &HIDDEN, Proxy::EXPECTED);
        }
        let (text, file) = (self.proxy_password.as_ref(), self.proxy_password_file.as_ref());
        keys.password("proxy_password", text, file, self.proxy_username.is_some());
        if let Some(name) = &self.proxy_username
            && (self.proxy.is_none() || (text.is_none() && file.is_none()))
        {
            keys.problem("proxy_username", name, "together with proxy and proxy_password");
        }
        let is_host = |text: &str| {
            (text.starts_with('[') || !text.contains(':')) && is_address(&format!("{text}:1"), 1)
        };
        for (from, to) in &self.address_map {
            if ![from, to].iter().all(|text| is_address(text, 1) || is_host(text)) {
                keys.problem(&format!("address_map.{from}"), to, "host:port or host on both sides");
            }
        }
    }
}

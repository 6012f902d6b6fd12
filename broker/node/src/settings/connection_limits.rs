//! Limits for connections of the broker, its listeners and single addresses (`ConnectionQuotas`).

use std::collections::BTreeMap;
use std::net::ToSocketAddrs;

use strait_broker_core::connection_limits::{ConnectionSettings, ListenerSettings};

use super::broker_keys::{MAX_CONNECTIONS_PER_IP, MAX_CONNECTIONS_PER_IP_OVERRIDES};
use super::listener_keys::{MAX_CONNECTION_CREATION_RATE, MAX_CONNECTIONS};
use super::{Listener, SettingError, Settings};

impl Settings {
    /// # Errors
    /// Exceptions for addresses that can't be read.
    pub(crate) fn connection_limits(
        &self,
        listeners: &[Listener],
    ) -> Result<ConnectionSettings, SettingError> {
        let own = listeners.iter().filter_map(|listener| {
            let max_connections = self.given_for(&listener.name, MAX_CONNECTIONS);
            let rate = self.given_for(&listener.name, MAX_CONNECTION_CREATION_RATE);
            let limits = ListenerSettings {
                max_connections: max_connections.and_then(|count| count.parse().ok()).unwrap_or(usize::MAX),
                max_creation_rate: rate.and_then(|rate| rate.parse().ok()),
            };
            (max_connections.is_some() || rate.is_some()).then(|| (listener.name.clone(), limits))
        });
        let protected = self.broker_listener().filter(|_| listeners.len() > 1);
        Ok(ConnectionSettings {
            max_connections: self.size(MAX_CONNECTIONS),
            max_connections_per_ip: self.size(MAX_CONNECTIONS_PER_IP),
            per_ip_overrides: overrides(self.given(MAX_CONNECTIONS_PER_IP_OVERRIDES).unwrap_or_default())?,
            max_creation_rate: self.given(MAX_CONNECTION_CREATION_RATE).and_then(|rate| rate.parse().ok()),
            listeners: own.collect(),
            protected,
        })
    }
}

/// `host:number`, separated by commas. A host's name means all its addresses.
fn overrides(list: &str) -> Result<BTreeMap<String, usize>, SettingError> {
    let mut limits = BTreeMap::new();
    for entry in list.split(',').map(str::trim).filter(|entry| !entry.is_empty()) {
        let wrong = |allowed: &str| {
            let (key, allowed) =
                (MAX_CONNECTIONS_PER_IP_OVERRIDES.name().to_owned(), format!("{entry}: {allowed}"));
            SettingError { key, value: list.to_owned(), allowed }
        };
        let split = entry.rsplit_once(':').and_then(|(host, number)| Some((host, number.parse().ok()?)));
        let (host, number) = split.ok_or_else(|| wrong("must have the form host:count"))?;
        let addresses = (host.trim_matches(['[', ']']), 0).to_socket_addrs();
        for address in addresses.map_err(|_| wrong("the host name does not resolve to any address"))? {
            limits.insert(address.ip().to_canonical().to_string(), number);
        }
    }
    Ok(limits)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exceptions_are_checked() {
        for wrong in ["10.0.0.1", "10.0.0.1:x", "no host:1"] {
            assert!(overrides(wrong).is_err(), "{wrong}");
        }
        assert_eq!(overrides("[::1]:7"), Ok(BTreeMap::from([("::1".to_owned(), 7)])));
    }
}

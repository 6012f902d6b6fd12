//! The addresses that clients get for brokers. One depends only on the id that they see, so it is the same at every instance and in every term.

use std::collections::BTreeSet;

const ID: &str = "{id}";

/// How brokers are told apart.
#[derive(Clone, Debug)]
pub struct Addresses(Mode);

#[derive(Clone, Debug)]
enum Mode {
    /// By the name in the TLS handshake.
    Names {
        prefix: String,
        suffix: String,
        port: u16,
    },
    Ports {
        host: String,
        bootstrap_port: u16,
        ids: BTreeSet<u16>,
    },
}

impl Addresses {
    /// If `host` has `{id}`, all brokers share `port`. Otherwise those with these `ids` get the ports above it.
    pub fn new(host: &str, port: u16, ids: BTreeSet<u16>) -> Self {
        Self(match host.split_once(ID) {
            Some((prefix, suffix)) => {
                Mode::Names { prefix: prefix.to_ascii_lowercase(), suffix: suffix.to_ascii_lowercase(), port }
            }
            None => Mode::Ports { host: host.to_owned(), bootstrap_port: port, ids },
        })
    }

    /// The host and the port of a broker. `None` if it has no port.
    pub fn of(&self, broker: i32) -> Option<(String, i32)> {
        match &self.0 {
            Mode::Names { prefix, suffix, port } => {
                (broker >= 0).then(|| (format!("{prefix}{broker}{suffix}"), i32::from(*port)))
            }
            Mode::Ports { host, bootstrap_port, ids } => ids
                .contains(&u16::try_from(broker).ok()?)
                .then(|| (host.clone(), i32::from(*bootstrap_port) + 1 + broker)),
        }
    }

    /// The ids that have an address, from the lowest on.
    pub(crate) fn ids(&self) -> Box<dyn Iterator<Item = i32> + '_> {
        match &self.0 {
            Mode::Names { .. } => Box::new(0..=i32::MAX),
            Mode::Ports { ids, .. } => Box::new(ids.iter().map(|id| i32::from(*id))),
        }
    }

    /// The same as a short text, such as `1-3,7-7`.
    pub fn id_ranges(&self) -> String {
        let Mode::Ports { .. } = &self.0 else { return "all".to_owned() };
        let ids = Vec::from_iter(self.ids());
        let ranges = ids.chunk_by(|one, next| one + 1 == *next);
        Vec::from_iter(ranges.map(|range| format!("{}-{}", range[0], range[range.len() - 1]))).join(",")
    }

    /// The ports to listen on beside the bootstrap port, each with its broker.
    pub fn ports_above(&self, bootstrap_port: u16) -> Vec<(u16, i32)> {
        let Mode::Ports { ids, .. } = &self.0 else { return Vec::new() };
        ids.iter()
            .filter_map(|id| Some((bootstrap_port.checked_add(*id)?.checked_add(1)?, i32::from(*id))))
            .collect()
    }

    /// The broker that a client asks for with a name. Any other name is a bootstrap address.
    pub fn broker_named(&self, name: &str) -> Option<i32> {
        let Mode::Names { prefix, suffix, .. } = &self.0 else { return None };
        let name = name.to_ascii_lowercase();
        let id = name.strip_prefix(prefix)?.strip_suffix(suffix)?;
        id.parse().ok().filter(|_| id.bytes().all(|byte| byte.is_ascii_digit()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_leads_back_to_its_broker() {
        let names = Addresses::new("b{id}.Kafka.example", 9092, BTreeSet::new());
        assert_eq!((names.of(1001), names.of(-1)), (Some(("b1001.kafka.example".to_owned(), 9092)), None));
        let found = ["B1001.kafka.example", "bootstrap.kafka.example", "b-1.kafka.example", "b1.other"]
            .map(|name| names.broker_named(name));
        assert_eq!(found, [Some(1001), None, None, None]);
        assert_eq!(names.ports_above(9092), []);
    }

    #[test]
    fn a_broker_outside_the_range_has_no_address() {
        let ports = Addresses::new("kafka.example", 9092, [0, 7].into());
        assert_eq!(
            [0, 1, 7, 65_543].map(|id| ports.of(id).map(|(_, port)| port)),
            [Some(9093), None, Some(9100), None]
        );
        assert_eq!(ports.ports_above(19_092), [(19_093, 0), (19_100, 7)]);
        assert_eq!(Addresses::new("kafka.example", 9092, [1, 2, 3, 7].into()).id_ranges(), "1-3,7-7");
    }
}

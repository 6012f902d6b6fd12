//! `host:port` as users write it.

use std::ops::Deref;

use serde::{Deserialize, Serialize};

use super::key::{Kind, Typed};

/// Addresses of brokers, each `host:port`.
#[derive(Clone, Debug, Default, Deserialize, Serialize, PartialEq)]
#[serde(from = "Given")]
pub struct Addresses(Vec<String>);

impl Deref for Addresses {
    type Target = Vec<String>;

    fn deref(&self) -> &Vec<String> {
        &self.0
    }
}

impl Typed for Addresses {
    const KIND: Kind = Kind::Addresses;
}

/// A list, or one text; each may hold several addresses with commas between them, and a protocol before each, as Kafka
/// takes them in `bootstrap.servers`.
#[derive(Deserialize)]
#[serde(untagged)]
enum Given {
    Text(String),
    Texts(Vec<String>),
}

impl From<Given> for Addresses {
    fn from(given: Given) -> Self {
        let texts = match given {
            Given::Text(text) => vec![text],
            Given::Texts(texts) => texts,
        };
        let parts = texts.iter().flat_map(|text| text.split(',')).map(str::trim);
        let plain = parts.map(|part| part.split_once("://").map_or(part, |(_, address)| address));
        Self(plain.filter(|address| !address.is_empty()).map(str::to_owned).collect())
    }
}

/// Whether a text is `host:port`, with the letters that Kafka allows in a host.
pub(super) fn is_address(address: &str, lowest_port: u16) -> bool {
    let is_host = |host: &str| {
        let inner = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host);
        let is_letter = |byte: u8| byte.is_ascii_alphanumeric() || b"-%._:".contains(&byte);
        !inner.is_empty() && inner.bytes().all(is_letter)
    };
    address.rsplit_once(':').is_some_and(|(host, port)| {
        is_host(host) && port.parse::<u16>().is_ok_and(|port| port >= lowest_port)
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn addresses_are_taken_apart() {
        for (given, expected) in [
            (json!(["a:1", "b:2"]), vec!["a:1", "b:2"]),
            (json!(["a:1,b:2"]), vec!["a:1", "b:2"]),
            (json!(["a:1, b:2,", "c:3"]), vec!["a:1", "b:2", "c:3"]),
            (json!("a:1,b:2"), vec!["a:1", "b:2"]),
            (json!("SASL_SSL://a:1,PLAINTEXT://[::1]:2"), vec!["a:1", "[::1]:2"]),
            (json!(["nowhere"]), vec!["nowhere"]),
            (json!([""]), vec![]),
        ] {
            let addresses: Addresses = serde_json::from_value(given.clone()).expect("addresses");
            assert_eq!(*addresses, expected, "{given}");
        }
        serde_json::from_value::<Addresses>(json!([1])).expect_err("a number is no address");
    }

    #[test]
    fn an_address_is_host_and_port() {
        for (address, is_one) in [
            ("kafka-1.example:9092", true),
            ("[::1]:9092", true),
            ("kafka_1:0", false),
            ("a:1;b:2", false),
            ("a b:1", false),
            (":9092", false),
            ("kafka", false),
            ("kafka:70000", false),
        ] {
            assert_eq!(is_address(address, 1), is_one, "{address}");
        }
        assert!(is_address("127.0.0.1:0", 0));
    }
}

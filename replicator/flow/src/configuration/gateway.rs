//! The gateway: where it listens, what it advertises, and its limits.

// The file that maps the logins of clients.
mod logins;

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv6Addr};
use std::path::PathBuf;

use ipnet::IpNet;
use strait_client::{ClientIdentity, Identity, SecurityError, Store};
use strait_replicator_core::selection::full_match;

use super::address::is_address;
use super::cluster::{Keys, Secret};
use super::key::{Kind, keys};
use super::{Configuration, Flow, Problem};

pub use logins::MappedUser;

/// Stands for a broker's id in `advertised_host`.
const ID: &str = "{id}";
/// Each of these ids takes a socket.
const MOST_BROKER_IDS: usize = 1_000;
const BROKER_IDS: &str = "up to 1000 ids, as numbers and ranges with commas between them";
/// Kafka's default of `socket.request.max.bytes`. Some producers put their whole backlog into one request of up to this size.
const KAFKA_MAX_REQUEST_BYTES: usize = 100 << 20;
const SUBNETS: &str = "IP addresses and subnets";
const PEM: &str = "a file in PEM";

keys! {
    /// The gateway of one flow's pair of clusters.
    pub struct Gateway in "gateway." {
        "Gateway" {
            /// The flow between whose clusters the gateway moves its clients.
            flow: String = String::new(), allowed: "a flow's id; empty: the first flow", example: "\"east--west\"";
            /// Bootstrap address for clients. Unless `advertised_host` has `{id}`, each broker is served at this port plus 1 plus its id.
            listen: String = "127.0.0.1:19292".to_owned(), allowed: "host:port", example: "\"0.0.0.0:9092\"";
            /// Host name that clients get for the brokers. With `{id}` in it, all brokers share one port, and TLS tells them apart.
            advertised_host: String = String::new(), allowed: "a host; empty: that of `listen`", example: "\"b{id}.kafka.example\"";
            /// Port at which clients reach `listen`, such as that of a load balancer.
            advertised_port: Option<u16> = None, range: 1..=65_535, example: "9092";
            /// Ids that clients see for brokers, each with a port. There must be one for each broker of the larger cluster, whatever its own id is.
            broker_ids: String = "0-15".to_owned(), allowed: BROKER_IDS, example: "\"0-63\"";
            /// Address for health checks and metrics. The other keys of `[http]` apply to it too.
            http_listen: String = "127.0.0.1:8082".to_owned(), allowed: "host:port", example: "\"0.0.0.0:8082\"";
            /// Time from SIGTERM until the gateway stops accepting connections. It lets a load balancer notice that it is not ready.
            shutdown_delay_ms: u64 = 0, range: 0..=600_000, example: "10000";
            /// Most client connections of one instance. Each needs two open files.
            max_connections: usize = 20_000, range: 1..=1_000_000, example: "50000";
            /// Largest request of a client. If you do not set it, it is 100 MiB, or what both clusters accept if that is more, up to half of `memory_bytes`.
            max_request_bytes: Option<usize> = None, range: 65_536..=1_073_741_824, example: "209715200";
            /// Memory for requests and responses above 16 KiB, half for each.
            memory_bytes: usize = 512 << 20, range: 33_554_432..=1_099_511_627_776, example: "1073741824";
            /// Topics that clients may read after a forced move, although their offsets differ between the clusters.
            allow_reads: Vec<String> = Vec::new(), kind: Kind::Patterns, example: "['audit']";
            /// Lets `listen` be reachable from other machines without `[gateway.tls]`, although a cluster uses TLS.
            allow_plaintext: bool = false, example: "true";
            /// File with the clients' users, and with their credentials at each cluster. Without it, logins pass through to the brokers.
            logins_file: Option<PathBuf> = None, allowed: "a file in TOML", example: "\"/etc/strait/logins.toml\"";
            /// Load balancers whose connections begin with a header of the PROXY protocol, version 1 or 2.
            proxy_protocol_from: Vec<String> = Vec::new(), allowed: SUBNETS, example: "[\"10.0.8.0/24\"]";
        }
        besides {
            /// Encryption towards clients.
            tls: Option<GatewayTls>,
        }
    }
}

keys! {
    /// TLS between clients and the gateway. The table enables it.
    pub struct GatewayTls in "gateway.tls." {
        required "Gateway TLS" {
            /// The gateway's certificate for all advertised names, followed by any intermediate certificates.
            certificate_file: PathBuf, allowed: PEM, example: "\"/etc/strait/gateway.pem\"";
            /// Private key of that certificate.
            key_file: PathBuf, allowed: PEM, example: "\"/etc/strait/gateway.key\"";
        }
        "Gateway TLS" {
            /// Password of the private key.
            key_password: Option<Secret> = None, example: "\"${env:KEY_PASSWORD}\"";
            /// File with the password of the private key.
            key_password_file: Option<PathBuf> = None, allowed: "a file", example: "\"key.password\"";
            /// Authorities of the clients' certificates. With this key, every client must present a certificate.
            client_ca_file: Option<PathBuf> = None, allowed: "a file in PEM, with the next three keys", example: "\"clients.pem\"";
            /// Subjects that clients may have. Leave out those of super users, brokers and Strait.
            client_subjects: Vec<String> = Vec::new(), kind: Kind::Patterns, example: "['CN=app-[a-z]+,O=Example']";
            /// An authority that the brokers trust. The gateway has it issue a certificate with each client's subject.
            issuer_certificate_file: Option<PathBuf> = None, allowed: PEM, example: "\"issuer.pem\"";
            /// Private key of that authority, without a password.
            issuer_key_file: Option<PathBuf> = None, allowed: PEM, example: "\"issuer.key\"";
        }
    }
}

impl Gateway {
    /// The flow that it serves.
    pub fn flow_in<'a>(&self, configuration: &'a Configuration) -> Option<&'a Flow> {
        configuration.flows.iter().find(|flow| self.flow.is_empty() || flow.id() == self.flow)
    }

    /// The host and the port of `listen`, if that is valid.
    pub fn listen_address(&self) -> Option<(&str, u16)> {
        let (host, port) = self.listen.rsplit_once(':').filter(|_| is_address(&self.listen, 1))?;
        Some((host.trim_start_matches('[').trim_end_matches(']'), port.parse().ok()?))
    }

    /// The host and the port that clients use for `listen`. The host may contain `{id}`.
    pub fn advertised_address(&self) -> Option<(&str, u16)> {
        let (host, port) = self.listen_address()?;
        Some((
            if self.advertised_host.is_empty() { host } else { &self.advertised_host },
            self.advertised_port.unwrap_or(port),
        ))
    }

    /// The ids that `broker_ids` names, if it is valid.
    pub fn ids_with_ports(&self) -> Option<BTreeSet<u16>> {
        let mut ids = BTreeSet::new();
        for part in self.broker_ids.split(',') {
            let (first, last) = part.split_once('-').unwrap_or((part, part));
            let (first, last): (u16, u16) = (first.trim().parse().ok()?, last.trim().parse().ok()?);
            ids.extend(first..=last);
            if first > last || ids.len() > MOST_BROKER_IDS {
                return None;
            }
        }
        Some(ids)
    }

    /// The valid entries of `proxy_protocol_from`.
    pub fn load_balancers(&self) -> Vec<IpNet> {
        self.proxy_protocol_from.iter().filter_map(|text| subnet(text)).collect()
    }

    /// The effective value of `max_request_bytes`, unless the brokers accept more.
    pub fn largest_request(&self) -> usize {
        self.max_request_bytes.unwrap_or(KAFKA_MAX_REQUEST_BYTES.min(self.memory_bytes / 2))
    }

    /// Why no instance may start, each with its remedy. Daemons share the file, and must keep copying, so it is still valid.
    pub fn obstacles(&self, configuration: &Configuration) -> Vec<(String, String)> {
        let Some(flow) = self.flow_in(configuration) else { return Vec::new() };
        let is_loopback = self.listen_address().is_some_and(|(host, _)| {
            host.eq_ignore_ascii_case("localhost") || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
        });
        let is_exposed = self.tls.is_none() && !is_loopback && !self.allow_plaintext;
        let has_tls =
            |alias: &&String| configuration.clusters.get(*alias).is_some_and(|one| one.tls.is_some());
        let plaintext = [&flow.source, &flow.target].into_iter().find(has_tls).filter(|_| is_exposed).map(|alias| {
            let found = format!(
                "{alias} uses TLS, but gateway.listen = \"{}\" would carry the clients' logins and records unencrypted",
                self.listen
            );
            let fix = "Add [gateway.tls], or listen on a loopback address. If the network is protected otherwise, set \
                       gateway.allow_plaintext = true.";
            (found, fix.to_owned())
        });
        let translation = flow.obstacle_to_gateway().map(|found| {
            (
                found,
                "Remove `translate_schema_ids` and recopy those topics, or do without the gateway."
                    .to_owned(),
            )
        });
        plaintext.into_iter().chain(translation).collect()
    }

    pub(super) fn validate(&self, configuration: &Configuration, problems: &mut Vec<Problem>) {
        let keys = &mut Keys { table: "gateway".to_owned(), problems };
        if self.flow_in(configuration).is_none() && !self.flow.is_empty() {
            let ids = Vec::from_iter(configuration.flows.iter().map(Flow::id));
            keys.problem("flow", &self.flow, &format!("a flow of this file: {}", ids.join(", ")));
        }
        if !is_address(&self.http_listen, 0) {
            keys.problem("http_listen", &self.http_listen, "host:port");
        }
        if self.largest_request() > self.memory_bytes / 2 {
            keys.problem("max_request_bytes", &self.largest_request(), "at most half of memory_bytes");
        }
        check_patterns(keys, "allow_reads", &self.allow_reads);
        for text in self.proxy_protocol_from.iter().filter(|text| subnet(text).is_none()) {
            keys.problem("proxy_protocol_from", text, &format!("{SUBNETS}, such as 10.0.8.1 or 10.0.8.0/24"));
        }
        self.validate_addresses(keys);
        if let Some(tls) = &self.tls {
            tls.validate(&mut Keys { table: "gateway.tls".to_owned(), problems });
        }
    }

    fn validate_addresses(&self, keys: &mut Keys<'_>) {
        let Some(((_, port), (host, advertised_port))) = self.listen_address().zip(self.advertised_address())
        else {
            return keys.problem("listen", &self.listen, "host:port, with a port above 0");
        };
        let has_port = host.contains(':') && host.parse::<Ipv6Addr>().is_err();
        if ["0.0.0.0", "::"].contains(&host)
            || has_port
            || !is_address(&format!("{}:1", host.replacen(ID, "1", 1)), 1)
        {
            keys.problem(
                "advertised_host",
                &host,
                "the host at which clients reach the gateway, without a port, and with at most one {id}",
            );
        } else if host.contains(ID) && self.tls.is_none() {
            keys.problem("advertised_host", &host, "a host without {id}, unless [gateway.tls] is set");
        }
        match self.ids_with_ports().and_then(|ids| ids.last().copied()) {
            None => keys.problem("broker_ids", &self.broker_ids, BROKER_IDS),
            Some(last)
                if !host.contains(ID)
                    && port.max(advertised_port).checked_add(last).is_none_or(|port| port == u16::MAX) =>
            {
                keys.problem("broker_ids", &self.broker_ids, "ids whose ports are at most 65535");
            }
            Some(_) => {}
        }
    }
}

impl Flow {
    /// Why no gateway can move its clients along this flow, whichever topics they use.
    pub fn obstacle_to_gateway(&self) -> Option<String> {
        self.topic_settings.iter().any(|table| table.translate_schema_ids.is_some()).then(|| {
            format!(
                "{} has `translate_schema_ids`, but the gateway's clients keep their Schema Registry and their cached ids in a move, so \
                 they would read and write records with the wrong schemas",
                self.id()
            )
        })
    }
}

impl GatewayTls {
    /// All files that the table names.
    pub fn files(&self) -> Vec<PathBuf> {
        let others = [
            &self.key_password_file,
            &self.client_ca_file,
            &self.issuer_certificate_file,
            &self.issuer_key_file,
        ];
        [&self.certificate_file, &self.key_file]
            .into_iter()
            .chain(others.into_iter().flatten())
            .cloned()
            .collect()
    }

    /// Reads the gateway's certificate and key.
    pub fn identity(&self) -> Result<Identity, SecurityError> {
        let key_password = Secret::source(self.key_password.as_ref(), self.key_password_file.as_ref());
        ClientIdentity::Pem {
            certificate_file: self.certificate_file.clone(),
            key_file: self.key_file.clone(),
            key_password,
        }
        .read()
    }

    /// Reads the issuer's certificate and key, if clients log in with certificates.
    pub fn issuer(&self) -> Result<Option<Identity>, SecurityError> {
        let files = self.issuer_certificate_file.clone().zip(self.issuer_key_file.clone());
        files
            .map(|(certificate_file, key_file)| {
                ClientIdentity::Pem { certificate_file, key_file, key_password: None }.read()
            })
            .transpose()
    }

    /// The authorities of the clients' certificates.
    pub fn client_authorities(&self) -> Option<Store> {
        self.client_ca_file.clone().map(|file| Store { file, password: None })
    }

    /// The daemons read the same configuration without having these files, so only the gateway reads them.
    fn validate(&self, keys: &mut Keys<'_>) {
        keys.password("key_password", self.key_password.as_ref(), self.key_password_file.as_ref(), true);
        check_patterns(keys, "client_subjects", &self.client_subjects);
        let given = [
            ("client_ca_file", self.client_ca_file.is_some()),
            ("client_subjects", !self.client_subjects.is_empty()),
            ("issuer_certificate_file", self.issuer_certificate_file.is_some()),
            ("issuer_key_file", self.issuer_key_file.is_some()),
        ];
        if let Some((other, _)) = given.iter().find(|(_, is_given)| *is_given) {
            for (key, _) in given.iter().filter(|(_, is_given)| !is_given) {
                keys.problem(key, &"missing", &format!("a value, because {other} is set"));
            }
        }
    }
}

/// A single address is a subnet too.
fn subnet(text: &str) -> Option<IpNet> {
    text.parse().ok().or_else(|| text.parse::<IpAddr>().ok().map(IpNet::from))
}

fn check_patterns(keys: &mut Keys<'_>, key: &str, patterns: &[String]) {
    for (index, pattern) in patterns.iter().enumerate() {
        if let Err(error) = full_match(pattern) {
            keys.problem(
                &format!("{key}[{index}]"),
                pattern,
                &format!("a regular expression: {}", error.reason),
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn with_gateway(gateway: Value) -> Configuration {
        let clusters = json!({ "east": { "bootstrap": "a:1" }, "west": { "bootstrap": "b:1" } });
        let file = json!({ "clusters": clusters, "flows": [{ "source": "east", "target": "west" }], "gateway": gateway });
        serde_json::from_value(file).expect("a configuration")
    }

    fn wrong_keys(gateway: Value) -> Vec<String> {
        with_gateway(gateway).validate().into_iter().map(|problem| problem.key).collect()
    }

    #[test]
    fn each_mistake_names_its_key() {
        let tls = json!({ "certificate_file": "a", "key_file": "b" });
        let cases = [
            (json!({}), ""),
            (json!({ "advertised_host": "b{id}.example", "tls": tls }), ""),
            (json!({ "listen": "[::1]:9092", "broker_ids": "1-3, 1001" }), ""),
            (json!({ "flow": "west--east" }), "gateway.flow"),
            (json!({ "listen": "0.0.0.0:9092" }), "gateway.advertised_host"),
            (json!({ "listen": "localhost:0" }), "gateway.listen"),
            (json!({ "advertised_host": "b{id}.example" }), "gateway.advertised_host"),
            (json!({ "advertised_host": "example:9092" }), "gateway.advertised_host"),
            (json!({ "broker_ids": "3-1" }), "gateway.broker_ids"),
            (json!({ "broker_ids": "0-60000" }), "gateway.broker_ids"),
            (json!({ "broker_ids": "50000" }), "gateway.broker_ids"),
            (json!({ "max_request_bytes": 1 << 30 }), "gateway.max_request_bytes"),
            (json!({ "memory_bytes": 32 << 20 }), ""),
            (json!({ "proxy_protocol_from": ["10.0.8.0/24", "::1"] }), ""),
            (json!({ "proxy_protocol_from": ["balancer.example"] }), "gateway.proxy_protocol_from"),
            (json!({ "allow_reads": ["("] }), "gateway.allow_reads[0]"),
        ];
        for (gateway, expected) in cases {
            assert_eq!(wrong_keys(gateway.clone()).join(" "), expected, "{gateway}");
        }
    }

    #[test]
    fn a_request_may_be_as_large_as_in_kafka_if_it_fits_the_memory() {
        assert_eq!(Gateway::default().largest_request(), 104_857_600);
        assert_eq!(Gateway { memory_bytes: 64 << 20, ..Gateway::default() }.largest_request(), 32 << 20);
    }

    #[test]
    fn plaintext_in_front_of_tls_stays_on_the_machine_unless_it_is_allowed() {
        let tls = json!({ "certificate_file": "a", "key_file": "b" });
        for (gateway, has_cluster_tls, is_refused) in [
            (json!({}), true, false),
            (json!({ "listen": "localhost:9092" }), true, false),
            (json!({ "listen": "[::1]:9092" }), true, false),
            (json!({ "listen": "0.0.0.0:9092" }), true, true),
            (json!({ "listen": "kafka.example:9092" }), true, true),
            (json!({ "listen": "0.0.0.0:9092" }), false, false),
            (json!({ "listen": "0.0.0.0:9092", "tls": tls }), true, false),
            (json!({ "listen": "0.0.0.0:9092", "allow_plaintext": true }), true, false),
        ] {
            let mut configuration = with_gateway(gateway.clone());
            configuration.clusters.get_mut("west").expect("a cluster").tls =
                has_cluster_tls.then(|| serde_json::from_value(json!({})).expect("a table"));
            let obstacles = configuration.gateway.as_ref().expect("a gateway").obstacles(&configuration);
            assert_eq!(!obstacles.is_empty(), is_refused, "{gateway}");
        }
    }

    #[test]
    fn client_certificates_need_a_pattern_for_their_subjects() {
        let tls = json!({
            "certificate_file": "a", "key_file": "b", "client_ca_file": "c", "issuer_certificate_file": "d", "issuer_key_file": "e",
        });
        assert_eq!(wrong_keys(json!({ "tls": tls })), ["gateway.tls.client_subjects"]);
    }
}

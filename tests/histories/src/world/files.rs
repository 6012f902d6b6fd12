//! The addresses and configuration files of brokers and daemons, which are the same in every world.

use std::path::Path;

use anyhow::Result;
use serde_json::{Map, Value, json};
use strait_replicator::config::Configuration;
use strum::VariantArray;
use tempfile::TempDir;

use super::certificates;
use super::nodes::NODES;
use crate::history::{Authorizer, Flow, Process, Setup, Site};

/// `message.max.bytes` of every cluster but east.
pub(crate) const LARGEST_BATCH_BYTES: usize = 200_000;

/// The people who have tokens.
pub(crate) const OPERATOR: &str = "operator";
pub(crate) const APPROVER: &str = "approver";
const TOKENS_FILE: &str = "tokens";

pub(crate) fn token_of(person: &str) -> String {
    format!("the-token-of-the-{person}-in-a-history")
}

/// The name's random part follows from the seed. If the name were taken, drawing another would change the whole run.
pub(super) fn temporary_folder() -> Result<TempDir> {
    let prefix = format!("strait-{:010}-", std::process::id());
    // A broker flushes the file with its ids, which takes long on a real disk.
    Ok(TempDir::with_prefix_in(&prefix, "/dev/shm").or_else(|_| TempDir::with_prefix(&prefix))?)
}

/// Returns the folder of the file.
pub(super) fn write_tokens() -> Result<TempDir> {
    let folder = temporary_folder()?;
    let lines = [OPERATOR, APPROVER].map(|person| format!("{person} admin {}\n", token_of(person)));
    std::fs::write(folder.path().join(TOKENS_FILE), lines.concat())?;
    Ok(folder)
}

/// The loopback ports of one history, which begin at `first_port`.
#[derive(Clone, Copy)]
pub(crate) struct Addresses {
    pub(crate) first_port: u16,
}

impl Addresses {
    /// Without those of gateways and of clusters with three brokers, which only the simulation has.
    pub(crate) const PORTS: u16 = 60;
    /// Of the balancer and of each instance: the bootstrap port, and one for each of the broker ids 0 to 2.
    pub(super) const GATEWAY_PORTS: usize = 4;
    const BALANCER: usize = 100;

    fn address(self, offset: usize) -> String {
        format!("127.0.0.1:{}", usize::from(self.first_port) + offset)
    }

    /// Apache Kafka also uses the next port, for its controller.
    pub(super) fn broker_port(self, site: Site) -> u16 {
        self.first_port + 2 * site as u16
    }

    pub(crate) fn broker(self, site: Site) -> String {
        format!("127.0.0.1:{}", self.broker_port(site))
    }

    pub(super) fn second_broker_port(self, site: Site) -> u16 {
        self.first_port + 40 + site as u16
    }

    pub(super) fn second_broker(self, site: Site) -> String {
        format!("127.0.0.1:{}", self.second_broker_port(site))
    }

    pub(super) fn line_to_second_broker(self, daemon: usize, site: Site) -> String {
        self.address(44 + daemon * Site::VARIANTS.len() + site as usize)
    }

    /// The listener that the daemons use.
    pub(super) fn broker_for_daemons(self, setup: &Setup, site: Site) -> String {
        if setup.certificates.is_some() { self.address(34 + site as usize) } else { self.broker(site) }
    }

    pub(crate) fn http(self, daemon: usize) -> String {
        self.address(10 + daemon)
    }

    pub(super) fn registry(self, site: Site) -> String {
        self.address(14 + site as usize)
    }

    /// Where the line from a daemon or a gateway to the cluster begins.
    pub(super) fn line(self, from: Process, site: Site) -> String {
        let first = match from {
            Process::Daemon(number) => 20 + number * Site::VARIANTS.len(),
            Process::Gateway(number) => 150 + number * Site::VARIANTS.len(),
            Process::Broker(_) => unreachable!("brokers have no lines"),
        };
        self.address(first + site as usize)
    }

    /// What a broker of three advertises. Nothing listens there, because each daemon maps it to a line.
    pub(super) fn node_port(self, site: Site, node: usize) -> u16 {
        self.first_port + (200 + site as usize * NODES + node) as u16
    }

    pub(super) fn line_to_node(self, daemon: usize, site: Site, node: usize) -> String {
        self.address(300 + (daemon * Site::VARIANTS.len() + site as usize) * NODES + node)
    }

    pub(super) fn balancer(self, port: usize) -> String {
        self.address(Self::BALANCER + port)
    }

    pub(super) fn gateway(self, number: usize, port: usize) -> String {
        self.address(110 + 10 * number + port)
    }

    pub(crate) fn gateway_http(self, number: usize) -> String {
        self.gateway(number, Self::GATEWAY_PORTS)
    }
}

/// The properties of the broker that listens at `address`. Every time limit has Kafka's default, unless the setup names it.
pub(super) fn broker_properties(
    setup: &Setup,
    addresses: Addresses,
    (site, address): (Site, &str),
) -> Vec<(&'static str, String)> {
    let mut properties = vec![
        ("auto.create.topics.enable", "false".to_owned()),
        ("group.initial.rebalance.delay.ms", "0".to_owned()),
        ("offsets.topic.num.partitions", "2".to_owned()),
        ("transaction.state.log.num.partitions", "2".to_owned()),
    ];
    if setup.has_second_broker {
        let keys = [
            "default.replication.factor",
            "offsets.topic.replication.factor",
            "transaction.state.log.replication.factor",
        ];
        properties.extend(keys.map(|key| (key, "2".to_owned())));
    }
    if setup.expires_producers_soon {
        properties.push(("producer.id.expiration.check.interval.ms", "5000".to_owned()));
    }
    if site != Site::East && setup.sites().contains(&site) {
        properties.push(("message.max.bytes", LARGEST_BATCH_BYTES.to_string()));
    }
    if let Some(gateways) = setup.gateways.filter(|_| site == Site::West) {
        properties.push(("node.id", gateways.west_broker_id.to_string()));
    }
    if setup.authorizer == Authorizer::None {
        return properties;
    }
    let is_open = setup.authorizer == Authorizer::OpenByDefault && site != Site::East;
    let users = r#"org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="admin" user_admin="admin" user_strait="strait" user_app="app";"#;
    let mut listener = format!("SASL://{address}");
    let strait = format!(";{}", daemon_principal(setup));
    if let Some(folder) = &setup.certificates {
        listener = format!("{listener},SSL://{}", addresses.broker_for_daemons(setup, site));
        properties.extend(certificates::broker_properties(folder));
    }
    // Apache Kafka's controller listener has no logins.
    let super_users = format!("User:admin;User:ANONYMOUS{}", if is_open { "" } else { &strait });
    properties.extend([
        ("listeners", listener.clone()),
        ("advertised.listeners", listener),
        ("inter.broker.listener.name", "SASL".to_owned()),
        ("listener.security.protocol.map", "SASL:SASL_PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT".to_owned()),
        ("sasl.enabled.mechanisms", "PLAIN".to_owned()),
        ("sasl.mechanism.inter.broker.protocol", "PLAIN".to_owned()),
        ("listener.name.sasl.plain.sasl.jaas.config", users.to_owned()),
        ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer".to_owned()),
        ("allow.everyone.if.no.acl.found", is_open.to_string()),
        ("super.users", super_users),
    ]);
    properties
}

fn cluster_tables(setup: &Setup, addresses: Addresses, process: Process) -> Map<String, Value> {
    let cluster = |site: Site| {
        let broker = addresses.broker_for_daemons(setup, site);
        let mut cluster =
            json!({ "bootstrap": [&broker], "address_map": { &broker: addresses.line(process, site) } });
        if let (Process::Daemon(daemon), true) = (process, setup.has_three_brokers) {
            let map = Map::from_iter((0..NODES).map(|node| {
                (
                    format!("127.0.0.1:{}", addresses.node_port(site, node)),
                    json!(addresses.line_to_node(daemon, site, node)),
                )
            }));
            cluster = json!({ "bootstrap": Vec::from_iter(map.keys()), "address_map": map });
        }
        if let (Process::Daemon(daemon), true) = (process, setup.has_second_broker) {
            cluster["address_map"][addresses.second_broker(site)] =
                json!(addresses.line_to_second_broker(daemon, site));
        }
        if let Some(folder) = &setup.certificates {
            cluster["tls"] = certificates::daemon_table(folder);
        } else if setup.authorizer != Authorizer::None {
            cluster["sasl"] = json!({ "mechanism": "PLAIN", "username": "strait", "password": "strait" });
        }
        if setup.registries.contains_key(&site) {
            cluster["schema_registry"] = json!({ "url": format!("http://{}", addresses.registry(site)) });
        }
        (site.to_string(), cluster)
    };
    setup.clusters().into_iter().map(cluster).collect()
}

pub(super) fn gateway_file(setup: &Setup, addresses: Addresses, number: usize) -> Result<String> {
    Ok(toml::to_string(&json!({
        "gateway": {
            "listen": addresses.gateway(number, 0),
            "advertised_port": usize::from(addresses.first_port) + Addresses::BALANCER,
            "broker_ids": "1-2",
            "http_listen": addresses.gateway_http(number),
        },
        "clusters": cluster_tables(setup, addresses, Process::Gateway(number)),
        "flows": Vec::from_iter(setup.flows.iter().map(Flow::keys)),
    }))?)
}

pub(super) fn daemon_file(
    setup: &Setup,
    addresses: Addresses,
    daemon: usize,
    flows: &[Value],
    tokens_folder: Option<&Path>,
) -> Result<String> {
    let mut http = json!({ "listen": addresses.http(daemon) });
    if let Some(folder) = tokens_folder {
        http["tokens_file"] = json!(folder.join(TOKENS_FILE));
    }
    Ok(toml::to_string(&json!({
        "instance_id": format!("daemon-{daemon}"),
        "worker_group": if setup.are_workers { "strait" } else { "" },
        "site": setup.worker_sites.get(daemon).map_or_else(String::new, Site::to_string),
        "http": http,
        "clusters": cluster_tables(setup, addresses, Process::Daemon(daemon)),
        "flows": flows,
    }))?)
}

pub(super) fn parse_daemon_file(text: &str) -> Result<Configuration, String> {
    let configuration: Configuration = toml::from_str(text).map_err(|error| error.to_string())?;
    match configuration.validate().first() {
        None => Ok(configuration),
        Some(problem) => Err(format!("{} = {} is not allowed", problem.key, problem.value)),
    }
}

/// The name under which the brokers know the daemons.
pub(crate) fn daemon_principal(setup: &Setup) -> String {
    format!("User:{}", if setup.certificates.is_some() { certificates::SUBJECT } else { "strait" })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::History;

    #[test]
    fn the_daemon_accepts_every_setup_that_is_drawn() {
        let tokens = write_tokens().expect("a file");
        let mut tried = std::collections::BTreeSet::new();
        for History { seed, setup, .. } in (0..400).map(History::draw) {
            let flows = Vec::from_iter(setup.flows.iter().map(|flow| flow.keys()));
            if tried.insert(json!(flows).to_string()) {
                let text =
                    daemon_file(&setup, Addresses { first_port: 9_000 }, 0, &flows, Some(tokens.path()))
                        .expect("TOML");
                assert_eq!(parse_daemon_file(&text).err(), None, "seed {seed}");
            }
        }
    }
}

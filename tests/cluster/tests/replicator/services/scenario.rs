//! Two clusters with recent, old and compacted records, and what an operator does with them.

use std::fs;
use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use anyhow::{Context, Result, ensure};
use rdkafka::Message;
use rdkafka::producer::BaseRecord;
use serde_json::Value;
use strait_client::{Acl, ClientConfig, Cluster};
use strait_cluster_tests::bridge::FLOW;
use strait_cluster_tests::compacted::Compacted;
use strait_cluster_tests::copied::Pair;
use strait_cluster_tests::digest::Timestamps;
use strait_cluster_tests::kafka::{Kafka, OURS};
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::wait::HANG;
use strait_cluster_tests::world::World;
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{admin, binary, groups, ports, reader, topic};

use super::facts::{MSK_DEFAULTS, MSK_HOST, Service};
use super::imitation::Imitation;
use crate::front;

const BACK: &str = "west--east";
const GROUP: &str = "billing";
const CLEANER: &str = "log.cleaner.backoff.ms=100";
const TWO_DAYS: Duration = Duration::from_secs(48 * 3_600);
/// Each topic with the age of the records that are written to it.
const TOPICS: [(&str, Duration); 3] =
    [("orders", Duration::ZERO), ("archive", TWO_DAYS), ("customers", Duration::ZERO)];
/// The `retention.ms` of `orders`.
pub(super) const MONTH_MS: &str = "2592000000";

/// A cluster. The harness reaches its broker directly, and Strait through the imitation.
pub(super) struct Site {
    pub(super) kafka: Kafka,
    pub(super) imitation: Option<Arc<Imitation>>,
    bootstrap: String,
    /// More keys in the cluster's table.
    keys: String,
    /// What applications compress with.
    codec: &'static str,
}

impl Site {
    fn of(kafka: Kafka) -> Self {
        Self { bootstrap: kafka.open_address(), kafka, imitation: None, keys: String::new(), codec: "zstd" }
    }

    fn named(self, host: &str, address: &str) -> Self {
        let bootstrap = address.replace("127.0.0.1", host);
        let keys = format!("address_map = {{ '{bootstrap}' = '{address}' }}\nprincipal = 'User:ANONYMOUS'");
        Self { bootstrap, keys, ..self }
    }

    pub(super) fn plain() -> Result<Self> {
        Ok(Self::of(Kafka::start_with(OURS, &[CLEANER])?))
    }

    /// Strait is no super user there.
    pub(super) fn msk() -> Result<Self> {
        let kafka = Kafka::start_secured_with(OURS, &[&MSK_DEFAULTS[..], &[CLEANER]].concat())?;
        let address = kafka.open_address();
        Ok(Self::of(kafka).named(MSK_HOST, &address))
    }

    pub(super) fn imitating(service: &'static Service) -> Result<Self> {
        let imitation = Arc::new(Imitation::of(service));
        let served = Arc::clone(&imitation);
        let (kafka, address) = front::start(&[service.properties, &[CLEANER]].concat(), move |exchange| {
            served.respond(exchange)
        })?;
        Ok(Self {
            imitation: Some(imitation),
            codec: "none",
            ..Self::of(kafka).named(service.host, &address)
        })
    }

    /// Allows each principal all operations on the topic.
    pub(super) fn allow(&self, principals: &[&str], topic: &str) -> Result<()> {
        let acls = Vec::from_iter(principals.iter().map(|principal| Acl {
            resource_type: 2,
            resource_name: topic.to_owned(),
            pattern_type: 3,
            principal: (*principal).to_owned(),
            host: "*".to_owned(),
            operation: 2,
            permission: 3,
        }));
        let config = ClientConfig { bootstrap: vec![self.kafka.open_address()], ..ClientConfig::default() };
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let results = runtime.block_on(async { Cluster::connect(config).await?.create_acls(&acls).await })?;
        Ok(results.into_iter().collect::<Result<(), _>>()?)
    }

    /// Writes records of 1 kB, each with a key of its own, to every topic. `prefix` is what the topics' names begin with here.
    pub(super) fn write(&self, prefix: &str, label: &str, count: usize) -> Result<()> {
        let settings = [("compression.type", self.codec), ("batch.size", "200000")];
        let mut writer = Writer::open(&self.kafka.address(), &settings)?;
        for (topic, age) in TOPICS {
            let topic = format!("{prefix}{topic}");
            let time = i64::try_from((SystemTime::UNIX_EPOCH.elapsed()? - age).as_millis())?;
            for key in (0..count).map(|number| format!("{label} {number}")) {
                let value = format!("{key:1000}");
                writer.send(
                    BaseRecord::<str, str>::to(&topic).partition(0).key(&key).payload(&value).timestamp(time),
                )?;
            }
        }
        writer.flush().map(drop)
    }

    /// The key of the record that the group would read next.
    fn next_of_group(&self, topic: &str) -> Result<String> {
        let committed = groups::committed(&self.kafka, GROUP, &[(topic, 0)])?;
        let (offset, mut next) = (committed.into_values().next().context("a committed offset")?, None);
        reader::every(&self.kafka, topic, |record| {
            if record.offset() >= offset && next.is_none() {
                next = record.key().map(<[u8]>::to_vec);
            }
        })?;
        Ok(String::from_utf8(next.context("a record after the offset")?)?)
    }
}

pub(super) struct Scenario {
    pub(super) east: Site,
    pub(super) west: Site,
    world: World,
}

impl Scenario {
    pub(super) fn enter(east: Site, west: Site) -> Result<Self> {
        let world = World::enter();
        admin::create(
            &east.kafka,
            "orders",
            1,
            &[&format!("retention.ms={MONTH_MS}"), "segment.ms=86400000"],
        )?;
        admin::create(&east.kafka, "archive", 1, &[])?;
        let customers = Compacted {
            topic: "customers",
            codec: east.codec,
            keys: 2_000,
            age: Duration::from_secs(5 * 3_600),
        };
        customers.fill(&east.kafka)?;
        customers.wait_clean(&east.kafka)?;
        east.write("", "first", 1_500)?;
        Ok(Self { east, west, world })
    }

    fn plan(&self, settings: &str) -> Plan {
        let mut plan = Plan::one_flow(&self.east.bootstrap, &self.west.bootstrap, ".*").with(settings);
        plan.cluster_lines =
            [("east".to_owned(), self.east.keys.clone()), ("west".to_owned(), self.west.keys.clone())].into();
        plan
    }

    /// Expects exactly these problems of `strait check`, each as its level and parts of its text and fix, which ` .. ` separates.
    pub(super) fn check(&self, settings: &str, expected: &[&str]) -> Result<()> {
        let file = self.world.folder().join("check.toml");
        fs::write(&file, self.plan(settings).to_toml(self.world.folder(), ports::free())?)?;
        let (code, problems) = crate::check::check(&file);
        let line = |problem: &Value| {
            ["level", "found", "fix"].map(|field| problem[field].as_str().unwrap_or_default()).join(" ")
        };
        let lines = Vec::from_iter(problems.iter().map(line));
        let is_found =
            |parts: &&str| lines.iter().any(|line| parts.split(" .. ").all(|part| line.contains(part)));
        let fails = expected.iter().any(|parts| parts.starts_with("failure"));
        ensure!(
            lines.len() == expected.len() && expected.iter().all(is_found),
            "{lines:#?} instead of {expected:#?}"
        );
        ensure!(code == Some(if fails { 3 } else { 0 }), "exit code {code:?}");
        Ok(())
    }

    /// Starts a flow, and waits for the copy.
    pub(super) fn copy(&self, settings: &str) -> Result<Strait> {
        let mut strait = Strait::start(self.world.folder(), &self.plan(settings))?;
        self.assert_copied(&mut strait, FLOW)?;
        Ok(strait)
    }

    /// Every record must be at both clusters, once and in order.
    pub(super) fn assert_copied(&self, strait: &mut Strait, flow: &str) -> Result<()> {
        for (topic, _) in TOPICS {
            let remote = format!("east.{topic}");
            let (east, west) = ((&self.east.kafka, topic), (&self.west.kafka, remote.as_str()));
            let (source, target) = if flow == FLOW { (east, west) } else { (west, east) };
            Pair { source, target, flow }.assert_copied(strait, Timestamps::Compared, HANG)?;
        }
        for imitation in [&self.east, &self.west].into_iter().filter_map(|site| site.imitation.as_ref()) {
            let unadvertised = imitation.unadvertised.lock().expect("no panic");
            ensure!(unadvertised.is_empty(), "Strait sent {unadvertised:?}");
        }
        Ok(())
    }

    /// Moves the clients to west and back, and writes at each side. `way_back` has the settings that the reverse flow needs.
    pub(super) fn move_out_and_back(&self, strait: &mut Strait, way_back: &str) -> Result<()> {
        run(strait, "flow wait east--west --timeout 120s")?;
        run(strait, "flow verify east--west --wait --timeout 120s")?;
        groups::commit(&self.east.kafka, GROUP, &[("customers", 0, 1_000)])?;
        // Our broker can redirect clients, which no service can. An imitation refuses that, but a provisioned MSK cluster has none.
        let is_imitated = self.east.imitation.is_some() || self.west.imitation.is_some();
        let options = if is_imitated { "--yes" } else { "--yes --send-clients-away never" };
        move_when_ready(strait, FLOW, "west", options)?;
        assert_eq!(self.west.next_of_group("east.customers")?, self.east.next_of_group("customers")?);
        self.west.write("east.", "away", 100)?;
        if !way_back.is_empty() {
            // The operator is late, so the settings must also get a stopped partition running again.
            strait.wait_partition(BACK, ("east.orders", 0), "refused", HANG)?;
            run(strait, &format!("flow update {BACK} {way_back}"))?;
        }
        self.assert_copied(strait, BACK)?;
        let end = topic::span(&self.west.kafka, "east.customers");
        groups::commit(&self.west.kafka, GROUP, &[("east.customers", 0, end - 50)])?;
        move_when_ready(strait, BACK, "east", options)?;
        assert_eq!(self.east.next_of_group("customers")?, "away 50");
        self.east.write("", "home", 100)?;
        self.assert_copied(strait, FLOW)?;
        ensure!(!strait.log().contains("Replication starts over"), "{}", strait.log());
        Ok(())
    }
}

/// A move is refused if its destination keeps less, so an operator has to accept the limit of a service.
pub(super) fn accept_shorter(strait: &Strait, config: &str) -> Result<()> {
    run(strait, &format!("flow update {FLOW} topic_configs_exclude=[\"{config}\"]"))
}

fn move_when_ready(strait: &mut Strait, flow: &str, to: &str, options: &str) -> Result<()> {
    let has_no_failure = |readiness: &Value| {
        readiness["checks"].as_array().is_some_and(|checks| {
            checks.iter().all(|check| check["level"] == "ok" || check["level"] == "warning")
        })
    };
    strait.wait_answer(&format!("/v1/flows/{flow}/readiness"), has_no_failure)?;
    run(strait, &format!("move --to {to} {options} --quiet-for 500ms -o wide"))
}

fn run(strait: &Strait, line: &str) -> Result<()> {
    let output =
        Command::new(binary::path()).args(line.split(' ')).args(["--address", &strait.address()]).output()?;
    let printed = String::from_utf8([output.stderr, output.stdout].concat())?;
    ensure!(output.status.success(), "{line}: {}\n{printed}\n{}", output.status, strait.log_tail());
    Ok(())
}

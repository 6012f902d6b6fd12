//! The files of MirrorMaker 1 and of uReplicator, which is derived from it, expressed in MirrorMaker 2's keys.

use std::path::{Path, PathBuf};

use super::client::BOOTSTRAP;
use super::names;
use super::plan::{FlowSettings, Plan, judge, judge_client};
use super::replicator::{self, GROUP, REMOTE_NAME, own};
use super::report::{MISSING, Report};
use super::settings::{Setting, Settings, declared_providers, of_file};
use crate::providers::Providers;
use crate::{Failure, load, properties};

/// The group that uReplicator uses if its file names none.
const DEFAULT_GROUP: &str = "ureplicator";
/// Keys of the Scala clients, which Kafka 2.0 removed.
const FORMER_KEYS: [&str; 17] = [
    "auto.commit.enable",
    "batch.num.messages",
    "compression.codec",
    "consumer.id",
    "consumer.timeout.ms",
    "dual.commit.enabled",
    "fetch.message.max.bytes",
    "message.send.max.retries",
    "num.consumer.fetchers",
    "offsets.storage",
    "producer.type",
    "queue.buffering.max.messages",
    "queue.buffering.max.ms",
    "queued.max.message.chunks",
    "request.required.acks",
    "serializer.class",
    "socket.receive.buffer.bytes",
];

// The aliases are the tools' own names for these options.
#[derive(clap::Args)]
pub(crate) struct ClientFiles {
    /// The consumer's properties file of MirrorMaker 1 or uReplicator.
    #[arg(long, alias = "consumer.config", value_name = "FILE", requires_all = ["producer_config", "include"], conflicts_with = "files")]
    consumer_config: Option<PathBuf>,
    /// The producer's properties file of MirrorMaker 1 or uReplicator.
    #[arg(
        long,
        alias = "producer.config",
        value_name = "FILE",
        requires = "consumer_config",
        conflicts_with = "files"
    )]
    producer_config: Option<PathBuf>,
    /// The topics that MirrorMaker 1 or uReplicator copies: regular expressions, separated by commas.
    #[arg(
        long,
        alias = "whitelist",
        value_name = "PATTERN",
        requires = "consumer_config",
        conflicts_with = "files"
    )]
    include: Option<String>,
    /// The topic mapping of uReplicator, in which each line has a source topic and its name at the target.
    #[arg(
        long,
        alias = "topic.mappings",
        value_name = "FILE",
        requires = "consumer_config",
        conflicts_with = "files"
    )]
    topic_mappings: Option<PathBuf>,
}

impl ClientFiles {
    pub(super) fn paths(&self) -> Vec<PathBuf> {
        [&self.consumer_config, &self.producer_config, &self.topic_mappings]
            .into_iter()
            .flatten()
            .cloned()
            .collect()
    }

    pub(super) fn plan(&self, report: &mut Report) -> Result<Plan, Failure> {
        let consumer = read(self.consumer_config.as_deref(), report)?;
        let mut producer = read(self.producer_config.as_deref(), report)?;
        if !producer.contains_key(BOOTSTRAP)
            && let Some(brokers) = producer.remove("metadata.broker.list")
        {
            producer.insert(BOOTSTRAP.to_owned(), brokers);
        }
        let providers = declared_providers(&both(&consumer, &producer), report);
        let include = own("--include", self.include.as_deref().unwrap_or_default());
        let mappings = self.topic_mappings.as_deref().map(|path| read(Some(path), report)).transpose()?;
        Ok(Clients { consumer, producer, include, mappings, providers }.plan(report))
    }
}

/// What MirrorMaker 1 or uReplicator is told, in files or in a resource of Strimzi.
pub(super) struct Clients {
    pub(super) consumer: Settings,
    pub(super) producer: Settings,
    pub(super) include: Setting,
    /// Only uReplicator renames topics.
    pub(super) mappings: Option<Settings>,
    pub(super) providers: Providers,
}

impl Clients {
    pub(super) fn plan(self, report: &mut Report) -> Plan {
        let mut connector = replicator::defaults();
        // Somebody has configured the existing remote topics by hand, and a sync could shorten their retention.
        connector.insert("sync.topic.configs.enabled".to_owned(), own(&self.include.key, "false"));
        connector.insert("topics.exclude".to_owned(), own(&self.include.key, "__.*"));
        connector.insert("topics".to_owned(), topics(&self.include, report));
        connector.extend(self.group(report).map(|group| (GROUP.to_owned(), group)));
        for (topic, remote) in self.mappings.into_iter().flatten() {
            match remote.value.trim().is_empty() {
                true => report.note(&remote.key, "the line has no second name, so the topic keeps its name"),
                false => _ = connector.insert(format!("{REMOTE_NAME}{topic}"), remote),
            }
        }
        let clusters = [("source", "consumer", self.consumer), ("target", "producer", self.producer)]
            .map(|(side, role, file)| (side.to_owned(), client((side, role), file, &mut connector, report)));
        let flow = FlowSettings {
            source: "source".to_owned(),
            target: "target".to_owned(),
            connector,
            paused: None,
            positions: None,
            connector_name: None,
            way_back: None,
        };
        Plan { clusters: clusters.into(), flows: vec![flow], providers: self.providers }
    }

    fn group(&self, report: &mut Report) -> Option<Setting> {
        let named = self.consumer.get("group.id").filter(|group| !group.value.trim().is_empty()).cloned();
        let is_ureplicator =
            self.mappings.is_some() || self.consumer.keys().any(|name| is_of_zookeeper(name));
        let group = named.or_else(|| is_ureplicator.then(|| own("group.id", DEFAULT_GROUP)));
        match &group {
            None => report.refuse("group.id in --consumer-config", MISSING, "expected the replicator's consumer group"),
            Some(group) if is_ureplicator => report.note(
                &group.key,
                "offsets in ZooKeeper are not read; if Kafka has none for this group, Strait finds the end of the copy by \
                 comparing records. Stop uReplicator first, because Strait cannot see its workers",
            ),
            Some(_) => {}
        }
        group
    }
}

/// Both files can have the same key, so messages name the file too.
fn read(path: Option<&Path>, report: &mut Report) -> Result<Settings, Failure> {
    let Some(path) = path else { return Ok(Settings::new()) };
    let entries = properties::parse_settings(&load::bytes(path)?);
    let mut settings = of_file(entries.map_err(|error| load::wrong(path, &error.to_string()))?, report);
    let file = path.file_name().unwrap_or_default().to_string_lossy();
    settings.values_mut().for_each(|setting| setting.key = format!("{} in {file}", setting.key));
    Ok(settings)
}

/// The settings of both files, with the config providers of both.
fn both(consumer: &Settings, producer: &Settings) -> Settings {
    const PROVIDERS: &str = "config.providers";
    let mut both = Settings::from_iter(consumer.clone().into_iter().chain(producer.clone()));
    if let (Some(first), Some(second)) = (consumer.get(PROVIDERS), producer.get(PROVIDERS)) {
        both.insert(PROVIDERS.to_owned(), own(PROVIDERS, &format!("{},{}", first.value, second.value)));
    }
    both
}

/// MirrorMaker 1 ignores all spaces in its pattern, and quotes around it.
fn topics(include: &Setting, report: &mut Report) -> Setting {
    let pattern = include.value.replace(' ', "");
    let pattern = pattern.trim_matches(['"', '\'']);
    if pattern.trim_matches(',').is_empty() {
        report.refuse(&include.key, &include.value, "expected regular expressions, separated by commas");
    }
    own(&include.key, pattern)
}

fn is_of_zookeeper(name: &str) -> bool {
    name.starts_with("zookeeper.") || matches!(name, "commit.zookeeper.connect" | "zkServer")
}

/// Returns the settings of the client's cluster, and adds the others to the connector.
fn client(
    (side, role): (&str, &str),
    file: Settings,
    connector: &mut Settings,
    report: &mut Report,
) -> Settings {
    let mut cluster = Settings::new();
    for (name, setting) in file {
        let key = setting.key.as_str();
        match (name.as_str(), names::client(&name)) {
            (name, _) if name.starts_with("config.providers") => {}
            (_, Some(effect)) => {
                judge(effect, &setting, report);
                cluster.insert(name, setting);
            }
            ("group.id", _) if role == "consumer" => {}
            ("auto.offset.reset", _) if matches!(setting.value.trim(), "earliest" | "smallest") => {}
            ("auto.offset.reset", _) => report.note(
                key,
                "a partition without a copy starts at its beginning, so that no record is skipped that arrives during the migration",
            ),
            ("partitioner.class" | "partitioner.ignore.keys", _) => {
                report.note(key, "Strait copies each record to the partition of the same number");
            }
            (name, _) if is_of_zookeeper(name) => report.note(key, "Strait does not use ZooKeeper"),
            (name, _) if FORMER_KEYS.contains(&name) => report.note(key, "it configures Kafka's former Scala clients"),
            _ => {
                judge_client(role, &name, true, &setting, report);
                connector.insert(format!("{side}.{role}.{name}"), setting);
            }
        }
    }
    cluster.entry(BOOTSTRAP.to_owned()).or_insert_with(|| {
        let key = format!("{BOOTSTRAP} in --{role}-config");
        report.refuse(&key, MISSING, format!("expected one or more host:port of the {side}'s brokers"));
        own(&key, "")
    });
    cluster
}

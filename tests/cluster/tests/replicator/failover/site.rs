//! One cluster of a failover test, and an application that works there.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, ensure};
use rdkafka::Message;
use rdkafka::message::Headers;
use rdkafka::producer::BaseRecord;
use strait_client::{Acl, ClientConfig, Cluster};
use strait_cluster_tests::access::APPLICATION;
use strait_cluster_tests::kafka::{Kafka, Release};
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{reader, topic};

pub(super) const PARTITIONS: i32 = 2;
/// Kafka's codes in ACLs.
pub(super) const TOPIC: i8 = 2;
pub(super) const GROUP: i8 = 3;
pub(super) const CLUSTER: i8 = 4;
pub(super) const TRANSACTIONAL_ID: i8 = 5;
pub(super) const READ: i8 = 3;
pub(super) const WRITE: i8 = 4;
const LITERAL: i8 = 3;
const PREFIXED: i8 = 4;
pub(super) const DENY: i8 = 2;
const ALLOW: i8 = 3;

const QUICK_GROUPS: &str = "group.initial.rebalance.delay.ms=0";
/// Strait gives no name, and the harness sets up ACLs without one too.
const SUPER_USERS: &str = "super.users=User:harness;User:ANONYMOUS";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Authorizer {
    None,
    Strict,
    AllowEveryone,
}

/// A record as the checker sees it. Every value is unique.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Stored {
    pub(super) partition: i32,
    pub(super) offset: i64,
    pub(super) key: String,
    pub(super) value: String,
    /// Strait has written it, to give its key the value of the other side.
    pub(super) is_repair: bool,
}

pub(super) struct Site {
    pub(super) kafka: Kafka,
}

impl Site {
    pub(super) fn start(release: Release, authorizer: Authorizer) -> Result<Self> {
        let kafka = match authorizer {
            Authorizer::None => Kafka::start_with(release, &[QUICK_GROUPS]),
            Authorizer::Strict => Kafka::start_secured_with(release, &[QUICK_GROUPS, SUPER_USERS]),
            Authorizer::AllowEveryone => Kafka::start_secured_with(
                release,
                &[QUICK_GROUPS, SUPER_USERS, "allow.everyone.if.no.acl.found=true"],
            ),
        };
        Ok(Self { kafka: kafka? })
    }

    /// The address at which the application logs in, if the cluster has an authorizer.
    pub(super) fn application(&self) -> String {
        let (user, password) = APPLICATION;
        let named = self.kafka.application_address().map(|address| format!("{user}:{password}@{address}"));
        named.unwrap_or_else(|| self.kafka.open_address())
    }

    /// Gives the application what it needs for these topics, its group and its transactions.
    pub(super) fn admit_application(&self, topics: &[&str], group: &str) -> Result<()> {
        let principal = format!("User:{}", APPLICATION.0);
        let of_topics = topics.iter().flat_map(|topic| [(TOPIC, *topic, READ), (TOPIC, *topic, WRITE)]);
        let needed = of_topics.chain([(GROUP, group, READ), (TRANSACTIONAL_ID, "checkout", WRITE)]);
        self.create_acls(
            &needed
                .map(|(kind, name, operation)| allow(&principal, kind, name, operation))
                .collect::<Vec<_>>(),
        )
    }

    pub(super) fn create_acls(&self, acls: &[Acl]) -> Result<()> {
        let results = self.ask(async |cluster| Ok(cluster.create_acls(acls).await?))?;
        ensure!(results.iter().all(Result::is_ok), "{results:?}");
        Ok(())
    }

    pub(super) fn delete_acls(&self, acls: &[Acl]) -> Result<()> {
        let results = self.ask(async |cluster| Ok(cluster.delete_acls(acls).await?))?;
        ensure!(results.iter().all(Result::is_ok), "{results:?}");
        Ok(())
    }

    /// Whether an ACL denies writes to the topic.
    pub(super) fn is_closed(&self, topic: &str) -> Result<bool> {
        let acls = self.ask(async |cluster| Ok(cluster.describe_topic_acls().await?))?;
        Ok(acls
            .iter()
            .any(|acl| (&*acl.resource_name, acl.operation, acl.permission) == (topic, WRITE, DENY)))
    }

    /// The id that the next idempotent producer gets.
    pub(super) fn next_producer_id(&self) -> Result<i64> {
        self.ask(async |cluster| Ok(cluster.init_producer_id().await?.producer_id))
    }

    pub(super) fn ask<T>(&self, question: impl AsyncFnOnce(Cluster) -> Result<T>) -> Result<T> {
        let config = ClientConfig { bootstrap: vec![self.kafka.open_address()], ..ClientConfig::default() };
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        runtime.block_on(async { question(Cluster::connect(config).await?).await })
    }

    /// The application writes `count` records whose values begin with `label`, and returns the values. The first record of every
    /// call has the same key. With transactions it first writes some records that it aborts.
    pub(super) fn write(
        &self,
        topic: &str,
        label: &str,
        count: i32,
        in_transactions: bool,
    ) -> Result<BTreeSet<String>> {
        let mut writer = match in_transactions {
            true => Writer::transactional(&self.application(), "checkout", &[]),
            false => Writer::open(&self.application(), &[]),
        }?;
        let send = |writer: &mut Writer, label: &str| -> Result<BTreeSet<String>> {
            let values: Vec<String> = (0..count).map(|number| format!("{label}{number}")).collect();
            for (number, value) in (0..).zip(&values) {
                let key = if number == 0 { "shared" } else { value };
                writer.send(
                    BaseRecord::<str, str>::to(topic).partition(number % PARTITIONS).key(key).payload(value),
                )?;
            }
            writer.flush().with_context(|| format!("writing {label} to {topic}"))?;
            Ok(values.into_iter().collect())
        };
        if !in_transactions {
            return send(&mut writer, label);
        }
        writer.begin()?;
        send(&mut writer, "aborted")?;
        writer.abort()?;
        writer.begin()?;
        let values = send(&mut writer, label)?;
        writer.commit()?;
        Ok(values)
    }

    /// The committed records of a topic; none if the topic does not exist.
    pub(super) fn read(&self, topic: &str) -> Result<Vec<Stored>> {
        let mut records = Vec::new();
        if topic.starts_with("__") || topic::names(&self.kafka)?.contains(topic) {
            let text = |bytes: Option<&[u8]>| String::from_utf8_lossy(bytes.unwrap_or_default()).into_owned();
            reader::every(&self.kafka, topic, |record| {
                let (key, value) = (text(record.key()), text(record.payload()));
                let is_repair =
                    record.headers().is_some_and(|all| all.iter().any(|one| one.key == "strait.repair"));
                records.push(Stored {
                    partition: record.partition(),
                    offset: record.offset(),
                    key,
                    value,
                    is_repair,
                });
            })?;
        }
        Ok(records)
    }

    /// The values that applications have written to a topic. A value that is there twice is an error.
    pub(super) fn values(&self, topic: &str) -> Result<BTreeSet<String>> {
        let (values, twice) = self.values_and_doubles(topic)?;
        ensure!(twice.is_empty(), "{topic} has duplicates: {twice:?}");
        Ok(values)
    }

    /// The same values, and one entry for each repetition, in order.
    pub(super) fn values_and_doubles(&self, topic: &str) -> Result<(BTreeSet<String>, Vec<String>)> {
        let mut values = BTreeSet::new();
        let written = self.read(topic)?.into_iter().filter(|one| !one.is_repair).map(|one| one.value);
        let mut twice = Vec::from_iter(written.filter(|value| !values.insert(value.clone())));
        twice.sort();
        Ok((values, twice))
    }

    /// What a consumer of a compacted topic ends up with.
    pub(super) fn last_values(&self, topic: &str) -> Result<BTreeMap<(i32, String), String>> {
        let records = self.read(topic)?.into_iter();
        let mut last = BTreeMap::from_iter(records.map(|one| ((one.partition, one.key), one.value)));
        last.retain(|_, value| !value.is_empty());
        Ok(last)
    }
}

/// An ALLOW for a name, or for a prefix if the name ends with `*`.
pub(super) fn allow(principal: &str, resource_type: i8, name: &str, operation: i8) -> Acl {
    let prefix = name.strip_suffix('*').filter(|prefix| !prefix.is_empty());
    Acl {
        resource_type,
        resource_name: prefix.unwrap_or(name).to_owned(),
        pattern_type: if prefix.is_some() { PREFIXED } else { LITERAL },
        principal: principal.to_owned(),
        host: "*".to_owned(),
        operation,
        permission: ALLOW,
    }
}

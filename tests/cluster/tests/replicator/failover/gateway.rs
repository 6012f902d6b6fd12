//! A gateway's clients cross a move, but not into translated schema ids.

use std::fs::{self, File};
use std::process::{Child, Command};
use std::sync::mpsc;
use std::thread;

use anyhow::{Context, Result, ensure};
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::producer::{BaseRecord, DefaultProducerContext, Producer, ThreadedProducer};
use rdkafka::{Offset, TopicPartitionList};
use serde_json::json;
use strait_cluster_tests::kafka::OURS;
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::wait::{self, Attempt, HANG};
use strait_cluster_tests::world::World;
use strait_cluster_tests::{binary, groups, ports, topic};
use strait_test_registry::Registry;

use super::moves::refuse;
use super::pair::Pair;
use super::site::{Authorizer, PARTITIONS, Site};

/// A running `strait gateway`.
pub(super) struct Gateway(Child, u16);

impl Gateway {
    /// Starts one for the first flow in a daemon's file. Both clusters must have only the broker 1.
    pub(super) fn beside(daemon: &Strait) -> Result<Self> {
        Self::with_keys(daemon, "")
    }

    /// The same with more keys in `[gateway]`. Its file is `gateway.toml` beside the daemon's, and its log is `gateway.log`.
    pub(super) fn with_keys(daemon: &Strait, keys: &str) -> Result<Self> {
        let port = loop {
            let [first, _, third] = [(); 3].map(|()| ports::free());
            if third == first + 2 {
                break first;
            }
        };
        Self::start(daemon, &fs::read_to_string(daemon.log_path().with_file_name("strait.toml"))?, port, keys)
    }

    /// Replaces the instance by one with another file, at the same address.
    pub(super) fn restart(self, daemon: &Strait, file: &str) -> Result<Self> {
        let port = self.1;
        drop(self);
        Self::start(daemon, file, port, "")
    }

    pub(super) fn address(&self) -> String {
        format!("127.0.0.1:{}", self.1)
    }

    fn start(daemon: &Strait, file: &str, port: u16, keys: &str) -> Result<Self> {
        let own = daemon.log_path().with_file_name("gateway.toml");
        let table =
            format!("[gateway]\nlisten = '127.0.0.1:{port}'\nbroker_ids = '1'\nhttp_listen = '127.0.0.1:0'");
        fs::write(&own, format!("{file}{table}\n{keys}"))?;
        let log = File::create(own.with_extension("log"))?;
        let mut command = Command::new(binary::path());
        Ok(Self(
            command.args(["gateway", "--config"]).arg(own).stdout(log.try_clone()?).stderr(log).spawn()?,
            port,
        ))
    }
}

impl Drop for Gateway {
    fn drop(&mut self) {
        drop(self.0.kill().and_then(|()| self.0.wait()));
    }
}

#[test]
fn neither_rest_nor_force_moves_clients_into_translated_schema_ids() -> Result<()> {
    let registries = [Registry::start()?, Registry::start()?];
    let [east, west] = registries.each_ref().map(Registry::url);
    let keys = format!(
        "schema_ids = 'translated'\n[clusters.east.schema_registry]\nurl = '{east}'\n[clusters.west.schema_registry]\nurl = '{west}'"
    );
    let mut pair = Pair::start_with(Authorizer::None, &keys)?;
    let _gateway = Gateway::beside(&pair.strait)?;
    let await_gateway = |pair: &mut Pair| {
        pair.strait.wait_answer("/v1/flows/east--west/gateway", |gateway| gateway["cluster"] == "east")
    };
    await_gateway(&mut pair)?;
    let change = json!({ "topic_settings": [{ "topics": ["payments"], "translate_schema_ids": "value" }] });
    let answer = format!("{:?}", pair.strait.change("PATCH", "/v1/flows/east--west", &change));
    ensure!(answer.contains("answers 409") && answer.contains("wrong schemas"), answer);

    println!("only the daemon's file gets the key");
    pair.strait.stop(HANG)?;
    let file = pair.strait.log_path().with_file_name("strait.toml");
    let table = "[[flows]]\ntopic_settings = [{ topics = ['payments'], translate_schema_ids = 'value' }]";
    fs::write(&file, fs::read_to_string(&file)?.replace("[[flows]]", table))?;
    pair.strait.restart()?;
    await_gateway(&mut pair)?;
    refuse(&pair, "west", "east--west has `translate_schema_ids`")
}

#[test]
fn a_producer_of_librdkafka_commits_offsets_in_a_transaction_after_a_move() -> Result<()> {
    let world = World::enter();
    let (east, west) = (Site::start(OURS, Authorizer::None)?, Site::start(OURS, Authorizer::None)?);
    topic::create(&east.kafka, "orders", PARTITIONS, &[])?;
    let plan = Plan::one_flow(&east.kafka.open_address(), &west.kafka.open_address(), ".*");
    let mut strait = Strait::start(world.folder(), &plan.with("standby = true"))?;
    let gateway = Gateway::beside(&strait)?;
    strait.wait_answer("/v1/flows/east--west/gateway", |gateway| gateway["cluster"] == "east")?;
    let consumer: BaseConsumer = topic::client(&gateway.address()).set("group.id", "job").create()?;
    let producer: ThreadedProducer<DefaultProducerContext> =
        topic::client(&gateway.address()).set("transactional.id", "job").create()?;
    producer.init_transactions(HANG)?;
    let commit = |offset| -> Result<()> {
        let mut offsets = TopicPartitionList::new();
        offsets.add_partition_offset("orders", 0, Offset::Offset(offset))?;
        let group = consumer.group_metadata().context("the group's metadata")?;
        producer.begin_transaction()?;
        let record = BaseRecord::<str, str>::to("orders").partition(0).payload("order");
        producer.send(record).map_err(|(error, _)| error)?;
        producer.flush(HANG)?;
        // When this call hangs, it ignores its timeout.
        let (sender, (outcome, sent)) = (producer.clone(), mpsc::channel());
        thread::spawn(move || drop(outcome.send(sender.send_offsets_to_transaction(&offsets, &group, HANG))));
        sent.recv_timeout(HANG).context("the producer hangs")??;
        Ok(producer.commit_transaction(HANG)?)
    };
    commit(1)?;
    let report = strait.operate("east--west", "promote", &json!({ "force": true }))?;
    ensure!(report["result"] == "passed", "{report:#}");
    commit(3)?;
    wait::until("the offset at west", HANG, || {
        let committed = groups::committed(&west.kafka, "job", &[("orders", 0)])?;
        ensure!(committed.values().eq(&[3]), "{committed:?}");
        Ok(Attempt::Done(()))
    })
}

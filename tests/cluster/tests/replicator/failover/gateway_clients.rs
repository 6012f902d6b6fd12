//! What the clients of a gateway depend on is compared before a move, and their failures appear in the status.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Command;
use std::time::Duration;

use anyhow::{Result, ensure};
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::producer::{BaseProducer, BaseRecord};
use serde_json::{Value, json};
use strait_cluster_tests::kafka::{Kafka, OURS};
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::wait::{self, Attempt, HANG};
use strait_cluster_tests::{binary, ports, topic};
use tempfile::TempDir;

use super::gateway::Gateway;

const DIFFERENCES: &str = "/v1/flows/east--west/differences";
const GATEWAY: &str = "/v1/flows/east--west/gateway";
const HEALTH: &str = "/v1/health";

fn start(folder: &TempDir, plan: Plan) -> Result<(Strait, Gateway)> {
    let mut daemon = Strait::start(folder.path(), &plan.with("rename = 'identity'\noffsets = 'same'"))?;
    let gateway = Gateway::beside(&daemon)?;
    daemon.wait_answer(GATEWAY, |gateway| gateway["cluster"] == "east")?;
    Ok((daemon, gateway))
}

/// Waits until the answer has all these texts, while `work` keeps the clients busy.
fn await_texts(daemon: &Strait, path: &str, texts: &[&str], work: impl Fn()) -> Result<String> {
    wait::until(&texts.join(" and "), HANG, || {
        work();
        let answer = daemon.get(path).unwrap_or(Value::Null).to_string();
        Ok(if texts.iter().all(|text| answer.contains(text)) {
            Attempt::Done(answer)
        } else {
            Attempt::NotYet(answer)
        })
    })
}

fn send(producer: &BaseProducer) {
    drop(producer.send(BaseRecord::<str, str>::to("orders").payload("x")));
    producer.poll(Duration::from_millis(10));
}

/// A cluster at which `shop` has this password, and the address of its listener for PLAIN.
fn with_password(password: &str) -> Result<(Kafka, String)> {
    let address = format!("127.0.0.1:{}", ports::free());
    let listeners = format!("listeners=PLAINTEXT://127.0.0.1:{{port}},SASL_PLAINTEXT://{address}");
    let users = format!(
        "listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
         user_strait=\"s\" user_shop=\"{password}\";"
    );
    Ok((Kafka::start_with(OURS, &[&listeners, "sasl.enabled.mechanisms=PLAIN", &users])?, address))
}

#[test]
fn a_login_that_the_standby_refuses_blocks_a_move_and_pages_after_a_forced_one() -> Result<()> {
    let (folder, (east, at_east), (_west, at_west)) =
        (TempDir::new()?, with_password("first-password")?, with_password("other")?);
    topic::create(&east, "orders", 1, &[])?;
    let mut plan = Plan::one_flow(&at_east, &at_west, "orders");
    let login = "sasl = { mechanism = 'PLAIN', username = 'strait', password = 's' }";
    plan.cluster_lines = ["east", "west"].map(|alias| (alias.to_owned(), login.to_owned())).into();
    let (daemon, gateway) = start(&folder, plan)?;
    let producer: BaseProducer =
        topic::client(&format!("shop:first-password@{}", gateway.address())).create()?;
    let work = || send(&producer);
    let found = await_texts(&daemon, DIFFERENCES, &["west refuses the login of shop with PLAIN"], work)?;

    let run_move = |options: &[&str]| {
        let arguments = ["move", "--yes", "--to", "west", "--address", &daemon.address()];
        let output = Command::new(binary::path()).args(arguments).args(options).output()?;
        anyhow::Ok((output.status.code(), String::from_utf8([output.stderr, output.stdout].concat())?))
    };
    let (code, refusal) = run_move(&[])?;
    ensure!(code == Some(5) && refusal.contains("the login of shop"), refusal);
    let (code, printed) = run_move(&["--force"])?;
    ensure!(code == Some(3) && printed.contains("locked out"), printed);
    await_texts(&daemon, HEALTH, &["clients_locked_out"], work)?;
    let status = await_texts(&daemon, GATEWAY, &[r#""reason":"login""#], work)?;
    let log = std::fs::read_to_string(folder.path().join("gateway.log"))?;
    ensure!(![found, status, log].concat().contains("first-password"), "a password has left the gateway");
    Ok(())
}

#[test]
fn the_status_names_clients_that_a_move_would_harm_and_a_gateway_that_is_gone() -> Result<()> {
    let start_kafka = || Kafka::start_with(OURS, &["group.initial.rebalance.delay.ms=0"]);
    let (folder, east, west) = (TempDir::new()?, start_kafka()?, start_kafka()?);
    topic::create(&east, "orders", 2, &[])?;
    let (daemon, gateway) = start(&folder, Plan::one_flow(&east.address(), &west.address(), "orders"))?;
    let member = |address: &str, group: &str, topic: &str| {
        let consumer: BaseConsumer = topic::client(address).set("group.id", group).create()?;
        consumer.subscribe(&[topic])?;
        anyhow::Ok(consumer)
    };
    let members = [
        member(&gateway.address(), "billing", "orders")?,
        member(&east.address(), "billing", "orders")?,
        member(&gateway.address(), "console-consumer-1", "orders")?,
        member(&gateway.address(), "monitor", "__consumer_offsets")?,
    ];
    let producer: BaseProducer = topic::client(&gateway.address()).set("acks", "0").create()?;
    let work = || {
        send(&producer);
        members.iter().for_each(|member| drop(member.poll(Duration::from_millis(10))));
    };
    await_texts(&daemon, GATEWAY, &["billing", "console-consumer-1", "monitor"], work)?;
    let found =
        await_texts(&daemon, DIFFERENCES, &["client/risk/acks=0", "has 1 member connected directly"], work)?;
    let others = ["client/topic", "client/group", "client/bypass/console", "client/bypass/monitor"];
    ensure!(
        found.contains("client/bypass/billing") && !others.iter().any(|name| found.contains(name)),
        found
    );

    let mut stranger = TcpStream::connect(gateway.address())?;
    stranger.write_all(b"GET / HTTP/1.1\r\n\r\n")?;
    drop(stranger.read(&mut [0]));
    await_texts(&daemon, GATEWAY, &[r#""reason":"protocol""#], work)?;

    drop(members);
    drop((producer, gateway));
    await_texts(&daemon, HEALTH, &["gateway_down", "strait repair accept east--west client/gateway"], || ())?;
    daemon.change("POST", &format!("{DIFFERENCES}:accept"), &json!({ "name": "client/gateway" }))?;
    ensure!(!daemon.get(HEALTH)?.to_string().contains("gateway_down"));
    Ok(())
}

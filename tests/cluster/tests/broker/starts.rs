//! What a start takes over from Kafka, and what it refuses.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use strait_cluster_tests::world::{self, World};
use strait_cluster_tests::{binary, ports};
use strait_wire::message::describe_user_scram_credentials::DescribeUserScramCredentialsRequest;

use crate::listeners::told;
use crate::process::Broker;
use crate::wire::Wire;

/// A broker that has to exit.
fn start(data: &Path, config: &Path) -> Output {
    let arguments = ["broker", "--listen", "127.0.0.1:0", "--for", "20s", "--data"];
    let command = Command::new(binary::path()).args(arguments).arg(data).arg("--config").arg(config).output();
    command.expect("started")
}

/// All files below a folder, with their bytes.
fn files(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut found = BTreeMap::new();
    for entry in fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry").path();
        match path.is_dir() {
            true => found.extend(files(&path)),
            false => drop(found.insert(path.clone(), fs::read(path).expect("read"))),
        }
    }
    found
}

#[test]
fn folders_of_kafka_are_refused_and_stay_as_they_are() {
    let world = World::enter();
    let config = world.folder().join("server.properties");
    fs::write(&config, "node.id=1\n").expect("written");
    let identity = "version=1\nnode.id=1\ncluster.id=a\ndirectory.id=AAAAAAAAAAAAAAAAAAAAAQ\n";
    // A control batch, with which a quorum of Kafka's begins, as far as its attributes.
    let quorum = [&[0; 11][..], &[79], &[0; 4], &[2], &[0; 4], &[0, 1 << 5]].concat();
    let log = "orders-1/00000000000000000000.log";
    let metadata = "__cluster_metadata-0/00000000000000000000.log";
    for (name, entries, said) in [
        ("one-of-several", vec![(log, vec![])], "log.dirs of an Apache Kafka broker"),
        ("whole", vec![(log, vec![]), (metadata, quorum)], "is a log directory of Apache Kafka"),
    ] {
        let data = world.folder().join(name);
        let own = [("meta.properties", identity.into()), (".kafka_cleanshutdown", vec![])];
        for (file, bytes) in entries.into_iter().chain(own) {
            let path = data.join(file);
            fs::create_dir_all(path.parent().expect("a folder")).expect("made");
            fs::write(path, bytes).expect("written");
        }
        let before = files(&data);
        let output = start(&data, &config);
        let message = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(output.status.code() == Some(1) && message.contains(said), "{name}: {message}");
        assert_eq!(files(&data), before, "{name}");
    }
}

#[test]
fn a_file_that_can_not_be_kept_stops_the_start() {
    let world = World::enter();
    let config = world.folder().join("server.properties");
    for (properties, said) in [
        ("create.topic.policy.class.name=com.example.Strict", "line 1: create.topic.policy.class.name"),
        ("process.roles=broker\ncontroller.quorum.voters=7@localhost:1", "a multi-node cluster"),
        ("config.providers=v\nconfig.providers.v.class=com.example.Vault", "v.class = com.example.Vault"),
    ] {
        fs::write(&config, properties).expect("written");
        let output = start(&world.folder().join("data"), &config);
        let message = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(output.status.code() == Some(2) && message.contains(said), "{message}");
    }
    assert!(!world.folder().join("data").exists(), "nothing was begun");
}

#[test]
fn what_kafkas_tool_and_its_providers_prepared_is_there() {
    let world = World::enter();
    let folder = world.folder().join("a");
    fs::create_dir_all(folder.join("data")).expect("made");
    let formatted = world::repository().join("broker/node/tests/golden/bootstrap.checkpoint");
    fs::copy(formatted, folder.join("data/bootstrap.checkpoint")).expect("copied");
    fs::write(folder.join("secrets"), "harness=secret\n").expect("written");
    let (plain, named) = (ports::free(), ports::free());
    let properties = [
        // As in Kafka's own file.
        "process.roles=broker,controller".to_owned(),
        "num.network.threads=3".to_owned(),
        "socket.send.buffer.bytes=102400".to_owned(),
        "log.dirs=/tmp/kraft-combined-logs".to_owned(),
        "num.recovery.threads.per.data.dir=1".to_owned(),
        "offsets.topic.replication.factor=1".to_owned(),
        "transaction.state.log.min.isr=1".to_owned(),
        "num.partition=3".to_owned(),
        format!("listeners=PLAINTEXT://localhost:{plain},NAMED://127.0.0.1:{named}"),
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,NAMED:SASL_PLAINTEXT".to_owned(),
        "sasl.enabled.mechanisms=PLAIN".to_owned(),
        "config.providers=f".to_owned(),
        "config.providers.f.class=org.apache.kafka.common.config.provider.FileConfigProvider".to_owned(),
        format!(
            "sasl.jaas.config=a.PlainLoginModule required user_harness=\"${{f:{}:harness}}\";",
            folder.join("secrets").display()
        ),
    ];
    let mut broker = Broker::start_listening(&folder, plain, properties.to_vec()).expect("a broker");
    let users = DescribeUserScramCredentialsRequest { users: None };
    let ask = |broker: &Broker| {
        let answer = Wire::open(&broker.address(), "asks").and_then(|mut wire| wire.ask(&users, 0));
        answer.expect("answered").results.into_iter().map(|user| user.user).collect::<Vec<_>>()
    };
    assert_eq!(ask(&broker), ["admin"]);
    assert_eq!(told(&format!("harness:secret@127.0.0.1:{named}")), format!("127.0.0.1:{named}"));
    let log = broker.log();
    let lines = |part: &str| log.lines().filter(|line| line.contains(part)).count();
    assert_eq!((lines("no effect in Strait's broker"), lines("log.dirs is ignored")), (1, 1), "{log}");
    assert_eq!((lines("means nothing here"), lines("did you mean num.partitions?")), (1, 1), "{log}");
    broker.stop().expect("stopped");
    broker.restart().expect("started");
    assert_eq!(ask(&broker), ["admin"]);
}

#[test]
fn users_of_kafka_4_4s_format_tool_exist_from_the_first_start() {
    let world = World::enter();
    let metadata = world.folder().join("a/data/__cluster_metadata-0");
    fs::create_dir_all(&metadata).expect("created");
    let formatted = world::repository().join("broker/node/tests/golden/bootstrap-4.4.0.checkpoint");
    fs::copy(formatted, metadata.join("00000000000000000000-0000000000.checkpoint")).expect("copied");
    let mut broker = Broker::start(&world.folder().join("a"), &[]).expect("a broker");
    let users = |broker: &Broker| {
        let request = DescribeUserScramCredentialsRequest { users: None };
        let answer = Wire::open(&broker.address(), "asks").and_then(|mut wire| wire.ask(&request, 0));
        answer.expect("answered").results.into_iter().map(|user| user.user).collect::<Vec<_>>()
    };
    assert_eq!(users(&broker), ["admin"]);
    broker.kill().and_then(|()| broker.restart()).expect("started again");
    assert_eq!(users(&broker), ["admin"]);
}

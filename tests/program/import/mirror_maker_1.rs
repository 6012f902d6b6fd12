//! The consumer's and producer's files of MirrorMaker 1 and uReplicator.

use std::process::Output;

use strait_replicator::config::Flow;

use super::{STRIMZI_1, assert_has, import_text, imported, said, strait};

const CONSUMER: &str = "bootstrap.servers=a:1\ngroup.id=mirror.1\n";
const PRODUCER: &str = "bootstrap.servers=b:1\n";

/// Imports the consumer's file, the producer's, and a topic mapping if there is a third one.
fn import(files: &[impl AsRef<[u8]>], include: &str) -> Output {
    let folder = tempfile::tempdir().expect("a folder");
    let options =
        ["consumer.config", "producer.config", "topic.mappings"].iter().zip(files).map(|(name, bytes)| {
            let path = folder.path().join(name);
            std::fs::write(&path, bytes).expect("written");
            format!("--{name}={}", path.display())
        });
    let options = Vec::from_iter(options);
    strait(&Vec::from_iter(
        ["config", "import", "--whitelist", include].into_iter().chain(options.iter().map(String::as_str)),
    ))
}

#[track_caller]
fn written(output: &Output) -> String {
    assert_eq!(output.status.code(), Some(0), "{}", said(output));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

#[test]
fn the_files_of_mirror_maker_1_become_one_flow() {
    let consumer = format!("{CONSUMER}auto.offset.reset=latest\nisolation.level=read_committed\n");
    let producer = format!("{PRODUCER}security.protocol=SSL\ncompression.type=lz4\npartitioner.class=a.B\n");
    let output = import(&[consumer, producer], "'orders.*, payments'");
    let defaults =
        String::from_iter(Flow::new("a", "b").groups_exclude.iter().map(|pattern| format!("{pattern:?}, ")));
    let (text, excluded) = (written(&output), format!("groups_exclude = [{defaults}'mirror\\.1']\n"));
    assert_has(&text, &[&excluded]);
    assert_eq!(text.replace(&excluded, ""), include_str!("../../mm2/mirror-maker-1.toml"));
    assert_has(
        &said(&output),
        &["auto.offset.reset in consumer.config: ", "partitioner.class in producer.config: "],
    );
}

#[test]
fn the_files_of_ureplicator_are_read_however_they_were_saved() {
    let files = [
        "bootstrap.servers=a:1\nzookeeper.connect=z:1\n",
        PRODUCER,
        "Orders.eu orders\n# none\nlogs\t all-logs \n",
    ];
    let output = import(&files, ".*");
    let expected = written(&output);
    assert_has(
        &expected,
        &["{ \"Orders.eu\" = \"orders\", logs = \"all-logs\" }", "group = \"ureplicator\""],
    );
    assert_has(&said(&output), &["offsets in ZooKeeper are not read"]);
    let windows = files.map(|text| format!("\u{feff}{}", text.replace('\n', "\r\n")));
    assert_eq!(written(&import(&windows, ".*")), expected);
    let wide = windows.map(|text| Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes)));
    assert_eq!(written(&import(&wide, ".*")), expected);
}

#[test]
fn wrong_files_are_refused_with_their_key() {
    for (files, include, expected) in [
        (&[PRODUCER, CONSUMER][..], "a", "group.id in --consumer-config = missing"),
        (&["zookeeper.connect=z:1", PRODUCER], "a", "bootstrap.servers in --consumer-config = missing"),
        (&[CONSUMER, PRODUCER], "a(", "--include"),
        (&[CONSUMER, PRODUCER], "''", "--include"),
        (&[CONSUMER, PRODUCER, "a b c"], "a", "b c"),
        (&[CONSUMER], "a", "--producer-config"),
    ] {
        let output = import(files, include);
        assert_eq!(output.status.code(), Some(2), "{expected}");
        assert_has(&said(&output), &[expected]);
    }
    assert_has(&import_text("consumer.properties", CONSUMER).1, &["--consumer-config FILE"]);
}

#[test]
fn strimzis_resource_has_both_clients() {
    let consumer = "groupId: copy, config: {isolation.level: read_uncommitted}, tls: {}, authentication: {type: plain, username: u, \
        passwordSecret: {secretName: user, password: word}}";
    let text = STRIMZI_1.replace("groupId: copy", consumer).replace("include", "whitelist");
    let (configuration, said) = imported(&[("mirror.yaml", &text)]);
    let (flow, clusters) = (&configuration.flows[0], &configuration.clusters);
    assert_eq!(
        (flow.topics.join(","), flow.import_offsets_from_group.as_str()),
        ("orders".to_owned(), "copy")
    );
    assert_eq!(flow.isolation.name(), "read_uncommitted");
    assert!(
        clusters["source"].tls.is_some()
            && clusters["source"].sasl.is_some()
            && clusters["target"].tls.is_none()
    );
    assert_has(&said, &["spec.consumer.authentication.passwordSecret: mount the Secret `user`"]);
    let (code, said) = import_text("mirror.yaml", &STRIMZI_1.replace(", groupId: copy", ""));
    assert_eq!(code, Some(2));
    assert_has(&said, &["spec.consumer.groupId = missing"]);
}

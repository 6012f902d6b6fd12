//! `strait check` without clusters, and for a gateway.

use serde_json::Value;

use crate::support::demo::Demo;
use crate::support::server::unreachable_pair;
use crate::support::terminal::Terminal;

#[test]
fn each_test_that_cannot_run_is_named() {
    let terminal = Terminal::new(|_| Value::Null);
    terminal.write("strait.toml", &(unreachable_pair() + "offsets = 'same'"));
    terminal.expect("check --offline", 0, &["strait.toml: valid"]);
    let untested = [
        "could not test Strait's permissions, because west did not answer",
        "could not test whether the target has enough brokers",
        "could not test whether the target can preserve source offsets",
        "topics and groups were not tested",
        "permissions for a failover were not tested",
    ];
    terminal.expect("check --no-failover", 3, &untested);
}

#[test]
fn logins_that_do_not_suit_a_gateway_are_reported() {
    let terminal = Terminal::new(|_| Value::Null);
    terminal.write("strait.pem", include_str!("../../kafka/client/tests/security/stores/certificate.pem"));
    terminal.write("strait.key", include_str!("../../kafka/client/tests/security/stores/key.pem"));
    let logins = "clusters.east.sasl = { mechanism = 'PLAIN', username = 'strait', password = 'secret' }\n\
        clusters.west.tls = { ca_file = 'strait.pem', certificate_file = 'strait.pem', key_file = 'strait.key' }\n";
    let file = logins.to_owned() + &unreachable_pair();
    terminal.write("strait.toml", &file);
    assert!(!terminal.expect("check", 3, &[]).contains("gateway"));
    terminal.write("strait.toml", &(file + "[gateway]"));
    let found = [
        "FAILURE  the gateway will not start, because east uses SASL and west does not",
        "Strait presents a client certificate, but the gateway's clients will have none",
        "the brokers use TLS but the gateway does not",
        "could not test whether the number of brokers and the ACLs suit the gateway, because east did not answer",
    ];
    terminal.expect("check", 3, &found);
}

#[test]
fn topics_that_do_not_suit_a_gateway_are_reported() {
    let terminal = Terminal::new(|_| Value::Null);
    let demo = Demo::start(terminal.path("demo"));
    demo.wait_for("status topics", |topics| topics.contains("orders"));
    let file = std::fs::read_to_string(demo.folder.join("strait.toml")).expect("its configuration");
    let unfit = "whose names or offsets differ at west: orders";
    for (settings, code, found) in [
        ("rename = 'identity'\n[gateway]", 0, unfit),
        ("offsets = 'same'\n[gateway]\nbroker_ids = '2-3'", 0, unfit),
        ("rename = 'identity'\noffsets = 'same'\n[gateway]", 0, "keeps the names and offsets of its topics"),
    ] {
        terminal.write("strait.toml", &format!("{file}{settings}"));
        let text = terminal.expect("check", code, &[found]);
        assert_eq!(text.contains(unfit), !found.starts_with("keeps"), "{text}");
    }
}

//! `strait init` with wrong answers, and with a gateway.

use serde_json::Value;

use crate::support::server::hang_up;
use crate::support::terminal::Terminal;

#[test]
fn a_wrong_answer_is_asked_again_and_a_password_is_never_written() {
    let (terminal, east, west) = (Terminal::new(|_| Value::Null), hang_up(), hang_up());
    // Only the last answer to each question is valid.
    let answers: &[&[&str]] = &[
        &["backup", "mirror"],
        &["a b", "east"],
        &["127.0.0.1", &east],
        &["no"],
        &["scram", "scram-sha-5"],
        &[""],
        &["S3cretPw", "S3cret.Pw/1", "env:KAFKA_PASSWORD"],
        &["east", "west"],
        &[&west],
        &["yes"],
        &["missing.pem", ""],
        &[""],
        &["*", "order*", "(", "orders, pay.* a{1,2}"],
        &["yes"],
    ];
    terminal.write("stdin", &(answers.concat().join("\n") + "\n"));
    let (_, out, error) = terminal.run("init --listen 127.0.0.1:9000");
    assert_eq!(error.matches("  Expected ").count(), answers.concat().len() - answers.len(), "{error}");
    assert!(error.contains("SCRAM-SHA-256 or SCRAM-SHA-512") && error.contains("`order.*`"), "{error}");
    let file = std::fs::read_to_string(terminal.path("strait.toml")).expect("the file").replace('"', "'");
    for part in ["'orders'", "'pay.*'", "'a{1,2}'", "${env:KAFKA_PASSWORD}", "identity", "127.0.0.1:9000"] {
        assert!(file.contains(part), "{part}: {file}");
    }
    assert!(!file.contains("gateway") && !file.contains("standby"), "{file}");
    assert!(![file, out, error].concat().contains("S3cret"));
}

#[test]
fn a_standby_with_a_gateway_is_the_default() {
    let (east, west) = (hang_up(), hang_up());
    let answers = format!("\neast\n{east}\n\n\nwest\n{west}\n\n\n\n0.0.0.0:9092\nlocalhost:9092\n");
    let options = format!("init --source east={east} --target west={west} --gateway");
    for line in ["init", &format!("{options} localhost:9092")] {
        let terminal = Terminal::new(|_| Value::Null);
        terminal.expect(
            &format!("{options} 0.0.0.0:9092"),
            2,
            &["a host at which clients can reach the gateway"],
        );
        terminal.write("stdin", &answers);
        terminal.expect(line, 3, &["wrote strait.toml"]);
        let file = std::fs::read_to_string(terminal.path("strait.toml")).expect("the file").replace('"', "'");
        for part in ["standby = true", "[gateway]\nlisten = 'localhost:9092'"] {
            assert!(file.contains(part), "{part}: {file}");
        }
    }
}

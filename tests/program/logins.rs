//! A command logs in with a token from an endpoint, at a broker whose advertised name does not resolve. tests/logins/run
//! tries every login against Apache Kafka.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};

use serde_json::Value;
use strait_replicator::config::{Cluster, USABLE};
use tempfile::TempDir;

use crate::support::server::serve;

const MODULE: &str = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required";
/// A JWT for the user `strait` that expires in 2100, and the public key that verifies it.
const TOKEN: &str = "eyJhbGciOiJFUzI1NiIsImtpZCI6IjEifQ.eyJzdWIiOiJzdHJhaXQiLCJpYXQiOjE3NjcyMjU2MDAsImV4cCI6NDE\
                     wMjQ0NDgwMH0.WyYNmB-pkmOmeQLTXebENXjSEocUDxsKvZ0quqcYxIJWafA5Ek5w7z76lPL_ikzmuaR-zed4NXfUqG8SmtcvhA";
const KEYS: &str = r#"{"keys":[{"kty":"EC","x":"uOlnUCC88qclcYA8EnsISbxC6afql_AIUx3u7LAQox8","y":"IJHNVBp5LDoH2Wvx0AqUk739LxMsKQKabrEfVc2_B9k","crv":"P-256","kid":"1"}]}"#;

/// A broker that accepts this token and advertises the host `kafka.invalid`.
struct Broker {
    process: Child,
    address: String,
    folder: TempDir,
}

impl Broker {
    fn start() -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let keys = folder.path().join("keys.json");
        std::fs::write(&keys, KEYS).expect("written");
        let settings = format!(
            "listeners=SASL_PLAINTEXT://127.0.0.1:0\nadvertised.listeners=SASL_PLAINTEXT://kafka.invalid:0\n\
             sasl.enabled.mechanisms=OAUTHBEARER\nsasl.oauthbearer.jwks.endpoint.url=file://{}\n\
             sasl.oauthbearer.allow.unverified.audience=true\nsasl.oauthbearer.allow.unverified.issuer=true\n",
            keys.display()
        );
        std::fs::write(folder.path().join("server.properties"), settings).expect("written");
        let mut command = Command::new(env!("CARGO_BIN_EXE_strait"));
        command.args(["broker", "--data", "data", "--config", "server.properties", "--for", "120s"]);
        let process =
            command.current_dir(folder.path()).stdout(Stdio::piped()).spawn().expect("the broker starts");
        let (mut broker, mut line) = (Self { process, address: String::new(), folder }, String::new());
        BufReader::new(broker.process.stdout.as_mut().expect("its output"))
            .read_line(&mut line)
            .expect("a line");
        broker.address =
            line.strip_prefix("broker at ").and_then(|rest| rest.split(',').next()).expect(&line).to_owned();
        broker
    }

    fn create_topic(&self, endpoint: &str) -> Output {
        let settings = format!(
            "bootstrap.servers={}\naddress.map=kafka.invalid=127.0.0.1\nsecurity.protocol=SASL_PLAINTEXT\n\
             sasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url=http://{endpoint}/token\n\
             sasl.jaas.config={MODULE} clientId=\"app\" clientSecret=\"canary\";\n",
            self.address
        );
        std::fs::write(self.folder.path().join("client.properties"), settings).expect("written");
        let mut command = Command::new(env!("CARGO_BIN_EXE_strait"));
        command.args([
            "--log-level",
            "trace",
            "tools",
            "topic",
            "create",
            "orders",
            "--command-config",
            "client.properties",
        ]);
        command.current_dir(self.folder.path()).output().expect("the program runs")
    }
}

impl Drop for Broker {
    fn drop(&mut self) {
        assert!(self.process.kill().is_ok() && self.process.wait().is_ok());
    }
}

/// The log, which must have neither the secret, nor the Basic header, nor the token, nor the HTTP client's dump of them.
#[track_caller]
fn log_of(output: &Output) -> String {
    let log = String::from_utf8_lossy(&output.stderr).into_owned();
    for secret in ["canary", "YXBwOmNhbmFyeQ", &TOKEN[20..40], "ureq"] {
        assert!(!log.contains(secret), "{secret}: {log}");
    }
    log
}

#[test]
fn a_command_fetches_one_token_and_shows_no_secret() {
    let broker = Broker::start();
    let refusal = r#"{"error":"invalid_client","error_description":"canary is wrong"}"#;
    let (endpoint, _requests) = serve(move |_| ("401 Unauthorized".to_owned(), refusal.to_owned()));
    let output = broker.create_topic(&endpoint);
    let expected =
        format!("the token endpoint http://{endpoint}/token refused the request (HTTP 401): invalid_client");
    assert!(!output.status.success() && log_of(&output).contains(&expected), "{}", log_of(&output));

    let (sender, issued) = std::sync::mpsc::channel();
    let (endpoint, _requests) = serve(move |_| {
        sender.send(()).expect("the test runs");
        ("200 OK".to_owned(), format!(r#"{{"access_token":"{TOKEN}","expires_in":3600}}"#))
    });
    let output = broker.create_topic(&endpoint);
    let log = log_of(&output);
    assert!(output.status.success(), "{log}");
    assert_eq!(issued.try_iter().count(), 1);
}

#[test]
fn the_examples_of_the_manual_are_valid() {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/logins.md");
    let text = std::fs::read_to_string(page).expect("the page");
    let examples = text.split("```toml\n").skip(1).filter_map(|rest| rest.split("```").next());
    // One for each mechanism, service and way to reach the brokers.
    assert!(examples.clone().count() >= 10, "examples are missing");
    for example in examples {
        let mut cluster = toml::from_str::<Value>(example).expect(example)["clusters"]["east"].take();
        cluster["bootstrap"] = "kafka:9092".into();
        let mut problems = Vec::new();
        serde_json::from_value::<Cluster>(cluster).expect(example).validate_access("east", &mut problems);
        // The files and variables that an example names do not exist here.
        assert!(
            problems.iter().all(|problem| problem.allowed.starts_with(USABLE)),
            "{example}: {problems:?}"
        );
    }
}

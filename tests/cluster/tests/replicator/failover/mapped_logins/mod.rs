//! The gateway with a logins file, and behind a load balancer. `STRAIT_SOURCE` and `STRAIT_TARGET` choose the clusters of the move.

// A mock of Amazon MSK.
mod msk;

use std::fs;
use std::num::NonZeroU32;
use std::path::Path;
use std::process::Command;
use std::thread;
use std::time::Duration;

use anyhow::{Result, ensure};
use rdkafka::Message;
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::producer::BaseRecord;
use strait_client::{
    ClientConfig, Connection, ConnectionError, SaltedPassword, SaslConfig, ScramHash, Secret, SecretSource,
    Security,
};
use strait_cluster_tests::access::APPLICATION;
use strait_cluster_tests::kafka::{self, Kafka, OURS};
use strait_cluster_tests::strait::{Plan, Strait};
use strait_cluster_tests::wait::{self, Attempt, HANG};
use strait_cluster_tests::writer::Writer;
use strait_cluster_tests::{binary, ports, topic};
use strait_wire::codec::request_frame;
use strait_wire::message::api_versions::ApiVersionsRequest;
use strait_wire::message::metadata::MetadataRequest;
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpSocket;
use tokio::runtime::Runtime;

use super::gateway::Gateway;
use super::site::{Authorizer, Site};
use crate::check::check;
use msk::{Msk, REFUSED_KEY, SHORT_KEY, iam_login};

/// A daemon and a gateway for a standby of the topic `orders`.
struct Installation {
    gateway: Gateway,
    daemon: Strait,
    runtime: Runtime,
    folder: TempDir,
}

impl Installation {
    /// Each cluster has its address and further keys.
    fn start([east, west]: [(String, String); 2], logins: &str, keys: &str) -> Result<Self> {
        let (folder, mut plan) =
            (TempDir::new()?, Plan::one_flow(&east.0, &west.0, "orders").with("standby = true"));
        plan.cluster_lines = [("east".to_owned(), east.1), ("west".to_owned(), west.1)].into();
        replace_logins(folder.path(), logins)?;
        let mut daemon = Strait::start(folder.path(), &plan)?;
        let gateway = Gateway::with_keys(
            &daemon,
            &format!("logins_file = {:?}\n{keys}", folder.path().join("logins.toml")),
        )?;
        daemon.wait_answer("/v1/flows/east--west/gateway", |gateway| gateway["cluster"] == "east")?;
        Ok(Self { gateway, daemon, runtime: Runtime::new()?, folder })
    }

    /// Without a hash, the client uses PLAIN.
    fn connect(&self, login: Option<(Option<ScramHash>, &str, &str)>) -> Result<Connection, ConnectionError> {
        let sasl =
            login.map(|(hash, username, password)| match (hash, username.to_owned(), secret(password)) {
                (Some(hash), username, password) => SaslConfig::Scram { hash, username, password },
                (None, username, password) => SaslConfig::Plain { username, password },
            });
        let config = ClientConfig { security: Security { tls: None, sasl }, ..ClientConfig::default() };
        self.runtime.block_on(Connection::open(&config, &self.gateway.address()))
    }

    fn answers(&self, connection: &Connection) -> bool {
        self.runtime.block_on(async { connection.call(&MetadataRequest::default()).await.is_ok() })
    }

    fn refuse_strangers(&self, user: &str, password: &str) -> Result<()> {
        for hash in [None, Some(ScramHash::Sha512)] {
            // The third has the password of the user at west, and the last two are Strait's own logins.
            for (user, password) in [
                (user, "wrong"),
                ("unmapped", password),
                (user, "west-canary"),
                ("strait", "strait-canary"),
                ("harness", "harness-password"),
            ] {
                let refusal = self.connect(Some((hash, user, password))).err();
                ensure!(
                    refusal.as_ref().is_some_and(ConnectionError::is_unauthorized),
                    "{user} with {hash:?}: {refusal:?}"
                );
            }
        }
        ensure!(!self.answers(&self.connect(None)?), "a client without a login got metadata");
        Ok(())
    }

    /// It is not forced, so it is refused until the pair is ready.
    fn move_to(&self, cluster: &str) -> Result<()> {
        let (code, printed) = wait::until("the move begins", HANG, || {
            let output = Command::new(binary::path())
                .args(["move", "--yes", "--to", cluster, "--address", &self.daemon.address()])
                .output()?;
            let printed = String::from_utf8([output.stderr, output.stdout].concat())?;
            Ok(if output.status.code() == Some(5) {
                Attempt::NotYet(printed)
            } else {
                Attempt::Done((output.status.code(), printed))
            })
        })?;
        ensure!(code == Some(0), "{printed}\n{}", self.log()?);
        Ok(())
    }

    fn log(&self) -> Result<String> {
        Ok(fs::read_to_string(self.folder.path().join("gateway.log"))?)
    }

    fn await_log(&self, text: &str) -> Result<()> {
        wait::until(text, HANG, || {
            self.log().map(|log| if log.contains(text) { Attempt::Done(()) } else { Attempt::NotYet(log) })
        })
    }

    /// What `strait check` finds wrong with the gateway.
    fn findings(&self) -> String {
        let (_, findings) = check(&self.folder.path().join("gateway.toml"));
        findings.iter().filter(|finding| finding["check"] == "gateway").map(ToString::to_string).collect()
    }
}

fn secret(text: &str) -> SecretSource {
    SecretSource::Value(Secret::new(text.to_owned()))
}

fn replace_logins(folder: &Path, text: &str) -> Result<()> {
    fs::write(folder.join("next.toml"), text)?;
    Ok(fs::rename(folder.join("next.toml"), folder.join("logins.toml"))?)
}

fn password_login(mechanism: &str, username: &str, password: &str) -> String {
    format!("{{ mechanism = '{mechanism}', username = '{username}', password = '{password}' }}")
}

fn entry(user: &str, password: &str, [east, west]: [String; 2]) -> String {
    format!("[users.{user}]\npassword = '{password}'\nclusters.east = {east}\nclusters.west = {west}\n")
}

/// A cluster with ACLs whose listener for clients has only SCRAM, and sessions of a few seconds. Returns that listener's address too.
fn scram_site(users: [(&str, &str); 2]) -> Result<(Site, String)> {
    let (release, port) = (kafka::target(), ports::free());
    let listeners = match release == OURS {
        true => format!("listeners=PLAINTEXT://127.0.0.1:{{port}},SASL_PLAINTEXT://127.0.0.1:{port}"),
        false => format!("secure.listeners=SASL_PLAINTEXT:SASL_PLAINTEXT:{port}"),
    };
    let properties = [
        listeners.as_str(),
        "sasl.enabled.mechanisms=SCRAM-SHA-512",
        "listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
        "connections.max.reauth.ms=10000",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:ANONYMOUS;User:strait",
    ];
    let site = Site { kafka: Kafka::start_with(release, &properties)? };
    for (user, password) in users {
        site.ask(async |cluster| {
            let salted =
                SaltedPassword::of(ScramHash::Sha512, &secret(password), NonZeroU32::try_from(4_096)?)
                    .await?;
            ensure!(
                cluster.create_scram_users(&[(user.to_owned(), salted)]).await?.iter().all(Result::is_ok)
            );
            Ok(())
        })?;
    }
    Ok((site, format!("127.0.0.1:{port}")))
}

/// Writes numbers until `is_done`, and reads them in a group. Each send must succeed, and each number must arrive once.
fn run_application(address: &str, is_done: impl Fn() -> bool) -> Result<usize> {
    let mut writer = Writer::open(address, &[])?;
    let consumer: BaseConsumer =
        topic::client(address).set("group.id", "billing").set("auto.offset.reset", "earliest").create()?;
    consumer.subscribe(&["orders"])?;
    let (mut sent, mut received) = (Vec::new(), Vec::new());
    let mut receive = || {
        // librdkafka also reports each connection that a move has closed.
        let messages = std::iter::from_fn(|| consumer.poll(Duration::from_millis(10))).flatten();
        received.extend(messages.map(|message| message.payload().unwrap_or_default().to_vec()));
        received.len()
    };
    while !is_done() {
        let value = sent.len().to_string().into_bytes();
        writer.send(BaseRecord::<str, [u8]>::to("orders").payload(&value))?;
        writer.flush()?;
        sent.push(value);
        receive();
    }
    wait::until("all records are read", HANG, || {
        let count = receive();
        Ok(if count >= sent.len() {
            Attempt::Done(())
        } else {
            Attempt::NotYet(format!("{count} of {}", sent.len()))
        })
    })?;
    ensure!(received == sent, "{} records were sent, and {} received", sent.len(), received.len());
    Ok(sent.len())
}

#[test]
fn clients_with_plain_move_to_a_cluster_with_only_scram_and_back() -> Result<()> {
    let (user, password) = APPLICATION;
    let east = Site::start(kafka::source(), Authorizer::Strict)?;
    let (west, west_address) = scram_site([("strait", "strait-canary"), (user, "west-canary")])?;
    topic::create(&east.kafka, "orders", 1, &[])?;
    east.admit_application(&["orders"], "billing")?;
    let clusters = [
        (
            east.kafka.application_address().unwrap_or_default(),
            password_login("PLAIN", "harness", "harness-password"),
        ),
        (west_address, password_login("SCRAM-SHA-512", "strait", "strait-canary")),
    ];
    let logins = entry(
        user,
        password,
        [password_login("PLAIN", user, password), password_login("SCRAM-SHA-512", user, "west-canary")],
    );
    let running = Installation::start(
        clusters.map(|(address, login)| (address, format!("sasl = {login}"))),
        &logins,
        "",
    )?;
    assert_eq!(running.findings(), "");

    let work_at = |site: &Site| {
        let before = topic::span(&site.kafka, "orders");
        wait::until("more records arrive", HANG, || {
            let has_grown = topic::span(&site.kafka, "orders") >= before + 20;
            Ok(if has_grown { Attempt::Done(()) } else { Attempt::NotYet(running.log()?) })
        })?;
        running.refuse_strangers(user, password)
    };
    let sent = thread::scope(|scope| {
        let operator = scope.spawn(|| {
            work_at(&east)?;
            running.move_to("west")?;
            work_at(&west)?;
            running.move_to("east")?;
            work_at(&east)
        });
        let sent = run_application(&format!("{user}:{password}@{}", running.gateway.address()), || {
            operator.is_finished()
        });
        operator.join().expect("no panic").and(sent)
    })?;
    assert_eq!(topic::span(&east.kafka, "orders"), i64::try_from(sent)?);
    let log = running.log()?;
    ensure!(!log.contains("canary") && !log.contains(password), log);
    Ok(())
}

fn behind_iam(logins: &str, keys: &str) -> Result<([Msk; 2], Installation)> {
    let clusters = [Msk::start()?, Msk::start()?];
    let keys_of_clusters = clusters.each_ref().map(|msk| (msk.kafka.address(), msk.cluster_keys()));
    Ok((clusters, Installation::start(keys_of_clusters, logins, keys)?))
}

fn iam_entry(user: &str, keys: [&str; 2]) -> String {
    entry(user, "canary", keys.map(iam_login))
}

#[test]
fn each_user_gets_its_own_iam_identity_and_renews_it() -> Result<()> {
    let logins = [
        iam_entry("shop", ["SHOP", "OTHER"]),
        iam_entry("brief", [SHORT_KEY, "OTHER"]),
        iam_entry("locked", [REFUSED_KEY, "OTHER"]),
    ];
    let ([east, _west], running) = behind_iam(&logins.concat(), "")?;
    running.refuse_strangers("shop", "canary")?;
    assert!(east.logins_of("SHOP").is_empty());
    for hash in [None, Some(ScramHash::Sha256), Some(ScramHash::Sha512)] {
        assert!(running.answers(&running.connect(Some((hash, "shop", "canary")))?), "{hash:?}");
    }
    assert_eq!(east.logins_of("SHOP").len(), 3);

    let brief = running.connect(Some((Some(ScramHash::Sha256), "brief", "canary")))?;
    let connections = wait::until("the session is renewed twice", HANG, || {
        let connections = east.logins_of(SHORT_KEY);
        Ok(if connections.len() >= 3 { Attempt::Done(connections) } else { Attempt::NotYet(running.log()?) })
    })?;
    assert!(connections.iter().all(|one| *one == connections[0]) && running.answers(&brief));

    let refusal = running.connect(Some((None, "locked", "canary"))).err();
    assert!(refusal.is_some_and(|error| error.to_string().contains("could not log in at the cluster")));
    running.await_log("the mapped credentials of locked do not work at east")?;
    let findings = running.findings();
    ensure!(findings.contains("do not work: locked (") && !findings.contains("shop"), findings);
    ensure!(!running.log()?.contains("canary"));
    Ok(())
}

#[test]
fn a_changed_file_closes_only_the_connections_that_it_affects() -> Result<()> {
    let users = ["stays", "removed", "rekeyed", "remapped"];
    let ([east, _west], running) =
        behind_iam(&users.map(|user| iam_entry(user, ["OLD", "OLD"])).concat(), "")?;
    let connect = |user, password| running.connect(Some((None, user, password)));
    let connections = users.iter().map(|user| connect(*user, "canary")).collect::<Result<Vec<_>, _>>()?;

    replace_logins(running.folder.path(), "[users.stays]\npassword = canary")?;
    running.await_log("line 2 is not valid TOML")?;
    assert!(running.findings().contains("line 2 is not valid TOML"));
    assert!(
        connections.iter().all(|one| running.answers(one)) && running.answers(&connect("removed", "canary")?)
    );

    let rekeyed = entry("rekeyed", "new-canary", ["OLD", "OLD"].map(iam_login));
    let changed = [
        iam_entry("stays", ["OLD", "NEW"]),
        rekeyed,
        iam_entry("remapped", ["NEW", "OLD"]),
        iam_entry("added", ["OLD", "OLD"]),
    ];
    replace_logins(running.folder.path(), &changed.concat())?;
    wait::until("three idle connections are closed", HANG, || {
        Ok(if connections[1..].iter().all(Connection::is_closed) {
            Attempt::Done(())
        } else {
            Attempt::NotYet(running.log()?)
        })
    })?;
    assert!(running.answers(&connections[0]));
    assert!(connect("removed", "canary").is_err() && connect("rekeyed", "canary").is_err());
    for (user, password) in [("rekeyed", "new-canary"), ("remapped", "canary"), ("added", "canary")] {
        assert!(running.answers(&connect(user, password)?), "{user}");
    }
    assert_eq!(east.logins_of("NEW").len(), 1);
    running.await_log("changed in the logins file, or removed from it")?;
    ensure!(!running.log()?.contains("canary"));
    Ok(())
}

#[test]
fn only_a_listed_address_may_name_the_client() -> Result<()> {
    const TEXT: &[u8] = b"PROXY TCP4 192.0.2.7 198.51.100.1 4711 9092\r\n";
    const BINARY: &[u8] = b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0c\xc0\0\x02\x08\xc6\x33\x64\x01\x12\x67\x23\x84";
    const FORGED: &[u8] = b"PROXY TCP4 192.0.2.9 198.51.100.1 4711 9092\r\n";
    let (_clusters, running) = behind_iam("[users]", "proxy_protocol_from = ['127.0.0.2']")?;
    // The second request comes before a login, so the gateway closes the connection and logs its peer.
    let requests = [
        request_frame(&ApiVersionsRequest::default(), 0, 1, "")?,
        request_frame(&MetadataRequest::default(), 4, 2, "")?,
    ];
    for (from, header, is_served) in [
        ("127.0.0.1", FORGED, false),
        ("127.0.0.2", &[][..], false),
        ("127.0.0.1", &[][..], true),
        ("127.0.0.2", TEXT, true),
        ("127.0.0.2", BINARY, true),
    ] {
        let response = running.runtime.block_on(async {
            let (socket, mut response) = (TcpSocket::new_v4()?, Vec::new());
            socket.bind(format!("{from}:0").parse()?)?;
            let mut stream = socket.connect(running.gateway.address().parse()?).await?;
            stream.write_all(&[header, &requests.concat().concat()].concat()).await?;
            // A refused connection may be reset.
            drop(stream.read_to_end(&mut response).await);
            anyhow::Ok(response)
        })?;
        assert_eq!(!response.is_empty(), is_served, "{from}: {}", header.escape_ascii());
    }
    running.await_log("192.0.2.7:4711")?;
    running.await_log("192.0.2.8:4711")?;
    ensure!(!running.log()?.contains("192.0.2.9"));
    Ok(())
}

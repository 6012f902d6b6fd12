//! Every command of `strait` in the README and the manual runs as it is written, beside a demo.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use crate::support::demo::Demo;

const STRAIT: &str = env!("CARGO_BIN_EXE_strait");

/// Addresses, folders and times of a user, and what a test has in their place.
const PLACES: &[(&str, &str)] = &[
    ("/var/lib/strait-broker", "data"),
    ("/tmp/east", "data"),
    ("127.0.0.1:9092", "127.0.0.1:0"),
    ("--for 5m", "--for 1s"),
    // The demo has so few records that a small sample may have none.
    ("--sample 1%", "--sample 100%"),
];
/// The demo has no records from this time, so their verification is incomplete and must exit with 3.
const EMPTY_RANGE: &str = "--from 2026-01-31T08:00:00Z --to 2026-02-01T00:00:00Z --wait";
/// These run until they are stopped.
const DAEMONS: &[&str] = &["strait replicate", "strait broker"];
/// The demo has no workers, and is itself tested by `demo.rs`; contexts by `control_commands.rs`, clients that are
/// moved by `tests/cluster/tests/replicator/clients.rs`.
const ELSEWHERE: &[&str] = &[
    "strait tools worker drain",
    "strait demo",
    // These need Kafka's controllers: `tests/cluster/tests/broker/joined`.
    "strait broker --join",
    "strait tools metadata",
    "strait tools cluster",
    "strait tools context",
    "strait tools bootstrap",
    // Its examples need a cluster that is lost: `tests/cluster/tests/replicator/failover/runbooks.rs`.
    "strait move",
    // These would end the demo's flow for the other pages: `tests/cluster/tests/replicator/failover/life_cycle.rs`.
    "strait flow convert",
    "strait retire",
    // The demo has no users that could differ: `tests/cluster/tests/replicator/applications.rs`.
    "strait repair accept east--west user/",
    "strait tools topic alter orders --set strait.clients",
    "strait tools topic alter orders --unset strait.clients",
    "strait status flows --context",
    "strait status flows --address https",
];

const MIRROR_MAKER: &str = "clusters = east, west\neast.bootstrap.servers = EAST\nwest.bootstrap.servers = WEST\n\
    east->west.enabled = true\neast->west.topics = orders\n";
const CONNECTOR: &str = r#"{"name": "source", "config": {
    "connector.class": "org.apache.kafka.connect.mirror.MirrorSourceConnector", "topics": "orders",
    "source.cluster.alias": "east", "source.cluster.bootstrap.servers": "EAST",
    "target.cluster.alias": "west", "target.cluster.bootstrap.servers": "WEST"}}"#;
const CHECKPOINTS: &str = r#"{"name": "checkpoint", "config": {
    "connector.class": "org.apache.kafka.connect.mirror.MirrorCheckpointConnector", "groups": "billing",
    "source.cluster.alias": "east", "source.cluster.bootstrap.servers": "EAST",
    "target.cluster.alias": "west", "target.cluster.bootstrap.servers": "WEST"}}"#;

/// Lines that begin with `strait` in blocks of shell commands, without their comments.
fn commands(page: &str) -> Vec<String> {
    let blocks = page.split("```sh\n").skip(1).filter_map(|rest| rest.split("```").next());
    let lines = blocks.flat_map(str::lines).filter(|line| line.starts_with("strait "));
    lines.map(|line| line.split(" #").next().unwrap_or(line).trim().to_owned()).collect()
}

fn run(line: &str, folder: &Path, [http, east, _]: &[String; 3]) -> Output {
    let mut line = PLACES.iter().fold(line.to_owned(), |line, (theirs, ours)| line.replace(theirs, ours));
    if DAEMONS.iter().any(|daemon| line.starts_with(daemon)) {
        line.push_str(" --for 1s");
    }
    let programs = Path::new(STRAIT).parent().expect("a folder").display().to_string();
    let path = format!("{programs}:{}", std::env::var("PATH").unwrap_or_default());
    // One that does not end is a mistake in the page.
    let mut command = Command::new("timeout");
    command.args(["60", "sh", "-ec", &line]).current_dir(folder).stdin(Stdio::null());
    command.env("PATH", path).env("STRAIT_ADDRESS", http).env("STRAIT_BOOTSTRAP", east);
    command.env("STRAIT_HTTP__LISTEN", "127.0.0.1:0").output().expect("a shell")
}

#[test]
fn documented_commands_run() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let pages = fs::read_dir(root.join("docs")).expect("pages").map(|entry| entry.expect("a page").path());
    let mut pages: Vec<PathBuf> =
        pages.filter(|path| path.extension().is_some_and(|end| end == "md")).collect();
    pages.push(root.join("README.md"));
    pages.sort();

    let folder = tempfile::tempdir().expect("a folder");
    let demo = Demo::start(folder.path().join("demo"));
    let addresses = demo.addresses();
    let fill = |text: &str| text.replace("EAST", &addresses[1]).replace("WEST", &addresses[2]);
    for (name, text) in [
        ("mm2.properties", fill(MIRROR_MAKER)),
        ("source.json", fill(CONNECTOR)),
        ("connectors.json", fill(CONNECTOR)),
        ("checkpoint.json", fill(CHECKPOINTS)),
        ("server.properties", "num.partitions=3\n".to_owned()),
    ] {
        fs::write(folder.path().join(name), text).expect("written");
    }

    let (mut count, mut wrong) = (0, String::new());
    for page in pages {
        let text = fs::read_to_string(&page).expect("a page");
        // The page before may have written another one.
        fs::copy(demo.folder.join("strait.toml"), folder.path().join("strait.toml")).expect("copied");
        for line in commands(&text) {
            if ELSEWHERE.iter().any(|other| line.starts_with(other)) {
                continue;
            }
            count += 1;
            let output = run(&line, folder.path(), &addresses);
            let expected = if line.ends_with(EMPTY_RANGE) { 3 } else { 0 };
            if output.status.code() != Some(expected) {
                let said = String::from_utf8_lossy(&output.stderr).into_owned();
                wrong.push_str(&format!("{}: {line}: {}: {said}\n", page.display(), output.status));
            }
        }
    }
    assert!(count > 20, "only {count} commands were found");
    assert!(wrong.is_empty(), "{wrong}");
}

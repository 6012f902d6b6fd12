//! What commands do where nobody reads them, where nobody answers, and with names that have odd letters.

use std::net::TcpListener;
use std::process::{Command, Output, Stdio};
use std::sync::mpsc::Receiver;
use std::time::{Duration, Instant};

use crate::support::server::{Asked, serve};

const FAILED: Option<i32> = Some(1);
const WRONG_INPUT: Option<i32> = Some(2);
const NOT_FOUND: Option<i32> = Some(4);
const UNREACHABLE: Option<i32> = Some(6);
/// As a shell shows it for `yes | head`.
const READER_GONE: Option<i32> = Some(141);

fn strait(arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_strait"));
    command.args(arguments).env_remove("STRAIT_ADDRESS").env_remove("STRAIT_BOOTSTRAP").stdin(Stdio::null());
    command.env_remove("STRAIT_CONTEXT").env("XDG_CONFIG_HOME", "/nonexistent");
    command
}

fn said(output: &Output) -> String {
    format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr))
}

/// A replicator that answers everything with the same flows and partitions; gives its address and what it is asked.
fn replicator() -> (String, Receiver<Asked>) {
    serve(|[line, ..]| {
        let row = r#"{"id": "east--west", "source": "east", "target": "west", "state": "running", "topic": "orders", "partition": 0, "detail": "", "lag_records": 1, "lag_seconds": 1.4e-52, "records_per_second": 1.4e-52, "last_error": "source broker 1: kafka-1.example:9092: Connection refused (os error 111), and more words than fit into the line"}"#;
        let (status, body) = match line.split(' ').nth(1).unwrap_or_default() {
            "/livez" => ("200 OK", "ok\n".to_owned()),
            "/readyz" => {
                ("503 Service Unavailable", r#"{"detail": "east--west: the source is away"}"#.to_owned())
            }
            path if path.starts_with("/v1/flows/nowhere/") => {
                let problem = r#"{"type": "urn:strait:problem:flow-not-found", "detail": "there is no flow `nowhere`"}"#;
                ("404 Not Found", problem.to_owned())
            }
            path if path.ends_with("/topics") => (
                "200 OK",
                r#"{"topics": [{"topic": "orders", "partition_count": 1, "running": 0}]}"#.to_owned(),
            ),
            _ => ("200 OK", format!(r#"{{"flows": [{row}], "partitions": [{row}], "workers": []}}"#)),
        };
        (status.to_owned(), body)
    })
}

/// The path of the next request.
fn next_path(asked: &Receiver<Asked>) -> String {
    let [line, ..] = asked.recv().expect("a request");
    line.split(' ').nth(1).expect("a path").to_owned()
}

#[test]
fn a_reader_that_goes_away_ends_a_command_quietly() {
    let (address, _questions) = replicator();
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("strait.toml");
    std::fs::write(&file, include_str!("../../docs/strait.toml")).expect("written");
    let file = file.to_str().expect("UTF-8");
    for arguments in [
        &["config", "explain", "--template"][..],
        &["config", "explain"],
        &["config", "explain", "limits"],
        &["check", "--offline", file],
        &["status", "flows", "--address", &address],
        &["status", "east--west", "lag", "--output", "json", "--address", &address],
        &["status", "east--west", "partitions", "--output", "csv", "--address", &address],
    ] {
        let (reader, writer) = std::io::pipe().expect("a pipe");
        drop(reader);
        let output = strait(arguments).stdout(writer).output().expect("ended");
        assert_eq!((output.status.code(), said(&output).as_str()), (READER_GONE, ""), "{arguments:?}");
    }
}

#[test]
fn health_is_an_exit_code() {
    let (address, _questions) = replicator();
    for (arguments, code, expected) in [
        (&["tools", "health", "--address", &address][..], Some(0), "ok\n"),
        (
            &["tools", "health", "--ready", "--address", &address],
            FAILED,
            "/readyz: east--west: the source is away",
        ),
    ] {
        let output = strait(arguments).output().expect("ended");
        assert_eq!(output.status.code(), code, "{arguments:?}");
        assert!(said(&output).contains(expected), "{}", said(&output));
    }
}

#[test]
fn a_name_is_asked_for_as_it_is() {
    let (address, questions) = replicator();
    for (arguments, path) in [
        (
            &["status", "east->west", "groups", "--group", "billing#eu"][..],
            "/v1/flows/east--west/groups/billing%23eu",
        ),
        (&["status", "east--west", "groups", "--group", "a/b c"], "/v1/flows/east--west/groups/a%2Fb%20c"),
        (&["status", "east -> west", "losses"], "/v1/flows/east--west/ledger"),
        (&["status", "a#b", "losses"], "/v1/flows/a%23b/ledger"),
    ] {
        let output = strait(arguments).env("STRAIT_ADDRESS", &address).output().expect("ended");
        assert!(output.status.success(), "{}", said(&output));
        assert_eq!(next_path(&questions), path);
        // Pending losses are in the partitions' states, which are read unless the topics show that all are running.
        if let Some(flow) = path.strip_suffix("/ledger") {
            assert_eq!(next_path(&questions), format!("{flow}/topics"));
            assert_eq!(next_path(&questions), format!("{flow}/partitions"));
        }
    }
    for (arguments, path) in [
        (&["tools", "group", "sync", "east--west", "a/b"][..], "/v1/flows/east--west/groups/a%2Fb/sync"),
        (&["tools", "group", "sync", "east->west"], "/v1/flows/east--west/groups:sync"),
        (&["tools", "worker", "drain", "host 1:80", "--yes"], "/v1/workers/host%201:80/drain"),
        (
            &["tools", "offsets", "translate", "east->west", "--all-groups"],
            "/v1/flows/east--west/offsets:translate",
        ),
    ] {
        let output = strait(arguments).env("STRAIT_ADDRESS", &address).output().expect("ended");
        assert!(output.status.success(), "{}", said(&output));
        assert_eq!(next_path(&questions), "/v1/flows", "it answers at all");
        assert_eq!(next_path(&questions), path);
    }
}

#[test]
fn who_does_not_answer_is_told_with_what_to_do() {
    let closed =
        TcpListener::bind("127.0.0.1:0").expect("a port").local_addr().expect("an address").to_string();
    let hangs = TcpListener::bind("127.0.0.1:0").expect("a port");
    let hanging = hangs.local_addr().expect("an address").to_string();
    for address in [closed, hanging] {
        let begun = Instant::now();
        let output = strait(&["status", "flows", "--address", &address]).output().expect("ended");
        let said = said(&output);
        assert_eq!(output.status.code(), UNREACHABLE, "{said}");
        for part in [address.as_str(), "does not answer", "`strait replicate`", "--address", "STRAIT_ADDRESS"]
        {
            assert!(said.contains(part), "`{part}` is missing in: {said}");
        }
        assert!(begun.elapsed() < Duration::from_secs(30), "{:?}", begun.elapsed());
    }
    let output = strait(&["status", "flows", "--address", "no address"]).output().expect("ended");
    assert_eq!(output.status.code(), WRONG_INPUT, "{}", said(&output));
    let (address, _questions) = replicator();
    let output = strait(&["status", "nowhere", "partitions", "--address", &address]).output().expect("ended");
    assert_eq!(output.status.code(), NOT_FOUND);
    assert!(said(&output).contains("no flow `nowhere`; there are east--west"), "{}", said(&output));
}

#[test]
fn this_machine_is_not_asked_through_a_proxy() {
    let (address, _questions) = replicator();
    let mut command = strait(&["status", "flows", "--address", &address]);
    command.env("HTTP_PROXY", "http://127.0.0.1:1").env("http_proxy", "http://127.0.0.1:1");
    command.env("ALL_PROXY", "http://127.0.0.1:1").env_remove("NO_PROXY").env_remove("no_proxy");
    let output = command.output().expect("ended");
    assert!(output.status.success(), "{}", said(&output));
}

#[test]
fn a_change_that_is_redirected_does_not_count_as_made() {
    let (elsewhere, _asked_elsewhere) = replicator();
    let (address, _asked) = serve(move |[line, ..]| {
        let path = line.split(' ').nth(1).expect("a path");
        (format!("301 Moved Permanently\r\nLocation: http://{elsewhere}{path}"), String::new())
    });
    let run = |arguments: &[&str]| strait(arguments).env("STRAIT_ADDRESS", &address).output().expect("ended");
    let listed = run(&["status", "flows"]);
    assert!(listed.status.success(), "{}", said(&listed));
    let paused = run(&["flow", "pause", "east--west"]);
    assert!(!paused.status.success() && said(&paused).contains("301"), "{}", said(&paused));
}

#[test]
fn a_table_fits_80_letters() {
    let (address, _questions) = replicator();
    let printed = |arguments: &[&str]| {
        let output = strait(arguments).env("STRAIT_ADDRESS", &address).output().expect("ended");
        assert!(output.status.success(), "{}", said(&output));
        String::from_utf8(output.stdout).expect("text")
    };
    let table = printed(&["status", "flows"]);
    assert!(table.lines().all(|line| line.chars().count() <= 80), "{table}");
    assert!(table.contains("east--west  running"), "{table}");
    let wide = printed(&["status", "flows", "-o", "wide"]);
    assert_eq!(wide.lines().count(), 2, "{wide}");
    assert!(wide.contains("RECORDS_PER_SECOND") && wide.contains("fit into the line"), "{wide}");
    let json = printed(&["status", "flows", "-o", "json"]);
    assert!(json.contains("\"records_per_second\": 0.0"), "{json}");
    let line = printed(&["status", "east--west", "partitions", "-o", "jsonl"]);
    assert!(
        line.starts_with('{') && line.contains("\"topic\":\"orders\"") && line.lines().count() == 1,
        "{line}"
    );
    let csv = printed(&["status", "east--west", "lag", "-o", "csv"]);
    assert_eq!(csv.lines().next(), Some("topic,partition,position,source_end,lag_records,lag_seconds"));
    let none = printed(&["status", "east--west", "partitions", "--state", "paused", "-o", "jsonl"]);
    assert_eq!(none, "");
    let workers = strait(&["tools", "worker", "list", "--address", &address]).output().expect("ended");
    assert!(said(&workers).contains("`worker_group`"), "{}", said(&workers));
}

#[test]
fn the_benchmarks_are_started_if_they_are_installed() {
    // A link in the same file system has no `strait-bench` beside it.
    let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("a folder");
    let (strait, programs) = (folder.path().join("strait"), folder.path().join("programs"));
    std::fs::hard_link(env!("CARGO_BIN_EXE_strait"), &strait).expect("a link");
    std::fs::create_dir(&programs).expect("a folder");
    let run = || {
        let output = Command::new(&strait)
            .args(["tools", "bench", "idle", "--help"])
            .env("PATH", &programs)
            .output()
            .expect("it runs");
        (output.status.code(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
    };
    let (code, said) = run();
    assert!(code == Some(1) && said.contains("cargo install --path replicator/bench"), "{said}");
    std::os::unix::fs::symlink("/bin/echo", programs.join("strait-bench")).expect("a link");
    assert_eq!(run(), (Some(0), "idle --help\n".to_owned()));
}

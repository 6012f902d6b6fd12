//! Commands that change flows and configuration of a replicator, which is a server here that answers as the routes do.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::sync::mpsc::Receiver;

use crate::support::server::{Asked, serve};
use crate::support::terminal::flow;
use serde_json::{Value, json};

fn strait(settings: &Path, address: &str, arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_strait"));
    command
        .args(arguments)
        .stdin(Stdio::null())
        .env("XDG_CONFIG_HOME", settings)
        .env_remove("STRAIT_CONTEXT");
    match address {
        "" => command.env_remove("STRAIT_ADDRESS"),
        address => command.env("STRAIT_ADDRESS", address),
    };
    command.output().expect("ended")
}

fn said(output: &Output) -> String {
    format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr))
}

fn change(kind: &str) -> Value {
    json!({
        "flow": "east--west", "dry_run": false, "kind": kind, "applied": "at_once",
        "settings": [{ "key": "rate_limit_bytes", "from": 0, "to": 1_048_576 }],
        "topics": { "added": [{ "topic": "orders", "remote_topic": "east.orders" }], "removed": [] },
    })
}

/// A replicator with one flow, which is paused from its second question for its state on.
fn replicator() -> (String, Receiver<Asked>) {
    let mut states = ["running", "paused"].into_iter();
    serve(move |[line, head, sent]| {
        let path = line.split('?').next().unwrap_or_default();
        let moved = json!({ "partitions": [{ "topic": "orders", "partition": 3, "from_offset": 17, "to_offset": 18,
            "copied_again": 0, "skipped": 1 }] });
        let problem = |kind: &str, detail: &str| json!({ "type": format!("urn:strait:problem:{kind}"), "detail": detail });
        let (status, body) = match path {
            "GET /v1/flows" => ("200 OK", json!({ "flows": [flow("running")] })),
            "GET /v1/flows/east--west" => ("200 OK", flow(states.next().unwrap_or("paused"))),
            "GET /v1/flows/east--west/config" => {
                let value = |key: &str, value: Value, origin: &str| json!({ "key": key, "value": value, "origin": origin });
                let values =
                    [value("rate_limit_bytes", json!(0), "default"), value("topics", json!(["a"]), "file")];
                ("200 OK\r\nETag: \"7\"", json!({ "flow": "east--west", "origin": "file", "values": values }))
            }
            "GET /v1/flows/east--west/partitions" => (
                "200 OK",
                json!({ "partitions": [{ "topic": "orders", "partition": 3, "state": "running", "detail": "" }] }),
            ),
            "POST /v1/flows" => ("409 Conflict", problem("flow-exists", "there is a flow `east--west`")),
            "DELETE /v1/flows/east--west" => ("200 OK", change("deleted")),
            "PATCH /v1/flows/east--west" if head.contains("\"6\"") => {
                ("412 Precondition Failed", problem("changed-since", "the flow was changed since"))
            }
            "PATCH /v1/flows/east--west" => ("200 OK", change("changed")),
            "POST /v1/flows/east--west/pause" | "POST /v1/flows/east--west/limit" => {
                ("200 OK", change("changed"))
            }
            "POST /v1/flows/east--west/restart" => {
                ("202 Accepted\r\nLocation: http://elsewhere.invalid/v1/operations/12", json!({ "id": "12" }))
            }
            "GET /v1/operations/12" => ("200 OK", json!({ "state": "done", "result": change("restarted") })),
            "POST /v1/flows/east--west/topics/orders/skip" => ("200 OK", moved),
            "POST /v1/flows/east--west/topics/orders/reset" => ("200 OK", moved),
            "POST /v1/flows/east--west/topics/orders/pause" => ("200 OK", change("changed")),
            "POST /v1/config:plan" | "POST /v1/config:reload" if sent.contains("topcs") => {
                let wrong = json!({ "key": "flows[0].topcs", "value": "unknown key", "allowed": "topics" });
                ("422 Unprocessable Content", json!({ "detail": "can't be used", "problems": [wrong] }))
            }
            "POST /v1/config:plan" | "POST /v1/config:reload" => {
                ("200 OK", json!({ "changes": [change("changed")], "after_restart": [] }))
            }
            "GET /v1/config" => {
                ("200 OK", json!({ "values": [{ "key": "cache_dir", "value": "/x", "origin": "file" }] }))
            }
            "GET /v1/events" => {
                let events = ": open\n\nevent: flow\ndata: {\"state\":\"paused\"}\n\n";
                return ("200 OK".to_owned(), events.to_owned());
            }
            "GET /v1/audit" => {
                let entry = |path: &str| {
                    json!({ "at_ms": 1_766_563_200_000_i64, "caller": "ann", "role": "admin",
                    "address": "127.0.0.1", "method": "POST", "path": path, "reason": "=1+1", "status": 200 })
                };
                ("200 OK", json!({ "entries": [entry("/v1/a"), entry("/v1/b")] }))
            }
            _ => ("404 Not Found", problem("flow-not-found", "there is no such flow")),
        };
        (status.to_owned(), body.to_string())
    })
}

/// `delete` first reads the flow, in order to warn if it has failed over.
fn expect_look_at_flow(arguments: &[&str], asked: &Receiver<Asked>) {
    if arguments[1] == "delete" {
        assert_eq!(asked.recv().expect("a request")[0], "GET /v1/flows/east--west");
    }
}

#[test]
fn each_command_asks_for_its_route() {
    let (address, asked) = replicator();
    let none = Path::new("/nonexistent");
    for (arguments, line, body) in [
        (
            &["flow", "pause", "east->west", "--reason", "a b"][..],
            "POST /v1/flows/east--west/pause?reason=a%20b",
            "{}",
        ),
        (
            &["flow", "update", "east--west", "rate_limit_bytes=1048576", "--unset", "topics", "--dry-run"],
            "PATCH /v1/flows/east--west?dry_run=true",
            r#"{"rate_limit_bytes":1048576,"topics":null}"#,
        ),
        (
            &["flow", "update", "east--west", "--limit", "1MiB", "--hours", "08:00-18:00=none"],
            "POST /v1/flows/east--west/limit",
            r#"{"rate_limit_bytes":1048576,"rate_limit_hours":{"08:00-18:00":0}}"#,
        ),
        (
            &["flow", "pause", "east--west", "--topic", "orders", "--partition", "0", "--partition", "3"],
            "POST /v1/flows/east--west/topics/orders/pause",
            r#"{"partitions":[0,3]}"#,
        ),
        (
            &["repair", "reset", "east--west", "orders", "--to-datetime", "2026-12-24T08:00:00Z", "--yes"],
            "POST /v1/flows/east--west/topics/orders/reset",
            r#"{"to":"2026-12-24T08:00:00.000Z"}"#,
        ),
        (
            &[
                "repair",
                "skip",
                "east--west",
                "orders",
                "--partition",
                "3",
                "--first-offset",
                "17",
                "--reason",
                "x",
                "--yes",
            ],
            "POST /v1/flows/east--west/topics/orders/skip?reason=x",
            r#"{"first_offset":17,"last_offset":17,"partition":3}"#,
        ),
        (&["flow", "delete", "east--west", "--yes"], "DELETE /v1/flows/east--west", ""),
        (&["status", "east--west", "settings"], "GET /v1/flows/east--west/config", ""),
    ] {
        let output = strait(none, &address, arguments);
        assert!(output.status.success(), "{arguments:?}: {}", said(&output));
        expect_look_at_flow(arguments, &asked);
        let [found, _, sent] = asked.recv().expect("a request");
        assert_eq!((found.as_str(), sent.as_str()), (line, body));
        assert!(asked.try_recv().is_err(), "one request is enough");
    }
}

#[test]
fn what_loses_something_is_shown_and_needs_yes() {
    let (address, asked) = replicator();
    for (arguments, shown) in [
        (&["flow", "delete", "east--west"][..], "deleted"),
        (&["repair", "reset", "east--west", "orders", "--to-earliest"], "COPIED_AGAIN"),
        (
            &[
                "repair",
                "skip",
                "east--west",
                "orders",
                "--partition",
                "3",
                "--first-offset",
                "17",
                "--reason",
                "x",
            ],
            "SKIPPED",
        ),
    ] {
        let output = strait(Path::new("/nonexistent"), &address, arguments);
        let said = said(&output);
        assert_eq!(output.status.code(), Some(2), "{said}");
        assert!(output.stdout.is_empty() && said.contains(shown) && said.contains("--yes"), "{said}");
        expect_look_at_flow(arguments, &asked);
        let [line, ..] = asked.recv().expect("a request");
        assert!(line.contains("dry_run=true"), "{line}");
        assert!(asked.try_recv().is_err(), "nothing is done");
    }
}

#[test]
fn exit_codes_tell_what_failed() {
    let (address, _asked) = replicator();
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("wrong.toml");
    fs::write(&file, "[[flows]]\ntopcs = []\n").expect("written");
    let file = file.to_str().expect("UTF-8");
    for (arguments, code, part) in [
        (&["flow", "pause", "nowhere"][..], 4, "there are east--west"),
        (&["flow", "create", "east--west"], 5, "there is a flow"),
        (&["flow", "update", "east--west", "paused=true", "--if-match", "\"6\""], 5, "changed since"),
        (&["flow", "update", "east--west", "pausd=true"], 2, "did you mean `paused`?"),
        (&["flow", "pause", "east--west", "--wait", "--timeout", "30s"], 0, "east--west"),
        (&["flow", "resume", "nowhere", "--address", "127.0.0.1:1"], 6, "does not answer"),
        (&["flow", "delete", "east--west", "--yes", "--wait", "--timeout", "1ms"], 7, "east--west is paused"),
        (&["flow", "restart", "east--west"], 0, "restarted"),
        (&["config", "plan"], 0, "rate_limit_bytes"),
        (&["config", "plan", "--check"], 8, "differs from this file"),
        (&["config", "plan", file], 2, "flows[0].topcs = unknown key: expected topics"),
        (&["config", "reload"], 0, "topic added"),
        (
            &["repair", "skip", "east--west", "orders", "--partition", "3", "--reason", "x", "--yes"],
            3,
            "orders:3 is running, not refused",
        ),
        (&["tools", "events"], 6, "flow {\"state\":\"paused\"}\n"),
        (&["status", "nowhere", "partitions"], 4, "there are east--west"),
        (&["status", "flows", "--address", "127.0.0.1:1"], 6, "does not answer"),
    ] {
        let output = strait(Path::new("/nonexistent"), &address, arguments);
        let said = said(&output);
        assert_eq!(output.status.code(), Some(code), "{arguments:?}: {said}");
        assert!(said.contains(part), "{arguments:?}: {said}");
    }
}

#[test]
fn outputs_have_the_same_rows() {
    let (address, _asked) = replicator();
    let printed = |arguments: &[&str]| {
        let output = strait(Path::new("/nonexistent"), &address, arguments);
        assert!(output.status.success(), "{}", said(&output));
        String::from_utf8(output.stdout).expect("text")
    };
    let table = printed(&["audit", "--last", "1"]);
    assert!(
        table.contains("2025-12-24T08:00:00Z") && table.contains("/v1/b") && !table.contains("/v1/a"),
        "{table}"
    );
    let csv = printed(&["audit", "-o", "csv"]);
    assert!(csv.starts_with("at_ms,caller,") && csv.contains(",'=1+1"), "{csv}");
    let yaml = printed(&["status", "east--west", "settings", "--changed", "-o", "yaml"]);
    assert!(
        yaml.contains("key: topics") && yaml.contains("etag: ") && !yaml.contains("rate_limit"),
        "{yaml}"
    );
    assert!(printed(&["config", "show", "cache"]).contains("/x"));
    assert!(printed(&["tools", "completions", "bash"]).contains("complete -F _strait"));
    assert!(printed(&["tools", "man"]).contains(".TH strait"));
}

#[test]
fn contexts_are_kept_as_people_save_them() {
    let (address, asked) = replicator();
    let folder = tempfile::tempdir().expect("a folder");
    let settings = folder.path().join("config");
    let token = folder.path().join("token");
    fs::write(&token, "hunter2").expect("written");
    let token = token.to_str().expect("UTF-8");
    let run = |code: i32, arguments: &[&str]| {
        let output = strait(&settings, "", arguments);
        assert_eq!(output.status.code(), Some(code), "{arguments:?}: {}", said(&output));
        said(&output)
    };
    run(0, &["tools", "context", "add", "lab", "--address", &address, "--token-file", token, "--use"]);
    run(5, &["tools", "context", "add", "lab", "--address", &address]);
    let refused = run(2, &["tools", "context", "add", "b", "--address", &address, "--token-file", "hunter2"]);
    assert!(!refused.contains("hunter2"), "{refused}");
    run(2, &["tools", "context", "add", "b", "--address", "http://ann:hunter2@127.0.0.1:1"]);

    let file = settings.join("strait/contexts.toml");
    let mode = fs::metadata(&file).expect("the file").permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    let text = fs::read_to_string(&file).expect("text");
    assert!(!text.contains("hunter2"), "{text}");
    run(0, &["status", "flows"]);
    asked.recv().expect("the current context is asked");

    // As Windows' editor saves it, with a comment.
    let edited =
        format!("# Ours\n{text}\n[contexts.'old one']\naddress = '127.0.0.1:1'\n").replace('\n', "\r\n");
    let edited = edited.encode_utf16().flat_map(u16::to_le_bytes);
    fs::write(&file, [0xff, 0xfe].into_iter().chain(edited).collect::<Vec<u8>>()).expect("written");
    run(0, &["status", "flows", "--context", "lab"]);
    run(6, &["flow", "pause", "a--b", "--context", "old one"]);
    assert!(run(4, &["flow", "pause", "a--b", "--context", "lap"]).contains("did you mean `lab`?"));
    run(2, &["status", "flows", "--context", "lab", "--address", &address]);
    run(0, &["tools", "context", "remove", "old one"]);
    run(0, &["tools", "context", "use", "--none"]);
    let text = fs::read_to_string(&file).expect("text");
    assert!(
        text.contains("# Ours") && !text.contains("old one") && text.contains("current = \"\""),
        "{text}"
    );
    assert!(run(0, &["tools", "context", "list"]).contains("lab"));
}

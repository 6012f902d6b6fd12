//! Runs commands in an empty folder, against a server that answers as a replicator does.

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::Command;
use std::sync::mpsc::{Receiver, channel};

use serde_json::{Value, json};
use tempfile::TempDir;

use super::server::{Asked, serve};

pub(crate) struct Terminal {
    folder: TempDir,
    address: String,
    asked: Receiver<Asked>,
    /// The server ends when this is dropped.
    _answered: Receiver<Asked>,
}

impl Terminal {
    /// `answer` gets a method and a path, such as `GET /v1/health`. Null stands for 404.
    pub(crate) fn new(answer: impl Fn(&str) -> Value + Send + 'static) -> Self {
        let (sender, asked) = channel();
        let (address, _answered) = serve(move |request| {
            // Before the answer, so that all requests are known when the command ends.
            sender.send(request.clone()).expect("the test runs");
            match answer(&request[0]) {
                Value::Null => ("404 Not Found".to_owned(), "{}".to_owned()),
                body => ("200 OK\r\nETag: \"7\"".to_owned(), body.to_string()),
            }
        });
        let terminal = Self { folder: tempfile::tempdir().expect("a folder"), address, asked, _answered };
        terminal.write("stdin", "");
        terminal
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// The file `stdin` is the input of each command.
    pub(crate) fn write(&self, name: &str, text: &str) {
        fs::write(self.path(name), text).expect("written");
    }

    /// The exit code, standard output and standard error of a command whose arguments have no spaces.
    pub(crate) fn run(&self, line: &str) -> (Option<i32>, String, String) {
        let mut command = Command::new(env!("CARGO_BIN_EXE_strait"));
        command.args(line.split_whitespace()).current_dir(self.folder.path()).env_clear();
        command
            .env("STRAIT_ADDRESS", &self.address)
            .stdin(File::open(self.path("stdin")).expect("the input"));
        let output = command.output().expect("it runs");
        let text = |bytes| String::from_utf8(bytes).expect("text");
        (output.status.code(), text(output.stdout), text(output.stderr))
    }

    /// Asserts the exit code, and that the command printed these texts. Returns its standard output.
    #[track_caller]
    pub(crate) fn expect(&self, line: &str, code: i32, texts: &[&str]) -> String {
        let (found, out, error) = self.run(line);
        let said = format!("{out}{error}");
        assert!(
            found == Some(code) && texts.iter().all(|text| said.contains(text)),
            "{line}: {found:?}\n{said}"
        );
        out
    }

    /// The requests since the last call.
    pub(crate) fn requests(&self) -> Vec<Asked> {
        self.asked.try_iter().collect()
    }
}

/// The protected topics of a flow from east to this cluster, as `/v1/health` lists them.
pub(crate) fn topic_set(target: &str) -> Value {
    let flow = format!("east--{target}");
    json!({
        "flow": flow, "source": "east", "target": target, "verdict": "protected", "producers_at": "east", "consumers_at": "east",
        "copies": [{ "cluster": target, "flow": flow, "state": "current" }], "loss": { "records": 0, "is_lower_bound": false },
        "problems": [], "notes": [],
    })
}

pub(crate) fn health(sets: &[Value]) -> Value {
    json!({ "evaluated_at_ms": 1, "topic_sets": sets })
}

/// The flow from east to west, as `/v1/flows` lists it.
pub(crate) fn flow(state: &str) -> Value {
    json!({ "id": "east--west", "source": "east", "target": "west", "state": state })
}

/// The least that an idle replicator answers to a request, for the routes that a test does not care about.
pub(crate) fn idle_answer(request: &str) -> Value {
    let route = request.split('?').next().unwrap_or_default();
    match route.rsplit('/').next().unwrap_or_default() {
        "version" => json!({ "version": "0.4.0", "started_at_ms": 0 }),
        "flows" | "readiness" => json!({ "flows": [] }),
        "partitions" | "reset" => json!({ "partitions": [] }),
        list @ ("clusters" | "topics" | "workers") => json!({ list: [] }),
        "drift" => json!({ "overrides": [] }),
        "active" => json!({ "bootstrap": [] }),
        "readiness:evaluate" => {
            json!({ "flow": "east--west", "is_ready": true, "evaluated_at_ms": 0, "checks": [],
            "loss": { "records": 0, "partitions": [] }, "replay": [] })
        }
        "operation" | "failover" | "reverse" | "approve" | "abort" => {
            json!({ "id": "1", "kind": "failover", "flow": "east--west",
            "state": "awaiting_approval", "steps": [], "waits_for": "" })
        }
        _ if route.starts_with("GET") => json!({}),
        _ => {
            json!({ "flow": "east--west", "dry_run": false, "kind": "unchanged", "applied": "at_once", "settings": [] })
        }
    }
}

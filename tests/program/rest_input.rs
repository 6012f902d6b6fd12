//! Calls every changing route of the OpenAPI document with a dry run and with input that it does not know. None of these
//! calls may change anything. A new route is covered as soon as the document has it.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::{Map, Value, json};

use crate::support::demo::Demo;

/// Only detects a hang.
const DEADLINE: Duration = Duration::from_secs(120);
const FLOW: &str = "/v1/flows/east--west";
/// The daemon logs one of these before it answers a change that its other routes do not show, such as a restart.
const LOGGED_CHANGES: [&str; 5] = [
    "flow was changed on request",
    "partitions were changed on request",
    "configuration reloaded",
    "deleted the remote topic at the target",
    "log filter is changed",
];

/// The demo's daemon, once it has copied records.
struct Daemon {
    demo: Demo,
    address: String,
    _folder: tempfile::TempDir,
}

/// A route that is not a GET, with a body that it would carry out.
struct Route {
    method: String,
    path: String,
    body: Map<String, Value>,
    has_dry_run: bool,
}

impl Daemon {
    fn start() -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let demo = Demo::start(folder.path().join("demo"));
        let [address, ..] = demo.addresses();
        let daemon = Self { demo, address, _folder: folder };
        let begun = Instant::now();
        while daemon.get(FLOW)["records_total"].as_u64() < Some(10) {
            assert!(begun.elapsed() < DEADLINE, "the demo's flow copies nothing");
            std::thread::sleep(Duration::from_millis(50));
        }
        daemon
    }

    /// Writes the request itself, because HTTP clients refuse to send a body with DELETE.
    fn call(&self, method: &str, path: &str, body: Option<&Value>) -> (u16, Value) {
        let body = body.map(Value::to_string).unwrap_or_default();
        let headers =
            format!("Host: localhost\r\nContent-Type: application/json\r\nContent-Length: {}", body.len());
        let mut stream = TcpStream::connect(&self.address).expect("a connection");
        stream.set_read_timeout(Some(DEADLINE)).expect("a deadline");
        stream
            .write_all(format!("{method} {path} HTTP/1.0\r\n{headers}\r\n\r\n{body}").as_bytes())
            .expect("sent");
        let mut response = String::new();
        stream.read_to_string(&mut response).unwrap_or_else(|error| panic!("{method} {path}: {error}"));
        let (head, body) = response.split_once("\r\n\r\n").expect("a head");
        let status = head.split(' ').nth(1).and_then(|status| status.parse().ok()).expect("a status");
        (status, serde_json::from_str(body).unwrap_or_else(|_| body.into()))
    }

    fn get(&self, path: &str) -> Value {
        self.call("GET", path, None).1
    }

    /// Runs a command, and returns its exit code with all that it printed.
    fn command(&self, line: &str) -> (Option<i32>, String) {
        let mut command = Command::new(env!("CARGO_BIN_EXE_strait"));
        command
            .args(line.split(' '))
            .env("STRAIT_ADDRESS", format!("http://{}", self.address))
            .stdin(Stdio::null());
        let output = command.output().expect("it runs");
        (output.status.code(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
    }

    /// Everything that a changing route can change.
    fn state(&self) -> Value {
        let log = fs::read_to_string(self.demo.folder.join("strait.log")).expect("the daemon's log");
        let logged = LOGGED_CHANGES.map(|message| log.matches(message).count());
        let parts = ["config", "operation", "drills", "verifications", "ledger"];
        json!([logged, self.get("/v1/config"), parts.map(|part| self.get(&format!("{FLOW}/{part}")))])
    }

    fn changing_routes(&self) -> Vec<Route> {
        let document = self.get("/openapi.json");
        let mut routes = Vec::new();
        for (path, operations) in document["paths"].as_object().expect("paths") {
            let operations = operations.as_object().expect("operations");
            for (method, operation) in operations.iter().filter(|(method, _)| *method != "get") {
                let parameters = operation["parameters"].as_array().expect("parameters");
                let with_example = |path: String, parameter: &Value| {
                    let placeholder = format!("{{{}}}", parameter["name"].as_str().expect("a name"));
                    path.replace(&placeholder, parameter["example"].as_str().unwrap_or_default())
                };
                routes.push(Route {
                    method: method.to_uppercase(),
                    path: parameters.iter().fold(path.clone(), with_example),
                    body: valid_body(operation["operationId"].as_str().expect("an id")),
                    has_dry_run: parameters.iter().any(|parameter| parameter["name"] == "dry_run"),
                });
            }
        }
        routes
    }
}

/// The smallest body with which a route would change the demo.
fn valid_body(operation: &str) -> Map<String, Value> {
    let body = match operation {
        "create_flow" => json!({ "source": "west", "target": "east" }),
        "set_log_level" => json!({ "filter": "debug" }),
        "change_flow" | "limit_flow" | "limit_topic" => json!({ "rate_limit_bytes": 1_000_000 }),
        "reset_topic" => json!({ "to": "earliest" }),
        "skip_records" => json!({ "partition": 0, "first_offset": 0 }),
        "move_clients" => json!({ "to": "west" }),
        "accept_difference" => json!({ "name": "topic/orders" }),
        "run_drill" => json!({ "mode": "isolate" }),
        "translate_offsets" => json!({ "all_groups": true }),
        _ => json!({}),
    };
    serde_json::from_value(body).expect("an object")
}

#[test]
fn a_dry_run_or_unknown_input_changes_nothing() {
    let daemon = Daemon::start();
    // So that a reset has something to remove.
    assert_eq!(daemon.call("PATCH", FLOW, Some(&json!({ "rpo_target_ms": 90_000 }))).0, 200);
    let before = daemon.state();
    let (routes, mut planned) = (daemon.changing_routes(), 0);
    for Route { method, path, body, has_dry_run } in &routes {
        let call = |query: &str, field: Option<(&str, Value)>| {
            let mut body = body.clone();
            body.extend(field.map(|(name, value)| (name.to_owned(), value)));
            let (path, body) = (format!("{path}?reason=test{query}"), Value::Object(body));
            let (status, answer) = daemon.call(method, &path, Some(&body));
            let exchange = format!("{method} {path} {body}: {status} {answer}");
            assert!(daemon.state() == before, "the state changed after {exchange}");
            (status, exchange)
        };
        // A plan may also be refused, such as that of a failback before any failover.
        let (status, exchange) = call("&dry_run=true", None);
        assert_eq!(status == 400, !has_dry_run, "{exchange}");
        planned += usize::from(status == 200);

        let (status, exchange) = call("", Some(("dry_run", json!(true))));
        let takes_it_in_the_body = path.ends_with("sync") || path.ends_with("drain");
        assert_eq!(status == 422, !takes_it_in_the_body, "{exchange}");

        for value in [json!(true), Value::Null] {
            let (status, exchange) = call("", Some(("no_such_field", value)));
            assert!(status == 422 && exchange.matches("no_such_field").count() > 1, "{exchange}");
        }
        let (status, exchange) = call("&no_such_parameter=true", None);
        assert_eq!(status, 400, "{exchange}");
    }
    assert!(routes.len() >= 36 && planned >= 21, "{planned} of {} routes answered a plan", routes.len());

    let audit = daemon.get("/v1/audit");
    let entries = audit["entries"].as_array().expect("entries");
    let accepted: Vec<&Value> =
        entries.iter().filter(|entry| entry["status"] == 200 && entry["reason"] == "test").collect();
    assert!(accepted.len() > planned && accepted.iter().all(|entry| entry["dry_run"] == true), "{audit}");

    let (code, said) = daemon.command("flow delete east--west --dry-run");
    assert!(code == Some(0) && said.contains("would delete") && !said.contains("deleted"), "{said}");

    let passwords = json!({ "scram_passwords": { "alice": "canary" } });
    let (status, answer) = daemon.call("PATCH", FLOW, Some(&passwords));
    assert!(status == 422 && !answer.to_string().contains("canary"), "{status} {answer}");
    assert!(daemon.state() == before);

    // The comparison is worth something only if it notices a real change, even one that no route shows.
    assert_eq!(daemon.call("POST", &format!("{FLOW}/restart"), None).0, 200);
    assert!(daemon.state() != before);
}

#[test]
fn a_name_that_matches_nothing_is_an_error() {
    let daemon = Daemon::start();
    let before = daemon.state();
    for (line, code, expected) in [
        ("flow pause east--west --topic ordres", 2, "ordres"),
        ("flow resume east--west --topic ordres", 2, "ordres"),
        ("flow pause east--west --topic orders --partition 99", 2, "partitions = 99: expected 0 to"),
        ("status east--west partitions --state bad", 2, "running, throttled"),
        ("status east--west partitions --topic ordres", 4, "`ordres`"),
        ("status east--west lag --topic orders --topic ordres", 4, "`ordres`"),
        ("config show limtis", 4, "`limtis`"),
        ("status east--west topics --state bad", 2, "copied, excluded"),
        ("flow update east--west --remove-topic ordres", 2, "ordres"),
        ("flow wait east--wets", 4, "east--wets"),
    ] {
        let (found, said) = daemon.command(line);
        assert!(found == Some(code) && said.contains(expected), "{line}: {found:?} {said}");
    }
    let no_partitions = json!({ "partitions": [] });
    assert_eq!(daemon.call("POST", &format!("{FLOW}/topics/orders/pause"), Some(&no_partitions)).0, 422);

    let document = daemon.get("/openapi.json");
    let paths = document["paths"].as_object().expect("paths");
    let readable =
        paths.iter().filter(|(path, methods)| path.contains("{flow}") && methods.get("get").is_some());
    // The list of reports does not yet tell an unknown flow from one without reports.
    let readable = readable.filter(|(path, _)| !path.ends_with("/reports"));
    let readable = readable.map(|(path, _)| ("GET".to_owned(), path.replace("{flow}", "east--west"), None));
    let changing = daemon.changing_routes().into_iter().filter(|route| route.path.starts_with(FLOW));
    let changing = changing.map(|route| (route.method, route.path, Some(Value::Object(route.body))));
    let wrong: Vec<String> = (readable.chain(changing))
        .filter_map(|(method, path, body)| {
            let path = path.replace("east--west", "east--wets").replace(['{', '}'], "");
            let query = if body.is_some() { "?reason=test" } else { "" };
            let (status, answer) = daemon.call(&method, &format!("{path}{query}"), body.as_ref());
            (status != 404).then(|| format!("{method} {path}: {status} {answer}"))
        })
        .collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
    assert!(daemon.state() == before);

    // A name that exists is accepted, also where nothing is in that state.
    for line in [
        "status east--west partitions --state refused",
        "flow pause east--west --topic orders --partition 0",
        "flow resume east--west --topic orders --partition 0",
    ] {
        let (code, said) = daemon.command(line);
        assert_eq!(code, Some(0), "{line}: {said}");
    }
}

//! Who may call a daemon's HTTP interface, by a real one whose clusters do not answer, and that nothing shows a secret.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};

use serde_json::Value;
use tempfile::TempDir;

use crate::support;

const LIMIT: Duration = Duration::from_secs(120);
/// Secrets of callers in ascending order of their roles, and a password of a cluster.
const SECRETS: [&str; 4] = ["canary-viewer", "canary-operator", "canary-admin", "canary-password"];
const TOKENS: &str = "vera viewer canary-viewer\r\noscar Operator canary-operator\r\n\
                      ada ADMIN sha256:26f35b4512be430736625a2aa4ea079f64cd71db6e8bee43ca3b2a48e1b2ce86\r\n";

/// A daemon, killed at the end.
struct Daemon {
    process: Child,
    folder: TempDir,
}

impl Daemon {
    /// `http` is the table of that name without `listen`; `files` are written into the folder that is `{folder}` there.
    fn start(http: &str, files: &[(&str, Vec<u8>)]) -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        for (name, bytes) in files {
            fs::write(folder.path().join(name), bytes).expect("written");
        }
        let http = http.replace("{folder}", folder.path().to_str().expect("UTF-8"));
        let sasl = "{ mechanism = \"PLAIN\", username = \"u\", password = \"canary-password\" }";
        let cluster = |name: &str| {
            format!(
                "[clusters.{name}]\nbootstrap = [\"127.0.0.1:1\"]\nconnect_timeout_ms = 200\nsasl = {sasl}\n"
            )
        };
        let flow = "[[flows]]\nsource = \"east\"\ntarget = \"west\"\n";
        let text =
            format!("[http]\nlisten = \"127.0.0.1:0\"\n{http}\n{}{}{flow}", cluster("east"), cluster("west"));
        let path = folder.path().join("strait.toml");
        fs::write(&path, text).expect("written");
        let log = fs::File::create(folder.path().join("log")).expect("a log");
        let mut command = Command::new(env!("CARGO_BIN_EXE_strait"));
        command.args(["--log-level", "debug", "replicate", "--config"]).arg(path).env("NO_COLOR", "1");
        command.stdin(Stdio::null()).stdout(log.try_clone().expect("a log")).stderr(log);
        Self { process: command.spawn().expect("it starts"), folder }
    }

    fn log(&self) -> String {
        fs::read_to_string(self.folder.path().join("log")).expect("the log")
    }

    /// Where it listens, once it does.
    fn address(&self) -> String {
        let marker = "http listening address=";
        let told =
            || self.log().split_once(marker).and_then(|(_, rest)| Some(rest.split_once('\n')?.0.to_owned()));
        until("it listens", told)
    }
}

impl Drop for Daemon {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

#[track_caller]
fn until<T>(what: &str, mut look: impl FnMut() -> Option<T>) -> T {
    let begun = Instant::now();
    loop {
        if let Some(found) = look() {
            return found;
        }
        assert!(begun.elapsed() < LIMIT, "not within {LIMIT:?}: {what}");
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// Asks once; gives the status and everything that was answered.
fn ask(address: &str, request: &str, host: &str, token: Option<&str>) -> (u16, String) {
    let mut stream = TcpStream::connect(address).expect("connected");
    let token = token.map_or(String::new(), |token| format!("Authorization: Bearer {token}\r\n"));
    let head = format!("{request} HTTP/1.1\r\nHost: {host}\r\n{token}Connection: close\r\n\r\n");
    stream.write_all(head.as_bytes()).expect("sent");
    let (mut answer, mut part) = (Vec::new(), [0; 4096]);
    loop {
        let length = stream.read(&mut part).expect("an answer");
        answer.extend_from_slice(&part[..length]);
        // A stream of events has no end.
        if length == 0 || String::from_utf8_lossy(&answer).contains("content-type: text/event-stream") {
            break;
        }
    }
    let answer = String::from_utf8_lossy(&answer).into_owned();
    let status = answer.split(' ').nth(1).and_then(|status| status.parse().ok());
    (status.unwrap_or_else(|| panic!("{request}: {answer}")), answer)
}

/// All routes of the daemon by its own description, each with the index of the role that it says it needs.
fn routes(address: &str) -> Vec<(String, usize)> {
    let (_, answer) = ask(address, "GET /openapi.json", "localhost", Some(SECRETS[2]));
    let (_, document) = answer.split_once("\r\n\r\n").expect("a body");
    let document: Value = serde_json::from_str(document).expect("JSON");
    let mut routes = vec![("GET /metrics".to_owned(), 0), ("GET /openapi.json".to_owned(), 0)];
    for (path, operations) in document["paths"].as_object().expect("paths") {
        let path = path.replace("{flow}", "east--west").replace(['{', '}'], "");
        for (method, operation) in operations.as_object().expect("operations") {
            let needed = &operation["security"][0]["token"][0];
            let role = ["viewer", "operator", "admin"].iter().position(|role| needed == role);
            // Nothing is to be changed that later routes need.
            let query = if method == "get" { "" } else { "?dry_run=true" };
            let route = format!("{} {path}{query}", method.to_uppercase());
            routes.push((route, role.unwrap_or_else(|| panic!("{path} needs {needed}"))));
        }
    }
    assert!(routes.len() > 20, "{routes:?}");
    routes
}

#[test]
fn every_route_is_open_to_its_roles_only_and_shows_no_secret() {
    let utf_16 = |text: &str| text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>();
    let tokens = utf_16(&format!("\u{feff}{TOKENS}"));
    let daemon = Daemon::start("tokens_file = \"{folder}/tokens\"", &[("tokens", tokens)]);
    let address = daemon.address();
    let mut answers = String::new();
    for (route, needed) in routes(&address) {
        let mut ask = |host: &str, token: Option<&str>| {
            let (status, answer) = ask(&address, &route, host, token);
            answers.push_str(&answer);
            status
        };
        for token in [None, Some("wrong")] {
            assert_eq!(ask("localhost", token), 401, "{route} with {token:?}");
            assert_eq!(ask("evil.example", token), 421, "{route} with {token:?}");
        }
        for (role, token) in SECRETS[..3].iter().enumerate() {
            let status = ask("evil.example", Some(token));
            assert_ne!(status, 401, "{route} with {token}");
            assert_eq!(status == 403, role < needed, "{route} with {token}: {status}");
        }
    }
    for probe in ["GET /livez", "GET /readyz"] {
        let (status, answer) = ask(&address, probe, "localhost", None);
        assert_ne!(status, 401, "{probe}");
        answers.push_str(&answer);
    }
    let log = daemon.log();
    let noted = log.lines().filter(|line| line.contains("audit")).find(|line| line.contains("groups:sync"));
    assert!(noted.is_some_and(|line| line.contains("status=")), "{log}");
    for (place, text) in [("answers", answers), ("log", log)] {
        for secret in SECRETS {
            assert!(!text.contains(secret), "{secret} is in {place}");
        }
    }
    replaced_tokens_count(&daemon, &address);
}

#[test]
fn without_tokens_other_machines_get_only_probes_and_metrics() {
    let daemon = Daemon::start("connect_rest = true", &[]);
    let address = daemon.address();
    let remote = |route: &str| ask(&address, route, "localhost\r\nX-Forwarded-For: 192.0.2.1", None);
    let others = ["GET /", "GET /console/", "GET /console/clusters", "GET /v1/console/", "GET /connectors"];
    let described = routes(&address).into_iter().map(|(route, _)| route);
    for route in described.chain(others.map(str::to_owned)).filter(|route| route != "GET /metrics") {
        let (status, answer) = remote(&route);
        assert!(status == 403 && answer.contains("set http.tokens_file"), "{route}: {answer}");
    }
    assert_eq!(["GET /livez", "GET /metrics"].map(|route| remote(route).0), [200, 200]);
    assert_eq!(ask(&address, "GET /v1/flows", "localhost", None).0, 200);
}

#[test]
fn the_command_line_sends_the_administrators_token_only_to_its_daemon() {
    let daemon = Daemon::start("admin_token_file = \"{folder}/token\"", &[]);
    let (address, file) = (daemon.address(), daemon.folder.path().join("token"));
    // The daemon answers only once it has created the token.
    assert_eq!(
        ["GET /livez", "GET /metrics"].map(|route| ask(&address, route, "localhost", None).0),
        [200, 200]
    );
    assert_eq!(fs::metadata(&file).expect("a token").permissions().mode() & 0o777, 0o600);
    let token = fs::read_to_string(&file).expect("a token").trim().to_owned();
    let (status, answer) = ask(&address, "GET /v1/flows", "localhost", None);
    assert!(status == 401 && answer.contains(file.to_str().expect("UTF-8")), "{answer}");
    let (status, page) = ask(&address, "GET /console/", "localhost", None);
    assert!(status == 200 && !page.contains("east--west"), "{page}");
    assert!(ask(&address, "GET /v1/console/", "localhost", Some(&token)).1.contains("east--west"));

    let flows = |address: &str| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_strait"));
        command.args(["status", "flows", "--address", address]).env("STRAIT_HTTP__ADMIN_TOKEN_FILE", &file);
        let output = command.output().expect("it runs");
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
    };
    let shown = flows(&address);
    assert!(shown.contains("east--west"), "{shown}");
    // This daemon would accept the token. Its tokens file also takes the place of an administrator's token.
    let tokens = format!("ada admin {token}").into_bytes();
    let other = Daemon::start(
        "tokens_file = \"{folder}/tokens\"\nadmin_token_file = \"{folder}/token\"",
        &[("tokens", tokens)],
    );
    let shown = flows(&other.address());
    assert!(shown.contains("authentication is required"), "{shown}");
    assert!(!other.folder.path().join("token").exists());
    assert!(!daemon.log().contains(&token));
}

/// A file that can't be used changes nothing; the next good one does.
fn replaced_tokens_count(daemon: &Daemon, address: &str) {
    let (tokens, next) = (daemon.folder.path().join("tokens"), daemon.folder.path().join("next"));
    let replace = |text: &str| {
        fs::write(&next, text).expect("written");
        fs::rename(&next, &tokens).expect("renamed");
    };
    let status = |token| ask(address, "GET /v1/flows", "localhost", Some(token)).0;
    replace("vera canary-next viewer\n");
    let complaint = "must be viewer, operator or admin";
    until("the error is logged", || {
        (status("canary-viewer") == 200 && daemon.log().contains(complaint)).then_some(())
    });
    replace("vera viewer canary-next\n");
    until("the new token counts", || (status("canary-next") == 200).then_some(()));
    assert_eq!(status("canary-viewer"), 401);
    let log = daemon.log();
    assert_eq!(log.matches(complaint).count(), 1, "{log}");
    assert!(!log.contains("canary-next"), "{log}");
}

fn openssl(folder: &Path, arguments: &str) -> Output {
    let mut command = Command::new("openssl");
    let output = command
        .args(arguments.split(' '))
        .current_dir(folder)
        .stdin(Stdio::null())
        .output()
        .expect("openssl");
    assert!(output.status.success(), "{arguments}: {}", String::from_utf8_lossy(&output.stderr));
    output
}

/// An authority, and certificates of the server and of Alice.
fn certificates(folder: &Path) {
    let key = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes";
    openssl(folder, &format!("req -x509 {key} -keyout ca.key -out ca.pem -subj /CN=ca -days 2"));
    for (name, extension) in
        [("server", "subjectAltName=IP:127.0.0.1"), ("alice", "extendedKeyUsage=clientAuth")]
    {
        let by = "-CA ca.pem -CAkey ca.key -days 2";
        let subject = format!("-subj /O=Example/CN={name}");
        openssl(
            folder,
            &format!(
                "req -x509 {key} {by} -keyout {name}.key -out {name}.pem {subject} -addext {extension} \
                      -addext basicConstraints=critical,CA:FALSE"
            ),
        );
    }
}

#[test]
fn https_takes_tokens_and_client_certificates() {
    let made = tempfile::tempdir().expect("a folder");
    certificates(made.path());
    let names = ["ca.pem", "server.pem", "server.key"];
    let mut files: Vec<(&str, Vec<u8>)> =
        names.iter().map(|name| (*name, fs::read(made.path().join(name)).expect("a file"))).collect();
    files.push(("tokens", b"ada admin canary-admin\nalice viewer certificate\n".to_vec()));
    files.push(("token", b"canary-admin\r\n".to_vec()));
    let http = "tokens_file = \"{folder}/tokens\"\n[http.tls]\ncertificate_file = \"{folder}/server.pem\"\n\
                key_file = \"{folder}/server.key\"\nclient_ca_file = \"{folder}/ca.pem\"";
    let daemon = Daemon::start(http, &files);
    let (address, folder) = (daemon.address(), daemon.folder.path());
    let list = |arguments: &[(&str, PathBuf)]| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_strait"));
        command.args(["status", "flows", "--address", &format!("https://{address}")]).stdin(Stdio::null());
        command.env_remove("STRAIT_TOKEN_FILE").env_remove("STRAIT_CA_FILE");
        let output = command.envs(arguments.iter().cloned()).output().expect("it ends");
        let said = [output.stdout, output.stderr].concat();
        (output.status.success(), String::from_utf8_lossy(&said).into_owned())
    };
    let (token, ca) =
        (("STRAIT_TOKEN_FILE", folder.join("token")), ("STRAIT_CA_FILE", folder.join("ca.pem")));
    let (is_listed, said) = list(&[token.clone(), ca.clone()]);
    assert!(is_listed && said.contains("east--west"), "{said}");
    let (is_listed, said) = list(&[ca]);
    assert!(!is_listed && said.contains("--token-file"), "{said}");
    let (is_listed, said) = list(&[token]);
    assert!(!is_listed && said.contains("certificate") && !said.contains("canary"), "{said}");
    let as_alice = |method: &str| {
        let mut client = Command::new("openssl")
            .args(["s_client", "-quiet", "-connect", &address, "-cert", "alice.pem", "-key", "alice.key"])
            .current_dir(made.path())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .expect("openssl");
        let request = format!("{method} /v1/flows HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n");
        client.stdin.as_mut().expect("a pipe").write_all(request.as_bytes()).expect("sent");
        String::from_utf8_lossy(&client.wait_with_output().expect("an answer").stdout).into_owned()
    };
    assert!(as_alice("GET").starts_with("HTTP/1.1 200"));
    let refused = as_alice("DELETE");
    assert!(
        refused.starts_with("HTTP/1.1 403") && refused.contains("CN=alice,O=Example has the role viewer"),
        "{refused}"
    );
}

#[test]
fn metrics_are_pushed_with_the_current_secret_which_is_never_logged() {
    let (address, asked) = support::server::serve(|[_, head, _]| match head.contains("Bearer canary-new") {
        true => ("200 OK".to_owned(), "{}".to_owned()),
        false => ("401 Unauthorized".to_owned(), head.clone()),
    });
    let metrics = format!(
        "[metrics]\notlp_endpoint = 'http://{address}'\notlp_interval_ms = 200\n\
         otlp_headers_file = '{{folder}}/headers'\notlp_resource_attributes = ['service.instance.id=one']"
    );
    let daemon =
        Daemon::start(&metrics, &[("headers", "\u{feff}Authorization: Bearer canary-old\r\n".into())]);
    let [line, head, body] = asked.recv_timeout(LIMIT).expect("an export");
    assert_eq!(line, "POST /v1/metrics");
    assert!(head.contains("Bearer canary-old") && head.contains("application/json"), "{head}");
    for expected in ["strait_flow_state", r#"{"stringValue":"strait"}"#, r#"{"stringValue":"one"}"#] {
        assert!(body.contains(expected), "{expected}: {body}");
    }
    until("a warning", || daemon.log().contains("the OTLP receiver responded with 401").then_some(()));
    fs::write(daemon.folder.path().join("headers"), "Authorization: Bearer canary-new").expect("written");
    until("an accepted export", || daemon.log().contains("OTLP export has recovered").then_some(()));
    assert!(!daemon.log().contains("canary"), "{}", daemon.log());
}

#[test]
fn a_broker_pushes_metrics_and_refuses_a_password_in_the_url() {
    let (address, asked) = support::server::serve(|_| ("200 OK".to_owned(), String::new()));
    let folder = tempfile::tempdir().expect("a folder");
    let broker = |endpoint: String| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_strait"));
        command.args(["broker", "--listen", "127.0.0.1:0", "--for", "60s", "--otlp-endpoint", &endpoint]);
        command.arg("--data").arg(folder.path()).stdout(Stdio::null());
        command
    };
    let refused = broker(format!("http://user:canary@{address}")).output().expect("it runs");
    let said = String::from_utf8_lossy(&refused.stderr);
    assert!(refused.status.code() == Some(2) && said.contains("--otlp-endpoint ***: expected"), "{said}");
    let process = broker(format!("http://{address}")).stderr(Stdio::null()).spawn().expect("it starts");
    let _broker = Daemon { process, folder };
    let [_, _, body] = asked.recv_timeout(LIMIT).expect("an export");
    assert!(body.contains("strait_broker_requests_total") && body.contains("strait-broker"), "{body}");
}

#[test]
fn a_hostile_or_broken_file_neither_ends_the_daemon_nor_shows_a_secret() {
    let daemon = Daemon::start(
        "tokens_file = \"{folder}/tokens\"",
        &[("tokens", TOKENS.into()), ("token", SECRETS[2].into())],
    );
    let (address, folder) = (daemon.address(), daemon.folder.path());
    let config = |arguments: &[&str]| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_strait"));
        command.args(arguments).current_dir(folder).stdin(Stdio::null());
        command.env("STRAIT_ADDRESS", format!("http://{address}")).env("STRAIT_TOKEN_FILE", "token");
        let output = command.output().expect("it ends");
        (output.status.code(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
    };
    let assert_refused = |arguments: &[&str], expected: &str| {
        let (code, said) = config(arguments);
        assert!(
            code == Some(2) && said.contains(expected) && !said.contains("canary"),
            "{arguments:?}: {said}"
        );
    };
    let good = fs::read_to_string(folder.join("strait.toml")).expect("the configuration");
    let refers_to =
        |name: &str| format!("{good}dead_letter_topic = '${{dir:{}:{name}}}'\n", folder.display());

    fs::write(folder.join("sent.toml"), refers_to("token")).expect("written");
    assert_refused(&["config", "plan", "sent.toml"], "a reference that the daemon's own file has too");

    for (text, expected) in [
        (refers_to("tokens"), "the secret of `http.tokens_file`"),
        (good.replace("canary-password", "canary\"password"), "invalid TOML at line 7"),
        (good.replace("sasl = {", "sasl = [{").replace(" }\n", " }]\n"), "sasl = a list: expected a table"),
        (format!("{good}#{}", "-".repeat(4 << 20)), "larger than the limit of 4 MiB"),
    ] {
        fs::write(folder.join("strait.toml"), text).expect("written");
        assert_refused(&["config", "reload"], expected);
    }
    fs::write(folder.join("deep.yaml"), "- ".repeat(100_000) + "x").expect("written");
    for [command, action] in [["check", "--offline"], ["config", "import"], ["config", "plan"]] {
        assert_refused(&[command, action, "deep.yaml"], "the limit of 64 levels");
    }
    assert_eq!(ask(&address, "GET /livez", "localhost", None).0, 200);
    assert!(!daemon.log().contains("canary"), "{}", daemon.log());
}

#[test]
fn only_the_routes_of_kafka_connect_take_http_basic() {
    let daemon =
        Daemon::start("tokens_file = \"{folder}/tokens\"\nconnect_rest = true", &[("tokens", TOKENS.into())]);
    let address = daemon.address();
    // vera:canary-viewer and ada:canary-admin
    let (viewer, admin) = ("dmVyYTpjYW5hcnktdmlld2Vy", "YWRhOmNhbmFyeS1hZG1pbg==");
    let pause = "PUT /connectors/no-such-connector/pause";
    for (request, credentials, more, expected) in [
        ("GET /connectors", viewer, "", 200),
        ("GET /connector-plugins", viewer, "", 200),
        ("GET /v1/flows", viewer, "", 401),
        (pause, viewer, "", 403),
        (pause, admin, "", 404),
        // A browser would add remembered credentials to the request of any page.
        (pause, admin, "\r\nOrigin: https://other.example", 403),
    ] {
        let headers = format!("localhost\r\nAuthorization: Basic {credentials}{more}");
        let (status, answer) = ask(&address, request, &headers, None);
        assert_eq!(status, expected, "{request} {more}: {answer}");
    }
    for (request, offers_basic) in [("GET /connectors", true), ("GET /v1/flows", false)] {
        let (status, answer) = ask(&address, request, "localhost", None);
        assert_eq!((status, answer.contains("www-authenticate: Basic")), (401, offers_basic), "{answer}");
    }
}

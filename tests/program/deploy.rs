//! The files in `deploy/`, and what systemd is told by the daemons that it starts.

use std::collections::BTreeSet;
use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::UnixDatagram;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use crate::support;

const STRAIT: &str = env!("CARGO_BIN_EXE_strait");
const UNITS: [&str; 3] = [
    "deploy/systemd/strait.service",
    "deploy/systemd/strait-broker.service",
    "deploy/systemd/strait-gateway.service",
];
/// For a daemon's next message.
const DEADLINE: Duration = Duration::from_secs(20);

/// What a daemon sends to systemd, and the daemon.
struct Service {
    process: Child,
    socket: UnixDatagram,
}

impl Service {
    /// Starts the program as systemd does for `Type=notify` with a watchdog of 0.2 s.
    fn start(folder: &Path, arguments: &[&str]) -> Self {
        let path = folder.join("notify");
        let socket = UnixDatagram::bind(&path).expect("a socket");
        socket.set_read_timeout(Some(DEADLINE)).expect("a deadline");
        let mut command = Command::new(STRAIT);
        command.args(arguments).env("NOTIFY_SOCKET", &path).env("WATCHDOG_USEC", "200000");
        let process = command.stdin(Stdio::null()).stdout(Stdio::null()).spawn().expect("it starts");
        Self { process, socket }
    }

    /// The next message that begins with `start`; others before it may only reset the watchdog.
    #[track_caller]
    fn expect(&self, start: &str) -> String {
        let mut buffer = [0; 256];
        loop {
            let length = self.socket.recv(&mut buffer).unwrap_or_else(|error| panic!("{start}: {error}"));
            let message = String::from_utf8_lossy(&buffer[..length]).into_owned();
            if message.starts_with(start) {
                return message;
            }
            assert_eq!(message, "WATCHDOG=1\n", "before {start}");
        }
    }

    fn signal(&self, name: &str) {
        let sent = Command::new("kill").args(["-s", name, &self.process.id().to_string()]).status();
        assert!(sent.expect("kill").success());
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

#[test]
fn systemd_learns_how_a_daemon_is() {
    // Clusters that never answer: the daemon is ready all the same, since a restart would not help.
    let silent = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = silent.local_addr().expect("an address");
    let folder = tempfile::tempdir().expect("a folder");
    let configuration = folder.path().join("strait.toml");
    let text = format!(
        "[http]\nlisten = \"127.0.0.1:0\"\n[clusters.east]\nbootstrap = [\"{address}\"]\n\
         [clusters.west]\nbootstrap = [\"{address}\"]\n[[flows]]\nsource = \"east\"\ntarget = \"west\"\n"
    );
    fs::write(&configuration, text).expect("written");
    let configuration = configuration.to_str().expect("UTF-8");
    let data = folder.path().join("data");
    let data = data.to_str().expect("UTF-8");
    for (arguments, reloads) in [
        (&["replicate", "--config", configuration][..], true),
        (&["broker", "--data", data, "--listen", "127.0.0.1:0"], false),
    ] {
        let sockets = tempfile::tempdir().expect("a folder");
        let mut service = Service::start(sockets.path(), arguments);
        service.expect("READY=1\n");
        service.expect("WATCHDOG=1\n");
        if reloads {
            service.signal("HUP");
            let reloading = service.expect("RELOADING=1\nMONOTONIC_USEC=");
            let time = reloading.trim_end().rsplit('=').next().and_then(|time| time.parse::<u64>().ok());
            assert!(time.is_some_and(|time| time > 0), "{reloading}");
            service.expect("READY=1\n");
        }
        service.signal("TERM");
        service.expect("STOPPING=1\n");
        assert!(service.process.wait().expect("it ends").success(), "{arguments:?}");
    }
}

#[test]
fn only_its_user_can_read_the_metadata_of_a_broker() {
    let folder = tempfile::tempdir().expect("a folder");
    let data = folder.path().to_str().expect("UTF-8");
    let log = folder.path().join("__cluster_metadata-0/00000000000000000000.log");
    for origin in ["new", "of an earlier version"] {
        let sockets = tempfile::tempdir().expect("a folder");
        let service = Service::start(sockets.path(), &["broker", "--data", data, "--listen", "127.0.0.1:0"]);
        service.expect("READY=1\n");
        assert_eq!(fs::metadata(&log).expect("a log").permissions().mode() & 0o777, 0o600, "{origin}");
        fs::set_permissions(&log, fs::Permissions::from_mode(0o644)).expect("a mode");
    }
}

/// Names such as `STRAIT_HTTP__LISTEN` in all files of a folder.
fn variables(folder: &str) -> BTreeSet<String> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let files = support::files::below(folder, &[]).expect("the project's files");
    let texts = files.iter().filter_map(|path| fs::read_to_string(root.join(path)).ok());
    let is_name = |letter: char| letter.is_ascii_uppercase() || letter.is_ascii_digit() || letter == '_';
    let names = |text: String| -> Vec<String> {
        let words = text.split(|letter| !is_name(letter)).filter(|word| word.starts_with("STRAIT_"));
        words.map(str::to_owned).collect()
    };
    texts.flat_map(names).collect()
}

#[test]
fn packages_use_keys_and_options_that_exist() {
    let validate = |variables: &BTreeSet<String>| {
        let mut command = Command::new(STRAIT);
        command.args(["check", "--offline", "deploy/compose/strait.toml"]);
        command.envs(variables.iter().map(|name| (name, "x"))).output().expect("it runs")
    };
    assert!(validate(&BTreeSet::new()).status.success());
    let variables = variables("deploy");
    assert!(variables.len() >= 3, "{variables:?}");
    let said = String::from_utf8_lossy(&validate(&variables).stderr).into_owned();
    assert!(!said.contains("unknown key"), "{said}");

    for unit in UNITS {
        let text = fs::read_to_string(unit).expect("a unit").replace("\\\n", "");
        let start = text.lines().find_map(|line| line.strip_prefix("ExecStart=/usr/bin/strait "));
        let arguments = start.expect("a command").split_whitespace();
        let output = Command::new(STRAIT).args(arguments).arg("--help").output().expect("it runs");
        assert!(output.status.success(), "{unit}: {}", String::from_utf8_lossy(&output.stderr));
    }
}

/// Nothing is checked where systemd is not installed.
#[test]
fn units_are_valid_and_give_few_rights() {
    if Command::new("systemd-analyze").arg("--version").output().is_err() {
        return;
    }
    let folder = tempfile::tempdir().expect("a folder");
    for unit in UNITS {
        let text = fs::read_to_string(unit).expect("a unit").replace("/usr/bin/strait", STRAIT);
        let name = unit.rsplit('/').next().expect("a name");
        let path = folder.path().join(name);
        fs::write(&path, text).expect("written");
        // The exposure is at most 2.0 of 10.
        for check in [&["verify"][..], &["security", "--offline=true", "--threshold=20", "--no-pager"]] {
            let output = Command::new("systemd-analyze").args(check).arg(&path).output().expect("it runs");
            let said = String::from_utf8_lossy(&output.stderr);
            assert!(output.status.success() && !said.contains(name), "{unit}: {check:?}: {said}");
        }
    }
}

#[test]
fn the_program_the_chart_and_the_changelog_have_one_version() {
    let version = env!("CARGO_PKG_VERSION");
    let printed = Command::new(STRAIT).arg("--version").output().expect("it runs").stdout;
    let commit = option_env!("BUILD_COMMIT").unwrap_or("unknown");
    assert_eq!(String::from_utf8_lossy(&printed), format!("strait {version} (commit {commit})\n"));

    let chart = include_str!("../../deploy/helm/strait/Chart.yaml");
    for key in ["version", "appVersion"] {
        assert!(chart.lines().any(|line| line == format!("{key}: {version}")), "{key} in Chart.yaml");
    }
    let newest = include_str!("../../CHANGELOG.md").lines().find_map(|line| line.strip_prefix("## "));
    assert_eq!(newest, Some(version), "the first section of CHANGELOG.md");
}

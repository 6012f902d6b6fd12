//! The replicator raises its soft limit of open files.
#![cfg(target_os = "linux")]

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use crate::support::server::unreachable_pair;

#[test]
fn the_soft_limit_becomes_the_hard_limit() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = format!("http.listen = '127.0.0.1:0'\ncache_dir = 'cache'\n{}", unreachable_pair());
    fs::write(folder.path().join("strait.toml"), file).expect("written");
    let script = "ulimit -Sn 128 && exec \"$0\" replicate --config strait.toml --for 2m";
    let mut command = Command::new("sh");
    command.args(["-c", script, env!("CARGO_BIN_EXE_strait")]).current_dir(folder.path());
    let mut daemon = command.stderr(Stdio::piped()).spawn().expect("a daemon");
    // The limit is raised before the first line of the log.
    let mut log = BufReader::new(daemon.stderr.take().expect("its log"));
    log.read_line(&mut String::new()).expect("a line");
    let limits = fs::read_to_string(format!("/proc/{}/limits", daemon.id()));
    daemon.kill().expect("killed");
    daemon.wait().expect("its end");
    let limits = limits.expect("its limits");
    let mut files = limits
        .lines()
        .find_map(|line| line.strip_prefix("Max open files"))
        .expect("the limit")
        .split_whitespace();
    assert_eq!(files.next(), files.next(), "{limits}");
}

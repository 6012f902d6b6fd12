//! The hooks of `strait replicate`: a program or a URL that learns when an operation moves clients.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};

use strait_replicator::{Hook, HookEvent};

use super::daemon::agent;
use crate::Failure;

/// An operation waits at most this long for each hook.
const LIMIT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

#[derive(clap::Args)]
pub(super) struct HookArguments {
    /// Run this program whenever a failover operation blocks or allows writes on a cluster, or moves the consumer groups. Its
    /// arguments are the event, the flow and the cluster, and the variable STRAIT_EVENT holds the whole event as JSON. Can be
    /// repeated.
    #[arg(long, value_name = "FILE")]
    hook_command: Vec<PathBuf>,
    /// POST a JSON event to this URL whenever a failover operation blocks or allows writes on a cluster, or moves the consumer
    /// groups. Can be repeated.
    #[arg(long, value_name = "URL")]
    hook_url: Vec<String>,
}

impl HookArguments {
    /// Checks the hooks now, because a mistake would otherwise show only in the middle of a failover.
    pub(super) fn hooks(&self) -> Result<Vec<Hook>, Failure> {
        let mut hooks: Vec<Hook> = Vec::new();
        for program in &self.hook_command {
            let found = program.canonicalize().ok().filter(|found| is_executable(found));
            let program = found.ok_or_else(|| {
                wrong("--hook-command", &program.display().to_string(), "the path of an executable file")
            })?;
            hooks.push(Arc::new(move |event| {
                run(&program, event).map_err(|reason| format!("{}: {reason}", program.display()))
            }));
        }
        for url in self.hook_url.clone() {
            let uri = url
                .parse::<ureq::http::Uri>()
                .ok()
                .filter(|uri| matches!(uri.scheme_str(), Some("http" | "https")));
            // The rest of the URL may hold a token, so only the host is ever shown.
            let host = uri.and_then(|uri| uri.host().map(str::to_owned));
            let host =
                host.ok_or_else(|| wrong("--hook-url", "…", "a URL that begins with http:// or https://"))?;
            hooks
                .push(Arc::new(move |event| post(&url, event).map_err(|reason| format!("{host}: {reason}"))));
        }
        Ok(hooks)
    }
}

fn wrong(option: &str, value: &str, allowed: &str) -> Failure {
    Failure::WrongInput(format!("error: {option} {value}: expected {allowed}"))
}

fn is_executable(file: &Path) -> bool {
    file.is_file() && rustix::fs::access(file, rustix::fs::Access::EXEC_OK).is_ok()
}

fn run(program: &Path, event: &HookEvent) -> Result<(), String> {
    let mut command = Command::new(program);
    command
        .args([event.event, &event.flow, &event.cluster])
        .env("STRAIT_EVENT", serde_json::json!(event).to_string());
    let mut child = command.stdin(Stdio::null()).spawn().map_err(|error| error.to_string())?;
    let deadline = Instant::now() + LIMIT;
    while Instant::now() < deadline {
        match child.try_wait().map_err(|error| error.to_string())? {
            Some(status) if status.success() => return Ok(()),
            Some(status) => return Err(status.to_string()),
            None => std::thread::sleep(POLL_INTERVAL),
        }
    }
    // It may have ended just now.
    let _ = child.kill().and_then(|()| child.wait());
    Err(format!("it was killed after {LIMIT:?}"))
}

fn post(url: &str, event: &HookEvent) -> Result<(), String> {
    let status = agent(url, LIMIT).post(url).send_json(event).map_err(|error| error.to_string())?.status();
    if status.is_success() { Ok(()) } else { Err(format!("it answered {status}")) }
}

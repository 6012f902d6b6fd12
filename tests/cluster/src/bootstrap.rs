//! `strait tools bootstrap` as a process: the address that clients have, and the cluster that it sends them to.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use crate::wait::{self, Attempt};
use crate::{binary, ports};

const LIMIT: Duration = Duration::from_secs(20);

/// A running `strait tools bootstrap`. Dropping it kills it.
#[derive(Debug)]
pub struct Bootstrap {
    folder: PathBuf,
    port: u16,
    child: Child,
}

impl Bootstrap {
    /// Sends clients to the cluster that `activate` names last, by names and bootstrap addresses. None is active at first.
    pub fn start(folder: &Path, clusters: &[(&str, &str)]) -> Result<Self> {
        fs::write(folder.join("active"), "")?;
        let file = folder.join("active").to_string_lossy().into_owned();
        let clusters = clusters.iter().map(|(name, addresses)| format!("--cluster={name}={addresses}"));
        Self::start_with(folder, &clusters.chain([format!("--active-file={file}")]).collect::<Vec<_>>())
    }

    /// With other arguments than the address to listen at.
    pub fn start_with(folder: &Path, arguments: &[String]) -> Result<Self> {
        let port = ports::free();
        let log = File::create(folder.join("bootstrap.log"))?;
        let mut command = Command::new(binary::path());
        command.args(["tools", "bootstrap"]).arg(format!("--listen=127.0.0.1:{port}")).args(arguments);
        command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log).env("STRAIT_LOG_LEVEL", "debug");
        let child = command.spawn().with_context(|| binary::path().display().to_string())?;
        let server = Self { folder: folder.to_owned(), port, child };
        server.wait_log("bootstrap address")?;
        Ok(server)
    }

    /// What clients have as `bootstrap.servers`.
    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    /// Sends clients to this cluster from now on; to none with an empty name.
    pub fn activate(&self, cluster: &str) -> Result<()> {
        fs::write(self.folder.join("active"), cluster)?;
        let before = self.log().len();
        let status = Command::new("kill").arg("-HUP").arg(self.child.id().to_string()).status()?;
        ensure!(status.success(), "kill -HUP: {status}");
        let said = if cluster.is_empty() { "no cluster is active" } else { "clients are now sent to it" };
        self.wait_for(said, before)
    }

    /// Everything it has logged.
    pub fn log(&self) -> String {
        fs::read_to_string(self.folder.join("bootstrap.log")).unwrap_or_default()
    }

    /// Waits for a text in its log.
    pub fn wait_log(&self, text: &str) -> Result<()> {
        self.wait_for(text, 0)
    }

    fn wait_for(&self, text: &str, after: usize) -> Result<()> {
        wait::until(&format!("strait tools bootstrap says `{text}`"), LIMIT, || {
            let log = self.log();
            Ok(match log.get(after..).is_some_and(|log| log.contains(text)) {
                true => Attempt::Done(()),
                false => Attempt::NotYet(log),
            })
        })
    }
}

impl Drop for Bootstrap {
    fn drop(&mut self) {
        if let Err(error) = self.child.kill().and_then(|()| self.child.wait()) {
            eprintln!("strait bootstrap: {error}");
        }
    }
}

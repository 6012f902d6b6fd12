//! A process that logs to a file, such as a copier that is this executable with other arguments.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use super::Job;
use crate::clusters::Clusters;
use crate::error::BenchError;
use crate::peers::Peers;

/// Killed when dropped.
pub(crate) struct Child {
    child: std::process::Child,
    log: PathBuf,
}

impl Child {
    /// Starts `command` with its output in a file of `name`.
    pub(crate) fn start(mut command: Command, folder: &Path, name: &str) -> Result<Self, BenchError> {
        let log = folder.join(format!("{name}.log"));
        let failed = |source| BenchError::File { path: log.clone(), source };
        let file = File::options().create(true).append(true).open(&log).map_err(failed)?;
        let copy = file.try_clone().map_err(failed)?;
        command.stdin(Stdio::null()).stdout(copy).stderr(file);
        let program = command.get_program().to_string_lossy().into_owned();
        let child = command.spawn().map_err(|source| BenchError::Spawn { program, source })?;
        Ok(Self { child, log })
    }

    pub(crate) fn pid(&self) -> u32 {
        self.child.id()
    }

    pub(crate) fn has_ended(&mut self) -> bool {
        !matches!(self.child.try_wait(), Ok(None))
    }

    pub(crate) fn has_succeeded(&mut self) -> bool {
        matches!(self.child.try_wait(), Ok(Some(status)) if status.success())
    }

    pub(crate) fn log(&self) -> String {
        fs::read_to_string(&self.log).unwrap_or_else(|error| error.to_string())
    }

    pub(crate) fn stop(&mut self) -> Result<(), BenchError> {
        let failed = |source| BenchError::Spawn { program: "kill".to_owned(), source };
        Command::new("kill").arg("-TERM").arg(self.pid().to_string()).status().map_err(failed)?;
        self.child.wait().map(drop).map_err(failed)
    }
}

impl Drop for Child {
    fn drop(&mut self) {
        if let Err(error) = self.child.kill().and_then(|()| self.child.wait().map(drop)) {
            tracing::debug!(pid = self.pid(), %error, "failed to kill a process that the benchmark started");
        }
    }
}

pub(super) fn start_floor(
    job: &Job<'_>,
    peers: &Peers,
    clusters: &Clusters<'_>,
) -> Result<Child, BenchError> {
    let [source, target] = clusters.addresses(job.far);
    let program = std::env::current_exe()
        .map_err(|source| BenchError::Spawn { program: "floor".to_owned(), source })?;
    let mut command = Command::new(program);
    command.args(["floor", "--source", &source]);
    command.args(["--target", &target, "--topic", job.topic]);
    command.args(["--remote-topic", &job.remote_topic(), "--partitions", &job.partitions.to_string()]);
    if let Some(topics) = job.topics {
        command.args(["--topics", &topics.to_string()]);
    }
    if let Some(file) = clusters.ca_file() {
        command.arg("--ca-file").arg(file);
    }
    Child::start(command, peers.folder(), &job.alias)
}

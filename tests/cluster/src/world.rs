//! The folder of a test, and the scripts of the repository that it runs.

use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;

use crate::{settings, wait};

/// The temporary folder of one test.
pub struct World {
    folder: TempDir,
}

impl World {
    /// Creates the folder.
    pub fn enter() -> Self {
        Self {
            folder: tempfile::Builder::new().prefix("strait-cluster-").tempdir().expect("a temporary folder"),
        }
    }

    /// The folder of this test, removed at its end.
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }
}

/// The script that starts Apache Kafka. Java compiles for a quick start, which halves the CPU time of a short test; for a
/// long run where a test compares speeds.
pub fn peers() -> Command {
    let mut command = Command::new(repository().join("tests/peers/kafka"));
    command.env("START_SECONDS", wait::HANG.as_secs().to_string());
    if ["STRAIT_MM2", "STRAIT_BESIDE", "STRAIT_VERIFY_RECORDS", "STRAIT_JOINED_SPEED"]
        .iter()
        .all(|name| settings::number(name, 0) == 0)
    {
        command.env("JIT_LEVEL", "1");
    }
    command
}

/// The root of the repository.
pub fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

//! A running `strait demo`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

const LIMIT: Duration = Duration::from_secs(120);

/// Keeps other demos from starting. Each demo prefers the same ports, so another one could take a port that this one has
/// chosen but does not listen on: during its start, or while one of its processes is killed.
pub(crate) fn claim_ports() -> MutexGuard<'static, ()> {
    static PORTS: Mutex<()> = Mutex::new(());
    PORTS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Waits until the demo in a folder has written which processes run.
pub(crate) fn wait_running(folder: &Path, demo: &mut Child) {
    let begun = Instant::now();
    while !folder.join("running.json").exists() {
        assert!(demo.try_wait().expect("its state").is_none(), "the demo ended early");
        assert!(begun.elapsed() < LIMIT, "the demo does not start");
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// A demo with its files in a folder.
pub(crate) struct Demo {
    process: Child,
    pub(crate) folder: PathBuf,
}

impl Demo {
    pub(crate) fn start(folder: PathBuf) -> Self {
        let _ports = claim_ports();
        let mut command = Command::new(env!("CARGO_BIN_EXE_strait"));
        command.args(["demo", "--keep"]).arg(&folder).stdin(Stdio::null()).stdout(Stdio::null());
        let process = command.spawn().expect("the demo starts");
        let mut demo = Self { process, folder };
        wait_running(&demo.folder, &mut demo.process);
        demo
    }

    /// Addresses of its HTTP server, of east and of west.
    pub(crate) fn addresses(&self) -> [String; 3] {
        let text = fs::read_to_string(self.folder.join("strait.toml")).expect("its configuration");
        let quoted: Vec<&str> = text.split('"').skip(1).step_by(2).collect();
        [quoted[0], quoted[1], quoted[2]].map(str::to_owned)
    }
}

impl Drop for Demo {
    fn drop(&mut self) {
        let id = self.process.id().to_string();
        let told = Command::new("kill").args(["-INT", &id]).status();
        assert!(told.is_ok_and(|status| status.success()) && self.process.wait().is_ok());
    }
}

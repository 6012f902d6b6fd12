//! A running `strait demo`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

const LIMIT: Duration = Duration::from_secs(120);
/// The file with the demo's standard output.
const PRINTED: &str = "printed.txt";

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
        Self::with_options(folder, &[])
    }

    pub(crate) fn with_options(folder: PathBuf, options: &[&str]) -> Self {
        let _ports = claim_ports();
        let mut command = Command::new(env!("CARGO_BIN_EXE_strait"));
        fs::create_dir_all(&folder).expect("a folder");
        let printed = fs::File::create(folder.join(PRINTED)).expect("a file");
        command.args(["demo", "--keep"]).arg(&folder).args(options).stdin(Stdio::null()).stdout(printed);
        // Otherwise it would show a table on the terminal of the tests.
        command.env("TERM", "dumb");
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

    /// Whether a command for its replicator has succeeded, and all that it printed.
    pub(crate) fn command(&self, line: &str) -> (bool, String) {
        let mut command = Command::new(env!("CARGO_BIN_EXE_strait"));
        let [address, ..] = self.addresses();
        let output = command.args(line.split(' ')).env("STRAIT_ADDRESS", address).output().expect("it runs");
        (
            output.status.success(),
            String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned(),
        )
    }

    /// Repeats a command until it succeeds with the expected output.
    pub(crate) fn wait_for(&self, line: &str, is_expected: impl Fn(&str) -> bool) {
        wait_until(|| match self.command(line) {
            (true, said) if is_expected(&said) => Ok(()),
            (_, said) => Err(format!("{line}: {said}")),
        });
    }

    /// Waits until the last line that the demo has printed is the expected one.
    pub(crate) fn wait_for_line(&self, is_expected: impl Fn(&str) -> bool) {
        wait_until(|| match self.printed() {
            printed if printed.lines().last().is_some_and(&is_expected) => Ok(()),
            printed => Err(printed),
        });
    }

    pub(crate) fn printed(&self) -> String {
        fs::read_to_string(self.folder.join(PRINTED)).expect("its output")
    }

    /// Ends the demo as Ctrl+C does, and returns whether it has succeeded.
    pub(crate) fn stop(&mut self) -> bool {
        if self.process.try_wait().expect("its state").is_none() {
            let told = Command::new("kill").args(["-INT", &self.process.id().to_string()]).status();
            assert!(told.is_ok_and(|status| status.success()));
        }
        self.process.wait().expect("it ends").success()
    }
}

/// The error says what was seen instead.
pub(crate) fn wait_until(look: impl Fn() -> Result<(), String>) {
    let begun = Instant::now();
    while let Err(seen) = look() {
        assert!(begun.elapsed() < LIMIT, "{seen}");
        std::thread::sleep(Duration::from_millis(200));
    }
}

impl Drop for Demo {
    fn drop(&mut self) {
        self.stop();
    }
}

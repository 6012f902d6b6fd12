//! The demo's folder: data, logs, and a file that says which processes run.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde::{Deserialize, Serialize};

use crate::{Failure, output};

const NAME: &str = "strait-demo";
const RUNNING: &str = "running.json";
/// A folder with an empty file for each process that must stay down.
const KEPT_DOWN: &str = "kept-down";

/// Process ids by name, and the demo's own.
#[derive(Default, Deserialize, Serialize)]
pub(super) struct Running {
    pub(super) demo: u32,
    pub(super) processes: BTreeMap<String, u32>,
}

/// A folder that one demo uses at a time.
#[derive(Clone)]
pub(super) struct Folder {
    path: PathBuf,
    is_kept: bool,
}

impl Folder {
    /// The folder that was given, or one that goes away at the end.
    pub(super) fn at(kept: Option<PathBuf>) -> Self {
        let is_kept = kept.is_some();
        Self { path: kept.unwrap_or_else(|| std::env::temp_dir().join(NAME)), is_kept }
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// What a command must be told to find this folder.
    pub(super) fn option(&self) -> String {
        if self.is_kept { format!(" --keep {}", self.path.display()) } else { String::new() }
    }

    /// Makes the folder, unless a demo runs in it.
    pub(super) fn claim(&self) -> Result<(), Failure> {
        if let Some(running) = self.running().filter(|running| is_running(running.demo)) {
            let (path, id) = (self.path.display(), running.demo);
            let message = format!(
                "error: a demo is already running in {path} (process {id}); stop it, or name another folder with --keep"
            );
            return Err(Failure::WrongInput(message));
        }
        if !self.is_kept {
            self.release();
        }
        // The log of a broker shows that the configuration beside it is that of an earlier demo.
        let configuration = self.path.join("strait.toml");
        if configuration.exists() && !self.path.join("east.log").exists() {
            let path = configuration.display();
            let message = format!("error: the demo would overwrite {path}; name another folder with --keep");
            return Err(Failure::WrongInput(message));
        }
        self.let_all_start();
        let made = std::fs::create_dir_all(&self.path);
        made.map_err(|error| Failure::WrongInput(format!("error: {}: {error}", self.path.display())))
    }

    /// Removes what is not to be kept.
    pub(super) fn release(&self) {
        let removed = match self.is_kept {
            true => std::fs::remove_file(self.path.join(RUNNING)),
            false => std::fs::remove_dir_all(&self.path),
        };
        warn_of_remains(removed, &self.path);
    }

    /// Says which processes run.
    pub(super) fn write(&self, processes: BTreeMap<String, u32>) -> anyhow::Result<()> {
        let running = Running { demo: std::process::id(), processes };
        Ok(std::fs::write(self.path.join(RUNNING), serde_json::to_vec_pretty(&running)?)?)
    }

    fn running(&self) -> Option<Running> {
        serde_json::from_slice(&std::fs::read(self.path.join(RUNNING)).ok()?).ok()
    }

    /// The id of a process of the demo that runs in this folder.
    fn process(&self, name: &str) -> Result<u32, Failure> {
        let Some(running) = self.running().filter(|running| is_running(running.demo)) else {
            let message = format!(
                "error: no demo is running in {}; if it uses another folder, name that folder with --keep",
                self.path.display()
            );
            return Err(Failure::WrongInput(message));
        };
        running.processes.get(name).copied().ok_or_else(|| {
            let names: Vec<&str> = running.processes.keys().map(String::as_str).collect();
            Failure::WrongInput(format!("error: {name}: expected {}", names.join(", ")))
        })
    }

    /// The file that keeps a process down for as long as it exists.
    fn marker(&self, name: &str) -> PathBuf {
        self.path.join(KEPT_DOWN).join(name)
    }

    pub(super) fn is_kept_down(&self, name: &str) -> bool {
        self.marker(name).exists()
    }

    pub(super) fn let_all_start(&self) {
        warn_of_remains(std::fs::remove_dir_all(self.path.join(KEPT_DOWN)), &self.path);
    }

    /// Sends SIGKILL.
    pub(super) fn kill(&self, name: &str, stays_down: bool) -> Result<(), Failure> {
        let (id, start) = (self.process(name)?, format!("`strait demo start {name}{}`", self.option()));
        if self.is_kept_down(name) {
            return Err(Failure::WrongInput(format!("error: {name} is already down; {start} starts it")));
        }
        if stays_down {
            std::fs::create_dir_all(self.path.join(KEPT_DOWN))
                .and_then(|()| std::fs::write(self.marker(name), ""))
                .map_err(|error| Failure::Failed(error.into()))?;
        }
        let killed = Command::new("kill").args(["-KILL", &id.to_string()]).status();
        match killed {
            Ok(status) if status.success() => {
                let starter = if stays_down { start.as_str() } else { "the demo" };
                Ok(output::print_line(&format!(
                    "{name} (process {id}) is killed; {starter} starts it again"
                ))?)
            }
            Ok(status) => Err(Failure::Failed(anyhow::anyhow!("kill {id}: {status}"))),
            Err(error) => Err(Failure::Failed(error.into())),
        }
    }

    /// Lets the demo start a process that is kept down.
    pub(super) fn start(&self, name: &str) -> Result<(), Failure> {
        self.process(name)?;
        if !self.is_kept_down(name) {
            return Ok(output::print_line(&format!("{name} is not kept down, so there is nothing to do"))?);
        }
        std::fs::remove_file(self.marker(name)).map_err(|error| Failure::Failed(error.into()))?;
        Ok(output::print_line(&format!("the demo starts {name} again"))?)
    }
}

fn warn_of_remains(removed: std::io::Result<()>, folder: &Path) {
    if let Err(error) = removed
        && error.kind() != std::io::ErrorKind::NotFound
    {
        tracing::warn!(folder = %folder.display(), %error, "failed to clean up the demo's folder");
    }
}

fn is_running(id: u32) -> bool {
    Path::new("/proc").join(id.to_string()).exists()
}

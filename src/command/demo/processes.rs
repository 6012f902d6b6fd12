//! The demo's processes, each of this same program. One that ends is started again, unless somebody keeps it down.

use std::collections::BTreeMap;
use std::fs::OpenOptions;
use std::net::{TcpListener, TcpStream};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, bail};

use super::folder::Folder;
use crate::screen;

const START_LIMIT: Duration = Duration::from_secs(30);
const STOP_LIMIT: Duration = Duration::from_secs(10);
const LOOK_AGAIN: Duration = Duration::from_millis(20);
/// How long a process that was killed stays away.
const AWAY: Duration = Duration::from_secs(3);
/// Ports that are taken where they are free.
const PORTS: [u16; 3] = [19_092, 19_192, 18_080];
const GATEWAY_PORT: u16 = 19_292;
/// The default id of both brokers.
const BROKER_ID: u16 = 1;
const PORT_ATTEMPTS: usize = 100;

/// One process and how it is started.
struct Process {
    name: &'static str,
    address: String,
    arguments: Vec<String>,
    log: PathBuf,
    child: Child,
    ended_at: Option<Instant>,
}

pub(super) struct Processes {
    processes: Vec<Process>,
    folder: Folder,
}

impl Processes {
    /// Starts both brokers, the replicator and perhaps the gateway, and waits until they listen.
    pub(super) async fn start(folder: &Folder, has_gateway: bool) -> anyhow::Result<Self> {
        let [east, west, http] = [free_port(PORTS[0])?, free_port(PORTS[1])?, free_port(PORTS[2])?];
        let gateway = has_gateway.then(|| gateway_address([&east, &west, &http])).transpose()?;
        let path = folder.path();
        let broker = |name: &str, address: &str| {
            let data = path.join(name).display().to_string();
            ["broker", "--data", &data, "--listen", address, "--partitions", "3"].map(str::to_owned).to_vec()
        };
        let config = path.join("strait.toml");
        let text = configuration(&east, &west, &http)
            + &gateway.as_deref().map(gateway_settings).unwrap_or_default();
        std::fs::write(&config, text).context("strait.toml")?;
        let configured =
            |command: &str| [command, "--config", &config.display().to_string()].map(str::to_owned).to_vec();
        let mut started = Self { processes: Vec::new(), folder: folder.clone() };
        started.add("east", east.clone(), broker("east", &east))?;
        started.add("west", west.clone(), broker("west", &west))?;
        started.wait_for_all().await?;
        started.add("strait", http, configured("replicate"))?;
        if let Some(address) = gateway {
            started.add("gateway", address, configured("gateway"))?;
        }
        started.wait_for_all().await?;
        started.write()?;
        Ok(started)
    }

    fn add(&mut self, name: &'static str, address: String, arguments: Vec<String>) -> anyhow::Result<()> {
        let log = self.folder.path().join(format!("{name}.log"));
        let child = spawn(&arguments, &log)?;
        self.processes.push(Process { name, address, arguments, log, child, ended_at: None });
        Ok(())
    }

    async fn wait_for_all(&mut self) -> anyhow::Result<()> {
        let begun = Instant::now();
        for process in &mut self.processes {
            while TcpStream::connect(&process.address).is_err() {
                if let Some(status) = process.child.try_wait()? {
                    bail!("{} ended with {status}, its log is {}", process.name, process.log.display());
                }
                if begun.elapsed() > START_LIMIT {
                    bail!("{} does not listen on {}", process.name, process.address);
                }
                tokio::time::sleep(LOOK_AGAIN).await;
            }
        }
        Ok(())
    }

    fn write(&self) -> anyhow::Result<()> {
        let ids: BTreeMap<String, u32> =
            self.processes.iter().map(|process| (process.name.to_owned(), process.child.id())).collect();
        self.folder.write(ids)
    }

    fn address(&self, name: &str) -> &str {
        let found = self.processes.iter().find(|process| process.name == name);
        found.map_or("", |process| process.address.as_str())
    }

    pub(super) fn east(&self) -> &str {
        self.address("east")
    }

    pub(super) fn west(&self) -> &str {
        self.address("west")
    }

    pub(super) fn gateway(&self) -> Option<&str> {
        Some(self.address("gateway")).filter(|address| !address.is_empty())
    }

    pub(super) fn http(&self) -> String {
        format!("http://{}", self.address("strait"))
    }

    /// Starts processes again that ended some seconds ago.
    pub(super) fn keep_running(&mut self) -> anyhow::Result<()> {
        let mut is_changed = false;
        for process in &mut self.processes {
            match process.ended_at {
                Some(ended_at) if ended_at.elapsed() >= AWAY && !self.folder.is_kept_down(process.name) => {
                    process.child = spawn(&process.arguments, &process.log)?;
                    process.ended_at = None;
                    is_changed = true;
                    screen::say(&format!("{} is started again", process.name))?;
                }
                Some(_) => {}
                None => {
                    if let Some(status) = process.child.try_wait()? {
                        screen::say(&format!("{} has ended ({status})", process.name))?;
                        process.ended_at = Some(Instant::now());
                    }
                }
            }
        }
        if is_changed { self.write() } else { Ok(()) }
    }

    /// From now on, no process is kept down.
    pub(super) fn let_all_start(&self) {
        self.folder.let_all_start();
    }

    /// Which of them run.
    pub(super) fn states(&self) -> String {
        let state = |process: &Process| match process.ended_at {
            None => format!("{} runs", process.name),
            Some(_) => format!("{} is DOWN", process.name),
        };
        self.processes.iter().map(state).collect::<Vec<_>>().join(", ")
    }

    /// Ends all of them in good order, the brokers last.
    pub(super) fn stop(&mut self) {
        for process in self.processes.iter_mut().rev().filter(|process| process.ended_at.is_none()) {
            let _ = Command::new("kill").arg(process.child.id().to_string()).stderr(Stdio::null()).status();
            let begun = Instant::now();
            while matches!(process.child.try_wait(), Ok(None)) && begun.elapsed() < STOP_LIMIT {
                std::thread::sleep(LOOK_AGAIN);
            }
        }
    }
}

impl Drop for Processes {
    fn drop(&mut self) {
        for process in &mut self.processes {
            let _ = process.child.kill();
            let _ = process.child.wait();
        }
    }
}

fn spawn(arguments: &[String], log: &std::path::Path) -> anyhow::Result<Child> {
    let log = OpenOptions::new().create(true).append(true).open(log)?;
    let program = std::env::current_exe()?;
    let mut command = Command::new(&program);
    command.args(arguments).stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
    // These are meant for a real daemon. The container image sets its address that way.
    for (name, _) in
        std::env::vars_os().filter(|(name, _)| name.to_str().and_then(crate::environment::key_of).is_some())
    {
        command.env_remove(name);
    }
    // Of its own, so that Ctrl-C ends the demo, and the demo ends the others when it has seen that all was copied.
    command.process_group(0);
    command.spawn().with_context(|| format!("starting {}", program.display()))
}

/// The port that was asked for, or any free one.
fn free_port(wanted: u16) -> anyhow::Result<String> {
    let listener = TcpListener::bind(("127.0.0.1", wanted)).or_else(|_| TcpListener::bind("127.0.0.1:0"))?;
    Ok(listener.local_addr()?.to_string())
}

/// A free address whose port for the broker is free too. Nothing listens yet on the addresses that are `taken`.
fn gateway_address(taken: [&String; 3]) -> anyhow::Result<String> {
    let listen = |port: u16| {
        let listener = TcpListener::bind(("127.0.0.1", port)).ok()?;
        listener.local_addr().ok().filter(|address| !taken.contains(&&address.to_string()))
    };
    let with_broker = |port| {
        listen(port).filter(|found| found.port().checked_add(1 + BROKER_ID).and_then(listen).is_some())
    };
    let found = [GATEWAY_PORT].into_iter().chain([0; PORT_ATTEMPTS]).find_map(with_broker);
    Ok(found.context("found no free ports for the gateway")?.to_string())
}

/// It continues the flow's table.
fn gateway_settings(address: &str) -> String {
    format!(
        "rename = \"identity\"\noffsets = \"same\"\n\n\
         [gateway]\nlisten = \"{address}\"\nbroker_ids = \"{BROKER_ID}\"\nhttp_listen = \"127.0.0.1:0\"\n"
    )
}

fn configuration(east: &str, west: &str, http: &str) -> String {
    format!(
        "[http]\nlisten = \"{http}\"\n\n[clusters.east]\nbootstrap = [\"{east}\"]\n\n[clusters.west]\nbootstrap = [\"{west}\"]\n\n\
         [[flows]]\nsource = \"east\"\ntarget = \"west\"\ntopics = ['orders']\nsync_group_offsets_interval_ms = 1000\n"
    )
}

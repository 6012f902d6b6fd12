//! Apache Kafka and the executable `strait` as real processes.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use tempfile::TempDir;

use super::Machines;
use super::files::{Addresses, broker_properties};
use crate::history::{Disk, Process, Setup, Signal, Site, Topic};

/// Starts and stops Apache Kafka.
const KAFKA: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../peers/kafka");
const NO_GATEWAYS: &str = "gateways run only in the simulation";

pub(crate) struct Real {
    setup: Setup,
    addresses: Addresses,
    strait: PathBuf,
    /// Has the snapshots and the daemons' files.
    folder: TempDir,
    shows_logs: bool,
    /// The script that starts each broker. It ends when the broker is ready.
    launchers: BTreeMap<Site, Child>,
    snapshots: BTreeMap<Site, Vec<PathBuf>>,
    daemons: BTreeMap<usize, Child>,
}

fn output_of(command: &mut Command) -> Result<String> {
    let output =
        command.stdin(Stdio::null()).output().with_context(|| format!("failed to run {command:?}"))?;
    ensure!(output.status.success(), "{command:?} failed: {}", String::from_utf8_lossy(&output.stderr));
    Ok(String::from_utf8(output.stdout)?.trim().to_owned())
}

fn copy_folder(from: &Path, to: &Path) -> Result<()> {
    output_of(Command::new("cp").arg("-a").arg(from).arg(to)).map(drop)
}

impl Real {
    pub(crate) fn new(
        setup: &Setup,
        addresses: Addresses,
        strait: PathBuf,
        shows_logs: bool,
    ) -> Result<Self> {
        let (folder, (launchers, snapshots, daemons)) = (tempfile::tempdir()?, Default::default());
        Ok(Self {
            setup: setup.clone(),
            addresses,
            strait,
            folder,
            shows_logs,
            launchers,
            snapshots,
            daemons,
        })
    }

    fn kafka(&self, verb: &str, site: Site) -> Command {
        let mut command = Command::new(KAFKA);
        command.args([verb, &format!("history-{}-{site}", self.addresses.first_port)]).env("JIT_LEVEL", "1");
        command
    }

    fn data_folder(&self, site: Site) -> Result<PathBuf> {
        Ok(Path::new(&output_of(&mut self.kafka("dir", site))?).join("data"))
    }

    fn file_of(&self, daemon: usize) -> PathBuf {
        self.folder.path().join(format!("daemon-{daemon}.toml"))
    }

    fn pid(&self, process: Process) -> Result<String> {
        match process {
            Process::Broker(site) => output_of(&mut self.kafka("pid", site)),
            Process::Daemon(number) => {
                Ok(self.daemons.get(&number).context("no such daemon")?.id().to_string())
            }
            Process::Gateway(_) => bail!(NO_GATEWAYS),
        }
    }

    fn send(&self, process: Process, signal: &str) -> Result<()> {
        output_of(Command::new("sh").args(["-c", r#"kill -s "$0" "$1""#, signal, &self.pid(process)?]))
            .map(drop)
    }

    fn first_start(&self, site: Site) -> Result<Command> {
        output_of(&mut self.kafka("wipe", site))?;
        let port = self.addresses.broker_port(site);
        let mut command = self.kafka("start", site);
        command.arg(port.to_string());
        for (key, value) in broker_properties(&self.setup, self.addresses, site) {
            let controller = format!(",CONTROLLER://127.0.0.1:{}", port + 1);
            command.arg(format!("{key}={value}{}", if key == "listeners" { &controller } else { "" }));
        }
        Ok(command)
    }

    fn damage(&self, site: Site, disk: Disk) -> Result<()> {
        let (data, snapshots) = (self.data_folder(site)?, &self.snapshots[&site]);
        match disk {
            Disk::Whole | Disk::Rebuilt => {}
            Disk::Shorter => bail!("a power loss can be played only in the simulation"),
            Disk::Snapshot | Disk::Empty => {
                fs::remove_dir_all(&data)?;
                copy_folder(&snapshots[if disk == Disk::Empty { 0 } else { snapshots.len() - 1 }], &data)?;
            }
            Disk::Without(topic) => {
                for entry in fs::read_dir(data)? {
                    let entry = entry?;
                    if Topic::named(&entry.file_name().to_string_lossy()) == Some(topic) {
                        fs::remove_dir_all(entry.path())?;
                    }
                }
            }
        }
        Ok(())
    }
}

impl Machines for Real {
    fn start_broker(&mut self, site: Site, disk: Disk) -> Result<()> {
        // The last launcher has ended, or ends as soon as it notices that its broker has.
        self.launchers.remove(&site).map(|mut launcher| launcher.wait()).transpose()?;
        let mut command = match disk {
            Disk::Rebuilt => self.first_start(site)?,
            _ => self.damage(site, disk).map(|()| self.kafka("restart", site))?,
        };
        self.launchers.insert(site, command.stdin(Stdio::null()).stdout(Stdio::null()).spawn()?);
        Ok(())
    }

    fn start_daemon(&mut self, number: usize) -> Result<()> {
        let log = || {
            if self.shows_logs {
                Ok(std::io::stderr().into())
            } else {
                File::create("/dev/null").map(Stdio::from)
            }
        };
        let mut command = Command::new(&self.strait);
        command
            .args(["replicate", "--config"])
            .arg(self.file_of(number))
            .stdin(Stdio::null())
            .stdout(log()?)
            .stderr(log()?);
        self.daemons.insert(
            number,
            command.spawn().with_context(|| format!("failed to run {}", self.strait.display()))?,
        );
        Ok(())
    }

    fn start_gateway(&mut self, _: usize) -> Result<()> {
        bail!(NO_GATEWAYS)
    }

    fn signal(&mut self, process: Process, signal: Signal) -> Result<()> {
        let name = match signal {
            Signal::Terminate => "TERM",
            Signal::Kill => "KILL",
            Signal::Freeze => "STOP",
        };
        self.send(process, name)
    }

    fn thaw(&mut self, process: Process) -> Result<()> {
        self.send(process, "CONT")
    }

    fn has_ended(&mut self, process: Process) -> Result<bool> {
        Ok(match process {
            Process::Broker(site) => {
                let launcher = self.launchers.get_mut(&site).context("no such broker")?;
                launcher.try_wait()?.is_some() && self.send(process, "0").is_err()
            }
            Process::Daemon(number) => {
                self.daemons.get_mut(&number).context("no such daemon")?.try_wait()?.is_some()
            }
            Process::Gateway(_) => bail!(NO_GATEWAYS),
        })
    }

    fn snapshot(&mut self, site: Site) -> Result<()> {
        let copy =
            self.folder.path().join(format!("{site}-{}", self.snapshots.get(&site).map_or(0, Vec::len)));
        self.send(Process::Broker(site), "STOP")?;
        let copied = copy_folder(&self.data_folder(site)?, &copy);
        self.snapshots.entry(site).or_default().push(copy);
        self.thaw(Process::Broker(site)).and(copied)
    }

    fn write_file(&mut self, number: usize, text: &str) -> Result<()> {
        Ok(fs::write(self.file_of(number), text)?)
    }

    fn skip_time(&mut self, _: Duration) -> Result<()> {
        bail!("days can pass only in the simulation")
    }
}

impl Drop for Real {
    fn drop(&mut self) {
        for child in self.daemons.values_mut().chain(self.launchers.values_mut()) {
            // It may have ended already.
            drop(child.kill().and_then(|()| child.wait()));
        }
        for site in self.setup.sites() {
            if let Err(error) = output_of(&mut self.kafka("wipe", site)) {
                eprintln!("failed to remove the cluster {site}: {error:#}");
            }
        }
    }
}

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
    /// The script that starts or stops each cluster. It ends when that is done.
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

fn kafka(verb: &str, broker: &str) -> Command {
    let mut command = Command::new(KAFKA);
    command.args([verb, broker]);
    command
}

fn data_folder(broker: &str) -> Result<PathBuf> {
    Ok(Path::new(&output_of(&mut kafka("dir", broker))?).join("data"))
}

fn kill(pid: &str, signal: &str) -> Result<()> {
    output_of(Command::new("sh").args(["-c", r#"kill -s "$0" "$1""#, signal, pid])).map(drop)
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

    /// The names of a cluster's brokers. The first one is also the controller.
    fn brokers(&self, site: Site) -> Vec<String> {
        let first = format!("history-{}-{site}", self.addresses.first_port);
        let second = self.setup.has_second_broker.then(|| format!("{first}-2"));
        [first].into_iter().chain(second).collect()
    }

    /// Runs a script in the background, which calls the script for Apache Kafka as `$0`, and has the cluster's brokers as its arguments.
    fn launch(&mut self, site: Site, script: &str, variables: Vec<(&str, String)>) -> Result<()> {
        // The last script has ended, or ends as soon as it notices that its brokers have.
        self.launchers.remove(&site).map(|mut launcher| launcher.wait()).transpose()?;
        let mut command = Command::new("bash");
        command.args(["-c", script, KAFKA]).args(self.brokers(site)).env("JIT_LEVEL", "1").envs(variables);
        self.launchers.insert(site, command.stdin(Stdio::null()).stdout(Stdio::null()).spawn()?);
        Ok(())
    }

    fn file_of(&self, daemon: usize) -> PathBuf {
        self.folder.path().join(format!("daemon-{daemon}.toml"))
    }

    /// The controller comes last, so that it is never behind a broker that was frozen with it.
    fn pids(&self, process: Process) -> Result<Vec<String>> {
        match process {
            Process::Broker(site) => {
                self.brokers(site).iter().rev().map(|broker| output_of(&mut kafka("pid", broker))).collect()
            }
            Process::Daemon(number) => {
                Ok(vec![self.daemons.get(&number).context("no such daemon")?.id().to_string()])
            }
            Process::Gateway(_) => bail!(NO_GATEWAYS),
        }
    }

    fn send(&self, process: Process, signal: &str) -> Result<()> {
        self.pids(process)?.iter().try_for_each(|pid| kill(pid, signal))
    }

    fn wipe(&self, site: Site) -> Result<()> {
        self.brokers(site).iter().try_for_each(|broker| output_of(&mut kafka("wipe", broker)).map(drop))
    }

    fn first_start(&mut self, site: Site) -> Result<()> {
        self.wipe(site)?;
        let (addresses, port) = (self.addresses, self.addresses.broker_port(site));
        let properties = |address: String, more_listeners: &str| {
            let lines = broker_properties(&self.setup, addresses, (site, &address)).into_iter().map(
                |(key, value)| {
                    format!("{key}={value}{}", if key == "listeners" { more_listeners } else { "" })
                },
            );
            Vec::from_iter(lines).join("\n")
        };
        let variables = vec![
            ("FIRST_PORT", port.to_string()),
            ("FIRST", properties(addresses.broker(site), &format!(",CONTROLLER://127.0.0.1:{}", port + 1))),
            ("SECOND_PORT", addresses.second_broker_port(site).to_string()),
            ("SECOND", properties(addresses.second_broker(site), "")),
        ];
        let script = r#"set -e; "$0" start "$1" "$FIRST_PORT" "$FIRST"; [ $# = 1 ] || "$0" join "$2" "$SECOND_PORT" "$1" "$SECOND""#;
        self.launch(site, script, variables)
    }

    fn damage(&self, site: Site, disk: Disk) -> Result<()> {
        let snapshots = &self.snapshots[&site];
        for broker in self.brokers(site) {
            let data = data_folder(&broker)?;
            match disk {
                Disk::Whole | Disk::Rebuilt => {}
                Disk::Shorter => bail!("a power loss can be played only in the simulation"),
                Disk::Snapshot | Disk::Empty => {
                    let snapshot = &snapshots[if disk == Disk::Empty { 0 } else { snapshots.len() - 1 }];
                    fs::remove_dir_all(&data)?;
                    copy_folder(&snapshot.join(&broker), &data)?;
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
        }
        Ok(())
    }
}

impl Machines for Real {
    fn start_broker(&mut self, site: Site, disk: Disk) -> Result<()> {
        if disk == Disk::Rebuilt {
            return self.first_start(site);
        }
        self.damage(site, disk)?;
        self.launch(site, r#"for broker; do "$0" restart "$broker" & done; wait"#, Vec::new())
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
        if let (Process::Broker(site), Signal::Terminate) = (process, signal) {
            // The second broker needs the controller for its shutdown.
            return self.launch(site, r#"[ $# = 1 ] || "$0" stop "$2"; "$0" stop "$1""#, Vec::new());
        }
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
                launcher.try_wait()?.is_some()
                    && self.pids(process).unwrap_or_default().iter().all(|pid| kill(pid, "0").is_err())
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
        fs::create_dir(&copy)?;
        self.send(Process::Broker(site), "STOP")?;
        let copied = self
            .brokers(site)
            .iter()
            .try_for_each(|broker| copy_folder(&data_folder(broker)?, &copy.join(broker)));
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
        for site in self.setup.clusters() {
            if let Err(error) = self.wipe(site) {
                eprintln!("failed to remove the cluster {site}: {error:#}");
            }
        }
    }
}

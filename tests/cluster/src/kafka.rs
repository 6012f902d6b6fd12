//! Nodes of a real Apache Kafka, through `tests/peers/kafka`. `STRAIT_ROUND_TRIP_MS` puts single ones without
//! listeners of their own behind delay lines.

use std::env;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use rdkafka::consumer::{BaseConsumer, Consumer};
use strait_bench::{DelayLine, LARGE_WINDOW};

use crate::own_broker::OwnBroker;
use crate::wait::Attempt;
use crate::{access, ports, settings, topic, wait, world};

/// A release of Apache Kafka, and how it keeps its metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Release {
    /// As Maven names it.
    pub version: &'static str,
    /// `kraft` or `zookeeper`.
    pub mode: &'static str,
}

/// Kafka 4.3.1.
pub const CURRENT: Release = Release { version: "4.3.1", mode: "kraft" };
/// Kafka 4.4.0, whose jars here lack MirrorMaker 2.
pub const KRAFT_4_4: Release = Release { version: "4.4.0", mode: "kraft" };
/// Kafka 3.9.2 with KRaft.
pub const KRAFT_3_9: Release = Release { version: "3.9.2", mode: "kraft" };
/// Kafka 3.9.2 with ZooKeeper.
pub const ZOOKEEPER_3_9: Release = Release { version: "3.9.2", mode: "zookeeper" };
/// Kafka 2.8.2 with ZooKeeper.
pub const ZOOKEEPER_2_8: Release = Release { version: "2.8.2", mode: "zookeeper" };

/// `strait broker`.
pub const OURS: Release = Release { version: "ours", mode: "broker" };

const RELEASES: [Release; 6] = [CURRENT, KRAFT_4_4, KRAFT_3_9, ZOOKEEPER_3_9, ZOOKEEPER_2_8, OURS];
/// What `tests/peers/kafka` sets at every broker and tests rely on.
const COMMON: [&str; 4] = [
    "auto.create.topics.enable=false",
    "group.initial.rebalance.delay.ms=0",
    "offsets.topic.num.partitions=5",
    "transaction.state.log.num.partitions=5",
];

/// What tests of the copy read from: what `STRAIT_SOURCE` names, a version or `ours`; Kafka 4.3.1 by default.
pub fn source() -> Release {
    chosen("STRAIT_SOURCE")
}

/// What tests of the copy write to: what `STRAIT_TARGET` names, a version or `ours`; Kafka 4.3.1 by default.
pub fn target() -> Release {
    chosen("STRAIT_TARGET")
}

/// Panics on a name that is none of a release.
fn chosen(variable: &str) -> Release {
    let Ok(name) = env::var(variable) else { return CURRENT };
    let found = RELEASES.into_iter().find(|release| release.version == name);
    found.unwrap_or_else(|| panic!("{variable}={name}: no such release, only {RELEASES:?}"))
}

static STARTED: AtomicU32 = AtomicU32::new(0);

/// A cluster of one broker, or one node of a larger cluster. Dropping it kills it and forgets its data.
#[derive(Debug)]
pub struct Kafka {
    name: String,
    release: Release,
    port: u16,
    side_port: u16,
    /// Of the listener for people with names, where there is one.
    secured_port: Option<u16>,
    own: Option<OwnBroker>,
    line: Option<DelayLine>,
    /// It is only a controller, which answers no clients.
    is_controller: bool,
    /// The size of Java's heap, if it is not the default.
    heap: Option<&'static str>,
}

impl Kafka {
    /// Starts a new, empty cluster and waits until it answers.
    pub fn start(release: Release) -> Result<Self> {
        Self::start_with(release, &[])
    }

    /// Starts a cluster with more broker properties, each `key=value`.
    pub fn start_with(release: Release, properties: &[&str]) -> Result<Self> {
        let mut broker = Self::new(release);
        let mut advertised = None;
        let round_trip = Duration::from_millis(settings::number("STRAIT_ROUND_TRIP_MS", 0));
        if !round_trip.is_zero() && !properties.iter().any(|property| property.contains("listeners=")) {
            let line = broker.line.insert(DelayLine::start(broker.port, LARGE_WINDOW)?);
            line.set_round_trip(round_trip);
            advertised = Some(format!("advertised.listeners=PLAINTEXT://127.0.0.1:{}", line.port()));
        }
        broker.launch(&[properties, advertised.as_deref().as_slice()].concat())?;
        Ok(broker)
    }

    /// Starts a KRaft cluster with a second listener, which clients reach at another address.
    pub fn start_with_far_listener(release: Release, listen: &str, advertised: &str) -> Result<Self> {
        let broker = Self::new(release);
        let (near, side_port) = (broker.open_address(), broker.side_port);
        broker.launch(&[
            &format!("listeners=PLAINTEXT://{near},FAR://{listen},CONTROLLER://127.0.0.1:{side_port}"),
            &format!("advertised.listeners=PLAINTEXT://{near},FAR://{advertised}"),
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,FAR:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "controller.listener.names=CONTROLLER",
        ])?;
        Ok(broker)
    }

    /// Restarts the broker with another size of Java's heap, such as `3g`.
    pub fn with_heap(mut self, heap: &'static str) -> Result<Self> {
        self.heap = Some(heap);
        self.kill()?;
        self.restart()?;
        Ok(self)
    }

    /// Starts a broker of ours whose clock is ahead.
    pub fn start_with_clock_ahead(seconds: u32) -> Result<Self> {
        let mut broker = Self::new(OURS);
        broker.own.as_mut().context("a broker of ours")?.set_clock_ahead(seconds)?;
        broker.launch(&[])?;
        Ok(broker)
    }

    /// Starts a KRaft cluster with ACLs. The harness is a super user; who gives no name is `User:ANONYMOUS`.
    pub fn start_secured(release: Release) -> Result<Self> {
        Self::start_secured_with(release, &[])
    }

    /// The same where the application needs permissions for topics that have ACLs, and who gives no name does not.
    pub fn start_for_application(release: Release) -> Result<Self> {
        let properties = ["allow.everyone.if.no.acl.found=true", "super.users=User:harness;User:ANONYMOUS"];
        Self::start_secured_with(release, &properties)
    }

    /// The same with more broker properties.
    pub fn start_secured_with(release: Release, more: &[&str]) -> Result<Self> {
        let mut broker = Self::new(release);
        broker.secured_port = Some(ports::free());
        let mut properties = access::properties(broker.port, broker.side_port, broker.secured_port);
        properties.extend(more.iter().map(|property| (*property).to_owned()));
        broker.launch(&properties.iter().map(String::as_str).collect::<Vec<_>>())?;
        Ok(broker)
    }

    /// Starts another broker, with id 2, in the same KRaft cluster.
    pub fn join(&self) -> Result<Self> {
        let broker = Self::new(self.release);
        broker.script(&["join", &broker.name, &broker.port.to_string(), &self.name])?;
        broker.wait_ready()?;
        Ok(broker)
    }

    /// Formats a node of a larger cluster. `arguments` are those of `tests/peers/kafka node` after the role.
    pub(crate) fn format_node(&mut self, role: &str, features: &[&str], arguments: &[&str]) -> Result<()> {
        self.is_controller = role == "controller";
        let (mut command, port) = (self.command(), self.port.to_string());
        command.env("FEATURES", features.join(" ")).args(["node", &self.name, &port, role]);
        let output =
            command.args(arguments.iter().map(|argument| argument.replace("{port}", &port))).output()?;
        if !output.status.success() {
            bail!("tests/peers/kafka node: {}", String::from_utf8_lossy(&output.stderr));
        }
        Ok(())
    }

    /// A broker of ours joins the cluster at these addresses from its next start on.
    pub fn join_at_restart(&mut self, addresses: String) -> Result<()> {
        let own = self.own.as_mut().context("a broker of ours")?;
        (own.join, own.http) = (Some(addresses), Some(format!("127.0.0.1:{}", ports::free())));
        Ok(())
    }

    pub(crate) fn new(release: Release) -> Self {
        let number = STARTED.fetch_add(1, Ordering::Relaxed);
        let name = format!("test-{}-{number}-{}-{}", std::process::id(), release.version, release.mode);
        let (port, side_port) = (ports::free(), ports::free());
        let own = (release == OURS).then(|| OwnBroker::new(port));
        Self {
            name,
            release,
            port,
            side_port,
            secured_port: None,
            own,
            line: None,
            is_controller: false,
            heap: None,
        }
    }

    pub(crate) fn launch(&self, properties: &[&str]) -> Result<()> {
        if let Some(own) = &self.own {
            own.configure(&[&COMMON, properties].concat())?;
        }
        let port = self.port.to_string();
        let mut arguments = vec!["start", &self.name, &port];
        arguments.extend(properties);
        self.script(&arguments)?;
        self.wait_ready()
    }

    /// Its bootstrap address for the harness.
    pub fn address(&self) -> String {
        match self.secured_port {
            Some(port) => access::address(port),
            None => self.open_address(),
        }
    }

    /// Its bootstrap address for whoever gives no name.
    pub fn open_address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    /// Its bootstrap address for the application with a name of its own, where `start_secured` has started it.
    pub fn application_address(&self) -> Option<String> {
        self.secured_port.map(|port| format!("127.0.0.1:{port}"))
    }

    /// The id of the cluster.
    pub fn cluster_id(&self) -> Result<String> {
        let consumer: BaseConsumer = topic::client(&self.address()).create()?;
        consumer.client().fetch_cluster_id(wait::HANG).context("a cluster without id")
    }

    /// The HTTP address of a broker of ours that has joined a cluster.
    pub fn http_address(&self) -> Result<String> {
        self.own.as_ref().and_then(|own| own.http.clone()).context("a joined broker of ours")
    }

    /// What it runs.
    pub fn release(&self) -> Release {
        self.release
    }

    /// SIGKILL.
    pub fn kill(&self) -> Result<()> {
        self.script(&["kill", &self.name])
    }

    /// SIGTERM, and waits for its end.
    pub fn stop(&self) -> Result<()> {
        self.script(&["stop", &self.name])
    }

    /// Starts it again on its data and waits until it answers.
    pub fn restart(&self) -> Result<()> {
        self.script(&["restart", &self.name])?;
        self.wait_ready()
    }

    /// The id of its process.
    pub fn pid(&self) -> Result<u32> {
        match &self.own {
            Some(own) => own.pid().context("the broker does not run"),
            None => Ok(fs::read_to_string(self.folder()?.join("pid"))?.trim().parse()?),
        }
    }

    /// Sends a signal such as `STOP` or `CONT`.
    pub fn signal(&self, name: &str) -> Result<()> {
        if !Command::new("kill").args(["-s", name, &self.pid()?.to_string()]).status()?.success() {
            bail!("{} did not get the signal {name}", self.name);
        }
        Ok(())
    }

    /// Runs `meanwhile` while every thread of the process stands still.
    pub fn paused<T>(&self, meanwhile: impl FnOnce() -> Result<T>) -> Result<T> {
        self.signal("STOP")?;
        let threads = PathBuf::from(format!("/proc/{}/task", self.pid()?));
        let stopped = wait::until(&format!("{} stands still", self.name), wait::HANG, || {
            for thread in fs::read_dir(&threads)? {
                if !fs::read_to_string(thread?.path().join("status"))?.contains("State:\tT") {
                    return Ok(Attempt::NotYet("a thread runs".to_owned()));
                }
            }
            Ok(Attempt::Done(()))
        });
        let outcome = stopped.and_then(|()| meanwhile());
        self.signal("CONT").and(outcome)
    }

    /// All that it has logged.
    pub fn log(&self) -> Result<String> {
        Ok(fs::read_to_string(self.folder()?.join(if self.own.is_some() { "log" } else { "log.log" }))?)
    }

    /// Waits until the broker is in its own metadata.
    pub fn wait_ready(&self) -> Result<()> {
        if self.is_controller {
            return Ok(());
        }
        let consumer: BaseConsumer = topic::client(&self.address()).create()?;
        wait::until(&format!("{} answers", self.name), Duration::from_secs(60), || {
            let metadata = consumer.fetch_metadata(None, Duration::from_secs(2))?;
            Ok(match metadata.brokers().len() {
                0 => Attempt::NotYet("metadata without brokers".to_owned()),
                _ => Attempt::Done(()),
            })
        })
    }

    /// The folder of its properties, log and data.
    pub fn folder(&self) -> Result<PathBuf> {
        if let Some(own) = &self.own {
            return Ok(own.folder());
        }
        let output = self.command().args(["dir", &self.name]).output()?;
        Ok(PathBuf::from(String::from_utf8(output.stdout)?.trim()))
    }

    /// Copies the data of a stopped broker to `copy`.
    pub fn save_data(&self, copy: &Path) -> Result<()> {
        copy_folder(&self.folder()?.join("data"), copy)
    }

    /// Puts a copy back in place of the data of a stopped broker.
    pub fn load_data(&self, copy: &Path) -> Result<()> {
        let data = self.folder()?.join("data");
        fs::remove_dir_all(&data)?;
        copy_folder(copy, &data)
    }

    /// Runs one of Kafka's own tools of the same release and gives what it printed.
    pub fn tool(&self, class: &str, arguments: &[&str]) -> Result<String> {
        let output = self.command().arg("tool").arg(class).args(arguments).output()?;
        if !output.status.success() {
            bail!("{class}: {}", String::from_utf8_lossy(&output.stderr));
        }
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }

    /// A command that waits for the end of its standard input and then removes this broker.
    pub(crate) fn wipe_at_end_of_input(&self) -> Command {
        let mut command = Command::new("sh");
        command.args(["-c", r#"cat; exec "$0" wipe "$1""#]).arg(world::peers().get_program()).arg(&self.name);
        command
    }

    fn script(&self, arguments: &[&str]) -> Result<()> {
        if let (Some(own), Some(action)) = (&self.own, arguments.first()) {
            return own.act(action);
        }
        let output =
            self.command().args(arguments).stdin(Stdio::null()).output().context("tests/peers/kafka")?;
        if !output.status.success() {
            bail!("tests/peers/kafka {}: {}", arguments.join(" "), String::from_utf8_lossy(&output.stderr));
        }
        Ok(())
    }

    fn command(&self) -> Command {
        // Kafka's tools speak to our broker too.
        let release = if self.own.is_some() { CURRENT } else { self.release };
        let mut command = world::peers();
        command
            .env("VERSION", release.version)
            .env("MODE", release.mode)
            .envs(self.heap.map(|heap| ("HEAP", heap)))
            .env("SIDE_PORT", self.side_port.to_string());
        command
    }
}

fn copy_folder(from: &Path, to: &Path) -> Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let place = to.join(entry.file_name());
        match entry.file_type()?.is_dir() {
            true => copy_folder(&entry.path(), &place)?,
            false => {
                fs::copy(entry.path(), place)?;
            }
        }
    }
    Ok(())
}

impl Drop for Kafka {
    fn drop(&mut self) {
        if std::thread::panicking() && std::env::var_os("STRAIT_KEEP").is_some() {
            eprintln!("{} keeps running at {}", self.name, self.address());
        } else if let Err(error) = self.script(&["wipe", &self.name]) {
            eprintln!("{error:#}");
        }
    }
}

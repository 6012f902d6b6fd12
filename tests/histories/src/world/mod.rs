//! The brokers, daemons, gateways and lines of a history, whether they are simulated or real.

mod balancer;
pub(crate) mod certificates;
mod files;
mod forwarded;
mod lines;
mod nodes;
mod real;
mod refusal;
mod simulated;
mod traffic;

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use strait_client::{ClientConfig, Cluster, SaslConfig, Secret, SecretSource};
use strait_replicator::HookEvent;
use strait_test_registry::Registry;
use tempfile::TempDir;
use tokio::time::{Instant, sleep};

pub(crate) use files::{APPROVER, Addresses, LARGEST_BATCH_BYTES, OPERATOR, daemon_principal, token_of};
pub(crate) use forwarded::Reply;
pub(crate) use lines::{Lines, VALUE_PREFIX};
pub(crate) use real::Real;
pub(crate) use simulated::Simulated;

use self::balancer::Balancer;
use crate::history::{Authorizer, Disk, Election, Process, Setup, Signal, Site};

/// How long a process may take to start or to stop. Only Apache Kafka on a busy machine comes near it.
const PROCESS_LIMIT: Duration = Duration::from_secs(120);
const PROCESS_POLL: Duration = Duration::from_millis(100);

/// Starts and stops processes. No call waits for the process.
pub(crate) trait Machines {
    fn start_broker(&mut self, site: Site, disk: Disk) -> Result<()>;
    fn start_daemon(&mut self, number: usize) -> Result<()>;
    fn start_gateway(&mut self, number: usize) -> Result<()>;
    fn signal(&mut self, process: Process, signal: Signal) -> Result<()>;
    fn thaw(&mut self, process: Process) -> Result<()>;
    fn has_ended(&mut self, process: Process) -> Result<bool>;
    /// Keeps a copy of the broker's disk for `Disk::Snapshot`. The first copy is also the one for `Disk::Empty`.
    fn snapshot(&mut self, site: Site) -> Result<()>;
    /// Replaces the daemon's configuration file.
    fn write_file(&mut self, number: usize, text: &str) -> Result<()>;
    fn skip_time(&mut self, time: Duration) -> Result<()>;
    /// What the daemons have told their hook, the oldest first.
    fn hook_events(&self) -> Vec<HookEvent> {
        Vec::new()
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Running,
    Frozen,
    Ended,
}

pub(crate) struct World {
    pub(crate) lines: Rc<Lines>,
    pub(crate) balancer: Rc<Balancer>,
    pub(crate) addresses: Addresses,
    /// Each is down while its broker is, and loses its data with it.
    pub(crate) registries: BTreeMap<Site, Registry>,
    machines: Box<dyn Machines>,
    has_logins: bool,
    /// Of each cluster.
    brokers: usize,
    tokens_folder: Option<TempDir>,
    states: BTreeMap<Process, State>,
    silent_gateways: BTreeSet<usize>,
    /// A super user's connections to each running broker, which do not pass the lines.
    admins: BTreeMap<Site, Cluster>,
}

impl World {
    pub(crate) fn hook_events(&self) -> Vec<HookEvent> {
        self.machines.hook_events()
    }

    /// Starts the brokers, but no daemon.
    pub(crate) async fn start(
        setup: &Setup,
        addresses: Addresses,
        machines: Box<dyn Machines>,
    ) -> Result<Self> {
        let mut world = Self {
            lines: Lines::open(setup, addresses).await?,
            balancer: Rc::default(),
            silent_gateways: BTreeSet::new(),
            addresses,
            machines,
            has_logins: setup.authorizer != Authorizer::None,
            brokers: 1 + usize::from(setup.has_second_broker),
            tokens_folder: setup.needs_approval().then(files::write_tokens).transpose()?,
            states: (0..setup.daemons).map(|number| (Process::Daemon(number), State::Ended)).collect(),
            registries: BTreeMap::new(),
            admins: BTreeMap::new(),
        };
        if let Some(gateways) = setup.gateways {
            world
                .states
                .extend((0..gateways.instances).map(|number| (Process::Gateway(number), State::Ended)));
            world.balancer.listen(addresses).await?;
        }
        for (&site, &dialect) in &setup.registries {
            let registry = Registry::start_at(&addresses.registry(site))?;
            registry.contents().dialect = dialect;
            world.registries.insert(site, registry);
        }
        for site in setup.clusters() {
            world.states.insert(Process::Broker(site), State::Ended);
            world.run(Process::Broker(site), Disk::Rebuilt).await?;
            world.snapshot(site)?;
        }
        Ok(world)
    }

    pub(crate) fn client(&self, site: Site, user: &str) -> ClientConfig {
        let mut config =
            ClientConfig { bootstrap: vec![self.addresses.broker(site)], ..ClientConfig::default() };
        config.operation_timeout = Duration::from_secs(20);
        let password = SecretSource::Value(Secret::new(user.to_owned()));
        config.security.sasl =
            self.has_logins.then(|| SaslConfig::Plain { username: user.to_owned(), password });
        config
    }

    /// An application's settings, with the address of the balancer.
    pub(crate) fn gateway_client(&self) -> ClientConfig {
        ClientConfig { bootstrap: vec![self.addresses.balancer(0)], ..self.client(Site::East, "app") }
    }

    /// The instances that are killed or frozen, and so have not answered their requests in flight.
    pub(crate) fn silent_gateways(&self) -> &BTreeSet<usize> {
        &self.silent_gateways
    }

    /// `None` unless the cluster is running.
    pub(crate) fn admin(&self, site: Site) -> Option<&Cluster> {
        self.admins.get(&site)
    }

    pub(crate) fn admins(&self) -> &BTreeMap<Site, Cluster> {
        &self.admins
    }

    pub(crate) fn has_tokens(&self) -> bool {
        self.tokens_folder.is_some()
    }

    pub(crate) fn has(&self, process: Process) -> bool {
        self.states.contains_key(&process)
    }

    pub(crate) fn running_daemons(&self) -> Vec<usize> {
        let running = self.states.iter().filter(|(_, state)| **state == State::Running);
        running
            .filter_map(
                |(process, _)| if let Process::Daemon(number) = process { Some(*number) } else { None },
            )
            .collect()
    }

    /// Whether any daemon still has what it has learned in its memory, as a frozen one does.
    pub(crate) fn has_living_daemon(&self) -> bool {
        self.states
            .iter()
            .any(|(process, state)| matches!(process, Process::Daemon(_)) && *state != State::Ended)
    }

    pub(crate) fn stopped(&self) -> Vec<Process> {
        self.states
            .iter()
            .filter(|(_, state)| **state != State::Running)
            .map(|(process, _)| *process)
            .collect()
    }

    /// A process that has ended although nobody stopped it.
    pub(crate) fn crashed(&mut self) -> Result<Option<Process>> {
        for (&process, &state) in &self.states {
            if state == State::Running && self.machines.has_ended(process)? {
                return Ok(Some(process));
            }
        }
        Ok(None)
    }

    pub(crate) async fn stop(&mut self, process: Process, signal: Signal) -> Result<()> {
        if self.states.get(&process) != Some(&State::Running) {
            return Ok(());
        }
        self.machines.signal(process, signal)?;
        self.states.insert(process, if signal == Signal::Freeze { State::Frozen } else { State::Ended });
        if let Process::Gateway(number) = process {
            self.balancer.set_live(number, false);
            self.silent_gateways.extend((signal != Signal::Terminate).then_some(number));
        }
        if let Process::Broker(site) = process {
            self.admins.remove(&site);
            if let Some(registry) = self.registries.get(&site) {
                registry.contents().is_down = true;
            }
        }
        let deadline = Instant::now() + PROCESS_LIMIT;
        while signal != Signal::Freeze && !self.machines.has_ended(process)? {
            if Instant::now() > deadline {
                bail!("{process} did not stop within {PROCESS_LIMIT:?}");
            }
            sleep(PROCESS_POLL).await;
        }
        Ok(())
    }

    /// Starts or thaws a process, and waits until it answers. Returns whether it was started, and not thawed.
    pub(crate) async fn run(&mut self, process: Process, disk: Disk) -> Result<bool> {
        let before = self.states.get(&process).copied();
        match (before, process) {
            (None | Some(State::Running), _) => return Ok(false),
            (Some(State::Frozen), _) => self.machines.thaw(process)?,
            (Some(State::Ended), Process::Broker(site)) => self.machines.start_broker(site, disk)?,
            (Some(State::Ended), Process::Daemon(number)) => self.machines.start_daemon(number)?,
            (Some(State::Ended), Process::Gateway(number)) => self.machines.start_gateway(number)?,
        }
        self.states.insert(process, State::Running);
        if let Process::Broker(site) = process
            && let Some(mut registry) = self.registries.get(&site).map(Registry::contents)
        {
            registry.is_down = false;
            if before == Some(State::Ended) && matches!(disk, Disk::Empty | Disk::Rebuilt) {
                registry.empty();
            }
        }
        let deadline = Instant::now() + PROCESS_LIMIT;
        while let Err(error) = self.connect(process).await {
            if self.machines.has_ended(process)? || Instant::now() > deadline {
                return Err(error).with_context(|| format!("{process} did not start"));
            }
            sleep(PROCESS_POLL).await;
        }
        Ok(before == Some(State::Ended))
    }

    async fn connect(&mut self, process: Process) -> Result<()> {
        match process {
            Process::Daemon(number) => {
                drop(tokio::net::TcpStream::connect(self.addresses.http(number)).await?)
            }
            Process::Gateway(number) => {
                drop(tokio::net::TcpStream::connect(self.addresses.gateway_http(number)).await?);
                self.balancer.set_live(number, true);
                self.silent_gateways.remove(&number);
            }
            Process::Broker(site) => {
                let admin = Cluster::connect(self.client(site, "admin")).await?;
                let metadata = admin.refresh(None).await?;
                let mut partitions = metadata.topics.values().flat_map(|topic| topic.partitions.values());
                if metadata.brokers.len() < self.brokers || partitions.any(|partition| partition.leader < 0) {
                    bail!("the broker does not lead its partitions yet");
                }
                self.admins.insert(site, admin);
            }
        }
        Ok(())
    }

    /// Returns whether the cluster is running, and can have another election.
    pub(crate) async fn elect(&self, site: Site, election: Election) -> Result<bool> {
        match (self.lines.nodes.get(&site), self.admin(site)) {
            (Some(nodes), Some(admin)) => nodes.elect(admin, election).await,
            _ => Ok(false),
        }
    }

    /// Has no effect unless the cluster is running.
    pub(crate) fn snapshot(&mut self, site: Site) -> Result<()> {
        if self.admins.contains_key(&site) { self.machines.snapshot(site) } else { Ok(()) }
    }

    /// Writes the configuration file of every daemon, with these tables as its flows. An invalid file is not written.
    pub(crate) fn configure(&mut self, setup: &Setup, flows: &[serde_json::Value]) -> Result<()> {
        for number in 0..setup.daemons {
            let text = files::daemon_file(
                setup,
                self.addresses,
                number,
                flows,
                self.tokens_folder.as_ref().map(TempDir::path),
            )?;
            files::parse_daemon_file(&text).map_err(anyhow::Error::msg)?;
            self.machines.write_file(number, &text)?;
        }
        Ok(())
    }

    pub(crate) fn skip_time(&mut self, time: Duration) -> Result<()> {
        self.machines.skip_time(time)
    }
}

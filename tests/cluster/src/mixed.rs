//! A cluster of Apache Kafka's controllers with brokers of Kafka and of Strait, each a process of its own. Within
//! `tests/lossy-line` its nodes reach each other over that line.

use std::collections::BTreeMap;
use std::{env, fs, thread};

use anyhow::{Context, Result, ensure};

use crate::kafka::{CURRENT, KRAFT_4_4, Kafka, OURS, Release};
use crate::lossy_line::LossyLine;
use crate::tools::{self, Tool};

/// Brokers count from 1.
pub const FIRST_CONTROLLER_ID: i32 = 100;

/// What a cluster begins with.
#[derive(Clone, Copy, Debug)]
pub struct Layout<'a> {
    pub controllers: i32,
    /// One broker of Kafka for each entry, with these properties; `{port}` in them is its own.
    pub brokers: &'a [&'a [&'a str]],
    /// Of all nodes, also of those that are added later.
    pub properties: &'a [&'a str],
    /// Whether the features are off that Strait does not serve.
    pub is_joinable: bool,
}

impl Default for Layout<'_> {
    fn default() -> Self {
        Self { controllers: 1, brokers: &[&[], &[]], properties: &[], is_joinable: true }
    }
}

/// Dropping it kills all nodes.
#[derive(Debug)]
pub struct MixedCluster {
    pub id: String,
    pub brokers: BTreeMap<i32, Kafka>,
    pub controllers: Vec<Kafka>,
    voters: String,
    properties: Vec<String>,
}

/// The version of Kafka 4 that `STRAIT_JOINED_KAFKA` names; 4.4.0 by default.
pub fn release() -> Release {
    env::var("STRAIT_JOINED_KAFKA")
        .map_or(KRAFT_4_4, |version| Release { version: version.leak(), ..KRAFT_4_4 })
}

/// Starts nodes at the same time, as controllers need each other.
pub fn start_all<'a>(nodes: impl IntoIterator<Item = &'a Kafka>) -> Result<()> {
    thread::scope(|scope| {
        let starts: Vec<_> = nodes.into_iter().map(|node| scope.spawn(|| node.restart())).collect();
        starts.into_iter().try_for_each(|start| start.join().expect("a start does not panic"))
    })
}

fn addresses<'a>(nodes: impl IntoIterator<Item = &'a Kafka>) -> String {
    nodes.into_iter().map(Kafka::address).collect::<Vec<_>>().join(",")
}

/// Between file systems it is copied.
fn move_data(from: &Kafka, to: &Kafka) -> Result<()> {
    let target = to.folder()?.join("data");
    fs::rename(from.folder()?.join("data"), &target).or_else(|_| from.save_data(&target))
}

/// Addresses as other nodes use them.
fn far(addresses: String) -> String {
    LossyLine::around().map(|line| addresses.replace("127.0.0.1", &line.host)).unwrap_or(addresses)
}

fn far_listeners(name: &str) -> Vec<String> {
    let Some(LossyLine { host, .. }) = LossyLine::around() else { return Vec::new() };
    vec![
        format!("listeners={name}://0.0.0.0:{{port}}"),
        format!("advertised.listeners={name}://{host}:{{port}}"),
    ]
}

impl MixedCluster {
    pub fn start(layout: Layout<'_>) -> Result<Self> {
        let cluster = Self::format(format!("mixed{:016}A", crate::ports::free()), layout)?;
        start_all(cluster.controllers.iter().chain(cluster.brokers.values())).map(|()| cluster)
    }

    /// A cluster with this id whose nodes are not started yet.
    pub fn format(id: String, layout: Layout<'_>) -> Result<Self> {
        let controllers: Vec<_> = (FIRST_CONTROLLER_ID..FIRST_CONTROLLER_ID + layout.controllers)
            .map(|id| (id, Kafka::new(release())))
            .collect();
        let voters: Vec<_> =
            controllers.iter().map(|(id, node)| format!("{id}@{}", far(node.address()))).collect();
        let mut cluster = Self {
            id,
            brokers: BTreeMap::new(),
            controllers: Vec::new(),
            voters: voters.join(","),
            properties: layout.properties.iter().map(ToString::to_string).collect(),
        };
        let is_downgraded = layout.is_joinable && release().version >= "4.2";
        let features: &[&str] = if is_downgraded { &["share.version=0", "streams.version=0"] } else { &[] };
        for (id, mut node) in controllers {
            let listeners = far_listeners("CONTROLLER");
            let listeners: Vec<_> = listeners.iter().map(String::as_str).collect();
            node.format_node("controller", features, &cluster.arguments(&id.to_string(), &listeners))?;
            cluster.controllers.push(node);
        }
        cluster.properties.extend(far_listeners("PLAINTEXT"));
        for (id, properties) in (1..).zip(layout.brokers) {
            cluster.format_broker(id, properties)?;
        }
        Ok(cluster)
    }

    fn properties<'a>(&'a self, first: &[&'a str], last: &[&'a str]) -> Vec<&'a str> {
        [first, &self.properties.iter().map(String::as_str).collect::<Vec<_>>(), last].concat()
    }

    fn arguments<'a>(&'a self, id: &'a str, properties: &[&'a str]) -> Vec<&'a str> {
        self.properties(&[id, &self.id, &self.voters], properties)
    }

    fn format_broker(&mut self, id: i32, properties: &[&str]) -> Result<()> {
        let mut node = Kafka::new(release());
        node.format_node("broker", &[], &self.arguments(&id.to_string(), properties))?;
        self.brokers.insert(id, node);
        Ok(())
    }

    /// Starts another broker of Kafka.
    pub fn add_kafka(&mut self, id: i32, properties: &[&str]) -> Result<()> {
        self.format_broker(id, properties)?;
        self.broker(id).restart()
    }

    /// Starts `strait broker --join` and waits until it answers.
    pub fn add_strait(&mut self, id: i32, properties: &[&str]) -> Result<()> {
        self.start_strait(Kafka::new(OURS), id, properties)
    }

    /// Starts Strait on the data of a stopped Kafka broker, or Kafka on that of Strait.
    pub fn replace_in_place(&mut self, id: i32) -> Result<()> {
        let old = self.brokers.remove(&id).context("no such broker")?;
        if old.release() == OURS {
            self.format_broker(id, &[])?;
            fs::remove_dir_all(self.broker(id).folder()?.join("data"))?;
            move_data(&old, self.broker(id))?;
            return self.broker(id).restart();
        }
        let new = Kafka::new(OURS);
        move_data(&old, &new)?;
        self.start_strait(new, id, &[])
    }

    fn start_strait(&mut self, mut broker: Kafka, id: i32, properties: &[&str]) -> Result<()> {
        let node_id = format!("node.id={id}");
        let controllers = format!("controller.quorum.bootstrap.servers={}", far(self.controller_addresses()));
        let properties =
            self.properties(&[&node_id, &controllers, "broker.heartbeat.interval.ms=500"], properties);
        let join = if self.brokers.is_empty() { self.controller_addresses() } else { self.addresses() };
        broker.join_at_restart(far(join))?;
        broker.launch(&properties).with_context(|| broker.log().unwrap_or_default())?;
        self.brokers.insert(id, broker);
        Ok(())
    }

    pub fn broker(&self, id: i32) -> &Kafka {
        &self.brokers[&id]
    }

    /// Of all brokers, separated by commas.
    pub fn addresses(&self) -> String {
        addresses(self.brokers.values())
    }

    pub fn controller_addresses(&self) -> String {
        addresses(&self.controllers)
    }

    /// Runs Kafka's tools in one JVM and gives what each printed. A line is a class, whose package is
    /// `org.apache.kafka.tools` unless it begins with `kafka.`, and its arguments without `--bootstrap-server`.
    pub fn tools(&self, lines: &[&str]) -> Result<Vec<String>> {
        let tool = |(index, line): (usize, &&str)| {
            let (class, arguments) = line.split_once(' ').unwrap_or((line, ""));
            let package = if class.starts_with("kafka.") { "" } else { "org.apache.kafka.tools." };
            let arguments = format!("--bootstrap-server {} {arguments}", self.addresses());
            let arguments = arguments.split_whitespace().map(str::to_owned).collect();
            Tool {
                name: index.to_string(),
                input: String::new(),
                class: format!("{package}{class}"),
                arguments,
            }
        };
        let steps: Vec<_> = lines.iter().enumerate().map(tool).collect();
        // The tools of Kafka 4.3.1 also serve older clusters, in which some of them have other classes.
        let of_release = if release().version > CURRENT.version { release() } else { CURRENT };
        let printed = tools::run_of(of_release, tempfile::tempdir()?.path(), &steps)?;
        for (line, printed) in lines.iter().zip(&printed) {
            ensure!(printed.ending == "exit 0", "{line}: {}: {}", printed.ending, printed.text);
        }
        Ok(printed.into_iter().map(|printed| printed.text).collect())
    }
}

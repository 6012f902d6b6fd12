//! A cluster of Apache Kafka's controllers with brokers of Kafka and of Strait, each a process of its own.

use std::collections::BTreeMap;
use std::{env, thread};

use anyhow::{Result, ensure};

use crate::kafka::{CURRENT, Kafka, Release};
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

/// The version of Kafka 4 that `STRAIT_JOINED_KAFKA` names; 4.3.1 by default.
fn release() -> Release {
    env::var("STRAIT_JOINED_KAFKA").map_or(CURRENT, |version| Release { version: version.leak(), ..CURRENT })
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

impl MixedCluster {
    pub fn start(layout: Layout<'_>) -> Result<Self> {
        let controllers: Vec<_> = (FIRST_CONTROLLER_ID..FIRST_CONTROLLER_ID + layout.controllers)
            .map(|id| (id, Kafka::new(release())))
            .collect();
        let voters: Vec<_> =
            controllers.iter().map(|(id, node)| format!("{id}@{}", node.address())).collect();
        let mut cluster = Self {
            id: format!("mixed{:016}A", crate::ports::free()),
            brokers: BTreeMap::new(),
            controllers: Vec::new(),
            voters: voters.join(","),
            properties: layout.properties.iter().map(ToString::to_string).collect(),
        };
        let is_downgraded = layout.is_joinable && release().version >= "4.2";
        let features: &[&str] = if is_downgraded { &["share.version=0", "streams.version=0"] } else { &[] };
        for (id, mut node) in controllers {
            node.format_node("controller", features, &cluster.arguments(&id.to_string(), &[]))?;
            cluster.controllers.push(node);
        }
        for (id, properties) in (1..).zip(layout.brokers) {
            cluster.format_broker(id, properties)?;
        }
        start_all(cluster.controllers.iter().chain(cluster.brokers.values()))?;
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
        let node_id = format!("node.id={id}");
        let controllers = format!("controller.quorum.bootstrap.servers={}", self.controller_addresses());
        let properties =
            self.properties(&[&node_id, &controllers, "broker.heartbeat.interval.ms=500"], properties);
        let join = if self.brokers.is_empty() { self.controller_addresses() } else { self.addresses() };
        let broker = Kafka::start_joined(join, &properties)?;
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
        let printed =
            tools::run(tempfile::tempdir()?.path(), &lines.iter().enumerate().map(tool).collect::<Vec<_>>())?;
        for (line, printed) in lines.iter().zip(&printed) {
            ensure!(printed.ending == "exit 0", "{line}: {}: {}", printed.ending, printed.text);
        }
        Ok(printed.into_iter().map(|printed| printed.text).collect())
    }
}

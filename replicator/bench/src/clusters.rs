//! Source and target of a benchmark.

use std::time::Duration;

use serde::Serialize;
use strait_client::{BrokerError, ClientConfig, Cluster};
use strait_wire::codec::Request;
use strait_wire::error_code::ErrorCode;
use strait_wire::ids::Uuid;
use strait_wire::message::delete_topics::{DeleteTopicState, DeleteTopicsRequest};

use crate::delay_line::DelayLine;
use crate::error::BenchError;
use crate::peers::{Peer, Peers, Site};
use crate::process;

const DELETE_TIMEOUT_MS: i32 = 30_000;
/// Records are deleted before the page cache fills up.
const SHORT_LOGS: [&str; 4] = [
    "log.segment.bytes=16777216",
    "log.retention.bytes=16777216",
    "log.retention.check.interval.ms=100",
    "log.initial.task.delay.ms=0",
];

/// The cluster that a copier reaches through a delay line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum FarSide {
    Source,
    Target,
}

impl FarSide {
    pub fn name(self) -> &'static str {
        match self {
            Self::Source => "source",
            Self::Target => "target",
        }
    }
}

/// One side: how to reach it, and its process when it is ours.
pub(crate) struct Side<'a> {
    pub(crate) address: String,
    pub(crate) cluster: Cluster,
    peer: Option<Peer<'a>>,
    line: Option<DelayLine>,
}

pub(crate) struct Clusters<'a> {
    pub(crate) source: Side<'a>,
    pub(crate) target: Side<'a>,
}

impl<'a> Clusters<'a> {
    pub(crate) async fn open(peers: &'a Peers, site: &Site) -> Result<Self, BenchError> {
        if let Some((source, target)) = &site.running {
            let (source, target) = (source.clone(), target.clone());
            return Ok(Self {
                source: Side::open(source, None).await?,
                target: Side::open(target, None).await?,
            });
        }
        tracing::info!("starting two Kafka clusters");
        let (source, source_address) = peers.start_broker("source")?;
        let (target, target_address) = peers.start_broker("target")?;
        Ok(Self {
            source: Side::open(source_address, Some(source)).await?,
            target: Side::open(target_address, Some(target)).await?,
        })
    }

    /// Two new clusters that can also be reached through delay lines.
    pub(crate) async fn with_lines(peers: &'a Peers, window: usize) -> Result<Self, BenchError> {
        let start = async |name, properties: &[&str]| {
            let (peer, address, line) = peers.start_with_line(name, window, properties)?;
            Side::open(address, Some(peer)).await.map(|side| Side { line: Some(line), ..side })
        };
        Ok(Self { source: start("source", &[]).await?, target: start("target", &SHORT_LOGS).await? })
    }

    /// Of source and target, for a copier.
    pub(crate) fn addresses(&self, far: Option<FarSide>) -> [String; 2] {
        [(&self.source, FarSide::Source), (&self.target, FarSide::Target)].map(|(side, name)| {
            match &side.line {
                Some(line) if far == Some(name) => format!("127.0.0.1:{}", line.port()),
                _ => side.address.clone(),
            }
        })
    }

    pub(crate) fn set_round_trip(&self, round_trip: Duration) {
        self.lines().for_each(|line| line.set_round_trip(round_trip));
    }

    pub(crate) fn line_bytes(&self) -> u64 {
        self.lines().map(DelayLine::bytes).sum()
    }

    fn lines(&self) -> impl Iterator<Item = &DelayLine> {
        self.source.line.iter().chain(&self.target.line)
    }

    /// Deletes what a copier made: every topic with `alias` in its name, on both sides.
    pub(crate) async fn clean(&self, alias: &str) -> Result<(), BenchError> {
        delete_containing(&self.source.cluster, alias).await?;
        delete_containing(&self.target.cluster, alias).await
    }
}

impl<'a> Side<'a> {
    async fn open(address: String, peer: Option<Peer<'a>>) -> Result<Self, BenchError> {
        let cluster = connect(&address, Duration::from_secs(60)).await?;
        Ok(Self { address, cluster, peer, line: None })
    }

    /// CPU time of the broker's process so far, when it is ours.
    pub(crate) fn cpu_seconds(&self) -> Result<Option<f64>, BenchError> {
        self.peer.as_ref().map(|peer| process::cpu_seconds(peer.pid)).transpose()
    }
}

pub(crate) async fn connect(address: &str, operation_timeout: Duration) -> Result<Cluster, BenchError> {
    let config = ClientConfig {
        bootstrap: vec![address.to_owned()],
        client_id: "strait-bench".to_owned(),
        operation_timeout,
        ..ClientConfig::default()
    };
    Ok(Cluster::connect(config).await?)
}

/// Deletes every topic with `part` in its name.
pub(crate) async fn delete_containing(cluster: &Cluster, part: &str) -> Result<(), BenchError> {
    let metadata = cluster.refresh(None).await?;
    let names: Vec<String> = metadata.topics.keys().filter(|name| name.contains(part)).cloned().collect();
    if names.is_empty() {
        return Ok(());
    }
    let topics = names.iter().map(|name| DeleteTopicState { name: Some(name.clone()), topic_id: Uuid::ZERO });
    let topics = topics.collect();
    let request = DeleteTopicsRequest { topics, topic_names: names, timeout_ms: DELETE_TIMEOUT_MS };
    let response = cluster.controller().await?.call(&request).await?;
    for answer in response.responses {
        let code = ErrorCode(answer.error_code);
        if !code.is_ok() && code != ErrorCode::UNKNOWN_TOPIC_OR_PARTITION {
            let error = BrokerError { code, message: answer.error_message };
            let topic = answer.name.unwrap_or_default();
            return Err(BenchError::Broker { api: DeleteTopicsRequest::KEY, topic, error });
        }
    }
    Ok(())
}

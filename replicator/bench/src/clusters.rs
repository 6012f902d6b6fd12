//! Source and target of a benchmark.

use std::path::Path;
use std::time::Duration;

use serde::Serialize;
use strait_client::{BrokerError, ClientConfig, Cluster, Security, TlsConfig, Trust};
use strait_wire::codec::Request;
use strait_wire::error_code::ErrorCode;
use strait_wire::ids::Uuid;
use strait_wire::message::delete_topics::{DeleteTopicState, DeleteTopicsRequest};

use crate::certificate::Certificate;
use crate::delay_line::DelayLine;
use crate::error::BenchError;
use crate::peers::{Peer, Peers, Site};
use crate::process;
use crate::removal::wait_until_removed;
use crate::replicas::Replicas;
use crate::slow_acknowledgements::SlowAcknowledgements;

const DELETE_TIMEOUT_MS: i32 = 30_000;
/// Kafka otherwise removes no files in its first 30 seconds.
const PROMPT_REMOVAL: &str = "log.initial.task.delay.ms=0";
/// All of Strait's flows share this topic on the target.
const STATE_TOPIC: &str = "__strait_state";
/// Records are deleted before the page cache fills up.
const SHORT_LOGS: [&str; 4] = [
    "log.segment.bytes=16777216",
    "log.retention.bytes=16777216",
    "log.retention.check.interval.ms=100",
    PROMPT_REMOVAL,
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

/// What lies between the copiers and the clusters. The benchmark's own clients connect directly.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Network {
    pub tls: bool,
    /// The round-trip time to the source, and the bytes that a connection carries in it.
    pub source_line: Option<(Duration, usize)>,
    /// The least time that the target takes for a produce request.
    pub acknowledgement: Option<Duration>,
    /// The target has this many brokers, each with a replica of every partition. This excludes `acknowledgement`.
    pub target_replicas: Option<u8>,
}

/// One side: how to reach it, and its brokers when they are ours.
pub(crate) struct Side<'a> {
    pub(crate) address: String,
    pub(crate) cluster: Cluster,
    brokers: Vec<Peer<'a>>,
    line: Option<DelayLine>,
    /// The port of all copiers, if it is not that of `address`.
    copier_port: Option<u16>,
}

pub(crate) struct Clusters<'a> {
    pub(crate) source: Side<'a>,
    pub(crate) target: Side<'a>,
    certificate: Option<Certificate>,
    _acknowledgements: Option<SlowAcknowledgements>,
}

impl<'a> Clusters<'a> {
    pub(crate) async fn open(peers: &'a Peers, site: &Site) -> Result<Self, BenchError> {
        if let Some((source, target)) = &site.running {
            let (source, target) = (source.clone(), target.clone());
            return Ok(Self::of(
                Side::open(source, Vec::new()).await?,
                Side::open(target, Vec::new()).await?,
            ));
        }
        tracing::info!("starting two Kafka clusters");
        let (source, source_address) = peers.start_broker("source", &[PROMPT_REMOVAL.to_owned()])?;
        let (target, target_address) = peers.start_broker("target", &[PROMPT_REMOVAL.to_owned()])?;
        Ok(Self::of(
            Side::open(source_address, vec![source]).await?,
            Side::open(target_address, vec![target]).await?,
        ))
    }

    fn of(source: Side<'a>, target: Side<'a>) -> Self {
        Self { source, target, certificate: None, _acknowledgements: None }
    }

    /// Two clusters that copiers reach through `network`.
    pub(crate) async fn behind(peers: &'a Peers, site: &Site, network: Network) -> Result<Self, BenchError> {
        if network == Network::default() {
            return Self::open(peers, site).await;
        }
        if site.running.is_some() {
            return Err(BenchError::NeedsOwnBrokers);
        }
        if network.target_replicas.is_some() && network.acknowledgement.is_some() {
            return Err(BenchError::ReplicasBehindProxy);
        }
        tracing::info!("starting two Kafka clusters");
        let certificate = network.tls.then(|| Certificate::make(peers.folder())).transpose()?;
        let mut properties = vec![PROMPT_REMOVAL.to_owned()];
        properties.extend(certificate.iter().flat_map(Certificate::broker_properties));
        let protocol = if network.tls { "SSL" } else { "PLAINTEXT" };
        let (peer, address, port, line) =
            peers.start_with_listener("source", protocol, properties.clone(), |port| {
                let Some((round_trip, window)) = network.source_line else { return Ok((port, None)) };
                let line = DelayLine::start(port, window).map_err(BenchError::DelayLine)?;
                line.set_round_trip(round_trip);
                Ok((line.port(), Some(line)))
            })?;
        let source = Side { line, copier_port: Some(port), ..Side::open(address, vec![peer]).await? };
        let protocol = if network.acknowledgement.is_some() { "PLAINTEXT" } else { protocol };
        properties.extend(
            network.target_replicas.into_iter().flat_map(|count| Replicas(count).broker_properties()),
        );
        let (peer, address, port, proxy) =
            peers.start_with_listener("target", protocol, properties.clone(), |port| {
                let Some(wait) = network.acknowledgement else { return Ok((port, None)) };
                let tls = certificate.as_ref().map(Certificate::acceptor).transpose()?;
                let proxy =
                    SlowAcknowledgements::start(port, wait, tls).map_err(BenchError::SlowAcknowledgements)?;
                Ok((proxy.port, Some(proxy)))
            })?;
        let mut brokers = vec![peer];
        for id in 2..=network.target_replicas.unwrap_or(1) {
            brokers.push(peers.join(&brokers[0], id, protocol, &properties)?);
        }
        let target = Side { copier_port: Some(port), ..Side::open(address, brokers).await? };
        Ok(Self { source, target, certificate, _acknowledgements: proxy })
    }

    /// The certificate that copiers must trust, if they connect with TLS.
    pub(crate) fn ca_file(&self) -> Option<&Path> {
        self.certificate.as_ref().map(|certificate| certificate.pem_file.as_path())
    }

    /// CPU time of all brokers so far, when they are ours.
    pub(crate) fn cpu_seconds(&self) -> Result<Option<f64>, BenchError> {
        Ok(self.source.cpu_seconds()?.zip(self.target.cpu_seconds()?).map(|(source, target)| source + target))
    }

    /// Two new clusters that can also be reached through delay lines.
    pub(crate) async fn with_lines(peers: &'a Peers, window: usize) -> Result<Self, BenchError> {
        let start = async |name, properties: &[&str]| {
            let properties = properties.iter().map(|property| (*property).to_owned()).collect();
            let (peer, address, _, line) =
                peers.start_with_listener(name, "PLAINTEXT", properties, |port| {
                    DelayLine::start(port, window)
                        .map(|line| (line.port(), line))
                        .map_err(BenchError::DelayLine)
                })?;
            Side::open(address, vec![peer]).await.map(|side| Side { line: Some(line), ..side })
        };
        Ok(Self::of(start("source", &[PROMPT_REMOVAL]).await?, start("target", &SHORT_LOGS).await?))
    }

    /// Of source and target, for a copier.
    pub(crate) fn addresses(&self, far: Option<FarSide>) -> [String; 2] {
        [(&self.source, FarSide::Source), (&self.target, FarSide::Target)].map(|(side, name)| {
            let line = side.line.as_ref().filter(|_| far == Some(name)).map(DelayLine::port);
            line.or(side.copier_port).map_or_else(|| side.address.clone(), |port| format!("127.0.0.1:{port}"))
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

    /// Deletes every topic with `part` in its name, on both sides. Brokers that are ours also lose Strait's state topic,
    /// so that the next copier finds them as the last one did.
    pub(crate) async fn clean(&self, part: &str) -> Result<(), BenchError> {
        tokio::try_join!(self.source.delete(part), self.target.delete(part))?;
        if self.target.brokers.is_empty() { Ok(()) } else { self.target.delete(STATE_TOPIC).await }
    }
}

impl<'a> Side<'a> {
    async fn open(address: String, brokers: Vec<Peer<'a>>) -> Result<Self, BenchError> {
        let cluster = connect(&address, Duration::from_secs(60)).await?;
        Ok(Self { address, cluster, brokers, line: None, copier_port: None })
    }

    /// CPU time of the brokers' processes so far, when they are ours.
    pub(crate) fn cpu_seconds(&self) -> Result<Option<f64>, BenchError> {
        let seconds: Result<f64, BenchError> =
            self.brokers.iter().map(|broker| process::cpu_seconds(broker.pid)).sum();
        Ok((!self.brokers.is_empty()).then_some(seconds?))
    }

    /// Deletes every topic with `part` in its name, and waits until the brokers that are ours have removed the files.
    async fn delete(&self, part: &str) -> Result<(), BenchError> {
        let topics = delete_containing(&self.cluster, part).await?;
        for broker in &self.brokers {
            wait_until_removed(&broker.folder(), &topics).await?;
        }
        Ok(())
    }
}

pub(crate) async fn connect(address: &str, operation_timeout: Duration) -> Result<Cluster, BenchError> {
    connect_trusting(address, operation_timeout, None).await
}

/// With TLS if there is a certificate to trust.
pub(crate) async fn connect_trusting(
    address: &str,
    operation_timeout: Duration,
    ca_file: Option<&Path>,
) -> Result<Cluster, BenchError> {
    let tls =
        ca_file.map(|file| TlsConfig { trust: Trust::Files(vec![file.to_owned()]), ..TlsConfig::default() });
    let config = ClientConfig {
        security: Security { tls, ..Security::default() },
        bootstrap: vec![address.to_owned()],
        client_id: "strait-bench".to_owned(),
        operation_timeout,
        ..ClientConfig::default()
    };
    Ok(Cluster::connect(config).await?)
}

/// Deletes every topic with `part` in its name, and returns their names.
pub(crate) async fn delete_containing(cluster: &Cluster, part: &str) -> Result<Vec<String>, BenchError> {
    let metadata = cluster.refresh(None).await?;
    let names: Vec<String> = metadata.topics.keys().filter(|name| name.contains(part)).cloned().collect();
    if names.is_empty() {
        return Ok(names);
    }
    let topics = names.iter().map(|name| DeleteTopicState { name: Some(name.clone()), topic_id: Uuid::ZERO });
    let topics = topics.collect();
    let request = DeleteTopicsRequest { topics, topic_names: names.clone(), timeout_ms: DELETE_TIMEOUT_MS };
    let response = cluster.controller().await?.call(&request).await?;
    for answer in response.responses {
        let code = ErrorCode(answer.error_code);
        if !code.is_ok() && code != ErrorCode::UNKNOWN_TOPIC_OR_PARTITION {
            let error = BrokerError { code, message: answer.error_message };
            let topic = answer.name.unwrap_or_default();
            return Err(BenchError::Broker { api: DeleteTopicsRequest::KEY, topic, error });
        }
    }
    Ok(names)
}

//! Connects to each bootstrap address and each broker of a cluster, logs in, and measures the round trip.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::join_all;
use strait_client::{Broker, ClientConfig, Connection, ConnectionError};
use strait_replicator_flow::configuration::{Cluster, Sasl};
use strait_wire::message::metadata::{MetadataRequest, MetadataResponse};
use tokio::time::Instant;

use super::diagnosis::{Origin, diagnose};
use super::features::{Api, missing_at};
use super::report::{Finding, Level};
use super::services::Service;

/// Somebody waits for the check, so it is less patient than a flow.
const TIME_LIMIT: Duration = Duration::from_secs(15);
/// The shortest of these round trips counts, because a broker's first answer is slow.
const ROUND_TRIPS: usize = 3;

/// A cluster that has answered.
pub(super) struct Connected {
    pub(super) config: ClientConfig,
    pub(super) connection: Connection,
    /// Whether every broker is reachable, as a request to all of them needs.
    pub(super) is_complete: bool,
    pub(super) broker_ids: BTreeSet<i32>,
    pub(super) service: Option<Service>,
    /// The requests that it does not offer.
    pub(super) missing: BTreeSet<Api>,
}

pub(super) async fn connect(alias: &str, cluster: &Cluster) -> (Option<Connected>, Vec<Finding>) {
    let config = cluster.client_config();
    let config = ClientConfig {
        connect_timeout: config.connect_timeout.min(TIME_LIMIT),
        request_timeout: config.request_timeout.min(TIME_LIMIT),
        operation_timeout: TIME_LIMIT,
        ..config
    };
    let failure = |level, check, origin, error: &ConnectionError| {
        let (cause, fix) = diagnose(alias, cluster, origin, error);
        Finding::new(level, alias, check, format!("{cause}: {error}")).with_fix(fix)
    };
    let attempts = join_all(config.bootstrap.iter().map(|address| open(&config, address))).await;
    let level = if attempts.iter().any(Result::is_ok) { Level::Warning } else { Level::Failure };
    let errors = attempts.iter().filter_map(|attempt| attempt.as_ref().err());
    let mut findings: Vec<Finding> =
        errors.map(|error| failure(level, "connection", Origin::Bootstrap, error)).collect();
    let mut answers = attempts.into_iter().flatten();
    let Some((connection, metadata, _)) = answers.next() else { return (None, findings) };
    let id = metadata.cluster_id.as_deref().unwrap_or("unknown");
    findings.push(Finding::new(
        Level::Ok,
        alias,
        "connection",
        format!("connected by {} to cluster id {id}", protocol(cluster)),
    ));
    if let Some((other, ..)) = answers.find(|(_, other, _)| other.cluster_id != metadata.cluster_id) {
        let found = format!("{} and {} belong to different clusters", connection.address(), other.address());
        findings.push(
            Finding::new(Level::Failure, alias, "connection", found)
                .with_fix(format!("Remove the wrong address from clusters.{alias}.bootstrap.")),
        );
    }
    if cluster.sasl.is_some() && cluster.tls.is_none() {
        let found = "SASL is used without TLS, so others on the network can read the login and the records"
            .to_owned();
        findings.push(
            Finding::new(Level::Warning, alias, "connection", found)
                .with_fix(format!("Use a SASL_SSL listener, and add [clusters.{alias}.tls].")),
        );
    }
    findings.extend(cluster.sasl.iter().flat_map(|sasl| login_warnings(alias, sasl)));
    let brokers = metadata.brokers.iter().map(|broker| Broker {
        id: broker.node_id,
        host: broker.host.clone(),
        port: broker.port,
        rack: None,
    });
    let brokers: Vec<(i32, String)> = brokers.map(|broker| (broker.id, broker.address())).collect();
    let attempts = join_all(brokers.iter().map(|(_, address)| open(&config, address))).await;
    let is_complete = attempts.iter().all(Result::is_ok);
    findings.extend(brokers.iter().zip(attempts).map(|((id, address), attempt)| match attempt {
        Ok((_, answer, _)) if answer.cluster_id != metadata.cluster_id => {
            let found = format!("the advertised address {address} of broker {id} leads to another cluster");
            Finding::new(Level::Failure, alias, "broker", found)
                .with_fix(format!("Correct advertised.listeners of broker {id}."))
        }
        Ok((.., round_trip)) => {
            let found = format!(
                "broker {id} at {address} answers with a round trip of {:.1} ms",
                round_trip.as_secs_f64() * 1e3
            );
            Finding::new(Level::Ok, alias, "broker", found)
        }
        Err(error) => failure(Level::Failure, "broker", Origin::Advertised(*id), &error),
    }));
    let advertised = brokers.iter().map(|(_, address)| address);
    let service = config.bootstrap.iter().chain(advertised).find_map(|address| Service::at(address));
    let missing = missing_at(&connection);
    let broker_ids = brokers.iter().map(|(id, _)| *id).collect();
    (Some(Connected { config, connection, is_complete, broker_ids, service, missing }), findings)
}

fn login_warnings(alias: &str, sasl: &Sasl) -> Vec<Finding> {
    let warning =
        |found: &str, fix| Finding::new(Level::Warning, alias, "connection", found.to_owned()).with_fix(fix);
    let mut warnings = Vec::new();
    if sasl.token_endpoint.as_ref().is_some_and(|url| url.starts_with("http://")) {
        warnings.push(warning(
            "the token endpoint is used without TLS, so others on the network can read the credentials and the token",
            format!("Use an https:// URL in clusters.{alias}.sasl.token_endpoint."),
        ));
    }
    if sasl.is_aws_iam() {
        warnings.push(warning(
            "Kafka's ACLs do not apply to IAM identities, so a failover cannot close this cluster to their producers",
            "Before a failover, stop these producers or deny kafka-cluster:WriteData in their IAM policies.".to_owned(),
        ));
    }
    warnings
}

/// A listener that expects SASL accepts a connection without it, and closes it only at the first real request.
async fn open(
    config: &ClientConfig,
    address: &str,
) -> Result<(Connection, MetadataResponse, Duration), ConnectionError> {
    let connection = Connection::open(config, address).await?;
    let request = MetadataRequest {
        topics: Some(Vec::new()),
        allow_auto_topic_creation: false,
        ..MetadataRequest::default()
    };
    let (mut metadata, mut shortest) = (MetadataResponse::default(), Duration::MAX);
    for _ in 0..ROUND_TRIPS {
        let sent_at = Instant::now();
        metadata = connection.call(&request).await?;
        shortest = shortest.min(sent_at.elapsed());
    }
    Ok((connection, metadata, shortest))
}

fn protocol(cluster: &Cluster) -> String {
    match (&cluster.sasl, cluster.tls.is_some()) {
        (None, false) => "PLAINTEXT".to_owned(),
        (None, true) => "SSL".to_owned(),
        (Some(sasl), false) => format!("SASL_PLAINTEXT with {}", sasl.mechanism.name()),
        (Some(sasl), true) => format!("SASL_SSL with {}", sasl.mechanism.name()),
    }
}

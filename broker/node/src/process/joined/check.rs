//! What would keep this broker from working in a cluster: the metadata is checked, and the other brokers are asked.

use std::time::Duration;

use strait_broker_core::metadata::{Applicant, ClusterImage, Finding, FolderOrigin, SHARED_CONFIGS};
use strait_broker_core::topic_config::broker_setting;
use strait_client::{ClientConfig, Connection, ConnectionError};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult as Config,
};
use strait_wire::message::fetch::{FetchPartition, FetchRequest, FetchTopic};
use tokio::task::JoinSet;

use crate::process::identity::Identity;
use crate::settings::broker_keys::BROKER_RACK;
use crate::settings::{SettingError, Settings};
use crate::state::metadata::BROKER_RESOURCE;
use crate::system::clock::now_ms;

const TIMEOUT: Duration = Duration::from_secs(5);
/// The last version of Fetch with names of topics.
const FETCH_BY_NAME: i16 = 12;
/// `ConfigSource`: the broker's file, and defaults. What is dynamic reaches this broker by the metadata.
const STATIC_SOURCES: [i8; 2] = [4, 5];
const LISTENER_CONFIGS: [&str; 2] = ["inter.broker.listener.name", "security.inter.broker.protocol"];

pub(super) fn applicant(
    settings: &Settings,
    stored: Option<&Identity>,
    origin: FolderOrigin,
) -> Result<Applicant, SettingError> {
    Ok(Applicant {
        node_id: settings.node_id(),
        directory_id: stored.map(|identity| identity.directory_id),
        origin,
        listeners: settings
            .listeners()?
            .into_iter()
            .map(|listener| (listener.name, listener.protocol as i16))
            .collect(),
        inter_broker_listener: settings.inter_broker_listener(),
        has_rack: !settings.text(BROKER_RACK).is_empty(),
        now_ms: now_ms(),
    })
}

/// Connects to each running broker as a follower would. Of findings with one remedy the first is kept.
pub(super) async fn ask_brokers(
    settings: &Settings,
    applicant: &Applicant,
    image: &ClusterImage,
) -> Result<Vec<Finding>, SettingError> {
    let config =
        ClientConfig { connect_timeout: TIMEOUT, request_timeout: TIMEOUT, ..settings.broker_client()? };
    let mut asked = JoinSet::new();
    for broker in applicant.peers(image) {
        let Some(endpoint) = broker.endpoint(&applicant.inter_broker_listener) else { continue };
        let (config, address, id, own_id) =
            (config.clone(), endpoint.address(), broker.broker_id, applicant.node_id);
        asked.spawn(async move { (id, ask(&config, &address, id, own_id).await) });
    }
    let mut answers = asked.join_all().await;
    answers.sort_by_key(|(id, _)| *id);
    let mut findings: Vec<Finding> = Vec::new();
    for finding in answers.into_iter().flat_map(|(id, answer)| judge(settings, image, id, answer)) {
        if findings.iter().all(|known| known.remedy != finding.remedy) {
            findings.push(finding);
        }
    }
    Ok(findings)
}

struct Answer {
    may_replicate: bool,
    /// Empty without the permission to describe them.
    configs: Vec<Config>,
}

async fn ask(config: &ClientConfig, address: &str, id: i32, own_id: i32) -> Result<Answer, ConnectionError> {
    let connection = Connection::open(config, address).await?;
    // No topic can have this name. A follower's permission is checked first.
    let topic = FetchTopic {
        topic: "?".to_owned(),
        partitions: vec![FetchPartition::default()],
        ..Default::default()
    };
    let fetch = FetchRequest { replica_id: own_id, topics: vec![topic], ..Default::default() };
    let fetched = connection.call_at(&fetch, FETCH_BY_NAME).await?.responses;
    let may_replicate = !fetched
        .iter()
        .flat_map(|topic| &topic.partitions)
        .any(|partition| ErrorCode(partition.error_code).is_authorization());
    let names = SHARED_CONFIGS.iter().chain(&LISTENER_CONFIGS).map(ToString::to_string).collect();
    let resource = DescribeConfigsResource {
        resource_type: BROKER_RESOURCE,
        resource_name: id.to_string(),
        configuration_keys: Some(names),
    };
    let described =
        connection.call(&DescribeConfigsRequest { resources: vec![resource], ..Default::default() }).await?;
    Ok(Answer {
        may_replicate,
        configs: described.results.into_iter().flat_map(|result| result.configs).collect(),
    })
}

fn judge(
    settings: &Settings,
    image: &ClusterImage,
    id: i32,
    answer: Result<Answer, ConnectionError>,
) -> Vec<Finding> {
    vec![match answer {
        Err(error) if error.is_unauthorized() || matches!(error, ConnectionError::Tls { .. }) => {
            Finding::error(
                format!("broker {id}: {error}"),
                "correct the TLS and SASL settings of the inter-broker listener",
            )
        }
        // It may have stopped a moment ago.
        Err(error) => Finding::warning(
            format!("broker {id}: {error}"),
            format!("make sure that broker {id} is reachable from this machine"),
        ),
        Ok(Answer { may_replicate: false, .. }) => Finding::error(
            format!("broker {id} does not authorize this broker to replicate (ClusterAction on the cluster)"),
            "run `kafka-acls --add --cluster --operation ClusterAction --allow-principal User:NAME`",
        ),
        Ok(Answer { configs, .. }) if configs.is_empty() => Finding::warning(
            format!(
                "could not read the configuration of broker {id}, so authorizer.class.name, super.users and the defaults were not compared"
            ),
            "grant this broker's principal DescribeConfigs on the cluster",
        ),
        Ok(Answer { configs, .. }) => {
            let differences = configs.iter().filter_map(|config| compare_config(settings, image, id, config));
            return differences.chain(compare_listener(settings, id, &configs)).collect();
        }
    }]
}

fn compare_config(settings: &Settings, image: &ClusterImage, id: i32, config: &Config) -> Option<Finding> {
    let name = config.name.as_str();
    if !SHARED_CONFIGS.contains(&name) || !STATIC_SOURCES.contains(&config.config_source) {
        return None;
    }
    let given = settings.given_by_name(name);
    // Kafka hides the values of a plug-in's keys, such as super.users.
    if config.is_sensitive {
        let problem = format!("broker {id} sets {name}, and this broker does not");
        return given
            .is_none()
            .then(|| Finding::warning(problem, format!("copy {name} from that broker's server.properties")));
    }
    let ours = given.or_else(|| broker_setting(name)?.0.default).unwrap_or(settings.text_by_name(name));
    Finding::of_config(image, name, ours.trim(), id, config.value.as_deref().unwrap_or_default())
}

/// The metadata does not say at which listener a broker looks for its leaders.
fn compare_listener(settings: &Settings, id: i32, configs: &[Config]) -> Option<Finding> {
    let value = |name: &&str| {
        configs.iter().find(|config| config.name == *name)?.value.as_deref().filter(|value| !value.is_empty())
    };
    let theirs = LISTENER_CONFIGS.iter().find_map(value)?;
    let is_missing =
        !settings.listeners().ok()?.iter().any(|listener| listener.name.eq_ignore_ascii_case(theirs));
    is_missing.then(|| {
        Finding::error(
            format!(
                "broker {id} uses the inter-broker listener {theirs}, which this broker does not have, so \
                 it could not replicate from this broker"
            ),
            format!("add {theirs} to listeners and set inter.broker.listener.name={theirs}"),
        )
    })
}

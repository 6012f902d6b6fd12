//! Asks a target, in dry runs of CreateTopics, whether it would create a flow's topics, and with which configs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use strait_client::{BrokerError, ClientError, Cluster, ErrorCode, NewTopic};
use strait_replicator_core::topic_plan::{
    Attempt, BrokerDefaults, RemoteConfigs, SourceTopic, TopicAction, TopicRules, Trial, Verdict, plan,
};
use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::create_topic::is_about_settings;
use strait_replicator_flow::flow::config_entry;
use strait_replicator_flow::state_topic::new_state_topic;
use strait_replicator_flow::topic_names::{CURRENT, KNOWN, WITHOUT_UNDERSCORES};
use tokio::time::timeout;

use super::connections::Connected;
use super::report::{Finding, Level, MatchingTopic, some_of};
use super::selection::Listing;

/// For all dry runs of one flow.
const TIME_LIMIT: Duration = Duration::from_secs(30);
/// These errors say nothing about the topic.
const TRANSIENT: [ErrorCode; 3] =
    [ErrorCode::THROTTLING_QUOTA_EXCEEDED, ErrorCode::REQUEST_TIMED_OUT, ErrorCode::NOT_CONTROLLER];

/// The configs that the target refuses, with its reasons, or why it refuses the whole topic.
type Outcome = Result<BTreeMap<String, String>, BrokerError>;
/// A number of partitions and configs. Topics that have them in common share a dry run.
type Shape = (i32, BTreeMap<String, String>);

/// `existing` is what the target lists.
pub(super) async fn check(
    flow: &Flow,
    topics: &[MatchingTopic],
    [source, target]: [&Connected; 2],
    existing: &Listing,
) -> Vec<Finding> {
    let what = format!("whether {} would create all topics of the flow", flow.target);
    let untested = |reason: &str| Finding::untested(&flow.id(), "topics", &what, reason);
    if !source.is_complete || !target.is_complete {
        return vec![untested("not all brokers are reachable")];
    }
    let (mut findings, mut outcomes) = (Vec::new(), Vec::new());
    let asked = async {
        let topics = describe(&Cluster::connect(source.config.clone()).await?, topics).await?;
        findings.extend(target.service.iter().flat_map(|service| service.with_partitions(flow, &topics)));
        let cluster = Cluster::connect(target.config.clone()).await?;
        if !KNOWN.iter().any(|names| existing.topics.contains_key(names.state)) {
            findings.extend(state_topic(flow, &cluster).await?);
        }
        for ((partitions, configs), names) in to_create(flow, topics, existing, &mut findings) {
            let (name, replication_factor) = (names[0].clone(), flow.replication_factor);
            let topic = NewTopic { name, partitions, replication_factor, configs };
            match try_configs(&cluster, topic).await? {
                // Kafka charges dry runs to the quota for controller mutations, which the daemon needs too.
                Err(error) if TRANSIENT.contains(&error.code) => {
                    findings.push(untested(&format!("it is busy: {error}")));
                    break;
                }
                outcome => outcomes.push((names, outcome)),
            }
        }
        Ok::<_, ClientError>(())
    };
    let obstacle = match timeout(TIME_LIMIT, asked).await {
        Ok(asked) => asked.err().map(|error| untested(&format!("a request failed: {error}"))),
        Err(_) => Some(untested(&format!("that took longer than {TIME_LIMIT:?}"))),
    };
    findings.extend(judge(flow, &outcomes));
    findings.extend(obstacle);
    findings
}

/// A topic whose configs are hidden has none, and the flow would create its remote topic without any too.
pub(super) async fn describe(
    source: &Cluster,
    topics: &[MatchingTopic],
) -> Result<Vec<SourceTopic>, ClientError> {
    let names = Vec::from_iter(topics.iter().map(|one| one.topic.clone()));
    let mut described = BTreeMap::from_iter(source.describe_topic_configs(&names).await?);
    let topics = topics.iter().map(|one| {
        let configs = described.remove(&one.topic).and_then(Result::ok);
        SourceTopic {
            name: one.topic.clone(),
            remote_name: one.remote_topic.clone(),
            partitions: i32::try_from(one.partitions).unwrap_or(i32::MAX),
            configs: configs.map(|configs| configs.into_iter().map(config_entry).collect()),
        }
    });
    Ok(topics.collect())
}

/// What the flow would do at an empty target.
pub(super) fn planned(flow: &Flow, mut topics: Vec<SourceTopic>) -> Vec<TopicAction> {
    let Ok(configs) = flow.config_rules() else { return Vec::new() };
    let remote =
        RemoteConfigs { configs: None, set_by_flow: &BTreeSet::new(), defaults: &BrokerDefaults::default() };
    for entries in topics.iter_mut().filter_map(|topic| topic.configs.as_mut()) {
        *entries = configs.protecting_records(entries, remote);
    }
    plan(&topics, &BTreeMap::new(), &TopicRules { replication_factor: flow.replication_factor, configs })
}

/// The remote topics that the flow would create. Those that it would not even try are added to `findings`.
fn to_create(
    flow: &Flow,
    topics: Vec<SourceTopic>,
    existing: &Listing,
    findings: &mut Vec<Finding>,
) -> BTreeMap<Shape, Vec<String>> {
    let mut shapes = BTreeMap::<Shape, Vec<String>>::new();
    for action in planned(flow, topics) {
        match action {
            TopicAction::Create { remote_topic, partitions, configs, .. }
                if !existing.topics.contains_key(&remote_topic) =>
            {
                shapes.entry((partitions, configs)).or_default().push(remote_topic);
            }
            TopicAction::Conflict { remote_topic, conflict } => findings.push(
                Finding::new(
                    Level::Failure,
                    &flow.id(),
                    "topics",
                    format!("nothing is copied to {remote_topic}: {conflict}"),
                )
                .with_fix("Choose another name in `remote_topic_names`.".to_owned()),
            ),
            _ => {}
        }
    }
    shapes
}

/// Returns the target's objection. A missing permission is none, because the test of permissions reports it.
async fn dry_run(target: &Cluster, topic: NewTopic) -> Result<Option<BrokerError>, ClientError> {
    let error =
        target.create_topics(vec![topic], true).await?.into_iter().find_map(|(_, result)| result.err());
    Ok(error.filter(|error| !error.code.is_authorization() && error.code != ErrorCode::TOPIC_ALREADY_EXISTS))
}

/// Leaves configs out as the flow would. A trial ends after about one request for each config.
async fn try_configs(target: &Cluster, topic: NewTopic) -> Result<Outcome, ClientError> {
    let mut trial = Trial::new(topic.configs.clone());
    loop {
        let Attempt { settings: configs, validate_only: is_single_config } = trial.attempt();
        match dry_run(target, NewTopic { configs, ..topic.clone() }).await? {
            None if is_single_config => trial.on_valid(),
            None => return Ok(Ok(trial.refused().clone())),
            Some(error)
                if is_about_settings(&error) && trial.on_refused(&error.to_string()) == Verdict::Ask => {}
            Some(error) => return Ok(Err(error)),
        }
    }
}

async fn state_topic(flow: &Flow, target: &Cluster) -> Result<Option<Finding>, ClientError> {
    let brokers = target.metadata().await.brokers.len();
    let named = |name| dry_run(target, new_state_topic(name, flow.replication_factor, brokers));
    let error = match named(CURRENT.state).await? {
        Some(error) if error.code == ErrorCode::INVALID_TOPIC_EXCEPTION => {
            named(WITHOUT_UNDERSCORES.state).await?
        }
        error => error,
    };
    Ok(error.map(|error| {
        if TRANSIENT.contains(&error.code) {
            let what = format!("whether {} would create Strait's state topic", flow.target);
            return Finding::untested(&flow.id(), "topics", &what, &format!("it is busy: {error}"));
        }

        let found = format!("{} refuses to create Strait's state topic: {error}", flow.target);
        let fix = format!(
            "Create a topic yourself, with one partition, cleanup.policy=compact and if possible flush.messages=1, and name it {} or {}.",
            CURRENT.state, WITHOUT_UNDERSCORES.state
        );
        Finding::new(Level::Failure, &flow.id(), "topics", found).with_fix(fix)
    }))
}

/// One finding for each refused dry run, and one for each refused config.
fn judge(flow: &Flow, outcomes: &[(Vec<String>, Outcome)]) -> Vec<Finding> {
    let (mut findings, mut by_config) = (Vec::new(), BTreeMap::<&str, (&str, Vec<&str>)>::new());
    let target = &flow.target;
    for (topics, outcome) in outcomes {
        let topics = Vec::from_iter(topics.iter().map(String::as_str));
        for (config, reason) in outcome.iter().flatten() {
            by_config.entry(config).or_insert((reason.as_str(), Vec::new())).1.extend(&topics);
        }
        let (Err(error), [tried, others @ ..]) = (outcome, topics.as_slice()) else { continue };
        let alike = match others {
            [] => String::new(),
            _ => format!(", which has the same partition count and configs as {}", some_of(others)),
        };
        let found = format!("{target} refuses to create {tried}{alike}: {error}");
        let fix = match error.code {
            ErrorCode::INVALID_REPLICATION_FACTOR => {
                "Set `replication_factor` to a value that the target accepts."
            }
            ErrorCode::INVALID_TOPIC_EXCEPTION => "Choose another name in `remote_topic_names`.",
            _ => "Remove the cause at the target, or leave the source topic out with `topics_exclude`.",
        };
        findings.push(Finding::new(Level::Failure, &flow.id(), "topics", found).with_fix(fix.to_owned()));
    }
    findings.extend(by_config.into_iter().map(|(config, (reason, topics))| {
        let found = format!(
            "{target} refuses the source's {config}, so its own default would apply to {}: {reason}",
            some_of(&topics)
        );
        let fix = format!(
            "If that default is acceptable, add '{config}' to the patterns of `topic_configs_exclude`."
        );
        Finding::new(Level::Warning, &flow.id(), "topics", found).with_fix(fix)
    }));
    findings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refused_topic_is_a_failure_and_a_refused_config_is_one_warning() {
        let without = || Ok(BTreeMap::from([("segment.ms".to_owned(), "fixed".to_owned())]));
        let refused = Err(BrokerError { code: ErrorCode::INVALID_PARTITIONS, message: None });
        let outcomes = [("a", Ok(BTreeMap::new())), ("b", without()), ("c d", refused), ("e", without())]
            .map(|(topics, outcome)| (topics.split(' ').map(str::to_owned).collect(), outcome));
        let findings = judge(&Flow::new("east", "west"), &outcomes);
        let expected = [
            (Level::Failure, "refuses to create c, which has the same partition count and configs as d: "),
            (Level::Warning, "segment.ms, so its own default would apply to b, e: fixed"),
        ];
        assert_eq!(findings.len(), expected.len(), "{findings:?}");
        for (finding, (level, text)) in findings.iter().zip(expected) {
            assert!(finding.level == level && finding.found.contains(text), "{finding:?}");
        }
    }
}

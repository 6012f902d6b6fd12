//! Makes remote topics, without the settings that the target refuses.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use strait_client::{BrokerError, NewPartitions, NewTopic, Topic};
use strait_replicator_core::topic_plan::{Attempt, ConfigChange, Trial, Verdict, remote_replicas};
use strait_wire::error_code::ErrorCode;
use tokio::time::Instant;
use tracing::{error, info, warn};

use super::listing::Listing;
use super::requests::{MOST_ROUNDS, count};
use super::{PlanError, Planner};
use crate::create_topic::is_about_settings;

/// The fewest and the most topics that one plan may create. Their records are copied before more are created.
const TOPICS_AT_ONCE: (usize, usize) = (500, 4_000);
/// A plan may create this many times the topics of the plan before it, because each plan visits all earlier partitions again.
const GROWTH: usize = 4;
/// A topic that the target refuses is tried again after this time.
const REFUSED_FOR: Duration = Duration::from_secs(5);
/// The errors with which a target may refuse a replication factor.
const ABOUT_REPLICAS: [ErrorCode; 2] = [ErrorCode::INVALID_REPLICATION_FACTOR, ErrorCode::POLICY_VIOLATION];

/// Why a remote topic is not as it should be.
pub(super) struct RefusedTopic {
    pub(super) reason: String,
    at: Instant,
}

/// A topic on its way.
struct TopicTrial {
    topic: NewTopic,
    trial: Trial<String>,
    /// The replication factors that the target has not refused yet, in the order in which they are tried.
    factors: VecDeque<i16>,
}

impl Planner {
    /// Makes topics; gives those that are there now.
    pub(super) async fn create(
        &mut self,
        listing: &Listing,
        topics: Vec<NewTopic>,
    ) -> Result<Vec<String>, PlanError> {
        let selected = if topics.is_empty() { Vec::new() } else { listing.selected() };
        let originals = BTreeMap::from_iter(selected.into_iter().map(|one| (one.remote, one.topic)));
        let is_replicated = originals.values().any(|topic| replicas_of(topic) > 1);
        let default = if is_replicated { self.default_replicas().await } else { None };
        let target = (listing.target.brokers.len(), default.unwrap_or(1));
        let due = |topic: &NewTopic| {
            self.refused.get(&topic.name).is_none_or(|refused| refused.at.elapsed() >= REFUSED_FOR)
        };
        let wanted = topics.into_iter().filter(due).map(|topic| {
            let trial = Trial::new(topic.configs.clone());
            let of_original = originals.get(&topic.name).map_or(1, |original| replicas_of(original));
            let factors = remote_replicas(topic.replication_factor, of_original, target);
            (topic.name.clone(), TopicTrial { topic, trial, factors: factors.into() })
        });
        let at_once = (self.last_created * GROWTH).clamp(TOPICS_AT_ONCE.0, TOPICS_AT_ONCE.1);
        let mut wanted: BTreeMap<String, TopicTrial> = wanted.take(at_once).collect();
        if !wanted.is_empty() {
            for topic in self.close_new_copies(listing, |remote| wanted.contains_key(remote)).await {
                wanted.remove(&topic);
            }
        }
        let mut created = Vec::new();
        for _ in 0..MOST_ROUNDS {
            for validate_only in [false, true] {
                let asked = wanted.values().filter_map(|wanted| wanted.request(validate_only)).collect();
                let weight = |topic: &NewTopic| topic.configs.len() + count(topic.partitions);
                let request = async |topics| self.context.target.create_topics(topics, validate_only).await;
                let results = self.requests.create_topics.send(&self.context, asked, weight, request).await?;
                for (topic, result) in results {
                    if self.on_created(&mut wanted, &topic, result, validate_only) {
                        created.push(topic);
                    }
                }
            }
            if wanted.is_empty() {
                break;
            }
        }
        self.last_created = created.len();
        Ok(created)
    }

    async fn default_replicas(&self) -> Option<usize> {
        self.context.target.describe_shared_config("default.replication.factor").await.ok()??.parse().ok()
    }

    /// One answer; true when the topic is there now.
    fn on_created(
        &mut self,
        wanted: &mut BTreeMap<String, TopicTrial>,
        name: &str,
        result: Result<(), BrokerError>,
        validate_only: bool,
    ) -> bool {
        let Some(TopicTrial { topic, trial, factors }) = wanted.get_mut(name) else { return false };
        let error = match result {
            Ok(()) if validate_only => {
                trial.on_valid();
                return false;
            }
            Ok(()) => None,
            Err(error)
                if is_about_settings(&error) && trial.on_refused(&error.to_string()) == Verdict::Ask =>
            {
                return false;
            }
            Err(error) if ABOUT_REPLICAS.contains(&error.code) && factors.len() > 1 => {
                factors.pop_front();
                *trial = Trial::new(topic.configs.clone());
                return false;
            }
            Err(error) => Some(error),
        };
        let Some(TopicTrial { topic, trial, .. }) = wanted.remove(name) else { return false };
        let flow = self.context.flow.id();
        match error {
            Some(error) if error.code != ErrorCode::TOPIC_ALREADY_EXISTS => {
                self.refuse_topic(name, format!("failed to create topic {name} at the target: {error}"));
                false
            }
            Some(_) => true,
            None => {
                info!(flow, topic = name, "created a remote topic at the target");
                self.refused.remove(name);
                for (setting, reason) in trial.refused() {
                    let change =
                        topic.configs.get(setting).map(|value| ConfigChange::Set { value: value.clone() });
                    change.into_iter().for_each(|change| self.refuse_setting(name, setting, change, reason));
                }
                true
            }
        }
    }

    /// Widens topics; gives those that have more partitions now.
    pub(super) async fn widen(&mut self, topics: Vec<NewPartitions>) -> Result<Vec<String>, PlanError> {
        let mut widened = Vec::new();
        let weight = |topic: &NewPartitions| count(topic.total);
        let request = async |topics| self.context.target.create_partitions(topics).await;
        let results = self.requests.create_partitions.send(&self.context, topics, weight, request).await?;
        for (topic, result) in results {
            match result {
                Ok(()) => {
                    info!(flow = %self.context.flow.id(), topic, "added partitions to a remote topic at the target");
                    self.refused.remove(&topic);
                    widened.push(topic);
                }
                Err(error) => {
                    self.refuse_topic(
                        &topic,
                        format!("failed to add partitions to topic {topic} at the target: {error}"),
                    );
                }
            }
        }
        Ok(widened)
    }

    pub(super) fn refuse_topic(&mut self, topic: &str, reason: String) {
        if self.said.insert(format!("{topic}: {reason}")) {
            error!(code = "topic_refused", flow = %self.context.flow.id(), topic, reason, "topic is not copied");
        }
        self.refused.insert(topic.to_owned(), RefusedTopic { reason, at: Instant::now() });
    }

    /// Keeps what the target does not take. Each setting is told once in the log, all topics are in the list of settings.
    pub(super) fn refuse_setting(&mut self, topic: &str, setting: &str, change: ConfigChange, reason: &str) {
        if self.said.insert(format!("{setting} is refused")) {
            warn!(
                flow = %self.context.flow.id(), topic, setting, reason,
                "the target rejected a topic config, so Strait does not set that config on the affected target topics"
            );
        }
        let now_ms = self.now_ms();
        self.unmade.refuse(topic, setting, change, reason, now_ms);
    }
}

/// A partition that is being reassigned has more replicas than it will keep.
fn replicas_of(topic: &Topic) -> usize {
    topic.partitions.values().map(|partition| partition.replicas.len()).min().unwrap_or_default()
}

impl TopicTrial {
    /// What is to be asked next, if it is of this kind.
    fn request(&self, validate_only: bool) -> Option<NewTopic> {
        let Attempt { settings, validate_only: is_trial } = self.trial.attempt();
        let replication_factor = *self.factors.front()?;
        (is_trial == validate_only).then(|| NewTopic {
            configs: settings,
            replication_factor,
            ..self.topic.clone()
        })
    }
}

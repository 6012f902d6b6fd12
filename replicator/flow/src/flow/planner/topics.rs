//! What remote topics lack, as the topic plan says.

use std::collections::{BTreeMap, BTreeSet};

use strait_client::{NewPartitions, NewTopic};
use strait_replicator_core::topic_plan::{
    ConfigEntry, Original, Pairing, RemoteConfigs, SourceTopic, TargetTopic, TopicAction, TopicConflict,
    leave_foreign_values, plan,
};
use tracing::{error, warn};

use super::config_changes::Changes;
use super::listing::Listing;
use super::topic_configs::Settings;
use super::{PlanError, Planner, Selected};

/// What the plan asks for, by request.
#[derive(Default)]
struct Requests {
    create: Vec<NewTopic>,
    widen: Vec<NewPartitions>,
    alter: BTreeMap<String, Changes>,
}

impl Planner {
    /// Brings remote topics in line with the source's; gives those that changed. The first share does this for all.
    pub(super) async fn apply(
        &mut self,
        listing: &Listing,
        may_create: bool,
    ) -> Result<Vec<String>, PlanError> {
        let is_first = self.context.shard.is_first();
        let sources = self.source_topics(listing);
        if is_first {
            self.record_remote_topics(listing, &sources).await?;
            self.name_copies(listing);
        }
        let mut requests = self.needed_requests(listing, &sources);
        if !is_first {
            return Ok(Vec::new());
        }
        if may_create {
            self.look_for_other_histories(listing).await?;
        }
        self.look_for_recreated(listing);
        requests.alter.retain(|remote, _| !self.recreated.keeps(remote));
        let drift = self.find_drift(listing, &requests.alter);
        self.unmade.retain(&requests.alter.keys().cloned().collect());
        requests.create.retain(|topic| !self.withheld.contains_key(&topic.name));
        let mut touched = if may_create { self.create(listing, requests.create).await? } else { Vec::new() };
        touched.extend(self.widen(requests.widen).await?);
        touched.extend(self.alter(requests.alter).await?);
        self.show_drift(drift);
        Ok(touched)
    }

    fn source_topics(&mut self, listing: &Listing) -> Vec<SourceTopic> {
        let selected = listing.selected();
        selected.iter().map(|selected| self.source_topic(&listing.settings, selected)).collect()
    }

    fn needed_requests(&mut self, listing: &Listing, sources: &[SourceTopic]) -> Requests {
        let follows_settings = self.context.shard.is_first() && self.context.flow.sync_topic_configs;
        let originals =
            sources.iter().filter(|source| self.is_original(listing, &source.name, &source.remote_name));
        let originals = BTreeMap::from_iter(originals.map(|source| (&source.remote_name, source)));
        let targets = sources.iter().filter_map(|source| {
            let remote = &source.remote_name;
            let topic = listing.target.topics.get(remote)?;
            let follows_settings = follows_settings && !originals.contains_key(remote);
            let target = TargetTopic {
                partitions: i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX),
                configs: listing.settings.at_target(remote).filter(|_| follows_settings).map(<[_]>::to_vec),
                set_by_flow: self.set_by_flow(remote).clone(),
            };
            Some((remote.clone(), target))
        });
        let targets: BTreeMap<String, TargetTopic> = targets.collect();
        let mut requests = Requests::default();
        let mut untouched = BTreeSet::new();
        for (remote, source) in originals {
            match self.changes_of_original(listing, source) {
                None => drop(untouched.insert(remote)),
                Some(changes) if changes.is_empty() || !follows_settings => {}
                Some(changes) => drop(requests.alter.insert(remote.clone(), changes)),
            }
        }
        self.conflicts.clear();
        for action in plan(sources, &targets, &self.context.rules) {
            match action {
                TopicAction::Create { remote_topic, partitions, replication_factor, configs } => {
                    let name = remote_topic;
                    requests.create.push(NewTopic { name, partitions, replication_factor, configs });
                }
                TopicAction::Widen { remote_topic, from, to } if untouched.contains(&remote_topic) => {
                    self.keep_partitions_of_original(&remote_topic, from, to);
                }
                TopicAction::Widen { remote_topic, to, .. } => {
                    requests.widen.push(NewPartitions { topic: remote_topic, total: to });
                }
                TopicAction::AlterConfigs { remote_topic, changes } => {
                    requests.alter.insert(remote_topic, changes);
                }
                TopicAction::Conflict { remote_topic, conflict } => {
                    self.on_conflict(remote_topic, &conflict);
                }
            }
        }
        requests
    }

    /// Returns `None` if the flow must leave the original as it is, because clients have not moved from there to its copy.
    fn changes_of_original(&self, listing: &Listing, source: &SourceTopic) -> Option<Changes> {
        let (flow, settings) = (&self.context.flow, &listing.settings);
        let Pairing::TakingTurns { follows_failover } = self.context.live.borrow().pairing else {
            return None;
        };
        let copied = listing.origins.configs_set_by(&flow.reversed().id(), &source.name)?;
        let original = Original {
            configs: settings.at_target(&source.remote_name).unwrap_or_default(),
            copied,
            defaults: settings.target_defaults(),
            may_shorten_retention: !follows_failover,
            keeps_offsets: flow.keeps_offsets(&source.name),
        };
        let copy = settings.at_source(&source.name).unwrap_or_default();
        Some(self.context.rules.configs.changes_of_original(copy, original))
    }

    fn source_topic(&mut self, settings: &Settings, selected: &Selected<'_>) -> SourceTopic {
        let flow = self.context.flow.id();
        let said = &mut self.said;
        // Only the first share makes topics.
        let known = self.context.shard.is_first().then_some(settings);
        let configs = known.and_then(|settings| settings.of_source(&selected.topic.name, |entry| {
            if said.insert(format!("{}: {}", selected.remote, entry.name)) {
                let (topic, setting) = (&selected.remote, &entry.name);
                warn!(
                    flow, %topic, %setting,
                    "the source topic has a config that the target does not support, so Strait does not copy that config"
                );
            }
        }));
        let Selected { topic, remote } = selected;
        let is_shared = *remote == topic.name && self.context.live.borrow().pairing == Pairing::TwoWay;
        let configs = configs.map(|configs| {
            let mut configs = self.protecting_records(settings, &configs, remote);
            if let Some(at_target) = settings.at_target(remote).filter(|_| is_shared) {
                leave_foreign_values(&mut configs, at_target, self.set_by_flow(remote));
            }
            configs
        });
        SourceTopic {
            name: selected.topic.name.clone(),
            remote_name: selected.remote.clone(),
            partitions: i32::try_from(selected.topic.partitions.len()).unwrap_or(i32::MAX),
            configs,
        }
    }

    /// The configs of a source topic, with those inherited values counted as set that the remote topic needs to keep its records.
    pub(super) fn protecting_records(
        &self,
        settings: &Settings,
        source: &[ConfigEntry],
        remote: &str,
    ) -> Vec<ConfigEntry> {
        let at_target = RemoteConfigs {
            configs: settings.at_target(remote),
            set_by_flow: self.set_by_flow(remote),
            defaults: settings.target_defaults(),
        };
        let mut configs = self.context.rules.configs.protecting_records(source, at_target);
        self.with_copies.shorten_lag(remote, &mut configs);
        configs
    }

    /// Producers may be working at the original topic, and new partitions would change where they put each key.
    fn keep_partitions_of_original(&mut self, topic: &str, partitions: i32, needed: i32) {
        if !self.context.shard.is_first() {
            return;
        }
        let (source, target) = (&self.context.flow.source, &self.context.flow.target);
        let reason = format!(
            "{source} has {needed} partitions, but the original topic {topic} at {target} has {partitions}, so the others are not copied. Only \
             a way back that a move has derived adds partitions to an original. Add them with `strait tools topic alter {topic} \
             --partitions {needed} --bootstrap HOST:PORT`, using a broker of {target}"
        );
        self.refuse_topic(topic, reason);
    }

    /// A wider remote topic is only odd; the other conflicts keep its topics from being copied.
    fn on_conflict(&mut self, remote_topic: String, conflict: &TopicConflict) {
        let flow = self.context.flow.id();
        let is_new = self.context.shard.is_first() && self.said.insert(format!("{remote_topic}: {conflict}"));
        if matches!(conflict, TopicConflict::TargetIsWider { .. }) {
            if is_new {
                warn!(flow, topic = %remote_topic, %conflict, "the remote topic has more partitions than its source topic");
            }
            return;
        }
        if is_new {
            error!(code = "topic_conflict", flow, topic = %remote_topic, %conflict, "topic is not copied");
        }
        self.conflicts.insert(remote_topic, conflict.to_string());
    }
}

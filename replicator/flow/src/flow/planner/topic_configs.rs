//! Settings of topics on both sides, read at an interval.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use strait_client::{Cluster, Metadata, TopicConfig};
use strait_replicator_core::topic_plan::{BrokerDefaults, ConfigEntry, ConfigOrigin, is_of_one_cluster};
use strait_wire::batch::Compression;
use tokio::time::Instant;
use tracing::warn;

use super::pacing::{BYTES_PER_SECOND, lasting};
use super::{PlanError, PlannerContext};
use crate::flow::same_offsets::stored_codec;

/// Between two readings of what is known.
const READ_INTERVAL: Duration = Duration::from_secs(3);

/// Topics with the same settings share them.
type ByTopic = BTreeMap<String, Arc<[ConfigEntry]>>;

/// What is known of topics' settings. Copies are cheap.
#[derive(Clone, Default)]
pub(super) struct Settings {
    source: Arc<ByTopic>,
    target: Arc<ByTopic>,
    /// Names of settings that the target knows; empty when it does not report.
    known_at_target: Arc<BTreeSet<String>>,
    /// What topics of the target inherit from its brokers.
    target_defaults: Arc<BrokerDefaults>,
    read_at: Option<Instant>,
    /// Until the settings of all topics are read again.
    interval: Duration,
    is_refused: bool,
}

impl Settings {
    /// Reads the settings of all topics when they are old, and else of those that are new.
    pub(super) async fn read(
        &mut self,
        context: &PlannerContext,
        selected: &[(String, String)],
        target: &Metadata,
    ) -> Result<(), PlanError> {
        let is_old = self.are_old();
        let wanted = |known: &ByTopic, name: &str| is_old || !known.contains_key(name);
        let at_source = selected.iter().map(|(topic, _)| topic.clone());
        let at_source: Vec<String> = at_source.filter(|name| wanted(&self.source, name)).collect();
        let at_target = selected.iter().map(|(_, remote)| remote.clone());
        let at_target: Vec<String> =
            at_target.filter(|name| target.topics.contains_key(name) && wanted(&self.target, name)).collect();
        if self.is_refused && !is_old {
            return Ok(());
        }
        let (source, target) =
            tokio::join!(describe(&context.source, &at_source), describe(&context.target, &at_target));
        let (source, source_refused) = source.map_err(PlanError::Source)?;
        let (target, target_refused) = target.map_err(PlanError::Target)?;
        if self.known_at_target.is_empty() {
            let (state, _) = describe(&context.target, &[context.state.name().to_owned()])
                .await
                .map_err(PlanError::Target)?;
            let names = state.values().flat_map(|entries| entries.iter().map(|entry| entry.name.clone()));
            self.known_at_target = Arc::new(names.collect());
            self.learn_target_defaults(&state);
        }
        self.learn_target_defaults(&target);
        let refused = source_refused.or(target_refused);
        if is_old {
            self.interval = READ_INTERVAL.max(lasting(weight(&source) + weight(&target), BYTES_PER_SECOND));
            self.read_at = Some(Instant::now());
            // What is gone is forgotten.
            (self.source, self.target) = (Arc::new(source), Arc::new(target));
            self.is_refused &= refused.is_some();
        } else if !source.is_empty() || !target.is_empty() {
            Arc::make_mut(&mut self.source).extend(source);
            Arc::make_mut(&mut self.target).extend(target);
        }
        self.say_refused(context, refused);
        Ok(())
    }

    fn learn_target_defaults(&mut self, topics: &ByTopic) {
        let defaults = Arc::make_mut(&mut self.target_defaults);
        topics.values().for_each(|configs| defaults.learn(configs));
    }

    pub(super) fn target_defaults(&self) -> &BrokerDefaults {
        &self.target_defaults
    }

    /// Whether topics have the same settings, though they were read at another time.
    pub(super) fn is_same(&self, other: &Self) -> bool {
        self.source == other.source
            && self.target == other.target
            && self.known_at_target == other.known_at_target
    }

    /// All are to be read again.
    pub(super) fn are_old(&self) -> bool {
        self.read_at.is_none_or(|at| at.elapsed() >= self.interval)
    }

    /// The settings of some remote topics are to be read again.
    pub(super) fn forget_remote(&mut self, topics: &[String]) {
        let known = Arc::make_mut(&mut self.target);
        topics.iter().for_each(|topic| drop(known.remove(topic)));
    }

    pub(super) fn at_source(&self, topic: &str) -> Option<&[ConfigEntry]> {
        self.source.get(topic).map(AsRef::as_ref)
    }

    pub(super) fn at_target(&self, remote: &str) -> Option<&[ConfigEntry]> {
        self.target.get(remote).map(AsRef::as_ref)
    }

    /// When the settings of all topics were read.
    pub(super) fn read_at(&self) -> Option<Instant> {
        self.read_at
    }

    fn say_refused(&mut self, context: &PlannerContext, reason: Option<String>) {
        if let Some(reason) = reason
            && !std::mem::replace(&mut self.is_refused, true)
        {
            warn!(
                flow = %context.flow.id(), %reason,
                "failed to read the configs of some topics. Strait copies these topics as if they were compacted, and creates any missing remote \
                 topic with the target's default configs. Other topics are copied as usual"
            );
        }
    }

    /// The settings of a source topic that the target can have; `said` is told of the others.
    pub(super) fn of_source(
        &self,
        topic: &str,
        mut said: impl FnMut(&ConfigEntry),
    ) -> Option<Vec<ConfigEntry>> {
        let entries = self.source.get(topic)?.iter().filter(|entry| {
            let is_known = self.known_at_target.is_empty() || self.known_at_target.contains(&entry.name);
            if !is_known && entry.origin == ConfigOrigin::Topic && !is_of_one_cluster(&entry.name) {
                said(entry);
            }
            is_known
        });
        Some(entries.cloned().collect())
    }

    /// What the target says, if it does.
    pub(super) fn max_message_bytes(&self, remote: &str) -> Option<usize> {
        value_of(&self.target, remote, "max.message.bytes")?.parse().ok()
    }

    pub(super) fn compacts_soon(&self, remote: &str) -> bool {
        let lag_ms =
            value_of(&self.target, remote, "max.compaction.lag.ms").and_then(|lag| lag.parse::<i64>().ok());
        lag_ms.is_some_and(|lag_ms| lag_ms <= 3_600_000)
    }

    pub(super) fn min_in_sync_replicas(&self, remote: &str) -> Option<usize> {
        value_of(&self.target, remote, "min.insync.replicas")?.parse().ok()
    }

    /// Where the target does not report its policy, DeleteRecords is tried.
    pub(super) fn may_delete_records(&self, remote: &str) -> bool {
        value_of(&self.target, remote, "cleanup.policy").is_none_or(|policy| policy.contains("delete"))
    }

    pub(super) fn codec(&self, remote: &str) -> Option<Compression> {
        stored_codec(value_of(&self.target, remote, "compression.type")?)
    }

    pub(super) fn is_log_append_time(&self, remote: &str) -> bool {
        value_of(&self.target, remote, "message.timestamp.type") == Some("LogAppendTime")
    }

    /// The `delete.retention.ms` of a source topic that is known to be compacted.
    pub(super) fn delete_retention_ms(&self, topic: &str) -> Option<i64> {
        value_of(&self.source, topic, "cleanup.policy").filter(|policy| policy.contains("compact"))?;
        value_of(&self.source, topic, "delete.retention.ms")?.parse().ok()
    }

    /// A source topic of which nothing is known may be compacted. With equal offsets its holes would then get fillers, which only a remote
    /// topic that is compacted removes again.
    pub(super) fn is_compacted(&self, topic: &str, remote: &str, keeps_offsets: bool) -> bool {
        let compacts =
            |settings, topic| Some(value_of(settings, topic, "cleanup.policy")?.contains("compact"));
        compacts(&self.source, topic)
            .unwrap_or_else(|| !keeps_offsets || compacts(&self.target, remote) == Some(true))
    }
}

fn value_of<'a>(settings: &'a ByTopic, topic: &str, name: &str) -> Option<&'a str> {
    settings.get(topic)?.iter().find(|entry| entry.name == name)?.value.as_deref()
}

/// The settings that a cluster tells, and why it does not report the others.
async fn describe(
    cluster: &Cluster,
    topics: &[String],
) -> Result<(ByTopic, Option<String>), strait_client::ClientError> {
    if topics.is_empty() {
        return Ok((ByTopic::new(), None));
    }
    let mut settings = ByTopic::new();
    let mut refused = None;
    let mut before: Arc<[ConfigEntry]> = Arc::default();
    for (topic, result) in cluster.describe_topic_configs(topics).await? {
        match result {
            Ok(entries) => {
                let entries: Vec<ConfigEntry> = entries.into_iter().map(config_entry).collect();
                if *entries != *before {
                    before = entries.into();
                }
                settings.insert(topic, before.clone());
            }
            Err(_) if crate::topic_names::is_own_topic(&topic) => {}
            Err(error) => refused = Some(format!("{topic}: {error}")),
        }
    }
    Ok((settings, refused))
}

/// About as many bytes as an answer with this has.
fn weight(settings: &ByTopic) -> usize {
    let of_entry = |entry: &ConfigEntry| entry.name.len() + entry.value.as_ref().map_or(0, String::len) + 8;
    settings.values().map(|entries| entries.iter().map(of_entry).sum::<usize>()).sum()
}

/// A described config in the form that the topic plan takes.
pub fn config_entry(config: TopicConfig) -> ConfigEntry {
    ConfigEntry {
        origin: ConfigOrigin::from_source(config.source),
        name: config.name,
        value: config.value,
        is_sensitive: config.sensitive,
        is_read_only: config.read_only,
    }
}

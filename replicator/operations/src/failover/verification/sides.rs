//! Both clusters of a flow, and what is known of its copy before records are compared.

use std::collections::{BTreeMap, BTreeSet};

use strait_client::{Cluster, TopicConfig};
use strait_failover::verification::{Known, Rules, Scope};
use strait_replicator_core::selection::{FlowSelection, PatternError, TopicFilter};
use strait_replicator_flow::configuration::{Flow, Isolation, Timestamps};
use strait_replicator_flow::flow::{CopiedPartition, OtherProducers, StoredCopy};

use super::VerifyError;
use crate::failover::FailoverContext;

/// Connections of a verification's own, so that no fetch of the copy waits behind one of it.
pub(super) struct Sides {
    pub(super) source: Cluster,
    pub(super) target: Cluster,
    pub(super) copy: StoredCopy,
    flow: Flow,
    selection: FlowSelection,
    others: OtherProducers,
    settings: BTreeMap<String, TopicSettings>,
}

/// What the configs of a topic and its remote topic say.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct TopicSettings {
    /// One of them is compacted.
    pub(super) is_compacted: bool,
    /// Records are deleted by age or size.
    pub(super) is_deleted: bool,
    /// The target stamps its own time.
    has_own_times: bool,
}

impl Sides {
    pub(super) async fn connect(context: &FailoverContext, flow: &str) -> Result<Self, VerifyError> {
        let desired = context.control.flow(flow).ok_or_else(|| VerifyError::NoFlow(flow.to_owned()))?;
        let flow = desired.flow;
        let (source, target) =
            tokio::try_join!(context.connect(&flow.source), context.connect(&flow.target))?;
        let copy = StoredCopy::find(&flow, &source, &target).await?;
        let copy = copy.ok_or_else(|| VerifyError::NothingCopied(flow.id()))?;
        let policy = flow.policy().map_err(|problem| VerifyError::Configuration(problem.allowed))?;
        let selection = flow.selection(policy).map_err(wrong_pattern)?;
        let others = OtherProducers::default();
        Ok(Self { source, target, copy, flow, selection, others, settings: BTreeMap::new() })
    }

    /// The partitions that were copied until now and are to be compared.
    pub(super) async fn partitions(&mut self, scope: &Scope) -> Result<Vec<CopiedPartition>, VerifyError> {
        let wanted = TopicFilter::new(&scope.topics, &[]).map_err(wrong_pattern)?;
        let metadata = self.source.refresh(None).await?;
        let mut partitions = self.copy.partitions().await?;
        // Afterwards: who writes up to these ends published its producer id before.
        self.others = self.copy.other_producers().await?;
        // Positions stay when a topic is deleted, or no longer copied.
        partitions.retain(|one| {
            let topic = &one.name.topic;
            metadata.topics.contains_key(topic)
                && self.selection.selects(topic).is_selected()
                && (scope.topics.is_empty() || wanted.includes(topic))
        });
        let topics: BTreeSet<&String> = partitions.iter().map(|one| &one.name.topic).collect();
        let remote: Vec<String> = topics.iter().map(|topic| self.remote_topic(topic)).collect();
        let topics: Vec<String> = topics.into_iter().cloned().collect();
        let (at_source, at_target) =
            tokio::try_join!(configs(&self.source, &topics), configs(&self.target, &remote))?;
        for (topic, remote) in topics.into_iter().zip(remote) {
            let has = |configs: &Configs, topic: &str, name: &str, value: &str| {
                configs
                    .get(topic)
                    .and_then(|configs| configs.get(name))
                    .is_some_and(|has| has.contains(value))
            };
            let either =
                |name, value| has(&at_source, &topic, name, value) || has(&at_target, &remote, name, value);
            let settings = TopicSettings {
                is_compacted: either("cleanup.policy", "compact"),
                is_deleted: either("cleanup.policy", "delete"),
                has_own_times: has(&at_target, &remote, "message.timestamp.type", "LogAppendTime"),
            };
            self.settings.insert(topic, settings);
        }
        Ok(partitions)
    }

    /// Producers whose records are no part of the copy.
    pub(super) fn others(&self) -> &OtherProducers {
        &self.others
    }

    pub(super) fn remote_topic(&self, topic: &str) -> String {
        self.selection.policy.remote_topic(self.flow.name_of_source(), topic)
    }

    pub(super) fn settings(&self, topic: &str) -> TopicSettings {
        self.settings.get(topic).copied().unwrap_or_default()
    }

    /// Whether the copy has committed records only.
    pub(super) fn is_committed(&self) -> bool {
        self.flow.isolation == Isolation::ReadCommitted
    }

    pub(super) fn rules(&self, copied: &CopiedPartition) -> Rules {
        let topic = &copied.name.topic;
        Rules {
            ignores_times: self.settings(topic).has_own_times,
            has_append_times: self.flow.timestamps_of(topic) == Timestamps::Source,
            known: Known {
                // Applications and other flows write to a topic that keeps its name.
                has_other_writers: self.remote_topic(topic) == *topic,
                losses: copied.losses.clone(),
            },
        }
    }
}

fn wrong_pattern(error: PatternError) -> VerifyError {
    VerifyError::Configuration(format!("{}: {}", error.pattern, error.reason))
}

/// Values by topic and name.
type Configs = BTreeMap<String, BTreeMap<String, String>>;

/// Those that a cluster tells. Without the permission a topic counts as one that is not compacted.
async fn configs(cluster: &Cluster, topics: &[String]) -> Result<Configs, VerifyError> {
    let value = |config: TopicConfig| Some((config.name, config.value?));
    let described = cluster.describe_topic_configs(topics).await?.into_iter();
    let known = described
        .filter_map(|(topic, configs)| Some((topic, configs.ok()?.into_iter().filter_map(value).collect())));
    Ok(known.collect())
}

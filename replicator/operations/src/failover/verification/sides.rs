//! Both clusters of a flow, and what is known of its copy before records are compared.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use strait_client::{Cluster, IsolationLevel, Metadata, Topic, TopicConfig};
use strait_failover::Place;
use strait_failover::switch_point::SwitchPoint;
use strait_failover::verification::{
    FindingKind, Known, PartitionProgress, PartitionVerification, Rules, Scope, TopicSettings,
};
use strait_replicator_core::copy::{Identity, StateName};
use strait_replicator_core::rewrite::RecordRules;
use strait_replicator_core::selection::{FlowSelection, PatternError, TopicFilter};
use strait_replicator_flow::configuration::{Flow, Start, Timestamps};
use strait_replicator_flow::flow::Leftovers;
use strait_replicator_flow::flow::{
    CopiedPartition, Direction, HiddenTopicSearch, StoredCopy, WritersBeside, selected_topics,
};
use strait_replicator_flow::partition_reader::ReadAhead;
use strait_replicator_flow::status::{HiddenTopic, LedgerEntry};

use super::VerifyError;
use super::losses::Losses;
use super::schema_ids::CommonIds;
use crate::control::SWITCH_POINT;
use crate::failover::FailoverContext;

/// Connections of a verification's own, so that no fetch of the copy waits behind one of it.
#[derive(Clone)]
pub(super) struct Sides {
    pub(super) source: Cluster,
    pub(super) target: Cluster,
    /// The logs of each cluster use these answers.
    pub(super) source_ahead: ReadAhead,
    pub(super) target_ahead: ReadAhead,
    pub(super) copy: Arc<StoredCopy>,
    pub(super) schema_ids: CommonIds,
    flow: Flow,
    /// The flow in the other direction, if this daemon has one.
    back: Option<Flow>,
    /// Set if that flow writes without a producer id. Below this point, its copies would look like records that this flow has lost.
    anonymous_until: Option<SwitchPoint>,
    selection: FlowSelection,
    others: WritersBeside,
    leftovers: Leftovers,
    settings: BTreeMap<String, TopicSettings>,
    /// What the audit has found, and a person has accepted.
    accepted: BTreeMap<Place, Vec<LedgerEntry>>,
    /// The states of partitions that do not copy until somebody acts, as far as this daemon runs them.
    halted: BTreeMap<(String, i32), StateName>,
    /// An operation has moved clients between the clusters, so applications have written at both.
    pub(super) have_clients_moved: bool,
}

/// The partitions that a scope asks for.
pub(super) struct ScopePartitions {
    pub(super) copied: Vec<CopiedPartition>,
    /// Results for the partitions that the flow should copy but has no position in, or that the source hides.
    pub(super) never_copied: Vec<PartitionVerification>,
    /// Names and patterns of the scope that match no topic of the flow.
    pub(super) unmatched_topics: Vec<String>,
}

const HALTED: [StateName; 7] = [
    StateName::Paused,
    StateName::Unauthorized,
    StateName::Refused,
    StateName::RetentionGap,
    StateName::Recreated,
    StateName::Truncated,
    StateName::Diverged,
];

impl Sides {
    pub(super) async fn connect(context: &FailoverContext, flow: &str) -> Result<Self, VerifyError> {
        let desired = context.control.flow(flow).ok_or_else(|| VerifyError::NoFlow(flow.to_owned()))?;
        Self::of(context, desired.flow).await
    }

    pub(super) async fn of(context: &FailoverContext, flow: Flow) -> Result<Self, VerifyError> {
        let (source, target) =
            tokio::try_join!(context.connect(&flow.source), context.connect(&flow.target))?;
        Self::on(context, flow, (source, target)).await
    }

    /// The same for a caller that has its own connections.
    pub(super) async fn on(
        context: &FailoverContext,
        flow: Flow,
        (source, target): (Cluster, Cluster),
    ) -> Result<Self, VerifyError> {
        let copy = StoredCopy::find(&flow, &source, &target).await?;
        let copy = copy.ok_or_else(|| VerifyError::NothingCopied(flow.id()))?;
        let policy = flow.policy().map_err(|problem| VerifyError::Configuration(problem.allowed))?;
        let selection = flow.selection(policy).map_err(wrong_pattern)?;
        let others = WritersBeside::default();
        let shown = context.status.flow(&flow.id()).map(|status| status.partitions).unwrap_or_default();
        let halted = shown.into_iter().filter(|one| HALTED.contains(&one.state));
        let halted = halted.map(|one| ((one.topic, one.partition), one.state)).collect();
        let have_clients_moved = context
            .control
            .placement(&flow)
            .is_ok_and(|record| record.is_some_and(|record| record.since_ms() > 0));
        let back = context.applied_flow(&flow.reversed().id());
        let anonymous_until = back
            .as_ref()
            .filter(|back| context.has_copied_anonymously(back) && context.control.is_derived(&flow.id()))
            .and_then(|back| context.control.intact_document(&back.id(), SWITCH_POINT));
        Ok(Self {
            schema_ids: CommonIds::read(context, &flow).await,
            leftovers: context.leftovers(&flow).map_err(|damaged| VerifyError::Control(damaged.into()))?,
            source,
            target,
            source_ahead: ReadAhead::default(),
            target_ahead: ReadAhead::default(),
            copy: Arc::new(copy),
            accepted: Losses::new(context.clone()).accepted_differences(&flow.id()),
            back,
            anonymous_until,
            flow,
            selection,
            others,
            settings: BTreeMap::new(),
            halted,
            have_clients_moved,
        })
    }

    /// Lists the partitions of a scope, and reads the configs of their topics.
    pub(super) async fn partitions(&mut self, scope: &Scope) -> Result<ScopePartitions, VerifyError> {
        let wanted = TopicFilter::new(&scope.topics, &[]).map_err(wrong_pattern)?;
        let metadata = self.source.refresh(None).await?;
        let mut partitions = self.copy.offsets.partitions().await?;
        // Afterwards: who writes up to these ends published its producer id before.
        self.others = self.copy.other_producers().await?;
        let mut hidden = self.hidden_topics(&metadata, &partitions).await?;
        hidden.retain(|one| scope.topics.is_empty() || wanted.includes(&one.topic));
        // Positions stay when a topic is deleted, or no longer copied.
        let selected = BTreeSet::from_iter(metadata.topics.keys().filter(|topic| {
            self.selection.selects(topic).is_selected() && (scope.topics.is_empty() || wanted.includes(topic))
        }));
        partitions.retain(|one| selected.contains(&one.name.topic));
        for one in &mut partitions {
            let holes =
                self.accepted(one).iter().filter(|one| one.reason == FindingKind::MissingAtTarget.as_str());
            one.accepted_losses.extend(holes.map(|hole| (hole.first_offset, hole.last_offset)));
            let until = self
                .anonymous_until
                .as_ref()
                .and_then(|point| point.end_of(&one.name.topic, one.name.partition));
            if let Some(source) = until.filter(|until| *until > one.begin.source)
                && let Some(target) = self.copy.offsets.exact(Direction::ToTarget, &one.name, source).await
            {
                (one.begin.source, one.begin.target) = (source, target);
            }
        }
        let topics: BTreeSet<&String> = partitions.iter().map(|one| &one.name.topic).collect();
        let remote: Vec<String> = topics.iter().map(|topic| self.remote_topic(topic)).collect();
        let topics: Vec<String> = topics.into_iter().cloned().collect();
        let (at_source, at_target) =
            tokio::try_join!(configs(&self.source, &topics), configs(&self.target, &remote))?;
        let rules = self.flow.config_rules().map_err(wrong_pattern)?;
        let is_copied = |config: &str| self.flow.sync_topic_configs && !rules.is_excluded(config);
        for (topic, remote) in topics.into_iter().zip(remote) {
            let settings = TopicSettings::of(at_source.get(&topic), at_target.get(&remote), is_copied);
            self.settings.insert(topic, settings);
        }
        let unused =
            self.leftovers.unused(&self.source, &metadata, &*self.target.refresh(None).await?).await?;
        let asked: Vec<&Topic> = selected_topics(&self.selection, &metadata)
            .filter(|topic| !unused.contains(&topic.name))
            .filter(|topic| scope.topics.is_empty() || wanted.includes(&topic.name))
            .collect();
        let names = asked.iter().map(|topic| &topic.name).chain(hidden.iter().map(|one| &one.topic));
        let names: Vec<&str> = names.map(String::as_str).collect();
        let mut never_copied = self.never_copied(&asked, &partitions);
        never_copied.extend(hidden.iter().flat_map(not_comparable));
        Ok(ScopePartitions {
            never_copied,
            unmatched_topics: scope.unmatched_topics(&names),
            copied: partitions,
        })
    }

    async fn hidden_topics(
        &self,
        at_source: &Metadata,
        copied: &[CopiedPartition],
    ) -> Result<Vec<HiddenTopic>, VerifyError> {
        let at_target = &self.target.refresh(None).await?;
        let search = HiddenTopicSearch {
            flow: &self.flow,
            selection: &self.selection,
            source: &self.source,
            at_source,
            at_target,
        };
        Ok(search.among(copied.iter().map(|one| one.name.topic.as_str()).collect()).await?)
    }

    fn never_copied(&self, topics: &[&Topic], copied: &[CopiedPartition]) -> Vec<PartitionVerification> {
        let copied: BTreeSet<(&str, i32)> =
            copied.iter().map(|one| (one.name.topic.as_str(), one.name.partition)).collect();
        let all = topics
            .iter()
            .flat_map(|topic| topic.partitions.keys().map(|index| (topic.name.as_str(), *index)));
        let result = |(topic, partition): (&str, i32)| PartitionVerification {
            topic: topic.to_owned(),
            partition,
            remote_topic: self.remote_topic(topic),
            progress: PartitionProgress::NotComparable,
            reason: format!(
                "the flow has not started to copy it; `strait status {} partitions` says why",
                self.flow.id()
            ),
            ..PartitionVerification::default()
        };
        all.filter(|name| !copied.contains(name)).map(result).collect()
    }

    /// The differences of a partition that a person has accepted.
    pub(super) fn accepted(&self, copied: &CopiedPartition) -> &[LedgerEntry] {
        self.accepted.get(&(copied.name.topic.clone(), copied.name.partition)).map_or(&[], Vec::as_slice)
    }

    /// The state of a partition that does not copy until somebody acts.
    pub(super) fn halted(&self, copied: &CopiedPartition) -> Option<StateName> {
        let state = self.halted.get(&(copied.name.topic.clone(), copied.name.partition)).copied();
        state.or(self.flow.paused.then_some(StateName::Paused))
    }

    /// Whether the flow is configured to copy a topic from its first record.
    pub(super) fn starts_at_earliest(&self, topic: &str) -> bool {
        self.flow.start_of(topic) == Start::Earliest
    }

    /// The producer ids under which the flow writes to the target; `None` if it writes without one.
    pub(super) fn own_producers(&self) -> Option<BTreeSet<i64>> {
        self.flow.has_producer_id().then(|| self.others.own.clone())
    }

    /// Whether the flow in the other direction has written copies without a producer id to the source.
    pub(super) fn has_anonymous_copies(&self) -> bool {
        self.anonymous_until.is_some()
    }

    /// Producers whose records are no part of the copy.
    pub(super) fn others(&self) -> &WritersBeside {
        &self.others
    }

    /// Whether a producer at the target is a flow. The batches of a flow without a producer id cannot be told from those of a producer
    /// without idempotence.
    pub(super) fn is_of_flow(&self, producer_id: i64) -> bool {
        self.is_own(producer_id) || self.others.at_target.contains(&Identity::published_id(producer_id))
    }

    /// Whether it is this flow, or cannot be told from it.
    pub(super) fn is_own(&self, producer_id: i64) -> bool {
        self.others.own.contains(&Identity::published_id(producer_id))
            || producer_id < 0 && !self.flow.has_producer_id()
    }

    pub(super) fn remote_topic(&self, topic: &str) -> String {
        self.selection.policy.remote_topic(self.flow.name_of_source(), topic)
    }

    pub(super) fn settings(&self, topic: &str) -> TopicSettings {
        self.settings.get(topic).copied().unwrap_or_default()
    }

    pub(super) fn record_rules(&self, topic: &str) -> RecordRules {
        self.flow.record_rules(topic)
    }

    /// The rules with which a remote topic's records are copied to the source, if they are known.
    pub(super) fn record_rules_back(&self, remote_topic: &str) -> Option<RecordRules> {
        self.back.as_ref().map(|back| back.record_rules(remote_topic))
    }

    pub(super) fn isolation(&self) -> IsolationLevel {
        self.flow.isolation.into()
    }

    pub(super) fn rules(&self, copied: &CopiedPartition) -> Rules {
        let topic = &copied.name.topic;
        Rules {
            ignores_times: self.settings(topic).has_own_times,
            has_append_times: self.flow.timestamps_of(topic) == Timestamps::Source,
            known: Known {
                // Applications and other flows write to a topic that keeps its name.
                has_other_writers: self.have_clients_moved || self.remote_topic(topic) == *topic,
                keeps_offsets: self.flow.keeps_offsets(topic),
                losses: copied.accepted_losses.clone(),
            },
        }
    }
}

fn not_comparable(hidden: &HiddenTopic) -> impl Iterator<Item = PartitionVerification> {
    hidden.partitions.iter().map(|partition| PartitionVerification {
        topic: hidden.topic.clone(),
        partition: *partition,
        remote_topic: hidden.remote_topic.clone(),
        progress: PartitionProgress::NotComparable,
        reason: hidden.reason(),
        ..PartitionVerification::default()
    })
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

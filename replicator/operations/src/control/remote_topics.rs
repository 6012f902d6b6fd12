//! Deletes remote topics: to copy a topic again from its beginning, or because nobody needs them any more.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::TryFutureExt;
use serde::Serialize;
use serde_json::{Value, json};
use strait_client::{Cluster, IsolationLevel, ListOffsetsAt, Topic, TopicConfigChange};
use strait_replicator_core::copy::StateName;
use strait_replicator_core::topic_partition::TopicPartition;
use strait_replicator_core::topic_plan::{ConfigOrigin, is_of_one_cluster};
use strait_replicator_flow::configuration::{Flow, OnLoss, Start};
use strait_replicator_flow::flow::config_entry;
use strait_replicator_flow::status::{FlowStatus, TopicNotCopied, TopicState};
use tokio::time::sleep;
use tracing::warn;
use utoipa::ToSchema;

use super::desired::{Asked, RESTART, request_name};
use super::edit::offsets;
use super::plan::ChangeKind;
use super::{Control, ControlError, Edit, How, ResetTo};
use crate::wait::Wait;

/// For each step of a recopy.
const STEP_LIMIT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Other workers read a pause within a second, and then finish their batches in flight.
const WORKERS_PAUSE_WITHIN: Duration = Duration::from_secs(5);

/// A remote topic that is deleted with all its records.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct DeletedTopic {
    pub dry_run: bool,
    pub topic: String,
    pub remote_topic: String,
    pub partitions: usize,
    /// The offsets in the remote topic, which is at least its number of records.
    pub remote_offsets: i64,
    /// The offsets in the source's topic, which a recopy copies. 0 for a topic that is pruned.
    pub source_offsets: i64,
}

/// What becomes of the records that only the standby has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rescue {
    Discard,
    Save,
    /// They are saved too, except for those that the active side gets.
    Restore,
}

/// A recopy that is allowed.
pub(crate) struct PlannedRecopy {
    pub(crate) sides: Sides,
    pub(crate) deleted: DeletedTopic,
}

/// A flow with its status and its clusters.
pub(crate) struct Sides {
    pub(crate) flow: Flow,
    status: FlowStatus,
    pub(crate) source: Cluster,
    pub(crate) target: Cluster,
}

impl Control {
    /// What a prune would delete: the copy of a topic that the source no longer has, or the one that it had under an earlier name.
    pub(crate) async fn plan_prune(
        &self,
        (id, topic): (&str, &str),
        how: &How,
    ) -> Result<(Sides, DeletedTopic, TopicState), ControlError> {
        let sides = self.sides(id).await?;
        let states = [TopicState::Orphaned, TopicState::Renamed];
        let unused =
            sides.status.not_copied.iter().find(|one| one.topic == topic && states.contains(&one.state));
        let TopicNotCopied { remote_topic: remote, state, .. } = unused.cloned().ok_or_else(|| {
            ControlError::NoTopic(format!(
                "flow {id} has no orphaned topic `{topic}`, and no earlier copy of it; `strait status {id} topics` lists them as \
                 `orphaned` and `renamed`"
            ))
        })?;
        // A topic that Strait may not describe is missing from the source's list too, but it has an error when asked for by name.
        if state == TopicState::Orphaned
            && let Some(found) =
                describe(&sides.source, topic).await.map_err(|reason| sides.source_failed(reason))?
        {
            let reason = if found.error.is_ok() {
                "it exists again".to_owned()
            } else {
                format!("the source returned {}", found.error)
            };
            return Err(ControlError::Conflict(format!(
                "failed to confirm that the source has deleted {topic}: {reason}"
            )));
        }
        let planned = self.plan_deletion(&sides, (topic, &remote), how).await?;
        Ok((sides, planned, state))
    }

    /// What a recopy would delete. For a restore, the source need not have the topic yet. `stored` is the topic's copy according to the
    /// flow's positions, which also cover the shards of other workers.
    pub(crate) async fn plan_recopy(
        &self,
        sides: Sides,
        (topic, stored): (&str, Option<&String>),
        rescue: Rescue,
        how: &How,
    ) -> Result<PlannedRecopy, ControlError> {
        let id = sides.flow.id();
        let remote = self.remote_to_recopy(&sides.flow, &sides.status, (topic, stored), rescue)?;
        let found = describe(&sides.source, topic).await.map_err(|reason| sides.source_failed(reason))?;
        let source_offsets = match found {
            Some(found) => span(&sides.source, &found).await.map_err(|reason| sides.source_failed(reason))?,
            None if rescue == Rescue::Restore => 0,
            None => {
                return Err(ControlError::NoTopic(format!(
                    "the source no longer has the topic `{topic}`; `strait repair restore {id} {topic}` brings it back"
                )));
            }
        };
        let deleted =
            DeletedTopic { source_offsets, ..self.plan_deletion(&sides, (topic, &remote), how).await? };
        Ok(PlannedRecopy { sides, deleted })
    }

    /// Deletes a remote topic once `rescue` has succeeded, and copies the topic again from its beginning. The topic is paused meanwhile, so
    /// that the new copy has each record once whatever `on_truncated` says. It stays paused after a failure if the source `was_changed`.
    /// `before_copy` runs when the new remote topic is still empty, and nothing uses the old positions any more.
    pub(crate) async fn recopy<T>(
        &self,
        (PlannedRecopy { sides, deleted: planned }, kind): (&PlannedRecopy, Rescue),
        how: &How,
        rescue: impl Future<Output = Result<T, ControlError>>,
        before_copy: impl Future<Output = Result<(), ControlError>>,
        was_changed: &AtomicBool,
    ) -> Result<T, ControlError> {
        let (id, DeletedTopic { topic, remote_topic: remote, .. }) = (&sides.flow.id(), planned);
        // These pauses are steps of the recopy, not changes of the configuration.
        let step = How { author: how.author.clone(), ..How::default() };
        let seemed_paused = sides.flow.paused_topics.iter().any(|name| name == topic);
        let set_paused =
            |is_paused| self.edit(id, Edit::PauseTopics { names: vec![topic.to_owned()], is_paused }, &step);
        let pause = set_paused(true).await.map_err(|error| match error {
            ControlError::Target { .. } if !seemed_paused => ControlError::Unfinished(format!(
                "the recopy has not begun: {error}. If the topic is paused now, run `strait flow resume {id} --topic {topic}`"
            )),
            error => error,
        })?;
        // Only the edit has read the newest settings. What seemed to be a pause may have been a step of another daemon's recopy.
        let was_paused = pause.kind == ChangeKind::Unchanged;
        let mut own_configs = BTreeMap::new();
        let deleted = async {
            self.wait_until_paused(id, topic).await?;
            let rescued = rescue.await?;
            if self.is_derived(id) {
                own_configs = sides.configs_set_on(remote).await?;
            }
            delete(sides, planned, how).await.map(|()| rescued)
        };
        let deleted = deleted.await;
        if let Err(error) = &deleted
            && was_changed.load(Ordering::Relaxed)
        {
            return Err(ControlError::Unfinished(format!(
                "the restore has not finished: {error}. The topic stays paused; run the restore again, and then `strait flow resume {id} --topic {topic}`"
            )));
        }
        if deleted.is_ok() {
            let started =
                self.start_over(sides, (topic, remote), (own_configs, kind == Rescue::Restore), how);
            started.and_then(|()| before_copy).await.map_err(|error| {
                ControlError::Unfinished(format!(
                    "{remote} was deleted, but the new copy has not begun: {error}. The topic stays paused; run the recopy again, and then `strait flow resume {id} --topic {topic}`"
                ))
            })?;
        }
        if !was_paused {
            set_paused(false).await.map_err(|error| {
                let result = deleted.as_ref().map_or_else(
                    |error| format!("the recopy failed: {error}"),
                    |_| format!("{remote} was deleted"),
                );
                ControlError::Unfinished(format!(
                    "{result}. The topic stays paused: {error}. Run `strait flow resume {id} --topic {topic}`"
                ))
            })?;
        }
        let rescued = deleted?;
        // The new copy lacks nothing that the source has.
        self.accept_losses(id, |loss| loss.name.topic == *topic).await.map_err(|error| {
            ControlError::Unfinished(format!(
                "the new copy has begun, but the topic's earlier losses are still open: {error}. Run `strait repair accept {id} {topic}`"
            ))
        })?;
        Ok(rescued)
    }

    pub(crate) async fn sides(&self, id: &str) -> Result<Sides, ControlError> {
        let no_flow = || ControlError::NoFlow(id.to_owned());
        let (flow, status) =
            (self.flow(id).ok_or_else(no_flow)?.flow, self.status().flow(id).ok_or_else(no_flow)?);
        let source = self.source(&self.configuration(), id, &flow.source).await?;
        let target = self.kept(&flow.target).ok_or_else(no_flow)?.lock().await.connect().await;
        let target = target
            .map_err(|error| ControlError::Target { alias: flow.target.clone(), source: error.into() })?;
        Ok(Sides { flow, status, source, target })
    }

    /// Whether a recopy of this topic would be allowed now.
    pub fn may_recopy(&self, flow: &Flow, status: &FlowStatus, topic: &str) -> bool {
        self.remote_to_recopy(flow, status, (topic, None), Rescue::Save)
            .and_then(|remote| self.check_unshared(flow, &remote))
            .is_ok()
    }

    fn remote_to_recopy(
        &self,
        flow: &Flow,
        status: &FlowStatus,
        (topic, stored): (&str, Option<&String>),
        rescue: Rescue,
    ) -> Result<String, ControlError> {
        let id = flow.id();
        let conflict =
            |reason: &str| Err(ControlError::Conflict(format!("{topic} can't be recopied: {reason}")));
        let (is_way_back, saves) = (self.is_derived(&id), rescue != Rescue::Discard);
        if is_way_back && !saves {
            return conflict(&format!(
                "flow {id} copies back to the original topic at {}, whose own records must be saved; run the command without `--discard`",
                flow.target
            ));
        }
        if flow.paused {
            return conflict(&format!("flow {id} is paused"));
        }
        if status.state == StateName::Standby && self.configuration().worker_group.is_empty() {
            return conflict(&format!(
                "flow {id} is not running on this instance, which is a standby; send the request to the instance that runs it"
            ));
        }
        // The status still lists a topic for a moment after it was removed from the flow.
        let policy = flow.policy().ok();
        let selection = policy.clone().and_then(|policy| flow.selection(policy).ok());
        let is_selected = selection.is_none_or(|selection| selection.selects(topic).is_selected());
        let copied = status.partitions.iter().map(|one| (&one.topic, &one.remote_topic));
        let orphans = status.not_copied.iter().filter(|one| one.state == TopicState::Orphaned);
        let mut known = copied.chain(orphans.map(|one| (&one.topic, &one.remote_topic)));
        let configured = policy.map(|policy| policy.remote_topic(flow.name_of_source(), topic));
        // The flow knows no topic of a source that was replaced by an empty cluster.
        let unknown = configured.as_ref().filter(|_| rescue == Rescue::Restore);
        let remote = known.find(|(name, _)| *name == topic).map(|(_, remote)| remote).or(stored).or(unknown);
        let Some(remote) = remote.filter(|_| is_selected) else {
            return Err(ControlError::NoTopic(format!(
                "flow {id} does not copy a topic `{topic}` on this daemon"
            )));
        };
        if configured.as_ref().is_some_and(|configured| configured != remote) {
            return conflict("its remote name has just changed; try again when the flow has restarted");
        }
        if !flow.has_producer_id() && flow.on_truncated == OnLoss::Stop {
            return conflict(
                "with `delivery = \"at_least_once\"` the flow needs `on_truncated = \"continue\"` to write to an emptied topic",
            );
        }
        if self.known().file_wins && !flow.paused_topics.iter().any(|name| name == topic) {
            return conflict(
                "with --file-wins Strait can't pause it; add it to `paused_topics` in the file until the recopy has begun",
            );
        }
        if flow.paused_topics.iter().any(|name| name.rsplit_once(':').is_some_and(|(of, _)| of == topic)) {
            return conflict("some of its partitions are paused; resume them first");
        }
        // A way back that rests has returned everything that was written at the target, except after a failover.
        let (reverse, mut flows) = (flow.reversed().id(), self.applied_flows().flows.clone());
        let way_back = self.wanted(&reverse);
        let serves_other_topics = self.wanted(&flow.id()).split().is_some_and(|moved| !moved.contains(topic));
        let is_at_rest = (way_back.is_held || serves_other_topics)
            && (way_back.is_settled_way_back() || saves && (way_back.is_derived || is_way_back));
        flows.retain(|other| !is_at_rest || other.id() != reverse);
        if self.flow(&reverse).is_some() && !is_at_rest && remote == topic {
            if way_back.is_derived && !way_back.is_settled_way_back() {
                let target = &flow.target;
                return conflict(&format!(
                    "a failover may have left records that exist only at {target}. Run the command without `--discard` once \
                     {target} has a copy again; if you do not need them, delete the flow {reverse} first"
                ));
            }
            return conflict(&format!(
                "it has the same name on both clusters and there is a flow in each direction, so the target may hold records that the \
                 source does not have. If it has none, as after a promote or a failback, delete the flow {reverse} first; the next \
                 promote or failover creates it again"
            ));
        }
        if remote == topic && leads_back(flow, &flows) {
            let target = &flow.target;
            return conflict(&format!(
                "it has the same name on both clusters and the flows form a ring, so {target} may hold records that were first written \
                 there, and no flow copies a record back to the cluster that it came from{}",
                self.advice_for_way_back(flow)
            ));
        }
        Ok(remote.clone())
    }

    /// If a way back may not replace the original topic, the configured flow can still replace its copy once clients have returned.
    fn advice_for_way_back(&self, flow: &Flow) -> String {
        let (configured, home) = (flow.reversed().id(), &flow.target);
        match self.is_derived(&flow.id()) {
            true => format!(
                "; fail back first with `strait move {configured} --to {home}`, and then recopy the topic with that flow"
            ),
            false => String::new(),
        }
    }

    fn check_unshared(&self, flow: &Flow, remote: &str) -> Result<(), ControlError> {
        let others = self
            .status()
            .flows()
            .into_iter()
            .filter(|other| other.id != flow.id() && other.target == flow.target);
        for other in others {
            if other.partitions.iter().any(|one| one.remote_topic == remote) {
                let (id, source, wanted) = (&other.id, &flow.source, self.wanted(&other.id));
                let advice = match wanted.is_held && wanted.is_settled_way_back() {
                    true => format!(
                        ". That is a reverse flow which copies nothing at present. If {source} has its records, as it does after clients have moved back there, run \
                         `strait flow delete {id}` first; the next move creates it again"
                    ),
                    false => self.advice_for_way_back(flow),
                };
                return Err(ControlError::Conflict(format!(
                    "{remote} also holds the records of flow {id}, so it is not deleted{advice}"
                )));
            }
        }
        Ok(())
    }

    async fn plan_deletion(
        &self,
        sides: &Sides,
        (topic, remote): (&str, &str),
        how: &How,
    ) -> Result<DeletedTopic, ControlError> {
        self.check_unshared(&sides.flow, remote)?;
        let found = describe(&sides.target, remote).await.map_err(|reason| sides.target_failed(&reason))?;
        let found =
            found.ok_or_else(|| ControlError::NoTopic(format!("the target has no topic `{remote}`")))?;
        Ok(DeletedTopic {
            dry_run: how.dry_run,
            topic: topic.to_owned(),
            remote_topic: remote.to_owned(),
            partitions: found.partitions.len(),
            remote_offsets: span(&sides.target, &found)
                .await
                .map_err(|reason| sides.target_failed(&reason))?,
            source_offsets: 0,
        })
    }

    async fn wait_until_paused(&self, id: &str, topic: &str) -> Result<(), ControlError> {
        if !self.configuration().worker_group.is_empty() {
            sleep(WORKERS_PAUSE_WITHIN).await;
        }
        let moving = [
            StateName::Running,
            StateName::Padding,
            StateName::Shifted,
            StateName::Throttled,
            StateName::Waiting,
            StateName::BlockedByTransaction,
        ];
        let is_paused = || {
            !self.status().flow(id).is_some_and(|flow| {
                flow.partitions.iter().any(|one| one.topic == topic && moving.contains(&one.state))
            })
        };
        in_time(step_wait().until(is_paused).await, "the topic was not paused")
    }

    /// Moves all partitions to the beginning of the source, once the flow has created the remote topic again. An original topic gets
    /// its `own_configs` back, of which a flow copies only some.
    async fn start_over(
        &self,
        sides: &Sides,
        (topic, remote): (&str, &str),
        (own_configs, is_restored): (BTreeMap<String, String>, bool),
        how: &How,
    ) -> Result<(), ControlError> {
        let (flow, id) = (&sides.flow, sides.flow.id());
        let found = describe(&sides.source, topic).await.map_err(|reason| sides.source_failed(reason))?;
        let topic = found.ok_or_else(|| sides.source_failed(format!("it no longer has {topic}")))?;
        let wait = step_wait();
        while !is_recreated(&sides.target, remote, topic.partitions.len()).await {
            in_time(wait.pause().await, "the flow did not create an empty remote topic")?;
        }
        sides.set_missing_configs(remote, own_configs).await?;
        let numbers: Vec<i32> = topic.partitions.keys().copied().collect();
        let begins =
            offsets(&sides.source, flow, (&topic.name, &numbers), ResetTo::Start(Start::Earliest)).await?;
        let request = |(partition, offset)| {
            (
                request_name(&topic.name, partition),
                how.author.setting(&Asked::Reset { offset, is_latest: false, is_restored }),
            )
        };
        let mut records: Vec<_> = begins.into_iter().map(request).collect();
        // Only after a restart does each partition read the target's end again, instead of continuing its old sequences.
        records.push((RESTART.to_owned(), how.author.setting(&true)));
        let kept = self.kept(&flow.target).ok_or_else(|| ControlError::NoFlow(id.clone()))?;
        let written = kept.lock().await.write(&id, records, Vec::new()).await;
        self.take_in(
            &flow.target,
            written.map_err(|source| ControlError::Target { alias: flow.target.clone(), source })?,
        );
        // Nobody carries out a request for a partition that only an earlier topic of this name had.
        let is_asked = |name: &TopicPartition| name.topic == topic.name && numbers.contains(&name.partition);
        let is_reset = || self.flow(&id).is_none_or(|flow| !flow.requests.keys().any(is_asked));
        in_time(step_wait().until(is_reset).await, "the partitions were not reset")
    }
}

impl Sides {
    /// The configs that are set on a topic of the target.
    pub(crate) async fn configs_set_on(&self, topic: &str) -> Result<BTreeMap<String, String>, ControlError> {
        let failed =
            |error: String| self.target_failed(&format!("failed to read the configs of {topic}: {error}"));
        let described = self.target.describe_topic_configs(&[topic.to_owned()]).await;
        let mut set = BTreeMap::new();
        for (_, configs) in described.map_err(|error| failed(error.to_string()))? {
            let entries = configs.map_err(|error| failed(error.to_string()))?.into_iter().map(config_entry);
            let entries = entries
                .filter(|entry| entry.origin == ConfigOrigin::Topic && !is_of_one_cluster(&entry.name));
            set.extend(entries.filter_map(|entry| Some((entry.name, entry.value?))));
        }
        Ok(set)
    }

    async fn set_missing_configs(
        &self,
        topic: &str,
        mut set: BTreeMap<String, String>,
    ) -> Result<(), ControlError> {
        if set.is_empty() {
            return Ok(());
        }
        let present = self.configs_set_on(topic).await?;
        set.retain(|name, _| !present.contains_key(name));
        let failed =
            |error: String| self.target_failed(&format!("failed to set {set:?} on {topic}: {error}"));
        let change = TopicConfigChange { topic: topic.to_owned(), set: set.clone(), delete: Vec::new() };
        let results = self.target.incremental_alter_configs(&[change], false).await;
        let mut results = results.map_err(|error| failed(error.to_string()))?.into_iter();
        results.try_for_each(|(_, result)| result).map_err(|error| failed(error.to_string()))
    }

    fn source_failed(&self, reason: String) -> ControlError {
        ControlError::Source { alias: self.flow.source.clone(), reason }
    }

    pub(crate) fn target_failed(&self, reason: &str) -> ControlError {
        ControlError::Unfinished(format!("target {}: {reason}", self.flow.target))
    }
}

/// Whether a chain of flows leads from the target of `flow` to its source.
fn leads_back(flow: &Flow, flows: &[Flow]) -> bool {
    let mut reached = BTreeSet::from([&flow.target]);
    while let Some(next) =
        flows.iter().find(|one| reached.contains(&one.source) && !reached.contains(&one.target))
    {
        reached.insert(&next.target);
    }
    reached.contains(&flow.source)
}

fn step_wait() -> Wait {
    Wait::every(POLL_INTERVAL).at_most(STEP_LIMIT)
}

fn in_time(is_in_time: bool, failure: &str) -> Result<(), ControlError> {
    is_in_time
        .then_some(())
        .ok_or_else(|| ControlError::Unfinished(format!("{failure} within {STEP_LIMIT:?}")))
}

pub(crate) async fn delete(sides: &Sides, planned: &DeletedTopic, how: &How) -> Result<(), ControlError> {
    let (id, remote) = (sides.flow.id(), &planned.remote_topic);
    let failed = |error: String| sides.target_failed(&format!("failed to delete {remote}: {error}"));
    let results = sides
        .target
        .delete_topics(std::slice::from_ref(remote))
        .await
        .map_err(|error| failed(error.to_string()))?;
    results.into_iter().try_for_each(|(_, result)| result).map_err(|error| failed(error.to_string()))?;
    warn!(
        flow = id,
        topic = remote,
        by = how.author.name,
        reason = how.author.reason,
        "deleted the remote topic at the target, as a user requested"
    );
    how.audit.add(
        Some(&id),
        &format!("remote topic {remote}"),
        &json!({ "offsets": planned.remote_offsets }),
        &Value::Null,
    );
    Ok(())
}

async fn describe(cluster: &Cluster, topic: &str) -> Result<Option<Topic>, String> {
    let metadata = cluster.refresh(Some(&[topic.to_owned()])).await.map_err(|error| error.to_string())?;
    Ok(metadata.topics.get(topic).cloned())
}

/// The sum of a topic's first or last offsets.
async fn offset_sum(cluster: &Cluster, topic: &Topic, at: ListOffsetsAt) -> Result<i64, String> {
    if !topic.error.is_ok() {
        return Err(format!("{}: {}", topic.name, topic.error));
    }
    let partitions: Vec<(String, i32)> =
        topic.partitions.keys().map(|partition| (topic.name.clone(), *partition)).collect();
    let listed = cluster
        .list_offsets(&partitions, at, IsolationLevel::ReadUncommitted)
        .await
        .map_err(|error| error.to_string())?;
    listed
        .into_iter()
        .map(|(_, found)| found.map(|found| found.offset).map_err(|error| error.to_string()))
        .sum()
}

async fn span(cluster: &Cluster, topic: &Topic) -> Result<i64, String> {
    let begin = offset_sum(cluster, topic, ListOffsetsAt::Earliest).await?;
    Ok(offset_sum(cluster, topic, ListOffsetsAt::Latest).await? - begin)
}

async fn is_recreated(target: &Cluster, remote: &str, partitions: usize) -> bool {
    let Ok(Some(topic)) = describe(target, remote).await else { return false };
    topic.partitions.len() >= partitions && offset_sum(target, &topic, ListOffsetsAt::Latest).await == Ok(0)
}

/// What follows the advice to move before a recopy. A topic that has stopped because of its offsets can hold that move up.
pub(crate) fn advice_if_move_is_stuck(flow: &Flow, status: &FlowStatus, topic: &str) -> String {
    let has_stopped =
        status.partitions.iter().any(|one| one.topic == topic && one.state == StateName::Diverged);
    if !has_stopped || !flow.keeps_offsets(topic) {
        return String::new();
    }
    let is_in_tables = flow.topic_settings.iter().any(|table| table.offsets.is_some());
    format!(
        ". If that move cannot finish because the topic has stopped, give up equal offsets: {}run `strait flow update {} offsets=translated`",
        if is_in_tables { "remove `offsets` from `topic_settings` and " } else { "" },
        flow.id()
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_ring_leads_back() {
        let flow = |(source, target): (&str, &str)| -> Flow {
            serde_json::from_value(json!({ "source": source, "target": target })).expect("a flow")
        };
        for (last, is_ring) in
            [(("north", "east"), true), (("east", "north"), false), (("north", "west"), false)]
        {
            let flows = [last, ("west", "north"), ("east", "west")].map(flow);
            assert_eq!(leads_back(&flows[2], &flows), is_ring, "{last:?}");
        }
    }
}

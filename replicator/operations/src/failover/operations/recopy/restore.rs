//! Produces the history that only the standby has at the active side, and takes the groups past what they have read of it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use strait_client::NewTopic;
use strait_failover::group_round::{Commits, Reader};
use strait_failover::operation::Side;
use strait_failover::streams::application_of;
use strait_failover::surplus::{ActiveRecords, Passing};
use strait_replicator_core::rewrite::SchemaParts;
use strait_replicator_core::topic_plan::{ConfigEntry, ConfigOrigin, ShorterRetention, remote_replicas};
use strait_replicator_flow::create_topic::create_topic;
use strait_replicator_flow::flow::IDLE_STATES;
use strait_replicator_flow::partition_reader::PartitionReader;
use strait_wire::error_code::ErrorCode;

use super::super::group_commit::{commit, commit_each};
use super::super::groups::list_with_states;
use super::super::outcome::NotDone;
use super::super::own_configs;
use super::super::producer::await_topic;
use super::super::producer_configs;
use super::super::progress::Leg;
use super::super::steps::Steps;
use super::super::topic_configs::configs_at;
use super::comparison::{Comparison, Partition, has_records_from};
use super::history::{History, Written};
use super::origins::Origins;
use crate::control::{ControlError, Sides};
use crate::wait::Wait;

const COMMIT_INTERVAL: Duration = Duration::from_millis(200);
const COMMIT_LIMIT: Duration = Duration::from_secs(5);
const MAX_MESSAGE_BYTES: &str = "max.message.bytes";

/// What comes of a restore.
pub(super) struct Restored {
    /// The records that have their earlier offsets again.
    pub(super) in_place: u64,
    /// The groups that read restored records again.
    pub(super) rereading_groups: Vec<String>,
    pub(super) streams_applications: Vec<String>,
}

/// A restore that is allowed.
pub(super) struct Restore<'a> {
    steps: &'a Steps,
    leg: &'a Leg,
    compared: &'a Comparison,
    histories: Vec<History<'a>>,
    /// By partition: the groups that have read everything that the active side has, each with its commit's metadata.
    passing: BTreeMap<i32, Vec<(String, Passing, String)>>,
    /// The groups that have read restored records, but have yet to read others that precede them.
    rereading: BTreeSet<String>,
    /// The offsets that groups get first, wherever the active side has none that can be used. Without one, `auto.offset.reset` could take a
    /// group past records that it has not read.
    beginnings: Commits,
    /// The applications of Kafka Streams that read the topic or keep their state in it. Their other topics do not go back with it.
    streams_applications: Vec<String>,
}

impl<'a> Restore<'a> {
    pub(super) async fn plan(
        steps: &'a Steps,
        leg: &'a Leg,
        compared: &'a Comparison,
    ) -> Result<Self, ControlError> {
        let mut restore = Self {
            steps,
            leg,
            compared,
            histories: Vec::new(),
            passing: BTreeMap::new(),
            rereading: BTreeSet::new(),
            beginnings: Commits::new(),
            streams_applications: Vec::new(),
        };
        let obstacle = restore.look().await.map_err(|error| ControlError::Unfinished(error.reason))?;
        obstacle.map_or(Ok(restore), |reason| {
            Err(ControlError::Conflict(format!("{} can't be restored: {reason}", compared.topic)))
        })
    }

    pub(super) fn expected(&self) -> Restored {
        let in_place = self.histories.iter().map(History::planned_in_place).sum();
        Restored {
            in_place,
            rereading_groups: self.rereading.iter().cloned().collect(),
            streams_applications: self.streams_applications.clone(),
        }
    }

    /// A partition without records may still get its end offset back.
    async fn plan_histories(&mut self) -> Result<(), NotDone> {
        let Comparison { topic, partitions, active_partitions, .. } = self.compared;
        let numbers = partitions.iter().map(|one| one.standby.partition);
        for (one, origins) in
            partitions.iter().zip(Origins::of(self.steps, self.leg, (topic, numbers)).await?)
        {
            let history = History::plan(one, origins).await?;
            let exists = one.standby.partition < *active_partitions || *active_partitions == 0;
            let is_empty = exists && one.surplus.active == ActiveRecords::None;
            if one.surplus.restorable.first().is_some() || history.is_in_place() && is_empty {
                self.histories.push(history);
            }
        }
        Ok(())
    }

    /// The partitions that have records to restore, each with the offset of the first.
    fn partitions(&self) -> Vec<(&'a Partition, i64)> {
        self.compared
            .partitions
            .iter()
            .filter_map(|one| Some((one, one.surplus.restorable.first()?)))
            .collect()
    }

    /// Whether the active side has records from an offset on.
    async fn is_behind(&self, partition: i32, offset: i64) -> Result<bool, NotDone> {
        let active = PartitionReader::new(self.leg.source.clone(), self.compared.topic.clone(), partition);
        Ok(partition < self.compared.active_partitions && has_records_from(&active, offset).await?)
    }

    /// A config by which the active topic keeps or accepts less than its copy, with the copy's value.
    async fn lower_limit(&self) -> Result<Option<(&'static str, String)>, NotDone> {
        let (Comparison { topic, remote, .. }, Leg { flow, source, target, .. }) = (self.compared, self.leg);
        let at_source = configs_at((source, &flow.source), std::slice::from_ref(topic), &[]).await?;
        let at_target = configs_at((target, &flow.target), std::slice::from_ref(&remote.name), &[]).await?;
        let Some((active, copy)) = at_source.get(topic).zip(at_target.get(&remote.name)) else {
            return Ok(None);
        };
        let most_bytes = |configs: &[ConfigEntry]| {
            configs.iter().find(|entry| entry.name == MAX_MESSAGE_BYTES)?.value.as_ref()?.parse::<i64>().ok()
        };
        // A standby often accepts more by default than it has ever been sent.
        let is_set =
            copy.iter().any(|entry| entry.name == MAX_MESSAGE_BYTES && entry.origin == ConfigOrigin::Topic);
        let larger = most_bytes(copy).filter(|bytes| is_set && Some(*bytes) > most_bytes(active));
        let shorter = ShorterRetention::between(copy, active).into_iter().map(|one| (one.config, one.longer));
        Ok(shorter.chain(larger.map(|bytes| (MAX_MESSAGE_BYTES, bytes.to_string()))).next())
    }

    /// Finds out what becomes of each group. Returns what rules the restore out.
    async fn look(&mut self) -> Result<Option<String>, NotDone> {
        let (Comparison { topic, remote, active_partitions, is_compacted, .. }, flow) =
            (self.compared, &self.leg.flow);
        let (id, source) = (flow.id(), &flow.source);
        let last = self.partitions().last().map(|(one, _)| one.standby.partition);
        if flow.record_rules(topic).schema_parts != SchemaParts::default() {
            return Ok(Some(format!("its copies have the schema ids of {}", flow.target)));
        } else if *active_partitions > 0 && last.is_none() && !flow.paused_topics.contains(topic) {
            // A paused topic may be that of a restore which has failed after its last record.
            return Ok(Some(format!(
                "{} has no history that {source} has lost. To make both equal, run `strait repair recopy {id} {topic}`",
                remote.name
            )));
        } else if *active_partitions > 0 && last >= Some(*active_partitions) {
            return Ok(Some(format!(
                "it has {active_partitions} partitions at {source}, and its history has {}; add the others with `strait tools topic alter`",
                remote.partitions.len()
            )));
        }
        if let Some((config, value)) = self.lower_limit().await?.filter(|_| last.is_some()) {
            return Ok(Some(format!(
                "{source} would delete or refuse records that {} has; run `strait tools topic alter {topic} --set {config}={value} \
                 --bootstrap HOST:PORT` with a broker of {source} first",
                remote.name
            )));
        }
        self.plan_histories().await?;
        let mut moving = self.steps.readers_of(Side::Target, [remote.name.clone()].into(), None).await?;
        moving.retain(|group| group.left_behind.is_none() && !group.has_members);
        let ids = moving.iter().map(|group| group.id.clone()).collect();
        let at_active = self.steps.readers_of(Side::Source, [topic.clone()].into(), Some(ids)).await?;
        let at_active = BTreeMap::from_iter(at_active.iter().map(|group| (&group.id, group)));
        // The deletion of the topic has taken the offsets of its groups, but not their members.
        let listed =
            list_with_states(&self.leg.source).await.map_err(|error| NotDone::at_cluster(source, &error))?;
        let readers = BTreeSet::from_iter(moving.iter().map(|group| group.id.as_str()));
        let is_group = |id: &str| readers.contains(id) || listed.iter().any(|group| group.group_id == id);
        let at_source = self.leg.source.metadata().await;
        let of_readers = at_source.topics.keys().filter_map(|name| application_of(name, is_group));
        let in_doubt = of_readers.filter(|id| readers.contains(id)).chain(application_of(topic, is_group));
        self.streams_applications = BTreeSet::from_iter(in_doubt).into_iter().map(str::to_owned).collect();
        let with_members = listed.into_iter().filter(|group| !IDLE_STATES.contains(&group.state.as_str()));
        let with_members = BTreeSet::from_iter(with_members.map(|group| group.group_id));
        for Partition { standby, active_start, active_end, .. } in &self.compared.partitions {
            let (here, there) =
                ((topic.clone(), standby.partition), (remote.name.clone(), standby.partition));
            let exists = standby.partition < *active_partitions || *active_partitions == 0;
            for Reader { id, offsets, metadata, .. } in
                moving.iter().filter(|group| exists && !with_members.contains(&group.id))
            {
                let beginning = match at_active.get(id).and_then(|group| group.offsets.get(&here)) {
                    None => offsets.contains_key(&there).then_some(*active_start),
                    Some(offset) => {
                        Some(*offset.min(active_end).max(active_start)).filter(|within| within != offset)
                    }
                };
                if let Some(offset) = beginning {
                    let metadata = metadata.get(&there).cloned().unwrap_or_default();
                    self.beginnings.entry(id.clone()).or_default().insert(here.clone(), (offset, metadata));
                }
            }
        }
        let mut running = BTreeSet::new();
        for history in &self.histories {
            let one = history.of;
            let (partition, first) =
                (one.standby.partition, one.surplus.restorable.first().unwrap_or(i64::MAX));
            if *is_compacted && self.is_behind(partition, one.active_end).await? {
                return Ok(Some(format!(
                    "it is compacted and gets new records at {source}, which older values could replace; stop its producers first"
                )));
            }
            let (here, there) = ((topic.clone(), partition), (remote.name.clone(), partition));
            for Reader { id, offsets, metadata, .. } in &moving {
                // A group that has read none of the history must pass the padding before it, because that is deleted.
                let Some(&read_until) = offsets.get(&there) else { continue };
                let committed = at_active.get(id).and_then(|group| group.offsets.get(&here));
                if read_until > first && with_members.contains(id) {
                    running.insert(id.as_str());
                    continue;
                } else if read_until <= first && (with_members.contains(id) || !history.is_in_place()) {
                    continue;
                } else if self.is_behind(partition, committed.copied().unwrap_or(0)).await? {
                    self.rereading.extend((read_until > first).then(|| id.clone()));
                    continue;
                }
                let own = at_active.get(id).and_then(|group| group.metadata.get(&here));
                let metadata = own.or(metadata.get(&there)).cloned().unwrap_or_default();
                let passing = Passing { read_until, next: one.active_end };
                self.passing.entry(partition).or_default().push((id.clone(), passing, metadata));
            }
        }
        Ok((!running.is_empty()).then(|| {
            let groups = Vec::from_iter(running).join(", ");
            format!("these groups have members at {source}, which would read its history again; stop them first: {groups}")
        }))
    }

    pub(super) async fn perform(
        mut self,
        sides: &Sides,
        was_changed: &AtomicBool,
    ) -> Result<Restored, NotDone> {
        let (Comparison { topic, remote, active_partitions, .. }, leg) = (self.compared, self.leg);
        let source = &leg.flow.source;
        if *active_partitions == 0 {
            self.create_topic(
                own_configs::of_deleted(&self.steps.context, sides, (topic, &remote.name)).await?,
            )
            .await?;
            was_changed.store(true, Ordering::Relaxed);
            await_topic(&leg.source, source, topic).await?;
            // The defaults of the new topic are known only now.
            if let Some((config, value)) = self.lower_limit().await? {
                return Err(NotDone::lasting(format!(
                    "{source} would delete or refuse records of the new topic; set {config}={value} on {topic} there"
                )));
            }
        }
        // A coordinator learns of a new topic a moment later.
        let wait = Wait::every(COMMIT_INTERVAL).at_most(COMMIT_LIMIT);
        while let Err(error) = commit(&leg.source, source, &self.beginnings).await {
            if !wait.pause().await {
                return Err(error);
            }
        }
        producer_configs::lift_for_history(self.steps, topic).await?;
        let mut in_place = Ok(0);
        for history in std::mem::take(&mut self.histories) {
            let Ok(before) = in_place else { break };
            in_place = self.produce(history, was_changed).await.map(|records| before + records);
        }
        // After a failure too, because applications may be using the topic.
        let set_again = producer_configs::set_after_history(self.steps, topic).await;
        let in_place = in_place?;
        set_again.map(|()| Restored { in_place, ..self.expected() })
    }

    /// Returns the number of records that have got their earlier offsets.
    async fn produce(&mut self, history: History<'_>, was_changed: &AtomicBool) -> Result<u64, NotDone> {
        let (Partition { standby, active_end, .. }, leg) = (history.of, self.leg);
        let place = (self.compared.topic.clone(), standby.partition);
        let mut groups = self.passing.remove(&standby.partition).unwrap_or_default();
        // It falls behind as soon as another producer writes.
        let (mut alone, mut last) = (Passing { read_until: i64::MAX, next: *active_end }, None);
        let note = |written| match written {
            Written::Gap(gap) => {
                alone.on_gap(&gap);
                groups.iter_mut().for_each(|(_, group, _)| group.on_gap(&gap));
            }
            Written::Record { standby, active } => {
                last = active;
                alone.on_restored(standby, active);
                for (id, group, _) in &mut groups {
                    if standby < group.read_until
                        && active != Some(group.next)
                        && !self.rereading.contains(id)
                    {
                        self.rereading.insert(id.clone());
                    }
                    group.on_restored(standby, active);
                }
            }
        };
        let produced = history.produce((self.steps, leg, &place), was_changed, note).await;
        // After a failure too, so that the next attempt finds the groups at the end of the log.
        let moved = groups.into_iter().filter(|(_, group, _)| group.next > *active_end);
        let commits = Commits::from_iter(
            moved.map(|(id, group, metadata)| (id, [(place.clone(), (group.next, metadata))].into())),
        );
        let refused = commit_each(&leg.source, &leg.flow.source, &commits).await;
        let in_place = produced?;
        self.rereading.extend(
            refused.map_or_else(
                |_| Vec::from_iter(commits.into_keys()),
                |refused| refused.into_keys().collect(),
            ),
        );
        if self.compared.is_compacted && last >= Some(alone.next) {
            return Err(NotDone::lasting(format!(
                "a producer has written to {}-{} meanwhile, so restored values may have replaced its own; stop it, and check the keys from offset {} on",
                place.0, place.1, alone.next
            )));
        }
        Ok(in_place)
    }

    /// It gets the partitions of its copy.
    async fn create_topic(&self, configs: BTreeMap<String, String>) -> Result<(), NotDone> {
        let (Comparison { topic, remote, .. }, Leg { flow, source, .. }) = (self.compared, self.leg);
        let replicas =
            remote.partitions.values().map(|partition| partition.replicas.len()).max().unwrap_or(1);
        let partitions = i32::try_from(remote.partitions.len()).unwrap_or(i32::MAX);
        let mut created = Ok(());
        for replication_factor in remote_replicas(-1, replicas, (source.metadata().await.brokers.len(), 1)) {
            let wanted =
                NewTopic { name: topic.clone(), partitions, replication_factor, configs: configs.clone() };
            created = create_topic(source, &wanted, &[])
                .await
                .map_err(|error| NotDone::at_cluster(&flow.source, &error))?;
            if !created.as_ref().is_err_and(|error| error.code == ErrorCode::INVALID_REPLICATION_FACTOR) {
                break;
            }
        }
        created.map_err(|error| NotDone::lasting(format!("{} does not create {topic}: {error}", flow.source)))
    }
}

//! Produces the history that only the standby has at the active side, and takes the groups past what they have read of it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};

use strait_client::NewTopic;
use strait_failover::group_round::{Commits, Reader};
use strait_failover::operation::Side;
use strait_failover::surplus::Passing;
use strait_replicator_core::rewrite::SchemaParts;
use strait_replicator_core::topic_plan::{ConfigOrigin, is_of_one_cluster, remote_replicas};
use strait_replicator_flow::create_topic::create_topic;
use strait_replicator_flow::flow::IDLE_STATES;
use strait_replicator_flow::partition_reader::PartitionReader;
use strait_wire::batch::Record;
use strait_wire::error_code::ErrorCode;

use super::super::group_commit::commit_each;
use super::super::groups::list_with_states;
use super::super::outcome::NotDone;
use super::super::producer::{await_topic, produce_noting};
use super::super::progress::Leg;
use super::super::steps::Steps;
use super::super::topic_configs::configs_at;
use super::comparison::{Comparison, Partition, has_records_from};
use crate::control::ControlError;

/// A restore that is allowed.
pub(super) struct Restore<'a> {
    steps: &'a Steps,
    leg: &'a Leg,
    compared: &'a Comparison,
    /// By partition: the groups that have read restored records and everything that the active side has, each with its commit's metadata.
    passing: BTreeMap<i32, Vec<(String, Passing, String)>>,
    /// The groups that have read restored records, but have yet to read others that precede them.
    rereading: BTreeSet<String>,
}

impl<'a> Restore<'a> {
    pub(super) async fn plan(
        steps: &'a Steps,
        leg: &'a Leg,
        compared: &'a Comparison,
    ) -> Result<Self, ControlError> {
        let mut restore = Self { steps, leg, compared, passing: BTreeMap::new(), rereading: BTreeSet::new() };
        let obstacle = restore.look().await.map_err(|error| ControlError::Unfinished(error.reason))?;
        obstacle.map_or(Ok(restore), |reason| {
            Err(ControlError::Conflict(format!("{} can't be restored: {reason}", compared.topic)))
        })
    }

    pub(super) fn rereading_groups(&self) -> Vec<String> {
        self.rereading.iter().cloned().collect()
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

    /// Finds out what becomes of each group. Returns what rules the restore out.
    async fn look(&mut self) -> Result<Option<String>, NotDone> {
        let (Comparison { topic, remote, active_partitions, is_compacted, .. }, flow) =
            (self.compared, &self.leg.flow);
        let (id, source) = (flow.id(), &flow.source);
        let last = self.partitions().last().map(|(one, _)| one.standby.partition);
        if flow.record_rules(topic).schema_parts != SchemaParts::default() {
            return Ok(Some(format!("its copies have the schema ids of {}", flow.target)));
        } else if *active_partitions > 0 && last.is_none() {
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
        let mut moving = self.steps.readers_of(Side::Target, [remote.name.clone()].into(), None).await?;
        moving.retain(|group| group.left_behind.is_none() && !group.has_members);
        let ids = moving.iter().map(|group| group.id.clone()).collect();
        let at_active = self.steps.readers_of(Side::Source, [topic.clone()].into(), Some(ids)).await?;
        let at_active = BTreeMap::from_iter(at_active.iter().map(|group| (&group.id, group)));
        // The deletion of the topic has taken the offsets of its groups, but not their members.
        let listed =
            list_with_states(&self.leg.source).await.map_err(|error| NotDone::at_cluster(source, &error))?;
        let with_members = listed.into_iter().filter(|group| !IDLE_STATES.contains(&group.state.as_str()));
        let with_members = BTreeSet::from_iter(with_members.map(|group| group.group_id));
        for (one, first) in self.partitions() {
            let partition = one.standby.partition;

            if *is_compacted && self.is_behind(partition, one.active_end).await? {
                return Ok(Some(format!(
                    "it is compacted and gets new records at {source}, which older values could replace; stop its producers first"
                )));
            }
            let (here, there) = ((topic.clone(), partition), (remote.name.clone(), partition));
            for Reader { id, offsets, metadata, .. } in &moving {
                let Some(&read_until) = offsets.get(&there).filter(|offset| **offset > first) else {
                    continue;
                };
                if with_members.contains(id) {
                    return Ok(Some(format!(
                        "the group {id} has members at {source}, which would read its history again; stop them first"
                    )));
                }
                let committed = at_active.get(id).and_then(|group| group.offsets.get(&here));
                if self.is_behind(partition, committed.copied().unwrap_or(0)).await? {
                    self.rereading.insert(id.clone());
                    continue;
                }
                let own = at_active.get(id).and_then(|group| group.metadata.get(&here));
                let metadata = own.or(metadata.get(&there)).cloned().unwrap_or_default();
                let passing = Passing { read_until, next: one.active_end };
                self.passing.entry(partition).or_default().push((id.clone(), passing, metadata));
            }
        }
        Ok(None)
    }

    /// Returns the groups that will read restored records again.
    pub(super) async fn perform(mut self, was_changed: &AtomicBool) -> Result<Vec<String>, NotDone> {
        let (Comparison { topic, active_partitions, is_compacted, .. }, leg) = (self.compared, self.leg);
        let source = &leg.flow.source;
        if *active_partitions == 0 {
            self.create_topic().await?;
            was_changed.store(true, Ordering::Relaxed);
            await_topic(&leg.source, source, topic).await?;
        }
        for (Partition { standby, standby_end, active_end, surplus }, first) in self.partitions() {
            let place = (topic.clone(), standby.partition);
            let mut groups = self.passing.remove(&standby.partition).unwrap_or_default();
            // It falls behind as soon as another producer writes.
            let (mut alone, mut last) = (Passing { read_until: i64::MAX, next: *active_end }, None);
            let restorable = |record: Record| {
                was_changed.store(true, Ordering::Relaxed);
                Ok(surplus.restorable.contains(record.offset).then_some(record))
            };
            let note = |standby, active| {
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
            };
            let produced = produce_noting(
                self.steps,
                (standby, first..*standby_end),
                (source, &place),
                restorable,
                note,
            )
            .await;
            // After a failure too, so that the next attempt finds the groups at the end of the log.
            let moved = groups.into_iter().filter(|(_, group, _)| group.next > *active_end);
            let commits = Commits::from_iter(
                moved.map(|(id, group, metadata)| (id, [(place.clone(), (group.next, metadata))].into())),
            );
            let refused = commit_each(&leg.source, source, &commits).await;
            produced?;
            self.rereading.extend(refused.map_or_else(
                |_| Vec::from_iter(commits.into_keys()),
                |refused| refused.into_keys().collect(),
            ));
            if *is_compacted && last >= Some(alone.next) {
                return Err(NotDone::lasting(format!(
                    "a producer has written to {topic}-{} meanwhile, so restored values may have replaced its own; stop it, and check the keys from offset {} on",
                    standby.partition, alone.next
                )));
            }
        }
        Ok(self.rereading_groups())
    }

    /// It gets the partitions of its copy, and the configs that are set there.
    async fn create_topic(&self) -> Result<(), NotDone> {
        let (Comparison { topic, remote, .. }, Leg { flow, source, target, .. }) = (self.compared, self.leg);
        let described = configs_at((target, &flow.target), std::slice::from_ref(&remote.name), &[]).await?;
        let configs = described.into_values().flatten();
        let configs =
            configs.filter(|entry| entry.origin == ConfigOrigin::Topic && !is_of_one_cluster(&entry.name));
        let configs = BTreeMap::from_iter(configs.filter_map(|entry| Some((entry.name, entry.value?))));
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

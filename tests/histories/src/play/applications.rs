//! What applications do, always at the side that Strait has last named.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result};
use strait_client::{Acl, Cluster, NewPartitions, NewTopic};
use tokio::task::{JoinHandle, spawn_local};

use super::clients::{Reading, Writing};
use super::configs::configure;
use super::observer::read_cluster;
use super::schemas;
use super::stage::Stage;
use crate::check::{Circumstance, Fate, Written, acl, check_start_of_read, readable_names, written_name};
use crate::history::{
    Action, Authorizer, Group, JOB_GROUP, Operation, Pair, Records, Site, Topic, TopicConfig, User, Write,
};
use crate::world::daemon_principal;

const READ_AND_WRITE: &[i8] = &[acl::READ, acl::WRITE];
/// Strait begins to watch a cluster for stray writes within this time after it answers again.
pub(super) const FIRST_LOOK: Duration = Duration::from_secs(8);

/// The sessions that outlast their steps.
#[derive(Default)]
pub(super) struct Applications {
    writers: Vec<JoinHandle<Result<()>>>,
    readers: BTreeMap<Group, JoinHandle<Result<()>>>,
}

impl Applications {
    pub(super) fn are_at_work(&self) -> bool {
        !self.writers.iter().chain(self.readers.values()).all(JoinHandle::is_finished)
    }

    /// Waits for the producers. Their errors are in the facts already, as records that were not acknowledged.
    pub(super) async fn finish_writing(&mut self) -> Result<()> {
        for writer in self.writers.drain(..) {
            drop(writer.await?);
        }
        Ok(())
    }

    pub(super) async fn finish(&mut self) -> Result<()> {
        for reader in std::mem::take(&mut self.readers).into_values() {
            drop(reader.await?);
        }
        self.finish_writing().await
    }

    pub(super) async fn act(&mut self, stage: &mut Stage, action: &Action) -> Result<()> {
        match *action {
            Action::Write(write) => self.write(stage, write).await,
            Action::DraftSchema | Action::PurgeSchema => {
                schemas::change_draft(stage, matches!(action, Action::PurgeSchema));
                Ok(())
            }
            Action::DeleteGroup(group) => {
                if let Some(reader) = self.readers.remove(&group) {
                    drop(reader.await?);
                }
                delete_group(stage, group).await
            }
            Action::Read { group, topic, count, stays_seconds } => {
                self.read(stage, (group, topic), count, Duration::from_secs(stays_seconds)).await
            }
            Action::AddPartition(topic)
            | Action::DeleteTopic(topic)
            | Action::Configure(topic, _)
            | Action::Grant(_, topic)
            | Action::Revoke(_, topic) => {
                if matches!(action, Action::DeleteTopic(_)) {
                    self.finish().await?;
                    if stage.observer.running_move().is_some() {
                        // It may have sent the applications to another cluster meanwhile.
                        stage.look().await?;
                    }
                }
                let site = stage.facts().topics[&topic].producers_at;
                match Place::find(stage, site, topic).await? {
                    Some(place) if place.partitions > 0 => {
                        let is_raised = matches!(action, Action::Configure(_, TopicConfig::LongRetention));
                        stage.long_kept.extend(is_raised.then_some(topic));
                        stage.long_kept.retain(|kept| *action != Action::DeleteTopic(*kept));
                        place.administer(stage, action).await
                    }
                    _ => {
                        stage.tell_result("(not possible now)");
                        Ok(())
                    }
                }
            }
        }
    }

    pub(super) async fn write(&mut self, stage: &mut Stage, write: Write) -> Result<()> {
        let place = match site_of(stage, write) {
            Some((site, strayed)) => {
                Place::find(stage, site, write.topic).await?.map(|place| (place, strayed))
            }
            None => None,
        };
        let Some((mut place, strayed)) =
            place.filter(|(place, strayed)| place.partitions > 0 || strayed.is_none())
        else {
            stage.tell_result("(not possible now)");
            return Ok(());
        };
        place.create_if_missing(stage).await?;
        stage.facts().topic(write.topic).deleted = None;
        if write.records == Records::Oversized {
            stage.note(Circumstance::Oversized);
            stage.facts().troubled_topics.insert(write.topic);
        }
        let (Place { site, name, partitions, .. }, facts) = (place, Rc::clone(&stage.shared_facts));
        let is_failing_over =
            stage.observer.running_move().is_some_and(|running| running.operation == Operation::Failover);
        let (client, is_stray) = (stage.world.client(site, "app"), strayed.is_some() || is_failing_over);
        stage.facts().late_writes_at.extend((is_stray && write.records == Records::Aborted).then_some(site));
        let may_be_closed = is_stray || stage.observer.running_move().is_some();
        let schema = schemas::register(stage, site, &name, may_be_closed)?;
        let active = stage.facts().topics[&write.topic].producers_at;
        let writing = Writing {
            write,
            schema,
            site,
            name,
            partitions,
            client,
            facts,
            began: stage.began,
            is_stray,
            active,
            is_at_standby: false,
        };
        if write.over_seconds > 0 && strayed.is_none() && stage.observer.running_move().is_none() {
            self.writers.push(spawn_local(writing.run()));
            return stage.pause(Duration::from_millis(300)).await;
        }
        // While an operation runs, a slow producer would be taken for one that has stopped.
        let earlier = stage.facts().records.len();
        if let Err(error) = (Writing { write: Write { over_seconds: 0, ..write }, ..writing }).run().await {
            stage.tell_result(format_args!("The producer failed: {error}"));
        }
        // A producer that fails may have written its first records.
        let is_written = |record: &Written| record.log.site == site && record.fate == Fate::Acknowledged;
        let has_written = stage.facts().records[earlier..].iter().any(is_written);
        if let Some(flow) = strayed.filter(|_| has_written) {
            stage.note(Circumstance::StrayWrite);
            let mut facts = stage.facts();
            // Before Strait has seen the cluster again, a record with an old timestamp looks like an unsent one.
            let looks_unsent = write.records == Records::Old
                && facts.has(Circumstance::Failover)
                && !facts.reachable.has_lasted(FIRST_LOOK, facts.now);
            facts.strayed.extend((!looks_unsent).then_some(flow));
        }
        Ok(())
    }

    async fn read(
        &mut self,
        stage: &mut Stage,
        (group, topic): (Group, Topic),
        count: usize,
        stays: Duration,
    ) -> Result<()> {
        if let Some(earlier) = self.readers.remove(&group) {
            drop(earlier.await?);
        }
        stage.look().await?;
        let is_planned_move_running =
            stage.observer.running_move().is_some_and(|running| running.operation != Operation::Failover);
        let (site, partitions, failure) = {
            let facts = stage.facts();
            let site = facts.topics[&topic].consumers_at;
            let names = readable_names(&facts, site, topic);
            let logs = facts.logs.keys().filter(|log| log.site == site && names.contains(&log.name));
            (
                site,
                Vec::from_iter(logs.map(|log| (log.name.clone(), log.partition))),
                check_start_of_read(&facts, group, topic, is_planned_move_running),
            )
        };
        if partitions.is_empty() || stage.world.admin(site).is_none() {
            stage.tell_result("(not possible now)");
            return Ok(());
        }
        match failure {
            Some(failure) if is_planned_move_running => {
                let facts = &mut *stage.facts();
                let reader = &facts.readers[&(group, topic)];
                facts.early_starts.push((reader.known_since.max(reader.resumed_at), failure));
            }
            failure => stage.fail(failure)?,
        }
        let (client, facts) = (stage.world.client(site, "admin"), Rc::clone(&stage.shared_facts));
        let reading =
            Reading { group, topic, site, partitions, count, stays, client, facts, began: stage.began };
        if stays.is_zero() {
            reading
                .run()
                .await
                .unwrap_or_else(|error| stage.tell_result(format_args!("The consumer failed: {error}")));
            return Ok(());
        }
        self.readers.insert(group, spawn_local(reading.run()));
        stage.pause(Duration::from_secs(2)).await
    }
}

/// Deletes a group at each cluster where it reads.
async fn delete_group(stage: &mut Stage, group: Group) -> Result<()> {
    let sites = BTreeSet::from_iter(stage.facts().topics.values().map(|state| state.consumers_at));
    for (_, admin) in stage.world.admins().iter().filter(|(site, _)| sites.contains(site)) {
        admin.delete_groups(&[group.to_string()]).await?;
    }
    for (_, reader) in stage.facts().readers.iter_mut().filter(|((of, _), _)| *of == group) {
        (reader.committed, reader.known_since) = (None, None);
    }
    Ok(())
}

/// Where a write goes, with the flow that has failed over from there if the write is a stray one.
fn site_of(stage: &Stage, write: Write) -> Option<(Site, Option<Pair>)> {
    let facts = stage.facts();
    let topic = &facts.topics[&write.topic];
    let Some(site) = write.at.filter(|site| *site != topic.producers_at) else {
        return (!topic.is_closed).then_some((topic.producers_at, None));
    };
    let flow = Pair { source: site, target: topic.producers_at };
    // With two writers, a key has no last value.
    if write.topic.is_compacted() || stage.observer.running_move().is_some() {
        return None;
    }
    if facts.status.of(flow).any(|status| status.is_failed_over()) {
        return Some((site, Some(flow)));
    }
    (facts.setup.is_two_way(flow) && facts.moved.is_empty()).then_some((site, None))
}

/// Creates the topics that exist from the beginning.
pub(super) async fn create_topics(stage: &mut Stage) -> Result<()> {
    for &site in stage.world.admins().keys() {
        allow_transactions(stage, site).await?;
    }
    for topic in [Topic::Orders, Topic::Prices, Topic::Events] {
        Place::find(stage, Site::East, topic)
            .await?
            .context("east is running")?
            .create_if_missing(stage)
            .await?;
    }
    let setup = stage.facts().setup.clone();
    if let Some(admin) = stage
        .world
        .admin(Site::East)
        .filter(|_| setup.has_prefixed_acl && setup.authorizer == Authorizer::Standard)
    {
        let acl = Acl { pattern_type: acl::PREFIXED, ..allow(User::Loader, "ret", acl::WRITE) };
        admin.create_acls(&[acl]).await?.into_iter().collect::<Result<(), _>>()?;
    }
    if let Some(flow) = setup.flows.first().filter(|_| setup.has_writer_at_standby)
        && let Some((admin, name)) = stage.world.admin(flow.pair.target).zip(flow.remote_name("returns"))
    {
        admin
            .create_acls(&[allow(User::Loader, &name, acl::WRITE)])
            .await?
            .into_iter()
            .collect::<Result<(), _>>()?;
    }
    read_cluster(&stage.world, &stage.shared_facts, Site::East).await
}

pub(super) async fn allow_transactions(stage: &Stage, site: Site) -> Result<()> {
    if let Some(admin) =
        stage.world.admin(site).filter(|_| stage.facts().setup.authorizer != Authorizer::None)
    {
        let acl = Acl {
            resource_type: acl::TRANSACTIONAL_ID,
            pattern_type: acl::PREFIXED,
            ..allow(User::App, "app-", acl::ALL)
        };
        let mut acls = vec![acl];
        // The consumers of other histories log in as a super user.
        if stage.facts().setup.gateways.is_some() {
            let groups = [&Group::Billing.to_string(), JOB_GROUP];
            acls.extend(
                groups.map(|group| Acl { resource_type: acl::GROUP, ..allow(User::App, group, acl::READ) }),
            );
        }
        admin.create_acls(&acls).await?.into_iter().collect::<Result<(), _>>()?;
    }
    Ok(())
}

fn allow(user: User, name: &str, operation: i8) -> Acl {
    Acl {
        resource_type: acl::TOPIC,
        resource_name: name.to_owned(),
        pattern_type: acl::LITERAL,
        principal: format!("User:{user}"),
        host: "*".to_owned(),
        operation,
        permission: acl::ALLOW,
    }
}

/// A topic at a running cluster.
struct Place {
    admin: Cluster,
    site: Site,
    topic: Topic,
    name: String,
    /// Zero if it does not exist.
    partitions: usize,
}

impl Place {
    async fn find(stage: &Stage, site: Site, topic: Topic) -> Result<Option<Self>> {
        let Some(admin) = stage.world.admin(site).cloned() else { return Ok(None) };
        let name = written_name(&stage.facts(), site, topic);
        let partitions =
            admin.refresh(None).await?.topics.get(&name).map_or(0, |found| found.partitions.len());
        Ok(Some(Self { admin, site, topic, name, partitions }))
    }

    async fn create_if_missing(&mut self, stage: &Stage) -> Result<()> {
        if self.partitions > 0 {
            return Ok(());
        }
        let configs: &[(&str, &str)] = match self.topic {
            // The cleaner takes a segment within half a minute, instead of a week.
            Topic::Prices => &[
                ("cleanup.policy", "compact"),
                ("segment.ms", "5000"),
                ("min.cleanable.dirty.ratio", "0.01"),
            ],
            Topic::Events => &[],
            Topic::Orders | Topic::Returns => &[("retention.ms", "-1")],
        };
        self.partitions = if self.topic == Topic::Orders { 2 } else { 1 };
        let configs = configs.iter().map(|(key, value)| (key.to_string(), value.to_string())).collect();
        let topic = NewTopic {
            name: self.name.clone(),
            partitions: self.partitions as i32,
            replication_factor: -1,
            configs,
        };
        // Strait may have created it in the meantime.
        self.admin.create_topics(vec![topic], false).await?;
        let (now, has_acl_for_all) = (stage.now(), stage.facts().setup.has_acl_for_all);
        stage.facts().note_created(self.topic, now);
        self.grant(stage, User::App, if has_acl_for_all { &[acl::ALL] } else { READ_AND_WRITE }).await
    }

    async fn grant(&self, stage: &Stage, user: User, operations: &'static [i8]) -> Result<()> {
        if stage.facts().setup.authorizer == Authorizer::None {
            return Ok(());
        }
        let earlier = stage.facts().topics[&self.topic].rights.get(&user).copied();
        let is_unknown =
            stage.facts().has(Circumstance::Failover) && earlier.is_none_or(|right| right.is_invisible);
        let is_invisible = is_unknown && {
            let present = self.admin.describe_topic_acls().await?;
            operations.iter().any(|operation| present.contains(&allow(user, &self.name, *operation)))
        };
        self.revoke(stage, user).await?;
        let mut acls = Vec::from_iter(operations.iter().map(|operation| allow(user, &self.name, *operation)));
        if stage.facts().setup.authorizer == Authorizer::OpenByDefault && self.site != Site::East {
            // Whoever gives a topic its first ACL must think of its other users.
            acls.insert(
                0,
                Acl {
                    principal: daemon_principal(&stage.facts().setup),
                    ..allow(user, &self.name, acl::ALL)
                },
            );
        }
        self.admin.create_acls(&acls).await?.into_iter().collect::<Result<(), _>>()?;
        self.note_right(stage, user, operations);
        if let Some(right) = stage.facts().topic(self.topic).rights.get_mut(&user) {
            right.is_invisible = is_invisible;
        }
        Ok(())
    }

    async fn revoke(&self, stage: &Stage, user: User) -> Result<()> {
        if stage.facts().setup.authorizer != Authorizer::None {
            let acls = [acl::READ, acl::WRITE, acl::ALL].map(|operation| allow(user, &self.name, operation));
            self.admin.delete_acls(&acls).await?.into_iter().collect::<Result<(), _>>()?;
            // If a failover has not brought the user's ACLs, there was nothing to delete, and the old side still has them.
            let is_known = stage.facts().topics[&self.topic].rights.contains_key(&user);
            if is_known || !stage.facts().has(Circumstance::Failover) {
                self.note_right(stage, user, &[]);
            }
        }
        Ok(())
    }

    fn note_right(&self, stage: &Stage, user: User, operations: &'static [i8]) {
        match stage.observer.running_move() {
            Some(_) => drop(stage.facts().topic(self.topic).rights.remove(&user)),
            None => stage.facts().set_right(self.topic, user, operations, stage.now()),
        }
    }

    async fn administer(&self, stage: &Stage, action: &Action) -> Result<()> {
        let (topic, name) = (self.topic, self.name.clone());
        let results = match *action {
            Action::Grant(user, _) => return self.grant(stage, user, READ_AND_WRITE).await,
            Action::Revoke(user, _) => return self.revoke(stage, user).await,
            Action::AddPartition(_) => {
                stage.note(Circumstance::AddedPartition);
                stage.facts().topic(topic).changed_at = Some(stage.now());
                self.admin
                    .create_partitions(vec![NewPartitions { topic: name, total: self.partitions as i32 + 1 }])
                    .await?
            }
            Action::Configure(_, config) => {
                stage
                    .facts()
                    .circumstances
                    .extend((config == TopicConfig::TimestampLimit).then_some(Circumstance::TimestampLimit));
                return configure(&self.admin, name, config).await;
            }
            Action::DeleteTopic(_) => {
                stage.note(Circumstance::DeletedTopic);
                stage.facts().delete_topic(topic, stage.now());
                // The flow to this cluster runs until a planned move ends, and creates a missing remote topic.
                let is_arriving = stage.observer.running_move().is_some_and(|running| {
                    matches!(running.operation, Operation::Promote | Operation::Failback)
                        && running.destination() == self.site
                });
                stage.facts().topic(topic).deleted.take_if(|_| is_arriving);
                self.admin.delete_topics(&[name]).await?
            }
            Action::Write(_)
            | Action::Read { .. }
            | Action::DeleteGroup(_)
            | Action::DraftSchema
            | Action::PurgeSchema => {
                unreachable!("clients do that")
            }
        };
        Ok(results.into_iter().try_for_each(|(_, result)| result)?)
    }
}

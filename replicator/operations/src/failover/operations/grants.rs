//! What applications need at the side that opens. It is read at the other side beforehand and stored, because that side may be
//! gone, or closed, when it is needed.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use strait_client::{Acl, Cluster};
use strait_failover::operation::{Direction, OperationKind, Side};
use strait_failover::permissions::{self, Applications, ClusterAcls};
use strait_failover::topic_set::TopicSet;
use strait_failover::way_back::{CopiedTopics, WayBack};
use strait_replicator_core::acl_plan::{
    AclRules, Operation, PatternType, Permission, TopicAcl, TopicPattern,
};
use strait_replicator_core::selection::TopicFilter;
use strait_replicator_flow::configuration::{Flow, Rename};
use strait_replicator_flow::flow::{acl_as_request, subnet_support};
use tokio::time::{Instant, timeout};

use super::deleted_topics;
use super::outcome::NotDone;
use super::producer_ids::blocks_in_use;
use super::progress::{Leg, application_topics, remote_set, selection_of};
use super::repair::is_source_rebuilt;
use super::steps::Steps;
use crate::control::{Document, OPERATION};
use crate::failover::cluster_acls::StoredAcl;
use crate::failover::{FailoverContext, cluster_acls};
use crate::periodic::Periodic;

/// The Write permissions of the source, which ACL sync withholds at the target.
const WITHHELD: &Document<Vec<WritePermission>> = &Document::new("withheld-write-permissions");
/// The rest of what applications need at the target.
const FOR_TARGET: &Document<Needs> = &Document::new("pair-needs-at-target");
/// What applications need after a planned move, with the id of the operation that has read it.
const FOR_DESTINATION: &Document<(String, Needs)> = &Document::new("pair-needs-at-source");
/// The Write permissions that closing a side has removed, with the id of the operation.
const REVOKED: &Document<(String, Vec<WritePermission>)> = &Document::new("pair-revoked-at-target");
const KEEP_INTERVAL: Duration = Duration::from_secs(10);
/// The interval while a running flow has not been looked at yet.
const FIRST_INTERVAL: Duration = Duration::from_secs(1);
/// How long a source that may be gone is given to answer.
const SOURCE_LIMIT: Duration = Duration::from_secs(1);

/// A Write permission at the target, as it is stored.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct WritePermission {
    topics: String,
    is_prefix: bool,
    principal: String,
    host: String,
    /// It allows every operation.
    #[serde(default)]
    is_all: bool,
}

impl WritePermission {
    fn of(acl: &TopicAcl) -> Self {
        let (principal, host) = (acl.principal.clone(), acl.host.clone());
        Self {
            topics: acl.topics.name.clone(),
            is_prefix: acl.topics.kind == PatternType::Prefixed,
            principal,
            host,
            is_all: acl.operation == Operation::ALL,
        }
    }

    fn acl(self) -> TopicAcl {
        let topics = if self.is_prefix {
            TopicPattern::prefixed(self.topics)
        } else {
            TopicPattern::literal(self.topics)
        };
        TopicAcl {
            topics,
            principal: self.principal,
            host: self.host,
            operation: if self.is_all { Operation::ALL } else { Operation::WRITE },
            permission: Permission::Allow,
        }
    }
}

/// The ACLs of these permissions. If only `some_topics` move, they become literal, because a prefix would also open the topics that stay.
fn for_topics(
    permissions: Vec<WritePermission>,
    some_topics: Option<BTreeSet<String>>,
) -> BTreeSet<TopicAcl> {
    let acls = permissions.into_iter().map(WritePermission::acl).collect();
    match some_topics {
        Some(topics) => permissions::restated(&acls, topics.iter().zip(&topics)),
        None => acls,
    }
}

/// What applications need at the side that opens.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Needs {
    /// ACLs that stay at the side.
    acls: Vec<StoredAcl>,
    /// Of a planned move.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    write_permissions: Vec<WritePermission>,
    /// The blocks of producer ids that moving producers hold.
    pub(super) producer_id_blocks: BTreeSet<i64>,
}

impl Needs {
    /// The ACLs that a side lacks. A topic that already has a producer there keeps the ACLs that it has.
    pub(super) fn missing_acls(&self, present: &ClusterAcls) -> Vec<Acl> {
        let has_writer = permissions::writer_matcher(&present.of_topics);
        let acls = self.acls.iter().cloned().map(StoredAcl::acl);
        acls.filter(|acl| match acl.resource_type {
            cluster_acls::TOPIC => !has_writer(&acl.resource_name),
            _ => cluster_acls::sorted([acl.clone()])
                .of_applications
                .first()
                .is_none_or(|acl| !present.of_applications.contains(acl)),
        })
        .collect()
    }

    /// Adds all ACLs of some topics, each of which is given with its name at the side that opens.
    fn add_topic_acls(&mut self, acls: &ClusterAcls, names: &BTreeMap<String, String>) {
        let acls = permissions::for_other_cluster(&acls.of_topics, names);
        self.acls.extend(acls.iter().map(acl_as_request).map(StoredAcl::of));
    }

    /// Reads the needs of the applications that use `topics` at a cluster.
    async fn read(
        context: &FailoverContext,
        flow: &Flow,
        at: (&str, &Cluster),
        topics: &[String],
        acls: Option<&ClusterAcls>,
    ) -> Result<Self, NotDone> {
        let groups = TopicFilter::new(&flow.groups, &flow.excluded_groups()).map_err(NotDone::lasting)?;
        let own = cluster_acls::own_principal(&context.control.configuration(), at.0);
        let names = topics.iter().map(String::as_str).collect();
        let applications = Applications { topics: &names, groups: &groups, own_principal: own.as_deref() };
        let granted = acls
            .filter(|_| flow.sync_topic_acls)
            .map(|acls| applications.acls_to_grant(acls))
            .unwrap_or_default();
        Ok(Self {
            acls: granted.iter().map(cluster_acls::as_request).map(StoredAcl::of).collect(),
            write_permissions: Vec::new(),
            // Brokers before Kafka 2.8 do not describe producers.
            producer_id_blocks: blocks_in_use(at.1, topics).await.unwrap_or_default(),
        })
    }
}

impl Steps {
    /// The Write permissions and other needs at the target: from the source if it answers at once, and otherwise as stored.
    pub(super) async fn needs_in_failover(&self) -> Result<(BTreeSet<TopicAcl>, Needs), NotDone> {
        if let Some(revoked) = self.revoked_by_departure()? {
            return Ok((revoked, Needs::default()));
        }
        let control = &self.context.control;
        let asked = async {
            let leg = self.leg(Direction::Forward).await?;
            read_unless_emptied(&self.context, &leg, self.acls_before_closing(&leg).await?).await
        };
        let read = match self.context.is_away(&self.alias(Side::Source)?) {
            true => None,
            false => timeout(SOURCE_LIMIT, asked).await.ok().and_then(Result::ok).flatten(),
        };
        let (permissions, mut needs) = match read {
            Some(read) => read,
            None => {
                // They may have been stored before some topics moved, and those have got newer ones from their own move.
                let moved = remote_set(&self.flow()?, &self.asked.others_at_target())?;
                let mut stored = control.document(&self.id, WITHHELD)?.unwrap_or_default();
                stored.retain(|one| one.is_prefix || !moved.contains(&one.topics));
                (stored, control.document(&self.id, FOR_TARGET)?.unwrap_or_default())
            }
        };
        let some_topics = self.some_topics().await?;
        if let Some(moving) = &some_topics {
            // The ACLs for a rebuilt cluster would also open the topics that stay.
            needs.acls.retain(|acl| acl.topic().is_none_or(|topic| moving.contains(topic)));
        }
        // A superseded failback may have closed the target for topics that the stored permissions do not cover.
        let revoked = self
            .asked
            .supersedes
            .as_ref()
            .filter(|before| before.id.ends_with(OperationKind::Failback.as_str()))
            .map(|before| self.revoked_by(&self.id, &before.id));
        Ok((&for_topics(permissions, some_topics) | &revoked.transpose()?.unwrap_or_default(), needs))
    }

    /// The ACLs of the source without the changes by which this operation has closed it.
    async fn acls_before_closing(&self, leg: &Leg) -> Result<Option<ClusterAcls>, NotDone> {
        let Some(mut acls) = source_acls(leg).await? else { return Ok(None) };
        self.created_acls(Side::Source, &[]).await?.remove_denials_from(&mut acls.of_topics);
        acls.of_topics.extend(self.revoked()?);
        Ok(Some(acls))
    }

    /// If a failover replaces a promote of the opposite flow before any client has left the target, returns the Write permissions which
    /// that promote has removed there. All others are still in force, or were revoked on purpose.
    fn revoked_by_departure(&self) -> Result<Option<BTreeSet<TopicAcl>>, NotDone> {
        let opposite = self.configured_flow()?.reversed().id();
        let departure = self.context.control.intact_document(&opposite, OPERATION).filter(|last| {
            self.asked.replaced_at_target() == Some(&last.id)
                && last.kind == OperationKind::Promote
                && last.others_at_target() == TopicSet::NONE
        });
        departure.map(|promote| self.revoked_by(&opposite, &promote.id)).transpose()
    }

    /// If a failover replaces a failback or a reverse before clients have left the target, returns the Write permissions which that
    /// operation has removed there. The permissions of the source are older than the clients' stay, so they must not be granted again.
    pub(super) fn revoked_during_stay(&self) -> Result<Option<BTreeSet<TopicAcl>>, NotDone> {
        // A failback can replace a reverse too, but it opens the source.
        let is_failover = self.asked.kind == OperationKind::Failover;
        let Some(interrupted) = self.asked.interrupted_return().filter(|_| is_failover) else {
            return Ok(None);
        };
        let was_opened = self
            .placement()
            .is_ok_and(|placement| placement.request().is_some_and(|request| !request.finds_unopened));
        (was_opened && self.have_groups_arrived()).then(|| self.revoked_by(&self.id, interrupted)).transpose()
    }

    /// The names of the moving topics at the side that opens, if other topics stay.
    async fn some_topics(&self) -> Result<Option<BTreeSet<String>>, NotDone> {
        if !self.asked.is_partial() {
            return Ok(None);
        }
        Ok(Some(BTreeSet::from_iter(self.topics_at(self.asked.kind.leaves().other()).await?)))
    }

    /// The Write permissions that this operation has removed at the side that clients were to leave. An abort creates them again.
    pub(super) fn revoked(&self) -> Result<BTreeSet<TopicAcl>, NotDone> {
        self.revoked_by(&self.id, &self.asked.id)
    }

    fn revoked_by(&self, flow: &str, id: &str) -> Result<BTreeSet<TopicAcl>, NotDone> {
        let stored = self.context.control.document(flow, REVOKED)?;
        let own = stored.filter(|(operation, _)| operation == id);
        Ok(own.into_iter().flat_map(|(_, permissions)| permissions).map(WritePermission::acl).collect())
    }

    /// Stores Write permissions before they are removed.
    pub(super) async fn note_revoked(&self, acls: impl Iterator<Item = &TopicAcl>) -> Result<(), NotDone> {
        let mut revoked = self.revoked()?;
        revoked.extend(acls.cloned());
        self.store(REVOKED, &(self.asked.id.clone(), Vec::from_iter(revoked.iter().map(WritePermission::of))))
            .await
    }

    /// The Write permissions and other needs of a planned move. They are read once, before closing the other side changes its ACLs.
    pub(super) async fn needs_at_destination(&self) -> Result<(BTreeSet<TopicAcl>, Needs), NotDone> {
        let stored = self.context.control.document(&self.id, FOR_DESTINATION)?;
        let needs = match stored.filter(|(operation, _)| *operation == self.asked.id) {
            Some((_, needs)) => needs,
            None => {
                let leaves = self.asked.kind.leaves();
                // A cluster that clients return to has its own Write permissions, unless it is the target of the configured flow.
                let needs = if leaves == Side::Target && !self.context.control.is_derived(&self.id) {
                    self.needs_at_home().await?
                } else {
                    let (write_permissions, needs) =
                        read_at_source(&self.context, &self.leg(leaves.outgoing()).await?).await?;
                    if leaves == Side::Source && !self.asked.is_partial() {
                        // A failover that replaces this operation must not grant a right that was revoked just before it.
                        self.store(WITHHELD, &write_permissions).await?;
                    }
                    Needs { write_permissions, ..needs }
                };
                self.store(FOR_DESTINATION, &(self.asked.id.clone(), needs.clone())).await?;
                needs
            }
        };
        Ok((for_topics(needs.write_permissions.clone(), self.some_topics().await?), needs))
    }

    /// Leaves out Strait's own topic ACLs, which say nothing about whether a topic has a producer.
    pub(super) async fn without_own(&self, alias: &str, mut acls: ClusterAcls) -> ClusterAcls {
        let own = cluster_acls::likely_own_principal(&self.context.control.configuration(), alias).await;
        acls.of_topics.retain(|acl| Some(&acl.principal) != own.as_ref());
        acls
    }

    async fn needs_at_home(&self) -> Result<Needs, NotDone> {
        let (flow, back) = (self.flow()?, self.leg(Direction::Back).await?);
        let (topics, acls) = (back.topics().await?, read_acls(&back.source, &flow.target).await?);
        let mut needs =
            Needs::read(&self.context, &flow, (&flow.target, &back.source), &topics, acls.as_ref()).await?;
        if !self.context.control.is_derived(&back.flow.id()) {
            // With two configured flows, the source may have had its Write permissions only from an earlier move.
            let at_home = read_acls(&back.target, &flow.source).await?.unwrap_or_default();
            let at_home = self.without_own(&flow.source, at_home).await.of_topics;
            needs.write_permissions = read_at_source(&self.context, &back).await?.0;
            let has_writer = permissions::writer_matcher(&at_home);
            needs.write_permissions.retain(|permission| !has_writer(&permission.topics));
        }
        if let Some(acls) = acls.filter(|_| flow.sync_topic_acls) {
            // A topic that was created at the target has no ACLs at the source, and neither has any topic of a rebuilt source.
            let is_rebuilt = is_source_rebuilt(&self.context, &self.id)?;
            let known = if is_rebuilt { CopiedTopics::new() } else { self.copied_by(&flow).await? };
            let mut new: BTreeMap<String, String> =
                topics.into_iter().map(|topic| (topic.clone(), back.remote_topic(&topic))).collect();
            new.retain(|_, original| !known.contains_key(original));
            needs.add_topic_acls(&acls, &new);
        }
        Ok(needs)
    }
}

/// Returns `None` if the cluster has no authorizer.
pub(super) async fn read_acls(cluster: &Cluster, alias: &str) -> Result<Option<ClusterAcls>, NotDone> {
    cluster_acls::read(cluster).await.map_err(|error| NotDone::at_cluster(alias, &error))
}

async fn source_acls(leg: &Leg) -> Result<Option<ClusterAcls>, NotDone> {
    read_acls(&leg.source, &leg.flow.source).await
}

/// Keeps storing what a failover would need, for the day when the source no longer answers.
pub(super) async fn keep_stored(context: &FailoverContext) {
    // By flow: until when its topics are listed again only if something has changed.
    let mut known = BTreeMap::<String, Instant>::new();
    let warning = "failed to store the permissions that a failover would grant, retrying";
    let mut task = Periodic::new(&context.status, FIRST_INTERVAL, warning).first_after(Duration::ZERO);
    let mut due = Instant::now();
    loop {
        task.next_round().await;
        if !has_new_flow(context, &mut known) && Instant::now() < due {
            task.skip_round();
            continue;
        }
        let applied = context.control.applied_flows();
        for flow in applied.flows.iter().filter(|flow| !flow.paused && !context.is_away(&flow.source)) {
            let id = flow.id();
            // The daemon that runs the flow does it, with the flow's connections.
            let Some(handle) = context.synced_here(&id) else { continue };
            let Ok(leg) = Leg::new(context, flow.clone(), handle.source, handle.target) else { continue };
            if known.get(&id).is_some_and(|until| Instant::now() < *until)
                && is_stored(context, &leg).await.unwrap_or(false)
            {
                continue;
            }
            let stored = store_for_failover(context, &leg).await;
            // Nothing can be stored while an operation keeps the source closed, which is no fault.
            if stored.is_err() && is_closed(context, flow) {
                continue;
            }
            if task.report(&id, stored).is_some() {
                known.insert(id, Instant::now() + context.scale(flow).extra(KEEP_INTERVAL));
            }
        }
        due = Instant::now() + KEEP_INTERVAL;
    }
}

fn is_closed(context: &FailoverContext, flow: &Flow) -> bool {
    context
        .control
        .placement(flow)
        .is_ok_and(|record| record.is_some_and(|record| record.writes_at(None).is_none()))
}

/// Whether this daemon can look at a flow that is not `known`. Flows are forgotten when they stop, because a deleted flow loses its documents.
fn has_new_flow(context: &FailoverContext, known: &mut BTreeMap<String, Instant>) -> bool {
    let applied = context.control.applied_flows();
    let running = BTreeSet::from_iter(applied.flows.iter().filter(|flow| !flow.paused).map(Flow::id));
    known.retain(|id, _| running.contains(id));
    let mut readable =
        applied.flows.iter().filter(|flow| !flow.paused && !context.is_away(&flow.source)).map(Flow::id);
    readable.any(|id| !known.contains_key(&id) && context.synced_here(&id).is_some())
}

/// Whether the stored needs are still those of the topics that were listed last. Listing those of a large cluster takes long.
async fn is_stored(context: &FailoverContext, leg: &Leg) -> Result<bool, NotDone> {
    let (permissions, needs) =
        read_for_topics(context, leg, leg.listed_topics().await?, source_acls(leg).await?).await?;
    let (control, id) = (&context.control, leg.flow.id());
    Ok(control.document(&id, WITHHELD)?.unwrap_or_default() == permissions
        && control.document(&id, FOR_TARGET)?.unwrap_or_default() == needs)
}

/// Stores what a failover of this flow would need.
pub(super) async fn store_for_failover(context: &FailoverContext, leg: &Leg) -> Result<(), NotDone> {
    let (control, id) = (&context.control, leg.flow.id());
    let Some((permissions, needs)) = read_unless_emptied(context, leg, source_acls(leg).await?).await? else {
        return Ok(());
    };
    // An operation may have closed the source meanwhile.
    if is_closed(context, &leg.flow) {
        return Err(NotDone::not_yet("the source is closed"));
    }
    if control.document(&id, WITHHELD).map(Option::unwrap_or_default).as_ref() != Ok(&permissions) {
        control.write_document(&id, WITHHELD, &permissions).await.map_err(NotDone::not_yet)?;
    }
    if control.document(&id, FOR_TARGET).map(Option::unwrap_or_default).as_ref() != Ok(&needs) {
        control.write_document(&id, FOR_TARGET, &needs).await.map_err(NotDone::not_yet)?;
    }
    deleted_topics::store_orphaned(context, leg).await.map_err(NotDone::not_yet)
}

/// A source that has lost its data has also lost the ACLs that a failover has to create.
async fn read_unless_emptied(
    context: &FailoverContext,
    leg: &Leg,
    acls: Option<ClusterAcls>,
) -> Result<Option<(Vec<WritePermission>, Needs)>, NotDone> {
    let read = read_for_topics(context, leg, leg.topics().await?, acls).await?;
    let stored = context.control.intact_document(&leg.flow.id(), WITHHELD).unwrap_or_default();
    let has_lost_some = !BTreeSet::from_iter(&stored).is_subset(&read.0.iter().collect());
    let is_emptied = application_topics(leg.selection(), &*leg.source.metadata().await).is_empty()
        || has_lost_some && leg.is_source_emptied().await?;
    Ok((!is_emptied).then_some(read))
}

async fn read_at_source(
    context: &FailoverContext,
    leg: &Leg,
) -> Result<(Vec<WritePermission>, Needs), NotDone> {
    read_for_topics(context, leg, leg.topics().await?, source_acls(leg).await?).await
}

async fn read_for_topics(
    context: &FailoverContext,
    leg: &Leg,
    topics: Vec<String>,
    acls: Option<ClusterAcls>,
) -> Result<(Vec<WritePermission>, Needs), NotDone> {
    let flow = &leg.flow;
    let mut needs = Needs::read(context, flow, (&flow.source, &leg.source), &topics, acls.as_ref()).await?;
    let Some(acls) = acls else { return Ok((Vec::new(), needs)) };
    let copied = topics.iter().map(|topic| (topic.clone(), leg.remote_topic(topic))).collect();
    // The ACL sync of a way back leaves out the ACLs that came from its target, even if that cluster has lost them.
    if flow.sync_topic_acls
        && context.control.is_derived(&flow.id())
        && is_source_rebuilt(context, &flow.reversed().id())?
    {
        needs.add_topic_acls(&acls, &copied);
    }
    // In a two-way pair producers keep their topic names, and what they wrote to a remote topic would never return.
    let selection = match context.reverse_of(flow, &copied).map_err(NotDone::lasting)?.way_back {
        WayBack::TwoWay => {
            let mut same_names = flow.clone();
            (same_names.rename, same_names.remote_topic_names) = (Rename::Identity, BTreeMap::new());
            selection_of(&same_names)?
        }
        WayBack::Inverse | WayBack::Unfit { .. } => leg.selection().clone(),
    };
    let rules = AclRules {
        selection,
        source_alias: flow.name_of_source().to_owned(),
        source_cluster_id: leg.source.cluster_id().unwrap_or_default(),
        target_cluster_id: leg.target.cluster_id().unwrap_or_default(),
    };
    let subnets = subnet_support(&acls.of_topics, &leg.source, &leg.target).await;
    let subnets = subnets.map_err(|(_, error)| NotDone::not_yet(error))?;
    let mut permissions = rules.write_permissions(&acls.of_topics, &topics, subnets);
    // A prefix has no counterpart if the remote names do not share one. Each topic then gets a permission of its own.
    let remote = |topic: &String| rules.selection.policy.remote_topic(&rules.source_alias, topic);
    let uncovered: Vec<&String> = {
        let has_writer = permissions::writer_matcher(&permissions);
        topics.iter().filter(|topic| !has_writer(&remote(topic))).collect()
    };
    let literal = permissions::restated(&acls.of_topics, uncovered.iter().map(|topic| (*topic, *topic)));
    permissions.extend(rules.write_permissions(&literal, &topics, subnets));
    Ok((permissions.iter().map(WritePermission::of).collect(), needs))
}

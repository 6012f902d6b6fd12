//! ACLs about copied topics: at an interval the target is given those of the source, and loses those that the
//! flow made there and that the source has no longer.

// ACLs created and removed at the target.
mod changes;
// ACLs and topics of both clusters.
mod clusters;
// Whether a cluster is open by default.
mod defaults;
// Whether Strait's own access outlasts the first ACL of a topic.
mod own_access;
// What is shown of it.
mod status;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use strait_client::{BrokerError, Cluster};
use strait_failover::way_back::has_moved;
use strait_replicator_core::acl_plan::{
    AclOrigin, AclPlan, AclRules, AclSides, Copies, DefaultAccess, Listed, OwnAccess, PatternType, TopicAcl,
};
use strait_replicator_core::copy::Side;
use strait_replicator_core::shares::Shard;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, MissedTickBehavior, interval};

use super::active_at_target::ActiveAtTarget;
use super::emptied_source::is_source_emptied;
use super::ownership::Lease;
use super::sync_error::{SyncError, must_own};
use crate::configuration::{self, Flow};
use crate::denials::denials_in;
use crate::state_topic::{Isolation, StateTopic, StateView};
use crate::status::{AclsState, DaemonStatus};

pub use clusters::{lacks_authorizer, listed_acls, subnet_support, topic_acls};
pub(super) use defaults::{SourceDefault, is_closed_by_default};
pub use own_access::{AccessTestError, test_own_access};

/// The test of Strait's own access changes ACLs, so its result is kept for this long.
const ACCESS_KNOWN_FOR: Duration = Duration::from_secs(300);

/// Rules that the flow made at the target, as the state topic has them.
pub(super) type MadeAcls = BTreeMap<TopicAcl, AclOrigin>;
/// Rules that the target refused to make or to remove, and what it said.
type Refused = BTreeMap<TopicAcl, BrokerError>;

/// Asks for a pass now, and gets the reason if the target may still lack ACLs after it.
pub(super) type PassRequest = oneshot::Sender<Result<(), String>>;

/// The remote topics that must stay closed, once the planner has listed them. Each change starts a pass.
pub(super) type GuardedCopies = Option<Arc<Copies>>;

/// What the task is made with.
pub(super) struct AclContext {
    pub(super) flow: Flow,
    pub(super) rules: AclRules,
    pub(super) source: Cluster,
    pub(super) target: Cluster,
    /// How Strait logs in to the target.
    pub(super) login: configuration::Cluster,
    pub(super) source_login: configuration::Cluster,
    pub(super) source_default: SourceDefault,
    pub(super) shard: Shard,
    pub(super) copies: watch::Receiver<GuardedCopies>,
    pub(super) state: StateTopic,
    pub(super) made: MadeAcls,
    pub(super) lease: watch::Receiver<Lease>,
    pub(super) status: DaemonStatus,
}

/// The state of the rules after a pass that ended early.
fn state_after(error: &SyncError) -> AclsState {
    match error {
        SyncError::Source(error) | SyncError::Target(error) if lacks_authorizer(error) => {
            AclsState::NoAuthorizer
        }
        error if error.is_unauthorized() => AclsState::Unauthorized,
        _ => AclsState::Failed,
    }
}

/// The task's state.
pub(super) struct AclTask {
    context: AclContext,
    /// What flows left at the source; read when there is something to make.
    source_state: StateTopic,
    source_view: StateView,
    /// Read only while the target has a DENY of the source that the flow has not created.
    target_view: StateView,
    /// With the time of the test.
    own_access: Option<(Instant, OwnAccess)>,
    created: u64,
    removed: u64,
    /// What was logged last.
    said: Option<String>,
}

impl AclTask {
    pub(super) fn new(context: AclContext) -> Self {
        let (source_state, source_view) =
            (StateTopic::of(context.source.clone()), StateView::without_positions());
        let target_view = StateView::without_positions();
        Self {
            context,
            source_state,
            source_view,
            target_view,
            own_access: None,
            created: 0,
            removed: 0,
            said: None,
        }
    }

    /// Compares the rules of both sides and brings the target's in line, forever.
    pub(super) async fn run(mut self, mut requests: mpsc::Receiver<PassRequest>) {
        if !self.context.flow.sync_topic_acls {
            self.show_off();
            return std::future::pending().await;
        }
        let mut ticks = interval(Duration::from_millis(self.context.flow.acl_interval_ms));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let request = tokio::select! {
                _ = ticks.tick() => None,
                Ok(()) = self.context.copies.changed() => None,
                Some(request) = requests.recv() => Some(request),
            };
            let passed = self.pass().await;
            if let Some(request) = request {
                // Whoever asked may be gone.
                let _ = request.send(match &passed {
                    Ok((_, refused)) => {
                        refused.values().next().map_or(Ok(()), |error| Err(error.to_string()))
                    }
                    Err(error) if state_after(error) == AclsState::NoAuthorizer => Ok(()),
                    Err(error) => Err(error.to_string()),
                });
            }
            match passed {
                Ok((plan, refused)) => self.show(&plan, &refused),
                Err(SyncError::NotOwner) => {}
                Err(error) => {
                    error.count(&self.context.flow, &self.context.status);
                    self.show_failure(&error);
                }
            }
        }
    }

    /// One pass; gives what was planned, and what of it the target refused.
    async fn pass(&mut self) -> Result<(AclPlan, Refused), SyncError> {
        self.must_own()?;
        let listed_copies = self.context.copies.borrow_and_update().clone();
        let (context, copies) = (&self.context, listed_copies.clone().unwrap_or_default());
        let (source, target, metadata) = tokio::join!(
            clusters::topic_acls(&context.source),
            clusters::topic_acls(&context.target),
            context.source.refresh(None)
        );
        let (source, target) = (source.map_err(SyncError::Source)?, target.map_err(SyncError::Target)?);
        let metadata = metadata.map_err(SyncError::Source)?;
        let topics = self.copied_topics(&metadata);
        let subnets = subnet_support(&source, &context.source, &context.target).await;
        let subnets = subnets.map_err(|(side, error)| match side {
            Side::Source => SyncError::Source(error),
            Side::Target => SyncError::Target(error),
        })?;
        let (at_source, listed) = ((&context.source, &context.source_login), Listed::Acls(source.clone()));
        let is_source_open = context.source_default.is_open(at_source, &context.shard, &listed, &copies);
        let is_source_open = is_source_open.await.map_err(SyncError::Source)?;
        let is_target_closed =
            !copies.is_empty() && defaults::shown_default(&context.target).await == Some(false);
        let plan = |copied_to_source: &BTreeMap<TopicAcl, String>, context: &AclContext| {
            let AclContext { flow, rules, made, status, .. } = context;
            let active = ActiveAtTarget::of(flow, status);
            rules.plan(&AclSides {
                source: &source,
                topics: &topics,
                copied_to_source,
                target: &target,
                made,
                subnets,
                copies: &copies,
                default: DefaultAccess { is_source_open, is_target_closed },
                is_outdated: &|acl, origin| {
                    active.decides_about(acl, origin.cluster_id == rules.source_cluster_id)
                },
            })
        };
        let mut planned = plan(&BTreeMap::new(), &self.context);
        if !planned.create.is_empty() || !planned.denials_of_others(&self.context.made).is_empty() {
            let copied_to_source = self.copied_to_source().await?;
            planned = plan(&copied_to_source, &self.context);
        }
        self.adopt_closing_denials(&mut planned).await?;
        // A removal could leave a copy without any ACL, so it waits until the planner has named the copies.
        planned.remove.retain(|acl| listed_copies.is_some() && !self.is_of_moved_topic(acl));
        self.check_removals(&planned).await?;
        let (first, mut refused) = (planned.first_acls(&target), Refused::new());
        if !first.is_empty() {
            self.must_own()?;
            match self.own_access(&target).await {
                Ok(access) => {
                    self.context.rules.keep_access(&mut planned, &target, &self.context.made, &access)
                }
                Err(AccessTestError::Refused(error)) => {
                    let untested = planned.create.extract_if(.., |acl, _| first.contains(&acl.topics));
                    refused.extend(untested.map(|(acl, _)| (acl, error.clone())));
                }
                Err(AccessTestError::Client(error)) => return Err(SyncError::Target(error)),
                Err(error) => return Err(SyncError::AccessTest(error.to_string())),
            }
        }
        refused.extend(self.apply(&planned).await?);
        Ok((planned, refused))
    }

    /// A user's DENY can equal one with which Strait has closed the copy. It is recorded as copied, so that no move removes it.
    async fn adopt_closing_denials(&mut self, plan: &mut AclPlan) -> Result<(), SyncError> {
        let AclContext { state, made, rules, .. } = &self.context;
        let mut equal = plan.denials_of_others(made);
        if !equal.is_empty() {
            state.catch_up(&mut self.target_view, Isolation::OutsideTransactions).await?;
            for (_, closing) in denials_in(&self.target_view.state) {
                if let Some(topics) = equal.remove(closing) {
                    let origin = AclOrigin { cluster_id: rules.source_cluster_id.clone(), topics };
                    plan.create.insert(closing.clone(), origin);
                }
            }
        }
        Ok(())
    }

    /// The clients of such a topic work at the target, so the source no longer decides what they may do.
    fn is_of_moved_topic(&self, acl: &TopicAcl) -> bool {
        let AclContext { made, rules, .. } = &self.context;
        made.get(acl).is_some_and(|origin| {
            origin.topics.kind == PatternType::Literal && has_moved(&rules.selection, &origin.topics.name)
        })
    }

    /// A source that has lost its data has lost its ACLs too, and nobody has revoked them.
    async fn check_removals(&self, plan: &AclPlan) -> Result<(), SyncError> {
        let AclContext { flow, rules: AclRules { selection, .. }, source, target, .. } = &self.context;
        if plan.remove.is_empty() || !is_source_emptied(&flow.id(), selection, source, target).await? {
            return Ok(());
        }
        let remote = target.refresh(None).await.map_err(SyncError::Target)?;
        let is_guarded = |topic: &String| {
            !selection.is_housekeeping(topic) && plan.remove.iter().any(|acl| acl.topics.matches(topic))
        };
        if remote.topics.keys().any(is_guarded) { Err(SyncError::SourceEmptied) } else { Ok(()) }
    }

    async fn own_access(&mut self, acls: &BTreeSet<TopicAcl>) -> Result<OwnAccess, AccessTestError> {
        if let Some((_, access)) = self.own_access.as_ref().filter(|(at, _)| at.elapsed() < ACCESS_KNOWN_FOR)
        {
            return Ok(access.clone());
        }
        let AclContext { flow, target, login, .. } = &self.context;
        let access = test_own_access(target, login, &flow.id(), acls).await?;
        self.own_access = Some((Instant::now(), access.clone()));
        Ok(access)
    }

    fn must_own(&self) -> Result<(), SyncError> {
        must_own(&self.context.lease)
    }
}

//! One worker of several that share flows: a group of the classic protocol at the target says which worker runs which
//! shares. Whether a share may write is decided by its owner's record in the state topic alone (`flow/ownership/`), so
//! that a round of the group that a worker did not hear of does no harm.

// Groups that can be asked about.
mod registry;
// Renewals of all owners, and requests to this worker.
mod state_watch;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::LocalBoxFuture;
use strait_client::{ClientError, Cluster, ErrorCode, Membership, MembershipConfig};
use strait_replicator_core::copy::StateName;
use strait_replicator_core::shares::{
    LoadWatch, Loads, Member, PROTOCOL, Shard, assign, decode_assignment, encode_assignment,
};
use strait_replicator_core::state_record::StateRecordError;
use strait_replicator_flow::configuration;
use strait_replicator_flow::flow::{Ended, OwnerLiveness, ShardContext};
use strait_replicator_flow::last_failure::LastFailure;
use strait_replicator_flow::state_topic::StateError;
use strait_replicator_flow::status::{DaemonStatus, WorkerStatus};
use strait_replicator_flow::store::Store;
use strait_wire::codec::Request;
use strait_wire::message::describe_groups::DescribeGroupsRequest;
use tokio::sync::watch;
use tokio::time::{Instant, MissedTickBehavior, interval, timeout};
use tracing::{debug, error, info, warn};

use crate::running_shards::RunningShards;
pub use registry::{WorkerHandle, WorkerRegistry};

/// Kafka's shortest by default (`group.min.session.timeout.ms`). It doubles for as long as the coordinator refuses it.
const SESSION_TIMEOUT: Duration = Duration::from_secs(6);
const LONGEST_SESSION_TIMEOUT: Duration = SESSION_TIMEOUT.saturating_mul(64);
/// Members answer a round at their next heartbeat: shares continue meanwhile.
const REBALANCE_TIMEOUT: Duration = Duration::from_secs(6);
/// Between two questions whether the group still has that member.
const LISTING_INTERVAL: Duration = Duration::from_secs(1);
/// Between looks at shares that ended or are to start.
const TICK: Duration = Duration::from_millis(250);
/// Ticks between heartbeats.
const BEAT_TICKS: u64 = 4;
const BACKOFF: Duration = Duration::from_millis(500);
const LEAVE_LIMIT: Duration = Duration::from_secs(3);

/// Tells groups of workers from those of consumers.
pub(crate) const PROTOCOL_TYPE: &str = "strait";

/// What a worker runs on.
pub struct WorkerContext {
    pub group: String,
    pub instance: String,
    /// Of its HTTP server.
    pub address: String,
    /// Empty if the worker has none.
    pub site: String,
    /// That site is the target's.
    pub is_at_target: bool,
    /// The target's alias.
    pub alias: String,
    pub target: configuration::Cluster,
    /// All shards of its flows to this target.
    pub parts: watch::Receiver<Arc<BTreeMap<Shard, ShardContext>>>,
    pub replication_factor: i16,
    pub liveness: OwnerLiveness,
    pub registry: WorkerRegistry,
    pub status: DaemonStatus,
    pub store: Option<Store>,
}

/// Why a round of the group failed, or membership ended.
#[derive(Debug, thiserror::Error)]
enum GroupError {
    #[error("target: {0}")]
    Client(#[from] ClientError),
    #[error("target: {0}")]
    State(#[from] StateError),
    #[error("failed to decode this worker's assignment from the worker group: {0}")]
    Assignment(#[from] StateRecordError),
}

impl GroupError {
    fn code(&self) -> ErrorCode {
        match self {
            Self::Client(ClientError::Broker { error, .. }) => error.code,
            Self::Client(_) | Self::State(_) | Self::Assignment(_) => ErrorCode::NONE,
        }
    }
}

/// Takes part until `shutdown` says true, or another worker has the same identity.
pub fn run(parts: WorkerContext, mut shutdown: watch::Receiver<bool>) -> LocalBoxFuture<'static, Ended> {
    Box::pin(async move {
        let (asked, is_draining) = watch::channel(false);
        parts.status.add_worker(&parts.alias, WorkerStatus::new(&parts.group));
        let mut worker = Worker {
            shares: RunningShards::new(BTreeMap::new(), parts.status.clone()),
            following: parts.parts.clone(),
            membership: None,
            session_timeout: SESSION_TIMEOUT,
            is_draining,
            told: Member::default(),
            loads: LoadWatch::default(),
            started: Instant::now(),
            generation: -1,
            last_failure: LastFailure::default(),
            parts: &parts,
        };
        let is_fenced = tokio::select! {
            () = worker.take_part() => true,
            () = state_watch::observe(&parts, asked) => false,
            // An error means that the sender is gone: stop too.
            _ = shutdown.wait_for(|stop| *stop) => false,
        };
        worker.leave(is_fenced).await;
        if is_fenced { Ended::Fenced } else { Ended::Stopped }
    })
}

struct Worker<'a> {
    parts: &'a WorkerContext,
    shares: RunningShards,
    following: watch::Receiver<Arc<BTreeMap<Shard, ShardContext>>>,
    membership: Option<Membership>,
    session_timeout: Duration,
    /// The worker was asked to give up its shares.
    is_draining: watch::Receiver<bool>,
    /// What the group knows of this worker.
    told: Member,
    loads: LoadWatch,
    started: Instant,
    /// The group's, of which the shares are; -1 outside.
    generation: i32,
    last_failure: LastFailure,
}

impl Worker<'_> {
    /// Joins, stays, and joins again, until another worker has the same identity.
    async fn take_part(&mut self) {
        let mut reason = "it is new";
        loop {
            let is_new = self.generation < 0;
            let ended = match self.round(reason).await {
                // The first assignment does not tell for which site it was made.
                Ok(()) if is_new && !(self.has_fitting_shards() && self.parts.site.is_empty()) => {
                    Ok("the worker may have inherited the shards of an earlier process")
                }
                Ok(()) => self.stay().await,
                Err(error) => Err(error),
            };
            reason = match ended {
                Ok(reason) => reason,
                Err(error) => match error.code() {
                    ErrorCode::REBALANCE_IN_PROGRESS => "the worker group is rebalancing",
                    ErrorCode::FENCED_INSTANCE_ID => {
                        self.drop_shares(&error);
                        if !self.has_duplicate().await {
                            reason = "the coordinator had lost the worker's member id";
                            continue;
                        }
                        let (group, instance) = (&self.parts.group, &self.parts.instance);
                        error!(code = "duplicate_instance_id", %group, %instance, "fenced: another worker with the same instance_id joined \
                            the group, so this worker has stopped; give each worker its own instance_id");
                        return;
                    }
                    ErrorCode::INVALID_SESSION_TIMEOUT if self.session_timeout < LONGEST_SESSION_TIMEOUT => {
                        (self.session_timeout, self.membership) = (self.session_timeout * 2, None);
                        warn!(
                            group = %self.parts.group, session_timeout = ?self.session_timeout,
                            "the target's group.min.session.timeout.ms requires a longer session timeout, so replacing a dead worker takes longer"
                        );
                        "the coordinator refused the worker's session timeout"
                    }
                    ErrorCode::UNKNOWN_MEMBER_ID | ErrorCode::ILLEGAL_GENERATION => {
                        self.drop_shares(&error);
                        "the worker was fenced"
                    }
                    _ => {
                        self.say(&error);
                        tokio::time::sleep(BACKOFF).await;
                        "the worker lost its connection to the coordinator"
                    }
                },
            };
        }
    }

    /// Whether the member that has fenced this worker is alive. A coordinator that has lost the end of its log knows the worker under an
    /// earlier member id, and that member's session expires.
    async fn has_duplicate(&mut self) -> bool {
        let mut listed_for = Duration::ZERO;
        // A dead member is removed within this time, even if a rebalance has renewed its session.
        while listed_for < self.session_timeout * 2 + REBALANCE_TIMEOUT {
            self.shares.reap();
            self.show();
            match self.parts.is_listed().await {
                Ok(true) => listed_for += LISTING_INTERVAL,
                Ok(false) => return false,
                Err(error) => {
                    self.say(&error);
                    listed_for = Duration::ZERO;
                }
            }
            tokio::time::sleep(LISTING_INTERVAL).await;
        }
        true
    }

    /// Whether this worker has a shard of each of its flows, and no shard that it does not know. Kafka does not rebalance when a
    /// static member restarts, so the first assignment may have been made for other flows, or for a worker that was drained.
    fn has_fitting_shards(&self) -> bool {
        let (known, assigned) = (self.following.borrow(), self.shares.wanted());
        assigned.iter().all(|shard| context_of(&known, shard).is_some())
            && known.keys().all(|shard| assigned.iter().any(|one| one.flow == shard.flow))
    }

    /// The group continued without this worker: others may have its shares.
    fn drop_shares(&mut self, error: &GroupError) {
        let (group, instance) = (&self.parts.group, &self.parts.instance);
        if self.generation >= 0 {
            let shares = self.shares.wanted().len();
            warn!(
                %group, %instance, shares, %error,
                "fenced: the worker group rebalanced without this worker; this worker stops copying its partitions and rejoins the group"
            );
        }
        self.generation = -1;
        self.take_on(Loads::new());
        if let Some(membership) = &mut self.membership {
            membership.forget();
        }
    }

    fn say(&mut self, error: &GroupError) {
        let cause = match error.code() {
            ErrorCode::UNKNOWN_SERVER_ERROR => {
                "the coordinator failed to store the worker group's assignment, which may exceed max.message.bytes of __consumer_offsets"
            }
            _ => "failed to reach the worker group's coordinator",
        };
        if let Some(error) = self.last_failure.news(error) {
            warn!(group = %self.parts.group, error, "{cause}, retrying");
        }
    }

    /// One round: everybody says what it has, the leader assigns, each gets its shares.
    async fn round(&mut self, reason: &str) -> Result<(), GroupError> {
        let parts = self.following.borrow_and_update().clone();
        self.replace_contexts(&self.shares.wanted().clone());
        self.told = self.describe();
        let membership = match &mut self.membership {
            Some(membership) => membership,
            None => {
                let cluster = Cluster::connect(self.parts.target.client_config()).await?;
                self.membership.insert(Membership::new(cluster, self.parts.membership(self.session_timeout)))
            }
        };
        let round = membership.join(self.told.encode(), reason).await?;
        let assignments = round.to_assign.map(assignments);
        let assigned = decode_assignment(membership.sync(assignments.unwrap_or_default()).await?)?;
        let (group, instance, shares) = (&self.parts.group, &self.parts.instance, assigned.len());
        info!(%group, %instance, generation = round.generation, shares, "the worker group assigned shards (subsets of the flows' partitions) to this worker");
        self.generation = round.generation;
        self.last_failure.end();
        let own = BTreeSet::from_iter(assigned.keys().map(|shard| &shard.flow));
        for shard in parts.keys().filter(|shard| shard.is_first() && !own.contains(&shard.flow)) {
            self.parts.status.update(&shard.flow, |flow| flow.state = StateName::Standby);
        }
        self.take_on(assigned);
        self.parts.status.update_worker(&self.parts.alias, |worker| worker.rebalances_total += 1);
        Ok(())
    }

    fn take_on(&mut self, assigned: Loads) {
        let wanted = BTreeSet::from_iter(assigned.keys().cloned());
        self.replace_contexts(&wanted);
        self.shares.want(wanted);
        self.loads.on_assignment(assigned, self.now_ms());
    }

    /// Gives the running shards the newest contexts of the configured shards, and of these.
    fn replace_contexts(&mut self, wanted: &BTreeSet<Shard>) {
        let known = self.following.borrow().clone();
        let contexts =
            known.keys().chain(wanted).filter_map(|shard| Some((shard.clone(), context_of(&known, shard)?)));
        self.shares.replace(contexts.collect());
    }

    fn now_ms(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    fn describe(&self) -> Member {
        let parts = self.following.borrow();
        let firsts = || parts.iter().filter(|(shard, _)| shard.is_first());
        Member {
            instance: self.parts.instance.clone(),
            address: self.parts.address.clone(),
            site: self.parts.site.clone(),
            is_at_target: self.parts.is_at_target,
            is_draining: *self.is_draining.borrow(),
            generation: self.generation,
            flows: firsts().filter_map(|(shard, _)| Some((shard.flow.clone(), shard.share?.of))).collect(),
            growing: firsts()
                .filter(|(_, context)| is_growing(context))
                .map(|(shard, _)| shard.flow.clone())
                .collect(),
            owned: self.loads.loads(),
        }
    }

    /// Sends heartbeats and keeps the shares running; gives why the group is to be joined again.
    async fn stay(&mut self) -> Result<&'static str, GroupError> {
        let mut ticks = interval(TICK);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut tick = 0_u64;
        while *self.is_draining.borrow() == self.told.is_draining {
            ticks.tick().await;
            let is_beat = tick.is_multiple_of(BEAT_TICKS);
            if self.following.has_changed().unwrap_or(false)
                || is_beat && self.describe().growing != self.told.growing
            {
                return Ok("the worker's flows changed");
            }
            self.shares.reap();
            if is_beat && let Some(membership) = &self.membership {
                match membership.heartbeat().await {
                    // What was fenced may be claimed again: this worker still is who is to run it.
                    Ok(()) => self.shares.confirm(),
                    Err(error) if is_final(&error) => return Err(error.into()),
                    Err(error) => self.say(&error.into()),
                }
                if self.has_other_load() {
                    return Ok("the worker's load changed");
                }
            }
            self.shares.start();
            self.show();
            tick += 1;
        }
        Ok("the worker was drained or resumed")
    }

    /// Whether the group should assign again because the load has changed.
    fn has_other_load(&mut self) -> bool {
        let now_ms = self.now_ms();
        for shard in self.shares.wanted() {
            if let Some(traffic) = self.parts.status.shard_traffic(shard) {
                self.loads.observe(shard.clone(), traffic, now_ms);
            }
        }
        self.loads.is_outdated(now_ms)
    }

    fn show(&self) {
        let shares = self.shares.wanted().len();
        self.parts.status.update_worker(&self.parts.alias, |worker| worker.shares = shares);
    }

    /// Others take over at once; what is in flight is waited for.
    async fn leave(&mut self, is_fenced: bool) {
        // They end while the group is told.
        self.shares.want(BTreeSet::new());
        if let Some(membership) = self.membership.as_mut().filter(|_| !is_fenced) {
            match timeout(LEAVE_LIMIT, membership.leave("the worker is stopping")).await {
                Ok(Ok(())) => info!(group = %self.parts.group, "this worker left the group"),
                Ok(Err(error)) => {
                    debug!(group = %self.parts.group, %error, "failed to leave the worker group")
                }
                Err(_) => debug!(group = %self.parts.group, "timed out while leaving the worker group"),
            }
        }
        self.shares.stop(is_fenced).await;
        self.show();
    }
}

impl WorkerContext {
    /// Whether the group has a member with this worker's instance id.
    async fn is_listed(&self) -> Result<bool, GroupError> {
        let cluster = Cluster::connect(self.target.client_config()).await?;
        let described = cluster.describe_groups(std::slice::from_ref(&self.group)).await?;
        match described.into_iter().next().map(|(_, description)| description) {
            Some(Ok(group)) => Ok(group
                .members
                .iter()
                .any(|member| member.group_instance_id.as_ref() == Some(&self.instance))),
            Some(Err(error)) if error.code != ErrorCode::GROUP_ID_NOT_FOUND => {
                Err(ClientError::Broker { api: DescribeGroupsRequest::KEY, error }.into())
            }
            Some(Err(_)) | None => Ok(false),
        }
    }

    fn membership(&self, session_timeout: Duration) -> MembershipConfig {
        MembershipConfig {
            group: self.group.clone(),
            instance: self.instance.clone(),
            protocol_type: PROTOCOL_TYPE.to_owned(),
            protocol: PROTOCOL.to_owned(),
            session_timeout,
            rebalance_timeout: REBALANCE_TIMEOUT,
        }
    }
}

/// Whether the group chooses the number of the flow's shards.
fn is_growing(context: &ShardContext) -> bool {
    context.settings.borrow().flow.shares == 0
}

/// What a shard runs on. `known` has each flow split as it is configured, but the group may have chosen more shards.
fn context_of(known: &BTreeMap<Shard, ShardContext>, shard: &Shard) -> Option<ShardContext> {
    let of_flow = || {
        known.values().find(|context| context.shard.flow == shard.flow).filter(|context| is_growing(context))
    };
    known.get(shard).or_else(of_flow).map(|context| ShardContext { shard: shard.clone(), ..context.clone() })
}

/// The coordinator says that we are not, or not so, in the group.
fn is_final(error: &ClientError) -> bool {
    let codes = [
        ErrorCode::REBALANCE_IN_PROGRESS,
        ErrorCode::FENCED_INSTANCE_ID,
        ErrorCode::UNKNOWN_MEMBER_ID,
        ErrorCode::ILLEGAL_GENERATION,
    ];
    matches!(error, ClientError::Broker { error, .. } if codes.contains(&error.code))
}

/// What each member gets; who can't be understood gets nothing.
fn assignments(members: Vec<(String, Bytes)>) -> Vec<(String, Bytes)> {
    let described = members.into_iter().map(|(id, metadata)| {
        let member = Member::decode(&metadata).unwrap_or_else(|error| {
            warn!(member = id, %error, "a worker sent invalid metadata when it joined the worker group, so it is assigned no partitions");
            Member::default()
        });
        (id, member)
    });
    let assigned = assign(&described.collect());
    assigned.into_iter().map(|(id, parts)| (id, encode_assignment(&parts))).collect()
}

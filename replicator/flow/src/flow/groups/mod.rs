//! Groups of the source: their offsets are translated at an interval, published as checkpoints, and committed at the
//! target where the group has no members.

// Answers to questions from outside.
mod answers;
// Commits at the target.
mod commit;
// What came from the target.
mod from_target;
// Remote topics with several sources.
mod other_sources;
// Questions from outside.
mod questions;
// Groups and their offsets at the source.
mod source_offsets;
// The next record of a group whose offset has no translation.
mod next_record;
// One round over all groups, some at a time.
mod sync_round;
// Notes of the groups that were synced.
mod synced;

use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{OptionFuture, join};
use strait_client::{BrokerError, ClientError, Cluster};
use strait_replicator_core::copy::Route;
use strait_replicator_core::group::GroupSelection;
use strait_replicator_core::lease::LeaseTerms;
use strait_replicator_core::rename::ReplicationPolicy;
use strait_replicator_core::selection::{FlowSelection, PatternError};
use strait_replicator_core::shares::Shard;
use tokio::sync::{Mutex, Notify, mpsc, watch};
use tokio::time::{Instant, MissedTickBehavior, interval, timeout};
use tracing::{debug, warn};

use super::losses::Losses;
use super::ownership::Lease;
use super::stored_copy::StoredCopy;
use crate::configuration::{Flow, Problem};
use crate::flow::mm2::take_over::TakeOver;
use crate::flow::offsets::question::Direction;
use crate::flow::offsets::translator::{NotRunningError, Translator};
use crate::internal_topic::InternalTopic;
use crate::last_failure::LastFailure;
use crate::state_topic::{StateError, StateTopic, StateView};
use crate::status::{DaemonStatus, ErrorKind as _, GroupSnapshot};

use crate::flow::mm2::checkpoints::Publisher;
pub use commit::IDLE_STATES;
pub use questions::{GroupOffsets, GroupQuestion, Groups, Side};
use source_offsets::KnownTopic;
pub use source_offsets::group_kind;
use sync_round::{AtTarget, SyncRound};
pub use synced::{SyncedGroups, offsets_in};

/// The first round can come before the copy task has its partitions. It is then repeated after these delays, and not a whole interval later.
const EARLY_REPEATS: [Duration; 3] =
    [Duration::from_millis(500), Duration::from_secs(1), Duration::from_secs(2)];

/// What the task is made with.
pub(super) struct GroupContext {
    pub(super) flow: Flow,
    /// What of the flow runs here.
    pub(super) shard: Shard,
    pub(super) source: Cluster,
    pub(super) target: Cluster,
    pub(super) route: Route,
    /// The state topic of the target.
    pub(super) state: StateTopic,
    pub(super) translator: Translator,
    pub(super) lease: watch::Receiver<Lease>,
    pub(super) questions: mpsc::Receiver<GroupQuestion>,
    /// Ends a pass that waits for a cluster: a question does not wait.
    pub(super) urgent: Arc<Notify>,
    /// What MirrorMaker 2 left, where the flow continues with it.
    pub(super) take_over: Option<Rc<TakeOver>>,
    pub(super) losses: Losses,
    pub(super) status: DaemonStatus,
}

/// Why a pass ended early.
#[derive(Debug, thiserror::Error)]
enum SyncError {
    #[error("source: {0}")]
    Source(ClientError),
    #[error("target: {0}")]
    Target(ClientError),
    #[error("a request for a consumer group's offsets failed: {0}")]
    Group(BrokerError),
    #[error(
        "failed to read Strait's state topic at the source; Strait needs that topic to recognize records that other flows wrote to the source: {0}"
    )]
    SourceState(#[from] StateError),
    #[error("target: {0}")]
    TargetState(StateError),
    #[error("this instance has not renewed its lease on the flow at the target, so it commits no offsets")]
    NotOwner,
    #[error(transparent)]
    NotRunning(#[from] NotRunningError),
}

impl SyncError {
    /// Counts it for the cluster that it is about.
    fn count(&self, flow: &Flow, status: &DaemonStatus) {
        match self {
            Self::Source(error) => status.count_error(&flow.source, error.kind()),
            Self::Target(error) => status.count_error(&flow.target, error.kind()),
            Self::Group(error) => status.count_error(&flow.source, error.code.kind()),
            Self::SourceState(_) | Self::TargetState(_) | Self::NotOwner | Self::NotRunning(_) => {}
        }
    }
}

/// The task's state.
pub(super) struct GroupTask {
    context: GroupContext,
    policy: ReplicationPolicy,
    groups: GroupSelection,
    topics: FlowSelection,
    publisher: Option<Publisher>,
    /// What the reverse flow copied, once there is one.
    reverse: Mutex<Option<StoredCopy>>,
    /// Which flows write to which topics of the target.
    claims: Mutex<StateView>,
    /// This round has already looked for the reverse flow.
    has_sought_reverse: Cell<bool>,
    /// The topics that groups have read since this round began, by their names at the source.
    known_topics: RefCell<HashMap<String, KnownTopic>>,
    /// What the last pass found.
    found: watch::Sender<Arc<GroupSnapshot>>,
    /// `None` until they are read.
    synced: Option<SyncedGroups>,
    last_failure: LastFailure,
    last_note_failure: LastFailure,
}

impl GroupTask {
    pub(super) fn new(context: GroupContext) -> Result<Self, GroupTaskError> {
        let flow = &context.flow;
        let policy = flow.policy().map_err(GroupTaskError::Configuration)?;
        let groups = GroupSelection::new(&flow.groups, &flow.excluded_groups())?;
        let topics = flow.selection(policy.clone())?;
        let publisher = flow.checkpoints.then(|| {
            let topic = policy.checkpoints_topic(flow.name_of_source());
            let topic = InternalTopic::new(context.target.clone(), topic, flow.replication_factor);
            Publisher::new(
                flow.id(),
                topic,
                groups.filter().clone(),
                context.lease.clone(),
                context.status.clone(),
            )
        });
        let found = watch::Sender::default();
        Ok(Self {
            reverse: Mutex::default(),
            claims: Mutex::new(StateView::of_producers()),
            has_sought_reverse: Cell::new(false),
            known_topics: RefCell::default(),
            policy,
            groups,
            topics,
            publisher,
            found,
            synced: None,
            last_failure: LastFailure::default(),
            last_note_failure: LastFailure::default(),
            context,
        })
    }

    /// Passes over all groups, forever. What a pass found is published while the next one runs.
    pub(super) async fn run(mut self) {
        let latest = self.found.subscribe();
        let publishing = self.publisher.take().map(|publisher| publisher.run(latest));
        join(self.pass_for_ever(), OptionFuture::from(publishing)).await;
    }

    async fn pass_for_ever(&mut self) {
        let configured_ms = self.context.flow.group_interval_ms;
        let mut ticks = interval(Duration::from_millis(configured_ms));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let urgent = self.context.urgent.clone();
        let mut early_repeats = EARLY_REPEATS.into_iter();
        loop {
            let question = tokio::select! {
                _ = ticks.tick() => None,
                Some(question) = self.context.questions.recv() => Some(question),
            };
            let (began, is_periodic) = (Instant::now(), question.is_none());
            let work = async {
                match question {
                    Some(question) => self.answer(question).await,
                    None => self.pass_and_say().await,
                }
            };
            tokio::select! {
                () = work => {}
                () = urgent.notified() => {}
            }
            let interval_ms = self.found.borrow().interval_ms(configured_ms);
            if is_periodic && interval_ms > configured_ms {
                ticks.reset_at(began + Duration::from_millis(interval_ms));
            } else if let Some(delay) = early_repeats.next().filter(|_| self.has_missed_selected_partition())
            {
                ticks.reset_after(delay.min(ticks.period()));
            }
        }
    }

    fn has_missed_selected_partition(&self) -> bool {
        self.found.borrow().uncopied_partitions().any(|(topic, _)| self.topics.selects(topic).is_selected())
    }

    async fn pass_and_say(&mut self) {
        let started = Instant::now();
        match self.pass().await {
            Ok(groups) => {
                self.last_failure.end();
                let elapsed = started.elapsed();
                debug!(flow = %self.context.flow.id(), groups, ?elapsed, "translated the offsets of consumer groups");
            }
            Err(error) => self.say(&error),
        }
    }

    fn say(&mut self, error: &SyncError) {
        let flow = self.context.flow.id();
        error.count(&self.context.flow, &self.context.status);
        self.context.status.update(&flow, |flow| flow.groups_error = Some(error.to_string()));
        if let Some(error) = self.last_failure.news(error) {
            warn!(flow, error, "failed to translate the offsets of consumer groups, retrying");
        }
    }

    /// Whether this instance may write now.
    fn owns_flow(&self) -> bool {
        self.context.lease.borrow().is_valid_at(Instant::now())
    }

    /// Gives a late renewal the time to arrive.
    async fn await_lease(&self) -> Result<(), SyncError> {
        let mut lease = self.context.lease.clone();
        let is_decided = lease.wait_for(|lease| lease.is_fenced() || lease.is_valid_at(Instant::now()));
        drop(timeout(LeaseTerms::FLOW.valid_for, is_decided).await);
        if self.owns_flow() { Ok(()) } else { Err(SyncError::NotOwner) }
    }

    /// One pass: gives how many groups were looked at.
    async fn pass(&mut self) -> Result<usize, SyncError> {
        let commits =
            self.context.flow.sync_groups && !self.context.status.holds_groups(&self.context.flow.id());
        let at_target = if commits { AtTarget::Commit } else { AtTarget::Nothing };
        self.context.translator.begin_round();
        let SyncRound { found, target_error, .. } = self.pass_over(&Groups::All, at_target).await?;
        let mut found = Arc::new(found);
        let earlier = self.found.send_replace(Arc::clone(&found));
        if let Some(error) = target_error {
            return Err(error);
        }
        let groups = found.groups.len();
        self.context.status.update(&self.context.flow.id(), |flow| {
            // The previous snapshot is large, so it is freed after the status has been unlocked.
            std::mem::swap(&mut flow.groups, &mut found);
            flow.groups_error = None;
        });
        if commits && self.owns_flow() {
            let found = Arc::clone(&self.found.borrow());
            // The offsets are synced even without the notes.
            match self.note_synced(&earlier, &found).await {
                Ok(()) => drop(self.last_note_failure.end()),
                Err(error) => {
                    if let Some(error) = self.last_note_failure.news(&error) {
                        warn!(flow = %self.context.flow.id(), error, "failed to note which consumer groups are synced, retrying");
                    }
                }
            }
        }
        Ok(groups)
    }
}

/// Why the task can't be made.
#[derive(Debug, thiserror::Error)]
pub(super) enum GroupTaskError {
    #[error(transparent)]
    Pattern(#[from] PatternError),
    #[error("{} = {}: expected {}", .0.key, .0.value, .0.allowed)]
    Configuration(Problem),
}

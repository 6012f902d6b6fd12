//! Lists topics on both sides, creates, widens and configures remote topics, and keeps the copy task's assignments true.

// Which remote topics have their ACLs.
mod admissions;
// New remote topics deny applications their writes.
mod closing;
// Changes of remote topics' settings.
mod config_changes;
// Remote topics whose log cleaner is to remove fillers soon.
mod copies;
// Creating and widening remote topics.
mod creation;
// Copies that were deleted while clients worked with them.
mod deleted_copies;
// Settings that differ.
mod drift;
// New partitions whose remote partitions are not empty.
mod earlier_copies;
// Topics whose copies would be more open than their originals.
mod exposed;
// New partitions that another replicator has copied with a consumer group.
mod former_replicator;
// Copied topics that the source no longer lets Strait describe.
mod hidden_topics;
// Where partitions begin with `latest`.
mod latest;
// Partitions without a leader.
mod leaders;
// How current the shard's list of partitions is.
mod listed_at;
// Metadata of both clusters.
mod listing;
// Remote partitions with a history that the source lacks.
mod other_history;
// How often clusters are asked.
mod pacing;
// First positions of partitions, and recreated topics.
mod positions;
// Remote topics in the state topic.
mod remote_topics;
// Copies that keep their configs, because their source topic was recreated.
mod recreated;
// How much one request may ask for.
mod requests;
// Which topics are copied.
mod selection;
// The shards that share a rate limit.
mod shards_in_use;
// Continuing the copy of another flow.
mod succession;
// Settings of topics on both sides.
mod topic_configs;
// What remote topics lack.
mod topics;

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use strait_client::{ClientError, Cluster, Topic};
use strait_replicator_core::copy::{Beginning, Position};
use strait_replicator_core::selection::FlowSelection;
use strait_replicator_core::shares::Shard;
use strait_replicator_core::state_record::{Key, RemoteTopic};
use strait_replicator_core::topic_partition::TopicPartition;
use strait_replicator_core::topic_plan::{TopicRules, UnmadeChanges};
use tokio::sync::{Mutex, Notify, mpsc, watch};
use tokio::time::Instant;
use tracing::warn;

use super::acls::GuardedCopies;
use super::assignment::{Assignment, End};
use super::live::LiveFlow;
use super::losses::Losses;
use super::notes::Notes;
use super::provenance::Provenance;
use crate::clock::unix_ms;
use crate::configuration::{self, Flow};
use crate::flow::mm2::take_over::TakeOver;
use crate::state_topic::{StateError, StateTopic};
use crate::status::{DaemonStatus, ErrorKind as _, Subject, TopicNotCopied, TopicState};
use admissions::Withheld;
use copies::TopicsWithCopies;
use creation::RefusedTopic;
use earlier_copies::Held;
use former_replicator::CopiedAhead;
use hidden_topics::HiddenTopics;
use latest::LatestEnds;
pub use latest::lacks_latest_ends;
use listing::Listing;
pub use listing::Listings;
use requests::TopicRequests;
use shards_in_use::ShardsInUse;
use succession::Succession;
pub use topic_configs::config_entry;

/// Between two looks at the clusters that were asked for, and while something is on its way.
const SOONEST: Duration = Duration::from_millis(100);
/// How long a plan that is not complete is looked at again at once.
const IMPATIENT_FOR: Duration = Duration::from_secs(5);
/// Between two looks for a new listing, at most.
const LONGEST_TICK: Duration = Duration::from_millis(500);

/// Keys that change nothing of which topics are copied and how they are made.
const UNPLANNED_KEYS: [&str; 4] =
    ["paused_topics", "rate_limit_bytes", "rate_limit_hours", "position_interval_ms"];

/// Why a plan could not be made.
#[derive(Debug, thiserror::Error)]
pub(super) enum PlanError {
    #[error("source: {0}")]
    Source(ClientError),
    #[error("target: {0}")]
    Target(ClientError),
    #[error(transparent)]
    State(#[from] StateError),
    #[error("source: {0}")]
    SourceState(StateError),
    #[error("the flow's replication task has stopped")]
    CopyTaskGone,
}

/// What a planner is made with.
pub(super) struct PlannerContext {
    pub(super) flow: Flow,
    /// The flow as it is changed.
    pub(super) live: watch::Receiver<Arc<LiveFlow>>,
    /// Of `flow`: greater with each change.
    pub(super) version: u64,
    /// What both clusters tell, for all shares.
    pub(super) listings: Listings,
    /// What of the flow is planned.
    pub(super) shard: Shard,
    pub(super) source: Cluster,
    pub(super) target: Cluster,
    /// How Strait logs in to each cluster.
    pub(super) source_login: configuration::Cluster,
    pub(super) target_login: configuration::Cluster,
    pub(super) source_cluster_id: String,
    pub(super) target_cluster_id: String,
    /// Source and target are the same.
    pub(super) is_one_cluster: bool,
    /// Remote topics as the state topic has them.
    pub(super) remote_topics: BTreeMap<String, RemoteTopic>,
    pub(super) selection: FlowSelection,
    pub(super) rules: TopicRules,
    pub(super) state: StateTopic,
    pub(super) generation: i64,
    /// What the former replicator left, where the flow continues with it.
    pub(super) take_over: Option<Rc<TakeOver>>,
    /// Positions that were stored when the flow started.
    pub(super) stored: BTreeMap<TopicPartition, Position>,
    /// Partitions without one may have had one.
    pub(super) has_lost_positions: bool,
    /// Whose records are copies.
    pub(super) provenance: Rc<Mutex<Provenance>>,
    pub(super) refresh: Arc<Notify>,
    pub(super) assignments: mpsc::Sender<Vec<Assignment>>,
    /// For the ACL sync.
    pub(super) copies: watch::Sender<GuardedCopies>,
    pub(super) losses: Losses,
    pub(super) status: DaemonStatus,
}

/// A listing that was planned by.
struct Planned {
    listing: Arc<Listing>,
    is_complete: bool,
    at: Instant,
}

/// What a plan brought.
struct Progress {
    /// Everything that was begun is there.
    is_complete: bool,
    /// Remote topics were made or changed.
    has_changed: bool,
}

/// Gives the copy task of one shard its partitions.
pub(super) struct Planner {
    context: PlannerContext,
    /// What was planned last.
    planned: Option<Planned>,
    /// The last listing whose partitions the status has all shown.
    shown_version: Option<u64>,
    /// Positions given to the copy task, so that each partition is begun once.
    begun: BTreeMap<TopicPartition, Beginning>,
    /// Remote topics that can't be, and why.
    conflicts: BTreeMap<String, String>,
    /// Remote topics that the target does not make.
    refused: BTreeMap<String, RefusedTopic>,
    /// Remote topics that wait for their ACLs.
    withheld: BTreeMap<String, Withheld>,
    /// How many remote topics the last plan has created.
    last_created: usize,
    /// Changes of settings that the target does not make.
    unmade: UnmadeChanges,
    started: Instant,
    said: BTreeSet<String>,
    /// Partitions that are not begun, since it is unknown how far they were copied.
    held: BTreeMap<TopicPartition, Held>,
    /// The reading of settings that was compared last.
    compared: Option<Instant>,
    /// The version of the listing that it was in.
    compared_version: Option<u64>,
    /// Settings written since the start.
    written: u64,
    requests: TopicRequests,
    /// The records of upstream clusters that were written since the start.
    recorded_upstream: BTreeSet<Key>,
    /// Whether the notes of earlier runs were read.
    has_notes: bool,
    /// Whether an operation has ever moved the clients of this flow.
    has_operation: bool,
    latest: LatestEnds,
    copied_ahead: CopiedAhead,
    with_copies: TopicsWithCopies,
    succession: Succession,
    recreated: recreated::RecreatedTopics,
    hidden: Option<HiddenTopics>,
}

/// A selected topic of the source and its name at the target.
struct Selected<'a> {
    topic: &'a Topic,
    remote: String,
}

impl Selected<'_> {
    /// Whether the remote topic exists and has enough partitions.
    fn is_ready(&self, listing: &Listing) -> bool {
        let remote_topic = listing.target.topics.get(&self.remote);
        remote_topic.is_some_and(|found| found.partitions.len() >= self.topic.partitions.len())
    }
}

impl Planner {
    pub(super) fn new(context: PlannerContext) -> Self {
        Self {
            context,
            planned: None,
            shown_version: None,
            begun: BTreeMap::new(),
            conflicts: BTreeMap::new(),
            refused: BTreeMap::new(),
            withheld: BTreeMap::new(),
            last_created: 0,
            unmade: UnmadeChanges::default(),
            started: Instant::now(),
            said: BTreeSet::new(),
            held: BTreeMap::new(),
            compared: None,
            compared_version: None,
            written: 0,
            requests: TopicRequests::default(),
            recorded_upstream: BTreeSet::new(),
            has_notes: false,
            has_operation: false,
            latest: LatestEnds::default(),
            copied_ahead: CopiedAhead::default(),
            with_copies: TopicsWithCopies::default(),
            succession: Succession::default(),
            recreated: recreated::RecreatedTopics::default(),
            hidden: None,
        }
    }

    /// Plans at the interval and when asked to, until the copy task is gone.
    pub(super) async fn run(mut self) {
        let (mut complete_at, mut is_urgent) = (Instant::now(), true);
        loop {
            self.follow_settings();
            let tick = Duration::from_millis(self.context.flow.refresh_interval_ms).min(LONGEST_TICK);
            let mut is_complete = true;
            let begun_ms = unix_ms();
            match self.plan(is_urgent).await {
                Ok(Progress { is_complete: complete, has_changed }) => {
                    is_complete = complete;
                    if has_changed {
                        complete_at = Instant::now();
                    }
                    self.context
                        .status
                        .update_shard(&self.context.shard, |shard| shard.errors.end_of_planner(begun_ms));
                }
                Err(PlanError::CopyTaskGone) => return,
                Err(error) => self.fail(&error),
            }
            tokio::time::sleep(SOONEST).await;
            if is_complete {
                complete_at = Instant::now();
            }
            is_urgent = !is_complete && complete_at.elapsed() < IMPATIENT_FOR;
            if is_urgent {
                continue;
            }
            is_urgent = tokio::select! {
                () = tokio::time::sleep(tick) => false,
                () = self.context.refresh.notified() => true,
                Ok(()) = self.context.live.changed() => true,
                // The copy task has ended, as that of a fenced instance.
                () = self.context.assignments.closed() => return,
            };
        }
    }

    /// Takes in what changed of the flow: topics are selected again.
    fn follow_settings(&mut self) {
        let live = self.context.live.borrow_and_update().clone();
        let changed = self.context.flow.changed_keys(&live.flow);
        if changed.iter().any(|key| !UNPLANNED_KEYS.contains(&key.name())) {
            let LiveFlow { flow, selection, rules, .. } = (*live).clone();
            (self.context.flow, self.context.selection, self.context.rules) = (flow, selection, rules);
            self.context.version = live.version;
            (self.planned, self.compared, self.compared_version) = (None, None, None);
        }
    }

    /// Milliseconds since the planner began.
    fn now_ms(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    fn fail(&self, error: &PlanError) {
        let (shard, flow) = (&self.context.shard, &self.context.flow);
        match error {
            PlanError::Source(error) => self.context.status.count_error(&flow.source, error.kind()),
            PlanError::Target(error) => self.context.status.count_error(&flow.target, error.kind()),
            PlanError::State(_) | PlanError::SourceState(_) | PlanError::CopyTaskGone => {}
        }
        let replaced = |alias: &str| {
            format!(
                "{error}. Correct the address of {alias}. If you have replaced the cluster on purpose, run `strait flow restart {}`",
                flow.id()
            )
        };
        let (subject, text) = match error {
            PlanError::Source(ClientError::OtherCluster { .. }) => {
                let advice = format!(
                    "If it has lost its data, run `strait move {} --to {} --accept-loss` instead",
                    flow.id(),
                    flow.target
                );
                (Subject::Source, format!("{}. {advice}", replaced(&flow.source)))
            }
            PlanError::Target(ClientError::OtherCluster { .. }) => (Subject::Target, replaced(&flow.target)),
            _ => (Subject::Topics, error.to_string()),
        };
        if let Some(error) = self.context.status.report(shard, subject, &text) {
            warn!(flow = %shard, error, "failed to refresh the flow's topics, retrying");
        }
    }

    /// Takes in what earlier runs and other flows left in the state topic, once.
    async fn read_notes(&mut self) -> Result<(), PlanError> {
        if !self.has_notes {
            let (notes, flow) = (Notes::read(&self.context.state).await?, self.context.flow.id());
            self.has_operation = notes.has_operation(&flow);
            self.latest = LatestEnds::of(&notes, &flow)?;
            self.copied_ahead =
                CopiedAhead::of(&notes, &flow, |topic, partition| self.context.shard.has(topic, partition))?;
            self.succession = Succession::of(&notes, &flow)?;
            self.has_notes = true;
        }
        Ok(())
    }

    /// Plans by the newest listing, unless that was done.
    async fn plan(&mut self, is_urgent: bool) -> Result<Progress, PlanError> {
        self.read_notes().await?;
        self.forget_copied_ahead().await?;
        let is_urgent = self.look_for_copies().await? || is_urgent;
        let (mut listing, listed_at_ms) = self.context.listings.get(&self.context, is_urgent).await?;
        self.show_listed_at(&listing, listed_at_ms);
        self.show_hidden_topics(&listing).await?;
        let is_compared = !self.context.shard.is_first() || self.compared_version == Some(listing.version);
        if let Some(Planned { listing: planned, is_complete, at }) = &mut self.planned
            && planned.version == listing.version
            // With each reading what the target did not change is tried again, and what was changed is compared.
            && (Arc::ptr_eq(planned, &listing) || self.unmade.is_empty() && is_compared)
            && !is_urgent
            && !self.recreated.needs_look()
            && !self.held.values().any(Held::needs_look)
            && (*is_complete && self.held.is_empty() || at.elapsed() < listing.interval(&self.context.flow))
        {
            *planned = listing.clone();
            let progress = Progress { is_complete: *is_complete, has_changed: false };
            self.show_compared(&listing);
            return Ok(progress);
        }
        self.context.source.adopt(&listing.source).await;
        self.context.target.adopt(&listing.target).await;
        self.note_latest_ends(&listing.source).await?;
        let max_age = if is_urgent { SOONEST } else { listing.interval(&self.context.flow) };
        self.withhold_exposed(&listing, max_age).await;
        let mut has_changed = false;
        // A new topic reveals which defaults it inherits. The second pass corrects them before any record is copied.
        for may_create in [true, false] {
            let touched = self.apply(&listing, may_create).await?;
            if touched.is_empty() {
                break;
            }
            let has_created = touched.iter().any(|topic| !listing.target.topics.contains_key(topic));
            listing = self.context.listings.look_again(&self.context, &touched).await?;
            has_changed = true;
            if !has_created {
                break;
            }
        }
        let mut selected = listing.selected();
        self.show_topics(&listing, &selected);
        selected.retain(|topic| {
            !self.conflicts.contains_key(&topic.remote) && !self.withheld.contains_key(&topic.remote)
        });
        self.begin_new(&selected, &listing).await?;
        let (assignments, is_complete) = self.assignments(&listing, &selected);
        let is_complete = is_complete && self.withheld.is_empty();
        self.show_without_leader(&selected, &listing.target);
        self.context.assignments.send(assignments).await.map_err(|_| PlanError::CopyTaskGone)?;
        drop(selected);
        self.planned = Some(Planned { listing, is_complete, at: Instant::now() });
        Ok(Progress { is_complete, has_changed })
    }

    /// Tells which topics are not copied; the first share does this for all.
    fn show_topics(&self, listing: &Listing, selected: &[Selected<'_>]) {
        if !self.context.shard.is_first() {
            return;
        }
        let mut not_copied = listing.not_copied.clone();
        for one @ Selected { topic, remote } in selected {
            let (state, reason) = match (self.conflicts.get(remote), self.refused.get(remote)) {
                (Some(conflict), _) => (TopicState::Conflict, conflict.clone()),
                (None, _) if let Some(why) = self.withheld.get(remote) => {
                    (why.state(), why.reason(&self.context.flow, remote))
                }
                (None, _) if one.is_ready(listing) => continue,
                (None, Some(refused)) => (TopicState::Refused, refused.reason.clone()),
                (None, None) => (TopicState::Waiting, format!("{remote} is not ready at the target yet")),
            };
            let (topic, remote_topic) = (topic.name.clone(), remote.clone());
            not_copied.push(TopicNotCopied { topic, remote_topic, state, reason });
        }
        not_copied.extend(self.orphans(listing));
        not_copied.extend(self.orphaned_originals(listing));
        let not_copied = Arc::new(not_copied);
        self.context.status.update(&self.context.flow.id(), |flow| flow.not_copied = not_copied);
    }

    fn assignments(&self, listing: &Listing, selected: &[Selected<'_>]) -> (Vec<Assignment>, bool) {
        let Listing { target, settings, .. } = listing;
        let mut assignments = Vec::new();
        let shards =
            ShardsInUse::of(&self.context.flow, &self.context.shard, selected.iter().map(|one| one.topic));
        let mut is_complete = true;
        for one @ Selected { topic, remote } in selected {
            let remote_topic = target.topics.get(remote);
            let shards_of_table = shards.of_table(self.context.flow.rate_limit_of(&topic.name));
            // The first shard creates and widens the remote topics, also those of which it has no partition.
            is_complete &= one.is_ready(listing) || !self.context.shard.is_first();
            let own =
                topic.partitions.iter().filter(|(index, _)| self.context.shard.has(&topic.name, **index));
            for (index, partition) in own {
                let name = TopicPartition { topic: topic.name.clone(), partition: *index };
                let remote_partition = remote_topic.and_then(|topic| topic.partitions.get(index));
                let held = self.held.get(&name).map(|held| held.state.clone());
                let not_begun =
                    self.held.get(&name).map(|held| self.held_beginning(topic.id, held.copied_below()));
                let (Some(begun), Some(remote_topic), Some(remote_partition)) =
                    (self.begun.get(&name).or(not_begun.as_ref()), remote_topic, remote_partition)
                else {
                    is_complete = false;
                    continue;
                };
                if partition.leader < 0 || remote_partition.leader < 0 {
                    is_complete = false;
                    continue;
                }
                assignments.push(Assignment {
                    source: end(topic, partition.leader, partition.leader_epoch),
                    target: end(remote_topic, remote_partition.leader, remote_partition.leader_epoch),
                    position: begun.position.clone(),
                    adopt_sequences: begun.adopt_sequences,
                    recreated_at: begun.recreated_at,
                    held,
                    unwritable: leaders::below_min_isr(
                        remote_partition,
                        settings.min_in_sync_replicas(remote),
                    ),
                    target_max_message_bytes: settings.max_message_bytes(remote),
                    target_log_append_time: settings.is_log_append_time(remote),
                    target_may_delete: settings.may_delete_records(remote),
                    target_codec: settings.codec(remote),
                    target_compacts_soon: settings.compacts_soon(remote),
                    source_is_compacted: settings.is_compacted(
                        &topic.name,
                        remote,
                        self.context.flow.keeps_offsets(&topic.name),
                    ),
                    delete_retention_ms: settings.delete_retention_ms(&topic.name),
                    already_copied: self.copied_ahead.get(&name, [topic.id, remote_topic.id]),
                    shards_of_flow: shards.of_flow(),
                    shards_of_table,
                    name,
                });
            }
        }
        (assignments, is_complete)
    }
}

fn end(topic: &Topic, leader: i32, leader_epoch: i32) -> End {
    End { topic: topic.name.clone(), topic_id: topic.id, leader, leader_epoch }
}

//! The copy task: one task on one thread that fetches, rewrites and produces, and owns every partition's machine.

// New, moved and ended partitions.
mod assignments;
// Partitions that wait for a schema, or for another flow to finish padding.
mod awaiting;
// Connections to the brokers of one side.
mod brokers;
// Up to what time a partition is copied.
mod caught_up;
// Partitions that have changed since they were last published.
mod changed;
// Positions in the format of Kafka Connect, for MirrorMaker 2.
mod connect_offsets;
// Opening connections, and errors of them.
mod connections;
// Traffic, latency and errors for metrics.
mod counting;
// Refused records, written to a topic at the target.
mod dead_letter;
// Records that the source has deleted are deleted at the target.
mod deletions;
// Remote partitions that are found empty.
mod empty_targets;
// Fetch requests and their responses.
mod fetch;
// Losses in log, status and state topic.
mod loss_records;
// Records that are not copied, and whether the partition continues.
mod losses;
// Chunks of offset maps on their way to their topic.
mod map_chunks;
// Offset syncs for MirrorMaker 2's tools.
mod offset_syncs;
// Partitions behind an open transaction of the source.
mod open_transactions;
// One copied partition.
mod partition;
// The pause after a failed request.
mod pause;
// Extra connections to far brokers.
mod pool;
// Produce requests and their responses.
mod produce;
// How long the target remembers a producer.
pub(super) mod producer_expiry;
// Proofs that both logs still lead up to the positions.
mod proofs;
// Positions on their way to the state topic.
mod publishing;
// How fast a count grows.
mod rate;
// Rate limits of the flow and of its topics.
mod rate_limits;
// Brokers that don't answer.
mod reachability;
// What a produce request needs besides its batches.
mod request_size;
// Resets and skipped records that a person asks for.
mod requests;
// Refused partitions are tried again.
mod retries;
// How far away a broker is.
mod round_trip;
// Batches, markers and fillers of partitions that keep their offsets.
mod rounds;
// The target's abilities, copies and late records of such partitions.
mod same_offsets;
// Settings that change while the flow runs.
mod settings;
// What the daemon shows of the shard.
mod status;
// The end of remote partitions, read before anything is sent.
mod target_end;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{FutureExt, LocalBoxFuture};
use futures_util::stream::{FuturesUnordered, StreamExt};
use strait_client::{ClientError, Cluster, Connection, ConnectionError};
use strait_replicator_core::copy::{
    Abilities, Identities, PartitionReplicator, PartitionSlot, Position, PositionPublisher, Route, Settings,
    Side, Suspicion, TargetRead, UnansweredRequests, Verdicts, Wants,
};
use strait_replicator_core::distance::{Bounds, Budget, Usage};
use strait_replicator_core::shared_limit::SharedLimit;
use strait_replicator_core::shares::Shard;
use strait_replicator_core::token_bucket::TokenBucket;
use strait_replicator_core::topic_partition::TopicPartition;
use strait_wire::ids::Uuid;
use strait_wire::message::fetch::{FetchResponse, PartitionData};
use strait_wire::message::produce::ProduceResponse;
use tokio::sync::{Mutex, Notify, Semaphore, mpsc, watch};
use tokio::time::{Instant, sleep_until};
use tracing::info;

use super::assignment::Assignment;
use super::live::LiveFlow;
use super::losses::Losses;
use super::ownership::Lease;
use super::provenance::Provenance;
use super::settings::Request;
use crate::configuration::Flow;
use crate::flow::offsets::chunk_topic::{ChunkTopic, StoredChunks};
use crate::flow::offsets::question::Question;
use crate::flow::offsets::translator::Translator;
use crate::internal_topic::{InternalTopic, InternalTopicError};
use crate::state_topic::{StateError, StateTopic, StateView};
use crate::status::{DaemonStatus, FlowTraffic, SentBatch};
use brokers::{Brokers, Connected};
use changed::Changed;
use connect_offsets::{HandOver, Handed};
use fetch::{
    RangeFetch, ReceivedRanges, SessionFetch, SourceSide, Threads, TopicAdmissions, UnknownProducers,
};
use loss_records::SetAside;
use losses::SourceRange;
use map_chunks::{MapChunks, Stored};
use offset_syncs::OffsetSyncs;
use partition::CopiedPartition;
use produce::TargetSide;
pub use target_end::records_beyond;

use open_transactions::OpenTransaction;
use status::{Shown, Totals};
use target_end::{EndError, EndsRead, TAILS_AT_ONCE};

/// Between looks at what waits for time only.
const TICK: Duration = Duration::from_millis(100);
/// Ticks between these looks while nothing moves.
const QUIET_TICKS: u32 = 5;
/// The interval of a scan gains a tick for each so many partitions, so that many cost no more than few.
const PARTITIONS_PER_TICK: usize = 1_000;
/// After so much work on events, connections and the lease get their turn on the thread.
const LONGEST_TURN: Duration = Duration::from_millis(2);
/// A flow that stops keeps sending what it has fetched for this long.
const DRAIN: Duration = Duration::from_millis(1_500);
/// It then waits this long for the responses, and writes its positions.
const LAST_RESPONSES: Duration = Duration::from_secs(1);

/// What the copy task needs.
pub(super) struct CopyContext {
    pub(super) flow: Flow,
    /// The flow as it is changed.
    pub(super) live: watch::Receiver<Arc<LiveFlow>>,
    /// What of the flow it copies.
    pub(super) shard: Shard,
    pub(super) source: Cluster,
    /// The source's `client_rack`.
    pub(super) rack: String,
    pub(super) target: Cluster,
    pub(super) route: Route,
    pub(super) settings: Settings,
    pub(super) identities: Identities,
    /// Cluster ids of origins by number.
    pub(super) origins: Vec<String>,
    pub(super) provenance: Rc<Mutex<Provenance>>,
    pub(super) state: StateTopic,
    pub(super) generation: i64,
    /// The previous owner left no request that may still reach the target.
    pub(super) follows_clean_stop: bool,
    pub(super) lease: watch::Receiver<Lease>,
    pub(super) bounds: Bounds,
    /// Age from which on the target may expire the producer of a record at once.
    pub(super) old_after_ms: i64,
    pub(super) assignments: mpsc::Receiver<Vec<Assignment>>,
    pub(super) questions: mpsc::Receiver<Question>,
    /// Also finds the offsets that are in stored chunks.
    pub(super) translator: Translator,
    pub(super) offset_syncs: Option<InternalTopic>,
    /// Where positions for MirrorMaker 2 are kept.
    pub(super) hand_over: Option<InternalTopic>,
    pub(super) map_topic: ChunkTopic,
    /// Chunks that were stored before the start, or are of partitions that are gone for now.
    pub(super) chunks: StoredChunks,
    pub(super) schema_ids: Rc<super::schemas::KnownSchemaIds>,
    /// Notified when leaders or topics seem to have changed.
    pub(super) refresh: Arc<Notify>,
    pub(super) losses: Losses,
    pub(super) status: DaemonStatus,
}

/// Why a copy task ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CopyTaskEnd {
    /// It was asked to. The stop `is_clean` if none of the shard's requests can still reach the target.
    Stopped { is_clean: bool },
    /// Another instance owns the flow now.
    Fenced,
    /// Only the state topic can tell how far it got.
    MustReload,
}

/// A partition in a produce request.
#[derive(Clone, Copy, Debug)]
struct Taken {
    index: usize,
    batch: SentBatch,
}

enum Event {
    Connected(Side, i32, Result<Connected, ClientError>),
    /// With the broker's request limit, if it was asked for that.
    ExtraConnected(Side, i32, Result<Connection, ConnectionError>, Option<usize>),
    Fetched(SessionFetch, Result<FetchResponse, ConnectionError>),
    RangesFetched(RangeFetch, Result<FetchResponse, ConnectionError>),
    LeaderEnds(fetch::LeaderEnds),
    /// With broker and pipeline.
    Produced(i32, usize, Result<ProduceResponse, ConnectionError>),
    RoundConnected(i32, Result<Connection, ConnectionError>),
    Round(i32, rounds::RoundEnded),
    Probed(Result<Abilities, ClientError>),
    /// Partitions with the offset at which the target no longer has a copy.
    CopiesRemoved(Vec<(usize, i64)>),
    /// Something can start that waited for its time.
    Timer,
    SettingsChanged,
    LeaseChanged,
    Tails(i32, EndsRead),
    Classified(Result<super::provenance::Classified, StateError>),
    SetAside(SetAside),
    /// With whether the write counts.
    PositionsWritten(Stored, Result<bool, StateError>),
    OffsetSyncsWritten(Result<(), InternalTopicError>),
    HandedOver(Handed, Result<(), InternalTopicError>),
    SourceRange(SourceRange),
    EmptyTargets(Result<empty_targets::Answers, String>),
    OpenTransactions(Vec<OpenTransaction>),
    LogStarts(Vec<deletions::LogStart>),
    Deleted(Vec<deletions::Deleted>),
    TargetRead(usize, TargetRead, Box<Result<PartitionData, EndError>>),
}

/// The partitions that have changed since each of these was published.
#[derive(Debug, Default)]
struct News {
    status: Changed,
    offset_syncs: Changed,
}

/// Copies the partitions of one shard: it does the I/O for the state machines of `strait_replicator_core::copy`, which decide.
///
/// The task runs on one thread and never waits for a single broker. Each request is a future in `events`. After the events that are
/// ready, `advance` starts whatever the machines ask for next, and it writes to the target only while the lease is valid. `touch` keeps
/// fetch sessions and lists of ready partitions in step with a partition, so that the work for an event does not grow with their number.
///
/// A failed request or a lost connection resets only the partitions that it carried. A loss stops at most its own partition. The task
/// itself ends when it is told to stop, when another instance has fenced it, or when only the state topic can tell how far it got
/// ([`CopyTaskEnd`]). In the last case the flow starts it again under a new generation.
pub(super) struct CopyTask {
    context: CopyContext,
    started: Instant,
    copied: Vec<Option<CopiedPartition>>,
    by_name: HashMap<TopicPartition, usize>,
    by_topic_id: HashMap<(Uuid, i32), usize>,
    /// How far partitions were copied that are gone, or have no leader, for now.
    parked: HashMap<TopicPartition, Position>,
    /// Partitions that wait at an offset.
    awaiting: BTreeSet<usize>,
    sources: Brokers<SourceSide>,
    targets: Brokers<TargetSide>,
    events: FuturesUnordered<LocalBoxFuture<'static, Event>>,
    verdicts: Verdicts,
    admissions: TopicAdmissions,
    unknown_producers: UnknownProducers,
    empty_targets: empty_targets::EmptyTargets,
    publisher: PositionPublisher,
    /// The owners in the state topic, as of the last write that a partition has waited for.
    owners: Rc<Mutex<StateView>>,
    /// Partitions for which the loss rules can continue.
    needing_loss_rules: BTreeSet<usize>,
    /// Partitions whose proofs wait for their turn.
    wanting_turns: Changed,
    target_reads: Rc<Semaphore>,
    /// Requests of operators that were carried out, until the state topic has their result.
    requests_in_write: BTreeMap<usize, Request>,
    budget: Budget,
    usage: Usage,
    /// Counts requests for ranges.
    range_requests: u64,
    received_ranges: ReceivedRanges,
    threads: Threads,
    /// Fetches must name topics.
    has_topic_without_id: bool,
    rate_limit: TokenBucket,
    /// One for each table of `topic_settings`.
    topic_rate_limits: Vec<SharedLimit>,
    /// Counts fillers and markers.
    padding_limit: TokenBucket,
    same_offsets: same_offsets::SameOffsets,
    totals: Totals,
    traffic: Arc<FlowTraffic>,
    offset_syncs: OffsetSyncs,
    hand_over: HandOver,
    map_chunks: MapChunks,
    /// As often state that was lost was written again, as far as this was heard of.
    restored: u64,
    ticks: u64,
    /// How many ticks the last one stood for.
    ticks_passed: u64,
    news: News,
    shown: Shown,
    /// The planner has said which partitions there are.
    is_planned: bool,
    /// When something failed last.
    failed_at_ms: Option<u64>,
    end: Option<CopyTaskEnd>,
    /// Log starts are being translated, or records deleted.
    is_deleting: bool,
    unanswered: UnansweredRequests,
    /// When the task was told to stop.
    stopping_since: Option<Instant>,
}

impl CopyTask {
    pub(super) fn new(context: CopyContext) -> Self {
        Self {
            traffic: context.status.traffic(&context.flow.id()),
            budget: Budget::new(context.bounds),
            unanswered: UnansweredRequests::at_start(context.follows_clean_stop),
            context,
            started: Instant::now(),
            copied: Vec::new(),
            by_name: HashMap::new(),
            by_topic_id: HashMap::new(),
            parked: HashMap::new(),
            awaiting: BTreeSet::new(),
            sources: Brokers::default(),
            targets: Brokers::default(),
            events: FuturesUnordered::new(),
            verdicts: Verdicts::default(),
            admissions: TopicAdmissions::default(),
            unknown_producers: UnknownProducers::default(),
            empty_targets: empty_targets::EmptyTargets::default(),
            publisher: PositionPublisher::default(),
            owners: Rc::new(Mutex::new(StateView::of_owners())),
            needing_loss_rules: BTreeSet::new(),
            wanting_turns: Changed::default(),
            target_reads: Rc::new(Semaphore::new(proofs::TARGET_READS_AT_ONCE)),
            requests_in_write: BTreeMap::new(),
            usage: Usage::default(),
            range_requests: 0,
            received_ranges: ReceivedRanges::new(),
            threads: Threads::default(),
            has_topic_without_id: false,
            rate_limit: TokenBucket::default(),
            topic_rate_limits: Vec::new(),
            padding_limit: TokenBucket::default(),
            same_offsets: same_offsets::SameOffsets::default(),
            totals: Totals::default(),
            offset_syncs: OffsetSyncs::default(),
            hand_over: HandOver::default(),
            map_chunks: MapChunks::default(),
            restored: 0,
            ticks: 0,
            ticks_passed: 0,
            news: News::default(),
            shown: Shown::default(),
            is_planned: false,
            failed_at_ms: None,
            end: None,
            is_deleting: false,
            stopping_since: None,
        }
    }

    /// Copies until the planner is gone, then drains what is in flight.
    pub(super) async fn run(mut self) -> CopyTaskEnd {
        let mut ticked_at = Instant::now();
        self.watch_lease();
        self.follow_settings();
        let mut tick = pin!(sleep_until(ticked_at));
        while self.end.is_none() {
            self.advance();
            if self.has_stopped() {
                break;
            }
            let next_tick = ticked_at + self.until_next_tick();
            if tick.deadline() != next_tick {
                tick.as_mut().reset(next_tick);
            }
            tokio::select! {
                Some(event) = self.events.next() => self.on_events(event).await,
                assignments = self.context.assignments.recv(), if self.stopping_since.is_none() => match assignments {
                    Some(assignments) => self.on_assignments(assignments),
                    None => self.stopping_since = Some(Instant::now()),
                },
                Some(question) = self.context.questions.recv() => self.on_question(question),
                () = &mut tick => {
                    let passed = ticked_at.elapsed().as_millis() / TICK.as_millis();
                    ticked_at = Instant::now();
                    self.on_tick(u64::try_from(passed).unwrap_or(u64::MAX).max(1));
                }
            }
        }
        self.show_status();
        // Nothing polls these any more, and one that is connecting holds a lock which the last writes need.
        self.events.clear();
        // An instance that may have been fenced writes no positions.
        if self.end.is_none() && self.owns_flow() {
            self.publish_positions_at_end().await;
            self.hand_over_at_end().await;
        }
        let is_clean = !self.has_in_flight() && !self.unanswered.may_arrive_at(self.now_ms());
        self.end.unwrap_or(CopyTaskEnd::Stopped { is_clean })
    }

    fn follow_settings(&mut self) {
        let live = self.context.live.borrow_and_update().clone();
        self.events.push(when_changed(self.context.live.clone(), Event::SettingsChanged));
        self.on_settings(&live);
    }

    /// So that it is seen at once when this instance is fenced.
    fn watch_lease(&mut self) {
        self.context.lease.mark_unchanged();
        self.events.push(when_changed(self.context.lease.clone(), Event::LeaseChanged));
    }

    /// Milliseconds of a clock that only goes forward.
    fn now_ms(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    fn has_in_flight(&self) -> bool {
        self.copied.iter().flatten().any(|copied| copied.replicator.has_in_flight())
    }

    /// Whether further batches may be sent.
    fn may_send(&self) -> bool {
        self.stopping_since.is_none_or(|since| since.elapsed() < DRAIN)
    }

    /// Whether the task was told to stop, and has nothing more to wait for.
    fn has_stopped(&self) -> bool {
        let Some(since) = self.stopping_since else { return false };
        let is_drained = || self.copied.iter().flatten().all(|copied| copied.replicator.is_idle());
        let is_answered = !self.is_handing_over() && !self.has_in_flight();
        is_answered && (!self.may_send() || is_drained()) || since.elapsed() >= DRAIN + LAST_RESPONSES
    }

    /// Whether this instance may write now.
    fn owns_flow(&mut self) -> bool {
        let lease = *self.context.lease.borrow();
        if lease.is_fenced() {
            self.end = Some(CopyTaskEnd::Fenced);
        } else if lease.is_state_lost {
            self.reload("the target has lost the flow's lease or its producer ids");
        }
        lease.is_valid_at(Instant::now())
    }

    /// Ends the task, so that the flow restarts it from the state topic.
    fn reload(&mut self, reason: &str) {
        if self.end.is_none() {
            info!(flow = %self.context.flow.id(), "{reason}, so the flow reloads its positions from the state topic");
            self.end = Some(CopyTaskEnd::MustReload);
        }
    }

    /// Starts everything that can start now.
    fn advance(&mut self) {
        self.take_in_received_ranges();
        let now_ms = self.now_ms();
        if self.owns_flow() {
            self.poll_loss_rules();
            self.read_target_ends();
            self.ask_about_empty_targets();
            self.publish_positions();
            if self.may_send() {
                self.produce(now_ms);
                self.start_rounds(now_ms);
            }
        }
        if self.stopping_since.is_none() {
            self.fetch(now_ms);
        }
        self.connect(now_ms);
    }

    /// Handles events that are there together, so that the requests that follow them are fewer and fuller.
    async fn on_events(&mut self, first: Event) {
        let (mut next, begun) = (Some(first), Instant::now());
        while let Some(event) = next {
            self.on_event(event);
            if self.end.is_some() || begun.elapsed() >= LONGEST_TURN {
                return tokio::task::yield_now().await;
            }
            next = self.events.next().now_or_never().flatten();
        }
    }

    fn on_event(&mut self, event: Event) {
        match event {
            Event::Connected(side, id, result) => self.on_connected(side, id, result),
            Event::ExtraConnected(side, id, result, limit) => {
                self.on_extra_connected(side, id, result, limit)
            }
            Event::Fetched(fetch, result) => self.on_fetched(fetch, result),
            Event::RangesFetched(fetch, result) => self.on_ranges_fetched(fetch, result),
            Event::Produced(id, pipeline, result) => self.on_produced(id, pipeline, result),
            Event::RoundConnected(id, opened) => self.on_round_connected(id, opened),
            Event::Round(id, ended) => self.on_round(id, ended),
            Event::Probed(probed) => self.on_probed(probed),
            Event::CopiesRemoved(removed) => self.on_copies_removed(removed),
            Event::LeaderEnds(ends) => self.on_leader_ends(ends),
            Event::Timer => {}
            Event::SettingsChanged => self.follow_settings(),
            Event::LeaseChanged => self.watch_lease(),
            Event::Tails(id, read) => self.on_target_ends(id, read),
            Event::Classified(result) => self.on_classified(result),
            Event::SetAside(set_aside) => self.on_set_aside(set_aside),
            Event::SourceRange(range) => self.on_source_range(range),
            Event::EmptyTargets(answers) => self.on_empty_targets(answers),
            Event::PositionsWritten(stored, result) => self.on_positions_written(stored, result),
            Event::OffsetSyncsWritten(result) => self.on_offset_syncs_written(result),
            Event::HandedOver(handed, result) => self.on_handed_over(handed, result),
            Event::OpenTransactions(found) => self.on_open_transactions(found),
            Event::LogStarts(starts) => self.on_log_starts(starts),
            Event::Deleted(deleted) => self.on_deleted(deleted),
            Event::TargetRead(index, read, result) => self.on_target_read(index, read, *result),
        }
    }

    fn until_next_tick(&mut self) -> Duration {
        if self.is_quiet() { TICK * QUIET_TICKS } else { TICK }
    }

    /// Nothing waits for time, but for looks at brokers that have nothing new.
    fn is_quiet(&mut self) -> bool {
        let News { status, offset_syncs } = &self.news;
        let has_news = !status.is_empty()
            || !offset_syncs.is_empty()
            || self.publisher.has_changes()
            || self.usage.held > 0;
        !has_news
            && self.shown.is_current()
            && self.stopping_since.is_none()
            && !self.rate_limit.is_in_debt()
            && !self.padding_limit.is_in_debt()
            && !self.topic_rate_limits.iter().any(SharedLimit::has_waiting)
            && self.sources.iter_mut().all(|(_, (broker, _))| broker.connection.is_some())
            && self
                .targets
                .iter_mut()
                .all(|(_, (broker, side))| broker.connection.is_some() && side.recovering.is_empty())
    }

    /// Whether a multiple of so many ticks passed with the last one.
    fn is_due(&self, interval: u64) -> bool {
        self.ticks / interval > (self.ticks - self.ticks_passed) / interval
    }

    /// The same for work that visits every partition.
    fn is_scan_due(&self, interval: u64) -> bool {
        self.is_due(interval + (self.by_name.len() / PARTITIONS_PER_TICK) as u64)
    }

    /// Brings everything that is derived from a partition up to date with it.
    fn touch(&mut self, index: usize) {
        let Some(copied) = self.copied[index].as_mut() else { return };
        self.news.status.insert(index);
        self.news.offset_syncs.insert(index);
        self.publisher.on_partition_changed();
        if copied.replicator.needs_loss_rules() {
            self.needing_loss_rules.insert(index);
        }
        let (_, source) = self.sources.get(copied.read_broker());
        let wanted_before = source.sessions.wanted(index);
        if wanted_before.is_some() {
            copied.on_answered(source.sessions.answered_at_ms());
        }
        copied.update_caught_up();
        copied.end_outdated_ranges();
        let range_bytes = copied.ranges().map(|ahead| ahead.received_bytes());
        if range_bytes.is_some() && !std::mem::replace(&mut copied.is_listed_behind, true) {
            source.behind.push_back(index);
        }
        self.usage.out_of_order -=
            std::mem::replace(&mut copied.counted_range_bytes, range_bytes.unwrap_or(0));
        self.usage.out_of_order += copied.counted_range_bytes;
        let wanted = copied.wanted();
        if wanted.is_none() {
            source.absent.insert(index);
        } else if copied.replicator.wants_turn() {
            self.wanting_turns.insert(index);
        }
        if wanted_before != wanted {
            if wanted_before.is_none() {
                copied.is_end_followed &= source.sessions.is_watched(index);
            }
            source.sessions.want(index, wanted);
        }
        let (_, target) = self.targets.get(copied.assignment.target.leader);
        if copied.replicator.is_recovering() {
            target.recovering.insert(index);
        }
        if copied.replicator.take_unstored_layout() {
            self.publisher.store_layout(index);
        }
        match copied.replicator.wants() {
            Wants::Nothing => {}
            Wants::Round => {
                if !copied.is_padding_halted() && !std::mem::replace(&mut copied.wants_round, true) {
                    target.rounds.ready.push_back(index);
                }
            }
            Wants::Produce => {
                if !std::mem::replace(&mut copied.ready, true) {
                    target.push_ready(index, &mut copied.pipeline);
                }
            }
        }
    }

    /// Does something with a partition, keeps the count of held bytes, and touches it.
    fn with_partition<T>(&mut self, index: usize, act: impl FnOnce(&mut CopiedPartition) -> T) -> Option<T> {
        let copied = self.copied.get_mut(index)?.as_mut()?;
        let held = copied.replicator.held_bytes();
        let result = act(copied);
        self.usage.held = (self.usage.held + copied.replicator.held_bytes()).saturating_sub(held);
        self.touch(index);
        Some(result)
    }

    fn on_tick(&mut self, passed: u64) {
        (self.ticks, self.ticks_passed) = (self.ticks + passed, passed);
        self.close_idle_connections();
        self.follow_round_trips();
        self.refill_rate_limits();
        self.refresh_recovering();
        self.give_turns();
        self.show_when_due();
        self.publish_when_due();
        self.publish_offset_syncs();
        self.ask_leader_ends();
        self.look_for_open_transactions();
        self.retry_refused();
        self.watch_offsets();
        self.resume_awaiting();
        self.follow_deletions();
        self.do_requests();
    }

    /// Machines that wait for time only are looked at again, as far as they are next in line.
    fn refresh_recovering(&mut self) {
        let recovering = self
            .targets
            .iter_mut()
            .flat_map(|(_, (_, side))| side.recovering.iter().copied().take(TAILS_AT_ONCE));
        for index in recovering.collect::<Vec<usize>>() {
            self.touch(index);
        }
    }
}

impl PartitionSlot for CopiedPartition {
    fn replicator(&self) -> Option<&PartitionReplicator> {
        Some(&self.replicator)
    }

    fn replicator_mut(&mut self) -> Option<&mut PartitionReplicator> {
        Some(&mut self.replicator)
    }

    fn awaits_refill(&self) -> bool {
        matches!(self.suspicion, Some(Suspicion::Truncated(_)))
    }
}

/// As an event it is polled only when the value changes, and not with each response.
fn when_changed<T: 'static>(mut value: watch::Receiver<T>, event: Event) -> LocalBoxFuture<'static, Event> {
    Box::pin(async move {
        match value.changed().await {
            Ok(()) => event,
            Err(_) => std::future::pending().await,
        }
    })
}

//! One partition: `fetched -> stamped -> acknowledged`, with one owner of the sequences.
//!
//! Invariants: a batch is sent only when every earlier one was sent in this window; only one batch is in flight unless
//! the target is known to remember the producer; batches in flight together have one origin and are all in a
//! transaction or all not; after any failure nothing is sent before the target's end was read.

// Small batches become one while they wait.
mod combining;
// A filter that has changed since the position was stored.
mod filter_change;
// Fetched batches.
mod intake;
// The last record of a partition is written after the commit marker.
mod last_record;
// Produce requests that got no response and may still arrive.
mod late_requests;
// The offset map.
mod mapping;
// Answers to batches, commits and aborts.
mod outcome;
// Reading the target's end, losses, stops.
mod recovery;
// Which batches are written in a transaction.
mod routing;
// Every record at its source offset.
mod same_offsets;
// Stamping what is sent.
mod send;
// Truncation and divergence of the source's log.
mod source_history;

use std::collections::{BTreeSet, VecDeque};

use strait_wire::batch::{ClosedBatch, DecompressionLimit, StampedBatch};
use strait_wire::error_code::ErrorCode;

use super::identity::Origin;
use super::position::{Position, Sequence, Sequences, TargetEnd, WrittenBatch};
use super::state::PartitionState;
use crate::coalesce::CoalesceRules;
use crate::offset_map::{OffsetMap, Run, SealedChunk};
use crate::rewrite::{Prepared, PreparedKind, SourceRun};
pub use combining::RequestRoom;
use last_record::Look;
use late_requests::LateRequests;
pub use recovery::EndEffect;
use routing::Stretch;
pub use routing::{DEFAULT_PRODUCER_EXPIRATION_MS, old_after_ms};
use same_offsets::SameOffsets;
pub use same_offsets::{
    Abilities, Round, RoundOutcome, RoundRoom, SameOffsetRules, filler_batch, marker_epoch,
};
use source_history::SourceHistory;
pub use source_history::{AtTarget, TargetRecord};
pub(super) use source_history::{Truncation, TruncationKind};

/// What a partition's machine is made with.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    /// Most batches in flight.
    pub window: usize,
    /// Bytes queued above which nothing more is fetched.
    pub queue_bytes: usize,
    pub decompression_limit: DecompressionLimit,
    pub delivery: Delivery,
}

/// How often a record may be written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Delivery {
    /// Batches carry sequences or are in transactions; what the target holds beyond the position is not written again.
    #[default]
    Once,
    /// Batches carry no producer, and records beyond the position are written again after a start or a failure.
    AtLeastOnce,
}

/// Which of the source's own records are written in the flow's transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransactionUse {
    Never,
    /// Those that sequences cannot protect. The remote partition ends with a record when the copy has caught up.
    WhereNeeded,
    Always,
}

/// How a partition's batches are written. These rules may change while it is copied.
#[derive(Clone, Copy, Debug)]
pub struct WriteRules {
    pub transactions: TransactionUse,
    /// Records may vanish from the source's log one by one, so that they cannot be counted again after a failure.
    pub source_is_compacted: bool,
    pub coalesce: CoalesceRules,
}

/// A batch to produce now.
#[derive(Clone, Debug)]
pub struct Outgoing {
    pub batch: StampedBatch,
    pub size: usize,
    pub records: i64,
}

/// The answer to one batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BatchOutcome {
    Acked {
        base_offset: i64,
    },
    Refused {
        code: ErrorCode,
    },
    /// It is unknown whether it was written.
    Ambiguous,
}

impl BatchOutcome {
    /// The meaning of a partition's part of a produce response.
    pub fn of(code: ErrorCode, base_offset: i64) -> Self {
        match code {
            ErrorCode::NONE if base_offset >= 0 => Self::Acked { base_offset },
            // With these errors the broker may have written the batch.
            ErrorCode::NONE
            | ErrorCode::REQUEST_TIMED_OUT
            | ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND
            | ErrorCode::UNKNOWN_SERVER_ERROR => Self::Ambiguous,
            code => Self::Refused { code },
        }
    }
}

/// What an acknowledgement moved.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    pub records: i64,
    pub bytes: usize,
}

/// What the next batch needs before it can be sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wants {
    /// Nothing can be sent now.
    Nothing,
    Produce,
    /// A transaction that this partition is part of.
    Transaction,
    /// A [`Round`], because the partition keeps its offsets.
    Round,
}

/// A single record that the target refuses for what it holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RefusedRecord {
    pub offset: i64,
    pub code: ErrorCode,
}

#[derive(Debug)]
struct InFlight {
    origin: Origin,
    transactional: bool,
    records: i64,
    size: usize,
    source_base: i64,
    source_next: i64,
    /// Source offset of the record in the middle: where a refused batch is cut.
    middle: i64,
    /// The timestamp by which the target expires the producer if this batch is its last one.
    max_timestamp: i64,
    leader_epoch: i32,
    runs: Vec<SourceRun>,
}

#[derive(Debug)]
enum Phase {
    /// Batches in flight are waited for; then the tail is read at `retry_at_ms`.
    Recovering {
        retry_at_ms: u64,
        reading: bool,
    },
    Running,
    Stopped,
}

/// What is acknowledged in a transaction that is not committed.
#[derive(Clone, Copy, Debug)]
struct Uncommitted {
    source_next: i64,
    leader_epoch: i32,
    target_offset: i64,
    progress: Progress,
}

/// What is known of one origin's writes since the last reset.
#[derive(Clone, Copy, Debug)]
struct Track {
    next_sequence: Sequence,
    /// The target acknowledged a batch under this producer id.
    proven: bool,
    /// No batch that can be the producer's last one at the target has a `max_timestamp` below this.
    oldest_timestamp: i64,
    /// Records after the position that the target holds already.
    already_written: i64,
}

/// Copies one partition: it takes in fetched batches, decides how and when each is written, and moves the position when
/// the target has acknowledged or committed it. A driver performs the I/O and passes in time, as milliseconds of a
/// clock that only goes forward.
///
/// After any failure the machine drops its queue, asks for the end of the remote partition, and fetches again from the
/// position, leaving out what the target already has. It stops if it cannot tell what that is.
#[derive(Debug)]
pub struct PartitionReplicator {
    settings: Settings,
    rules: WriteRules,
    phase: Phase,
    state: PartitionState,
    /// A position without history: the tail's sequences are taken over.
    adopt_sequences: bool,
    /// Nothing was ever written for the position, so the target's log is not searched for records beyond it.
    is_new_at_target: bool,
    position: Position,
    /// See [`Self::set_filter_hash`].
    filter_hash: i32,
    /// The position means nothing: it is never stored.
    is_held: bool,
    position_changed: bool,
    fetch_offset: i64,
    /// Leader epoch of the last batch before `fetch_offset`.
    fetched_epoch: i32,
    history: SourceHistory,
    /// Counts resets; an answer to a fetch of an earlier generation is dropped.
    generation: u64,
    queue: VecDeque<Prepared>,
    queued_bytes: usize,
    queued_data: usize,
    in_flight: VecDeque<InFlight>,
    in_flight_bytes: usize,
    tracks: Vec<(Origin, Track)>,
    uncommitted: Option<Uncommitted>,
    uncommitted_runs: Vec<Run>,
    map: OffsetMap,
    /// The map with what the transaction adds, as it is stored in it.
    fork: Option<OffsetMap>,
    /// Our batches beyond the position, where they do not simply follow it at the target.
    written_batches: Option<Vec<WrittenBatch>>,
    /// The next look at the target's end shall find them.
    searches_batches: bool,
    map_is_broken: bool,
    /// Source and target offset of the newest record that is known to be at the target.
    last_copied: Option<(i64, i64)>,
    transaction_sequence: Sequence,
    /// Source offsets at which batches are cut, so that a refused record gets a batch of its own.
    cuts: BTreeSet<i64>,
    refused: Option<RefusedRecord>,
    /// Records that the target may hold twice.
    repeated: u64,
    /// See [`Self::set_old_before`].
    old_before_ms: i64,
    /// See [`Self::set_source_end`].
    source_end: i64,
    stretch: Option<Stretch>,
    /// The first queued record stays out of the open transaction, and the partition adds nothing more to it.
    holds_last_record: bool,
    look: Look,
    late: Option<LateRequests>,
    /// The partition is recovering because it waits until no late request can arrive.
    is_waiting_out: bool,
    /// Set with `offsets = "same"`.
    same: Option<Box<SameOffsets>>,
    failures: u32,
}

impl PartitionReplicator {
    /// `adopt_sequences`: the position has no history at the target (first start, or a recreated source topic).
    pub fn new(settings: Settings, mut position: Position, adopt_sequences: bool) -> Self {
        assert!(settings.window > 0, "at least one batch can be in flight");
        if settings.delivery == Delivery::AtLeastOnce {
            // A later run with sequences adopts those of the target.
            position.sequences = Sequences::default();
        }
        let coalesce = CoalesceRules {
            small_batch_bytes: 0,
            max_batch_bytes: usize::MAX,
            decompression_limit: settings.decompression_limit,
        };
        Self {
            settings,
            rules: WriteRules { transactions: TransactionUse::Never, source_is_compacted: false, coalesce },
            phase: Phase::Recovering { retry_at_ms: 0, reading: false },
            state: PartitionState::Waiting,
            adopt_sequences,
            is_new_at_target: adopt_sequences,
            filter_hash: position.filter_hash,
            is_held: false,
            position_changed: false,
            fetch_offset: position.source_offset,
            fetched_epoch: position.leader_epoch,
            history: SourceHistory::default(),
            generation: 0,
            queue: VecDeque::new(),
            queued_bytes: 0,
            queued_data: 0,
            in_flight: VecDeque::new(),
            in_flight_bytes: 0,
            tracks: Vec::new(),
            uncommitted: None,
            uncommitted_runs: Vec::new(),
            map: mapping::map_of(&position),
            fork: None,
            written_batches: None,
            searches_batches: false,
            map_is_broken: false,
            last_copied: None,
            transaction_sequence: Sequence::from_offset(0),
            cuts: BTreeSet::new(),
            refused: None,
            repeated: 0,
            old_before_ms: i64::MIN,
            source_end: position.source_offset,
            stretch: Stretch::starting_at(&position),
            holds_last_record: false,
            look: Look::default(),
            late: Some(LateRequests::of_earlier_instance(&position)),
            is_waiting_out: false,
            same: None,
            failures: 0,
            position,
        }
    }

    /// Tells the machine that the target may expire a producer at any moment if its last batch is older than this
    /// time, in milliseconds since 1970. The driver calls it with the current value before it passes in fetched batches,
    /// and before it takes batches to send.
    pub fn set_old_before(&mut self, old_before_ms: i64) {
        self.old_before_ms = old_before_ms;
    }

    /// Until this is called, the machine uses no transactions of its own accord and combines no batches.
    pub fn set_rules(&mut self, rules: WriteRules) {
        self.rules = rules;
    }

    /// Tells the machine the end of what can be fetched, from which it sees whether it has caught up.
    pub fn set_source_end(&mut self, source_end: i64) {
        self.source_end = source_end;
    }

    pub fn state(&self) -> &PartitionState {
        &self.state
    }

    pub fn position(&self) -> &Position {
        &self.position
    }

    pub fn generation(&self) -> u64 {
        self.generation
    }

    /// Records that the target held beyond the position at starts and after failures, and that were written again; at
    /// most, where others write to the partition too.
    pub fn repeated(&self) -> u64 {
        self.repeated
    }

    /// Bytes held for this partition, queued and in flight.
    pub fn held_bytes(&self) -> usize {
        self.queued_bytes + self.in_flight_bytes
    }

    pub fn queued_bytes(&self) -> usize {
        self.queued_bytes
    }

    pub fn has_in_flight(&self) -> bool {
        !self.in_flight.is_empty()
    }

    /// Nothing queued, in flight or uncommitted.
    pub fn is_idle(&self) -> bool {
        self.queue.is_empty() && self.in_flight.is_empty() && self.uncommitted.is_none()
    }

    /// Whether records wait for their turn to be sent, in the queue or below `source_end` at the source.
    pub fn has_unsent_records(&self, source_end: i64) -> bool {
        let is_behind = self.next_offset().is_some_and(|next| next < source_end);
        !self.holds_last_record && (self.queued_bytes > 0 || is_behind)
    }

    /// Whether an operator's reset or skip can be carried out now.
    pub fn takes_requests(&self) -> bool {
        self.is_idle() && !self.awaits_stored_position() && !self.must_store() && !self.is_held
    }

    /// Whether the sequences of the target have still to be taken over.
    pub fn adopts_sequences(&self) -> bool {
        self.adopt_sequences
    }

    /// The position if it moved since the last call, and chunks of its map that must be stored before it.
    pub fn take_changed_position(&mut self) -> Option<(Position, Vec<SealedChunk>)> {
        std::mem::take(&mut self.position_changed).then(|| self.position_to_store())
    }

    /// What was stored of the position is lost: it counts as changed.
    pub fn store_again(&mut self) {
        self.position_changed = !self.is_held;
    }

    /// Copies nothing, as it is unknown how far the partition was copied.
    pub fn hold(&mut self, state: PartitionState) {
        self.is_held = true;
        self.stop(state);
    }

    pub fn is_held(&self) -> bool {
        self.is_held
    }

    /// The position as it is stored, and chunks of its map that must be stored before it.
    pub fn position_to_store(&mut self) -> (Position, Vec<SealedChunk>) {
        let mut position = self.position.clone();
        if self.adopt_sequences {
            // Whoever continues from here must take the target's sequences over too, and not count them as copied records.
            position.sequences = Sequences::default();
        }
        self.with_map_of(position)
    }

    /// The next batch to send.
    fn next_data(&self) -> Option<&Prepared> {
        self.queue.iter().find(|item| data_of(item).is_some())
    }

    /// Whether the target may expire the producer as soon as it has written this batch.
    fn is_old(&self, item: &Prepared) -> bool {
        data_of(item).is_some_and(|batch| batch.header().max_timestamp < self.old_before_ms)
    }

    fn push_back(&mut self, item: Prepared) {
        self.count_queued(&item);
        self.queue.push_back(item);
    }

    fn push_front(&mut self, item: Prepared) {
        self.count_queued(&item);
        self.queue.push_front(item);
    }

    fn count_queued(&mut self, item: &Prepared) {
        if let Some(batch) = data_of(item) {
            self.queued_bytes += batch.size();
            self.queued_data += 1;
        }
    }

    fn pop_front(&mut self) -> Option<Prepared> {
        self.queue.pop_front().inspect(|item| self.count_dequeued(item))
    }

    fn count_dequeued(&mut self, item: &Prepared) {
        if let Some(batch) = data_of(item) {
            self.queued_bytes -= batch.size();
            self.queued_data -= 1;
        }
    }

    fn track(&mut self, origin: Origin) -> &mut Track {
        if let Some(index) = self.tracks.iter().position(|(known, _)| *known == origin) {
            return &mut self.tracks[index].1;
        }
        let next_sequence = self.position.sequences.get(origin);
        let track = Track { next_sequence, proven: false, oldest_timestamp: i64::MAX, already_written: 0 };
        self.tracks.push((origin, track));
        let last = self.tracks.len() - 1;
        &mut self.tracks[last].1
    }

    /// Whether the target will check the sequence of the next batch. Kafka expires a producer by the timestamp of its
    /// last batch and then accepts any sequence, so it would write a batch even if it had refused the one before.
    fn is_proven(&self, origin: Origin) -> bool {
        let is_remembered = |track: &Track| track.proven && track.oldest_timestamp >= self.old_before_ms;
        self.tracks.iter().any(|(known, track)| *known == origin && is_remembered(track))
    }
}

fn data_of(item: &Prepared) -> Option<&ClosedBatch> {
    match &item.kind {
        PreparedKind::Data { batch, .. } => Some(batch),
        PreparedKind::Skipped(_) => None,
    }
}

fn records_of(batch: &ClosedBatch) -> i64 {
    i64::from(batch.header().records_count)
}

#[cfg(test)]
mod tests;

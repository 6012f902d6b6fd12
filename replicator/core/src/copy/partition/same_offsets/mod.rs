//! `offsets = "same"`: every record is written at the offset that it has at the source.
//!
//! A target gives a record the next free offset, so every source offset without a record has to be taken by something else:
//!
//! - the offsets below the first record by *fillers*, which DeleteRecords or the log cleaner then removes (`padding`);
//! - transaction markers and aborted records by abort *markers* that belong to no transaction (`rounds`);
//! - the holes that compaction left by fillers that the target's log cleaner removes (`holes`).
//!
//! A batch is sent only when the target's replicas are known to have every offset below it, so no record is ever early. Markers have
//! no sequence, and foreign writers are not stopped by ours. Either can take a record's offset. The records that follow are then
//! *late*: the position names them, and later gaps stay unfilled until the offsets are equal again.

// Requests that may still reach the target.
mod doubt;
// Empty records that only take offsets.
mod fillers;
// Source offsets without a record, as they are queued and passed.
mod gaps;
// Fillers that the log cleaner removes.
mod holes;
// Filling the remote partition up to the position.
mod padding;
// What the end of the remote partition means after a start or a failure.
mod recovery;
// A batch and the markers behind it.
mod rounds;

use std::sync::Arc;

use strait_wire::batch::{BatchError, ClosedBatch, Compression};

use super::in_flight::InFlight;
use super::outcome::Interruption;
use super::uncounted::RemoteLog;
use super::window::Window;
use crate::copy::position::Position;
pub(super) use doubt::Doubt;
pub use fillers::filler_batch;
pub(crate) use fillers::is_filler_batch;
pub use holes::{LARGE_HOLE, LARGE_LEADING_HOLE, filled_batch, is_hole_filler};
use padding::Padding;
pub(super) use rounds::RoundVerdict;
use rounds::Rounds;
pub use rounds::{Round, RoundOutcome, RoundRoom, marker_epoch};

/// A broker holds an object for each record of a compressed batch, and validates the batch under the log's lock.
const MOST_BATCH_RECORDS: i64 = 100_000;

/// The batch that `build` makes for `count` offsets, or for fewer if that is too large. It has at least one.
fn fitting(
    mut count: i64,
    most_bytes: usize,
    build: impl Fn(i64) -> Result<ClosedBatch, BatchError>,
) -> Result<ClosedBatch, BatchError> {
    loop {
        let batch = build(count.max(1))?;
        if batch.size() <= most_bytes || count <= 1 {
            return Ok(batch);
        }
        count /= 2;
    }
}

/// What a target has shown that it can do. Each error says why it cannot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Abilities {
    /// It takes fillers and deletes them again.
    pub fillers: Result<(), String>,
    /// Each marker of WriteTxnMarkers takes one offset.
    pub markers: Result<(), String>,
    /// It closes the connection when it refuses a batch with `acks=0`, so that the markers behind that batch are not written.
    pub closes_on_refusal: bool,
    /// It refuses a batch with a negative producer epoch. Such a batch rolls a segment that is due, and takes no offset.
    pub refuses_negative_epochs: bool,
}

impl Abilities {
    /// Those of Apache Kafka, for a principal with all permissions.
    pub const ALL: Self =
        Self { fillers: Ok(()), markers: Ok(()), closes_on_refusal: true, refuses_negative_epochs: true };
}

/// How the offsets without a record are taken. These rules may change while a partition is copied.
#[derive(Clone, Debug)]
pub struct SameOffsetRules {
    pub abilities: Arc<Abilities>,
    /// The remote topic's `cleanup.policy` allows DeleteRecords.
    pub may_delete: bool,
    /// A retention gap is padded with fillers even if that deletes older records of the remote partition.
    pub deletes_older_records: bool,
    /// The codec that all fillers must have, because the remote topic or the flow allows no other.
    pub required_codec: Option<Compression>,
}

impl SameOffsetRules {
    /// Whether a padding of so many offsets consists of fillers. Markers take a hundred times the space, but no consumer sees them.
    pub fn pads_with_fillers(&self, has_no_records: bool, offsets: i64) -> bool {
        match self.may_delete {
            true => has_no_records || self.deletes_older_records,
            false => has_no_records && offsets > LARGE_HOLE,
        }
    }

    /// A batch of at most `count` fillers for a padding that lacks `missing` offsets.
    pub fn padding_batch(&self, count: i64, missing: i64, timestamp: i64) -> Result<ClosedBatch, BatchError> {
        let codec = self.required_codec.unwrap_or(Compression::Zstd);
        match self.may_delete {
            true => filler_batch(count, timestamp, codec),
            false => filled_batch(&[], 0..count.min(missing - 1).max(1), timestamp, codec.into()),
        }
    }
}

/// The writer of a partition that keeps its offsets. Its state is about the target, so it outlives resets.
#[derive(Debug)]
pub(super) struct SameOffsets {
    pub(super) rules: SameOffsetRules,
    pub(super) doubt: Doubt,
    remote: RemoteLog,
    padding: Padding,
    rounds: Rounds,
    /// Nothing is written until the position is stored.
    must_store: bool,
    /// Others wrote beyond the position. The position is stored behind their offsets before the next record is written, because
    /// the records of a compacted topic could not be told from theirs after a crash.
    needs_anchor: bool,
}

impl SameOffsets {
    pub(super) fn new(rules: SameOffsetRules) -> Self {
        Self {
            rules,
            doubt: Doubt::RAISED,
            remote: RemoteLog::default(),
            padding: Padding::default(),
            rounds: Rounds::default(),
            must_store: false,
            needs_anchor: false,
        }
    }

    pub(super) fn remote(&self) -> RemoteLog {
        self.remote
    }

    pub(super) fn must_store(&self) -> bool {
        self.must_store
    }

    pub(super) fn take_must_store(&mut self) -> bool {
        std::mem::take(&mut self.must_store)
    }

    pub(super) fn check_invariants(
        &self,
        window: Option<&Window>,
        in_flight: &InFlight,
        position: &Position,
    ) {
        assert!(!self.rounds.is_in_flight() || in_flight.len() == 1, "a round is in flight alone");
        let Some(window) = window else { return };
        if self.padding(position).is_some() {
            assert!(window.queue.items().is_empty(), "nothing is queued before the padding is complete");
        } else if in_flight.iter().any(|sent| sent.records > 0) {
            assert!(
                self.remote.end >= position.source_offset,
                "no record is sent before the target has every offset below it"
            );
        }
    }

    fn require_markers(&self) -> Result<(), Interruption> {
        let Err(reason) = &self.rules.abilities.markers else { return Ok(()) };
        Err(Interruption::poisoned(format!(
            "`offsets = \"same\"` needs markers for the source's transactions and gaps, but {reason}"
        )))
    }
}

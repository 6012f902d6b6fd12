//! One partition: `fetched -> stamped -> acknowledged`, with one owner of the sequences.
//!
//! [`PartitionReplicator`] takes the driver's calls, passes each to the part that owns the state, and changes the phase if that part
//! asks for it. The parts differ in how long they live:
//!
//! | part | holds | ends |
//! |---|---|---|
//! | `Rules` | what the driver has said, and where batches are cut | never |
//! | `Copied` | the position and its offset map | never |
//! | `Writer` | `Appending` or `SameOffsets`, with what each knows of the target | never |
//! | `Attempts` | failures in a row, and their cause | when the target accepts a batch |
//! | `Continuity` | the proof of the source's log, and a truncation | never |
//! | `InFlight` | batches without an outcome | with their outcomes |
//! | `Recovery` | when the target's end is read | with an `EndVerdict` |
//! | `Window` | everything between the position and the fetch offset | with any failure |
//!
//! [`PartitionReplicator::check_invariants`] lists what holds between two calls.

// The default writer.
mod appending;
// Failures in a row.
mod attempts;
// Whether the source still has what was fetched.
mod continuity;
// The position and its offset map.
mod copied;
// Fetched records that the target holds already.
mod counting;
// What the target's end means.
mod end_verdict;
// Batches without an outcome.
mod in_flight;
// Fetched batches.
mod intake;
// Produce requests that got no response and may still arrive.
mod late_requests;
// Requests to the target, and their answers.
mod outcome;
// Recovering, running and stopped.
mod phase;
// Whether the target has what the position and the sequences say.
mod read_back;
// The public type, which connects the others.
mod replicator;
// Settings and rules.
mod rules;
// The writer that puts every record at its source offset.
mod same_offsets;
// What the target holds beyond the position.
mod uncounted;
// The state of a running partition.
mod window;
// Either of the two writers.
mod writer;

pub use appending::{DEFAULT_PRODUCER_EXPIRATION_MS, old_after_ms};
pub use late_requests::UnansweredRequests;
pub use outcome::{BatchOutcome, Outgoing, Progress, RefusedRecord, Wants};
pub use read_back::TargetRead;
pub use replicator::{EndEffect, PartitionReplicator};
pub use rules::{Delivery, Settings, WriteRules};
pub(super) use same_offsets::is_filler_batch;
pub use same_offsets::{
    Abilities, LARGE_HOLE, LARGE_LEADING_HOLE, Round, RoundOutcome, RoundRoom, SameOffsetRules, filled_batch,
    filler_batch, is_hole_filler, marker_epoch,
};
pub use window::RequestRoom;

#[cfg(test)]
mod tests;

//! The decisions of the copy task, as pure state machines: events go in, requests come out, and time is a parameter.
//!
//! [`PartitionReplicator`] takes one partition's batches from fetched to acknowledged, and [`LossRules`] decides what it does when records
//! are lost or refused. [`PositionPublisher`] serves all partitions of a shard. [`StartUp`] comes before
//! all of them, [`FlowProducers`] and [`Intake`] stand between a fetch and a partition, and [`EndSearch`] reads the target's end for it.
//! The daemon drives them with real connections, and the simulation with its model of two clusters.

// Under whose producer ids batches are written.
pub mod identity;
// Where a remote partition lacks the offsets of its source.
mod alignment;
// What is known of a partition's place on both sides.
pub mod position;
// The states of a partition and their names.
pub mod state;
mod state_name;
// The state machine of one partition.
pub mod partition;
// Which fetch of which partitions to send next: KIP-227 sessions.
pub mod fetch_session;
// Prepared batches in pieces.
mod pieces;
// How large produce requests to a broker may be.
mod request_limit;
// Whether a broker's acknowledgements limit the copy.
mod acknowledgement_pace;
// Ranges that are not at the target.
mod ledger;
// The reaction to lost and refused records.
mod losses;
// Records that came from the target and are no longer there.
mod target_loss;
// When positions are written to the state topic.
mod publishing;
// Whether a partition is fetched from a follower.
mod read_replica;
// How the machines of a shard reach its partitions.
mod slot;
// A flow's names at its target.
mod route;
// From a claim on a shard to its copy.
mod start;
// Where a partition begins.
mod beginning;
// Whose batch this is.
mod provenance;
// Which flow may bring whose records to a topic.
mod feeds;
// Whether combining batches raises the rate.
mod combining_trial;
// When records that the source has deleted are deleted at the target.
mod deletions;
// What a fetch response means, and the way of its batches to a partition.
mod fetch_response;
// What the target holds beyond a position.
mod end_search;
#[cfg(test)]
mod testing;

pub use acknowledgement_pace::{AcknowledgementPace, RequestLoad};
pub use alignment::{Alignment, LateRange, LeftPosition, padded_ranges};
pub use beginning::Beginning;
pub use deletions::{PendingDeletion, PendingDeletions, deletion_obstacle, is_of_lost_log};
pub use end_search::{EndQuestion, EndSearch};
pub use feeds::{Admissions, CopiedTopic, Feed, feeds_of, has_records_of_replaced_target, other_source};
pub use fetch_response::{FetchAnswer, Intake, IntakeError, SourceLog};
pub use fetch_session::{FetchPosition, FetchSession};
pub use identity::{Identities, Identity, Origin};
pub use ledger::{Loss, PartitionLedger, SUPERSEDED, StoredLoss, UNSENT};
pub use losses::{
    AcceptedStop, EpochEnd, LossAction, LossPolicy, LossRules, Policies, RefusalPolicy, RejectedFetch,
};
pub use partition::{
    Abilities, LARGE_HOLE, LARGE_LEADING_HOLE, Round, RoundOutcome, RoundRoom, SameOffsetRules, TargetRead,
    filled_batch, filler_batch, is_hole_filler, marker_epoch,
};
pub use partition::{
    BatchOutcome, DEFAULT_PRODUCER_EXPIRATION_MS, Delivery, EndEffect, Outgoing, PartitionReplicator,
    Progress, RefusedRecord, RequestRoom, Settings, UnansweredRequests, Wants, WriteRules, old_after_ms,
};
pub use position::{
    Beyond, EmptiedTarget, Fingerprint, Layout, LogExtent, NoticedLoss, Position, ProducerRun, ProducerRuns,
    Sequence, Sequences, TargetEnd, TargetFingerprint, WrittenBatch, beyond,
};
pub(crate) use position::{Truncation, TruncationKind};
pub use provenance::{
    BatchProducer, FlowProducers, OtherWriters, UnpublishedOrigin, Verdict, Verdicts, copying_producers,
};
pub use publishing::{AfterWrite, PositionPublisher, PositionToStore, Publication, WriteResult};
pub use read_replica::ReadReplica;
pub use request_limit::RequestLimit;
pub use route::Route;
pub use slot::PartitionSlot;
pub use start::{ProducerIdLost, Restored, StartStep, StartUp};
pub use state::{PartitionState, Side};
pub use state_name::StateName;
pub use target_loss::{Suspicion, TargetSurvey};

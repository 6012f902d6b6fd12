//! The decisions of the copy task, as pure state machines: events go in, requests come out, and time is a parameter.
//!
//! [`PartitionReplicator`] takes one partition's batches from fetched to acknowledged, and [`LossRules`] decides what it does when records
//! are lost or refused. [`TransactionCycle`] and [`PositionPublisher`] serve all partitions of a shard. The daemon drives them with
//! real connections, and the simulation with its model of two clusters.

// Under whose producer ids batches are written.
pub mod identity;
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
// When positions are written to the state topic.
mod publishing;
// How the machines of a shard reach its partitions.
mod slot;
// The cycle of a shard's transaction.
#[cfg(test)]
mod testing;
mod transaction;

pub use acknowledgement_pace::AcknowledgementPace;
pub use fetch_session::{FetchPosition, FetchSession};
pub use identity::{Identities, Identity, Origin};
pub use ledger::{Loss, PartitionLedger};
pub use losses::{EpochEnd, LossAction, LossPolicy, LossRules, Policies, RefusalPolicy, RejectedFetch};
pub use partition::TargetRecord;
pub use partition::{
    BatchOutcome, Delivery, Outgoing, PartitionReplicator, Progress, RefusedRecord, RequestRoom, Settings,
    TransactionUse, Wants, WriteRules,
};
pub use position::{Beyond, Position, Sequence, Sequences, TargetEnd, WrittenBatch, beyond};
pub use publishing::{AfterWrite, PositionPublisher, PositionToStore, Publication, WriteResult};
pub use request_limit::RequestLimit;
pub use slot::PartitionSlot;
pub use state::{PartitionState, Side};
pub use state_name::StateName;
pub use transaction::{
    TransactionConditions, TransactionCycle, TransactionEffect, TransactionEvent, TransactionRequest,
};

//! The rules of failover. Pure: no clock, sockets, files or randomness.

// Whether a flow can fail over now, and what that would cost.
pub mod readiness;
// The steps of promote, failover, reverse and failback.
pub mod operation;
// Where the clients of a pair of clusters work.
pub mod active_side;
// The topic names of the flow that copies back.
pub mod way_back;
// Producer ids that two clusters must not share.
pub mod producer_ids;
// Kinds of drills, and what they measure.
pub mod drill;
// Offsets that a failover skips.
pub mod jump;
// Who may write where.
pub mod permissions;
// What an operation or a drill did, for people and programs.
pub mod report;
// Whether both sides hold the same records.
pub mod verification;

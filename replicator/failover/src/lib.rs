//! The rules of failover. Pure: no clock, sockets, files or randomness.

// Whether a flow can fail over now, and what that would cost.
pub mod readiness;
// The steps of promote, failover, reverse and failback.
pub mod operation;
// Kinds of drills, and what they measure.
pub mod drill;
// Who may write where.
pub mod permissions;
// What an operation or a drill did, for people and programs.
pub mod report;
// Whether both sides hold the same records.
pub mod verification;

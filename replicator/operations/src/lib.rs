//! Everything that acts on flows from outside: changes at run time, the division of work among daemons, and failover.
//!
//! This crate is a layer of the daemon and may change in any version. Programs should use `strait-replicator`, which
//! re-exports the stable names.

// Tests whether a configuration can run on its clusters.
pub mod check;
// Changes of flows while they run.
pub mod control;
// Readiness, failover, verification and drills.
pub mod failover;
// Background tasks that repeat a round.
mod periodic;
// Which permissions Strait needs and has.
mod permissions;
// The threads on which flows run.
mod running_shards;
// What Strait keeps at a cluster for itself.
pub mod traces;
// Waits for a condition within a step.
mod wait;
// Divides flows among several daemons.
pub mod worker;

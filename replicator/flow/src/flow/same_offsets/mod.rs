//! The requests of `offsets = "same"`, which the copy task, `strait check` and a failover all send.

// Tries what a target can do.
mod probe;
// One round on one connection.
mod round;

pub use probe::{probe, scratch_topic};
pub use round::{RoundPart, leader_ends, send_round};

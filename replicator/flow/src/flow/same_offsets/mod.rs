//! The requests of `offsets = "same"`, which the copy task, `strait check` and a failover all send.

// Tries what a target can do.
mod probe;
// Rolling a segment, so that the log cleaner can reach it.
mod roll;
// One round on one connection.
mod round;
// What the flow and the remote topic allow.
mod rules;

pub use probe::{probe, scratch_topic};
pub(super) use roll::roll_segment;
pub use round::{RoundPart, leader_ends, send_round};
pub use rules::{offset_rules, padding_codec, stored_codec};

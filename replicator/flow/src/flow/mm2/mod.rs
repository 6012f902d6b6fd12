//! Resuming where MirrorMaker 2 stopped, and the topics that its tools read.

// Checkpoints of groups.
pub(in crate::flow) mod checkpoints;
// Heartbeats of flows.
pub(in crate::flow) mod heartbeats;
// Resuming where MirrorMaker 2 stopped.
pub mod take_over;

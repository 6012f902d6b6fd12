//! Every rule of replication. Pure: no clock, sockets, files or randomness.

// Offsets of the two sides, as types that do not mix.
pub mod offsets;
// The name of a partition.
pub mod topic_partition;
// How a topic is named on the target.
pub mod rename;
// Which topics take part in a flow, and why not.
pub mod selection;
// Which topics are copies, and of what.
pub mod topic_origin;
// What must be created or changed on the target before records flow.
pub mod topic_plan;
// Which ACLs follow the topics.
pub mod acl_plan;
// Which quotas and users the target gets.
pub mod principal_plan;
// A fetched batch becomes batches that the target accepts.
pub mod rewrite;
// Small batches become one.
pub mod coalesce;
// The way of a partition's batches to the target.
pub mod copy;
// What must be in flight to far clusters.
pub mod distance;
// Which source offset became which target offset.
pub mod offset_map;
// Recognizing a copy that the target already has.
pub mod existing_copy;
// Finding the records of one log in another.
pub mod matching;
// A source that has lost its data but kept its cluster id.
pub mod emptied_source;
// Resuming where MirrorMaker 2 stopped.
pub mod mirror_maker;
// Groups of consumers on both sides.
pub mod group;
// The records of our state topic on the target.
pub mod state_record;
// A rate limit under which partitions take turns.
pub mod shared_limit;
// A flow split into shares, and who runs which.
pub mod shares;
// When one daemon takes work over from another.
pub mod lease;
// Which instance may write for a flow.
pub mod ownership;
// Rate limits.
pub mod token_bucket;

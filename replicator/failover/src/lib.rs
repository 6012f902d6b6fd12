//! The rules of failover. Pure: no clock, sockets, files or randomness.

// What differs between the active side and the standby.
pub mod differences;
// Whether a flow can fail over now, and what that would cost.
pub mod readiness;
// Which shards of a flow its workers have reported.
pub mod coverage;
// What somebody asks of a flow, and the journal of what was done.
pub mod operation;
// Where the clients of a pair of clusters work, and which flows run.
pub mod placement;
// What has yet to be done so that both clusters agree with that.
pub mod reconcile;
// How long each action may take.
pub mod deadline;
// How operations and the instances of a gateway agree.
pub mod gateways;
// Whether the clients of a topic work outside a pair.
pub mod third_cluster;
// Which operation moves clients to a cluster.
pub mod move_choice;
// Whether clients are where an operation takes them from.
pub mod turn;
// What else keeps it from beginning.
pub mod admission;
// The ids of flows.
pub mod flow_id;
// Whether an address leads to the source.
pub mod identity;
// What the status says about a flow whose clients have left.
pub mod absence;
// The topics that move, or that have moved.
pub mod topic_set;
// Which topics an operation moves.
pub mod scope;
// Which offsets a move commits for each group.
pub mod group_round;
// Which offsets at the standby are only copies.
pub mod synced_group;
// Which records a planned move deletes at its destination.
pub mod erasure;
// What the offset maps still say about the side at which groups arrive.
pub mod arrival;
// What groups have read again or skipped in a failover.
pub mod group_counts;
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
// Applications of Kafka Streams.
pub mod streams;
// What a returning source has lost.
pub mod repair;
// The search for it in both logs.
pub mod damage_search;

// Which cluster has which offsets of that source.
pub mod stretches;
// What becomes of the records that only that source has.
pub mod aside;
// The records that only a standby has, for any reason.
pub mod surplus;
// Time limits and pauses for large flows.
pub mod scale;
// Where the flow that starts after a move begins in a partition.
pub mod reverse_start;
// Where the target was opened.
pub mod switch_point;
// The offsets of a standby that hold copies.
pub mod copies;
// Whether both sides hold the same records.
pub mod verification;

/// A topic and a partition.
pub type Place = (String, i32);
/// An offset for each partition.
pub type Offsets = std::collections::BTreeMap<Place, i64>;

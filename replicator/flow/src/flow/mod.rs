//! One flow: the steps with I/O, in travel order. The planner decides what to copy, the copy task copies it.

// The requests that keep offsets equal.
pub mod same_offsets;
// ACLs of copied topics.
mod acls;
// Remote topics at which clients work.
mod active_at_target;
// The partitions to copy, as the planner gives them to the copy task.
pub mod assignment;
// Fetches, rewrites, produces; owns every partition's state machine.
mod copy;
// Where a copy ends among the records of the source.
mod copy_end;
// Consumer groups: translated, published, committed at the target.
mod groups;
// Copied topics that the source no longer lets Strait describe.
mod hidden_topics;
// A source that has lost all its records.
mod emptied_source;
// A running flow with settings that change.
mod live;
// Ranges that are not at the target, for decisions.
mod losses;
// What MirrorMaker 2 left, and what its tools read.
pub mod mm2;
// Whether clusters answer, and where the source ends.
mod monitor;
// What planners keep in the state topic between runs.
mod notes;
// Offsets of one side as offsets of the other.
mod offsets;
// Which instance may write.
mod ownership;
// Lists topics, creates remote topics, keeps the assignments up to date.
mod planner;
// Client quotas and SCRAM users.
mod principals;
// Which batches of the source were written by flows.
mod provenance;
// Running flows, for questions of REST.
mod registry;
// What remains of deleted topics.
mod leftovers;
// The flow's records in the state topic, read at a start.
mod restore;
// Restarting another flow.
mod restart;
// The schemas of copied topics.
mod schemas;
// Where partitions of the source end.
mod source_ends;
// Topics that are copied.
mod selected_topics;
// What a flow runs on, as it was changed last.
mod settings;
// What is stored of a copy, for others.
mod stored_copy;
// Why a round over both clusters ended early.
mod sync_error;
// Starts and restarts the parts of a flow.
mod task;
// Flows from other clusters to the same target.
mod third_flows;

pub use crate::acl_request::as_request as acl_as_request;
pub use acls::{AccessTestError, lacks_authorizer, listed_acls, subnet_support, test_own_access, topic_acls};
pub use copy::records_beyond;
pub use emptied_source::is_source_emptied;
pub use groups::{
    GroupOffsets, GroupQuestion, Groups, IDLE_STATES, Side, SyncedGroups, group_kind, offsets_in,
};
pub use hidden_topics::HiddenTopicSearch;
pub use leftovers::Leftovers;
pub use monitor::{MonitorContext, Monitored, monitor};
pub use notes::ANONYMOUS_COPIES;
pub use offsets::peers::CopiedPartition;
pub use offsets::question::Direction;
pub use offsets::stored::StoredOffsets;
pub use ownership::Renewals;
pub use ownership::liveness::OwnerLiveness;
pub use planner::{Listings, config_entry, lacks_latest_ends};
pub use principals::client_quotas;
pub use provenance::WritersBeside;
pub use registry::{AskError, FlowHandle, FlowRegistry};
pub use selected_topics::selected_topics;
pub use settings::{FlowSettings, Request, RequestKind, Requests, Unreadable};
pub use source_ends::ask_source_ends;
pub use stored_copy::StoredCopy;
pub use task::{Ended, ShardContext, spawn};

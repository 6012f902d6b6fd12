//! One flow: the steps with I/O, in travel order. The planner decides what to copy, the copy task copies it.

// ACLs of copied topics.
mod acls;
// The partitions to copy, as the planner gives them to the copy task.
pub(crate) mod assignment;
// Fetches, rewrites, produces; owns every partition's state machine.
mod copy;
// Where a copy ends among the records of the source.
mod copy_end;
// Consumer groups: translated, published, committed at the target.
mod groups;
// A running flow with settings that change.
mod live;
// Ranges that are not at the target, for decisions.
mod losses;
// What MirrorMaker 2 left, and what its tools read.
pub(crate) mod mm2;
// Whether clusters answer, and where the source ends.
mod monitor;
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
// The flow's records in the state topic, read at a start.
mod restore;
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

pub(crate) use acls::{acl_as_request, topic_acls};
pub(crate) use copy::records_beyond;
pub(crate) use groups::{GroupOffsets, GroupQuestion, Groups, IDLE_STATES, Side};
pub(crate) use monitor::{MonitorContext, Monitored, monitor};
pub(crate) use offsets::peers::CopiedPartition;
pub(crate) use offsets::question::Direction;
pub(crate) use ownership::Renewals;
pub(crate) use ownership::liveness::OwnerLiveness;
pub(crate) use planner::{Listings, position_of};
pub(crate) use registry::{AskError, FlowHandle, FlowRegistry};
pub(crate) use selected_topics::selected_topics;
pub(crate) use settings::{FlowSettings, Request, RequestKind, Requests, Unreadable};
pub(crate) use stored_copy::{OtherProducers, StoredCopy};
pub(crate) use task::{Ended, ShardContext, spawn};

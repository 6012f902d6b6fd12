//! What the planner tells the copy task: which partitions to copy, from whom, to whom.

use std::ops::Range;
use std::sync::Arc;

use strait_replicator_core::copy::{PartitionState, Position};
use strait_replicator_core::topic_partition::TopicPartition;
use strait_wire::batch::Compression;
use strait_wire::ids::Uuid;

/// One end of a copied partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct End {
    pub topic: String,
    /// Zero where the cluster has no topic ids.
    pub topic_id: Uuid,
    pub leader: i32,
    pub leader_epoch: i32,
}

/// Records after a partition's first position that a former replicator has copied.
#[derive(Clone, Debug)]
pub(crate) struct AlreadyCopied {
    /// The first position.
    pub(crate) source_offset: i64,
    pub(crate) ranges: Arc<[Range<i64>]>,
}

/// One partition to copy.
#[derive(Clone, Debug)]
pub struct Assignment {
    pub name: TopicPartition,
    pub source: End,
    pub target: End,
    /// Where to begin; used when the copy task does not have the partition yet.
    pub position: Position,
    /// The position has no history at the target.
    pub(crate) adopt_sequences: bool,
    /// The source topic was recreated; copying of the old one stopped at this offset.
    pub(crate) recreated_at: Option<i64>,
    /// It is not copied for this reason: the position means nothing.
    pub held: Option<PartitionState>,
    /// Why the target is known to refuse writes to the remote partition now.
    pub(crate) unwritable: Option<PartitionState>,
    /// `None` where the target does not report.
    pub(crate) target_max_message_bytes: Option<usize>,
    pub(crate) target_log_append_time: bool,
    /// The remote topic's `cleanup.policy` allows DeleteRecords.
    pub(crate) target_may_delete: bool,
    /// The codec in which the remote topic stores every batch, if it has one.
    pub(crate) target_codec: Option<Compression>,
    /// The remote topic's `max.compaction.lag.ms` is a matter of minutes.
    pub(crate) target_compacts_soon: bool,
    /// Records may vanish from the source's log one by one, so that they can't be counted again.
    pub(crate) source_is_compacted: bool,
    /// Of a source topic that is known to be compacted.
    pub(crate) delete_retention_ms: Option<i64>,
    pub(crate) already_copied: Option<AlreadyCopied>,
    /// How many shards have partitions of the flow, and so share its rate limits.
    pub(crate) shards_of_flow: u32,
    /// The same for the table of `topic_settings` that limits the partition's rate.
    pub(crate) shards_of_table: u32,
}

impl Assignment {
    /// Whether the remote topic takes other records than it did.
    pub(crate) fn differs_in_settings(&self, other: &Self) -> bool {
        self.target_max_message_bytes != other.target_max_message_bytes
            || self.target_log_append_time != other.target_log_append_time
    }
}

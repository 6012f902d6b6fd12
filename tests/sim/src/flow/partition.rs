//! One copied partition: the core's machine and rewriter, and what is being asked about it (`flow/copy/partition.rs`).

use strait_broker_core::topic_partition::TopicPartition;
use strait_replicator_core::coalesce::CoalesceRules;
use strait_replicator_core::copy::{
    Abilities, Beginning, Delivery, PartitionLedger, PartitionReplicator, PartitionSlot, Position,
    SameOffsetRules, Settings, SourceLog, WriteRules,
};
use strait_replicator_core::rewrite::{RewriteRules, Rewriter};
use strait_wire::batch::DecompressionLimit;

use crate::bug::Bug;

pub(super) const SETTINGS: Settings = Settings {
    window: 5,
    queue_bytes: 8_000,
    decompression_limit: DecompressionLimit(16 << 20),
    delivery: Delivery::Once,
};
/// Batches below it are put together.
const SMALL_BATCH_BYTES: usize = 200;
const COALESCED_BATCH_BYTES: usize = 1_000;

pub(super) struct CopiedPartition {
    pub(super) place: TopicPartition,
    pub(super) replicator: PartitionReplicator,
    pub(super) rewriter: Rewriter,
    pub(super) ledger: PartitionLedger,
    /// Something is being asked about it before it can be fetched again.
    pub(super) is_asking: bool,
    pub(super) is_fetching: bool,
    pub(super) is_setting_aside: bool,
    pub(super) is_resetting: bool,
    /// The leadership in which the source has answered last.
    pub(super) answered_in: Option<(i32, u32)>,
    pub(super) source: SourceLog,
    /// Sequences of the position that was stored last, for a planted bug.
    pub(super) stored: Option<Position>,
}

impl PartitionSlot for CopiedPartition {
    fn replicator(&self) -> Option<&PartitionReplicator> {
        Some(&self.replicator)
    }

    fn replicator_mut(&mut self) -> Option<&mut PartitionReplicator> {
        Some(&mut self.replicator)
    }
}

impl CopiedPartition {
    pub(super) fn new(
        (place, is_compacted): (TopicPartition, bool),
        Beginning { position, adopt_sequences, .. }: Beginning,
        ledger: PartitionLedger,
        flow: &super::Flow,
    ) -> Self {
        let bug = flow.bug;
        let source = SourceLog::reaching(position.source_offset);
        let mut rewriter = Rewriter::new(RewriteRules::default());
        *rewriter.left_out() = ledger.left_out();
        let mut replicator = PartitionReplicator::new(SETTINGS, position, adopt_sequences);
        replicator.doubt_source();
        if flow.keeps_offsets {
            replicator.keep_offsets(SameOffsetRules {
                abilities: Abilities::ALL.into(),
                may_delete: !is_compacted,
                deletes_older_records: false,
                required_codec: Some(strait_wire::batch::Compression::None),
            });
        }
        replicator.set_rules(WriteRules {
            source_is_compacted: is_compacted && bug != Some(Bug::CountsCompactedRecords),
            coalesce: CoalesceRules {
                small_batch_bytes: SMALL_BATCH_BYTES,
                max_batch_bytes: COALESCED_BATCH_BYTES,
                decompression_limit: SETTINGS.decompression_limit,
            },
        });
        Self {
            place,
            replicator,
            rewriter,
            is_asking: false,
            is_fetching: false,
            is_setting_aside: false,
            is_resetting: false,
            answered_in: None,
            ledger,
            source,
            stored: None,
        }
    }
}

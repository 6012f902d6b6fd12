//! One copied partition: its machine and its rewriter are the core's. What is between them follows the daemon's
//! `flow/copy/partition.rs`.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use strait_broker_core::topic_partition::TopicPartition;
use strait_replicator_core::coalesce::CoalesceRules;
use strait_replicator_core::copy::{
    Delivery, Origin, PartitionLedger, PartitionReplicator, PartitionSlot, Position, Settings,
    TransactionUse, WriteRules,
};
use strait_replicator_core::rewrite::{AbortedTransactions, Prepared, RewriteRules, Rewriter, SkipReason};
use strait_wire::batch::{DecompressionLimit, Entry, closed_batches};
use strait_wire::message::fetch::PartitionData;

use super::provenance::Verdict;
use crate::bug::Bug;

const SETTINGS: Settings = Settings {
    window: 5,
    queue_bytes: 8_000,
    decompression_limit: DecompressionLimit(16 << 20),
    delivery: Delivery::Once,
};
/// Batches below it are put together.
const SMALL_BATCH_BYTES: usize = 200;
const COALESCED_BATCH_BYTES: usize = 1_000;
/// Half of the time after which the target forgets a producer.
pub(super) const OLD_AFTER_MS: i64 = 12 * 60 * 60 * 1_000;

pub(super) struct CopiedPartition {
    pub(super) place: TopicPartition,
    pub(super) replicator: PartitionReplicator,
    pub(super) rewriter: Rewriter,
    pub(super) ledger: PartitionLedger,
    /// Something is being asked about it before it can be fetched again.
    pub(super) is_asking: bool,
    pub(super) is_fetching: bool,
    pub(super) adopts_sequences: bool,
    pub(super) is_setting_aside: bool,
    pub(super) is_resetting: bool,
    /// The leader epoch in which the source last accepted a fetch.
    pub(super) source_epoch: i32,
    /// End of what can be read at the source, as of the last fetch.
    pub(super) source_end: Option<i64>,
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

    fn is_behind(&self) -> bool {
        self.replicator.queued_bytes() > 0
            || self.replicator.next_offset().is_some_and(|next| Some(next) < self.source_end)
    }
}

impl CopiedPartition {
    pub(super) fn new(place: TopicPartition, position: Position, adopts: bool, is_compacted: bool) -> Self {
        let mut replicator = PartitionReplicator::new(SETTINGS, position, adopts);
        replicator.set_rules(WriteRules {
            transactions: TransactionUse::WhereNeeded,
            source_is_compacted: is_compacted,
            coalesce: CoalesceRules {
                small_batch_bytes: SMALL_BATCH_BYTES,
                max_batch_bytes: COALESCED_BATCH_BYTES,
                decompression_limit: SETTINGS.decompression_limit,
            },
        });
        Self {
            place,
            replicator,
            rewriter: Rewriter::new(RewriteRules::default()),
            is_asking: false,
            is_fetching: false,
            adopts_sequences: adopts,
            is_setting_aside: false,
            is_resetting: false,
            source_epoch: -1,
            ledger: PartitionLedger::default(),
            source_end: None,
            stored: None,
        }
    }

    /// Takes in an answer to a fetch, or names producers that must be asked about first.
    pub(super) fn take_in(
        &mut self,
        data: &PartitionData,
        fetch_offset: i64,
        verdicts: &BTreeMap<i64, Verdict>,
        (unix_ms, bug): (i64, Option<Bug>),
    ) -> Result<(), BTreeSet<i64>> {
        self.source_end = Some(data.last_stable_offset);
        let bytes = data.records.clone().map_or_else(Bytes::new, |records| records.into_bytes());
        let entries: Vec<Entry> =
            closed_batches(bytes).map(|entry| entry.expect("the source has whole batches")).collect();
        let producer_of = |entry: &Entry| match entry {
            Entry::Closed(batch) => batch.header().producer_id,
            Entry::Legacy(_) => -1,
        };
        let producers = entries.iter().map(producer_of).filter(|id| *id >= 0);
        let unknown: BTreeSet<i64> = producers.filter(|id| !verdicts.contains_key(id)).collect();
        if !unknown.is_empty() {
            return Err(unknown);
        }
        let aborted = data.aborted_transactions.iter().flatten().filter(|_| bug != Some(Bug::CopiesAborted));
        self.rewriter.begin_fetch(AbortedTransactions::new(
            aborted.map(|aborted| (aborted.producer_id, aborted.first_offset)),
        ));
        let mut prepared = Vec::with_capacity(entries.len());
        for entry in entries {
            let verdict = verdicts.get(&producer_of(&entry)).copied().unwrap_or(Verdict::Copy);
            self.prepare(entry, fetch_offset, (verdict, bug), &mut prepared);
        }
        let next = prepared.last().map_or(fetch_offset, |last| last.source_next.max(fetch_offset));
        if bug != Some(Bug::OldWithoutTransaction) {
            self.replicator.set_old_before(unix_ms - OLD_AFTER_MS);
        }
        self.replicator.set_source_end(data.last_stable_offset);
        self.replicator.on_fetched(prepared, next);
        Ok(())
    }

    fn prepare(
        &mut self,
        entry: Entry,
        position: i64,
        (verdict, bug): (Verdict, Option<Bug>),
        out: &mut Vec<Prepared>,
    ) {
        let begin = out.len();
        self.rewriter.rewrite(entry, position, out).expect("the source has batches that can be copied");
        for item in &mut out[begin..] {
            match verdict {
                Verdict::Copy => item.origin = Origin::SOURCE,
                Verdict::Return if bug == Some(Bug::CopiesReturning) => {}
                Verdict::Return => {
                    let (base, next) = (item.source_base, item.source_next);
                    *item = Prepared::skipped(base, next, item.leader_epoch, SkipReason::Returning);
                }
            }
        }
    }
}

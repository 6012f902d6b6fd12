//! Which batches belong to aborted transactions: the Java consumer's algorithm, on headers only.

use std::collections::{BTreeSet, VecDeque};

use strait_wire::batch::{ClosedBatch, ControlKind, marker_in};
use strait_wire::message::fetch::PartitionData;

use super::Poison;

/// The aborted transactions that an answer to a fetch lists, read along with its batches.
#[derive(Clone, Debug, Default)]
pub struct AbortedTransactions {
    /// (first offset, producer id), by first offset.
    ahead: VecDeque<(i64, i64)>,
    /// Producers whose open transaction will be aborted.
    producers: BTreeSet<i64>,
}

impl AbortedTransactions {
    /// From the (producer id, first offset) pairs of the answer, in any order.
    pub fn new(listed: impl IntoIterator<Item = (i64, i64)>) -> Self {
        let mut ahead: Vec<(i64, i64)> =
            listed.into_iter().map(|(producer_id, first_offset)| (first_offset, producer_id)).collect();
        ahead.sort_unstable();
        Self { ahead: ahead.into(), producers: BTreeSet::new() }
    }

    /// Those that a partition's part of a response lists.
    pub fn of(data: &PartitionData) -> Self {
        let listed = data.aborted_transactions.iter().flatten();
        Self::new(listed.map(|aborted| (aborted.producer_id, aborted.first_offset)))
    }

    /// Whether a batch is data of an aborted transaction. Each batch of the answer must be shown once, in order.
    pub fn covers(&mut self, batch: &ClosedBatch) -> Result<bool, Poison> {
        let header = batch.header();
        if header.producer_id < 0 {
            return Ok(false);
        }
        let last = header.last_offset();
        while let Some((_, producer_id)) = self.ahead.pop_front_if(|(first_offset, _)| *first_offset <= last)
        {
            self.producers.insert(producer_id);
        }
        if header.attributes.is_control() {
            let unreadable = |source| Poison::UnreadableBatch {
                base_offset: header.base_offset,
                last_offset: last,
                source,
            };
            if marker_in(batch).map_err(unreadable)?.is_some_and(|marker| marker.kind == ControlKind::Abort) {
                self.producers.remove(&header.producer_id);
            }
            return Ok(false);
        }
        Ok(header.attributes.is_transactional() && self.producers.contains(&header.producer_id))
    }

    /// Shows a batch that is left out, and that may be damaged. An unreadable marker ends its producer's aborted transaction, because no
    /// other marker can follow that transaction's records.
    pub(super) fn pass_over(&mut self, batch: &ClosedBatch) {
        if self.covers(batch).is_err() {
            self.producers.remove(&batch.header().producer_id);
        }
    }
}

//! Which batches of the state topic a reader applies.

use strait_wire::batch::ClosedBatch;

use crate::rewrite::{AbortedTransactions, Poison};

/// Which records count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Isolation {
    /// All that are written outside of transactions; open ones are not waited for.
    OutsideTransactions,
    /// All but those of aborted transactions; open ones are waited for.
    Committed,
}

impl Isolation {
    /// Whether the records of a batch count. Each batch of a fetch response must be shown once, in order.
    pub fn counts(self, batch: &ClosedBatch, aborted: &mut AbortedTransactions) -> Result<bool, Poison> {
        let (is_aborted, attributes) = (aborted.covers(batch)?, batch.header().attributes);
        let is_left_out = attributes.is_transactional() && self == Self::OutsideTransactions;
        Ok(!attributes.is_control() && !is_aborted && !is_left_out)
    }
}

//! The ledgers of the partitions that a shard copies, as far back as the state topic knows them. Decisions are based on these; the
//! status only shows them.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use strait_replicator_core::copy::{Loss, PartitionLedger, StateName, StoredLoss};
use strait_replicator_core::rewrite::LeftOut;
use strait_replicator_core::topic_partition::TopicPartition;
use tracing::{error, info};

use crate::clock::unix_ms;
use crate::configuration::Flow;
use crate::status::{DaemonStatus, LOSS_REASONS, LedgerEntry};

/// Shared by the tasks of a part.
#[derive(Clone)]
pub(super) struct Losses {
    flow: String,
    status: DaemonStatus,
    lost: Rc<RefCell<BTreeMap<TopicPartition, PartitionLedger>>>,
}

/// An entry of the state topic as the status shows it.
pub(super) fn shown(StoredLoss { name, reason, range, at_ms, .. }: StoredLoss) -> LedgerEntry {
    let (TopicPartition { topic, partition }, (first_offset, last_offset)) = (name, range);
    LedgerEntry { topic, partition, reason, first_offset, last_offset, at_ms }
}

/// Logs that a topic has a new id. Whoever has paused it is at work on it, as a restore is.
pub(super) fn say_recreated(
    flow: &Flow,
    TopicPartition { topic, partition }: &TopicPartition,
    first_offset: i64,
) {
    const SAID: &str = "the source topic was recreated; if the earlier one had records from first_offset on, they were never copied";
    if flow.is_paused(topic, *partition) {
        info!(flow = flow.id(), topic, partition, first_offset, "{SAID}");
    } else {
        error!(code = "topic_recreated", flow = flow.id(), topic, partition, first_offset, "{SAID}");
    }
}

impl Losses {
    /// Continues from what was lost before.
    pub(super) fn new(flow: String, status: DaemonStatus, before: &[StoredLoss]) -> Self {
        Self { flow, status, lost: Rc::new(RefCell::new(PartitionLedger::restore(before))) }
    }

    /// Takes in a range; false when it was known. -1 stands for an end that is not known.
    pub(super) fn record(&self, name: &TopicPartition, reason: StateName, range: (i64, i64)) -> bool {
        debug_assert!(LOSS_REASONS.contains(&reason), "the status does not count losses for {reason}");
        let at_ms = unix_ms();
        if !self.lost.borrow_mut().entry(name.clone()).or_default().add(Loss::new(reason, range), at_ms) {
            return false;
        }
        let entry = shown(StoredLoss {
            name: name.clone(),
            reason: reason.to_string(),
            range,
            at_ms,
            is_accepted: false,
        });
        self.status.record_loss(&self.flow, entry);
        true
    }

    /// Lends the ledger of a partition.
    pub(super) fn with_ledger<T>(
        &self,
        name: &TopicPartition,
        read: impl FnOnce(&PartitionLedger) -> T,
    ) -> T {
        read(self.lost.borrow().get(name).unwrap_or(&PartitionLedger::default()))
    }

    /// Ranges that the target refused and that are left out.
    pub(super) fn left_out(&self, name: &TopicPartition) -> LeftOut {
        self.with_ledger(name, PartitionLedger::left_out)
    }

    /// The partition's topic was recreated after it was copied.
    pub(super) fn is_recreated(&self, name: &TopicPartition) -> bool {
        self.with_ledger(name, PartitionLedger::is_recreated)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(losses: &Losses, name: &TopicPartition) -> Vec<(i64, i64)> {
        losses.with_ledger(name, |ledger| ledger.refused().collect())
    }

    #[test]
    fn decisions_know_all_losses_and_each_counts_once() {
        let status = DaemonStatus::default();
        status.add("a--b", "a", "b");
        let name = |partition| TopicPartition { topic: "orders".to_owned(), partition };
        let before = StoredLoss {
            name: name(0),
            reason: "refused".to_owned(),
            range: (5, 6),
            at_ms: 0,
            is_accepted: false,
        };
        let losses = Losses::new("a--b".to_owned(), status.clone(), &[before]);
        assert!(!losses.record(&name(0), StateName::Refused, (5, 6)));
        for first in (10..30_000).step_by(2) {
            assert!(losses.record(&name(0), StateName::Refused, (first, first)));
        }
        assert!(losses.record(&name(1), StateName::Recreated, (7, -1)));
        assert!(!losses.record(&name(1), StateName::Recreated, (7, -1)));
        let refused = refused(&losses, &name(0));
        assert_eq!((refused.len(), refused[0], refused[1]), (14_996, (5, 6), (10, 10)));
        assert!(losses.is_recreated(&name(1)) && !losses.is_recreated(&name(0)));
        let shown = status.flow("a--b").expect("the flow");
        let ranges: Vec<u64> = shown.losses.counts.iter().map(|count| count.ranges).collect();
        assert_eq!(ranges, [0, 1, 0, 0, 14_995, 0, 0]);
    }

    #[test]
    fn what_was_refused_of_an_earlier_topic_is_not_left_out_of_the_next() {
        let name = TopicPartition::new("orders", 0);
        let entry = |reason: &str, first, last, at_ms| StoredLoss {
            name: name.clone(),
            reason: reason.to_owned(),
            range: (first, last),
            at_ms,
            is_accepted: false,
        };
        let before = [entry("refused", 5, 6, 1), entry("recreated", 9, -1, 2), entry("refused", 1, 1, 3)];
        let losses = Losses::new("a--b".to_owned(), DaemonStatus::default(), &before);
        assert_eq!(refused(&losses, &name), [(1, 1)]);
    }
}

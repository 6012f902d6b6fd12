//! Ranges of the source that are not at the target: the newest as a list, all of them counted.

use serde::Serialize;
use strait_replicator_core::copy::StateName;
use strait_replicator_core::shares::Shard;
use utoipa::ToSchema;

use super::DaemonStatus;

/// Why ranges are lost.
pub(crate) const LOSS_REASONS: [StateName; 6] = [
    StateName::RetentionGap,
    StateName::Recreated,
    StateName::Truncated,
    StateName::Diverged,
    StateName::Refused,
    StateName::Skipped,
];
/// The reason of a range in which the source may have removed tombstones before the flow read them. The other records of
/// the range were copied, and no partition stops for this reason, so it is not the name of a state.
pub const MISSED_TOMBSTONES: &str = "missed_tombstones";
/// Entries of the ledger kept in memory, newest last.
const LEDGER_ENTRIES: usize = 10_000;

/// A range of the source that was not copied, and why.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct LedgerEntry {
    pub topic: String,
    pub partition: i32,
    pub reason: String,
    /// -1 when the range has no known beginning.
    pub first_offset: i64,
    /// -1 when the range has no known end.
    pub last_offset: i64,
    /// Milliseconds since 1970.
    pub at_ms: i64,
}

impl LedgerEntry {
    /// Offsets in the range; none when one of its ends is not known.
    pub fn offsets(&self) -> u64 {
        if self.first_offset < 0 {
            return 0;
        }
        u64::try_from(self.last_offset - self.first_offset + 1).unwrap_or(0)
    }
}

/// Losses for one reason since the daemon started; these numbers only grow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LossCount {
    pub reason: &'static str,
    pub ranges: u64,
    pub offsets: u64,
}

/// What a flow lost.
#[derive(Clone, Debug)]
pub struct LossStatus {
    pub(super) ledger: Vec<LedgerEntry>,
    pub counts: Vec<LossCount>,
}

impl Default for LossStatus {
    fn default() -> Self {
        let reasons = LOSS_REASONS.into_iter().map(StateName::as_str).chain([MISSED_TOMBSTONES]);
        let counts = reasons.map(|reason| LossCount { reason, ranges: 0, offsets: 0 }).collect();
        Self { ledger: Vec::new(), counts }
    }
}

impl LossStatus {
    fn count(&mut self, entry: &LedgerEntry) {
        if let Some(count) = self.counts.iter_mut().find(|count| count.reason == entry.reason) {
            count.ranges += 1;
            count.offsets += entry.offsets();
        }
    }

    /// The oldest make room.
    fn extend(&mut self, entries: impl IntoIterator<Item = LedgerEntry>) {
        self.ledger.extend(entries);
        let too_many = self.ledger.len().saturating_sub(LEDGER_ENTRIES);
        self.ledger.drain(..too_many);
    }
}

impl DaemonStatus {
    /// Counts a finding of the audit whose kind is also the reason of a loss.
    pub fn count_loss(&self, flow: &str, entry: &LedgerEntry) {
        self.update(flow, |flow| flow.losses.count(entry));
    }

    /// A range was lost now.
    pub fn record_loss(&self, flow: &str, entry: LedgerEntry) {
        self.update(flow, |flow| {
            flow.losses.count(&entry);
            flow.losses.extend([entry]);
        });
    }

    /// Takes over what the state topic has of a part's losses. They were counted when they happened.
    pub(crate) fn set_ledger(&self, shard: &Shard, ledger: Vec<LedgerEntry>) {
        self.update(&shard.flow, |flow| {
            flow.losses.ledger.retain(|entry| !shard.has(&entry.topic, entry.partition));
            flow.losses.extend(ledger);
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_know_more_than_the_ledger_and_never_fall() {
        let status = DaemonStatus::default();
        status.add("a--b", "a", "b");
        let shard = Shard::whole("a--b");
        let entry = |first_offset: i64| LedgerEntry {
            topic: "orders".to_owned(),
            partition: 0,
            reason: "refused".to_owned(),
            first_offset,
            last_offset: first_offset + 1,
            at_ms: 0,
        };
        let count = || {
            let losses = status.flow("a--b").expect("the flow").losses;
            let refused = losses.counts.iter().find(|count| count.reason == "refused");
            (losses.ledger.len(), refused.map(|count| (count.ranges, count.offsets)))
        };
        assert_eq!(count(), (0, Some((0, 0))));
        status.set_ledger(&shard, (0..5).map(entry).collect());
        assert_eq!(count(), (5, Some((0, 0))));
        let many = LEDGER_ENTRIES as u64 + 1;
        for offset in 0..many {
            status.record_loss("a--b", entry(offset as i64));
        }
        assert_eq!(count(), (LEDGER_ENTRIES, Some((many, 2 * many))));
        let successors = ["a--b#0/2", "a--b#1/2"].map(|name| name.parse::<Shard>().expect("a shard"));
        successors.iter().for_each(|successor| status.update_shard(successor, |_| {}));
        status.remove_shard(&shard);
        assert_eq!(count().0, LEDGER_ENTRIES, "the parts that have taken over keep their entries");
        successors.iter().for_each(|successor| status.remove_shard(successor));
        assert_eq!(count(), (0, Some((many, 2 * many))));
    }
}

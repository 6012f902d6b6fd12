//! The ledger: ranges of source offsets whose records are not at the target as the source has them.

use std::collections::BTreeMap;

use super::state_name::StateName;
use crate::rewrite::LeftOut;
use crate::state_record::{Key, Value};
use crate::topic_partition::TopicPartition;

/// One entry of the ledger. An offset of -1 stands for an end of the range that is unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Loss {
    pub reason: StateName,
    pub first_offset: i64,
    pub last_offset: i64,
}

impl Loss {
    pub fn new(reason: StateName, (first_offset, last_offset): (i64, i64)) -> Self {
        Self { reason, first_offset, last_offset }
    }

    /// The entry as the state topic keeps it.
    pub fn record(
        self,
        flow: &str,
        source_cluster_id: &str,
        of: &TopicPartition,
        at_ms: i64,
    ) -> (Key, Value) {
        let key = Key::Loss {
            flow: flow.to_owned(),
            source_cluster_id: source_cluster_id.to_owned(),
            topic: of.topic.clone(),
            partition: of.partition,
            first_offset: self.first_offset,
        };
        (key, Value::Loss { reason: self.reason.to_string(), last_offset: self.last_offset, at_ms })
    }
}

/// An entry as it was read from the state topic. Its reason need not be the name of a state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredLoss {
    pub name: TopicPartition,
    pub reason: String,
    /// The first and the last offset.
    pub range: (i64, i64),
    pub at_ms: i64,
}

impl StoredLoss {
    /// The entry in a record of the state topic, if it is about this source cluster.
    pub fn of(record: (&Key, &Value), source_id: &str) -> Option<Self> {
        let (
            Key::Loss { source_cluster_id, topic, partition, first_offset, .. },
            Value::Loss { reason, last_offset, at_ms },
        ) = record
        else {
            return None;
        };
        (source_cluster_id == source_id).then(|| Self {
            name: TopicPartition::new(topic, *partition),
            reason: reason.clone(),
            range: (*first_offset, *last_offset),
            at_ms: *at_ms,
        })
    }
}

/// The losses of one partition. As in the state topic, an entry replaces an earlier one with the same first offset.
#[derive(Clone, Debug, Default)]
pub struct PartitionLedger(BTreeMap<i64, (Loss, i64)>);

impl PartitionLedger {
    /// The ledger of each partition that has entries. No decision depends on an entry whose reason is not the name of a state.
    pub fn restore(stored: &[StoredLoss]) -> BTreeMap<TopicPartition, Self> {
        let mut ledgers: BTreeMap<TopicPartition, Self> = BTreeMap::new();
        for StoredLoss { name, reason, range, at_ms } in stored {
            if let Ok(reason) = reason.parse() {
                ledgers.entry(name.clone()).or_default().add(Loss::new(reason, *range), *at_ms);
            }
        }
        ledgers
    }

    /// Changes a range in which records *may* be missing so that its entry replaces none of these. It begins earlier if it can, and
    /// otherwise behind the offsets that have entries of their own.
    pub fn without_replacing(&self, (first, last): (i64, i64)) -> (i64, i64) {
        let mut candidates = (0..=first).rev().chain(first + 1..i64::MAX);
        let free = candidates.find(|offset| !self.0.contains_key(offset)).unwrap_or(first);
        (free, last.max(free))
    }

    /// What a partition's rewriter leaves out when it begins: records that the target refused are not tried again.
    pub fn left_out(&self) -> LeftOut {
        let mut left_out = LeftOut::default();
        self.refused().for_each(|(first, last)| left_out.add(first, last));
        left_out
    }

    /// Adds an entry with its time. Returns false if the ledger already had it.
    pub fn add(&mut self, loss: Loss, at_ms: i64) -> bool {
        let is_new = self.0.get(&loss.first_offset).is_none_or(|(known, _)| *known != loss);
        if is_new {
            self.0.insert(loss.first_offset, (loss, at_ms));
        }
        is_new
    }

    pub fn losses(&self) -> impl Iterator<Item = Loss> {
        self.0.values().map(|(loss, _)| *loss)
    }

    /// The ranges that are left out because the target refused them. Those of an earlier topic of the same name do not count.
    pub fn refused(&self) -> impl Iterator<Item = (i64, i64)> {
        let recreated = self.0.values().filter(|(loss, _)| loss.reason == StateName::Recreated);
        let since_ms = recreated.map(|(_, at_ms)| *at_ms).max().unwrap_or(i64::MIN);
        let refused = self.0.values().filter(move |(loss, at_ms)| {
            loss.reason == StateName::Refused && *at_ms >= since_ms && loss.last_offset >= loss.first_offset
        });
        refused.map(|(loss, _)| (loss.first_offset, loss.last_offset))
    }

    /// Whether the partition's topic was recreated after it had been copied.
    pub fn is_recreated(&self) -> bool {
        self.losses().any(|loss| loss.reason == StateName::Recreated)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_of_possible_losses_replaces_no_entry() {
        let mut ledger = PartitionLedger::default();
        for offset in [0, 1, 20, 21] {
            ledger.add(Loss::new(StateName::Refused, (offset, offset)), 0);
        }
        for (range, expected) in
            [((10, 30), (10, 30)), ((21, 30), (19, 30)), ((0, 30), (2, 30)), ((1, 1), (2, 2))]
        {
            assert_eq!(ledger.without_replacing(range), expected);
        }
    }
}

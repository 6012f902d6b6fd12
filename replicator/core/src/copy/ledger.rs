//! The ledger: ranges of source offsets whose records are not at the target as the source has them.

use std::collections::BTreeMap;

use super::state_name::StateName;
use crate::rewrite::LeftOut;
use crate::state_record::{Key, Value};
use crate::topic_partition::TopicPartition;

/// The stored reason of a range that a move of release 0.4.0 has left out because its keys had newer values. That is no loss, but the flow
/// treats such a range like a refused one.
pub const SUPERSEDED: &str = "superseded";
/// The stored reason of a range that a failover has left behind at the source. The flow leaves it out like a refused one.
pub const UNSENT: &str = "unsent";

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
        let (reason, last_offset) = (self.reason.to_string(), self.last_offset);
        (key, Value::Loss { reason, last_offset, at_ms, is_accepted: false })
    }

    /// The same record for a loss that a person has chosen or accepted.
    pub fn accepted((key, mut value): (Key, Value)) -> (Key, Value) {
        if let Value::Loss { is_accepted, .. } = &mut value {
            *is_accepted = true;
        }
        (key, value)
    }

    /// The same record for a range that a failover has left behind, whose loss that failover has accepted.
    pub fn unsent((key, mut value): (Key, Value)) -> (Key, Value) {
        if let Value::Loss { reason, .. } = &mut value {
            UNSENT.clone_into(reason);
        }
        Self::accepted((key, value))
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
    pub is_accepted: bool,
}

impl StoredLoss {
    /// The entry in a record of the state topic, if it is about this source cluster.
    pub fn of(record: (&Key, &Value), source_id: &str) -> Option<Self> {
        let (
            Key::Loss { source_cluster_id, topic, partition, first_offset, .. },
            Value::Loss { reason, last_offset, at_ms, is_accepted },
        ) = record
        else {
            return None;
        };
        (source_cluster_id == source_id).then(|| Self {
            name: TopicPartition::new(topic, *partition),
            reason: reason.clone(),
            range: (*first_offset, *last_offset),
            at_ms: *at_ms,
            is_accepted: *is_accepted,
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
        for StoredLoss { name, reason, range, at_ms, .. } in stored {
            let is_left_out = [SUPERSEDED, UNSENT].contains(&reason.as_str());
            if let Some(reason) = reason.parse().ok().or(is_left_out.then_some(StateName::Refused)) {
                ledgers.entry(name.clone()).or_default().add(Loss::new(reason, *range), *at_ms);
            }
        }
        ledgers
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
    fn unsent_records_have_their_own_reason_and_are_left_out() {
        let name = TopicPartition::new("orders", 0);
        let (key, value) = Loss::unsent(Loss::new(StateName::Refused, (5, 6)).record("a--b", "id", &name, 7));
        let stored = StoredLoss::of((&key, &value), "id").expect("an entry");
        assert_eq!((stored.reason.as_str(), stored.is_accepted), (UNSENT, true));
        assert_eq!(Vec::from_iter(PartitionLedger::restore(&[stored])[&name].refused()), [(5, 6)]);
    }

    #[test]
    fn only_a_new_entry_waits_to_be_accepted() {
        let new =
            Loss::new(StateName::Refused, (5, 6)).record("a--b", "id", &TopicPartition::new("orders", 0), 7);
        let of_earlier_release =
            [&[0, 0, 4, 7][..], b"refused", &6_i64.to_be_bytes(), &7_i64.to_be_bytes()].concat();
        let accepted = Loss::accepted(new.clone()).1;
        assert_ne!(new.1, accepted);
        assert_eq!(Value::decode(new.1.encode()), Ok(new.1));
        assert_eq!(Value::decode(of_earlier_release), Ok(accepted));
    }

    #[test]
    fn superseded_values_are_left_out_and_wait_for_nobody() {
        let name = TopicPartition::new("prices", 0);
        let (key, _) = Loss::new(StateName::Refused, (5, 6)).record("a--b", "id", &name, 7);
        let value =
            Value::Loss { reason: SUPERSEDED.to_owned(), last_offset: 6, at_ms: 7, is_accepted: true };
        let stored = StoredLoss::of((&key, &value), "id").expect("an entry");
        assert_eq!((stored.reason.as_str(), stored.is_accepted), (SUPERSEDED, true));
        assert_eq!(Vec::from_iter(PartitionLedger::restore(&[stored])[&name].refused()), [(5, 6)]);
    }
}

//! Refills a cluster that has lost records of which the other side has a copy.
//!
//! A flow normally drops the batches that came from its target. Below the offsets of a refill it copies them back instead.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use strait_replicator_core::state_record::{Key, State, Value};
use strait_replicator_core::topic_partition::TopicPartition;

use super::notes;
use crate::state_topic::DamagedDocument;

/// The name of the note. That of the topic follows.
const NOTE: &str = "pair-refill/";

/// The refill of one topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refill {
    /// The name at the flow's source.
    pub topic: String,
    /// By partition: every batch below this source offset is copied.
    pub until: BTreeMap<i32, i64>,
}

impl Refill {
    /// The record for the state topic of the flow's target. The flow reads it when it starts.
    pub fn record(&self, flow: &str) -> (Key, Value) {
        notes::record(flow, &format!("{NOTE}{}", self.topic), &serde_json::json!(self))
    }

    /// The records that end a flow's refills at these offsets. The source has other records from there on, which a refill would copy to the
    /// cluster that they came from.
    pub fn cut(
        state: &State,
        flow: &str,
        limits: &BTreeMap<(String, i32), i64>,
    ) -> Result<Vec<(Key, Value)>, DamagedDocument> {
        let mut topics = BTreeMap::<String, (BTreeMap<i32, i64>, bool)>::new();
        for (TopicPartition { topic, partition }, end) in Self::ends(state, flow)? {
            let limit = limits.get(&(topic.clone(), partition)).copied().unwrap_or(end);
            let (until, is_cut) = topics.entry(topic).or_default();
            until.insert(partition, end.min(limit));
            *is_cut |= limit < end;
        }
        let cut = topics.into_iter().filter(|(_, (_, is_cut))| *is_cut);
        Ok(cut.map(|(topic, (until, _))| Self { topic, until }.record(flow)).collect())
    }

    /// The offset below which each partition of a flow is refilled.
    pub fn ends(state: &State, flow: &str) -> Result<BTreeMap<TopicPartition, i64>, DamagedDocument> {
        let ends =
            notes::parse_all(state, Some(flow), NOTE)?.into_iter().flat_map(|(_, Self { topic, until })| {
                until
                    .into_iter()
                    .map(move |(partition, offset)| (TopicPartition::new(&topic, partition), offset))
            });
        Ok(ends.collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refill_that_cannot_be_parsed_is_an_error_of_its_own_flow() {
        let mut state = State::default();
        let intact = Refill { topic: "orders".to_owned(), until: [(0, 7)].into() }.record("a--c");
        for (key, value) in [intact, notes::record("b--c", "pair-refill/orders", &serde_json::json!([]))] {
            state.apply(key, Some(value));
        }
        assert_eq!(Refill::ends(&state, "a--c"), Ok([(TopicPartition::new("orders", 0), 7)].into()));
        assert_eq!(Refill::ends(&state, "b--c").unwrap_err().owner, "b--c");
    }
}

//! Refills a cluster that has lost records of which the other side has a copy.
//!
//! A flow normally drops the batches that came from its target. Below the offsets of a refill it copies them back instead.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use strait_replicator_core::state_record::{Key, Setting, State, Value};
use strait_replicator_core::topic_partition::TopicPartition;

use crate::clock::unix_ms;

/// It has the form of a flow's document, which released versions leave alone. The topic's name follows.
const DOCUMENT: &str = "document/pair-refill/";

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
        let key = Key::Setting { flow: flow.to_owned(), name: format!("{DOCUMENT}{}#0", self.topic) };
        let value = serde_json::json!(self).to_string();
        (key, Value::Setting(Setting { value, at_ms: unix_ms(), ..Setting::default() }))
    }

    /// The records that end a flow's refills at these offsets. The source has other records from there on, which a refill would copy to the
    /// cluster that they came from.
    pub fn cut(state: &State, flow: &str, limits: &BTreeMap<(String, i32), i64>) -> Vec<(Key, Value)> {
        let mut topics = BTreeMap::<String, (BTreeMap<i32, i64>, bool)>::new();
        for (TopicPartition { topic, partition }, end) in Self::ends(state, flow) {
            let limit = limits.get(&(topic.clone(), partition)).copied().unwrap_or(end);
            let (until, is_cut) = topics.entry(topic).or_default();
            until.insert(partition, end.min(limit));
            *is_cut |= limit < end;
        }
        let cut = topics.into_iter().filter(|(_, (_, is_cut))| *is_cut);
        cut.map(|(topic, (until, _))| Self { topic, until }.record(flow)).collect()
    }

    /// The offset below which each partition of a flow is refilled.
    pub fn ends(state: &State, flow: &str) -> BTreeMap<TopicPartition, i64> {
        let refills = state.iter().filter_map(|record| match record {
            (Key::Setting { flow: owner, name }, Value::Setting(setting))
                if owner == flow && name.starts_with(DOCUMENT) =>
            {
                super::notes::parse::<Self>(flow, name, &setting.value)
            }
            _ => None,
        });
        let ends = refills.flat_map(|Self { topic, until }| {
            until.into_iter().map(move |(partition, offset)| (TopicPartition::new(&topic, partition), offset))
        });
        ends.collect()
    }
}

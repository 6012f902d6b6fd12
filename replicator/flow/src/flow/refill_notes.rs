//! Version 0.3.0 stored the end of a refill in a note, and later versions store it in the position.
//!
//! A flow obeys such notes until an operation holds it and moves them into its positions.

use std::collections::BTreeMap;

use serde::Deserialize;
use strait_replicator_core::state_record::{Key, State, Value};
use strait_replicator_core::topic_partition::TopicPartition;

use super::notes;
use crate::state_topic::DamagedDocument;

/// The name of the note. That of the topic follows.
const NOTE: &str = "pair-refill/";

/// The refill of one topic.
#[derive(Debug, Deserialize)]
pub struct RefillNote {
    /// The name at the flow's source.
    topic: String,
    /// The source offset at which it ends, by partition.
    until: BTreeMap<i32, i64>,
}

impl RefillNote {
    /// The keys of a flow's notes.
    pub fn keys(state: &State, flow: &str) -> Result<Vec<Key>, DamagedDocument> {
        let found = notes::parse_all::<Self>(state, Some(flow), NOTE)?.into_iter();
        Ok(found.map(|(_, note)| notes::key(flow, &format!("{NOTE}{}", note.topic))).collect())
    }

    /// The positions that replace a flow's notes.
    pub fn as_positions(state: &State, flow: &str) -> Result<Vec<(Key, Value)>, DamagedDocument> {
        let (ends, generation) = (Self::ends(state, flow)?, state.next_generation(flow));
        let positions = state.iter().filter(|(key, _)| key.flow() == flow).filter_map(|(key, value)| {
            let (Key::Position { topic, partition, .. }, Value::Position(position)) = (key, value) else {
                return None;
            };
            let end = *ends.get(&TopicPartition::new(topic, *partition))?;
            let mut migrated = position.clone().refilling(0..end);
            migrated.generation = generation;
            (position.source_offset.max(position.refill().end) < end)
                .then(|| (key.clone(), Value::Position(migrated)))
        });
        Ok(positions.collect())
    }

    /// The offset below which each partition of a flow is refilled.
    pub(super) fn ends(state: &State, flow: &str) -> Result<BTreeMap<TopicPartition, i64>, DamagedDocument> {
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
    use serde_json::json;
    use strait_replicator_core::state_record::StoredPosition;

    use super::*;

    fn note() -> (Key, Value) {
        notes::record(
            "a--c",
            "pair-refill/orders",
            &json!({ "topic": "orders", "until": { "0": 7, "1": 3 } }),
        )
    }

    #[test]
    fn a_refill_that_cannot_be_parsed_is_an_error_of_its_own_flow() {
        let state = State::restored(vec![note(), notes::record("b--c", "pair-refill/orders", &json!([]))]);
        assert_eq!(RefillNote::ends(&state, "a--c").unwrap()[&TopicPartition::new("orders", 0)], 7);
        assert_eq!(RefillNote::ends(&state, "b--c").unwrap_err().owner, "b--c");
    }

    #[test]
    fn an_unfinished_refill_moves_into_its_position() {
        let position = |partition, generation, end| {
            (
                Key::Position {
                    flow: "a--c".to_owned(),
                    source_cluster_id: "a".to_owned(),
                    topic: "orders".to_owned(),
                    partition,
                },
                Value::Position(
                    StoredPosition { generation, source_offset: 3, ..StoredPosition::default() }
                        .refilling(0..end),
                ),
            )
        };
        let state = State::restored(vec![note(), position(0, 1, 0), position(1, 1, 0)]);
        assert_eq!(RefillNote::as_positions(&state, "a--c"), Ok(vec![position(0, 2, 7)]));
        assert_eq!(RefillNote::keys(&state, "a--c"), Ok(vec![note().0]));
    }
}

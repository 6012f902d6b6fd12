//! Converts the records that earlier releases stored, when they are read. No other code knows these forms, and nothing writes them.

// Positions of the versions 0 and 1.
mod position;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

pub(super) use position::position;

use super::codec::Reader;
use super::{Key, NEWEST_VERSION, PRODUCER_SEPARATOR, StateRecordError, StoredPosition, Value};
use crate::copy::EmptiedTarget;

/// Version 0.3.0 stored the ends of a topic's refill in a document of its own, whose name continues with that of the topic and `#0`.
const REFILL_NOTE: &str = "document/pair-refill/";

/// Converts the forms for which a value alone is not enough. It must get the records in the order of the log, or in that of their keys.
#[derive(Clone, Debug, Default)]
pub(super) struct Conversion {
    /// By flow and topic, and then by partition.
    refill_ends: BTreeMap<(String, String), BTreeMap<i32, i64>>,
}

impl Conversion {
    /// Whether the record under this key changes positions.
    pub(super) fn changes_positions(key: &Key) -> bool {
        refilled_topic(key).is_some()
    }

    /// The present form of a record, or `None` if it became a part of other records. These are `known`, or will follow.
    pub(super) fn read(
        &mut self,
        key: Key,
        bytes: Option<&[u8]>,
        known: &mut BTreeMap<Key, Value>,
    ) -> Result<Option<(Key, Option<Value>)>, StateRecordError> {
        let mut value = bytes.map(Value::decode).transpose()?;
        if let Some(topic) = refilled_topic(&key) {
            self.read_refill_note(topic, value, known)?;
            return Ok(None);
        }
        if let (Some(Value::Position(position)), Some(bytes)) = (&mut value, bytes)
            && !self.refill_ends.is_empty()
            && Reader::new(bytes)?.version < NEWEST_VERSION
        {
            self.add_refill(&key, position);
        }
        Ok(Some((with_producer_id(key, value.as_ref()), value)))
    }

    fn read_refill_note(
        &mut self,
        topic: (String, String),
        note: Option<Value>,
        known: &mut BTreeMap<Key, Value>,
    ) -> Result<(), StateRecordError> {
        let Some(Value::Setting(note)) = note else {
            self.refill_ends.remove(&topic);
            return Ok(());
        };
        let ends = serde_json::from_str::<serde_json::Value>(&note.value).ok();
        let ends = ends.and_then(|note| serde_json::from_value(note.get("until")?.clone()).ok());
        self.refill_ends.insert(topic.clone(), ends.ok_or(StateRecordError::DamagedDocument)?);
        for (key, value) in known {
            if let (Key::Position { topic: name, .. }, Value::Position(position)) = (key, value)
                && *name == topic.1
            {
                self.add_refill(key, position);
            }
        }
        Ok(())
    }

    fn add_refill(&self, key: &Key, position: &mut StoredPosition) {
        if let Key::Position { flow, topic, partition, .. } = key
            && let Some(ends) = self.refill_ends.get(&(flow.clone(), topic.clone()))
            && let Some(end) = ends.get(partition).filter(|end| **end > 0)
        {
            position.emptied.get_or_insert(EmptiedTarget::RefillBetween(0, *end));
        }
    }
}

/// The flow and the topic, if this is the key of a refill's note.
fn refilled_topic(key: &Key) -> Option<(String, String)> {
    let Key::Setting { flow, name } = key else { return None };
    let topic = name.strip_prefix(REFILL_NOTE)?.strip_suffix("#0")?;
    Some((flow.clone(), topic.to_owned()))
}

/// Up to 0.4.0, the newest transactional producer id of a shard was stored under the name of the shard alone.
fn with_producer_id(mut key: Key, value: Option<&Value>) -> Key {
    if let Key::Producer { flow: name, transactional: true, .. } = &mut key
        && let Some(Value::Producer { producer_id, .. }) = value
        && !name.contains(PRODUCER_SEPARATOR)
    {
        *name = format!("{name}{PRODUCER_SEPARATOR}0{PRODUCER_SEPARATOR}{producer_id}");
    }
    key
}

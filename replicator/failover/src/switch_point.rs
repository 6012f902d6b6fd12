//! Where the remote partitions ended when the target was opened.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::topic_set::TopicSet;
use crate::{Offsets, Place};

/// The last move of clients to the target.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct SwitchPoint {
    pub operation: String,
    /// It was a failover, so the source may have crashed.
    pub is_unplanned: bool,
    /// No application wrote at the target before this time, if that is known.
    #[serde(default)]
    pub at_ms: Option<i64>,
    /// By remote topic and partition.
    pub ends: BTreeMap<String, BTreeMap<i32, i64>>,
    /// The ends are known for every partition that had been copied, so all others were empty.
    pub is_complete: bool,
    /// By remote topic, as far as they are known.
    #[serde(default)]
    pub topic_ids: BTreeMap<String, String>,
    /// The offsets have yet to jump. If the jump is given up, these ends still tell older records from newer ones.
    #[serde(default)]
    pub is_before_jump: bool,
    /// By remote topic and partition: the ends that were before the flow's position, because the target had lost copies.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    short_ends: BTreeMap<String, BTreeMap<i32, i64>>,
    /// The same for the ends that were behind that position before any jump. Other producers may have written there.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    long_ends: BTreeMap<String, BTreeMap<i32, i64>>,
}

impl SwitchPoint {
    /// That of a new move, before its ends are added.
    pub fn at(at_ms: i64) -> Self {
        Self { is_complete: true, at_ms: Some(at_ms), ..Self::default() }
    }

    /// Makes this the point of a new move. The ends of topics that have moved earlier stay.
    pub fn begin_move(&mut self, at_ms: i64) {
        (self.at_ms, self.is_complete, self.is_unplanned) = (Some(at_ms), true, false);
    }

    /// Stands for a point that was never stored.
    pub fn unknown() -> Self {
        Self { is_unplanned: true, ..Self::default() }
    }

    /// Whether this operation has stored its final point, after which applications may have written.
    pub fn is_final_for(&self, operation: &str) -> bool {
        self.operation == operation && !self.is_before_jump
    }

    /// Forgets the remote topics that are not `at_target`. Their clients have returned, and the next move may leave them out.
    pub fn retain(&mut self, at_target: &TopicSet, operation: &str) {
        // The second point of a failover follows its jump, which has hidden the short and the long ends.
        for ends in [&mut self.short_ends, &mut self.long_ends] {
            ends.retain(|topic, _| at_target.contains(topic) || self.operation == operation);
        }
        self.ends.retain(|topic, _| at_target.contains(topic));
        self.topic_ids.retain(|topic, _| at_target.contains(topic));
    }

    /// Forgets a remote topic, as if clients had created it after the move.
    pub fn forget(&mut self, remote_topic: &str) {
        for ends in [&mut self.ends, &mut self.short_ends, &mut self.long_ends] {
            ends.remove(remote_topic);
        }
        self.topic_ids.remove(remote_topic);
    }

    /// Compares the `ends` of remote partitions with the offsets at which the flow's copies should end. Returns the number of offsets that
    /// each short partition lacks.
    pub fn note_short_ends(&mut self, ends: &Offsets, copied_until: &Offsets) -> Offsets {
        let mut lacking = Offsets::new();
        for (place, &end) in ends {
            if let Some(until) = copied_until.get(place).filter(|until| **until > end) {
                self.short_ends.entry(place.0.clone()).or_default().entry(place.1).or_insert(end);
                lacking.insert(place.clone(), until - end);
            }
        }
        lacking
    }

    /// Notes the `ends` that lie behind the flow's copies. An offset that has jumped says nothing.
    pub fn note_long_ends(&mut self, ends: &Offsets, copied_until: &Offsets, operation: &str) {
        let has_jumped = self.is_before_jump && self.operation == operation;
        for (place, end) in
            ends.iter().filter(|(place, end)| !has_jumped && copied_until.get(place) < Some(end))
        {
            self.long_ends.entry(place.0.clone()).or_default().entry(place.1).or_insert(*end);
        }
    }

    pub fn long_end(&self, (topic, partition): &Place) -> Option<i64> {
        self.long_ends.get(topic)?.get(partition).copied()
    }

    /// Where a remote partition ended if it had lost copies.
    pub fn short_end(&self, (topic, partition): &Place) -> Option<i64> {
        self.short_ends.get(topic)?.get(partition).copied()
    }

    /// Whether the move is known to have left this topic out.
    pub fn lacks(&self, remote_topic: &str) -> bool {
        self.is_complete && !self.ends.contains_key(remote_topic)
    }

    pub fn topic_id(&self, remote_topic: &str) -> Option<&String> {
        self.topic_ids.get(remote_topic)
    }

    /// False only if the topic is known to have been missing, or to have had another id.
    pub fn may_have_opened(&self, remote_topic: &str, topic_id: &str) -> bool {
        !self.lacks(remote_topic) && self.topic_id(remote_topic).is_none_or(|id| id == topic_id)
    }

    pub fn end_of(&self, remote_topic: &str, partition: i32) -> Option<i64> {
        let end = self.ends.get(remote_topic).and_then(|ends| ends.get(&partition));
        end.copied().or(self.is_complete.then_some(0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_point_without_topic_ids_proves_no_recreation() {
        let stored =
            r#"{"operation":"1-failover","is_unplanned":true,"ends":{"orders":{"0":5}},"is_complete":true}"#;
        let mut point: SwitchPoint =
            serde_json::from_str(stored).expect("a point without time and topic ids");
        assert!(point.may_have_opened("orders", "a") && !point.may_have_opened("payments", "a"));
        point.topic_ids.insert("orders".to_owned(), "b".to_owned());
        assert!(point.may_have_opened("orders", "b") && !point.may_have_opened("orders", "a"));
    }
}

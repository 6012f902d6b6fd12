//! Which records a view of the state topic keeps. A large flow has hundreds of thousands of positions, and most readers need few of them.

use strait_replicator_core::shares::Shard;
use strait_replicator_core::state_record::{Key, Value};

/// The default keeps everything.
#[derive(Clone, Default)]
pub(super) struct Kept {
    pub(super) positions: Positions,
    /// Decides about every other kind of record.
    pub(super) others: Option<fn(&Key) -> bool>,
}

#[derive(Clone, Default, PartialEq, Eq)]
pub(super) enum Positions {
    #[default]
    All,
    /// None if the list is empty.
    OfShards(Vec<Shard>),
    /// Those that say where the cluster's records came from: that of each topic's first partition, and those with a padded range.
    OfProvenance,
}

impl Kept {
    pub(super) fn without_positions(others: Option<fn(&Key) -> bool>) -> Self {
        Self { positions: Positions::OfShards(Vec::new()), others }
    }

    pub(super) fn is_everything(&self) -> bool {
        self.positions == Positions::All && self.others.is_none()
    }

    /// Whether a record can be skipped without decoding its key.
    pub(super) fn skips(&self, key: &[u8]) -> bool {
        matches!(self.positions, Positions::OfShards(_))
            && Key::position_in(key).is_some_and(|name| !self.has_position(name))
    }

    pub(super) fn has(&self, key: &Key) -> bool {
        match key {
            Key::Position { flow, topic, partition, .. } => self.has_position((flow, topic, *partition)),
            other => self.others.is_none_or(|is_kept| is_kept(other)),
        }
    }

    /// Whether a value is no reason to add its key to the view.
    pub(super) fn drops(&self, key: &Key, value: &Value) -> bool {
        let (Key::Position { partition: 1.., .. }, Value::Position(position)) = (key, value) else {
            return false;
        };
        self.positions == Positions::OfProvenance
            && position.alignment.as_deref().is_none_or(|alignment| alignment.padded.is_none())
    }

    fn has_position(&self, (flow, topic, partition): (&str, &str, i32)) -> bool {
        match &self.positions {
            Positions::All | Positions::OfProvenance => true,
            Positions::OfShards(shards) => {
                shards.iter().any(|shard| shard.flow == flow && shard.has(topic, partition))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use strait_replicator_core::state_record::StoredPosition;

    use super::*;

    fn position(flow: &str, partition: i32) -> Key {
        let (flow, source_cluster_id, topic) = (flow.to_owned(), "id".to_owned(), "orders".to_owned());
        Key::Position { flow, source_cluster_id, topic, partition }
    }

    #[test]
    fn each_position_is_kept_by_the_view_of_exactly_one_shard() {
        let views = Vec::from_iter(
            Shard::shares("a--b", 3)
                .map(|shard| Kept { positions: Positions::OfShards(vec![shard]), others: None }),
        );
        let keeping = |key: &Key| {
            assert!(views.iter().all(|kept| kept.skips(&key.encode()) != kept.has(key)), "{key:?}");
            views.iter().filter(|kept| kept.has(key)).count()
        };
        assert!((0..10).all(|partition| keeping(&position("a--b", partition)) == 1));
        assert_eq!(keeping(&position("c--b", 0)), 0);
        assert_eq!(keeping(&Key::Owner { flow: "c--b".to_owned() }), 3);
    }

    #[test]
    fn a_damaged_key_is_not_skipped_in_silence() {
        let (kept, key) = (Kept::without_positions(None), position("a--b", 0).encode());
        assert!(kept.skips(&key));
        assert!(!kept.skips(&key[..key.len() - 1]) && !kept.skips(&[&key[..], &[0]].concat()));
    }

    #[test]
    fn provenance_needs_only_the_first_partition_of_a_topic_without_padding() {
        let kept = Kept { positions: Positions::OfProvenance, others: None };
        let value = Value::Position(StoredPosition::default());
        assert_eq!([0, 1].map(|partition| kept.drops(&position("a--b", partition), &value)), [false, true]);
        assert!(!Kept::default().drops(&position("a--b", 1), &value));
    }
}

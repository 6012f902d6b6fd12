//! Where a partition begins when a copy task gets it.

use strait_wire::ids::Uuid;

use super::partition::Delivery;
use super::position::{Position, Sequences};

/// What a [`PartitionReplicator`](super::PartitionReplicator) is made from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Beginning {
    pub position: Position,
    /// The position has no history at the target, so the sequences that the target has are taken over and not counted as copied records.
    pub adopt_sequences: bool,
    /// The source topic was recreated, and the copy of the old one stopped at this offset.
    pub recreated_at: Option<i64>,
}

impl Beginning {
    /// Continues from an earlier position. If that is of another topic of the same name, the error has the offset at which its copy stopped.
    pub fn resumed(position: Position, source_topic_id: Uuid, delivery: Delivery) -> Result<Self, i64> {
        if position.source_topic_id != source_topic_id {
            return Err(position.source_offset);
        }
        // A copy at least once leaves no sequences, and neither does a partition that never read the target's end.
        let adopt_sequences = delivery == Delivery::Once && position.sequences.is_empty();
        Ok(Self { position, adopt_sequences, recreated_at: None })
    }

    /// Begins a partition that has no position of its topic yet.
    ///
    /// The caller stores this position before the partition is copied, unless the topic was recreated. Then the old topic's position
    /// stays until the copy replaces it, so that a crash can hide neither the loss nor the stop that `on_recreated` asks for.
    pub fn first(mut position: Position, delivery: Delivery, recreated_at: Option<i64>) -> Self {
        if delivery == Delivery::AtLeastOnce {
            position.sequences = Sequences::default();
        }
        Self { position, adopt_sequences: true, recreated_at }
    }
}

//! The names under which a flow appears at its target.

use super::identity::Identity;
use super::position::Position;
use crate::shares::{Shard, Share};
use crate::state_record::{Key, Value};
use crate::topic_partition::TopicPartition;

/// A flow with the ids of its clusters. Its records in the state topic count only for these clusters, so a flow that is pointed at
/// another cluster never continues with positions or producer ids that mean nothing there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Route {
    pub flow: String,
    pub source_cluster_id: String,
    pub target_cluster_id: String,
    /// The prefix and the suffix, if each remote topic has the name of its source topic between them. At most one is empty.
    pub affixes: Option<(String, String)>,
}

impl Route {
    /// A name that no other shard has at the target.
    pub fn name_of(&self, shard: &Shard) -> String {
        let Self { flow, source_cluster_id, .. } = self;
        match shard.share {
            None => format!("strait-{flow}-{source_cluster_id}"),
            Some(Share { index, of }) => format!("strait-{flow}-{index}-of-{of}-{source_cluster_id}"),
        }
    }

    /// The record that publishes the flow's producer id for the records of an origin.
    pub fn producer_record(&self, origin_cluster_id: &str, identity: Identity) -> (Key, Value) {
        let (flow, origin_cluster_id) = (self.flow.clone(), origin_cluster_id.to_owned());
        let (Identity { producer_id, producer_epoch }, target_cluster_id) =
            (identity, self.target_cluster_id.clone());
        let value = Value::Producer { producer_id, producer_epoch, target_cluster_id };
        (Key::Producer { flow, origin_cluster_id, transactional: false }, value)
    }

    /// The record of a position that an owner of this `generation` writes. `origins` has the cluster ids by their number.
    pub fn position_record(
        &self,
        name: &TopicPartition,
        position: &Position,
        origins: &[String],
        generation: i64,
    ) -> (Key, Value) {
        let key = Key::Position {
            flow: self.flow.clone(),
            source_cluster_id: self.source_cluster_id.clone(),
            topic: name.topic.clone(),
            partition: name.partition,
        };
        (key, Value::Position(position.to_stored(origins, generation)))
    }
}

//! What the new owner of a shard does before it copies, and what it continues from.

use std::collections::BTreeMap;

use super::ledger::StoredLoss;
use super::partition::Delivery;
use super::position::Position;
use super::provenance::FlowProducers;
use super::route::Route;
use crate::shares::Shard;
use crate::state_record::{Key, State, StoredPosition, Value};
use crate::topic_partition::TopicPartition;

/// What the caller of [`StartUp::next_step`] does next.
#[derive(Debug)]
pub enum StartStep {
    /// Read the target's state topic from its beginning into a new state, with [`Committed`](crate::state_record::Isolation::Committed).
    Read,
    /// Get a producer id from the target, write its [`Route::producer_record`] for the source, and read on.
    PublishProducerId,
    /// Write these records to the state topic.
    Write(Vec<(Key, Value)>),
    /// The shard can be copied.
    Done(Box<Restored>),
}

/// The state topic does not have the producer id that was just written to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "Strait has just stored a producer id in its state topic at the target, but cannot read that id back"
)]
pub struct ProducerIdLost;

/// What the state topic has of a shard's copy.
#[derive(Debug)]
pub struct Restored {
    pub producers: FlowProducers,
    pub positions: BTreeMap<TopicPartition, Position>,
    pub losses: Vec<StoredLoss>,
}

#[derive(Clone, Copy, Debug)]
enum Phase {
    New,
    Read,
    PublishedProducerId,
    RenewedPositions,
}

/// The steps from a new claim on a shard to its copy.
///
/// The flow's producer id is on the target before it is used. Every step can be repeated: if one fails, the caller drops this value and
/// begins again.
#[derive(Debug)]
pub struct StartUp {
    shard: Shard,
    generation: i64,
    producers: FlowProducers,
    phase: Phase,
}

impl StartUp {
    pub fn new(route: Route, shard: Shard, generation: i64, delivery: Delivery) -> Self {
        Self { shard, generation, producers: FlowProducers::new(route, delivery), phase: Phase::New }
    }

    /// The step that follows the last one. `state` is what the caller has read so far.
    pub fn next_step(&mut self, state: &State) -> Result<StartStep, ProducerIdLost> {
        if matches!(self.phase, Phase::Read | Phase::PublishedProducerId) {
            self.producers.learn_published(state);
        }
        let (phase, step) = match self.phase {
            Phase::New => (Phase::Read, StartStep::Read),
            Phase::Read if self.producers.lacks_own_id() => {
                (Phase::PublishedProducerId, StartStep::PublishProducerId)
            }
            Phase::PublishedProducerId if self.producers.lacks_own_id() => return Err(ProducerIdLost),
            Phase::Read | Phase::PublishedProducerId if self.shard.share.is_some() => {
                (Phase::RenewedPositions, StartStep::Write(self.renewed_positions(state)))
            }
            Phase::Read | Phase::PublishedProducerId | Phase::RenewedPositions => {
                (self.phase, StartStep::Done(Box::new(self.restored(state))))
            }
        };
        self.phase = phase;
        Ok(step)
    }

    /// The positions under this owner's generation. Whatever an earlier owner of a partition still writes is then older, even if that
    /// owner had another shard.
    fn renewed_positions(&self, state: &State) -> Vec<(Key, Value)> {
        let positions = state.iter().filter_map(|(key, value)| match (key, value) {
            (Key::Position { source_cluster_id, .. }, Value::Position(stored))
                if key.is_of(&self.shard) && self.is_source(source_cluster_id) =>
            {
                let renewed = StoredPosition { generation: self.generation, ..stored.clone() };
                Some((key.clone(), Value::Position(renewed)))
            }
            _ => None,
        });
        positions.collect()
    }

    fn restored(&self, state: &State) -> Restored {
        let (mut positions, mut losses) = (BTreeMap::new(), Vec::new());
        for entry in state.iter().filter(|(key, _)| key.is_of(&self.shard)) {
            match entry {
                (Key::Position { source_cluster_id, topic, partition, .. }, Value::Position(stored))
                    if self.is_source(source_cluster_id) =>
                {
                    let position = Position::from_stored(stored, self.producers.origins());
                    positions.insert(TopicPartition::new(topic, *partition), position);
                }
                _ => losses.extend(StoredLoss::of(entry, &self.producers.route().source_cluster_id)),
            }
        }
        Restored { producers: self.producers.clone(), positions, losses }
    }

    fn is_source(&self, cluster_id: &str) -> bool {
        cluster_id == self.producers.route().source_cluster_id
    }
}

#[cfg(test)]
mod tests {
    use strait_wire::ids::Uuid;

    use super::*;
    use crate::copy::testing::{identity, route};

    /// The steps of a start during which the state topic does not change.
    fn steps(shard: &Shard, delivery: Delivery, records: Vec<(Key, Value)>) -> Vec<String> {
        let (state, mut steps) = (State::restored(records), Vec::new());
        let mut start = StartUp::new(route("east", "west"), shard.clone(), 5, delivery);
        loop {
            match start.next_step(&state) {
                Ok(StartStep::Read) => steps.push("read".to_owned()),
                Ok(StartStep::PublishProducerId) => steps.push("publish".to_owned()),
                Ok(StartStep::Write(records)) => steps.push(format!("write {}", records.len())),
                Ok(StartStep::Done(_)) => return steps,
                Err(ProducerIdLost) => return [steps, vec!["lost".to_owned()]].concat(),
            }
        }
    }

    #[test]
    fn a_flow_copies_only_with_a_producer_id_that_it_has_read_back() {
        let whole = Shard::whole("east--west");
        assert_eq!(steps(&whole, Delivery::Once, Vec::new()), ["read", "publish", "lost"]);
        assert_eq!(steps(&whole, Delivery::AtLeastOnce, Vec::new()), ["read"]);
    }

    #[test]
    fn each_shard_of_a_split_flow_renews_its_own_positions() {
        let (route, position) = (route("east", "west"), Position::beginning_at(Uuid::ZERO, 0));
        let of =
            |partition| route.position_record(&TopicPartition::new("orders", partition), &position, &[], 1);
        let records = vec![route.producer_record("east", identity(1)), of(0), of(1)];
        for shard in Shard::shares("east--west", 2) {
            assert_eq!(steps(&shard, Delivery::Once, records.clone()), ["read", "write 1"]);
        }
    }
}

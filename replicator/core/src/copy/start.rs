//! What the new owner of a shard does before it copies, and what it continues from.

use std::collections::BTreeMap;

use super::ledger::StoredLoss;
use super::partition::Delivery;
use super::position::Position;
use super::provenance::FlowProducers;
use super::route::Route;
use super::transaction::TransactionalId;
use crate::shares::Shard;
use crate::state_record::{Isolation, Key, State, StoredPosition, Value};
use crate::topic_partition::TopicPartition;

/// What the caller of [`StartUp::next_step`] does next.
#[derive(Debug)]
pub enum StartStep {
    /// Read the target's state topic from its beginning into a new state.
    Read(Isolation),
    /// Initialize each of these ids, which ends a transaction that it left open. If that fails, the start may continue, because the
    /// next read waits for every transaction that has positions. The shard must then use no transaction before it has succeeded.
    EndTransactions(Vec<TransactionalId>),
    /// Get a producer id from the target, write its [`Route::producer_record`] for the source, and read on with [`Isolation::Committed`].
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
    ReadOutsideTransactions,
    EndedTransactions,
    ReadCommitted,
    PublishedProducerId,
    RenewedPositions,
}

/// The steps from a new claim on a shard to its copy.
///
/// A predecessor may have left a transaction open that holds positions, so that is ended before positions are read. The flow's producer
/// id is on the target before it is used. Every step can be repeated: if one fails, the caller drops this value and begins again.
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
        if matches!(self.phase, Phase::ReadCommitted | Phase::PublishedProducerId) {
            self.producers.learn_published(state);
        }
        let (phase, step) = match self.phase {
            Phase::New => (Phase::ReadOutsideTransactions, StartStep::Read(Isolation::OutsideTransactions)),
            Phase::ReadOutsideTransactions => {
                let mut ids = Vec::new();
                for id in self.transactional_ids(state) {
                    ids.extend((!ids.contains(&id)).then_some(id));
                }
                (Phase::EndedTransactions, StartStep::EndTransactions(ids))
            }
            Phase::EndedTransactions => (Phase::ReadCommitted, StartStep::Read(Isolation::Committed)),
            Phase::ReadCommitted if self.producers.lacks_own_id() => {
                (Phase::PublishedProducerId, StartStep::PublishProducerId)
            }
            Phase::PublishedProducerId if self.producers.lacks_own_id() => return Err(ProducerIdLost),
            Phase::ReadCommitted | Phase::PublishedProducerId if self.shard.share.is_some() => {
                (Phase::RenewedPositions, StartStep::Write(self.renewed_positions(state)))
            }
            Phase::ReadCommitted | Phase::PublishedProducerId | Phase::RenewedPositions => {
                (self.phase, StartStep::Done(Box::new(self.restored(state))))
            }
        };
        self.phase = phase;
        Ok(step)
    }

    /// The ids that this shard has ever used. The first shard also ends those of shards that the flow no longer has.
    fn transactional_ids(&self, state: &State) -> impl Iterator<Item = TransactionalId> {
        let ids = state.iter().filter_map(|(key, _)| match key {
            Key::Producer { flow: name, origin_cluster_id, transactional: true }
                if self.is_source(origin_cluster_id) =>
            {
                TransactionalId::from_stored_name(name)
            }
            _ => None,
        });
        ids.filter(|id| id.shard == self.shard || self.shard.is_first() && self.shard.excludes(&id.shard))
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
                Ok(StartStep::Read(isolation)) => steps.push(format!("{isolation:?}")),
                Ok(StartStep::EndTransactions(ids)) => {
                    steps.extend(ids.iter().map(|id| format!("end {}", id.name(&route("east", "west")))))
                }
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
        assert_eq!(
            steps(&whole, Delivery::Once, Vec::new()),
            ["OutsideTransactions", "Committed", "publish", "lost"]
        );
        assert_eq!(steps(&whole, Delivery::AtLeastOnce, Vec::new()), ["OutsideTransactions", "Committed"]);
    }

    #[test]
    fn the_first_shard_ends_the_transaction_of_an_earlier_split_before_it_reads_positions() {
        let (route, position) = (route("east", "west"), Position::beginning_at(Uuid::ZERO, 0));
        let of =
            |partition| route.position_record(&TopicPartition::new("orders", partition), &position, &[], 1);
        let earlier = TransactionalId::first_of(&Shard::whole("east--west"));
        let mut records = vec![route.producer_record("east", identity(1)), of(0), of(1)];
        records.push(route.transactional_producer_record(&earlier, identity(2)));
        let all: Vec<_> = Shard::shares("east--west", 2)
            .map(|shard| steps(&shard, Delivery::Once, records.clone()))
            .collect();
        assert_eq!(all[0], ["OutsideTransactions", "end strait-east--west-east", "Committed", "write 1"]);
        assert_eq!(all[1], ["OutsideTransactions", "Committed", "write 1"]);
    }

    #[test]
    fn each_transactional_id_is_initialized_once_however_many_producer_ids_it_had() {
        let (route, whole) = (route("east", "west"), Shard::whole("east--west"));
        let of = |spare, producer_id| {
            route.transactional_producer_record(
                &TransactionalId { shard: whole.clone(), spare },
                identity(producer_id),
            )
        };
        let records = vec![route.producer_record("east", identity(1)), of(0, 2), of(1, 3), of(1, 4)];
        assert_eq!(
            steps(&whole, Delivery::Once, records),
            [
                "OutsideTransactions",
                "end strait-east--west-east",
                "end strait-east--west-east-spare-1",
                "Committed"
            ]
        );
    }
}

//! What the flow left in the state topic, and where new partitions begin (`flow/restore.rs`, `flow/planner/positions.rs`).
//! Not modelled: remote partitions of which the position was lost.

use std::rc::Rc;

use strait_broker_core::topic_partition::TopicPartition;
use strait_replicator_core::copy::{Identities, Identity, Position};
use strait_replicator_core::offset_map::{Chunk, StoredChunk};
use strait_replicator_core::state_record::{Key, State, Value};
use strait_wire::ids::Uuid;

use super::FlowContext;
use super::copy::Copy;
use super::partition::CopiedPartition;
use super::positions::place_name;
use crate::bug::Bug;
use crate::network::Lost;
use crate::state_topic::{Isolation, StateView, ledger_of};

const REFRESH_MS: u64 = 300;

impl Copy {
    /// Continues from the state topic.
    pub(super) async fn start(context: &Rc<FlowContext>, generation: i64) -> Result<Rc<Self>, Lost> {
        let mut view = StateView::default();
        context.state.catch_up(&mut view, Isolation::OutsideTransactions).await?;
        let transactional = context.producer_key(true);
        if view.state.get(&transactional).is_some() {
            // It may have left a transaction open.
            context.initialize().await?;
        }
        let mut view = StateView::default();
        context.state.catch_up(&mut view, Isolation::Committed).await?;
        let identities = context.identities(&mut view).await?;
        let mut partitions = Vec::new();
        for (place, is_compacted) in &context.flow.places {
            let (position, adopts) = context.begin(&view.state, place, generation).await?;
            let mut copied = CopiedPartition::new(
                place.clone(),
                position,
                adopts,
                *is_compacted && !context.flow.has(Bug::CountsCompactedRecords),
            );
            copied.replicator.restore_chunks(context.stored_chunks(place).await?);
            copied.ledger = ledger_of(&view.state, &context.flow.id, place);
            for (first, last) in copied.ledger.refused() {
                copied.rewriter.left_out().add(first, last);
            }
            partitions.push(copied);
        }
        let copy = Rc::new(Self::new(context, generation, partitions, identities));
        let follower = copy.clone();
        context.spawn(async move { follower.follow_leaders().await });
        Ok(copy)
    }

    /// A partition whose target leader moved reads its end again.
    async fn follow_leaders(&self) {
        let places: Vec<TopicPartition> =
            self.context.flow.places.iter().map(|(place, _)| place.clone()).collect();
        let mut known: Vec<i32> = Vec::new();
        loop {
            let asked = places.clone();
            let epochs = self.context.groups_at_target.call(move |cluster| {
                asked.iter().map(|place| cluster.partition(place).leader_epoch).collect::<Vec<i32>>()
            });
            if let Ok(epochs) = epochs.await {
                let now = self.now();
                for (index, (before, epoch)) in known.iter().zip(&epochs).enumerate() {
                    if before != epoch {
                        self.with(index, |copied| copied.replicator.reset(now));
                    }
                }
                known = epochs;
            }
            self.context.executor.sleep(REFRESH_MS).await;
        }
    }
}

impl FlowContext {
    fn producer_key(&self, transactional: bool) -> Key {
        let (flow, origin_cluster_id) = (self.flow.id.clone(), self.flow.source_id.clone());
        Key::Producer { flow, origin_cluster_id, transactional }
    }

    /// The flow's producer id: asked from the target once, and on the target before it is used.
    async fn identities(&self, view: &mut StateView) -> Result<Identities, Lost> {
        let key = self.producer_key(false);
        loop {
            if let Some(Value::Producer { producer_id, producer_epoch, .. }) = view.state.get(&key) {
                let (producer_id, producer_epoch) = (*producer_id, *producer_epoch);
                return Ok(Identities::new(Identity { producer_id, producer_epoch }));
            }
            let producer_id = self.coordinator.call(|cluster| cluster.new_producer_id()).await?;
            let target_cluster_id = self.flow.target_id.clone();
            let value = Value::Producer { producer_id, producer_epoch: 0, target_cluster_id };
            self.state.write(&[(key.clone(), value)]).await?;
            self.state.catch_up(view, Isolation::Committed).await?;
        }
    }

    /// Where a partition continues; a new one begins at the source's beginning, which is on the target before anything else.
    async fn begin(
        &self,
        state: &State,
        place: &TopicPartition,
        generation: i64,
    ) -> Result<(Position, bool), Lost> {
        if let Some(Value::Position(stored)) = state.get(&self.position_key(place)) {
            let position = Position::from_stored(stored, std::slice::from_ref(&self.flow.source_id));
            self.note(|| format!("{} resumes at {}", place_name(place), position.source_offset));
            let adopts = position.sequences.is_empty();
            return Ok((position, adopts));
        }
        let of = place.clone();
        let offset = self.fetches.call(move |cluster| cluster.partition(&of).start).await?;
        self.flow.history.first_offsets.borrow_mut().insert(place.clone(), offset);
        let position = Position::beginning_at(Uuid::ZERO, offset);
        self.state.write(&[self.position_record(place, &position, generation)]).await?;
        Ok((position, true))
    }

    async fn stored_chunks(&self, place: &TopicPartition) -> Result<Vec<StoredChunk>, Lost> {
        let (flow, of) = (self.flow.id.clone(), place.clone());
        let stored = self.produces.call(move |cluster| {
            let of_place =
                cluster.map_chunks.iter().filter(|((id, place, _), _)| *id == flow && *place == of);
            of_place.map(|((.., name), bytes)| (*name, bytes.clone())).collect::<Vec<_>>()
        });
        let chunks = stored.await?.into_iter().map(|(name, bytes)| {
            let chunk = Chunk::decode(bytes.clone()).expect("a chunk of ours");
            let mut place = chunk.place();
            place.stored_at = name;
            StoredChunk { place, bytes: chunk.is_small().then_some(bytes) }
        });
        Ok(chunks.collect())
    }
}

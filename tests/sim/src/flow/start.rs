//! Carries out the steps of the core's `StartUp`, and begins the partitions (`flow/restore.rs`, `flow/planner/positions.rs`).
//! Not modelled: remote partitions of which the position was lost.

use std::rc::Rc;

use strait_broker_core::topic_partition::TopicPartition;
use strait_replicator_core::copy::{
    Beginning, Identity, PartitionLedger, Position, Restored, StartStep, StartUp,
};
use strait_replicator_core::offset_map::{Chunk, StoredChunk};
use strait_replicator_core::state_record::Isolation;
use strait_wire::ids::Uuid;

use super::FlowContext;
use super::copy::Copy;
use super::partition::{CopiedPartition, SETTINGS};
use super::positions::{name_of, place_name};
use crate::network::Lost;
use crate::state_topic::StateView;

const REFRESH_MS: u64 = 300;

impl Copy {
    /// Continues from the state topic.
    pub(super) async fn start(context: &Rc<FlowContext>, generation: i64) -> Result<Rc<Self>, Lost> {
        let Restored { producers, mut positions, losses } = context.start_up(generation).await?;
        let (mut partitions, mut ledgers) = (Vec::new(), PartitionLedger::restore(&losses));
        for (place, is_compacted) in &context.flow.places {
            let beginning = context.begin(place, positions.remove(&name_of(place)), generation).await?;
            let ledger = ledgers.remove(&name_of(place)).unwrap_or_default();
            let mut copied =
                CopiedPartition::new((place.clone(), *is_compacted), beginning, ledger, &context.flow);
            copied.replicator.restore_chunks(context.stored_chunks(place).await?);
            partitions.push(copied);
        }
        let copy = Rc::new(Self::new(context, generation, partitions, producers));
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
    async fn start_up(&self, generation: i64) -> Result<Restored, Lost> {
        let mut start = StartUp::new(self.route.clone(), self.shard(), generation, SETTINGS.delivery);
        let mut view = StateView::default();
        loop {
            match start.next_step(&view.state).expect("the state topic of the model loses nothing") {
                StartStep::Read => self.state.catch_up(&mut view, Isolation::Committed).await?,
                StartStep::PublishProducerId => {
                    let producer_id = self.coordinator.call(|cluster| cluster.new_producer_id()).await?;
                    let identity =
                        Identity { producer_id, producer_epoch: 0 }.set_apart(&self.flow.target_id);
                    self.state.write(&[self.route.producer_record(&self.flow.source_id, identity)]).await?;
                    self.state.catch_up(&mut view, Isolation::Committed).await?;
                }
                StartStep::Write(records) => self.state.write(&records).await?,
                StartStep::Done(restored) => return Ok(*restored),
            }
        }
    }

    /// A partition without a stored position begins at the source's beginning, which is on the target before anything else.
    async fn begin(
        &self,
        place: &TopicPartition,
        stored: Option<Position>,
        generation: i64,
    ) -> Result<Beginning, Lost> {
        if let Some(position) = stored {
            self.note(|| format!("{} resumes at {}", place_name(place), position.source_offset));
            return Ok(Beginning::resumed(position, Uuid::ZERO, SETTINGS.delivery)
                .expect("the model recreates no topics"));
        }
        let of = place.clone();
        let offset = self.fetches.call(move |cluster| cluster.partition(&of).start).await?;
        self.flow.history.first_offsets.borrow_mut().insert(place.clone(), offset);
        let beginning = Beginning::first(Position::beginning_at(Uuid::ZERO, offset), SETTINGS.delivery, None);
        self.state.write(&[self.position_record(place, &beginning.position, generation)]).await?;
        Ok(beginning)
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

//! The end of remote partitions, read before anything is sent (`flow/copy/target_end.rs`).

use std::rc::Rc;

use bytes::Bytes;
use strait_broker_core::topic_partition::TopicPartition;
use strait_replicator_core::copy::{
    Identities, Origin, PartitionState, Sequence, Sequences, TargetEnd, WrittenBatch,
};
use strait_wire::batch::{Entry, closed_batches};

use super::FlowContext;
use super::copy::Copy;
use super::positions::place_name;
use crate::bug::Bug;
use crate::network::Lost;

const SCAN_BYTES: usize = 1 << 20;

/// A partition to look at.
struct Asked {
    index: usize,
    generation: u64,
    place: TopicPartition,
    /// Batches of ours beyond the position are at this offset or after it.
    from: i64,
    /// Whether the log is searched where the broker has forgotten our producer.
    search: bool,
    /// Whether our batches themselves are asked for.
    batches: bool,
}

#[derive(Default)]
struct Found {
    sequences: Sequences,
    batches: Vec<WrittenBatch>,
}

impl Copy {
    pub(super) fn read_target_ends(self: &Rc<Self>) {
        // With the planted bug the partitions see each second pass in a millisecond.
        let now = self.now() * if self.context.flow.has(Bug::IgnoresLateRequests) { 1_000 } else { 1 };
        for (index, copied) in self.partitions.borrow_mut().iter_mut().enumerate() {
            if !copied.replicator.poll_target_end(now) {
                continue;
            }
            let position = copied.replicator.position().clone();
            let asked = Asked {
                index,
                generation: copied.replicator.generation(),
                place: copied.place.clone(),
                from: position.target_offset,
                search: !copied.adopts_sequences && !copied.replicator.needs_log_end_only(),
                batches: copied.replicator.searches_batches(),
            };
            let copy = self.clone();
            if self.context.flow.has(Bug::ResendsWithoutLook) && !copied.adopts_sequences {
                let (sequences, log_end) = (position.sequences.clone(), position.target_offset);
                let end = TargetEnd { sequences, log_end, batches: Some(Vec::new()) };
                self.context.spawn(async move { copy.on_target_end(&asked, Ok(end)) });
                continue;
            }
            let identities = self.identities.borrow().clone();
            self.context.spawn(async move {
                let end = copy.context.read_end(&asked, &identities).await;
                copy.on_target_end(&asked, end);
            });
        }
    }

    fn on_target_end(self: &Rc<Self>, asked: &Asked, end: Result<TargetEnd, Lost>) {
        let now = self.now();
        if self.partitions.borrow()[asked.index].replicator.generation() != asked.generation {
            return;
        }
        let Ok(end) = end else {
            let state = PartitionState::Unreachable { detail: "no answer".to_owned() };
            return self.with(asked.index, |copied| copied.replicator.on_target_end_failed(now, state));
        };
        self.context
            .note(|| format!("{} ends at {}, {:?}", place_name(&asked.place), end.log_end, end.sequences));
        self.with(asked.index, |copied| {
            let repeated = copied.replicator.repeated();
            copied.replicator.on_target_end(&end, now);
            self.context.flow.report_repeats(&copied.place, copied.replicator.repeated() - repeated);
            copied.adopts_sequences = false;
        });
        self.apply_loss_rules(asked.index, |rules| rules.on_target_end(&end));
    }
}

impl FlowContext {
    /// The log's end first: batches that are written meanwhile then are behind it.
    async fn read_end(&self, asked: &Asked, identities: &Identities) -> Result<TargetEnd, Lost> {
        let place = asked.place.clone();
        let log_end = self.produces.call(move |cluster| cluster.partition(&place).high_watermark).await?;
        let place = asked.place.clone();
        let producers = self.produces.call(move |cluster| {
            let known = cluster.partition(&place).producers.iter();
            known.map(|(id, entry)| (id, entry.last_sequence())).collect::<Vec<(i64, i32)>>()
        });
        let ours = producers
            .await?
            .into_iter()
            .filter_map(|(id, last)| Some((identities.origin_of(id)?, Sequence::new(last)?.advance(1))));
        let known: Sequences = ours.collect();
        let is_forgotten = !known.iter().any(|(origin, _)| origin == Origin::SOURCE);
        let mut found = Found::default();
        if (asked.batches || is_forgotten && asked.search) && log_end > asked.from {
            found = self.search(asked, identities, log_end).await?;
        }
        let mut sequences = found.sequences;
        for (origin, sequence) in known.iter() {
            sequences.set(origin, sequence);
        }
        Ok(TargetEnd { sequences, log_end, batches: asked.batches.then_some(found.batches) })
    }

    /// What of ours is in the log from the position's end on.
    async fn search(&self, asked: &Asked, identities: &Identities, log_end: i64) -> Result<Found, Lost> {
        let (mut found, mut offset) = (Found::default(), asked.from);
        while offset < log_end {
            let (place, before) = (asked.place.clone(), offset);
            let fetched = self.produces.call(move |cluster| {
                let from = before.max(cluster.partition(&place).start);
                cluster.fetch(&place, from, -1, false, SCAN_BYTES)
            });
            let bytes = fetched.await?.records.map_or_else(Bytes::new, |records| records.into_bytes());
            for entry in closed_batches(bytes) {
                let Ok(Entry::Closed(batch)) = entry else { panic!("the target has whole batches") };
                let header = batch.header();
                offset = offset.max(header.next_offset());
                if let Some(origin) = identities.origin_of(header.producer_id)
                    && let Some(base_sequence) = Sequence::new(header.base_sequence)
                {
                    let (base_offset, records) =
                        (header.base_offset, header.next_offset() - header.base_offset);
                    found.sequences.set(origin, base_sequence.advance(records));
                    found.batches.push(WrittenBatch { origin, base_sequence, base_offset, records });
                }
            }
            if offset == before {
                break;
            }
        }
        Ok(found)
    }
}

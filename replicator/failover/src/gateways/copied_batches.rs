//! Which batches of the gateway's idempotent producers a cluster has as copies. Their producers may send them again.
//!
//! The flow's positions name the producers of the copies before them. If the daemon was lost with the source, a partition's newest copies
//! lie beyond its stored position. They are its *tail*, in which an instance can recognize a batch only by its records.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;

use serde::{Deserialize, Serialize};
use strait_replicator_core::copy::ProducerRun;
use strait_replicator_core::state_record::StoredPosition;

use super::{LastBatch, Producer, Term};
use crate::Place;

/// Clients have given up the batches from before a switch by then. Later, a broker may also have forgotten an idle producer.
pub const SEQUENCES_MS: i64 = ProducerRun::KEPT_MS;
/// Clients wait while the producers of all partitions are stored and read, and each takes about 50 bytes.
pub const MOST_SEQUENCES: usize = 50_000;

/// The copies of what clients have written in one term.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopiedBatches {
    /// When that term ended.
    pub(super) at_ms: i64,
    /// By topic and partition.
    partitions: BTreeMap<String, BTreeMap<i32, Copies>>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Copies {
    /// By the producer id that clients have: the epoch, the last sequence, the timestamp and the records of a [`ProducerRun`].
    runs: BTreeMap<i64, (i16, i32, i64, i32)>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    tail: Option<Range<i64>>,
}

impl CopiedBatches {
    pub(super) fn new(at_ms: i64) -> Self {
        Self { at_ms, partitions: BTreeMap::new() }
    }

    /// What the positions of the flow from the cluster of `term` say. Each comes with the end of its remote partition.
    pub fn at_positions<'a>(
        term: Term,
        positions: impl IntoIterator<Item = (&'a Place, &'a StoredPosition, i64)>,
        now_ms: i64,
    ) -> Self {
        let (mut copied, mut ranked) = (Self::new(now_ms), Vec::new());
        for (place, position, end) in positions {
            let has_same_name = position.remote_topic.as_deref().is_none_or(|name| name == place.0);
            if position.alignment.is_none() || !has_same_name {
                continue;
            }
            let kept_end = position.lost_at_target().map_or(end, |lost| lost.min(end));
            if position.target_offset < kept_end {
                copied.copies_mut(place).tail = Some(position.target_offset..kept_end);
            }
            let shift = position.target_offset.saturating_sub(position.source_offset).max(0);
            let mut runs = position.producers.decode();
            runs.retain(|run| run.last_offset.saturating_add(shift) < kept_end);
            runs.sort_unstable_by_key(|run| Reverse(run.last_offset));
            ranked.extend(runs.into_iter().enumerate().map(|(rank, run)| (rank, place, run)));
        }
        // The producers that wrote last in their partitions are the most likely to lack a response.
        ranked.sort_by_key(|(rank, ..)| *rank);
        for (_, place, run) in ranked.into_iter().take(MOST_SEQUENCES) {
            if let Some(shown) = term.producer_behind(run.producer_id) {
                let last = LastBatch::new(run.last_sequence, run.timestamp);
                copied.note((shown, run.producer_epoch), place, last, run.records);
            }
        }
        copied
    }

    fn copies_mut(&mut self, (topic, partition): &Place) -> &mut Copies {
        self.partitions.entry(topic.clone()).or_default().entry(*partition).or_default()
    }

    fn copies(&self, topic: &str, partition: i32) -> Option<&Copies> {
        self.partitions.get(topic)?.get(&partition)
    }

    pub(super) fn note(&mut self, (id, epoch): Producer, place: &Place, last: LastBatch, records: i32) {
        self.copies_mut(place).runs.insert(id, (epoch, last.sequence, last.timestamp, records));
    }

    /// A later term has a batch of this producer, so it sends none of these again.
    pub(super) fn forget(&mut self, id: i64, (topic, partition): &Place) {
        if let Some(copies) = self.partitions.get_mut(topic).and_then(|topic| topic.get_mut(partition)) {
            copies.runs.remove(&id);
        }
    }

    /// The last batch of a client's producer before the tail, and how many of its records up to there are known to be copied.
    pub fn run(&self, (id, epoch): Producer, topic: &str, partition: i32) -> Option<(LastBatch, i32)> {
        let (written_in, sequence, timestamp, records) = *self.copies(topic, partition)?.runs.get(&id)?;
        (written_in == epoch).then_some((LastBatch::new(sequence, timestamp), records))
    }

    /// Whether a producer without a [run](Self::run) may still have written to the partition before the tail.
    pub fn may_lack_runs(&self, topic: &str, partition: i32) -> bool {
        self.copies(topic, partition).is_some_and(|copies| copies.runs.len() >= ProducerRun::ALWAYS_KEPT)
    }

    /// The offsets of the copies whose producers are unknown.
    pub fn tail(&self, topic: &str, partition: i32) -> Option<Range<i64>> {
        self.copies(topic, partition)?.tail.clone()
    }
}

#[cfg(test)]
mod tests {
    use strait_replicator_core::copy::ProducerRuns;

    use super::*;
    use crate::gateways::Arrival;

    fn orders() -> Place {
        ("orders".to_owned(), 0)
    }

    /// At offset 100. The producers 7 and 8 have written last at the offsets 89 and 99.
    fn position() -> StoredPosition {
        let runs = [(7, 89), (8, 99)].map(|(producer_id, last_offset)| ProducerRun {
            producer_id,
            last_offset,
            last_sequence: 19,
            records: 10,
            ..ProducerRun::default()
        });
        StoredPosition {
            source_offset: 100,
            target_offset: 100,
            alignment: Some(Box::default()),
            producers: ProducerRuns::encode(runs.into_iter()),
            ..StoredPosition::default()
        }
    }

    #[test]
    fn only_batches_that_the_target_still_has_count_as_copied() {
        let renamed = StoredPosition { remote_topic: Some("east.orders".into()), ..position() };
        // The position and the end of the remote partition; whether both producers are known, and the tail.
        for (position, end, known, tail) in [
            (position(), 100, [true, true], None),
            (position(), 130, [true, true], Some(100..130)),
            (position(), 99, [true, false], None),
            (StoredPosition { target_offset: 120, ..position() }, 110, [true, false], None),
            (renamed, 130, [false, false], None),
        ] {
            let copied = CopiedBatches::at_positions(Term::FIRST, [(&orders(), &position, end)], 0);
            assert_eq!([7, 8].map(|id| copied.run((id, 0), "orders", 0).is_some()), known, "{end}");
            assert_eq!((copied.tail("orders", 0), copied.run((7, 1), "orders", 0)), (tail, None));
        }
    }

    #[test]
    fn a_batch_stays_known_across_switches_until_its_producer_writes_again_or_has_given_up() {
        let mut first = Arrival::default();
        first.note_last_batch(Term::FIRST, (7, 0), &orders(), LastBatch::new(19, 5));
        let known = |arrival: &Arrival| arrival.copied.iter().find_map(|one| one.run((7, 0), "orders", 0));
        let [mut second, mut third, mut late] = [(); 3].map(|()| Arrival::default());
        second.keep_batches_of(&first, 1_000);
        third.keep_batches_of(&second, 2_000);
        late.keep_batches_of(&second, SEQUENCES_MS);
        assert_eq!((known(&third), known(&late)), (Some((LastBatch::new(19, 5), i32::MAX)), None));
        let term = Term::new(2);
        third.note_last_batch(term, (term.real_producer(7), 0), &orders(), LastBatch::new(29, 6));
        assert_eq!(known(&third), None);
    }
}

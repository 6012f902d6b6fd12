//! Which topics there are, and how the load is spread over their partitions.

use serde::Serialize;

use crate::random::Random;

/// The partition of rank `r` has the weight `1 / (r + FLATTENING)`.
const FLATTENING: f64 = 10.0;
/// Latency is measured in so many of the busiest partitions, and in about so many of the others.
const SAMPLE: (usize, usize) = (16, 48);

/// The topics of the source and their batches. The compacted topics are the first, and the transactional ones the last.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Traffic {
    pub topics: usize,
    /// Of each topic.
    pub partitions: i32,
    pub compacted_topics: usize,
    pub transactional_topics: usize,
    /// A batch has between one record and this many.
    pub batch_records: u64,
    pub record_size: usize,
    pub seed: u64,
}

/// Draws partitions by their weights.
pub(super) struct Skew {
    /// Each partition with the sum of the weights up to it.
    partitions: Vec<(i32, f64)>,
    /// The part of the whole load that these partitions get.
    pub(super) share: f64,
}

impl Traffic {
    /// All partitions, numbered through the topics, with the busiest first.
    fn ranked(&self) -> Vec<i32> {
        let mut ranked: Vec<i32> = (0..self.topics as i32 * self.partitions).collect();
        let mut random = Random::new(self.seed);
        for last in (1..ranked.len()).rev() {
            ranked.swap(last, random.bits() as usize % (last + 1));
        }
        ranked
    }

    /// The partitions in which latency is measured, in ascending order.
    pub(super) fn sample(&self) -> Vec<i32> {
        let ranked = self.ranked();
        let (busiest, others) = ranked.split_at(SAMPLE.0.min(ranked.len()));
        let others = others.iter().step_by(others.len().div_ceil(SAMPLE.1).max(1));
        let mut sample: Vec<i32> = busiest.iter().chain(others).copied().collect();
        sample.sort_unstable();
        sample
    }

    /// The load of the transactional topics, or of all others.
    pub(super) fn skew(&self, is_transactional: bool) -> Skew {
        let first_transactional = (self.topics - self.transactional_topics) as i32 * self.partitions;
        let (mut partitions, mut own, mut all) = (Vec::new(), 0.0, 0.0);
        for (rank, partition) in self.ranked().into_iter().enumerate() {
            let weight = 1.0 / (rank as f64 + FLATTENING);
            all += weight;
            if (partition >= first_transactional) == is_transactional {
                own += weight;
                partitions.push((partition, own));
            }
        }
        Skew { partitions, share: own / all }
    }
}

impl Skew {
    pub(super) fn draw(&self, random: &mut Random) -> Option<i32> {
        let point = (random.bits() >> 11) as f64 / (1_u64 << 53) as f64 * self.partitions.last()?.1;
        let place = self.partitions.partition_point(|(_, sum)| *sum < point);
        Some(self.partitions.get(place)?.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TRAFFIC: Traffic = Traffic {
        topics: 100,
        partitions: 20,
        compacted_topics: 10,
        transactional_topics: 10,
        batch_records: 5,
        record_size: 245,
        seed: 1,
    };

    #[test]
    fn the_busiest_tenth_of_the_partitions_gets_57_percent() {
        let traffic = Traffic { transactional_topics: 0, ..TRAFFIC };
        let (skew, busiest, mut random) = (traffic.skew(false), &traffic.ranked()[..200], Random::new(2));
        let drawn = (0..10_000).filter_map(|_| skew.draw(&mut random));
        let count = drawn.filter(|partition| busiest.contains(partition)).count();
        assert!((5_500..6_000).contains(&count), "{count}");
        assert_eq!(traffic.skew(true).draw(&mut random), None);
    }

    #[test]
    fn the_sample_has_every_kind_of_topic() {
        let sample = TRAFFIC.sample();
        assert_eq!(sample.len(), 64);
        assert!(sample[0] < 200 && sample[63] >= 1_800, "{sample:?}");
    }
}

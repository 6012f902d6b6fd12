//! The partition of a record (`BuiltInPartitioner`): by the hash of its key, or without a key the same one for about a
//! batch (KIP-794). Random numbers are arguments.

/// The partition of a key, as Kafka's producers choose it.
pub fn partition_for_key(key: &[u8], partitions: usize) -> i32 {
    as_partition(positive(murmur2(key)) % partitions.max(1))
}

const SEED: u32 = 0x9747_b28c;
const MULTIPLIER: u32 = 0x5bd1_e995;

/// `Utils.murmur2`.
fn murmur2(key: &[u8]) -> i32 {
    let mut hash = SEED ^ key.len() as u32;
    let (words, rest) = key.as_chunks();
    for word in words {
        let mut word = u32::from_le_bytes(*word).wrapping_mul(MULTIPLIER);
        word ^= word >> 24;
        hash = hash.wrapping_mul(MULTIPLIER) ^ word.wrapping_mul(MULTIPLIER);
    }
    if !rest.is_empty() {
        for (index, byte) in rest.iter().enumerate() {
            hash ^= u32::from(*byte) << (8 * index);
        }
        hash = hash.wrapping_mul(MULTIPLIER);
    }
    hash ^= hash >> 13;
    hash = hash.wrapping_mul(MULTIPLIER);
    (hash ^ (hash >> 15)).cast_signed()
}

/// Without the sign bit (`Utils.toPositive`).
fn positive(number: i32) -> usize {
    (number & i32::MAX) as usize
}

fn as_partition(index: usize) -> i32 {
    i32::try_from(index).unwrap_or(i32::MAX)
}

/// Partitions for records without a key.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Choices<'a> {
    /// Those with a leader.
    pub(crate) available: &'a [i32],
    /// The number of all partitions.
    pub(crate) all: usize,
}

/// The current partition for records without a key, of one topic.
#[derive(Debug)]
pub(crate) struct StickyPartition {
    batch_size: usize,
    current: Option<(i32, usize)>,
    /// Partitions with cumulative weights.
    load: Option<Vec<(usize, i32)>>,
}

impl StickyPartition {
    /// The partition changes after `batch_size` bytes.
    pub(crate) fn new(batch_size: usize) -> Self {
        Self { batch_size: batch_size.max(1), current: None, load: None }
    }

    /// The partition for the next record.
    pub(crate) fn current(&mut self, choices: Choices<'_>, random: i32) -> i32 {
        let next = self.current.map_or_else(|| self.draw(choices, random), |(partition, _)| partition);
        self.current.get_or_insert((next, 0)).0
    }

    /// A record was appended. The partition changes when the batch is full, or after twice `batch_size`.
    pub(crate) fn on_appended(
        &mut self,
        bytes: usize,
        batch_is_full: bool,
        choices: Choices<'_>,
        random: i32,
    ) {
        let Some((partition, produced)) = self.current else { return };
        let produced = produced + bytes;
        let enough = produced >= self.batch_size && batch_is_full || produced >= 2 * self.batch_size;
        self.current = Some(match enough {
            true => (self.draw(choices, random), 0),
            false => (partition, produced),
        });
    }

    fn draw(&self, choices: Choices<'_>, random: i32) -> i32 {
        let random = positive(random);
        if let Some(load) = &self.load {
            let total = load.last().map_or(1, |(sum, _)| *sum);
            let drawn = load.partition_point(|(sum, _)| *sum <= random % total);
            return load.get(drawn).map_or(0, |(_, partition)| *partition);
        }
        match choices.available {
            [] => as_partition(random % choices.all.max(1)),
            available => available[random % available.len()],
        }
    }

    /// Sets the number of queued batches of each available partition, out of `all`. The fewer, the more often it is
    /// chosen.
    pub(crate) fn set_load(&mut self, queues: &[(i32, usize)], all: usize) {
        let longest = queues.iter().map(|(_, length)| *length).max().unwrap_or(0);
        let all_equal = queues.iter().all(|(_, length)| *length == longest);
        if queues.is_empty() || all < 2 || (all_equal && queues.len() == all) {
            self.load = None;
            return;
        }
        let sums = queues.iter().scan(0, |sum, (partition, length)| {
            *sum += longest + 1 - length;
            Some((*sum, *partition))
        });
        self.load = Some(sums.collect());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TABLE: &str = include_str!("../../tests/partitioner/partitions-4.3.1.tsv");

    fn bytes(hex: &str) -> Vec<u8> {
        let pairs = hex.as_bytes().chunks(2).map(|pair| std::str::from_utf8(pair).expect("hex"));
        pairs.map(|pair| u8::from_str_radix(pair, 16).expect("hex")).collect()
    }

    fn number<T: std::str::FromStr<Err: std::fmt::Debug>>(text: &str) -> T {
        text.parse().expect("a number")
    }

    #[test]
    fn choices_are_kafkas() {
        let mut sticky = StickyPartition::new(1);
        let mut available = Vec::new();
        let mut seen = 0;
        for line in TABLE.lines() {
            let fields: Vec<&str> = line.split('\t').collect();
            let choices = Choices { available: &available, all: available.len() };
            match fields[..] {
                ["hash", key, hash] => assert_eq!(murmur2(&bytes(key)), number::<i32>(hash), "{key}"),
                ["key", key, partitions, partition] => {
                    assert_eq!(partition_for_key(&bytes(key), number(partitions)), number::<i32>(partition));
                }
                ["topic", batch_size, partitions] => {
                    sticky = StickyPartition::new(number(batch_size));
                    available = (0..number(partitions)).collect();
                }
                ["load", sizes, length] => {
                    let sizes = sizes.split(',').map(number::<usize>);
                    let queues: Vec<(i32, usize)> = (0..).zip(sizes).take(number(length)).collect();
                    sticky.set_load(&queues, available.len());
                }
                ["append", size, may_switch, random, partition, next] => {
                    let random = number(random);
                    assert_eq!(sticky.current(choices, random), number::<i32>(partition), "{line}");
                    sticky.on_appended(number(size), may_switch == "true", choices, random);
                    assert_eq!(sticky.current(choices, random), number::<i32>(next), "{line}");
                }
                _ => panic!("{line}"),
            }
            seen += 1;
        }
        assert!(seen > 1_000, "{seen} lines");
    }

    #[test]
    fn without_a_leader_any_partition_is_taken() {
        let mut sticky = StickyPartition::new(100);
        assert_eq!(sticky.current(Choices { available: &[], all: 3 }, 7), 1);
    }
}

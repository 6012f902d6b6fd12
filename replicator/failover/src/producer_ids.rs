//! Keeps the producer ids of two clusters apart.
//!
//! An idempotent producer keeps its id when its client moves to another cluster (KIP-899). If that cluster hands the same id
//! to a new producer, a broker takes the batches of one for duplicates of the other's: it acknowledges them and writes nothing.
//! So before a side opens, its brokers use up the ids that producers of the other side hold.

use std::collections::BTreeSet;

/// Kafka's controller gives a broker this many ids at a time.
const BLOCK: i64 = 1_000;
/// Covers producers that started after the ids were last read.
const MARGIN: i64 = 200;
/// Each id costs one request, so ids further ahead than this are not used up. A cluster does not reach them soon.
const FURTHEST: i64 = 20 * BLOCK;

/// The blocks that contain these producer ids.
pub fn blocks_of(ids: impl IntoIterator<Item = i64>) -> BTreeSet<i64> {
    ids.into_iter().filter(|id| *id >= 0).map(|id| id / BLOCK).collect()
}

/// How many more ids a broker that has just handed out `last` must use up.
pub fn ids_to_use_up(last: i64, blocks_in_use: &BTreeSet<i64>) -> i64 {
    let ends = blocks_in_use
        .iter()
        .map(|block| block.saturating_add(1).saturating_mul(BLOCK).saturating_add(MARGIN));
    ends.map(|end| end.saturating_sub(last))
        .filter(|distance| (1..=FURTHEST).contains(distance))
        .max()
        .unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_broker_passes_the_ids_that_it_would_hand_out_soon() {
        for (last, in_use, expected) in [
            (3, &[][..], 0),
            (3, &[0, 7], 1_197),
            (3, &[5, 2_400], 3_197),
            (1_200, &[5], 0),
            (3, &[5, 4_000_000, 1 << 41], 1_197),
            (3, &[-1], 0),
        ] {
            assert_eq!(
                ids_to_use_up(last, &blocks_of(in_use.iter().copied())),
                expected,
                "{last} {in_use:?}"
            );
        }
    }
}

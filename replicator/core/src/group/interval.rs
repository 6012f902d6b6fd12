//! How often groups are synced. Every round reads all committed offsets at both clusters, because Kafka does not tell which ones have
//! changed. A flow with very many offsets therefore syncs less often, and leaves its thread to the copy.

/// Up to this many committed offsets, the configured interval applies: 2,000 groups with 20 partitions each.
const USUAL_OFFSETS: u64 = 40_000;
/// Rounds of the usual size are cheap at this interval, so no more than this is multiplied.
const CHEAP_INTERVAL_MS: u64 = 5_000;

/// The time between the starts of two rounds, if the last one found this many committed offsets.
pub fn sync_interval_ms(configured_ms: u64, offsets: usize) -> u64 {
    let stretched = configured_ms.min(CHEAP_INTERVAL_MS).saturating_mul(offsets as u64) / USUAL_OFFSETS;
    configured_ms.max(stretched)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_interval_grows_with_the_offsets_beyond_the_usual_size() {
        for (configured_ms, offsets, expected) in [
            (5_000, 0, 5_000),
            (100, 40_000, 100),
            (5_000, 40_000, 5_000),
            (5_000, 60_000, 7_500),
            (5_000, 200_000, 25_000),
            (1_000, 200_000, 5_000),
            (10_000, 200_000, 25_000),
            (60_000, 200_000, 60_000),
        ] {
            assert_eq!(sync_interval_ms(configured_ms, offsets), expected, "{configured_ms} {offsets}");
        }
    }
}

//! How many fetch sessions read the partitions of a far leader.
//!
//! With little traffic, several sessions *repeat* each other: each shortens a record's wait for a request, and brings all records once
//! more. With much traffic, the partitions are *divided* among sessions, because a connection carries only as much in a round trip as the
//! broker's socket buffer holds.

pub(super) const MOST_REPEATING: usize = 4;
/// A repeating session is added for each such part of a round trip.
const INTERVAL_MS: u64 = 20;
/// Bytes a millisecond that the repeating sessions may cost.
const ADDITIONAL_RATE: u64 = 256;

const MOST_GROUPS: usize = 32;
/// What one session should carry in a round trip. It leaves room for bursts in Kafka's default socket buffer of 100 KiB.
const GROUP_BYTES: u64 = 56 << 10;
/// The traffic is measured over so many round trips, and for at least so many milliseconds.
const MEASURED: (u64, u64) = (4, 200);
/// Groups are merged only if fewer would have sufficed for this long.
const MERGE_AFTER_MS: u64 = 10_000;

/// The number of repeating sessions for a leader whose last response had `record_bytes`.
pub(super) fn repeating_count(round_trip_ms: u64, record_bytes: usize) -> usize {
    let affordable = round_trip_ms.saturating_mul(ADDITIONAL_RATE) / record_bytes.max(1) as u64;
    (1 + affordable.min(round_trip_ms / INTERVAL_MS)).min(MOST_REPEATING as u64) as usize
}

/// Divides the partitions of one leader into as many groups as their traffic needs.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Division {
    /// There are two to the power of this many groups, so that a change moves only half of the partitions.
    bits: u32,
    measured_since_ms: u64,
    measured_bytes: u64,
    /// Since when fewer groups would have sufficed, and the most that were needed in that time.
    spare: Option<(u64, u32)>,
}

impl Division {
    pub(super) fn groups(self) -> usize {
        1 << self.bits
    }

    /// The index is hashed, because a leader often has exactly every second or fourth partition.
    pub(super) fn group_of(self, index: usize) -> usize {
        let hash = (index as u64).wrapping_mul(0x9E37_79B9_7F4A_7C15);
        hash.reverse_bits() as usize & (self.groups() - 1)
    }

    /// A response brought `bytes` of records. The sessions may use `connections` at once. Returns whether the groups changed.
    pub(super) fn on_response(
        &mut self,
        bytes: usize,
        round_trip_ms: u64,
        connections: usize,
        now_ms: u64,
    ) -> bool {
        self.measured_bytes += bytes as u64;
        let elapsed_ms = now_ms.saturating_sub(self.measured_since_ms);
        if elapsed_ms < (MEASURED.0 * round_trip_ms).max(MEASURED.1) {
            return false;
        }
        let round_trip_bytes = std::mem::take(&mut self.measured_bytes) * round_trip_ms / elapsed_ms;
        self.measured_since_ms = now_ms;
        let allowed = connections.clamp(1, MOST_GROUPS).ilog2();
        let bits_for = |bytes: u64| bytes.div_ceil(GROUP_BYTES).next_power_of_two().ilog2().min(allowed);
        // Merged groups must have room left, or traffic near a limit would divide them again at once.
        let (needed, ample) = (bits_for(round_trip_bytes), bits_for(round_trip_bytes + round_trip_bytes / 3));
        let before = self.bits;
        self.bits = self.bits.clamp(needed, allowed);
        let (since_ms, most) = self.spare.unwrap_or((now_ms, 0));
        self.spare = (ample < self.bits).then_some((since_ms, most.max(ample)));
        if let Some((_, most)) = self.spare.take_if(|_| now_ms >= since_ms + MERGE_AFTER_MS) {
            self.bits = most.min(allowed);
        }
        self.bits != before
    }
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use super::*;

    #[test]
    fn far_leaders_with_little_traffic_get_more_sessions() {
        for (round_trip_ms, bytes, count) in
            [(19, 0, 1), (20, 0, 2), (100, 3_000, 4), (100, 25_600, 2), (100, 25_601, 1)]
        {
            assert_eq!(repeating_count(round_trip_ms, bytes), count, "{round_trip_ms} ms, {bytes} bytes");
        }
    }

    /// The number of groups after round trips of 100 ms, in each of which `kib` arrive.
    fn groups_after(
        division: &mut Division,
        round_trips: Range<u64>,
        kib: usize,
        connections: usize,
    ) -> usize {
        for round_trip in round_trips {
            division.on_response(kib << 10, 100, connections, round_trip * 100);
        }
        division.groups()
    }

    #[test]
    fn the_groups_follow_the_traffic_within_the_allowed_connections() {
        for (kib, connections, groups) in [
            (0, 33, 1),
            (56, 33, 1),
            (57, 33, 2),
            (340, 33, 8),
            (9_000, 99, 32),
            (9_000, 7, 4),
            (9_000, 0, 1),
        ] {
            let found = groups_after(&mut Division::default(), 1..9, kib, connections);
            assert_eq!(found, groups, "{kib} KiB, {connections} connections");
        }
    }

    #[test]
    fn groups_are_merged_slowly_unless_connections_are_missing() {
        let mut division = Division::default();
        assert_eq!(groups_after(&mut division, 1..9, 800, 33), 16);
        assert_eq!(groups_after(&mut division, 9..50, 160, 33), 16);
        assert_eq!(groups_after(&mut division, 50..120, 1, 33), 4);
        assert_eq!(groups_after(&mut division, 120..125, 1, 2), 2);
        assert_eq!(groups_after(&mut division, 125..400, 1, 33), 1);
    }

    #[test]
    fn a_leader_of_every_nth_partition_has_even_groups() {
        let division = Division { bits: 3, ..Division::default() };
        for brokers in 1..=16 {
            let mut sizes = [0; 8];
            (0..400).for_each(|partition| sizes[division.group_of(partition * brokers)] += 1);
            assert!(sizes.iter().all(|size| (40..=60).contains(size)), "{brokers} brokers: {sizes:?}");
        }
    }
}

//! How many fetch sessions read the same partitions. Each shortens a record's wait for a request, and brings all records once more.

pub const MOST_SESSIONS: usize = 4;
/// One is added for each such part of a round trip.
const INTERVAL_MS: u64 = 20;
/// Bytes a millisecond that the additional ones may cost.
const ADDITIONAL_RATE: u64 = 256;

/// For a leader whose last response had `record_bytes`.
pub fn session_count(round_trip_ms: u64, record_bytes: usize) -> usize {
    let affordable = round_trip_ms.saturating_mul(ADDITIONAL_RATE) / record_bytes.max(1) as u64;
    (1 + affordable.min(round_trip_ms / INTERVAL_MS)).min(MOST_SESSIONS as u64) as usize
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn far_leaders_with_little_traffic_get_more_sessions() {
        for (round_trip_ms, bytes, count) in
            [(19, 0, 1), (20, 0, 2), (100, 3_000, 4), (100, 25_600, 2), (100, 25_601, 1)]
        {
            assert_eq!(session_count(round_trip_ms, bytes), count, "{round_trip_ms} ms, {bytes} bytes");
        }
    }
}

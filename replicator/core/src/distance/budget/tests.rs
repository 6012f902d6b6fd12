//! Budgets on simulated lines.

use super::*;
use crate::distance::Sent;

const MIB: usize = 1 << 20;

fn defaults() -> Bounds {
    let limit = |value| Limit { value, is_set: false };
    Bounds {
        memory_bytes: limit(24 * MIB),
        fetch_bytes: limit(4 * MIB),
        partition_fetch_bytes: limit(MIB),
        requests_in_flight: limit(5),
        extra_connections: 64,
        shards: 1,
    }
}

/// Rates in MiB/s.
#[derive(Clone, Copy, Debug)]
struct Line {
    round_trip_ms: u64,
    rate: f64,
    connection_rate: f64,
}

/// Fetches for two minutes: the rate of the second one, and the most MiB in flight.
fn fetch(bounds: Bounds, line: Line) -> (f64, usize) {
    let mut budget = Budget::new(bounds);
    budget.source.round_trip_ms = line.round_trip_ms;
    let mut requests: Vec<(u64, Sent, usize)> = Vec::new();
    let (mut usage, mut free_at_ms, mut received, mut most) = (Usage::default(), 0.0_f64, 0, 0);
    for now_ms in 0..120_000 {
        for (_, sent, bytes) in requests.extract_if(.., |(due_ms, ..)| *due_ms <= now_ms) {
            budget.source.on_response(sent, bytes, now_ms);
            usage.range_fetches -= bytes;
            received += if now_ms >= 60_000 { bytes } else { 0 };
        }
        let bytes = budget.range_bytes(128 << 10);
        let time_ms = |rate: f64| bytes as f64 / MIB as f64 / rate * 1_000.0;
        while requests.len() < budget.extra_connections() && budget.allows(FetchKind::Ahead, usage, bytes) {
            free_at_ms = free_at_ms.max(now_ms as f64) + time_ms(line.rate);
            let slowest_ms = now_ms + time_ms(line.connection_rate) as u64;
            let due_ms = slowest_ms.max(free_at_ms as u64 + line.round_trip_ms);
            requests.push((due_ms, budget.source.on_request(now_ms), bytes));
            usage.range_fetches += bytes;
        }
        most = most.max(usage.range_fetches);
    }
    (received as f64 / MIB as f64 / 60.0, most / MIB)
}

#[test]
fn lines_are_filled_without_much_more_memory_than_they_need() {
    // Round trip, rates of the line and of a connection; the least rate and the most memory that are expected.
    for (round_trip_ms, rate, connection_rate, least_rate, most_memory) in [
        (100, 1_190.0, 1_190.0, 1_150.0, 192),
        (100, 119.0, 119.0, 115.0, 48),
        (10, 1_190.0, 1_190.0, 1_150.0, 48),
        (200, 1.0, 1.0, 0.9, 10),
        // Kafka's default socket buffers: all connections are needed.
        (100, 1_190.0, 1.0, 60.0, 128),
    ] {
        let line = Line { round_trip_ms, rate, connection_rate };
        let (rate, memory) = fetch(defaults(), line);
        assert!(rate >= least_rate && memory <= most_memory, "{line:?}: {rate} MiB/s, {memory} MiB");
    }
}

#[test]
fn limits_that_are_set_hold() {
    let set = |value| Limit { value, is_set: true };
    let line = Line { round_trip_ms: 100, rate: 1_190.0, connection_rate: 1_190.0 };
    assert_eq!(fetch(Bounds { memory_bytes: set(24 * MIB), ..defaults() }, line).1, 18);
    assert_eq!(Budget::new(Bounds { fetch_bytes: set(MIB), ..defaults() }).range_bytes(MIB), MIB);
    assert_eq!(Budget::new(Bounds { partition_fetch_bytes: set(MIB), ..defaults() }).range_bytes(MIB), MIB);
    assert_eq!(Budget::new(defaults()).range_bytes(MIB), 8 * MIB);
}

#[test]
fn near_clusters_keep_the_default_at_any_rate() {
    let mut budget = Budget::new(defaults());
    budget.target.round_trip_ms = 4;
    let sent = budget.target.on_request(0);
    budget.target.on_response(sent, 100 * MIB, 4);
    assert_eq!(budget.memory_bytes(), 24 * MIB);
}

#[test]
fn ranges_that_wait_never_block_what_they_wait_for() {
    let mut budget = Budget::new(defaults());
    budget.source.round_trip_ms = 100;
    let usage = Usage { out_of_order: 150 * MIB, held: MIB, ..Usage::default() };
    let kinds = [FetchKind::Session, FetchKind::Next, FetchKind::Ahead];
    assert_eq!(kinds.map(|kind| budget.allows(kind, usage, MIB)), [true, true, false]);
}

#[test]
fn shards_share_the_connections() {
    for (extra_connections, shards, each) in [(64, 1, 64), (64, 12, 5), (64, 100, 4), (2, 12, 2), (0, 1, 0)] {
        assert_eq!(Budget::new(Bounds { extra_connections, shards, ..defaults() }).extra_connections(), each);
    }
}

//! Logs of any shape are read whole and in order; even ones with few round trips and little overlap.

use bytes::Bytes;
use proptest::prelude::*;
use strait_wire::batch::{BatchBuilder, Compression, Stamp};

use super::*;

#[derive(Clone, Copy, Debug, PartialEq)]
struct Batch {
    first: i64,
    next: i64,
    bytes: usize,
}

/// From the offsets missing before each batch, its offsets and its bytes.
fn log_of(shapes: impl IntoIterator<Item = (i64, i64, usize)>) -> Vec<Batch> {
    let mut next = 0;
    let batches = shapes.into_iter().map(|(hole, offsets, bytes)| {
        next += hole + offsets;
        Batch { first: next - offsets, next, bytes }
    });
    batches.collect()
}

/// As a broker: whole batches within the size, and at least one.
fn respond(log: &[Batch], range: Range) -> Option<(Extent, Vec<Batch>)> {
    let mut bytes = 0;
    let fitting = log.iter().filter(|batch| batch.next > range.offset).take_while(|batch| {
        bytes += batch.bytes;
        bytes == batch.bytes || bytes <= range.max_bytes
    });
    let batches: Vec<Batch> = fitting.copied().collect();
    let sizes = batches.iter().map(|batch| batch.bytes);
    let (first, next) = (batches.first()?.first.min(range.offset), batches.last()?.next);
    Some((Extent { first, next, bytes: sizes.clone().sum(), largest_batch: sizes.max()? }, batches))
}

/// Reads with 16 requests in flight. `choices` say which is answered next, and whether without a batch. Gives what
/// was read, the round trips, and the bytes that were requested.
fn read(log: &[Batch], max_bytes: usize, choices: &[(usize, bool)]) -> (Vec<Batch>, u32, usize) {
    let end = log.last().map_or(0, |batch| batch.next);
    let (mut ahead, mut in_flight, mut read) = (ReadAhead::<Vec<Batch>>::new(None), Vec::new(), Vec::new());
    let (mut position, mut request, mut round, mut requested) = (0, 0, 0, 0);
    let mut choices = choices.iter().copied();
    while position < end || !in_flight.is_empty() {
        while in_flight.len() < 16
            && position < end
            && let Some(range) = ahead.next_range(position, end, max_bytes)
        {
            assert!(range.max_bytes <= max_bytes && (position..end).contains(&range.offset), "{range:?}");
            (request, requested) = (request + 1, requested + range.max_bytes);
            ahead.on_sent(request, range);
            in_flight.push((request, range, round + 1));
        }
        assert!(!in_flight.is_empty() && request < 100_000, "no progress at {position}: {ahead:?}");
        let (choice, is_empty) = choices.next().unwrap_or_default();
        let (answered, range, due) = in_flight.remove(choice % in_flight.len());
        round = due.max(round);
        ahead.on_response(answered, respond(log, range).filter(|_| !is_empty));
        while let Some(batches) = ahead.response_at(position) {
            read.extend(batches.iter().copied().filter(|batch| batch.next > position));
            position = read.last().map_or(position, |batch| batch.next);
        }
    }
    assert!(ahead.is_empty() && ahead.received_bytes() == 0, "{ahead:?}");
    (read, round, requested)
}

#[test]
fn usual_logs_are_read_in_parallel_with_little_overlap() {
    let even = log_of((0..5_000).map(|_| (0, 100, 10_000)));
    let varying = log_of((0..5_000).map(|at| (0, 80 + at * 7_919 % 41, 10_000)));
    let compacted = log_of((0..5_000).map(|at| (at * 7_919 % 997, 100, 10_000)));
    for (log, most_overlap) in [(even, 0.08), (varying, 0.15), (compacted, 0.35)] {
        let (batches, round_trips, requested) = read(&log, 160_000, &[]);
        assert_eq!(batches, log);
        // One after the other it takes 313.
        assert!(round_trips <= 32, "{round_trips} round trips");
        let overlap = requested as f64 / 50_000_000.0 - 1.0;
        assert!(overlap <= most_overlap, "{overlap} of at most {most_overlap}");
    }
}

#[test]
fn the_extent_has_whole_batches_only() {
    let batch = |offset| {
        let mut builder = BatchBuilder::new(Compression::None, 0);
        (0..10).for_each(|_| builder.push(0, None, None, &[]));
        builder.finish(Stamp::NONE, offset).expect("a batch").bytes().clone()
    };
    let size = batch(0).len();
    let records = Bytes::from([batch(10), batch(30), batch(40).slice(..size - 1)].concat());
    let extent = |first| Some(Extent { first, next: 40, bytes: 2 * size, largest_batch: size });
    assert_eq!(Extent::of(15, records.clone()), extent(10));
    assert_eq!(Extent::of(5, records.clone()), extent(5), "compaction removed 5 to 9");
    assert_eq!(Extent::of(10, records.slice(..size - 1)), None);
    assert_eq!(Extent::of(10, Bytes::from(vec![0xff; 100])), None);
}

proptest! {
    #[test]
    fn every_batch_is_read_once_and_in_order(
        stretches in proptest::collection::vec(
            (prop_oneof![Just(0), 0..5_000_i64], 1..500_i64, 70..20_000_usize, 1..60_usize),
            1..12,
        ),
        max_bytes in 1_000..200_000_usize,
        choices in proptest::collection::vec((0..16_usize, proptest::bool::weighted(0.1)), 0..300),
    ) {
        let shapes = stretches.into_iter().flat_map(|(hole, offsets, bytes, count)| vec![(hole, offsets, bytes); count]);
        let log = log_of(shapes);
        prop_assert_eq!(read(&log, max_bytes, &choices).0, log);
    }
}

#[test]
fn a_small_backlog_of_unknown_size_leaves_room_for_others_in_its_request() {
    for (end, expected_bytes) in [(130, 30 << 10), (100_000, 1 << 20)] {
        let range = ReadAhead::<()>::new(None).next_range(100, end, 1 << 20).expect("a range");
        assert_eq!((range.expected_bytes, range.max_bytes), (expected_bytes, 1 << 20));
    }
}

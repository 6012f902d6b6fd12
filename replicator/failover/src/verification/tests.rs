//! Comparisons by table and by seed: what was changed at the target is found, whatever batches both sides have, and nothing else.

use bytes::Bytes;
use proptest::prelude::*;
use strait_wire::batch::{BatchBuilder, ClosedBatch, Compression, Stamp};

use super::DifferenceKind::{Altered, Doubled, Extra, Lost, Reordered};
use super::*;

/// A record as its number; equal numbers are equal records.
type Records = Vec<u32>;

/// Encodes records in batches of these sizes, one after the other.
fn batches(records: &[u32], from: i64, sizes: &[usize], codec: Compression) -> Vec<ClosedBatch> {
    let (mut batches, mut rest, mut offset) = (Vec::new(), records, from);
    for size in sizes.iter().cycle() {
        if rest.is_empty() {
            break;
        }
        let (now, later) = rest.split_at(rest.len().min((*size).max(1)));
        let mut builder = BatchBuilder::new(codec, i64::from(now[0]));
        for number in now {
            let key = Bytes::from((number % 1_000).to_string());
            let value = Bytes::from(format!("value of record {number}"));
            builder.push(i64::from(*number), Some(&key), Some(&value), &[]);
        }
        let producer = Stamp { producer_id: from, producer_epoch: 0, base_sequence: 0, transactional: false };
        batches.push(builder.finish(producer, offset).expect("a batch"));
        (rest, offset) = (later, offset + now.len() as i64);
    }
    batches
}

/// Source offsets begin at 0, those of the target at 1,000,000.
const TARGET: i64 = 1_000_000;

struct Compared {
    tally: Tally,
    /// How often it was asked for a place.
    places: usize,
}

/// Compares, as a reader of both logs does; `place` says where both belong together.
fn compare_with(
    rules: Rules,
    (source, target): (Vec<ClosedBatch>, Vec<ClosedBatch>),
    ends: (i64, i64),
    place: impl Fn((i64, i64)) -> Option<(i64, i64)>,
) -> Compared {
    let mut comparison = Comparison::new(rules, 0..ends.0, TARGET..ends.1, Tally::default());
    let (mut source, mut target) = (source.into_iter(), target.into_iter());
    let mut places = 0;
    loop {
        match comparison.advance().expect("batches of ours") {
            Need::Source => match source.next() {
                Some(batch) => comparison.give(End::Source, batch),
                None => comparison.complete(End::Source),
            },
            Need::Target => match target.next() {
                Some(batch) => comparison.give(End::Target, batch),
                None => comparison.complete(End::Target),
            },
            Need::MatchingOffsets => {
                places += 1;
                match place(comparison.next()) {
                    Some((source, target)) => comparison.realign(source, target, true),
                    None => comparison.resume(),
                }
            }
            Need::Nothing => break,
        }
    }
    assert_eq!(comparison.position(), Some(ends));
    Compared { tally: comparison.tally(), places }
}

fn compare(source: &[u32], target: &[u32]) -> Tally {
    let rules = Rules::default();
    let ends = (source.len() as i64, TARGET + target.len() as i64);
    let sides = (
        batches(source, 0, &[7, 30, 1], Compression::Lz4),
        batches(target, TARGET, &[30, 7, 200], Compression::Lz4),
    );
    compare_with(rules, sides, ends, |_| None).tally
}

/// Kind, source offset, target offset and count.
type Named = (DifferenceKind, i64, i64, u64);

fn named(tally: &Tally) -> Vec<Named> {
    let named = tally.differences.named.iter();
    named.map(|one| (one.kind, one.source_offset, one.target_offset - TARGET, one.records)).collect()
}

fn numbers(count: u32) -> Records {
    (0..count).collect()
}

#[test]
fn each_kind_is_named_with_both_offsets() {
    let source = numbers(5_000);
    let mut target = source.clone();
    target.swap(4_000, 4_001);
    target[3_000] = 77_777;
    target.insert(2_001, 2_000);
    target.remove(1_000);
    let tally = compare(&source, &target);
    assert_eq!(
        named(&tally),
        [
            (Lost, 1_000, 1_000, 1),
            (Doubled, 2_000, 2_000, 1),
            (Altered, 3_000, 3_000, 1),
            (Reordered, 4_000, 4_001, 1),
            (Reordered, 4_001, 4_000, 1),
        ]
    );
    assert_eq!((tally.source_records, tally.target_records), (5_000, 5_000));
    let times = &tally.times.buckets[0];
    assert_ne!(times.source_checksum, times.target_checksum);
}

#[test]
fn what_moved_far_is_reordered() {
    let source = numbers(5_000);
    let mut target = source.clone();
    target.swap(100, 4_900);
    assert_eq!(named(&compare(&source, &target)), [(Reordered, 100, 4_900, 1), (Reordered, 4_900, 100, 1)]);
    let mut target = source.clone();
    let moved = target.remove(100);
    target.insert(4_000, moved);
    assert_eq!(named(&compare(&source, &target)), [(Reordered, 100, 4_000, 1)]);
}

#[test]
fn ends_and_ranges_count() {
    let source = numbers(1_000);
    let table: [(&[u32], &[Named]); 5] = [
        (&source, &[]),
        (&source[1..], &[(Lost, 0, 0, 1)]),
        (&source[..900], &[(Lost, 900, 900, 100)]),
        (&[], &[(Lost, 0, 0, 1_000)]),
        (&[&source[..], &[70_000, 70_001]].concat(), &[(Extra, 1_000, 1_000, 2)]),
    ];
    for (target, expected) in table {
        assert_eq!(named(&compare(&source, target)), expected);
    }
}

#[test]
fn the_same_bytes_are_not_opened() {
    let records = numbers(1_000);
    let sizes = [10, 100];
    let mut source = batches(&records, 0, &sizes, Compression::Zstd);
    let mut target = batches(&records, TARGET, &sizes, Compression::Zstd);
    // Neither can be read, which only who opens them sees.
    for batches in [&mut source, &mut target] {
        let mut bytes = batches[3].bytes().to_vec();
        let end = bytes.len();
        bytes[end - 20..].fill(0xff);
        batches[3] = ClosedBatch::new(bytes.into()).expect("its header is fine");
    }
    let compared = compare_with(Rules::default(), (source, target), (1_000, TARGET + 1_000), |_| None);
    assert_eq!((compared.tally.source_records, compared.tally.differences.records()), (1_000, 0));
    let times = &compared.tally.times.buckets[0];
    assert_eq!(times.source_checksum, times.target_checksum);
}

#[test]
fn a_long_repetition_needs_a_place() {
    let source = numbers(150_000);
    let target = [&source[..100_000], &source[..]].concat();
    let sides = (
        batches(&source, 0, &[1_000], Compression::None),
        batches(&target, TARGET, &[900], Compression::None),
    );
    let ends = (150_000, TARGET + 250_000);
    let place = |(source, _)| Some((source, TARGET + 100_000 + source));
    let compared = compare_with(Rules::default(), sides, ends, place);
    assert_eq!(compared.places, 1);
    assert_eq!(named(&compared.tally), [(Doubled, 100_000, 100_000, 100_000)]);
}

#[test]
fn what_others_write_between_is_no_difference() {
    let source = numbers(10_000);
    let of_others = |index: u32| if index.is_multiple_of(3) { vec![500_000 + index] } else { Vec::new() };
    let mut target: Records =
        source.iter().flat_map(|number| [of_others(*number), vec![*number]].concat()).collect();
    target.retain(|number| *number != 5_000);
    let known = Known { has_other_writers: true, losses: Vec::new(), keeps_offsets: false };
    let rules = Rules { known, ..Rules::default() };
    let sides =
        (batches(&source, 0, &[100], Compression::None), batches(&target, TARGET, &[70], Compression::None));
    let ends = (10_000, TARGET + target.len() as i64);
    let tally = compare_with(rules, sides, ends, |_| None).tally;
    let named = named(&tally);
    assert_eq!((named.len(), named[0].0, named[0].1), (1, Lost, 5_000));
    assert_eq!(tally.other_records, 3_334);
}

#[test]
fn known_losses_are_no_differences() {
    let source = numbers(100);
    let target: Records =
        source.iter().copied().filter(|number| ![20, 21, 22, 50].contains(number)).collect();
    let known = Known { has_other_writers: false, losses: vec![(20, 22)], keeps_offsets: false };
    let sides =
        (batches(&source, 0, &[100], Compression::None), batches(&target, TARGET, &[100], Compression::None));
    let tally = compare_with(Rules { known, ..Rules::default() }, sides, (100, TARGET + 96), |_| None).tally;
    assert_eq!((named(&tally), tally.known_losses), (vec![(Lost, 50, 47, 1)], 3));
}

#[test]
fn a_doubled_record_is_recognized_in_batches_of_one() {
    let source = numbers(900);
    // The second original is among the records that were read ahead for the first.
    let mut target = source.clone();
    target.insert(130, 130);
    target.insert(100, 100);
    let sides =
        (batches(&source, 0, &[1], Compression::None), batches(&target, TARGET, &[1], Compression::None));
    let tally = compare_with(Rules::default(), sides, (900, TARGET + 902), |_| None).tally;
    assert_eq!(named(&tally), [(Doubled, 100, 101, 1), (Doubled, 130, 132, 1)]);
}

/// Changes at the target, far enough from each other, with what is to be found of each.
fn changed(source: &[u32], changes: &[(u8, u16)]) -> (Records, Vec<DifferenceKind>) {
    let (mut target, mut kinds, mut next) = (source.to_vec(), Vec::new(), source.len());
    for (kind, distance) in changes {
        let Some(at) = next.checked_sub(3 + usize::from(*distance)) else { break };
        kinds.push(match kind % 5 {
            0 => {
                target.remove(at);
                Lost
            }
            1 => {
                target.insert(at, target[at]);
                Doubled
            }
            2 => {
                target[at] += 1_000_000;
                Altered
            }
            3 => {
                target.swap(at, at + 1);
                Reordered
            }
            _ => {
                target.insert(at, 3_000_000);
                Extra
            }
        });
        next = at.saturating_sub(12);
    }
    kinds.sort_unstable();
    (target, kinds)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(300))]
    #[test]
    fn every_change_is_found_and_nothing_else(
        count in 20..3_000_u32,
        changes in proptest::collection::vec((any::<u8>(), 0..900_u16), 0..6),
        sizes in (proptest::collection::vec(1..200_usize, 1..5), proptest::collection::vec(1..200_usize, 1..5)),
        codecs in (0..3_usize, 0..3_usize),
    ) {
        let source = numbers(count);
        let (target, kinds) = changed(&source, &changes);
        let codec = |index| [Compression::None, Compression::Lz4, Compression::Zstd][index];
        let sides = (
            batches(&source, 0, &sizes.0, codec(codecs.0)),
            batches(&target, TARGET, &sizes.1, codec(codecs.1)),
        );
        let ends = (i64::from(count), TARGET + target.len() as i64);
        let tally = compare_with(Rules::default(), sides, ends, |_| None).tally;
        let mut found: Vec<DifferenceKind> = tally.differences.named.iter().map(|one| one.kind).collect();
        found.sort_unstable();
        // Both records of a swapped pair are named.
        let pair = |kind: &DifferenceKind| vec![*kind; if *kind == Reordered { 2 } else { 1 }];
        let expected: Vec<DifferenceKind> = kinds.iter().flat_map(pair).collect();
        prop_assert_eq!(found, expected, "{:?}", tally.differences);
        prop_assert_eq!(tally.source_records, u64::from(count));
    }
}

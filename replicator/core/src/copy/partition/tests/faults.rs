//! Whatever fails, the target gets each record once and in order: by seed, over origins and other writers.

use std::collections::BTreeMap;

use super::*;
use crate::offset_map::{Located, Translation};
use crate::offsets::{Downstream, Upstream};

/// A target that does what a broker does with sequences.
#[derive(Default)]
struct Target {
    /// Offsets and values that a reader sees.
    values: Vec<(i64, String)>,
    log_end: i64,
    producers: BTreeMap<i64, Producer>,
    batches: Vec<WrittenBatch>,
}

#[derive(Default)]
struct Producer {
    next_sequence: Option<i32>,
    last: Option<(i32, i64)>,
}

impl Target {
    fn produce(&mut self, outgoing: &Outgoing) -> BatchOutcome {
        let mut bytes = outgoing.batch.head.to_vec();
        bytes.extend_from_slice(&outgoing.batch.payload);
        let Some(Ok(Entry::Closed(batch))) = closed_batches(Bytes::from(bytes)).next() else {
            panic!("what the replicator sends is a batch");
        };
        batch.verify_crc().expect("the checksum is patched");
        let header = *batch.header();
        let base_offset = self.log_end;
        if header.producer_id >= 0 {
            let producer = self.producers.entry(header.producer_id).or_default();
            if let Some((last, base_offset)) = producer.last
                && last == header.base_sequence
            {
                return BatchOutcome::Acked { base_offset };
            }
            if producer.next_sequence.is_some_and(|next| next != header.base_sequence) {
                return BatchOutcome::Refused { code: ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER };
            }
            producer.last = Some((header.base_sequence, base_offset));
            producer.next_sequence = Some(header.base_sequence + header.records_count);
        }
        self.log_end += i64::from(header.records_count);
        let records = open(&batch, DecompressionLimit(1 << 20)).expect("readable");
        for (offset, record) in (base_offset..).zip(records) {
            let value = String::from_utf8(record.value.unwrap_or_default().to_vec()).expect("text");
            self.values.push((offset, value));
        }
        if let Some(origin) = identities().origin_of(header.producer_id) {
            let base_sequence = Sequence::new(header.base_sequence).expect("a sequence");
            let records = i64::from(header.records_count);
            self.batches.push(WrittenBatch { origin, base_sequence, base_offset, records });
        }
        BatchOutcome::Acked { base_offset }
    }

    fn tail(&self, with_batches: bool) -> TargetEnd {
        let identities = identities();
        let known = identities.producer_ids().filter_map(|(origin, id)| {
            let next = self.producers.get(&id)?.next_sequence?;
            Some((origin, Sequence::new(next)?))
        });
        let batches = with_batches.then(|| self.batches.clone());
        TargetEnd {
            sequences: known.collect(),
            log_end: self.log_end,
            batches,
            extent: None,
            ..TargetEnd::default()
        }
    }
}

struct Seed(u64);

impl Seed {
    fn below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % bound
    }
}

/// What a run mixes.
#[derive(Clone, Copy)]
struct Mix {
    origins: bool,
    other_writers: bool,
}

/// The origin of a source offset's record: stretches of 10, which batches do not cross.
fn origin_of(offset: i64, mix: Mix) -> Origin {
    if mix.origins && (offset / 10) % 3 == 1 { Origin(1) } else { Origin::SOURCE }
}

fn fetched(offset: i64, random: &mut Seed, mix: Mix) -> Prepared {
    let stretch_end = (offset / 10 + 1) * 10;
    let count = (1 + random.below(7) as i64).min(stretch_end - offset);
    Prepared { origin: origin_of(offset, mix), ..batch(offset, count) }
}

struct Run {
    target: Target,
    replicator: PartitionReplicator,
    random: Seed,
    stored: Position,
    now_ms: u64,
    mix: Mix,
    settings: Settings,
    /// What earlier instances counted.
    repeated: u64,
}

impl Run {
    fn new(seed: u64, mix: Mix, settings: Settings) -> Self {
        Self {
            target: Target::default(),
            replicator: PartitionReplicator::new(settings, position(0), false),
            random: Seed(seed),
            stored: position(0),
            now_ms: 0,
            mix,
            settings,
            repeated: 0,
        }
    }

    fn run_to_the_end(&mut self) {
        for _ in 0..20_000 {
            self.step();
            if self.replicator.position().source_offset == 200 {
                break;
            }
        }
        self.repeated += self.replicator.repeated();
    }

    fn step(&mut self) {
        self.now_ms += 1_000;
        if self.replicator.poll_target_end(self.now_ms) {
            let tail = self.target.tail(self.replicator.searches_batches());
            self.replicator.on_target_end(&tail, self.now_ms);
        }
        if let Some(offset) = self.replicator.fetch_offset()
            && offset < 200
        {
            let item = fetched(offset, &mut self.random, self.mix);
            let next = item.source_next;
            self.replicator.on_fetched(vec![item], next);
        }
        self.produce();
        if self.random.below(4) == 0 {
            let (position, chunks) = self.replicator.position_to_store();
            assert!(chunks.is_empty(), "too few runs for a chunk");
            self.stored = position;
        }
        if self.mix.other_writers && self.random.below(5) == 0 {
            self.target.log_end += 1 + self.random.below(3) as i64;
        }
        if self.random.below(10) == 0 {
            self.restart();
        }
    }

    fn produce(&mut self) {
        let sent: Vec<Outgoing> = std::iter::from_fn(|| send(&mut self.replicator)).collect();
        let mut lost = false;
        for outgoing in &sent {
            lost |= self.random.below(12) == 0;
            let outcome = if lost {
                if self.random.below(2) == 0 {
                    self.target.produce(outgoing);
                }
                BatchOutcome::Ambiguous
            } else {
                self.target.produce(outgoing)
            };
            self.replicator.on_outcome(outcome, self.now_ms);
        }
    }

    /// Killed and started again from what is stored.
    fn restart(&mut self) {
        self.repeated += self.replicator.repeated();
        self.replicator = PartitionReplicator::new(self.settings, self.stored.clone(), false);
    }
}

fn copy_through_faults(seed: u64, mix: Mix) {
    // Also with more batches in flight than a broker remembers.
    let window = if seed.is_multiple_of(2) { SETTINGS.window } else { 64 };
    let mut run = Run::new(seed, mix, Settings { window, ..SETTINGS });
    run.run_to_the_end();
    let expected: Vec<String> = (0..200).map(|offset: i64| offset.to_string()).collect();
    let (offsets, values): (Vec<i64>, Vec<String>) = run.target.values.into_iter().unzip();
    assert_eq!(values, expected, "seed {seed}");
    for (source, target) in (0..).zip(offsets) {
        let translated = run.replicator.map().locate(Upstream::offset(source));
        assert_eq!(
            translated,
            Located::Known(Translation::Exact(Downstream::offset(target))),
            "seed {seed}, {source}"
        );
    }
}

#[test]
fn each_record_arrives_once_and_in_order() {
    for seed in 0..500 {
        copy_through_faults(seed, Mix { origins: false, other_writers: false });
    }
}

#[test]
fn records_of_two_origins_arrive_once_and_in_order() {
    for seed in 0..500 {
        copy_through_faults(seed, Mix { origins: true, other_writers: false });
    }
}

#[test]
fn records_arrive_once_between_those_of_other_writers() {
    for seed in 0..500 {
        copy_through_faults(seed, Mix { origins: true, other_writers: true });
    }
}

#[test]
fn each_record_arrives_at_least_once_and_repetitions_are_counted() {
    let settings = Settings { delivery: Delivery::AtLeastOnce, ..SETTINGS };
    for seed in 0..500 {
        let mix = Mix { origins: false, other_writers: false };
        let mut run = Run::new(seed, mix, settings);
        run.run_to_the_end();
        let mut newest = -1;
        for (_, value) in &run.target.values {
            let value: i64 = value.parse().expect("a source offset");
            assert!(value <= newest + 1, "seed {seed}: {value} after {newest}");
            newest = newest.max(value);
        }
        assert_eq!(newest, 199, "seed {seed}");
        let repetitions = run.target.values.len() as u64 - 200;
        assert!(repetitions <= run.repeated, "seed {seed}: {repetitions} of {}", run.repeated);
        let values: BTreeMap<i64, String> = run.target.values.into_iter().collect();
        for source in 0..200_i64 {
            match run.replicator.map().locate(Upstream::offset(source)) {
                Located::Known(Translation::Exact(target)) => {
                    assert_eq!(values.get(&target.value()), Some(&source.to_string()), "seed {seed}");
                }
                other => panic!("seed {seed}: {source} is {other:?}"),
            }
        }
    }
}

//! Which batches of the source's idempotent producers lie before a position.
//!
//! Copies carry the flow's producer id, so the target cannot recognize a batch that its producer sends again after a failover. The
//! gateway does that with this table. Only the headers of batches are read for it.

use std::cmp::Reverse;
use std::collections::VecDeque;

use bytes::Bytes;
use strait_wire::batch::BatchHeader;

use super::Sequence;
use crate::state_record::StateRecordError;
use crate::state_record::codec::{Reader, Writer};

/// A position keeps the producers that wrote last. Each takes about 20 bytes.
const MOST_PRODUCERS: usize = 256;

/// The newest records of one producer in a partition. Their sequences have no gap, and all of them were copied.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ProducerRun {
    pub producer_id: i64,
    pub producer_epoch: i16,
    pub last_sequence: i32,
    /// How many they are, or `i32::MAX` for any more.
    pub records: i32,
    /// The source offset of the last one.
    pub last_offset: i64,
    /// The latest timestamp in the last batch.
    pub timestamp: i64,
}

impl ProducerRun {
    /// By then, a producer with default settings has had a response, or has given its batch up.
    pub const KEPT_MS: i64 = 300_000;
    /// So many producers are kept however long they have been idle. A position with fewer has forgotten none.
    pub const ALWAYS_KEPT: usize = 32;

    /// `None` for a batch that no producer sends again at another cluster.
    fn of(header: &BatchHeader) -> Option<Self> {
        let is_idempotent = header.producer_id >= 0 && !header.attributes.is_transactional();
        let first = Sequence::new(header.base_sequence).filter(|_| is_idempotent)?;
        Some(Self {
            producer_id: header.producer_id,
            producer_epoch: header.producer_epoch,
            last_sequence: first.advance(header.last_offset_delta.into()).value(),
            records: header.last_offset_delta.saturating_add(1),
            last_offset: header.last_offset(),
            timestamp: header.max_timestamp,
        })
    }

    /// The run that ends with the producer's `next` batch.
    fn followed_by(self, next: Self) -> Self {
        let continues = self.producer_epoch == next.producer_epoch
            && self.last_sequence.wrapping_add(next.records) & i32::MAX == next.last_sequence;
        Self { records: next.records.saturating_add(if continues { self.records } else { 0 }), ..next }
    }
}

/// The runs of a position, as they are stored. They are boxed because readers keep many positions, and few have any.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProducerRuns(Option<Box<Bytes>>);

impl ProducerRuns {
    pub(crate) fn from_bytes(bytes: &[u8]) -> Self {
        Self((!bytes.is_empty()).then(|| Box::new(Bytes::copy_from_slice(bytes))))
    }

    pub(crate) fn bytes(&self) -> &[u8] {
        self.0.as_ref().map_or(&[], |bytes| &bytes[..])
    }

    /// Damaged bytes have no runs.
    pub fn decode(&self) -> Vec<ProducerRun> {
        let read = |mut input: Reader<'_>| -> Result<_, StateRecordError> {
            input.only(0)?;
            input.list(|input| {
                let mut number = || input.length().map(u64::cast_signed);
                Ok(ProducerRun {
                    producer_id: number()?,
                    producer_epoch: number()? as i16,
                    last_sequence: number()? as i32,
                    records: number()? as i32,
                    last_offset: number()?,
                    timestamp: number()?,
                })
            })
        };
        Reader::new(self.bytes()).and_then(read).unwrap_or_default()
    }

    pub fn encode(runs: impl ExactSizeIterator<Item = ProducerRun>) -> Self {
        if runs.len() == 0 {
            return Self::default();
        }
        let mut out = Writer::new(0);
        out.count(runs.len());
        for ProducerRun { producer_id, producer_epoch, last_sequence, records, last_offset, timestamp } in
            runs
        {
            for number in [
                producer_id,
                producer_epoch.into(),
                last_sequence.into(),
                records.into(),
                last_offset,
                timestamp,
            ] {
                out.length(number.cast_unsigned());
            }
        }
        Self(Some(Box::new(out.finish())))
    }
}

/// The table of a partition that is being copied.
#[derive(Debug, Default)]
pub(in crate::copy) struct SourceProducers {
    /// In the order of their producer ids, each with the time at which it was first stored as it is.
    passed: Vec<(ProducerRun, Option<i64>)>,
    /// The fetched batches that the position has not passed.
    ahead: VecDeque<ProducerRun>,
}

impl SourceProducers {
    pub(in crate::copy) fn restore(stored: &ProducerRuns) -> Self {
        let mut producers = Self::default();
        stored.decode().into_iter().for_each(|run| producers.pass(run));
        producers
    }

    /// Takes in the batches of a fetch that will be copied. After a reset of the partition, they replace those that were fetched before.
    pub(in crate::copy) fn on_fetched<'a>(
        &mut self,
        from: i64,
        batches: impl Iterator<Item = &'a BatchHeader>,
    ) {
        while self.ahead.pop_back_if(|batch| batch.last_offset >= from).is_some() {}
        self.ahead.extend(batches.filter(|header| header.base_offset >= from).filter_map(ProducerRun::of));
    }

    /// Everything that was fetched below this source offset has been copied.
    pub(in crate::copy) fn on_copied(&mut self, source_offset: i64) {
        while let Some(batch) = self.ahead.pop_front_if(|batch| batch.last_offset < source_offset) {
            self.pass(batch);
        }
    }

    fn pass(&mut self, batch: ProducerRun) {
        match self.passed.binary_search_by_key(&batch.producer_id, |(run, _)| run.producer_id) {
            Ok(index) => self.passed[index] = (self.passed[index].0.followed_by(batch), None),
            Err(index) => self.passed.insert(index, (batch, None)),
        }
        if self.passed.len() > 2 * MOST_PRODUCERS {
            self.keep_newest(MOST_PRODUCERS);
        }
    }

    fn keep_newest(&mut self, count: usize) {
        if self.passed.len() > count {
            self.passed.sort_unstable_by_key(|(run, _)| Reverse(run.last_offset));
            self.passed.truncate(count);
            self.passed.sort_unstable_by_key(|(run, _)| run.producer_id);
        }
    }

    /// Forgets idle producers, and returns the others for the position. `clock_ms` may count from any time. It is `i64::MIN` until the
    /// partition has fetched.
    pub(in crate::copy) fn store(&mut self, clock_ms: i64) -> ProducerRuns {
        let is_active = |since_ms: &mut Option<i64>| {
            clock_ms == i64::MIN
                || clock_ms.saturating_sub(*since_ms.get_or_insert(clock_ms)) < ProducerRun::KEPT_MS
        };
        let active: usize =
            self.passed.iter_mut().map(|(_, since_ms)| usize::from(is_active(since_ms))).sum();
        self.keep_newest(active.clamp(ProducerRun::ALWAYS_KEPT, MOST_PRODUCERS));
        if self.ahead.is_empty() {
            self.ahead = VecDeque::new();
        }
        ProducerRuns::encode(self.passed.iter().map(|(run, _)| *run))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::copy::testing::batch;

    /// Ten records.
    fn header(base_offset: i64, producer_id: i64, base_sequence: i32) -> BatchHeader {
        let plain = *batch(base_offset, 0, "").batch().expect("data").header();
        BatchHeader { producer_id, producer_epoch: 0, base_sequence, ..plain }
    }

    /// The id, the last sequence and the number of records of each producer, as a new owner finds them.
    fn stored(producers: &mut SourceProducers, clock_ms: i64) -> Vec<(i64, i32, i32)> {
        let runs = SourceProducers::restore(&producers.store(clock_ms)).store(0).decode();
        runs.iter().map(|run| (run.producer_id, run.last_sequence, run.records)).collect()
    }

    #[test]
    fn a_batch_counts_when_the_position_has_passed_all_of_it() {
        let mut producers = SourceProducers::default();
        let batches = [header(0, 7, i32::MAX - 4), header(10, -1, -1), header(20, 3, 0), header(30, 7, 5)];
        producers.on_fetched(0, batches.iter());
        for (position, expected) in [
            (9, vec![]),
            (10, vec![(7, 4, 10)]),
            (39, vec![(3, 9, 10), (7, 4, 10)]),
            (40, vec![(3, 9, 10), (7, 14, 20)]),
        ] {
            producers.on_copied(position);
            assert_eq!(stored(&mut producers, 0), expected, "{position}");
        }
    }

    #[test]
    fn a_run_begins_again_behind_a_batch_that_was_not_copied() {
        let mut producers = SourceProducers::default();
        let batches = [header(0, 7, 0), header(10, 7, 10), header(20, 7, 20)];
        producers.on_fetched(0, batches.iter());
        producers.on_fetched(10, batches[2..].iter());
        producers.on_copied(30);
        assert_eq!(stored(&mut producers, 0), [(7, 29, 10)]);
    }

    #[test]
    fn only_the_producers_that_wrote_last_are_kept() {
        let mut producers = SourceProducers::default();
        let batches = Vec::from_iter((0..1_000).map(|number| header(number * 10, 1_000 - number, 0)));
        producers.on_fetched(0, batches.iter());
        producers.on_copied(10_000);
        let kept = stored(&mut producers, 0);
        assert_eq!((kept.len(), kept.last()), (MOST_PRODUCERS, Some(&(256, 9, 10))));
        producers.on_fetched(10_000, [header(10_000, 5, 10)].iter());
        producers.on_copied(10_010);
        let kept = stored(&mut producers, ProducerRun::KEPT_MS);
        assert_eq!((kept.len(), kept[4]), (ProducerRun::ALWAYS_KEPT, (5, 19, 20)));
    }
}

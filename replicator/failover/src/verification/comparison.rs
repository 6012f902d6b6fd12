//! Both logs of a partition walked beside each other. Batches with the same bytes are compared closed: a copy passes them on as they are,
//! with another header. Others are opened, and their records compared. Where these differ, it is looked ahead until both sides agree
//! again.

// Where both sides differ.
mod differing;

use std::ops::Range;

use strait_wire::batch::{BatchError, ClosedBatch, HEADER_LENGTH};

use super::buckets::At;
use super::side::{Side, Times};
use super::tally::Tally;
use super::unmatched::{Known, Unmatched};

/// Records that are looked at ahead where both sides differ, at first.
const FIRST_WINDOW: usize = 64;

/// How a partition is compared.
#[derive(Clone, Debug, Default)]
pub struct Rules {
    /// The target stamps its own time, so that those of records are not compared.
    pub ignores_times: bool,
    /// The copy has the time that the source's log shows, not that of the producer.
    pub has_append_times: bool,
    pub known: Known,
}

/// What a comparison needs to continue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Need {
    /// More batches of the source, or word that there are none.
    Source,
    /// The same of the target.
    Target,
    /// A place where both sides belong together, as they do not agree for long: see `realign` and `resume`.
    MatchingOffsets,
    /// All was compared.
    Nothing,
}

/// Which side a batch is of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    Source,
    Target,
}

/// A comparison of a range of offsets of the source with one of the target.
#[derive(Debug)]
pub struct Comparison {
    known: Known,
    times: Times,
    source: Side,
    target: Side,
    tally: Tally,
    unmatched: Unmatched,
    /// How far it is looked ahead; nothing while both sides agree.
    window: Option<usize>,
    /// Records of the source's open batch that were the same, and are not in the tally yet.
    same: u64,
    gaps: u64,
    searches: usize,
    skip: Option<Skip>,
}

/// Records that only one side has.
#[derive(Clone, Copy, Debug)]
struct Skip {
    /// Behind them.
    source: i64,
    target: i64,
    /// Those of the target are in the source too.
    are_doubled: bool,
}

impl Comparison {
    /// Continues a tally.
    pub fn new(rules: Rules, source: Range<i64>, target: Range<i64>, tally: Tally) -> Self {
        Self {
            known: rules.known,
            times: Times { are_ignored: rules.ignores_times, are_of_append: rules.has_append_times },
            source: Side::new(source).with_recent(),
            target: Side::new(target),
            tally,
            unmatched: Unmatched::default(),
            window: None,
            same: 0,
            gaps: 0,
            searches: 0,
            skip: None,
        }
    }

    /// The next batch of a side, without those of aborted transactions, markers, and batches of flows that lead elsewhere.
    pub fn give(&mut self, end: End, batch: ClosedBatch) {
        match end {
            End::Source => {
                self.tally.bytes += batch.size() as u64;
                self.source.give(batch);
            }
            End::Target => {
                // Who changes that setting of a topic has both kinds of batches.
                self.times.are_ignored |= batch.header().attributes.is_log_append_time();
                self.target.give(batch);
            }
        }
    }

    /// A side has no more batches.
    pub fn complete(&mut self, end: End) {
        match end {
            End::Source => self.source.complete(),
            End::Target => self.target.complete(),
        }
    }

    /// Compares what is there.
    pub fn advance(&mut self) -> Result<Need, BatchError> {
        loop {
            if let Some(skip) = self.skip {
                if let Some(need) = self.skip_to(skip)? {
                    return Ok(need);
                }
                (self.skip, self.window) = (None, None);
            }
            if self.window.is_none() {
                self.compare_closed();
                if let Some(need) = self.compare_records()? {
                    return Ok(need);
                }
            } else if let Some(need) = self.look_ahead()? {
                return Ok(need);
            }
        }
    }

    /// Source and target offset below which everything was compared. While it is looked ahead, there is no such place.
    pub fn position(&self) -> Option<(i64, i64)> {
        let is_between =
            self.window.is_none() && self.source.ahead.is_empty() && self.target.ahead.is_empty();
        is_between.then(|| (self.source.next(), self.target.next()))
    }

    /// Offsets of the next records to be compared.
    pub fn next(&self) -> (i64, i64) {
        (self.source.next(), self.target.next())
    }

    /// What was found until now.
    pub fn tally(&self) -> Tally {
        let mut tally = self.tally.clone();
        let explained = self.unmatched.decide(&self.known, &mut tally.differences);
        tally.explain(explained);
        tally
    }

    /// All batches whose bytes are the same at both sides, up to the first that is not.
    fn compare_closed(&mut self) {
        while let (Some(ours), Some(theirs)) = (self.source.whole(), self.target.whole())
            && self.are_same(ours, theirs)
        {
            let (header, target_offset) = (*ours.header(), theirs.header().base_offset);
            let records = u64::try_from(header.records_count).unwrap_or(0);
            self.source.take_whole();
            self.target.take_whole();
            self.compare_offsets(header.base_offset, target_offset, records);
            self.tally.add(At::Both, header.max_timestamp, records, header.crc.into());
        }
    }

    /// What stands before the records differs: offset, epoch, checksum and producer are the target's own. What says how to read the
    /// records is compared.
    fn are_same(&self, ours: &ClosedBatch, theirs: &ClosedBatch) -> bool {
        let (one, other) = (ours.header(), theirs.header());
        let has_same_times = self.times.are_ignored
            || one.base_timestamp == other.base_timestamp
                && !(one.attributes.is_log_append_time() && self.times.are_of_append);
        has_same_times
            && one.records_count == other.records_count
            && one.attributes.compression().is_ok_and(|codec| other.attributes.compression() == Ok(codec))
            && ours.bytes()[HEADER_LENGTH..] == theirs.bytes()[HEADER_LENGTH..]
    }

    /// Compares record by record, until something is needed or batches can be compared closed again.
    fn compare_records(&mut self) -> Result<Option<Need>, BatchError> {
        loop {
            if !self.source.ahead.is_empty() || !self.target.ahead.is_empty() {
                match self.compare_seen()? {
                    None => continue,
                    Some(Need::MatchingOffsets) => {
                        self.window = Some(FIRST_WINDOW);
                        return Ok(None);
                    }
                    need => return Ok(need),
                }
            }
            // No batch is opened before that of the other side is there, which may be the same.
            if self.source.is_waiting() {
                self.count_same();
                return Ok(Some(Need::Source));
            }
            if self.target.is_waiting() {
                self.count_same();
                return Ok(Some(Need::Target));
            }
            let found = (self.source.find_record(self.times)?, self.target.find_record(self.times)?);
            if let Some(need) = self.missing(found) {
                self.count_same();
                return Ok(Some(need));
            }
            let (ours, theirs) = (self.source.record(), self.target.record());
            let is_same = match (ours, theirs) {
                (Some((time, content)), Some((other_time, other_content))) => {
                    content == other_content && (self.times.are_ignored || time == other_time)
                }
                _ => false,
            };
            if !is_same {
                self.count_same();
                self.window = Some(FIRST_WINDOW);
                return Ok(None);
            }
            self.source.take_record();
            self.target.take_record();
            self.compare_offsets(self.source.next() - 1, self.target.next() - 1, 1);
            self.same += 1;
            if !self.source.is_open() {
                self.count_same();
            }
            if self.source.whole().is_some() && self.target.whole().is_some() {
                return Ok(None);
            }
        }
    }

    /// Equal records begin at these offsets.
    fn compare_offsets(&mut self, source_offset: i64, target_offset: i64, records: u64) {
        if self.known.keeps_offsets && source_offset != target_offset {
            let kind = super::DifferenceKind::Shifted;
            self.tally.differences.add(super::Difference { kind, source_offset, target_offset, records });
        }
    }

    /// Takes records into the tally that were the same. The checksum of their batch stands for them, with how many they are.
    fn count_same(&mut self) {
        let records = std::mem::take(&mut self.same);
        if records > 0 {
            let checksum = u64::from(self.source.batch_checksum) ^ records << 32;
            self.tally.add(At::Both, self.source.batch_time, records, checksum);
        }
    }

    /// What must come before the next records can be compared, if one of them was not found.
    fn missing(&self, (is_source, is_target): (bool, bool)) -> Option<Need> {
        match (is_source, is_target) {
            (false, _) if !self.source.is_at_end() => Some(Need::Source),
            (_, false) if !self.target.is_at_end() => Some(Need::Target),
            (false, false) => Some(Need::Nothing),
            _ => None,
        }
    }

    /// Compares records of which some were looked at ahead. `MatchingOffsets` says that they differ.
    fn compare_seen(&mut self) -> Result<Option<Need>, BatchError> {
        let found = (self.source.look_ahead(1, self.times)?, self.target.look_ahead(1, self.times)?);
        if !found.0 {
            return Ok(Some(Need::Source));
        }
        if !found.1 {
            return Ok(Some(Need::Target));
        }
        let mark = |side: &Side| side.ahead.front().map(|seen| seen.mark(self.times));
        match (mark(&self.source), mark(&self.target)) {
            (Some(mark), Some(other)) if mark == other => {
                self.compare_offsets(self.source.next(), self.target.next(), 1);
                self.source.ahead.pop_front();
                self.target.ahead.pop_front();
                self.tally.add(At::Both, self.source.batch_time, 1, mark);
                Ok(None)
            }
            _ => Ok(Some(Need::MatchingOffsets)),
        }
    }
}

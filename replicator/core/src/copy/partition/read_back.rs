//! Reads the remote partition where its end and the flow's sequences prove too little. The partition writes nothing meanwhile.
//!
//! - A leader that has lost the flow's last batches may have forgotten its producer, as if that had expired. Other records can then
//!   fill the log up, so the last record before the position is compared with its [`TargetFingerprint`].
//! - Records beyond the position are counted off at the source. After a start or a new connection, the source may have others at their
//!   offsets, or the stored layout may not be the last one. So each batch is compared with its copies before it is counted.
//! - Whatever else is beyond the position may be a copy too, by another tool or in a transaction of an earlier release. So the first
//!   batch to be written is looked for there.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use strait_wire::batch::{ClosedBatch, DecompressionLimit, Record};

use super::is_hole_filler;
use crate::copy::identity::{Identities, Origin};
use crate::copy::position::{Sequence, TargetFingerprint, intact_records};
use crate::matching::{Fingerprint, Likeness, Timestamps};
use crate::rewrite::AbortedTransactions;

const READ_BYTES: i32 = 1 << 20;
/// A broker returns no batch if its read from tiered storage times out. After so many such responses, nothing is left to compare.
const MOST_EMPTY_RESPONSES: u32 = 3;

/// A fetch from the remote partition, whose result goes to [`PartitionReplicator::on_target_read`](super::PartitionReplicator::on_target_read).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TargetRead {
    pub offset: i64,
    pub(super) generation: u64,
    pub(super) subject: Subject,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Subject {
    LastRecord,
    Counted,
    Unexplained,
}

impl TargetRead {
    /// A broker returns one batch however few bytes are asked for.
    pub fn max_bytes(self) -> i32 {
        if self.subject == Subject::LastRecord { 1 } else { READ_BYTES }
    }

    pub fn is_committed(self) -> bool {
        self.subject == Subject::Unexplained
    }
}

/// A record of the flow beyond the position, or with equal offsets whatever has taken an offset there.
#[derive(Clone, Copy, Debug)]
struct CountedCopy {
    place: TargetFingerprint,
    timestamps: Timestamps,
    hash: Fingerprint,
}

/// How the records of a batch relate to the copies that they are taken for.
#[derive(Clone, Copy, Debug)]
pub(super) enum Comparison {
    /// This is the copy of the last one that both sides have.
    Same(TargetFingerprint),
    Other,
    NothingInCommon,
    /// The copies must be read first.
    Unread,
}

/// What remains to be read since the target's end was found.
#[derive(Debug, Default)]
pub(super) struct ReadBack {
    /// The offset whose batch gives the position a fingerprint of the target, or is compared with the one that it has.
    pub(super) last_record: Option<i64>,
    /// The position's target offset before it passed over records of others.
    pub(super) passed_from: Option<i64>,
    /// The offsets beyond the position that were not shown to have counted copies.
    pub(super) unexplained: Range<i64>,
    /// They were counted in a layout, so the flow's own records among them may be of later source offsets.
    pub(super) doubts_layout: bool,
    /// Retention has deleted some of them, or they cannot be read.
    pub(super) is_incomplete: bool,
    /// Records of a later leader epoch were passed by, because their copies are gone. The position waits for one that both sides have.
    pub(super) has_skipped: bool,
    read_until: i64,
    /// By origin and sequence, or by offset if offsets are counted.
    copies: BTreeMap<(Origin, i64), CountedCopy>,
    /// The records of the first batch to be written.
    next_records: BTreeSet<Fingerprint>,
    /// What the partition waits for, and whether the driver has been asked for it.
    awaited: Option<(Subject, bool)>,
    empty_responses: u32,
}

impl ReadBack {
    pub(super) fn beyond(target_offset: i64, log: Range<i64>) -> Self {
        let unexplained = target_offset.max(log.start)..log.end;
        let (read_until, is_incomplete) = (unexplained.start, log.start > target_offset);
        Self { unexplained, read_until, is_incomplete, ..Self::default() }
    }

    pub(super) fn is_waiting(&self) -> bool {
        self.awaited.is_some()
    }

    /// Whether [`Self::poll`] has something to do.
    pub(super) fn is_due(&self) -> bool {
        matches!(self.awaited, Some((_, false)))
    }

    pub(super) fn ask(&mut self, subject: Subject) {
        self.awaited.get_or_insert((subject, false));
    }

    pub(super) fn poll(&mut self, generation: u64) -> Option<TargetRead> {
        let (subject, is_requested) = self.awaited.as_mut().filter(|(_, is_requested)| !is_requested)?;
        *is_requested = true;
        let offset = match subject {
            Subject::LastRecord => self.last_record.unwrap_or(0),
            Subject::Counted => self.read_until,
            Subject::Unexplained => self.unexplained.start,
        };
        Some(TargetRead { offset, generation, subject: *subject })
    }

    /// Ends the wait and returns true, unless the response has no batch and the read is repeated.
    pub(super) fn on_response(&mut self, read: TargetRead, has_batches: bool) -> bool {
        self.empty_responses = if has_batches { 0 } else { self.empty_responses + 1 };
        let is_repeated = (1..MOST_EMPTY_RESPONSES).contains(&self.empty_responses);
        self.awaited = is_repeated.then_some((read.subject, false));
        !is_repeated
    }

    /// Nothing beyond the position is compared any more.
    pub(super) fn finish(&mut self) {
        (self.unexplained.start, self.read_until) = (self.unexplained.end, self.unexplained.end);
        (self.copies, self.next_records, self.has_skipped) = Default::default();
    }

    /// Takes in the next of the copies that are counted.
    pub(super) fn add_copies(
        &mut self,
        batches: &[ClosedBatch],
        identities: &Identities,
        by_offset: bool,
        limit: DecompressionLimit,
    ) {
        self.copies.retain(|_, copy| copy.place.offset >= self.unexplained.start);
        for batch in batches {
            let header = batch.header();
            let written_as =
                identities.origin_of(header.producer_id).zip(Sequence::new(header.base_sequence));
            let of_offsets = by_offset.then_some((Origin::SOURCE, Sequence::FIRST));
            let Some((origin, first)) = of_offsets.or(written_as) else { continue };
            let timestamps =
                if header.attributes.is_log_append_time() { Timestamps::Replaced } else { Timestamps::Kept };
            // Another replica of the source may still have the record for which a filler stands.
            self.copies.extend(
                intact_records(batch, limit).iter().filter(|record| !is_hole_filler(record)).filter_map(
                    |record| {
                        let sequence = first.advance(record.offset - header.base_offset).value().into();
                        let hash = Likeness::KeyAndValue(timestamps).fingerprint(record);
                        let copy = CountedCopy {
                            place: TargetFingerprint::at(record.offset, header)?,
                            timestamps,
                            hash,
                        };
                        Some(((origin, if by_offset { record.offset } else { sequence }), copy))
                    },
                ),
            );
        }
        let next =
            batches.last().map(|last| last.header().next_offset()).filter(|next| *next > self.read_until);
        self.is_incomplete |= next.is_none();
        self.read_until = next.unwrap_or(self.unexplained.end);
    }

    /// Compares records of an origin, each of which comes with the sequence or the offset of its copy.
    pub(super) fn compare(&mut self, origin: Origin, counted: &[(i64, Record)]) -> Comparison {
        let is_read = |last: i64| self.copies.range((origin, last)..=(origin, i64::MAX)).next().is_some();
        if self.read_until < self.unexplained.end && counted.last().is_some_and(|(last, _)| !is_read(*last)) {
            return Comparison::Unread;
        }
        let common =
            counted.iter().rev().find_map(|(key, record)| Some((*self.copies.get(&(origin, *key))?, record)));
        let Some((copy, record)) = common else { return Comparison::NothingInCommon };
        if Likeness::KeyAndValue(copy.timestamps).fingerprint(record) != copy.hash {
            return Comparison::Other;
        }
        (self.unexplained.start, self.has_skipped) =
            (self.unexplained.start.max(copy.place.offset + 1), false);
        Comparison::Same(copy.place)
    }

    /// Asks whether the target already has one of these records.
    pub(super) fn look_for(&mut self, records: &[Record]) {
        self.next_records = records.iter().map(timed_hash).collect();
        self.ask(Subject::Unexplained);
    }

    /// The offset of such a record in the response, and whether it is the flow's own.
    pub(super) fn find_next(
        &self,
        batches: &[ClosedBatch],
        mut aborted: AbortedTransactions,
        identities: &Identities,
        limit: DecompressionLimit,
    ) -> Option<(i64, bool)> {
        batches.iter().find_map(|batch| {
            let is_own = identities.origin_of(batch.header().producer_id).is_some();
            let counts = aborted.covers(batch).is_ok_and(|is| !is) && (!is_own || self.doubts_layout);
            let is_next = |record: &Record| {
                self.unexplained.contains(&record.offset) && self.next_records.contains(&timed_hash(record))
            };
            let found = counts.then(|| intact_records(batch, limit))?.into_iter().find(is_next)?;
            Some((found.offset, is_own))
        })
    }
}

/// Without its timestamp, an application's record with the same content would pass for a copy.
fn timed_hash(record: &Record) -> Fingerprint {
    Likeness::KeyAndValue(Timestamps::Kept).fingerprint(record)
}

//! Which offsets of a partition hold only records that came from the other cluster.
//!
//! While clients are away, the flow that leaves a cluster rests, and the opposite flow appends to its source. If the resting flow later
//! continued at its old position, it would read all of these records only to drop them. It would also report those that retention or
//! compaction has removed by then as lost. So the log is examined while it still has them, and the flow continues behind them.

use std::ops::Range;

use serde::{Deserialize, Serialize};
use strait_replicator_core::copy::Sequence;

/// Where the opposite flow's copy ends in the partition.
#[derive(Clone, Copy, Debug)]
pub struct CopyEnd {
    pub offset: i64,
    /// Counts the records that the flow has written.
    sequence: Option<Sequence>,
}

impl CopyEnd {
    pub fn new(offset: i64, sequence: Option<Sequence>) -> Self {
        Self { offset, sequence }
    }
}

/// The newest offsets of a partition that have no committed record of anybody but the opposite flow.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReturnedRange {
    from: i64,
    until: i64,
    /// That of the [`CopyEnd`] at `until`, if the range reaches one.
    sequence: Option<i32>,
}

impl ReturnedRange {
    /// An empty range. It also replaces a range behind which somebody else has written, or which can no longer be examined.
    pub fn at(offset: i64) -> Self {
        Self { from: offset, until: offset, sequence: None }
    }

    pub fn offsets(&self) -> Range<i64> {
        self.from..self.until
    }

    /// Extends the range without a look at the log, if the copy has grown by exactly as many offsets as records.
    pub fn extend_by_count(&mut self, end: CopyEnd) {
        let counted = self
            .sequence
            .and_then(Sequence::new)
            .map(|sequence| sequence.advance(end.offset.saturating_sub(self.until)));
        if counted.is_some() && counted == end.sequence {
            self.extend_by_log(end.offset, None, end);
        }
    }

    /// Takes in a batch that ends before `next_offset`. `last_other` is the offset of its last record if that is somebody else's.
    pub fn extend_by_log(&mut self, next_offset: i64, last_other: Option<i64>, end: CopyEnd) {
        if next_offset > self.until {
            self.from = last_other.map_or(self.from, |offset| self.from.max(offset + 1));
            self.until = next_offset;
            self.sequence = end.sequence.filter(|_| next_offset == end.offset).map(Sequence::value);
        }
    }
}

/// What is known about a partition to which the opposite flow copies without a producer id. Only that flow's map says where its copies
/// begin.
#[derive(Clone, Copy, Debug, Default)]
pub struct AnonymousCopies {
    /// The position of the resting flow.
    pub position: i64,
    pub log_end: Option<i64>,
    /// The first copy behind that position, by the map.
    pub first: Option<i64>,
    /// Where the copies end by the opposite flow's stored position.
    pub end: i64,
    /// That flow is running.
    pub is_growing: bool,
    /// It may have copied records since it stored that position.
    pub may_be_ahead: bool,
}

/// Which offsets hold those copies.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AnonymousRange {
    /// These, unless a record among them has a producer id.
    UnlessOthersWrote(Range<i64>),
    /// There are none so far. Those of a running flow will get these offsets.
    Future(Option<Range<i64>>),
    /// The opposite flow has yet to store where they begin.
    NotStored,
}

impl AnonymousCopies {
    pub fn range(self) -> AnonymousRange {
        match self.first.filter(|first| *first >= self.position) {
            Some(first) => {
                AnonymousRange::UnlessOthersWrote(first..if self.is_growing { i64::MAX } else { self.end })
            }
            None if self.is_growing && self.may_be_ahead => AnonymousRange::NotStored,
            None => AnonymousRange::Future(self.log_end.filter(|_| self.is_growing).map(|end| end..i64::MAX)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn end(offset: i64, sequence: i32) -> CopyEnd {
        CopyEnd::new(offset, Sequence::new(sequence))
    }

    #[test]
    fn a_count_extends_the_range_only_if_it_explains_every_offset() {
        const WRAP: i64 = 1 << 31;
        for (later, until) in [
            (end(50, 40), 50),
            (end(51, 40), 20),
            (end(50, -1), 20),
            (end(15, 5), 20),
            (end(WRAP + 12, 2), WRAP + 12),
        ] {
            let mut range = ReturnedRange::at(10);
            range.extend_by_log(20, None, end(20, 10));
            range.extend_by_count(later);
            assert_eq!(range.offsets(), 10..until, "{later:?}");
        }
    }

    #[test]
    fn nothing_is_counted_before_the_log_was_read_up_to_an_end_of_the_copy() {
        let mut range = ReturnedRange::at(10);
        range.extend_by_count(end(30, -1));
        range.extend_by_log(20, None, end(30, 20));
        range.extend_by_count(end(30, 30));
        assert_eq!(range.offsets(), 10..20);
    }

    #[test]
    fn the_range_begins_behind_the_last_record_of_another_producer() {
        let mut range = ReturnedRange::at(10);
        for (next_offset, last_other) in [(12, Some(11)), (20, None), (23, Some(22)), (30, None)] {
            range.extend_by_log(next_offset, last_other, end(30, 15));
        }
        assert_eq!(range.offsets(), 23..30);
    }

    #[test]
    fn copies_without_a_producer_id_are_known_only_by_the_map_of_their_flow() {
        use AnonymousRange::{Future, NotStored, UnlessOthersWrote};
        let held = AnonymousCopies {
            position: 3,
            log_end: Some(9),
            first: Some(5),
            end: 8,
            ..AnonymousCopies::default()
        };
        let running = AnonymousCopies { is_growing: true, ..held };
        for (copies, expected) in [
            (held, UnlessOthersWrote(5..8)),
            (running, UnlessOthersWrote(5..i64::MAX)),
            (AnonymousCopies { first: Some(2), ..held }, Future(None)),
            (AnonymousCopies { first: None, ..running }, Future(Some(9..i64::MAX))),
            (AnonymousCopies { first: None, may_be_ahead: true, ..running }, NotStored),
        ] {
            assert_eq!(copies.range(), expected, "{copies:?}");
        }
    }
}

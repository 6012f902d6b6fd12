//! Tells the audit which offsets of a compacted partition the flow has read so late that it may have missed tombstones.
//!
//! Kafka's log cleaner removes a tombstone no earlier than `delete.retention.ms` after it was appended. A flow that comes later finds
//! only a hole, and the target keeps the deleted key. The audit then compares the keys of both logs.

use std::ops::Range;

use serde::{Deserialize, Serialize};

/// The source's end is not measured often enough to judge a shorter delay.
const SHORTEST_DELAY_MS: i64 = 2_000;
/// Nor does the audit look often enough to judge a shorter one of a partition that is copied without a break. Its walk covers those.
const SHORTEST_UNBROKEN_MS: i64 = 30_000;

/// Where this daemon has last begun to copy a partition: after a start, a pause, or a loss at the target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Began {
    pub source_offset: i64,
    pub cause: Beginning,
    /// Tells apart two beginnings at the same offset.
    pub number: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Beginning {
    /// The remote partition was empty, so it had no key that a missed tombstone could have deleted.
    Afresh,
    Resumed,
    /// The target has lost the copies from there on.
    Again,
}

/// What one round knows about a compacted partition.
#[derive(Clone, Copy, Debug)]
pub struct Compaction {
    pub delete_retention_ms: i64,
    pub began: Began,
    /// An end of the source, and when it was measured.
    pub source_end: Option<(i64, i64)>,
}

/// Source offsets that were read late.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LateRead {
    pub offsets: Range<i64>,
    /// Set if it is only unknown when the records were appended. They were read in time if they are newer than this.
    pub unless_newer_than_ms: Option<i64>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct LateReads {
    /// The position of the last round.
    position: i64,
    /// Every record from there on was appended after this time, or the target had no earlier records then.
    caught_up_at_ms: i64,
    /// That time was measured, and is not just a bound.
    is_measured: bool,
    delete_retention_ms: i64,
    late: Option<LateRead>,
    /// An end of the source that the copy has yet to reach, and when it was measured.
    #[serde(skip)]
    awaited: Option<(i64, i64)>,
    /// As of the last round; `None` after a restart.
    #[serde(skip)]
    began: Option<Began>,
    /// The break before that has been judged.
    #[serde(skip)]
    is_unbroken: bool,
    #[serde(skip)]
    is_behind: bool,
}

impl LateReads {
    /// `opened_at_ms` is the time at which a move last opened the source, or 0.
    pub(super) fn new(compaction: &Compaction, opened_at_ms: i64, now_ms: i64) -> Self {
        let is_measured = compaction.began.cause == Beginning::Afresh;
        Self {
            position: compaction.began.source_offset,
            caught_up_at_ms: if is_measured { now_ms } else { opened_at_ms },
            is_measured,
            delete_retention_ms: compaction.delete_retention_ms,
            late: None,
            awaited: None,
            began: None,
            is_unbroken: false,
            is_behind: false,
        }
    }

    /// Keeps the offsets that still wait for a comparison.
    pub(super) fn succeeding(self, earlier: Self) -> Self {
        Self { late: earlier.late, ..self }
    }

    /// Takes in a round.
    pub(super) fn follow(&mut self, compaction: &Compaction, position: i64, now_ms: i64) {
        let has_begun = self.began.replace(compaction.began) != Some(compaction.began);
        self.is_unbroken &= !has_begun;
        if has_begun && compaction.began.cause == Beginning::Again {
            (self.position, self.caught_up_at_ms) = (self.position.min(compaction.began.source_offset), 0);
            (self.is_measured, self.awaited) = (false, None);
        }
        // A longer retention does not bring back what the cleaner has removed under a shorter one.
        let retention_ms = self.delete_retention_ms.min(compaction.delete_retention_ms);
        let limit_ms =
            retention_ms.max(if self.is_unbroken { SHORTEST_UNBROKEN_MS } else { SHORTEST_DELAY_MS });
        let is_overdue = |caught_up_at_ms: i64| now_ms.saturating_sub(caught_up_at_ms) > limit_ms;
        if position > self.position && is_overdue(self.caught_up_at_ms) {
            let doubt = (!self.is_measured).then(|| now_ms.saturating_sub(retention_ms));
            let late = self
                .late
                .get_or_insert(LateRead { offsets: self.position..position, unless_newer_than_ms: doubt });
            late.offsets = late.offsets.start.min(self.position)..late.offsets.end.max(position);
            late.unless_newer_than_ms =
                late.unless_newer_than_ms.zip(doubt).map(|(one, other)| one.max(other));
        }
        self.position = position;
        let is_reached = |(end, _): &(i64, i64)| position >= *end;
        if let Some((_, at_ms)) = compaction.source_end.filter(is_reached).or(self.awaited.filter(is_reached))
        {
            (self.caught_up_at_ms, self.is_measured) = (self.caught_up_at_ms.max(at_ms), true);
            (self.awaited, self.delete_retention_ms) = (None, compaction.delete_retention_ms);
        }
        self.awaited = self.awaited.or(compaction.source_end.filter(|end| !is_reached(end)));
        self.is_behind = self.awaited.is_some() && is_overdue(self.caught_up_at_ms);
        self.is_unbroken |= !is_overdue(self.caught_up_at_ms) || self.late.is_some();
    }

    /// Whether the keys have to be compared, now or later.
    pub(super) fn is_pending(&self) -> bool {
        self.late.is_some()
    }

    /// The offsets for which the keys can be compared now. While the flow is still that far behind, it could miss further tombstones.
    pub(super) fn due(&self) -> Option<&LateRead> {
        self.late.as_ref().filter(|_| !self.is_behind)
    }

    /// The keys have been compared for these offsets.
    pub(super) fn on_compared(&mut self, compared: &LateRead) {
        self.late.take_if(|late| late == compared);
    }

    /// As it is after a restart.
    pub(super) fn stored(&self) -> Self {
        Self { awaited: None, began: None, is_unbroken: false, is_behind: false, ..self.clone() }
    }
}

#[cfg(test)]
mod tests {
    use super::Beginning::{Afresh, Again, Resumed};
    use super::*;

    const RETENTION_MS: i64 = 60_000;
    const START_MS: i64 = 100 * RETENTION_MS;

    fn began(cause: Beginning, source_offset: i64) -> Began {
        Began { source_offset, cause, number: 0 }
    }

    fn compaction(began: Began, source_end: i64, now_ms: i64) -> Compaction {
        Compaction { delete_retention_ms: RETENTION_MS, began, source_end: Some((source_end, now_ms)) }
    }

    /// A copy that has caught up at offset 20.
    fn caught_up() -> LateReads {
        let first = compaction(began(Afresh, 0), 20, START_MS);
        let mut reads = LateReads::new(&first, 0, START_MS);
        reads.follow(&first, 20, START_MS);
        reads
    }

    fn follow(reads: &mut LateReads, position: i64, source_end: i64, after_ms: i64) -> Option<Range<i64>> {
        let now_ms = START_MS + after_ms;
        reads.follow(&compaction(began(Afresh, 0), source_end, now_ms), position, now_ms);
        reads.due().map(|late| late.offsets.clone())
    }

    #[test]
    fn a_copy_that_is_always_a_little_behind_is_in_time() {
        let mut reads = caught_up();
        for after_ms in (5_000..10 * RETENTION_MS).step_by(5_000) {
            assert_eq!(follow(&mut reads, after_ms - 100, after_ms, after_ms), None, "{after_ms}");
        }
    }

    #[test]
    fn only_records_that_are_read_after_the_retention_are_late() {
        for (case, position, after_ms, late) in [
            ("just in time", 30, RETENTION_MS, None),
            ("too late", 30, RETENTION_MS + 1, Some(20..30)),
            ("a long stop without new records", 20, 5 * RETENTION_MS, None),
        ] {
            assert_eq!(follow(&mut caught_up().stored(), position, position, after_ms), late, "{case}");
        }
    }

    #[test]
    fn the_keys_are_compared_when_the_backlog_is_copied() {
        let (mut reads, late_ms) = (caught_up(), 2 * RETENTION_MS);
        assert_eq!((follow(&mut reads, 30, 90, late_ms), reads.is_pending()), (None, true));
        assert_eq!(follow(&mut reads, 95, 99, late_ms + 1), Some(20..95));
        let compared = reads.due().cloned().expect("it is due");
        reads.on_compared(&compared);
        assert_eq!((follow(&mut reads, 99, 99, late_ms + 2), reads.is_pending()), (None, false));
    }

    #[test]
    fn a_short_retention_counts_after_a_restart_even_if_it_has_been_raised() {
        let short = LateReads { delete_retention_ms: 2_000, ..caught_up() };
        assert_eq!(follow(&mut short.clone(), 30, 30, 10_000), None);
        assert_eq!(follow(&mut short.stored(), 30, 30, 10_000), Some(20..30));
    }

    #[test]
    fn records_of_unknown_age_are_late_unless_they_are_new() {
        let doubtful =
            |offsets| Some(LateRead { offsets, unless_newer_than_ms: Some(START_MS - RETENTION_MS) });
        for (case, began, opened_at_ms, late) in [
            ("a first copy", began(Afresh, 5), 0, None),
            ("a copy that no audit has seen", began(Resumed, 5), 0, doubtful(5..20)),
            ("soon after a move", began(Resumed, 5), START_MS - 1, None),
            ("long after a move", began(Resumed, 5), 1, doubtful(5..20)),
            ("a refill after a move", began(Again, 5), START_MS - 1, doubtful(5..20)),
        ] {
            let first = compaction(began, 20, START_MS);
            let mut reads = LateReads::new(&first, opened_at_ms, START_MS);
            reads.follow(&first, 20, START_MS);
            assert_eq!(reads.due().cloned(), late, "{case}");
        }
        let mut reads = caught_up();
        reads.follow(&compaction(began(Again, 7), 20, START_MS), 20, START_MS);
        assert_eq!(reads.due().cloned(), doubtful(7..20));
    }
}

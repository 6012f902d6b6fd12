//! A produce request that got no response, or that an earlier instance sent, may still reach the target.
//!
//! That is harmless while the same records are sent again under the same sequence, because the target writes only one
//! of the two. It would write both if the records went in a transaction this time, or if it expired the producer in
//! between. Nothing can fence such a request, so in these cases the partition waits until it can no longer arrive.

use super::{InFlight, Origin, PartitionReplicator, Position};

/// The longest time that a request is assumed to take until the target writes it: the timeout of produce requests.
pub(super) const LONGEST_DELAY_MS: u64 = 30_000;

/// What is known about requests with the source's own records, outside of transactions, that may still arrive.
#[derive(Clone, Copy, Debug)]
pub(super) struct LateRequests {
    /// The time after which none arrives. It is set when the target's end is next read.
    until_ms: Option<u64>,
    /// They hold only records below this source offset, unless those are recent and not compacted.
    below: i64,
    /// They may hold recent records, which the target would write again once an old batch had expired the producer.
    has_recent_records: bool,
}

impl LateRequests {
    pub(super) fn of_earlier_instance(position: &Position) -> Self {
        let below = if position.continues_by_sequence { i64::MAX } else { i64::MIN };
        Self { until_ms: None, below, has_recent_records: false }
    }

    pub(super) fn end_at(&mut self, source_offset: i64) {
        self.below = self.below.min(source_offset);
    }

    pub(super) fn is_over(self, now_ms: u64) -> bool {
        self.until_ms.is_some_and(|until_ms| now_ms >= until_ms)
    }
}

impl PartitionReplicator {
    /// Whether the partition sends nothing because an earlier request may still reach the target.
    pub fn waits_for_late_requests(&self) -> bool {
        self.is_waiting_out || self.delays_last_record()
    }

    /// Whether a late request may hold the record at this source offset.
    pub(super) fn may_arrive_late(&self, source_offset: i64) -> bool {
        self.late.is_some_and(|late| source_offset < late.below)
    }

    pub(super) fn may_repeat_recent_batch(&self) -> bool {
        self.late.is_some_and(|late| late.has_recent_records)
    }

    /// The flow writes recent records to this partition by sequence, so late requests may hold some too.
    pub(super) fn on_recent_records(&mut self) {
        if let Some(late) = &mut self.late {
            late.has_recent_records = true;
        }
    }

    pub(super) fn on_unanswered(&mut self, sent: &InFlight) {
        self.doubt_again();
        if sent.transactional || sent.origin != Origin::SOURCE {
            return;
        }
        self.late = Some(LateRequests {
            until_ms: None,
            below: self.late.map_or(sent.source_next, |late| late.below.max(sent.source_next)),
            has_recent_records: self.may_repeat_recent_batch() || sent.max_timestamp >= self.old_before_ms,
        });
    }

    /// The target's end is read now. If the time is over, it shows every request that will ever arrive.
    pub(super) fn on_reading_end(&mut self, now_ms: u64) {
        self.is_waiting_out = false;
        self.on_reading_aligned_end(now_ms);
        self.late.take_if(|late| late.is_over(now_ms));
        if let Some(late) = &mut self.late {
            late.until_ms.get_or_insert(now_ms.saturating_add(LONGEST_DELAY_MS));
        }
    }

    /// The partition has no history at the target, so no earlier instance has sent anything.
    pub(super) fn on_first_start(&mut self) {
        self.late.take_if(|late| late.below == i64::MIN);
    }

    /// Drops the queue, and reads the target's end again when no late request can arrive any more.
    pub(super) fn wait_out_late_requests(&mut self) {
        self.wait_until(self.late.and_then(|late| late.until_ms).unwrap_or(0));
    }

    pub(super) fn wait_until(&mut self, at_ms: u64) {
        self.recover_at(at_ms);
        self.is_waiting_out = true;
    }
}

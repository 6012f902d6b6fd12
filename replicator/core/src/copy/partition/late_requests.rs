//! A produce request that got no response, or that an earlier instance sent, may still reach the target.
//!
//! That is harmless while the same records are sent again under the same sequence, because the target writes only one
//! of the two. It would write both if the records went in a transaction this time, or if it expired the producer in
//! between. And if the position has jumped meanwhile, the late records would be taken for those that have their sequence
//! now. Nothing can fence such a request, so in these cases the partition waits until it can no longer arrive.

use super::in_flight::Sent;
use super::outcome::Interruption;
use crate::copy::identity::Origin;
use crate::copy::position::Position;

/// The longest time that a request is assumed to take until the target writes it: the timeout of produce requests.
pub(super) const LONGEST_DELAY_MS: u64 = 30_000;

/// Whether any request of a shard, or of its previous owner, may still reach the target. A partition that begins while none can need
/// not wait, and neither must the next owner.
#[derive(Clone, Copy, Debug)]
pub struct UnansweredRequests {
    until_ms: u64,
}

impl UnansweredRequests {
    /// How long after an owner has stopped its requests are assumed to arrive at the latest.
    pub const LONGEST_DELAY_MS: u64 = LONGEST_DELAY_MS;

    /// For a shard whose clock begins at 0.
    pub fn at_start(follows_clean_stop: bool) -> Self {
        Self { until_ms: if follows_clean_stop { 0 } else { LONGEST_DELAY_MS } }
    }

    /// A request was given up, or nobody will see its response.
    pub fn add(&mut self, now_ms: u64) {
        self.until_ms = now_ms + LONGEST_DELAY_MS;
    }

    pub fn may_arrive_at(self, now_ms: u64) -> bool {
        now_ms < self.until_ms
    }
}

/// What is known about requests with the source's own records, outside of transactions, that may still arrive.
#[derive(Debug)]
pub(super) struct LateRequests(Option<Pending>);

#[derive(Clone, Copy, Debug)]
struct Pending {
    /// The time after which none arrives. It is set when the target's end is next read.
    until_ms: Option<u64>,
    /// They hold only records below this source offset, unless those are recent and not compacted.
    below: i64,
    /// They may hold recent records, which the target would write again once an old batch had expired the producer.
    has_recent_records: bool,
}

impl LateRequests {
    pub(super) const NONE: Self = Self(None);

    pub(super) fn of_earlier_instance(position: &Position) -> Self {
        let below = if position.continues_by_sequence { i64::MAX } else { i64::MIN };
        Self(Some(Pending { until_ms: None, below, has_recent_records: false }))
    }

    /// Whether a request may still arrive at this time.
    pub(super) fn may_arrive_at(&self, now_ms: u64) -> bool {
        self.0.is_some_and(|pending| pending.until_ms.is_none_or(|until_ms| now_ms < until_ms))
    }

    /// Fails if a late request may hold the record at this source offset.
    pub(super) fn rule_out(&self, source_offset: i64) -> Result<(), Interruption> {
        match self.0.filter(|pending| source_offset < pending.below) {
            Some(pending) => Err(Interruption::WaitUntil(pending.until_ms.unwrap_or(0))),
            None => Ok(()),
        }
    }

    /// Fails if any request may still arrive. Call it before the position jumps.
    pub(super) fn rule_out_all(&self) -> Result<(), Interruption> {
        self.0.map_or(Ok(()), |pending| Err(Interruption::WaitUntil(pending.until_ms.unwrap_or(0))))
    }

    pub(super) fn may_repeat_recent_batch(&self) -> bool {
        self.0.is_some_and(|pending| pending.has_recent_records)
    }

    /// No late request holds a record from this source offset on.
    pub(super) fn end_at(&mut self, source_offset: i64) {
        if let Some(pending) = &mut self.0 {
            pending.below = pending.below.min(source_offset);
        }
    }

    /// The flow writes recent records to this partition by sequence, so late requests may hold some too.
    pub(super) fn on_recent_records(&mut self) {
        if let Some(pending) = &mut self.0 {
            pending.has_recent_records = true;
        }
    }

    pub(super) fn on_unanswered(&mut self, sent: &Sent, old_before_ms: i64) {
        if sent.transactional || sent.origin != Origin::SOURCE {
            return;
        }
        self.0 = Some(Pending {
            until_ms: None,
            below: self.0.map_or(sent.source_next, |pending| pending.below.max(sent.source_next)),
            has_recent_records: self.may_repeat_recent_batch() || sent.max_timestamp >= old_before_ms,
        });
    }

    /// The target's end is read now. If the time is over, it shows every request that will ever arrive.
    pub(super) fn on_reading_end(&mut self, now_ms: u64) {
        if !self.may_arrive_at(now_ms) {
            self.0 = None;
        } else if let Some(pending) = &mut self.0 {
            pending.until_ms.get_or_insert(now_ms.saturating_add(LONGEST_DELAY_MS));
        }
    }

    /// The partition has no history at the target, so no earlier instance has sent anything.
    pub(super) fn on_first_start(&mut self) {
        self.0.take_if(|pending| pending.below == i64::MIN);
    }
}

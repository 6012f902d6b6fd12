//! A produce request that got no response, or that an earlier instance sent, may still reach the target.
//!
//! That is harmless while the same recent records are sent again under the same sequence, because the target writes only one of the
//! two. But it would write both if an old batch made it expire the producer in between. And if the position has jumped, or its layout
//! has changed, the late records would be taken for those that have their sequence now.
//!
//! Before any of these, the partition *retires* its producer ids: it writes an abort marker with a higher epoch for each, and continues
//! under the ids of another serial number. The marker has the present time, so the target refuses the retired ids for as long as it
//! remembers any producer. A higher epoch of the same id would not do, because the next old batch would let that expire too.
//!
//! If the target allows no marker, the partition waits until the request is assumed to be gone.

use super::outcome::Interruption;

/// The longest time that a request is assumed to take until the target writes it: the timeout of produce requests.
pub(super) const LONGEST_DELAY_MS: u64 = 30_000;
/// After so many lost connections, a target is assumed to allow no marker. Some close the connection instead of refusing it.
const MOST_FAILED_MARKERS: u32 = 10;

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

    /// Whether there was such a request, however long ago.
    pub fn were_any(self) -> bool {
        self.until_ms > 0
    }
}

/// What a partition knows about requests under its present producer ids that may still arrive.
#[derive(Debug, Default)]
pub(super) struct LateRequests(Option<Pending>);

#[derive(Clone, Copy, Debug, Default)]
struct Pending {
    /// When the wait is over. It is set when the target's end is next read.
    until_ms: Option<u64>,
    /// The target's end was read after that time.
    has_waited: bool,
    /// The markers are written before the target's end is next read.
    wants_markers: bool,
    failed_markers: u32,
}

impl LateRequests {
    /// A request has got no response, or there may have been such a request.
    pub(super) fn pending() -> Self {
        Self(Some(Pending::default()))
    }

    pub(super) fn is_pending(&self) -> bool {
        self.0.is_some()
    }

    /// Any request was sent so long ago that nobody has to wait for it.
    pub(super) fn end_wait(&mut self) {
        self.0.iter_mut().for_each(|pending| pending.until_ms = Some(0));
    }

    /// Fails if a request may still arrive. The partition then reads the target's end again, and repeats the call if it still needs to.
    pub(super) fn rule_out(&mut self) -> Result<(), Interruption> {
        let Some(pending) = &mut self.0 else { return Ok(()) };
        if pending.failed_markers < MOST_FAILED_MARKERS {
            pending.wants_markers = true;
            return Err(Interruption::ReadEnd);
        }
        if !pending.has_waited {
            return Err(Interruption::WaitUntil(pending.until_ms.unwrap_or(0)));
        }
        self.0 = None;
        Ok(())
    }

    pub(super) fn on_reading_end(&mut self, now_ms: u64) {
        if let Some(pending) = &mut self.0 {
            pending.has_waited =
                now_ms >= *pending.until_ms.get_or_insert(now_ms.saturating_add(LONGEST_DELAY_MS));
        }
    }

    /// Whether the producer ids are to be retired now. It is asked once.
    pub(super) fn take_wants_markers(&mut self) -> bool {
        self.0.as_mut().is_some_and(|pending| std::mem::take(&mut pending.wants_markers))
    }

    pub(super) fn on_markers_failed(&mut self) {
        self.0.iter_mut().for_each(|pending| pending.failed_markers += 1);
    }

    /// The target allows no marker, or the partition has no producer ids to continue under.
    pub(super) fn give_up_markers(&mut self) {
        self.0.iter_mut().for_each(|pending| pending.failed_markers = MOST_FAILED_MARKERS);
    }
}

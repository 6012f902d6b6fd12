//! The calls by which a driver fetches, reports what the source has lost, and moves the partition to another source offset.

use super::PartitionReplicator;
use crate::copy::partition::continuity::Proof;
use crate::copy::partition::intake::take_in;
use crate::copy::partition::rules::Delivery;
use crate::copy::position::{SourceProducers, Truncation, TruncationKind};
use crate::copy::state::PartitionState;
use crate::rewrite::{Poison, Prepared};

impl PartitionReplicator {
    /// Where to fetch next; `None` while nothing shall be fetched.
    pub fn fetch_offset(&self) -> Option<i64> {
        self.next_offset().filter(|_| self.queued_bytes() < self.rules.settings.queue_bytes)
    }

    /// The offset after what was fetched, however much is queued; `None` while the partition does not run.
    pub fn next_offset(&self) -> Option<i64> {
        let window = self.phase.window()?;
        let is_padding =
            self.writer.same_offsets().is_some_and(|same| same.is_writing_padding(self.position()));
        let offset = self.probed_offset().unwrap_or(window.fetch_offset);
        let is_draining = window.is_draining && !window.is_idle();
        (self.continuity.allows_fetch(window) && !is_padding && !is_draining).then_some(offset)
    }

    /// Leader epoch of the batch before the fetch offset, for the source to compare; -1 when it is not known.
    pub fn fetched_epoch(&self) -> i32 {
        if self.probed_offset().is_some() {
            return -1;
        }
        self.phase.window().map_or(self.position().leader_epoch, |window| window.fetched_epoch)
    }

    /// Takes in the batches of a fetch of this generation, in order; `fetch_offset` is where the next one begins.
    pub fn on_fetched(&mut self, prepared: Vec<Prepared>, fetch_offset: i64) {
        self.event(|this| {
            let Some((mut counter, continuity)) = this.counter() else { return };
            let has_replaced = take_in(&mut counter, continuity, prepared, fetch_offset);
            let (offset, leader_epoch) =
                (counter.window.queue_end(&counter.copied.position), counter.copied.position.leader_epoch);
            if this.unless_interrupted(has_replaced) == Some(true) {
                this.on_truncation(Truncation { offset, leader_epoch, kind: TruncationKind::Replaced });
            }
            if let Some((window, truncation)) = this.phase.window_mut().zip(this.continuity.truncation) {
                window.fetch_offset = window.fetch_offset.min(truncation.offset);
            }
        });
    }

    /// A batch can't be copied. Returns whether the partition has stopped before it, which it does once the earlier records are copied.
    pub fn on_poison(&mut self, poison: &Poison) -> bool {
        self.stop_when_drained(PartitionState::Poisoned { detail: poison.to_string() })
    }

    /// The source holds nothing below `log_start`: the range up to it is lost. Returns the lost range; `None` when
    /// what was fetched before must be written first.
    pub fn on_retention_gap(&mut self, log_start: i64) -> Option<(i64, i64)> {
        let fetch_offset =
            self.phase.window().map_or(self.position().source_offset, |window| window.fetch_offset);
        if log_start <= fetch_offset || !self.is_idle() {
            return None;
        }
        self.copied.producers = SourceProducers::default();
        self.event(|this| {
            let Some((mut counter, _)) = this.counter() else {
                this.move_to(log_start);
                return Some((fetch_offset, log_start - 1));
            };
            let gap = counter.on_retention_gap(log_start);
            let gap = this.unless_interrupted(gap)?;
            if gap.needs_jump {
                this.jump_to(log_start);
            }
            Some(gap.lost)
        })
    }

    /// The source's log starts beyond the fetch offset, so it cannot show whether it continues what was copied. If it has had another
    /// leader epoch since it last did, it may have been lost and written again, and no deletion is followed.
    pub fn on_gap_after_epoch(&mut self, continued_in_epoch: i32, leader_epoch: i32) {
        if continued_in_epoch != leader_epoch
            && self.position().leader_epoch.max(continued_in_epoch) >= 0
            && self.position().target_offset > 0
        {
            self.note_lost_source();
        }
    }

    /// Resumes at another source offset, back or forward; the caller reports the range between. If the partition is not idle, the
    /// caller must follow this with [`Self::resume`], which drops what was fetched for the old offset.
    pub fn move_to(&mut self, source_offset: i64) {
        if let Some((mut counter, _)) = self.counter() {
            counter.abandon();
        } else if self.rules.settings.delivery == Delivery::Once {
            self.copied.leave_position();
        }
        self.jump_to(source_offset);
        if cfg!(debug_assertions) && self.is_idle() {
            self.check_invariants();
        }
    }

    fn jump_to(&mut self, source_offset: i64) {
        self.copied.jump_to(source_offset);
        // A source that was asked on this connection may not answer again until it has new records.
        self.continuity.proof = Proof::Postponed;
        if let Some(window) = self.phase.window_mut() {
            window.fetch_from(&self.copied.position);
        }
        self.pad_if_behind();
    }

    /// An operator moves the partition, and thereby accepts the late records that it has shown, but none that the move passes over.
    pub(crate) fn reset_to(&mut self, source_offset: i64) {
        let uncounted = self.phase.window().map(|window| &window.uncounted);
        let passed =
            uncounted.and_then(|uncounted| uncounted.possibly_late(self.position(), self.writer.remote()));
        // It is unknown how far the uncounted records reach at the source, so they may all come again.
        self.copied.add_repeated(self.uncounted_records());
        let follows_others = self.copied.has_only_earlier_records(self.position().target_offset);
        let is_diverged = matches!(self.state, PartitionState::Diverged { .. });
        let passes_copies = (follows_others || is_diverged) && !self.keeps_offsets();
        self.move_to(source_offset);
        if passes_copies {
            // Another tool may have copied the offsets in between. The map would send a group there behind all of those copies.
            self.copied.restart_map();
            self.copied.awaits_other_copy = true;
        }
        self.copied.forget_late_below(i64::MAX);
        self.copied.report_late(passed);
        self.redirect();
    }

    /// Other records come next than before. Returns whether a late request may hold others, which the next recovery then rules out.
    pub(crate) fn redirect(&mut self) -> bool {
        let is_pending = self.writer.appending_mut().is_some_and(|appending| appending.late.is_pending());
        self.copied.position.is_redirected |= is_pending;
        is_pending
    }

    /// Records that the target holds beyond the position and that are not counted off yet.
    pub(crate) fn uncounted_records(&self) -> i64 {
        self.phase.window().map_or(0, |window| window.uncounted.total())
    }

    /// Whether [`LossRules::poll`](crate::copy::LossRules::poll) has something to do for this partition.
    pub fn needs_loss_rules(&self) -> bool {
        self.must_store()
            || self.due_truncation().is_some()
            || self.phase.window().is_some_and(|window| window.read_back.is_due())
    }

    /// Takes note of a truncation, which is dealt with once everything before it and everything in memory has been written.
    pub(crate) fn on_truncation(&mut self, truncation: Truncation) {
        if self.continuity.truncation.is_none_or(|known| truncation.offset <= known.offset) {
            (self.continuity.truncation, self.continuity.proof) = (Some(truncation), Proof::Doubted);
            self.rules.cuts.insert(truncation.offset);
        }
    }

    /// The truncation, once the partition has drained.
    pub(crate) fn due_truncation(&self) -> Option<Truncation> {
        self.continuity.due_truncation(self.phase.window()?)
    }

    /// Whether the partition may continue with the source's new records. Otherwise it first rules out requests with lost ones.
    pub(crate) fn may_leave_truncation(&mut self) -> bool {
        self.event(|this| {
            let prepared = this.counter().map_or(Ok(()), |(mut counter, _)| counter.prepare_jump());
            this.unless_interrupted(prepared).is_some()
        })
    }

    /// Stops at a truncation. The position keeps it, so that a restart stops there too.
    pub(crate) fn stop_at_truncation(&mut self, truncation: Truncation, state: PartitionState) {
        self.copied.note_source_truncation(Some(truncation));
        self.stop(state);
    }

    /// Continues from the position as if there had been no truncation. The partition must be idle.
    pub(crate) fn forget_truncation(&mut self) {
        self.continuity.truncation = None;
        self.copied.note_source_truncation(None);
        if let Some(window) = self.phase.window_mut() {
            window.fetch_from(&self.copied.position);
        }
    }

    /// Continues with the source's new records. The partition must be drained.
    pub(crate) fn move_back_to(&mut self, truncation: Truncation, now_ms: u64) {
        if self.position().leader_epoch < 0 {
            // The count may have been wrong for another reason, and then these are records that the source still has.
            self.copied.add_repeated(self.uncounted_records());
        }
        self.continuity.truncation = None;
        self.copied.note_source_truncation(None);
        self.move_to(truncation.offset.min(self.position().source_offset));
        if truncation.kind == TruncationKind::ReplacedEarlier {
            // The map would pair the new records below the position with copies of the lost ones. The audit compares what precedes a map.
            self.copied.restart_map();
        }
        // With the epoch the source can report a second truncation before any new record has been fetched.
        self.copied.position.leader_epoch = truncation.leader_epoch;
        self.set_emptied_target(self.position().emptied.map(|emptied| emptied.truncated(truncation.offset)));
        self.resume(now_ms);
    }
}

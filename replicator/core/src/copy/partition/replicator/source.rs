//! The calls by which a driver fetches, reports what the source has lost, and moves the partition to another source offset.

use std::ops::ControlFlow;

use super::PartitionReplicator;
use crate::copy::partition::comparison::{AtTarget, EpochCheck, Finding};
use crate::copy::partition::intake::take_in;
use crate::copy::partition::rules::Delivery;
use crate::copy::partition::source_history::MissingEpoch;
use crate::copy::position::{Truncation, TruncationKind};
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
        let offset = self.history.missing_epoch.map_or(window.fetch_offset, MissingEpoch::probed_offset);
        let is_draining = window.is_draining && !window.is_idle();
        (self.history.allows_fetch(window) && !is_padding && !is_draining).then_some(offset)
    }

    /// Leader epoch of the batch before the fetch offset, for the source to compare; -1 when it is not known.
    pub fn fetched_epoch(&self) -> i32 {
        if self.is_probing_epoch() {
            return -1;
        }
        self.phase.window().map_or(self.position().leader_epoch, |window| window.fetched_epoch)
    }

    /// The epoch that the leader of `leader_epoch` is to compare with its log. A position that a move or a reset has chosen has no epoch until
    /// a batch is fetched. A new leader is then asked where its predecessor's epoch ends, because it may have reused earlier offsets.
    pub fn compared_epoch(&self, leader_epoch: i32) -> i32 {
        let accepted_in =
            self.phase.window().and_then(|window| self.position().accepting_epoch(window.fetch_offset));
        let accepted_in = accepted_in.unwrap_or(-1);
        match self.fetched_epoch() {
            -1 if accepted_in < leader_epoch && !self.is_probing_epoch() => accepted_in,
            fetched => fetched,
        }
    }

    /// The leader of this epoch has accepted the fetch offset. With -1, no leader is known to have.
    pub fn set_accepting_epoch(&mut self, leader_epoch: i32) {
        if let Some(window) = self.phase.window().filter(|window| window.fetched_epoch < 0) {
            let is_useful = leader_epoch >= 0 && window.fetch_offset > 0;
            self.copied.set_accepted_fetch(is_useful.then_some((window.fetch_offset, leader_epoch)));
        }
    }

    /// Takes in the batches of a fetch of this generation, in order; `fetch_offset` is where the next one begins.
    pub fn on_fetched(&mut self, prepared: Vec<Prepared>, fetch_offset: i64) {
        self.event(|this| {
            if this.is_probing_epoch() {
                return prepared.first().into_iter().for_each(|first| this.on_probed(first));
            }
            let Some((mut counter, history)) = this.counter() else { return };
            match take_in(&mut counter, history, prepared, fetch_offset) {
                Ok(()) => this.rewind_to_admitted(),
                Err(interruption) => this.interrupt(interruption),
            }
        });
    }

    /// Takes the fetch offset back to the first item that was not admitted.
    fn rewind_to_admitted(&mut self) {
        let Some((counter, _)) = self.counter() else { return };
        if counter.window.epoch_check.is_comparing() {
            return counter.window.fetch_from(&counter.copied.position);
        }
        if counter.has_searched_in_vain() {
            self.follow_finding(Finding::Replaced);
        }
        if let Some((window, truncation)) = self.phase.window_mut().zip(self.history.truncation) {
            window.fetch_offset = window.fetch_offset.min(truncation.offset);
        }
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
        self.move_to(source_offset);
        self.copied.forget_late_below(i64::MAX);
        self.copied.report_late(passed);
    }

    /// Records that the target holds beyond the position and that are not counted off yet.
    pub(crate) fn uncounted_records(&self) -> i64 {
        self.phase.window().map_or(0, |window| window.uncounted.total())
    }

    /// Whether [`LossRules::poll`](crate::copy::LossRules::poll) has something to do for this partition.
    pub fn needs_loss_rules(&self) -> bool {
        self.must_store()
            || self.due_truncation().is_some()
            || self.phase.window().is_some_and(|window| window.epoch_check.is_due())
    }

    /// Takes note of a truncation, which is dealt with once everything before it and everything in memory has been written.
    pub(crate) fn on_truncation(&mut self, truncation: Truncation) {
        if self.history.note(truncation) {
            self.rules.cuts.insert(truncation.offset);
        }
    }

    /// The source lacks the leader epoch that was fetched last, and an earlier one reaches the fetch offset. That is the `suspected`
    /// truncation, unless the log cleaner has removed the epoch. `log_start` is the source's first offset.
    pub(crate) fn on_missing_epoch(&mut self, suspected: Truncation, log_start: i64) {
        let missing = MissingEpoch { suspected };
        let may_be_cleaned = self.rules.write.source_is_compacted && missing.probed_offset() >= log_start;
        if may_be_cleaned && self.history.truncation.is_none() {
            self.history.missing_epoch = Some(missing);
        } else {
            self.on_truncation(suspected);
        }
    }

    /// Whether the next fetch only finds out why the source lacks a leader epoch.
    pub(crate) fn is_probing_epoch(&self) -> bool {
        self.history.missing_epoch.is_some()
    }

    fn on_probed(&mut self, first: &Prepared) {
        let Some(missing) = self.history.missing_epoch.take() else { return };
        let Truncation { offset, leader_epoch, .. } = missing.suspected;
        if missing.is_proven_by(first) {
            self.on_truncation(missing.suspected);
        } else if let Some(window) = self.phase.window_mut().filter(|window| window.fetch_offset == offset) {
            // The source accepts its own epoch for this offset, and can still report a truncation against it.
            window.fetched_epoch = leader_epoch;
        }
    }

    /// The source no longer has the probed offset, so the truncation cannot be ruled out.
    pub(crate) fn on_probe_rejected(&mut self) {
        if let Some(missing) = self.history.missing_epoch.take() {
            self.on_truncation(missing.suspected);
        }
    }

    /// The truncation, once the partition has drained.
    pub(crate) fn due_truncation(&self) -> Option<Truncation> {
        self.history.due_truncation(self.phase.window()?)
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
        self.history.forget_truncation();
        self.copied.note_source_truncation(None);
        self.copied.set_accepted_fetch(None);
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
        self.history.forget_truncation();
        self.copied.note_source_truncation(None);
        self.move_to(truncation.offset.min(self.position().source_offset));
        // With the epoch the source can report a second truncation before any new record has been fetched.
        self.copied.position.leader_epoch = truncation.leader_epoch;
        self.set_emptied_target(self.position().emptied.map(|emptied| emptied.truncated(truncation.offset)));
        self.resume(now_ms);
    }

    /// The target offset of a record that must be read now. The answer goes to `on_target_record`.
    pub(crate) fn poll_comparison(&mut self) -> Option<i64> {
        match self.phase.window_mut()?.epoch_check.poll()? {
            ControlFlow::Continue(offset) => return Some(offset),
            ControlFlow::Break(finding) => self.event(|this| this.follow_finding(finding)),
        }
        None
    }

    /// The answer to `poll_comparison` in a generation. Returns true if the count is trusted because the target no longer has the record.
    pub fn on_target_record(&mut self, generation: u64, found: &AtTarget) -> bool {
        let (is_current, keeps_offsets) = (generation == self.generation, self.keeps_offsets());
        let Some((counter, _)) = self.counter().filter(|_| is_current) else { return false };
        let counts_offsets = counter.written_end().is_some();
        let finding = counter.window.epoch_check.on_target_record(
            found,
            counts_offsets,
            keeps_offsets,
            &counter.copied.position,
        );
        self.event(|this| finding.into_iter().for_each(|finding| this.follow_finding(finding)));
        matches!(finding, Some(Finding::Trusted(_)))
    }

    /// The record that `poll_comparison` asked for could not be read: the partition starts over from the target's end.
    pub fn on_target_record_failed(&mut self, generation: u64, state: PartitionState, now_ms: u64) {
        let is_comparing = self.phase.window().is_some_and(|window| window.epoch_check.is_comparing());
        if is_comparing && generation == self.generation {
            self.on_target_end_failed(now_ms, state);
        }
    }

    fn follow_finding(&mut self, finding: Finding) {
        let Some((mut counter, _)) = self.counter() else { return };
        counter.window.epoch_check = EpochCheck::default();
        match finding {
            Finding::Same(start) | Finding::Trusted(start) => counter.enter_epoch(start),
            Finding::Replaced => {
                let (offset, leader_epoch) = (self.position().source_offset, self.position().leader_epoch);
                self.on_truncation(Truncation { offset, leader_epoch, kind: TruncationKind::Replaced });
            }
        }
    }
}

//! The calls by which a driver reads the end of the remote partition: after a start or a failure, and to retire its producer ids.

use super::PartitionReplicator;
use crate::copy::EmptiedTarget;
use crate::copy::end_search::EndQuestion;
use crate::copy::partition::end_verdict::EndVerdict;
use crate::copy::partition::late_requests::LateRequests;
use crate::copy::partition::outcome::Interruption;
use crate::copy::partition::phase::{Phase, Recovery};
use crate::copy::partition::rules::Delivery;
use crate::copy::partition::uncounted::Uncounted;
use crate::copy::partition::window::Window;
use crate::copy::position::TargetEnd;
use crate::copy::state::{PartitionState, Side};

/// Markers that are written again after this time have a higher [`marker_epoch`](crate::copy::marker_epoch), so the target refuses the
/// earlier ones if they still arrive. These would otherwise follow the last record.
const MARKER_PAUSE_MS: u64 = 1_000;

/// What the caller of [`PartitionReplicator::on_end_found`] must do. If the partition has stopped, it also calls
/// [`LossRules::on_target_end`](crate::copy::LossRules::on_target_end).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EndEffect {
    /// The partition took the target's sequences over or has other producer ids, so a restart could not count from the stored position. The caller passes it to
    /// [`PositionPublisher::store_position`](crate::copy::PositionPublisher::store_position).
    pub must_store_position: bool,
    /// The caller warns that up to so many records are written twice.
    pub repeated: u64,
}

impl PartitionReplicator {
    /// The question for an [`EndSearch`](crate::copy::EndSearch), if the target's end is to be read now. The caller answers with
    /// [`Self::on_end_found`] or [`Self::on_end_not_found`].
    pub fn poll_end_question(&mut self, now_ms: u64) -> Option<EndQuestion> {
        // After a loss, the search must show who wrote the last record that the target has kept.
        let last_kept = self.copied.doubted_offset().or(self.copied.kept_end().map(|end| (end - 1).max(0)));
        if !self.poll_target_end(now_ms) {
            return None;
        }
        let needs_sequences =
            self.copied.has_left_position() || !self.attempts.is_new_at_target && self.padding().is_none();
        // The leader's sequences include batches that are not replicated yet, and only its log end shows whether there are any.
        let counts_sequences = needs_sequences && self.rules.settings.delivery == Delivery::Once;
        Some(EndQuestion {
            generation: self.generation,
            producer_serial: self.position().producer_serial,
            retires: self.writer.appending_mut().is_some_and(|appending| appending.late.take_wants_markers()),
            from: last_kept.unwrap_or(self.position().target_offset),
            needs_sequences,
            needs_extent: counts_sequences || self.keeps_offsets() || last_kept.is_some(),
            needs_batches: self.searches_batches() || last_kept.is_some(),
            follows_unseen_copy: counts_sequences && self.copied.ends_with_unseen_copy(),
        })
    }

    /// Takes in the result of a search. Returns `None` if the partition was reset since it asked.
    pub fn on_end_found(&mut self, question: EndQuestion, end: &TargetEnd, now_ms: u64) -> Option<EndEffect> {
        if question.generation != self.generation {
            return None;
        }
        let has_new_serial = self.follow_retirement(question, end);
        if self.looks_again(end, now_ms) {
            return Some(EndEffect { must_store_position: has_new_serial, repeated: 0 });
        }
        let (adopted, repeated_before) = (self.adopts_sequences(), self.repeated());
        self.on_target_end(end, now_ms);
        if let PartitionState::Truncated { side: Side::Target, .. } = self.state {
            self.copied.notice_short_end(end.log_end);
            let has_searched_last_record = end.log_end == 0 || question.from < end.log_end;
            if !has_searched_last_record && self.copied.kept_end().is_some() {
                self.resume(now_ms);
            }
        }
        self.attempts.is_new_at_target = false;
        let must_store_position =
            self.event(Self::follow_filter) || adopted && !self.adopts_sequences() || has_new_serial;
        Some(EndEffect { must_store_position, repeated: self.repeated() - repeated_before })
    }

    /// Continues under other producer ids if the present ones are retired, and returns whether it does.
    fn follow_retirement(&mut self, question: EndQuestion, end: &TargetEnd) -> bool {
        let is_retired = std::mem::take(&mut self.attempts.is_retired) || end.has_retired;
        match self.writer.appending_mut().filter(|_| question.retires) {
            Some(appending) if end.has_retired => appending.late = LateRequests::default(),
            Some(appending) => appending.late.give_up_markers(),
            None => {}
        }
        let serial = self.copied.free_serial(end).filter(|_| is_retired);
        serial.map(|serial| self.copied.position.producer_serial = serial).is_some()
    }

    /// Asks for the end again at once, if a recovery must first find out whether the target still has the newest copy.
    fn looks_again(&mut self, end: &TargetEnd, now_ms: u64) -> bool {
        self.event(|this| {
            let is_recovering = matches!(this.phase, Phase::Recovering(_)) && !this.copied.adopts_sequences;
            let looks_again =
                is_recovering && this.copied.checks_newest_copy(end, this.rules.write.source_is_compacted);
            if looks_again {
                this.phase.change(|in_flight| Phase::Recovering(Recovery::at(now_ms, in_flight)));
            }
            looks_again
        })
    }

    /// The connection of a search was lost. Call [`Self::on_end_not_found`] too.
    pub fn on_end_unanswered(&mut self, question: EndQuestion) {
        if let Some(appending) = self.writer.appending_mut().filter(|_| question.retires) {
            appending.late.on_markers_failed();
        }
    }

    /// A search has failed. The partition shows `state`, and asks again after a backoff.
    pub fn on_end_not_found(&mut self, question: EndQuestion, state: PartitionState, now_ms: u64) {
        if question.generation == self.generation {
            let pause_ms = if question.retires { MARKER_PAUSE_MS } else { 0 };
            self.on_target_end_failed(now_ms + pause_ms, state);
        }
    }

    /// Whether the target's end is to be read now.
    pub fn poll_target_end(&mut self, now_ms: u64) -> bool {
        let is_due = match &mut self.phase {
            Phase::Recovering(recovery) => recovery.poll(now_ms),
            Phase::Running(_) | Phase::Stopped(_) => false,
        };
        if is_due {
            self.event(|this| this.writer.on_reading_end(now_ms));
        }
        is_due
    }

    /// Whether the machine waits for its target's end, now or after a backoff.
    pub fn is_recovering(&self) -> bool {
        matches!(self.phase, Phase::Recovering(_))
    }

    /// Whether the next look at the target's end shall find our batches beyond the position, as far as is reasonable.
    pub fn searches_batches(&self) -> bool {
        self.attempts.searches_batches
    }

    pub fn on_target_end(&mut self, tail: &TargetEnd, now_ms: u64) {
        self.event(|this| {
            this.copied.on_log_end(tail.log_end);
            let is_new = this.attempts.is_new_at_target;
            let verdict = match this.copied.judge_after_short_end(tail) {
                Some(verdict) => verdict,
                None => this.writer.on_target_end(tail, &mut this.copied, &this.rules, is_new),
            };
            this.follow_verdict(verdict, tail, now_ms);
        });
    }

    fn follow_verdict(&mut self, verdict: EndVerdict, tail: &TargetEnd, now_ms: u64) {
        match verdict {
            EndVerdict::Count(written) => {
                self.attempts.searches_batches = false;
                let uncounted = self.writer.on_counted(written, tail, &mut self.copied, &self.rules);
                self.run(uncounted);
            }
            EndVerdict::Adopted => {
                self.run(Uncounted::default());
                if self.padding().is_none() {
                    self.pad_if_behind();
                }
            }
            EndVerdict::SearchLog => {
                self.attempts.searches_batches = true;
                self.phase.change(|in_flight| Phase::Recovering(Recovery::at(now_ms, in_flight)));
            }
            EndVerdict::SearchLogLater => {
                self.attempts.searches_batches = true;
                self.back_off(now_ms);
            }
            EndVerdict::AwaitReplicas => self.back_off(now_ms),
            EndVerdict::Stop(state) => self.interrupt(Interruption::Stop(state)),
        }
    }

    fn run(&mut self, uncounted: Uncounted) {
        let position = &self.copied.position;
        self.phase.change(|in_flight| Phase::Running(Box::new(Window::open(position, uncounted, in_flight))));
        self.state = PartitionState::Running;
    }

    /// Takes a changed filter into the position once the target's end is known, and returns whether it did. Records beyond the position
    /// can be counted off only with the filter that they were written with, so they are reported as repeated, and the position is stored
    /// before anything is written with the new filter.
    fn follow_filter(&mut self) -> bool {
        let filter_hash = self.rules.filter_hash;
        let is_changed = self.position().filter_hash != filter_hash;
        let Some((mut counter, history)) = self.counter().filter(|_| is_changed) else { return false };
        if history.allows_fetch(counter.window) {
            counter.give_up();
        }
        self.copied.position.filter_hash = filter_hash;
        self.copied.mark_changed();
        true
    }

    /// The caller stores the position before anything else is fetched, so that a restart counts the same batches.
    pub fn set_emptied_target(&mut self, emptied: Option<EmptiedTarget>) {
        self.copied.position.emptied = emptied;
        self.copied.mark_changed();
    }

    /// The tail could not be read.
    pub fn on_target_end_failed(&mut self, now_ms: u64, state: PartitionState) {
        self.event(|this| {
            this.back_off(now_ms);
            this.state = state;
        });
    }

    /// Takes the target's end for what was written, after it lost records: the next batch follows it. Returns the
    /// source offset to copy from when it is known, which the position then has.
    pub fn accept_truncated_target(&mut self, tail: &TargetEnd, now_ms: u64) -> Option<i64> {
        let from = self.copied.accept_truncated_target(tail, &self.rules);
        self.pad_if_behind();
        self.resume(now_ms);
        from
    }
}

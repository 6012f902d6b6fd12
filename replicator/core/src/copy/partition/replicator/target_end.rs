//! The calls by which a driver reads the end of the remote partition: after a start or a failure, and to retire its producer ids.

use super::PartitionReplicator;
use crate::copy::EmptiedTarget;
use crate::copy::end_search::EndQuestion;
use crate::copy::partition::end_verdict::EndVerdict;
use crate::copy::partition::late_requests::LateRequests;
use crate::copy::partition::outcome::Interruption;
use crate::copy::partition::phase::{Phase, Recovery};
use crate::copy::partition::read_back::{ReadBack, Subject};
use crate::copy::partition::rules::Delivery;
use crate::copy::partition::uncounted::Uncounted;
use crate::copy::partition::window::Window;
use crate::copy::position::TargetEnd;
use crate::copy::state::{PartitionState, Side};

/// Markers that are written again after this time have a higher [`marker_epoch`](crate::copy::marker_epoch), so the target refuses the
/// earlier ones if they still arrive. These would otherwise follow the last record.
const MARKER_PAUSE_MS: u64 = 1_000;
/// With equal offsets, the search for the last copy that a target has kept passes so many markers.
const MOST_TRAILING_MARKERS: i64 = 1_000;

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
        let look_back = if self.keeps_offsets() { MOST_TRAILING_MARKERS } else { 1 };
        let last_kept = self.copied.kept_end().map(|end| (end - look_back).max(0));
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
        })
    }

    /// Takes in the result of a search. Returns `None` if the partition was reset since it asked.
    pub fn on_end_found(&mut self, question: EndQuestion, end: &TargetEnd, now_ms: u64) -> Option<EndEffect> {
        if question.generation != self.generation {
            return None;
        }
        let has_new_serial = self.follow_retirement(question, end);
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
        let has_given_up = self.event(Self::follow_filter) | self.event(Self::follow_redirection);
        let must_store_position = has_given_up || adopted && !self.adopts_sequences() || has_new_serial;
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
                let target_offset = self.position().target_offset;
                let uncounted = self.writer.on_counted(written, tail, &mut self.copied, &self.rules);
                self.run(uncounted, target_offset, tail);
            }
            EndVerdict::Adopted => {
                self.attempts.searches_batches = false;
                self.run(Uncounted::default(), tail.log_end, tail);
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

    /// `target_offset` is the position's before it has taken the end in.
    fn run(&mut self, uncounted: Uncounted, target_offset: i64, tail: &TargetEnd) {
        if std::mem::take(&mut self.copied.awaits_other_copy) && uncounted.total() == 0 {
            self.copied.restart_map();
            self.copied.mark_changed();
        }
        let (is_appending, position) = (!self.keeps_offsets(), &mut self.copied.position);
        let log = tail.extent.map_or(0, |extent| extent.log_start)..tail.log_end;
        let mut read_back = ReadBack::beyond(target_offset, log.clone());
        read_back.passed_from =
            Some(target_offset).filter(|from| is_appending && *from < position.target_offset);
        read_back.doubts_layout =
            self.rules.write.source_is_compacted && uncounted.layout_end(position).is_some();
        // A leader that has the sequences of all origins has their last batches too.
        let is_remembered = |(origin, _)| tail.sequences.iter().any(|(known, _)| known == origin);
        let has_copies = !tail.sequences.is_empty() && position.sequences.iter().all(is_remembered);
        position.target_fingerprint.take_if(|known| known.offset >= log.end);
        read_back.last_record = match position.target_fingerprint {
            Some(known) => (!has_copies).then_some(known.offset),
            None => Some(target_offset - 1),
        }
        .filter(|offset| log.contains(offset));
        if self.rules.settings.delivery == Delivery::AtLeastOnce {
            // Nothing tells its copies from other records, and it may not be allowed to read them.
            read_back = ReadBack::default();
        } else if self.continuity.doubts_target && uncounted.total() > 0 && !read_back.unexplained.is_empty()
        {
            read_back.ask(Subject::Counted);
        }
        let window = |in_flight| Box::new(Window::open(position, uncounted, read_back, in_flight));
        self.phase.change(|in_flight| Phase::Running(window(in_flight)));
        self.state = PartitionState::Running;
    }

    /// Rules out late requests from before a reset or a skip, and returns true once that is done. What they have written is
    /// not what comes next, so it is reported as repeated.
    fn follow_redirection(&mut self) -> bool {
        let is_redirected = self.position().is_redirected;
        let Some((mut counter, _)) = self.counter().filter(|_| is_redirected) else { return false };
        let prepared = counter.prepare_jump().map(|()| counter.give_up());
        self.copied.position.is_redirected = prepared.is_err();
        self.unless_interrupted(prepared).is_some()
    }

    /// Takes a changed filter into the position once the target's end is known, and returns whether it did. Records beyond the position
    /// can be counted off only with the filter that they were written with, so they are reported as repeated, and the position is stored
    /// before anything is written with the new filter.
    fn follow_filter(&mut self) -> bool {
        let filter_hash = self.rules.filter_hash;
        let is_changed = self.position().filter_hash != filter_hash;
        let Some((mut counter, continuity)) = self.counter().filter(|_| is_changed) else { return false };
        if continuity.is_settled(counter.window) {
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

    /// Whether the records that the target has lost can simply be copied again.
    pub fn has_only_lost_end(&self, tail: &TargetEnd) -> bool {
        self.copied.has_only_lost_end(tail, &self.rules)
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

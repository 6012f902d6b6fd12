//! The calls by which a driver sends batches and rounds, and reports their outcomes.

use strait_wire::error_code::ErrorCode;

use super::PartitionReplicator;
use crate::copy::identity::Identities;
use crate::copy::partition::continuity::Proof;
use crate::copy::partition::in_flight::Sent;
use crate::copy::partition::outcome::{
    BatchOutcome, Interruption, Outgoing, Progress, RefusedRecord, Wants, is_about_content,
    state_after_refusal,
};
use crate::copy::partition::phase::Phase;
use crate::copy::partition::same_offsets::{Round, RoundOutcome, RoundRoom, RoundVerdict};
use crate::copy::partition::window::RequestRoom;
use crate::copy::state::PartitionState;

impl PartitionReplicator {
    /// What the next batch needs.
    pub fn wants(&self) -> Wants {
        let is_held_back = self.keeps_offsets() && self.awaits_stored_position();
        let window = self.phase.window().filter(|_| !is_held_back);
        window.map_or(Wants::Nothing, |window| self.writer.wants(window, self.position(), &self.rules))
    }

    /// Whether the next batch is old, so that no other can be in flight with it.
    pub fn is_next_batch_old(&self) -> bool {
        self.phase
            .window()
            .and_then(|window| window.queue.next_data())
            .is_some_and(|next| self.rules.is_old(next))
    }

    /// The size of the next batch before it is combined with others, or 0 if none is queued.
    pub fn next_batch_bytes(&self) -> usize {
        self.phase.window().map_or(0, |window| window.queue.next_batch_bytes())
    }

    /// Whether records wait for their turn to be sent, in the queue or below `source_end` at the source.
    pub fn has_unsent_records(&self, source_end: i64) -> bool {
        let is_behind = self.next_offset().is_some_and(|next| next < source_end);
        self.queued_bytes() > 0 || is_behind
    }

    /// Whether the partition sends nothing because an earlier request may still reach the target.
    pub fn waits_for_late_requests(&self) -> bool {
        matches!(&self.phase, Phase::Recovering(recovery) if recovery.waits_for_late_requests())
    }

    pub fn has_in_flight(&self) -> bool {
        !self.phase.in_flight().is_empty()
    }

    /// The next batch, stamped; in flight from now on.
    pub fn take_outgoing(&mut self, identities: &Identities) -> Option<Outgoing> {
        self.take_outgoing_within(identities, RequestRoom::UNLIMITED)
    }

    /// The same for a request with limited room.
    pub fn take_outgoing_within(&mut self, identities: &Identities, room: RequestRoom) -> Option<Outgoing> {
        if self.wants() != Wants::Produce {
            return None;
        }
        self.event(|this| {
            let sent =
                this.writer.send(this.phase.window_mut()?, &mut this.copied, &this.rules, identities, room);
            this.unless_interrupted(sent)?
        })
    }

    /// The answer to the oldest batch in flight.
    pub fn on_outcome(&mut self, outcome: BatchOutcome, now_ms: u64) -> Progress {
        self.event(|this| this.take_outcome(outcome, now_ms))
    }

    fn take_outcome(&mut self, outcome: BatchOutcome, now_ms: u64) -> Progress {
        let sent = self.phase.in_flight_mut().pop_oldest().expect("an outcome belongs to a batch in flight");
        if outcome == BatchOutcome::Ambiguous {
            self.writer.on_unanswered(&self.rules);
        }
        // In another phase, the target's end will show whether it was written.
        if self.phase.window().is_none() {
            return Progress::default();
        }
        match outcome {
            BatchOutcome::Refused { code } if is_about_content(code) => {
                self.on_content_refused(&sent, code, now_ms)
            }
            BatchOutcome::Refused { code } => self.retry_after_refusal(code, now_ms),
            // The target's end will show which records it has lost.
            BatchOutcome::Acked { base_offset } if self.copied.notice_loss(&sent, base_offset) => {
                self.back_off(now_ms)
            }
            BatchOutcome::Acked { base_offset } => return self.on_acked(&sent, base_offset),
            BatchOutcome::Ambiguous => {
                self.back_off(now_ms);
                let detail = "the target does not confirm the writes to the remote partition".to_owned();
                self.show_trouble(PartitionState::Unreachable { detail }, false);
            }
        }
        Progress::default()
    }

    fn on_acked(&mut self, sent: &Sent, base_offset: i64) -> Progress {
        let Some(window) = self.phase.window_mut() else { return Progress::default() };
        self.attempts.forget_failures();
        let progress = window.on_acked(sent, base_offset, &mut self.copied);
        self.continuity.doubts_target &= self.continuity.proof != Proof::Complete;
        let continued = self.writer.on_acked(window, &mut self.copied, &self.rules);
        self.unless_interrupted(continued);
        progress
    }

    fn retry_after_refusal(&mut self, code: ErrorCode, now_ms: u64) {
        self.attempts.is_retired |= code == ErrorCode::INVALID_PRODUCER_EPOCH;
        let shown = state_after_refusal(code);
        self.retry_showing(shown.clone(), now_ms);
        self.show_trouble(PartitionState::after_refusal(code), shown.is_some());
    }

    fn retry_showing(&mut self, state: Option<PartitionState>, now_ms: u64) {
        self.back_off(now_ms);
        self.state = state.unwrap_or(PartitionState::Waiting);
    }

    /// A refused batch is cut in half until the record that the target refuses has a batch of its own.
    fn on_content_refused(&mut self, sent: &Sent, code: ErrorCode, now_ms: u64) {
        if sent.records > 1 {
            self.rules.cuts.insert(sent.middle);
            self.attempts.on_failure();
            return self.recover_at(now_ms);
        }
        let offset = sent.source_base;
        if offset >= sent.source_next && code != ErrorCode::INVALID_TIMESTAMP {
            return self.interrupt(Interruption::poisoned(format!(
                "`offsets = \"same\"` needs fillers in the hole before offset {offset}, but the target refuses them with {code}. \
                 Let the remote topic accept tombstones with any key, or set `offsets = \"translated\"`"
            )));
        }
        self.refused = Some(RefusedRecord { offset, code });
        self.interrupt(Interruption::Stop(PartitionState::Refused {
            code,
            first_offset: offset,
            last_offset: offset,
        }));
    }

    /// The record for which the partition stopped, when the target refused a single one.
    pub fn refused(&self) -> Option<RefusedRecord> {
        self.refused
    }

    /// The refused records will be skipped in what is fetched from now on: the partition resumes.
    pub fn resume_without_refused(&mut self, now_ms: u64) {
        if matches!(self.state, PartitionState::Refused { .. } | PartitionState::Poisoned { .. }) {
            self.refused = None;
            self.rules.cuts = self.continuity.truncation.iter().map(|truncation| truncation.offset).collect();
            self.resume(now_ms);
        }
    }

    /// The next round, which is in flight from now on. The caller answers with [`Self::on_round`].
    pub fn take_round(&mut self, identities: &Identities, room: RoundRoom) -> Option<Round> {
        if self.wants() != Wants::Round {
            return None;
        }
        self.event(|this| {
            let (same, window) = this.writer.same_offsets_mut().zip(this.phase.window_mut())?;
            let round = same.take_round(window, &this.copied.position, &this.rules, identities, room);
            this.unless_interrupted(round)
        })
    }

    /// Takes in the outcome of the round in flight. If the partition has stopped, the caller continues as after a refused batch.
    pub fn on_round(&mut self, outcome: RoundOutcome, now_ms: u64) -> Progress {
        self.event(|this| {
            let same = this.writer.same_offsets_mut()?;
            let verdict = same.end_round(outcome, this.phase.in_flight_mut(), &this.copied.position)?;
            this.follow_round(verdict, now_ms)
        })
        .unwrap_or_default()
    }

    fn follow_round(&mut self, verdict: RoundVerdict, now_ms: u64) -> Option<Progress> {
        match verdict {
            RoundVerdict::Done { base_offset, round } => {
                let progress = base_offset
                    .map(|base_offset| self.take_outcome(BatchOutcome::Acked { base_offset }, now_ms));
                if let Some((same, window)) = self.writer.same_offsets_mut().zip(self.phase.window_mut()) {
                    self.attempts.forget_failures();
                    same.on_round_done(round, window, &mut self.copied);
                }
                return progress;
            }
            RoundVerdict::BatchRefused(code) => _ = self.take_outcome(BatchOutcome::Refused { code }, now_ms),
            RoundVerdict::Failed(state) if self.phase.window().is_some() => self.retry_showing(state, now_ms),
            RoundVerdict::Failed(_) => {}
            RoundVerdict::Unknown => self.back_off(now_ms),
        }
        None
    }
}

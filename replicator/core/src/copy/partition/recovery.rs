//! Reading the target's end after a start or a failure, and what follows losses on either side.

use super::{Delivery, PartitionReplicator, Phase, Stretch, TargetEnd};
use crate::copy::end_search::EndQuestion;
use crate::copy::identity::Origin;
use crate::copy::position::{Beyond, Position, Sequence, Sequences, beyond, skipped_sequences};
use crate::copy::state::{PartitionState, Side};
use crate::offset_map::{Located, Translation};
use crate::offsets::Downstream;
use crate::rewrite::{Poison, SourceRun};

/// Milliseconds between a failure and the next look at the target's end: doubled from the first to the last.
const BACKOFF_MS: (u64, u64) = (50, 5_000);

/// What the caller of [`PartitionReplicator::on_end_found`] must do. If the partition has stopped, it also calls
/// [`LossRules::on_target_end`](crate::copy::LossRules::on_target_end).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EndEffect {
    /// The partition took the target's sequences over, so a restart could not count from the stored position. The caller passes it to
    /// [`PositionPublisher::store_position`](crate::copy::PositionPublisher::store_position).
    pub must_store_position: bool,
    /// The caller warns that up to so many records are written twice.
    pub repeated: u64,
}

impl PartitionReplicator {
    /// The question for an [`EndSearch`](crate::copy::EndSearch), if the target's end is to be read now. The caller answers with
    /// [`Self::on_end_found`] or [`Self::on_end_not_found`].
    pub fn poll_end_question(&mut self, now_ms: u64) -> Option<EndQuestion> {
        self.poll_target_end(now_ms).then(|| EndQuestion {
            generation: self.generation,
            from: self.position.target_offset,
            needs_sequences: self.has_left_position()
                || !self.is_new_at_target && !self.needs_log_end_only() && self.padding().is_none(),
            needs_extent: self.keeps_offsets(),
            needs_batches: self.searches_batches,
        })
    }

    /// Takes in the result of a search. Returns `None` if the partition was reset since it asked.
    pub fn on_end_found(&mut self, question: EndQuestion, end: &TargetEnd, now_ms: u64) -> Option<EndEffect> {
        if question.generation != self.generation {
            return None;
        }
        let (adopted, repeated_before) = (self.adopt_sequences, self.repeated);
        self.on_target_end(end, now_ms);
        self.is_new_at_target = false;
        let must_store_position = self.follow_filter() || adopted && !self.adopt_sequences;
        Some(EndEffect { must_store_position, repeated: self.repeated - repeated_before })
    }

    /// A search has failed. The partition shows `state`, and asks again after a backoff.
    pub fn on_end_not_found(&mut self, question: EndQuestion, state: PartitionState, now_ms: u64) {
        if question.generation == self.generation {
            self.on_target_end_failed(now_ms, state);
        }
    }

    /// Whether the target's end is to be read now.
    pub fn poll_target_end(&mut self, now_ms: u64) -> bool {
        let is_due = match &mut self.phase {
            Phase::Recovering { retry_at_ms, reading }
                if !*reading && self.in_flight.is_empty() && now_ms >= *retry_at_ms =>
            {
                *reading = true;
                true
            }
            Phase::Running => self.poll_look(now_ms),
            Phase::Recovering { .. } | Phase::Stopped => false,
        };
        if is_due {
            self.on_reading_end(now_ms);
            self.look.on_reading_end();
        }
        is_due
    }

    /// Whether the machine waits for its target's end, now or after a backoff.
    pub fn is_recovering(&self) -> bool {
        match self.phase {
            Phase::Recovering { .. } => true,
            Phase::Running => self.needs_look(),
            Phase::Stopped => false,
        }
    }

    pub fn on_target_end(&mut self, tail: &TargetEnd, now_ms: u64) {
        self.on_log_end(tail);
        if matches!(self.phase, Phase::Running) {
            return self.on_looked(now_ms);
        }
        if self.on_aligned_end(tail, now_ms) {
            return;
        }
        let adopted = self.adopt_sequences;
        if adopted && tail.sequences.is_empty() {
            self.on_first_start();
        } else if tail.sequences.iter().any(|(origin, _)| origin == Origin::SOURCE) {
            self.on_recent_records();
        }
        if self.writes_again() {
            self.repeated += (tail.log_end - self.position.target_offset).max(0).unsigned_abs();
        }
        if self.adopt_sequences {
            // After a reset, records of ours may be there from offsets that the map has as passed by.
            let has_unmapped = self.writes_again()
                && tail.log_end > self.position.target_offset
                && !tail.sequences.is_empty()
                && !self.map.ends_with_record();
            for (origin, sequence) in tail.sequences.iter() {
                self.position.sequences.set(origin, sequence);
            }
            self.position.target_offset = tail.log_end;
            self.position_changed = true;
            self.adopt_sequences = false;
            if self.position.map.is_empty() || has_unmapped {
                self.restart_map();
            }
        }
        match self.began_at_first_sequence(tail) {
            Some(true) => {
                self.position.restart_sequences();
                self.position_changed = true;
            }
            Some(false) => {}
            None => {
                self.searches_batches = true;
                return self.reset(now_ms);
            }
        }
        // While offsets are counted, a stored sequence is only a lower bound.
        let counts_offsets = self.keeps_offsets() && self.rules.source_is_compacted;
        if let Some((records, target_offset)) =
            skipped_sequences(&self.position, tail).filter(|_| !counts_offsets)
        {
            let detail = format!(
                "the target is missing {records} records before its offset {target_offset}: it refused them, but accepted \
                 later records because it had expired the flow's producer id. The copy is complete below source offset {}. \
                 Run `strait flow topic reset` to that offset to copy the missing records; the later records are then copied \
                 a second time",
                self.position.source_offset
            );
            self.stop(PartitionState::Diverged { detail });
            return;
        }
        match beyond(&self.position, tail) {
            Beyond::Truncated { missing } => {
                let last_offset = self.position.source_offset - 1;
                let first_offset = (last_offset + 1 - missing).max(0);
                self.stop(PartitionState::Truncated { side: Side::Target, first_offset, last_offset });
            }
            Beyond::Records(written) if !adopted && !self.is_replicated(&written, tail) => {
                // The followers may be behind, or the target skipped sequences, which only its log shows.
                self.searches_batches = true;
                self.reset(now_ms);
            }
            Beyond::Records(written) if !adopted && !self.can_place(&written, tail) => {
                self.searches_batches = true;
                self.phase = Phase::Recovering { retry_at_ms: now_ms, reading: false };
            }
            Beyond::Records(written) => {
                self.searches_batches = false;
                self.tracks.clear();
                for (origin, already_written) in &written {
                    self.track(*origin).already_written = *already_written;
                }
                if self.keeps_offsets() {
                    self.on_counted(&written, tail);
                } else if written.is_empty() {
                    self.position.target_offset = self.position.target_offset.max(tail.log_end);
                }
                self.phase = Phase::Running;
                self.state = PartitionState::Running;
            }
        }
    }

    /// Whether the remote partition begins with sequence 0 although the position has another one. Earlier versions
    /// stored the first source offset as the first sequence, which an empty partition of Kafka 4.5 refuses. The
    /// corrected position may not have been stored before a crash, so the target's log decides. `None` means that it
    /// must be searched first.
    fn began_at_first_sequence(&self, tail: &TargetEnd) -> Option<bool> {
        let stored = self.position.sequences.get(Origin::SOURCE);
        if self.position.target_offset > 0 || stored == Sequence::FIRST {
            return Some(false);
        }
        let Some((_, next)) = tail.sequences.iter().find(|(origin, _)| *origin == Origin::SOURCE) else {
            return Some(tail.log_end == 0);
        };
        if next.since(stored) == tail.log_end {
            return Some(false);
        }
        let first = tail.batches.as_ref()?.iter().find(|batch| batch.origin == Origin::SOURCE);
        // The leader knows of a batch that its followers do not have yet if the log does not show it.
        match first {
            Some(first) => Some(first.base_sequence == Sequence::FIRST),
            None if tail.log_end == 0 => None,
            None => Some(false),
        }
    }

    /// Whether sequences can't show what the target has beyond the position.
    fn writes_again(&self) -> bool {
        match self.settings.delivery {
            Delivery::AtLeastOnce => !self.adopt_sequences,
            // The position was left by an instance that copied at least once.
            Delivery::Once => self.adopt_sequences && self.position.sequences.is_empty(),
        }
    }

    /// A leader knows of batches that its followers do not have yet, and that would be lost with it: they count when
    /// the high watermark is behind them.
    fn is_replicated(&self, written: &[(Origin, i64)], tail: &TargetEnd) -> bool {
        let records: i64 = written.iter().map(|(_, records)| records).sum();
        self.position.target_offset + records <= tail.log_end
    }

    /// Whether the target offsets of what is written beyond the position are known: they follow the position one by
    /// one, or the log was searched for them.
    fn can_place(&mut self, written: &[(Origin, i64)], tail: &TargetEnd) -> bool {
        let records: i64 = written.iter().map(|(_, records)| records).sum();
        let follows = self.position.target_offset + records == tail.log_end;
        self.written_batches = if follows { None } else { tail.batches.clone() };
        records == 0 || follows || tail.batches.is_some()
    }

    /// Whether the next look at the target's end shall find our batches beyond the position, as far as is reasonable.
    pub fn searches_batches(&self) -> bool {
        self.searches_batches
    }

    /// The tail could not be read.
    pub fn on_target_end_failed(&mut self, now_ms: u64, state: PartitionState) {
        self.reset(now_ms);
        self.state = state;
    }

    /// A batch that can't be copied: the partition stops before it.
    pub fn on_poison(&mut self, poison: &Poison) {
        self.stop(PartitionState::Poisoned { detail: poison.to_string() });
    }

    /// The source holds nothing below `log_start`: the range up to it is lost. Returns the lost range; `None` when
    /// what was fetched before must be written first.
    pub fn on_retention_gap(&mut self, log_start: i64) -> Option<(i64, i64)> {
        if log_start <= self.fetch_offset || !self.is_idle() {
            return None;
        }
        if let Some(written_end) = self.written_stretch_end() {
            self.count_offsets(written_end.min(log_start), -1);
            (self.fetch_offset, self.fetched_epoch) = (self.position.source_offset, -1);
        }
        let lost = (self.fetch_offset, log_start - 1);
        if self.fetch_offset == log_start {
            return Some(lost);
        }
        if self.open_stretch().is_some_and(|next| self.may_arrive_late(next)) {
            self.wait_out_late_requests();
            return None;
        }
        let written: i64 = self.tracks.iter().map(|(_, track)| track.already_written).sum();
        if written == 0 {
            self.move_to(log_start);
            return Some(lost);
        }
        let lost = self.settle_written(written, lost)?;
        self.place_at(log_start);
        Some(lost)
    }

    /// The target holds `written` records beyond the position, and the source has deleted offsets by which they would be counted.
    /// Sequences can't tell how many of these were markers or aborted records. A partition that never had a gap is taken to have none
    /// there: no record is skipped by that, and those that come twice if it is wrong count as `repeated`. Any other partition stops.
    /// Returns what of `lost` is not at the target.
    fn settle_written(&mut self, written: i64, lost: (i64, i64)) -> Option<(i64, i64)> {
        if !self.position.is_gap_free() || self.tracks.iter().any(|(origin, _)| *origin != Origin::SOURCE) {
            let detail = format!(
                "source records {} to {} were deleted, and {written} of the records after source offset {} are already at the \
                 target; if you reset the partition to the earliest offset, up to {written} records are copied twice",
                lost.0, lost.1, self.position.source_offset
            );
            self.stop(PartitionState::Diverged { detail });
            return None;
        }
        self.report_uncounted();
        // The others are still at the source, and are counted when they are fetched.
        let deleted = written.min(lost.1 + 1 - self.position.source_offset);
        let run = SourceRun { source_base: self.position.source_offset, index: 0, count: deleted };
        self.count_written(Origin::SOURCE, &[run], deleted);
        self.position.source_offset += deleted;
        let first = lost.0.max(self.position.source_offset);
        self.repeated += deleted.unsigned_abs();
        self.on_moved();
        Some((first, lost.1))
    }

    /// Resumes at another source offset, back or forward; the caller reports the range between.
    pub fn move_to(&mut self, source_offset: i64) {
        self.settle_sequences();
        self.place_at(source_offset);
    }

    /// What the target holds beyond the position is not what comes next at another place: it must not be counted there.
    fn settle_sequences(&mut self) {
        if !matches!(self.phase, Phase::Running) && self.settings.delivery == Delivery::Once {
            self.leave_position();
            // The target's end was not read: its sequences are taken over, after a restart too.
            (self.position.sequences, self.adopt_sequences) = (Sequences::default(), true);
            return;
        }
        self.report_uncounted();
        self.stop_counting_offsets();
        for (origin, track) in &mut self.tracks {
            let written = std::mem::take(&mut track.already_written);
            track.next_sequence = track.next_sequence.advance(written);
            if written > 0 {
                self.position.sequences.set(*origin, track.next_sequence);
                self.position.target_offset += written;
                self.map_is_broken = true;
            }
        }
    }

    fn place_at(&mut self, source_offset: i64) {
        let goes_back = source_offset < self.position.source_offset;
        self.position.source_offset = source_offset;
        self.position.leader_epoch = -1;
        self.stretch = None;
        if goes_back {
            self.restart_map();
        }
        self.on_moved();
        self.fetch_offset = source_offset;
        self.fetched_epoch = -1;
        self.pad_if_behind();
    }

    /// Takes the target's end for what was written, after it lost records: the next batch follows it. Returns the
    /// source offset to copy from when it is known, which the position then has.
    pub fn accept_truncated_target(&mut self, tail: &TargetEnd, now_ms: u64) -> Option<i64> {
        let from = self.source_of_tail(tail);
        let sequence = tail.sequences.iter().next();
        // If the position stays, batches that the target accepted beyond it after its loss must still be counted off.
        let written = match beyond(&Position { target_offset: 0, ..self.position.clone() }, tail) {
            Beyond::Records(written) if from.is_none() => written.iter().map(|(_, records)| records).sum(),
            Beyond::Records(_) | Beyond::Truncated { .. } => 0,
        };
        self.position.sequences = match (self.settings.delivery, sequence, from) {
            (Delivery::AtLeastOnce, ..) => Sequences::default(),
            (Delivery::Once, ..) if written > 0 => self.position.sequences.clone(),
            (Delivery::Once, Some(_), _) => tail.sequences.iter().collect(),
            // A target that does not know the producer accepts any sequence. If it is empty, the next look at its end
            // restarts the sequences.
            (Delivery::Once, None, from) => {
                let sequence = from.map_or(Sequence::FIRST, |from| self.position.gap_free_sequence(from));
                [(Origin::SOURCE, sequence)].into_iter().collect()
            }
        };
        self.position.target_offset = (tail.log_end - written).max(0);
        (self.position.marker_follows, self.position.continues_by_sequence) = (false, false);
        self.position_changed = true;
        self.restart_map();
        if let Some(from) = from {
            self.place_at(from);
        }
        self.pad_if_behind();
        self.resume(now_ms);
        from
    }

    /// What of the source follows the target's last record, after it lost some.
    fn source_of_tail(&self, tail: &TargetEnd) -> Option<i64> {
        if tail.log_end == 0 {
            // All is copied again: from where copying began, if the map reaches back so far.
            let begin = self.map.begin();
            return Some(if begin.target == 0 { begin.source } else { 0 });
        }
        let is_counted =
            self.position.is_gap_free() && tail.sequences.iter().all(|(origin, _)| origin == Origin::SOURCE);
        let behind = |missing: i64| Some(self.position.source_offset - missing).filter(|from| *from >= 0);
        if is_counted && let Some((_, sequence)) = tail.sequences.iter().next() {
            return behind(self.position.sequences.get(Origin::SOURCE).since(sequence));
        }
        match self.map.locate_back(Downstream::offset(tail.log_end)) {
            Located::Known(Translation::Exact(source)) => Some(source.value()),
            _ if is_counted => behind(self.position.target_offset - tail.log_end),
            Located::Known(_) | Located::InChunk(_) => None,
        }
    }

    /// Goes back to the acknowledged position; the target's end is read once nothing is in flight.
    pub fn reset(&mut self, now_ms: u64) {
        if matches!(self.phase, Phase::Stopped) {
            return;
        }
        let backoff = (BACKOFF_MS.0 << self.failures.min(10)).min(BACKOFF_MS.1);
        self.failures = self.failures.saturating_add(1);
        self.recover_at(now_ms + backoff);
    }

    /// Ends the stop: the target's end is read and copying resumes.
    pub fn resume(&mut self, now_ms: u64) {
        self.failures = 0;
        self.recover_at(now_ms);
    }

    pub(super) fn recover_at(&mut self, retry_at_ms: u64) {
        self.drop_queue();
        self.phase = Phase::Recovering { retry_at_ms, reading: false };
        self.state = PartitionState::Waiting;
    }

    /// Stops until a person acts, with the reason.
    pub fn stop(&mut self, state: PartitionState) {
        self.drop_queue();
        self.phase = Phase::Stopped;
        self.state = state;
    }

    fn drop_queue(&mut self) {
        self.queue.clear();
        self.queued_bytes = 0;
        self.queued_data = 0;
        self.uncommitted = None;
        self.uncommitted_runs.clear();
        self.fork = None;
        self.stretch = Stretch::starting_at(&self.position);
        (self.holds_last_record, self.is_waiting_out) = (false, false);
        self.look.start_over();
        self.fetch_offset = self.position.source_offset;
        self.fetched_epoch = self.position.leader_epoch;
        self.tracks.clear();
        let below = self.position.source_offset;
        self.cuts.retain(|cut| *cut > below);
        self.generation += 1;
    }
}

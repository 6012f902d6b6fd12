//! Notices that the target has lost records that it had acknowledged, and finds where the partition continues.

use super::super::end_verdict::EndVerdict;
use super::super::in_flight::Sent;
use super::super::rules::{Delivery, Rules};
use super::Copied;
use crate::copy::alignment::LateRange;
use crate::copy::identity::Origin;
use crate::copy::position::{Beyond, Position, Sequence, Sequences, SourceProducers, TargetEnd, beyond};
use crate::offset_map::{Located, Translation};
use crate::offsets::Downstream;

impl Copied {
    pub(in crate::copy::partition) fn lost_from(&self) -> Option<i64> {
        self.position.noticed_loss.lost_from
    }

    /// After a loss: the target offset from which on nothing of the earlier copy is left.
    pub(in crate::copy::partition) fn kept_end(&self) -> Option<i64> {
        self.position.noticed_loss.kept_end()
    }

    /// Forgets all signs of a loss at the target, and the source's producers, because the position no longer follows those records.
    pub(super) fn forget_target_loss(&mut self) {
        let loss = &mut self.position.noticed_loss;
        (loss.lost_from, loss.short_end, self.position.target_fingerprint) = (None, None, None);
        self.producers = SourceProducers::default();
    }

    /// Remembers where the remote partition ended after a loss.
    pub(in crate::copy::partition) fn notice_short_end(&mut self, log_end: i64) {
        if log_end < self.position.target_offset {
            let short_end = &mut self.position.noticed_loss.short_end;
            *short_end = Some(short_end.map_or(log_end, |known| known.min(log_end)));
        }
    }

    /// The verdict on an end that was searched from the last kept offset on, if an earlier end was short.
    pub(in crate::copy::partition) fn judge_after_short_end(
        &mut self,
        tail: &TargetEnd,
    ) -> Option<EndVerdict> {
        let short_end = self.position.noticed_loss.short_end?.min(tail.log_end);
        if tail.log_end >= self.position.target_offset && !has_other_writers(tail) {
            // The records are back, for example with the broker that had them.
            (self.position.noticed_loss.short_end, self.is_changed) = (None, true);
            return Some(EndVerdict::SearchLog);
        }
        let kept_end = self.lost_from().map_or(short_end, |offset| offset.min(short_end));
        Some(EndVerdict::truncated(&self.position, self.position.target_offset - kept_end))
    }

    /// Compares the offset at which a batch was acknowledged with the position, and returns whether the target has lost records. A broker
    /// that has lost a partition's log has lost its producer state too, so it accepts any sequence.
    pub(in crate::copy::partition) fn notice_loss(&mut self, sent: &Sent, base_offset: i64) -> bool {
        // Markers and other writers' records may lie between our last record and the position.
        let follows_last_record =
            self.last_record.is_some_and(|(_, target_offset)| base_offset > target_offset);
        if base_offset >= self.position.target_offset || follows_last_record {
            return false;
        }
        self.position.noticed_loss.lost_from = Some(base_offset);
        let (first_offset, last_offset) = (sent.source_base, sent.source_next - 1);
        let range = LateRange { first_offset, last_offset, shift: base_offset - first_offset };
        self.report_late(Some(range).filter(|range| range.shift != 0));
        true
    }

    /// The target offset from which on nothing of the copy is left, the number of records that the target has accepted since its loss, and
    /// the source offset from which the lost records can be copied again.
    fn judge_loss(&self, tail: &TargetEnd, rules: &Rules) -> (i64, i64, Option<i64>) {
        let kept_end = self.kept_end().map_or(tail.log_end, |offset| offset.min(tail.log_end));
        let written = match beyond(&Position { target_offset: 0, ..self.position.clone() }, tail) {
            Beyond::Records(written) => written.iter().map(|(_, records)| records).sum(),
            Beyond::Truncated { .. } => 0,
        };
        // If the target has accepted batches after its loss, the lost records would come behind them. So the position stays, and those
        // batches are counted off.
        // In a compacted topic, they would also replace the values that others have written since, possibly before the loss was noticed.
        let would_replace_values = rules.write.source_is_compacted && tail.foreign_end >= kept_end.max(1);
        let from = match written > 0 || would_replace_values {
            true => None,
            false => {
                self.source_of_end(kept_end, tail).or_else(|| self.source_of_stay(kept_end, tail, rules))
            }
        };
        (kept_end, written, from)
    }

    /// The same for a standby whose log ends among the records that it had before the next copy, as in a snapshot from the time when
    /// clients worked there. A [survey](crate::copy::TargetSurvey) then finds those of its own records that it has lost too.
    fn source_of_stay(&self, kept_end: i64, tail: &TargetEnd, rules: &Rules) -> Option<i64> {
        let source_of = |offset| match self.map.locate_back(Downstream::offset(offset)) {
            Located::Known(Translation::Exact(source)) => Some(source.value()),
            Located::Known(_) | Located::InChunk(_) => None,
        };
        let (begin, lost_offsets) = (self.map.begin(), self.position.target_offset - kept_end);
        if !rules.is_standby || kept_end == 0 || lost_offsets <= 0 {
            return None;
        }
        if self.position.alignment.is_some() {
            // The map covers every offset, so only the number of lost copies can show that nobody has taken the place of one.
            let kept = tail.sequences.iter().find(|(origin, _)| *origin == Origin::SOURCE);
            let lost = kept.map(|(_, sequence)| self.position.sequences.get(Origin::SOURCE).since(sequence));
            return (kept_end <= begin.target || lost.is_some_and(|lost| lost <= lost_offsets))
                .then_some(kept_end);
        }
        match kept_end <= begin.target {
            true => Some(begin.source),
            false => source_of(kept_end).filter(|next| source_of(kept_end - 1) == Some(*next)),
        }
    }

    /// Whether the target has lost only the end of the copy, and nobody has written there since. Copying it again then needs no decision.
    pub(in crate::copy::partition) fn has_only_lost_end(&self, tail: &TargetEnd, rules: &Rules) -> bool {
        let (kept_end, _, from) = self.judge_loss(tail, rules);
        let last_copy = last_copy_end(tail, kept_end);
        // Somebody may have deleted the whole copy on purpose.
        let has_kept_some = from.is_some_and(|from| last_copy.is_some() || from > self.map.begin().source);
        let ends_with_copy = has_kept_some && tail.foreign_end < last_copy.unwrap_or(1);
        let ends_in_stay = from.is_some() && self.source_of_stay(kept_end, tail, rules).is_some();
        kept_end == tail.log_end && (ends_with_copy || ends_in_stay)
    }

    /// Takes the target's end for what was written. Returns the source offset that follows it if that is known, and moves there.
    pub(in crate::copy::partition) fn accept_truncated_target(
        &mut self,
        tail: &TargetEnd,
        rules: &Rules,
    ) -> Option<i64> {
        let (kept_end, written, from) = self.judge_loss(tail, rules);
        self.forget_target_loss();
        let sequence = tail.sequences.iter().next();
        self.position.sequences = match (rules.settings.delivery, sequence, from) {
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
        let before_markers =
            from.and(self.end_before_markers(kept_end, tail)).filter(|_| kept_end == tail.log_end);
        self.position.target_offset = before_markers.unwrap_or((tail.log_end - written).max(0));
        if self.position.alignment.is_some() && self.position.target_offset < self.position.source_offset {
            // They are early, so they are written again behind the padding.
            self.add_repeated(written);
        }
        self.is_changed = true;
        self.restart_map();
        from.inspect(|from| self.jump_to(*from))
    }

    /// With equal offsets: the end of the last copy, if only markers follow it. They may have been written after the loss, in the place of
    /// any number of copies. So the partition continues before them, as after a crash, and the source shows which offsets have records.
    fn end_before_markers(&self, kept_end: i64, tail: &TargetEnd) -> Option<i64> {
        let end = last_copy_end(tail, kept_end).filter(|_| self.position.alignment.is_some())?;
        (end < kept_end && tail.foreign_end < end).then_some(end)
    }

    /// What of the source follows the target's last record, after it lost some.
    fn source_of_end(&self, kept_end: i64, tail: &TargetEnd) -> Option<i64> {
        let sequences = &tail.sequences;
        if kept_end == 0 {
            // All is copied again: from where copying began, if the map reaches back so far.
            let begin = self.map.begin();
            return Some(if begin.target == 0 { begin.source } else { 0 });
        }
        let is_counted =
            self.position.is_gap_free() && sequences.iter().all(|(origin, _)| origin == Origin::SOURCE);
        let behind = |missing: i64| Some(self.position.source_offset - missing).filter(|from| *from >= 0);
        if is_counted && let Some((_, sequence)) = sequences.iter().next() {
            return behind(self.position.sequences.get(Origin::SOURCE).since(sequence));
        }
        let kept_end = self.end_before_markers(kept_end, tail).unwrap_or(kept_end);
        // Other writers may have taken the offsets of lost copies, so an offset counts only if the record before it is a copy.
        let ends_with_copy = tail.batches.iter().flatten().any(|batch| batch.contains(kept_end - 1));
        if kept_end >= self.position.target_offset || has_other_writers(tail) && !ends_with_copy {
            return None;
        }
        let ends_with_marker =
            tail.extent.and_then(|extent| extent.own_markers).is_some_and(|markers| markers > 0);
        let keeps_offsets = self.position.alignment.is_some();
        if keeps_offsets && ends_with_marker && !ends_with_copy {
            // The markers for a later gap may have taken the offsets of any number of copies.
            return None;
        }
        // A marker may have been written after the loss, in the place of a copy. If not, the map gives the same answer for its offset.
        let kept_end = kept_end - i64::from(ends_with_marker && !keeps_offsets);
        match self.map.locate_back(Downstream::offset(kept_end)) {
            Located::Known(Translation::Exact(source)) => Some(source.value()),
            _ if is_counted => behind(self.position.target_offset - kept_end),
            Located::Known(_) | Located::InChunk(_) => None,
        }
    }
}

/// The offset behind the last copy below `kept_end`, if the search has found one.
fn last_copy_end(tail: &TargetEnd, kept_end: i64) -> Option<i64> {
    let kept = tail.batches.iter().flatten().filter(|batch| batch.base_offset < kept_end);
    kept.map(|batch| (batch.base_offset + batch.records).min(kept_end)).max()
}

/// Whether the searched part of the log has somebody else's batch, or was too long to tell.
fn has_other_writers(tail: &TargetEnd) -> bool {
    tail.batches.is_some() && tail.extent.is_some_and(|extent| extent.own_markers.is_none())
}

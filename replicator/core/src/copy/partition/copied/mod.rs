//! What is known to be at the target: the position and its offset map. No reset changes it.

// What the position records about equal offsets.
mod alignment;
// Continuing after the target has lost records.
mod truncated_target;

use super::continuity::Fetched;
use super::rules::Delivery;
use crate::copy::deletions::PendingDeletion;
use crate::copy::identity::Identity;
use crate::copy::position::{Position, Sequences, SourceProducers, TargetEnd, Truncation};
use crate::offset_map::{OffsetMap, Run, SealedChunk};
use crate::rewrite::{Prepared, SourceRun};

/// The part of a partition that the target has acknowledged, or was found to hold after a failure.
#[derive(Debug)]
pub(super) struct Copied {
    pub(super) position: Position,
    pub(super) map: OffsetMap,
    /// The position has no history, so the target's sequences are taken over.
    pub(super) adopts_sequences: bool,
    /// A move or the planner has chosen the position, and the target's end was not read since. Unlike one that results from a reset, it
    /// relies on the records below its target offset. It is stored without a map, by which the next instance recognizes it.
    pub(super) is_unused: bool,
    /// A reset has passed offsets that another tool may have copied, so the map is to begin behind the target's end.
    pub(super) awaits_other_copy: bool,
    /// The position must be stored.
    is_changed: bool,
    /// The position means nothing: it is never stored.
    is_held: bool,
    /// Records were passed whose target offsets are unknown, so the map restarts when the position next moves.
    is_map_broken: bool,
    /// With equal offsets: the newest record is late.
    is_shifted: bool,
    /// Source and target offset of the newest record that is known to be at the target.
    last_record: Option<(i64, i64)>,
    pub(super) fetched: Fetched,
    pub(super) producers: SourceProducers,
    /// The source offset behind the newest record at the target, or that of a position that was stored since. A stored position may be
    /// as early as this, so the layout must hold from here on.
    records_end: i64,
    /// Records that the target may hold twice.
    repeated: u64,
}

impl Copied {
    pub(super) fn new(mut position: Position, adopts_sequences: bool) -> Self {
        Self {
            map: map_of(&position),
            adopts_sequences,
            is_unused: adopts_sequences && position.map.is_empty(),
            awaits_other_copy: false,
            is_changed: false,
            is_held: false,
            is_map_broken: false,
            is_shifted: position.target_offset > position.source_offset,
            last_record: None,
            fetched: Fetched::default(),
            producers: SourceProducers::restore(&std::mem::take(&mut position.producers)),
            records_end: position.source_offset,
            repeated: 0,
            position,
        }
    }

    pub(super) fn last_record(&self) -> Option<(i64, i64)> {
        self.last_record
    }

    pub(super) fn repeated(&self) -> u64 {
        self.repeated
    }

    /// So many more records may be at the target twice. A negative number counts as none.
    pub(super) fn add_repeated(&mut self, records: i64) {
        self.repeated += records.max(0).unsigned_abs();
    }

    pub(super) fn hold(&mut self) {
        self.is_held = true;
    }

    pub(super) fn is_held(&self) -> bool {
        self.is_held
    }

    pub(super) fn mark_changed(&mut self) {
        self.is_changed = true;
    }

    pub(super) fn store_again(&mut self) {
        self.is_changed = !self.is_held;
    }

    pub(super) fn take_changed(&mut self) -> bool {
        std::mem::take(&mut self.is_changed)
    }

    /// The position with its map, and the chunks that must be stored before it.
    pub(super) fn position_to_store(&mut self) -> (Position, Vec<SealedChunk>) {
        let mut chunks = self.map.merge();
        chunks.extend(self.map.seal());
        let mut position = Position { map: self.map.open_part(), ..self.position.clone() };
        if self.adopts_sequences {
            // Whoever continues from here must take the target's sequences over too, and not count them as copied records.
            position.sequences = Sequences::default();
        }
        if self.is_unused {
            position.map.clear();
        }
        (position, chunks)
    }

    /// Call this after each change of the source offset.
    pub(super) fn on_moved(&mut self) {
        self.is_changed = true;
        self.fetched.follow(&mut self.position);
        self.producers.on_copied(self.position.source_offset);
        if std::mem::take(&mut self.is_map_broken) {
            self.restart_map();
        }
        self.map.advance(self.position.source_offset);
    }

    /// Moves the position over a range without data.
    pub(super) fn pass(&mut self, item: &Prepared) {
        (self.position.source_offset, self.position.leader_epoch) = (item.source_next, item.leader_epoch);
        self.on_moved();
    }

    /// Moves the position back or forward to an offset whose leader epoch is unknown.
    pub(super) fn jump_to(&mut self, source_offset: i64) {
        let goes_back = source_offset < self.position.source_offset;
        (self.position.source_offset, self.position.leader_epoch) = (source_offset, -1);
        (self.position.fingerprint, self.fetched, self.is_unused) = (None, Fetched::default(), false);
        self.forget_target_loss();
        // The offsets that are jumped over would be translated to an offset before records that the map does not know.
        if goes_back || self.may_have_unmapped_from(self.map.end().source.max(self.map.end().target)) {
            self.restart_map();
        }
        (self.position.layout, self.records_end) = (None, source_offset);
        self.on_moved();
    }

    /// Records are at these offsets of the target.
    pub(super) fn map_runs(&mut self, runs: impl IntoIterator<Item = Run>) {
        for run in runs {
            extend_map(&mut self.map, run);
            self.note_shift(run);
            self.last_record = Some(last_record_of(run));
        }
    }

    /// The target holds these records, which are its newest.
    pub(super) fn on_written(&mut self, runs: &[SourceRun]) {
        self.records_end = runs.last().map_or(self.records_end, SourceRun::source_end);
        if let Some(layout) = &mut self.position.layout {
            layout.forget_below(self.records_end);
        }
    }

    pub(super) fn records_end(&self) -> i64 {
        self.records_end
    }

    pub(super) fn set_has_late_requests(&mut self, has: bool) {
        if std::mem::replace(&mut self.position.has_late_requests, has) != has {
            self.store_again();
        }
    }

    /// The next serial number of producer ids that the target does not remember.
    pub(super) fn free_serial(&self, tail: &TargetEnd) -> Option<u16> {
        Identity::serials_after(self.position.producer_serial)
            .find(|serial| !tail.used_serials.contains(serial))
    }

    pub(super) fn note_lost_source(&mut self) {
        (self.position.outlives_source, self.is_changed) = (true, true);
    }

    pub(super) fn note_source_truncation(&mut self, truncation: Option<Truncation>) {
        self.is_changed |=
            std::mem::replace(&mut self.position.noticed_loss.at_source, truncation) != truncation;
    }

    /// Whether the map has no copy, although the target has so many offsets that it does not know.
    pub(super) fn has_only_earlier_records(&self, unknown_offsets: i64) -> bool {
        unknown_offsets > 0 && self.map.begin().target == self.map.end().target
    }

    pub(super) fn break_map(&mut self) {
        self.is_map_broken = true;
    }

    /// Nothing of before can be translated any more: the map restarts at the position.
    pub(super) fn restart_map(&mut self) {
        self.map = OffsetMap::new(self.position.source_offset, self.position.target_offset);
    }

    /// The next look at the target's end takes its sequences over, after a restart too.
    pub(super) fn forget_sequences(&mut self) {
        (self.position.sequences, self.adopts_sequences) = (Sequences::default(), true);
    }

    /// Numbers the source's own records from sequence 0 on.
    pub(super) fn restart_sequences(&mut self) {
        self.position.restart_sequences();
        self.is_changed = true;
    }

    pub(super) fn set_deletion(&mut self, deletion: Option<PendingDeletion>) {
        if std::mem::replace(&mut self.position.deletion, deletion) != deletion {
            self.store_again();
        }
    }

    /// An empty target outlives nothing, and has nothing to delete.
    pub(super) fn on_log_end(&mut self, log_end: i64) {
        self.position.deletion.take_if(|_| log_end == 0);
        self.position.outlives_source &= log_end > 0;
    }

    /// Deals with what the target holds beyond the position if sequences cannot count it: it is reported as repeated, and a position
    /// without history takes the target's sequences over.
    pub(super) fn accept_uncountable(&mut self, tail: &TargetEnd, delivery: Delivery) {
        let writes_again = match delivery {
            Delivery::AtLeastOnce => !self.adopts_sequences,
            // The position was left by an instance that copied at least once.
            Delivery::Once => self.adopts_sequences && self.position.sequences.is_empty(),
        };
        let repeated = if writes_again { tail.log_end - self.position.target_offset } else { 0 };
        self.add_repeated(repeated);
        if !self.adopts_sequences {
            return;
        }
        // After a reset, records of ours may be there from offsets that the map has as passed by.
        let has_unmapped = repeated > 0 && !tail.sequences.is_empty() && !self.map.ends_with_record();
        for (origin, sequence) in tail.sequences.iter() {
            self.position.sequences.set(origin, sequence);
        }
        if delivery == Delivery::Once && self.position.sequences.is_empty() {
            // Otherwise every start would take the target's end over again, and so overlook a loss.
            self.position.sequences = Sequences::beginning_at(0);
        }
        // A log that ends before an unused position has lost records, which the verdict on its end must still see.
        let expected_end = if std::mem::take(&mut self.is_unused) { self.position.target_offset } else { 0 };
        self.position.target_offset = tail.log_end.max(expected_end);
        (self.is_changed, self.adopts_sequences) = (true, false);
        // A map that reaches beyond the log's end is of a remote partition that has been deleted since.
        let is_new = self.position.map.is_empty()
            || self.has_only_earlier_records(tail.log_end - self.map.end().target);
        if is_new || has_unmapped || self.map.end().target > tail.log_end {
            self.restart_map();
        }
    }
}

fn last_record_of(run: Run) -> (i64, i64) {
    (run.source_base + run.count - 1, run.target_base + run.count - 1)
}

/// The map that was stored with a position; one that begins there where none was, or none that can be read.
fn map_of(position: &Position) -> OffsetMap {
    let new = || OffsetMap::new(position.source_offset, position.target_offset);
    if position.map.is_empty() {
        return new();
    }
    let mut map = OffsetMap::restore(&position.map).unwrap_or_else(|_| new());
    map.advance(position.source_offset);
    map
}

/// Runs of a batch whose first record got the offset `target_base`.
pub(super) fn placed(runs: &[SourceRun], target_base: i64) -> impl Iterator<Item = Run> {
    runs.iter().map(move |run| Run {
        source_base: run.source_base,
        target_base: target_base + run.index,
        count: run.count,
    })
}

/// What does not follow what is known restarts the map: after records were lost on either side.
fn extend_map(map: &mut OffsetMap, run: Run) {
    if map.push(run.source_base, run.target_base, run.count).is_err() {
        *map = OffsetMap::new(run.source_base, run.target_base);
        let pushed = map.push(run.source_base, run.target_base, run.count);
        debug_assert!(pushed.is_ok(), "a run follows a map that begins with it");
    }
}

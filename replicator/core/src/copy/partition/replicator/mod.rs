//! The public face of a partition: its settings, its position, and the changes of its phase.
//!
//! A driver makes five kinds of calls, and may make them in any order:
//!
//! - It reads the target's end when `poll_end_question` asks for it (`target_end`). Nothing else happens before that.
//! - It fetches at `fetch_offset`, and reports what the source has lost (`source`).
//! - It passes each response of the source to `admit_response`, and reads the target where the loss rules ask for it (`proofs`).
//! - It sends what `wants` names, and reports each outcome in the order of sending (`sending`).
//! - It stores what `take_changed_position` returns, and does so at once if `take_unstored_layout` asks for it.

// Calls that compare both logs with the position.
mod proofs;
// Calls about batches and rounds.
mod sending;
// Calls about the source.
mod source;
// Calls about the end of the remote partition.
mod target_end;

use super::appending::Appending;
use super::attempts::Attempts;
use super::continuity::Continuity;
use super::copied::Copied;
use super::counting::Counter;
use super::in_flight::InFlight;
use super::outcome::{Interruption, RefusedRecord};
use super::phase::{Phase, Recovery};
use super::rules::{Delivery, Rules, Settings, WriteRules};
use super::same_offsets::{SameOffsetRules, SameOffsets};
use super::window::Window;
use super::writer::Writer;
use crate::copy::deletions::PendingDeletion;
use crate::copy::position::{Position, Sequences};
use crate::copy::state::PartitionState;
use crate::offset_map::{ChunkPlace, OffsetMap, SealedChunk, StoredChunk};
pub use target_end::EndEffect;

/// Copies one partition: it takes in fetched batches, decides how and when each is written, and moves the position when
/// the target has acknowledged it. A driver performs the I/O and passes in time, as milliseconds of a
/// clock that only goes forward.
///
/// After any failure the machine drops its queue, asks for the end of the remote partition, and fetches again from the
/// position, leaving out what the target already has. It stops if it cannot tell what that is.
#[derive(Debug)]
pub struct PartitionReplicator {
    rules: Rules,
    copied: Copied,
    writer: Writer,
    continuity: Continuity,
    phase: Phase,
    attempts: Attempts,
    /// What operators see.
    state: PartitionState,
    refused: Option<RefusedRecord>,
    /// Counts resets; an answer to a request of an earlier generation is dropped.
    generation: u64,
}

impl PartitionReplicator {
    /// `adopt_sequences`: the position has no history at the target (first start, or a recreated source topic).
    pub fn new(settings: Settings, mut position: Position, adopt_sequences: bool) -> Self {
        assert!(settings.window > 0, "at least one batch can be in flight");
        if settings.delivery == Delivery::AtLeastOnce {
            // A later run with sequences adopts those of the target.
            (position.sequences, position.layout) = (Sequences::default(), None);
        }
        Self {
            rules: Rules::new(settings, &position),
            writer: Writer::Appending(Appending::new(settings.delivery)),
            continuity: Continuity { truncation: position.noticed_loss.at_source, ..Continuity::default() },
            copied: Copied::new(position, adopt_sequences),
            phase: Phase::Recovering(Recovery::at(0, InFlight::default())),
            attempts: Attempts::new(adopt_sequences),
            state: PartitionState::Waiting,
            refused: None,
            generation: 0,
        }
    }

    /// Tells the machine that the target may expire a producer at any moment if its last batch is older than this
    /// time, in milliseconds since 1970. The driver calls it with the current value before it passes in fetched batches,
    /// and before it takes batches to send.
    pub fn set_old_before(&mut self, old_before_ms: i64) {
        self.rules.old_before_ms = old_before_ms;
    }

    /// Until this is called, the machine takes the source for one without compaction, and combines no batches.
    pub fn set_rules(&mut self, rules: WriteRules) {
        self.rules.write = rules;
    }

    /// Tells the machine the end of what can be fetched, from which it sees whether it has caught up.
    pub fn set_source_end(&mut self, source_end: i64) {
        self.rules.source_end = source_end;
    }

    pub fn state(&self) -> &PartitionState {
        &self.state
    }

    /// The state for operators. Unlike [`Self::state`], it keeps naming the cause while the partition retries in vain.
    pub fn shown_state(&self) -> &PartitionState {
        let is_moving = matches!(self.state, PartitionState::Running | PartitionState::Waiting);
        self.attempts.trouble_at(self.position().source_offset).filter(|_| is_moving).unwrap_or(&self.state)
    }

    pub fn position(&self) -> &Position {
        &self.copied.position
    }

    pub fn generation(&self) -> u64 {
        self.generation
    }

    /// Records that the target held beyond the position at starts and after failures, and that were written again; at
    /// most, where others write to the partition too.
    pub fn repeated(&self) -> u64 {
        self.copied.repeated()
    }

    /// Tells a new machine the [`filter_hash`](crate::rewrite::RecordRules::filter_hash) of the batches that it will get.
    pub fn set_filter_hash(&mut self, filter_hash: i32) {
        self.rules.filter_hash = filter_hash;
    }

    /// Whether clients have moved between the two clusters. The target can then lose its own records together with the copies.
    pub fn set_standby(&mut self, is_standby: bool) {
        self.rules.is_standby = is_standby;
    }

    /// Tells a new machine that it need not wait for earlier requests. `were_any` means that some got no response, however long ago.
    /// It must follow [`Self::keep_offsets`].
    pub fn end_wait_for_late_requests(&mut self, were_any: bool) {
        self.writer.end_wait_for_late_requests(were_any || self.position().has_late_requests);
    }

    /// Makes the partition keep the source's offsets. The first call must come before the target's end is read.
    pub fn keep_offsets(&mut self, rules: SameOffsetRules) {
        match &mut self.writer {
            Writer::SameOffsets(same) => same.rules = rules,
            Writer::Appending(_) => self.writer = Writer::SameOffsets(Box::new(SameOffsets::new(rules))),
        }
    }

    pub fn keeps_offsets(&self) -> bool {
        self.writer.same_offsets().is_some()
    }

    /// While the partition is padded: where the remote partition ends, and the offset that it has to reach.
    pub fn padding(&self) -> Option<(i64, i64)> {
        self.writer.same_offsets()?.padding(self.position())
    }

    /// Bytes held for this partition, queued and in flight.
    pub fn held_bytes(&self) -> usize {
        self.queued_bytes() + self.phase.in_flight().bytes()
    }

    pub fn queued_bytes(&self) -> usize {
        self.phase.window().map_or(0, |window| window.queue.bytes())
    }

    /// Nothing is queued or in flight.
    pub fn is_idle(&self) -> bool {
        self.phase.window().map_or(!self.has_in_flight(), Window::is_idle)
    }

    /// Frees the lists of an idle partition. They would take a third of its memory, and most partitions of a large flow are idle.
    pub fn shrink_if_idle(&mut self) {
        if let Some(window) = self.phase.window_mut().filter(|window| window.is_idle()) {
            window.queue.shrink();
            window.in_flight.shrink();
        }
    }

    /// Whether an operator's reset or skip can be carried out now.
    pub fn takes_requests(&self) -> bool {
        self.is_idle() && !self.awaits_stored_position() && !self.must_store() && !self.is_held()
    }

    /// Whether the sequences of the target have still to be taken over.
    pub fn adopts_sequences(&self) -> bool {
        self.copied.adopts_sequences
    }

    /// The position if it moved since the last call, and chunks of its map that must be stored before it.
    pub fn take_changed_position(&mut self) -> Option<(Position, Vec<SealedChunk>)> {
        self.copied.take_changed().then(|| self.position_to_store())
    }

    /// The position as it is stored, and chunks of its map that must be stored before it.
    pub fn position_to_store(&mut self) -> (Position, Vec<SealedChunk>) {
        let (position, chunks) = self.copied.position_to_store();
        (Position { producers: self.copied.producers.store(self.rules.old_before_ms), ..position }, chunks)
    }

    /// What was stored of the position is lost: it counts as changed.
    pub fn store_again(&mut self) {
        self.copied.store_again();
    }

    /// See [`Position::deletion`].
    pub fn set_deletion(&mut self, deletion: Option<PendingDeletion>) {
        self.copied.set_deletion(deletion);
    }

    /// Whether the position has jumped and the state topic does not have it yet. Nothing is fetched until it does.
    pub fn awaits_stored_position(&self) -> bool {
        self.continuity.is_jump_unstored
    }

    pub(crate) fn await_stored_position(&mut self) {
        self.continuity.is_jump_unstored = true;
    }

    /// Whether queued batches wait for a new layout. It is asked once, and the caller passes the partition to
    /// [`PositionPublisher::store_layout`](crate::copy::PositionPublisher::store_layout).
    pub fn take_unstored_layout(&mut self) -> bool {
        let is_unstored = self.writer.appending_mut().is_some_and(Appending::take_unstored_layout);
        if is_unstored {
            self.store_again();
        }
        is_unstored
    }

    /// The state topic has the position that the partition has waited for.
    pub(crate) fn on_position_stored(&mut self) {
        self.event(|this| {
            this.continuity.is_jump_unstored = false;
            let appending = this.writer.appending_mut()?;
            appending.on_position_stored();
            let cleared = appending.clear_queued(this.phase.window_mut()?, &mut this.copied, &this.rules);
            this.unless_interrupted(cleared)
        });
    }

    fn must_store(&self) -> bool {
        self.writer.same_offsets().is_some_and(SameOffsets::must_store)
    }

    /// Whether the caller must store the position now. It is asked once.
    pub(crate) fn take_must_store(&mut self) -> bool {
        self.writer.same_offsets_mut().is_some_and(SameOffsets::take_must_store)
    }

    /// Which source offset became which target offset, up to the position.
    pub fn map(&self) -> &OffsetMap {
        &self.copied.map
    }

    /// Source and target offset of the newest record that was copied since the start.
    pub fn last_copied(&self) -> Option<(i64, i64)> {
        self.copied.last_record()
    }

    /// A chunk of the map is stored now.
    pub fn on_chunk_stored(&mut self, place: ChunkPlace) -> bool {
        self.copied.map.set_stored(place)
    }

    /// A chunk of the map will not be stored.
    pub fn on_chunk_given_up(&mut self, place: &ChunkPlace) {
        self.copied.map.give_up(place);
    }

    /// The chunks that were stored before the start.
    pub fn restore_chunks(&mut self, chunks: Vec<StoredChunk>) {
        self.copied.map.restore_stored(chunks);
    }

    /// Forgets chunks of what the source no longer holds, and returns those that are no longer needed.
    pub fn forget_below(&mut self, source_log_start: i64) -> Vec<i64> {
        self.forget_late_below(source_log_start);
        self.copied.map.forget_below(source_log_start)
    }

    /// The offset of a copy that was written and that the target's log cleaner may not have removed yet. The cleaner works from the
    /// start of the log, so no copy is left once this one is gone.
    pub fn last_copy(&self) -> Option<i64> {
        self.position().alignment.as_ref()?.last_copy.filter(|offset| *offset < self.position().source_offset)
    }

    /// The target no longer has a record at this offset.
    pub fn on_copy_removed(&mut self, offset: i64) {
        self.copied.change_alignment(|alignment| _ = alignment.last_copy.take_if(|last| *last == offset));
    }

    /// Forgets the late records below a source offset: the source has deleted them, or an operator has accepted them. Nothing is
    /// forgotten while the next record would be late too.
    pub fn forget_late_below(&mut self, source_offset: i64) {
        self.copied.forget_late_below(source_offset);
    }

    /// Goes back to the acknowledged position; the target's end is read once nothing is in flight.
    pub fn reset(&mut self, now_ms: u64) {
        self.event(|this| this.back_off(now_ms));
    }

    /// Ends the stop: the target's end is read and copying resumes.
    pub fn resume(&mut self, now_ms: u64) {
        self.attempts.forget_failures();
        self.event(|this| this.recover_at(now_ms));
    }

    /// Stops until a person acts, with the reason.
    pub fn stop(&mut self, state: PartitionState) {
        self.event(|this| this.interrupt(Interruption::Stop(state)));
    }

    /// Stops the partition and returns true, unless it holds earlier records. It then fetches nothing until those are copied, and
    /// its next fetch meets the same obstacle.
    pub fn stop_when_drained(&mut self, state: PartitionState) -> bool {
        let busy = self.phase.window_mut().filter(|window| !window.is_idle());
        let is_drained = busy.map(|window| window.is_draining = true).is_none();
        if is_drained {
            self.stop(state);
        }
        is_drained
    }

    /// The source has lost records that were copied. The position remembers that, whatever happens to the partition next.
    pub(in crate::copy) fn note_lost_source(&mut self) {
        self.copied.note_lost_source();
    }

    /// Copies nothing, as it is unknown how far the partition was copied.
    pub fn hold(&mut self, state: PartitionState) {
        self.copied.hold();
        self.stop(state);
    }

    pub fn is_held(&self) -> bool {
        self.copied.is_held()
    }

    /// Checks what must hold between any two calls. A build with debug assertions does so after each event.
    ///
    /// # Panics
    ///
    /// If an invariant is broken, which is a bug in this crate or a call that its documentation forbids.
    pub fn check_invariants(&self) {
        let (position, in_flight) = (self.position(), self.phase.in_flight());
        in_flight.check_invariants(self.rules.settings.window);
        let is_running = self.phase.window().is_some();
        assert_eq!(is_running, self.state == PartitionState::Running, "the state shows the phase");
        match &self.phase {
            Phase::Recovering(recovery) => recovery.check_invariants(),
            Phase::Running(window) => {
                window.check_invariants(position, self.continuity.truncation.is_some());
                assert_eq!(
                    self.keeps_offsets(),
                    position.alignment.is_some(),
                    "the position names its writer"
                );
                assert!(
                    !self.adopts_sequences() || self.padding().is_some(),
                    "only fillers are written before sequences are known"
                );
            }
            Phase::Stopped(_) => {}
        }
        if let Writer::SameOffsets(same) = &self.writer {
            same.check_invariants(self.phase.window(), in_flight, position);
        }
    }

    /// Handles an event, after which the invariants hold again.
    #[inline]
    fn event<T>(&mut self, handle: impl FnOnce(&mut Self) -> T) -> T {
        let result = handle(self);
        if cfg!(debug_assertions) {
            self.check_invariants();
        }
        result
    }

    /// `None` unless the partition runs.
    fn counter(&mut self) -> Option<(Counter<'_>, &Continuity)> {
        let Self { phase, copied, writer, rules, continuity, .. } = self;
        Some((Counter { window: phase.window_mut()?, copied, writer, rules }, continuity))
    }

    /// The value of a step that may interrupt the partition instead.
    fn unless_interrupted<T>(&mut self, result: Result<T, Interruption>) -> Option<T> {
        result.map_err(|interruption| self.interrupt(interruption)).ok()
    }

    fn interrupt(&mut self, interruption: Interruption) {
        match interruption {
            Interruption::ReadEnd => self.recover_at(0),
            Interruption::WaitUntil(at_ms) => {
                let wait = |in_flight| Phase::Recovering(Recovery::after_late_requests(at_ms, in_flight));
                self.begin_generation(wait, PartitionState::Waiting);
            }
            Interruption::Stop(state) => self.begin_generation(Phase::Stopped, state),
        }
    }

    /// Recovers after a pause that grows with each failure, unless the partition has stopped.
    fn back_off(&mut self, now_ms: u64) {
        if !matches!(self.phase, Phase::Stopped(_)) {
            let backoff_ms = self.attempts.on_failure();
            self.recover_at(now_ms + backoff_ms);
        }
    }

    fn recover_at(&mut self, at_ms: u64) {
        self.begin_generation(
            |in_flight| Phase::Recovering(Recovery::at(at_ms, in_flight)),
            PartitionState::Waiting,
        );
    }

    /// Discards the phase, and with it everything that was fetched and is not in flight.
    fn begin_generation(&mut self, next: impl FnOnce(InFlight) -> Phase, state: PartitionState) {
        self.phase.change(next);
        self.state = state;
        self.generation += 1;
        self.rules.cuts.retain(|cut| *cut > self.copied.position.source_offset);
    }

    /// Shows why attempts fail: at once if `is_lasting`, and otherwise when several have failed.
    fn show_trouble(&mut self, cause: PartitionState, is_lasting: bool) {
        if is_lasting || self.attempts.are_lasting() || matches!(cause, PartitionState::Unauthorized { .. }) {
            self.attempts.show(self.copied.position.source_offset, cause);
        }
    }

    /// With equal offsets, begins padding if the position has jumped beyond what was written.
    fn pad_if_behind(&mut self) {
        let is_behind =
            self.writer.same_offsets_mut().is_some_and(|same| same.pad_if_behind(&mut self.copied));
        if is_behind && self.phase.window().is_some() {
            self.interrupt(Interruption::ReadEnd);
        }
    }
}

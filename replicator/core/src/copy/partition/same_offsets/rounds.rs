//! A *round* is a batch with `acks=0`, the markers for the gap behind it, and a request for the leader's log end, all on one connection.
//!
//! A broker closes the connection when it refuses such a batch, so the markers cannot take the batch's offsets. Their response proves
//! that the batch is replicated too. A partition has one round in flight and nothing else, and continues only if the log ends where
//! the round expects. A round is never repeated: after a failure, the target's end is read.

use strait_wire::error_code::{ErrorClass, ErrorCode};

use super::doubt::Doubt;
use super::holes::send_fillers;
use super::{SameOffsets, fitting};
use crate::copy::identity::Identities;
use crate::copy::partition::copied::Copied;
use crate::copy::partition::in_flight::{InFlight, Sent};
use crate::copy::partition::outcome::{Interruption, Outgoing, Wants};
use crate::copy::partition::rules::Rules;
use crate::copy::partition::window::{RequestRoom, Window};
use crate::copy::position::Position;
use crate::copy::state::PartitionState;
use crate::rewrite::Prepared;

/// A broker appends and replicates markers one by one, at about 70,000 a second.
const MOST_MARKERS: i64 = 10_000;
/// A refused batch is often followed by more, so this many wait for their acknowledgement after a failed round.
const BATCHES_ALONE: u32 = 1_000;

/// What a partition writes in one round, in this order.
#[derive(Clone, Debug)]
pub struct Round {
    /// It is sent with `acks=0` if markers follow, and with `acks=all` otherwise.
    pub batch: Option<Outgoing>,
    /// The number of abort markers, under [`Identities::of_markers`].
    pub markers: i64,
    /// The offset for DeleteRecords.
    pub delete_below: Option<i64>,
}

/// The coordinator epoch of markers that are sent at this time: the seconds since November 2023. A broker refuses a marker with a lower
/// epoch than its producer's last one, so a delayed request is harmless once a later one has been written.
pub fn marker_epoch(unix_ms: i64) -> i32 {
    i32::try_from(unix_ms / 1_000 - 1_700_000_000).unwrap_or(i32::MAX).max(0)
}

/// What is left of the limits of a round.
#[derive(Clone, Copy, Debug)]
pub struct RoundRoom {
    pub request: RequestRoom,
    /// Fillers and markers. A round has at least one if it needs any.
    pub offsets: i64,
    /// The time of day, which fillers get.
    pub unix_ms: i64,
}

impl RoundRoom {
    fn markers(self, wanted: i64) -> i64 {
        wanted.clamp(0, self.offsets.clamp(1, MOST_MARKERS))
    }
}

/// How a round ended for one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RoundOutcome {
    /// Every request succeeded, and the leader's log ended here afterwards.
    Ended { log_end: i64 },
    /// The target refused the batch that was sent with `acks=all`.
    BatchRefused(ErrorCode),
    /// It refused another request.
    Refused(ErrorCode),
    /// A response is missing, so the requests may still arrive.
    Unknown,
}

/// What the outcome of a round means for the partition.
#[derive(Debug)]
pub(in crate::copy::partition) enum RoundVerdict {
    /// The log ends where the round expected. Its batch of source records, if it had one, begins at `base_offset`.
    Done { base_offset: Option<i64>, round: RoundInFlight },
    /// The target refused a batch of source records, as it could outside a round.
    BatchRefused(ErrorCode),
    /// The target's end must be read. A refusal may give the partition a state to show meanwhile.
    Failed(Option<PartitionState>),
    /// The same, but the requests may still arrive.
    Unknown,
}

#[derive(Clone, Copy, Debug)]
pub(in crate::copy::partition) struct RoundInFlight {
    expected_end: i64,
    delete_below: Option<i64>,
}

/// The round in flight, and what failed rounds have shown.
#[derive(Debug, Default)]
pub(super) struct Rounds {
    in_flight: Option<RoundInFlight>,
    /// So many more batches are sent with `acks=all` and without markers. That shows why a round failed, and costs no wait if it fails again.
    batches_alone: u32,
    /// A round found more offsets at the target than it wrote, so the markers there are not all where they belong.
    has_seen_excess: bool,
}

impl Rounds {
    pub(super) fn is_in_flight(&self) -> bool {
        self.in_flight.is_some()
    }

    pub(super) fn take_excess(&mut self) -> bool {
        std::mem::take(&mut self.has_seen_excess)
    }
}

impl SameOffsets {
    pub(in crate::copy::partition) fn wants(
        &self,
        window: &Window,
        position: &Position,
        rules: &Rules,
    ) -> Wants {
        let round_if = |is_due: bool| if is_due { Wants::Round } else { Wants::Nothing };
        if self.rounds.is_in_flight() || self.must_store {
            return Wants::Nothing;
        }
        if self.padding(position).is_some() {
            return round_if(self.is_writing_padding(position));
        }
        let (queue, is_free) = (window.queue.items(), window.in_flight.is_empty());
        let Some(front) = queue.front() else { return Wants::Nothing };
        if front.is_gap() {
            return round_if(is_free);
        }
        let is_before_gap = queue.get(1).is_some_and(|second| second.is_gap());
        let may_skip_acknowledgement =
            self.rules.abilities.closes_on_refusal && self.rounds.batches_alone == 0;
        if is_before_gap && may_skip_acknowledgement && is_free {
            Wants::Round
        } else {
            window.wants(front, rules)
        }
    }

    /// Begins the round that the partition wants.
    pub(in crate::copy::partition) fn take_round(
        &mut self,
        window: &mut Window,
        position: &Position,
        rules: &Rules,
        identities: &Identities,
        room: RoundRoom,
    ) -> Result<Round, Interruption> {
        let round = match self.padding(position) {
            Some(_) => self.padding_round(window, position, rules, identities, room)?,
            None => self.gap_round(window, position, rules, identities, room)?,
        };
        if round.batch.is_none() {
            window.in_flight.push(Sent::empty_at(position));
        }
        let expected_end = self.end_behind(round.batch.as_ref()) + round.markers;
        self.rounds.in_flight = Some(RoundInFlight { expected_end, delete_below: round.delete_below });
        Ok(round)
    }

    fn end_behind(&self, batch: Option<&Outgoing>) -> i64 {
        self.remote.end + batch.map_or(0, |batch| batch.records)
    }

    /// The next batch, unless a gap comes first, and markers for the gap.
    fn gap_round(
        &self,
        window: &mut Window,
        position: &Position,
        rules: &Rules,
        identities: &Identities,
        room: RoundRoom,
    ) -> Result<Round, Interruption> {
        let gap_end = |window: &Window| {
            window.queue.items().front().filter(|front| front.is_gap()).map(|gap| gap.source_next)
        };
        let batch = match gap_end(window) {
            Some(_) => None,
            None => self.send(window, position, rules, identities, room.request)?,
        };
        let markers = room.markers(gap_end(window).map_or(0, |end| end - self.end_behind(batch.as_ref())));
        Ok(Round { batch, markers, delete_below: None })
    }

    /// A DeleteRecords request, markers, or a batch of fillers.
    fn padding_round(
        &self,
        window: &mut Window,
        position: &Position,
        rules: &Rules,
        identities: &Identities,
        room: RoundRoom,
    ) -> Result<Round, Interruption> {
        let missing = (position.source_offset - self.remote.end).max(0);
        if let Some(offset) = self.due_deletion(position) {
            return Ok(Round { batch: None, markers: 0, delete_below: Some(offset) });
        }
        if !self.pads_with_fillers(position) {
            return Ok(Round { batch: None, markers: room.markers(missing), delete_below: None });
        }
        let most_bytes = room.request.bytes.min(rules.write.coalesce.max_batch_bytes);
        let count = missing.min(room.offsets).min(self.padding.most_fillers);
        let timestamp = self.padding.timestamp.unwrap_or(room.unix_ms);
        let batch = fitting(count, most_bytes, |count| self.rules.padding_batch(count, missing, timestamp))
            .map_err(|error| Interruption::poisoned(format!("fillers can't be encoded: {error}")))?;
        let sent = Sent::of(&Prepared::closed(batch.clone(), position.source_offset), &batch);
        let batch = Some(send_fillers(window, &batch, sent, position, identities));
        Ok(Round { batch, markers: 0, delete_below: None })
    }

    /// Ends the round in flight, if there is one. Its entry leaves `in_flight`, unless the verdict gives its batch an outcome.
    pub(in crate::copy::partition) fn end_round(
        &mut self,
        outcome: RoundOutcome,
        in_flight: &mut InFlight,
        position: &Position,
    ) -> Option<RoundVerdict> {
        let round = self.rounds.in_flight.take()?;
        let is_padding = self.padding(position).is_some();
        let has_records = !is_padding && in_flight.newest().is_some_and(|sent| sent.records > 0);
        let verdict = match outcome {
            RoundOutcome::Ended { log_end } if log_end == round.expected_end => {
                RoundVerdict::Done { base_offset: has_records.then_some(self.remote.end), round }
            }
            RoundOutcome::Ended { log_end } => {
                self.rounds.has_seen_excess |= log_end > round.expected_end;
                RoundVerdict::Failed(None)
            }
            RoundOutcome::BatchRefused(code) if has_records => RoundVerdict::BatchRefused(code),
            RoundOutcome::BatchRefused(code) => {
                self.padding.on_fillers_refused(code);
                RoundVerdict::Failed(state_after_refusal(code))
            }
            RoundOutcome::Refused(code) => RoundVerdict::Failed(state_after_refusal(code)),
            RoundOutcome::Unknown => {
                self.doubt = Doubt::RAISED;
                RoundVerdict::Unknown
            }
        };
        if !matches!(verdict, RoundVerdict::Done { .. }) {
            self.rounds.batches_alone = BATCHES_ALONE;
        }
        if !matches!(verdict, RoundVerdict::Done { base_offset: Some(_), .. } | RoundVerdict::BatchRefused(_))
        {
            in_flight.pop_oldest();
        }
        Some(verdict)
    }

    /// Everything of the round is replicated.
    pub(in crate::copy::partition) fn on_round_done(
        &mut self,
        round: RoundInFlight,
        window: &mut Window,
        copied: &mut Copied,
    ) {
        self.remote.end = round.expected_end;
        if let Some(offset) = round.delete_below {
            self.padding.on_deleted(offset);
        }
        self.finish_padding_if_done(window, copied);
        self.pass_filled(window, copied);
    }

    /// A batch is replicated, and the position is behind it.
    pub(in crate::copy::partition) fn on_acked(
        &mut self,
        window: &mut Window,
        copied: &mut Copied,
    ) -> Result<(), Interruption> {
        self.remote.end = copied.position.target_offset;
        self.rounds.batches_alone = self.rounds.batches_alone.saturating_sub(1);
        if self.pad_if_behind(copied) {
            return Err(Interruption::ReadEnd);
        }
        self.pass_filled(window, copied);
        Ok(())
    }
}

fn state_after_refusal(code: ErrorCode) -> Option<PartitionState> {
    if code.is_authorization() {
        return Some(PartitionState::Unauthorized { code });
    }
    (code.class() == ErrorClass::Fatal).then(|| PartitionState::Unreachable {
        detail: format!(
            "the target answers {code} to the fillers, markers or DeleteRecords that keep the offsets equal"
        ),
    })
}

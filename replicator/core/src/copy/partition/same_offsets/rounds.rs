//! A *round* is a batch with `acks=0`, the markers for the gap behind it, and a request for the leader's log end, all on one connection.
//!
//! A broker closes the connection when it refuses such a batch, so the markers cannot take the batch's offsets. Their response proves
//! that the batch is replicated too. A partition has one round in flight and nothing else, and continues only if the log ends where
//! the round expects. A round is never repeated: after a failure, the target's end is read.

use strait_wire::error_code::{ErrorClass, ErrorCode};

use super::super::{
    BatchOutcome, InFlight, Origin, Outgoing, PartitionReplicator, Phase, Progress, RequestRoom, Wants,
};
use crate::copy::identity::Identities;
use crate::copy::state::PartitionState;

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
    pub(super) fn markers(self, wanted: i64) -> i64 {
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

#[derive(Clone, Copy, Debug)]
pub(super) struct RoundInFlight {
    expected_end: i64,
    delete_below: Option<i64>,
}

impl PartitionReplicator {
    /// What the partition needs next, or `None` if that is an ordinary batch.
    pub(in crate::copy::partition) fn wants_aligned(&self) -> Option<Wants> {
        let same = self.same.as_ref()?;
        let is_held_back = same.round.is_some() || same.must_store || self.awaits_stored_position();
        if is_held_back || !matches!(self.phase, Phase::Running) {
            return Some(Wants::Nothing);
        }
        let round_if = |is_due: bool| Some(if is_due { Wants::Round } else { Wants::Nothing });
        if self.padding().is_some() {
            return round_if(same.has_fetched);
        }
        if self.queue.front().is_none_or(|front| front.is_gap()) {
            return round_if(!self.queue.is_empty() && self.in_flight.is_empty());
        }
        let is_before_gap = self.queue.get(1).is_some_and(|second| second.is_gap());
        let may_skip_acknowledgement = same.rules.abilities.closes_on_refusal && same.batches_alone == 0;
        (is_before_gap && may_skip_acknowledgement && self.in_flight.is_empty()).then_some(Wants::Round)
    }

    /// The next round, which is in flight from now on. The caller answers with [`Self::on_round`].
    pub fn take_round(&mut self, identities: &Identities, room: RoundRoom) -> Option<Round> {
        if self.wants() != Wants::Round {
            return None;
        }
        if self.padding().is_some() {
            return self.padding_round(identities, room);
        }
        let batch = match self.queue.front()?.is_gap() {
            true => None,
            false => Some(self.send_aligned(identities, room.request)?),
        };
        let end = self.target_end() + batch.as_ref().map_or(0, |batch| batch.records);
        let gap = self.queue.front().filter(|front| front.is_gap());
        let markers = room.markers(gap.map_or(0, |gap| gap.source_next - end));
        Some(self.begin_round(batch, markers, None))
    }

    pub(super) fn begin_round(
        &mut self,
        batch: Option<Outgoing>,
        markers: i64,
        delete_below: Option<i64>,
    ) -> Round {
        let expected_end = self.target_end() + batch.as_ref().map_or(0, |batch| batch.records) + markers;
        if batch.is_none() {
            let offset = self.position.source_offset;
            self.in_flight.push_back(InFlight {
                origin: Origin::SOURCE,
                transactional: false,
                records: 0,
                size: 0,
                source_base: offset,
                source_next: offset,
                middle: offset,
                max_timestamp: i64::MAX,
                leader_epoch: self.position.leader_epoch,
                runs: Vec::new(),
            });
        }
        if let Some(same) = &mut self.same {
            same.round = Some(RoundInFlight { expected_end, delete_below });
        }
        Round { batch, markers, delete_below }
    }

    /// Takes in the outcome of the round in flight. If the partition has stopped, the caller continues as after a refused batch.
    pub fn on_round(&mut self, outcome: RoundOutcome, now_ms: u64) -> Progress {
        let is_padding = self.padding().is_some();
        let Some(same) = &mut self.same else { return Progress::default() };
        let Some(RoundInFlight { expected_end, delete_below }) = same.round.take() else {
            return Progress::default();
        };
        let is_done = outcome == RoundOutcome::Ended { log_end: expected_end };
        let (base_offset, is_running) = (same.target_end, matches!(self.phase, Phase::Running));
        if !is_done {
            same.batches_alone = BATCHES_ALONE;
        }
        same.has_seen_excess |= matches!(outcome, RoundOutcome::Ended { log_end } if log_end > expected_end);
        if is_padding
            && matches!(
                outcome,
                RoundOutcome::BatchRefused(ErrorCode::MESSAGE_TOO_LARGE | ErrorCode::RECORD_LIST_TOO_LARGE)
            )
        {
            same.most_fillers = (same.most_fillers / 4).max(1);
        }
        let has_records = !is_padding && self.in_flight.front().is_some_and(|sent| sent.records > 0);
        let progress = match outcome {
            _ if is_done && has_records => self.on_outcome(BatchOutcome::Acked { base_offset }, now_ms),
            RoundOutcome::BatchRefused(code) if has_records => {
                return self.on_outcome(BatchOutcome::Refused { code }, now_ms);
            }
            _ => {
                self.in_flight_bytes -= self.in_flight.pop_front().map_or(0, |sent| sent.size);
                Progress::default()
            }
        };
        match outcome {
            RoundOutcome::Unknown => {
                self.doubt_again();
                self.reset(now_ms);
            }
            _ if !is_running => {}
            _ if is_done => self.on_round_done(expected_end, delete_below),
            RoundOutcome::Ended { .. } => self.reset(now_ms),
            RoundOutcome::BatchRefused(code) | RoundOutcome::Refused(code) => {
                self.on_round_refused(code, now_ms)
            }
        }
        progress
    }

    fn on_round_done(&mut self, log_end: i64, deleted_below: Option<i64>) {
        self.failures = 0;
        if let Some(same) = &mut self.same {
            (same.target_end, same.deleted_below) = (log_end, deleted_below.or(same.deleted_below));
        }
        self.finish_padding_if_done();
        self.pass_filled();
    }

    fn on_round_refused(&mut self, code: ErrorCode, now_ms: u64) {
        self.reset(now_ms);
        if code.is_authorization() {
            self.state = PartitionState::Unauthorized { code };
        } else if code.class() == ErrorClass::Fatal {
            let detail = format!(
                "the target answers {code} to the fillers, markers or DeleteRecords that keep the offsets equal"
            );
            self.state = PartitionState::Unreachable { detail };
        }
    }

    /// A batch is replicated, and the position is behind it.
    pub(in crate::copy::partition) fn on_aligned_batch(&mut self) {
        if let Some(same) = &mut self.same {
            (same.target_end, same.batches_alone) =
                (self.position.target_offset, same.batches_alone.saturating_sub(1));
        }
        self.pad_if_behind();
        self.pass_filled();
    }
}

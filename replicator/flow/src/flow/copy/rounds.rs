//! Rounds of the partitions that keep their offsets. Each broker has one round at a time, on a connection that carries nothing else,
//! because the broker closes it when it refuses a batch.

use std::collections::VecDeque;

use strait_client::{Connection, ConnectionError};
use strait_replicator_core::copy::{RequestRoom, RoundOutcome, RoundRoom};
use strait_wire::error_code::ErrorCode;

use super::pause::pause_if_failed;
use super::request_size::largest_batch;
use super::{CopyTask, Event, counting};
use crate::clock::unix_ms;
use crate::flow::same_offsets::send_round;
use crate::status::SentBatch;

/// The fillers of one round, which are encoded on the flow's thread in some tens of milliseconds.
const MOST_FILLERS: i64 = 500_000;
/// A marker costs the broker as much as this many fillers.
const FILLERS_PER_MARKER: i64 = 50;

/// The rounds at one broker.
#[derive(Default)]
pub(super) struct Rounds {
    /// Partitions that want one, in turn.
    pub(super) ready: VecDeque<usize>,
    connection: Option<Connection>,
    /// A round is in flight, or the connection is being opened.
    pub(super) is_busy: bool,
}

/// A round that has ended: its partitions with their batches, and the outcome of each.
pub(super) struct RoundEnded {
    taken: Vec<(usize, Option<SentBatch>)>,
    outcomes: Result<Vec<RoundOutcome>, ConnectionError>,
}

impl CopyTask {
    pub(super) fn start_rounds(&mut self, now_ms: u64) {
        let due = self
            .targets
            .iter_mut()
            .filter(|(_, (_, side))| !side.rounds.is_busy && !side.rounds.ready.is_empty());
        for id in due.map(|(id, _)| id).collect::<Vec<i32>>() {
            let (broker, side) = self.targets.get(id);
            side.rounds.connection.take_if(|connection| connection.is_closed());
            if let Some(connection) = side.rounds.connection.clone() {
                self.start_round(id, &connection, now_ms);
            } else if let Some(first) = &broker.connection {
                let (target, address) = (self.context.target.clone(), first.address().to_owned());
                side.rounds.is_busy = true;
                self.events.push(Box::pin(async move {
                    let opened = Connection::open(target.config(), &address).await;
                    Event::RoundConnected(id, pause_if_failed(opened).await)
                }));
            }
        }
    }

    pub(super) fn on_round_connected(&mut self, id: i32, opened: Result<Connection, ConnectionError>) {
        let rounds = &mut self.targets.get(id).1.rounds;
        rounds.is_busy = false;
        match opened {
            Ok(connection) => rounds.connection = Some(connection),
            Err(error) => self.on_round_failed(id, &error),
        }
    }

    fn start_round(&mut self, id: i32, connection: &Connection, now_ms: u64) {
        let Some(markers) = self.context.identities.of_markers() else { return };
        self.padding_limit.refill(now_ms);
        if self.padding_limit.is_in_debt() {
            return;
        }
        let side = &mut self.targets.get(id).1;
        let (mut ready, mut bytes) =
            (std::mem::take(&mut side.rounds.ready), side.request_limit.bytes(now_ms));
        let (mut offsets, mut parts, mut taken) = (MOST_FILLERS, Vec::new(), Vec::new());
        let (identities, unix_ms) = (self.context.identities.clone(), unix_ms());
        let old_before_ms = unix_ms - self.context.old_after_ms;
        while let Some(index) = ready.pop_front() {
            let Some(copied) =
                self.copied[index].as_mut().filter(|copied| copied.assignment.target.leader == id)
            else {
                continue;
            };
            let place = (copied.assignment.target.topic.clone(), copied.assignment.name.partition);
            let request = RequestRoom { bytes: largest_batch(bytes, &place.0), is_target_slow: false };
            if !parts.is_empty()
                && (offsets <= 0 || request.bytes < copied.replicator.next_batch_bytes().max(1 << 10))
            {
                ready.push_front(index);
                break;
            }
            let is_padding = copied.replicator.padding().is_some();
            let round = self.with_partition(index, |copied| {
                copied.wants_round = false;
                copied.replicator.set_old_before(old_before_ms);
                let room = RoundRoom { request, offsets, unix_ms };
                (!copied.is_padding_halted())
                    .then(|| copied.replicator.take_round(&identities, room))
                    .flatten()
            });
            let Some(round) = round.flatten() else { continue };
            let fillers = round.batch.as_ref().filter(|_| is_padding).map_or(0, |batch| batch.records);
            self.padding_limit.take(usize::try_from(fillers + round.markers).unwrap_or(0));
            offsets -= fillers + round.markers * FILLERS_PER_MARKER;
            bytes = request.bytes.saturating_sub(round.batch.as_ref().map_or(0, |batch| batch.size));
            let sent = round
                .batch
                .as_ref()
                .filter(|_| !is_padding)
                .map(|batch| counting::sent(&batch.batch, unix_ms));
            taken.push((index, sent));
            parts.push((place, round));
        }
        let rounds = &mut self.targets.get(id).1.rounds;
        ready.append(&mut rounds.ready);
        (rounds.ready, rounds.is_busy) = (ready, !parts.is_empty());
        if rounds.is_busy {
            let sent = send_round(connection, markers, &parts);
            let outcomes = async { sent?.await };
            self.events.push(Box::pin(async move {
                Event::Round(id, RoundEnded { taken, outcomes: outcomes.await })
            }));
        }
    }

    pub(super) fn on_round(&mut self, id: i32, RoundEnded { taken, outcomes }: RoundEnded) {
        self.targets.get(id).1.rounds.is_busy = false;
        let outcomes = outcomes.unwrap_or_else(|error| {
            self.on_round_failed(id, &error);
            vec![RoundOutcome::Unknown; taken.len()]
        });
        let (now_ms, acknowledged_ms) = (self.now_ms(), unix_ms());
        for ((index, batch), outcome) in taken.into_iter().zip(outcomes) {
            let was_stopped =
                self.copied[index].as_ref().is_none_or(|copied| copied.replicator.state().is_stopped());
            let progress = self
                .with_partition(index, |copied| copied.replicator.on_round(outcome, now_ms))
                .unwrap_or_default();
            self.count_copied(index, progress);
            if let Some(batch) = batch.filter(|_| progress.records > 0) {
                self.count_latency(&super::Taken { index, batch }, acknowledged_ms);
            }
            if outcome == RoundOutcome::Unknown {
                self.unanswered.add(now_ms);
            }
            let refused: Option<ErrorCode> = match outcome {
                RoundOutcome::BatchRefused(code) | RoundOutcome::Refused(code) => Some(code),
                RoundOutcome::Ended { .. } | RoundOutcome::Unknown => None,
            };
            if let Some(code) = refused.filter(|_| !was_stopped) {
                self.on_refused(index, code);
            }
        }
    }

    fn on_round_failed(&mut self, id: i32, error: &ConnectionError) {
        self.targets.get(id).1.rounds.connection = None;
        self.count_target_error(error);
        self.report(format_args!("target broker {id}: {error}"));
    }
}

//! A replica on a running broker: its producers, fetches and proposals.

use std::collections::BTreeMap;

use strait_broker_core::replica::{
    CommittedIsr, FetchPosition, FollowerFetch, IsrProposal, LeaderResponse, LogEnd, LogOffsets, Replica,
    ReplicaLog, diverging_epoch,
};
use strait_wire::batch::BatchHeader;
use strait_wire::error_code::ErrorCode;

use crate::replicas::bug::Bug;
use crate::replicas::controller::Controller;
use crate::replicas::invariants::{Checked, History, check_log, ensure};
use crate::replicas::log::{Log, batch};
use crate::replicas::network::{Body, CONTROLLER, Message, Network};

const MAX_LAG_MS: i64 = 120;
const REQUEST_TIMEOUT_MS: i64 = 80;

/// What all brokers share.
pub(crate) struct Shared {
    pub(crate) network: Network,
    pub(crate) history: History,
    pub(crate) bug: Option<Bug>,
    pub(crate) is_producing: bool,
}

impl Shared {
    pub(crate) fn has(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }
}

/// A request without its response.
struct InFlight<T> {
    number: u64,
    deadline_ms: i64,
    sent: T,
}

pub(crate) struct Hosted {
    pub(crate) replica: Replica,
    pub(crate) log: Log,
    /// Batches with `acks=all` that have no answer yet.
    pub(crate) waiting: Vec<BatchHeader>,
    metadata: Controller,
    fetch: Option<InFlight<FetchPosition>>,
    proposal: Option<InFlight<IsrProposal>>,
    /// The broker epoch of each follower's last fetch, up to the pending proposal.
    fetched_in: BTreeMap<i32, i64>,
    /// Up to where consumers read this replica in this leader epoch.
    consumed: i64,
}

impl Hosted {
    pub(crate) fn new(id: i32, log: Log, metadata: &Controller, shared: &Shared) -> Self {
        let min_isr = if shared.has(Bug::IgnoreMinIsr) { 1 } else { metadata.min_isr };
        Self {
            replica: Replica::new(id, MAX_LAG_MS, min_isr),
            log,
            waiting: Vec::new(),
            metadata: metadata.clone(),
            fetch: None,
            proposal: None,
            fetched_in: BTreeMap::new(),
            consumed: 0,
        }
    }

    fn broker_epoch(&self) -> i64 {
        self.metadata.brokers[&self.replica.id()].epoch
    }

    pub(crate) fn apply(&mut self, metadata: &Controller, shared: &mut Shared) -> Checked {
        self.metadata = metadata.clone();
        self.log.false_end = shared.has(Bug::ForgetEpochStart).then_some(0);
        let is_new_epoch =
            self.replica.assign(metadata.assignment().clone(), &mut self.log, shared.network.now_ms);
        self.log.false_end = None;
        if is_new_epoch {
            self.consumed = 0;
            if shared.has(Bug::TruncateToHighWatermark) && self.replica.followed_leader().is_some() {
                self.log.truncate_to(self.log.files.high_watermark())?;
            }
        }
        self.answer_clients(shared)
    }

    pub(crate) fn tick(&mut self, shared: &mut Shared) -> Checked {
        let now_ms = shared.network.now_ms;
        if shared.is_producing && shared.network.random.one_in(3) {
            self.produce(&mut shared.network)?;
        }
        // A slow disk takes several ticks.
        if self.log.files.is_flush_due() && !shared.network.fails(2) {
            self.log.files.flush()?;
        }
        if now_ms % (MAX_LAG_MS / 2) == 0 {
            self.replica.shrink_isr(self.log.files.end_offset(), now_ms);
        }
        self.fetch.take_if(|fetch| fetch.deadline_ms <= now_ms);
        self.proposal.take_if(|proposal| proposal.deadline_ms <= now_ms);
        let position = self.replica.fetch_position(self.replica.assignment().leader, &self.log);
        if let Some(position) = position.filter(|_| self.fetch.is_none()) {
            self.send_fetch(position, shared);
        }
        if let Some(proposal) = self.replica.isr_proposal().filter(|_| self.proposal.is_none()) {
            self.send_proposal(proposal.clone(), shared);
        }
        self.answer_clients(shared)
    }

    fn produce(&mut self, network: &mut Network) -> Checked {
        let is_acks_all = !network.random.one_in(3);
        let Ok(epoch) = self.replica.check_append(is_acks_all) else { return Ok(()) };
        let batch = batch(self.log.files.end_offset(), epoch, 1 + network.random.below(3), network.number());
        self.log.write(&batch)?;
        self.waiting.extend(is_acks_all.then_some(batch.header()));
        Ok(())
    }

    fn answer_clients(&mut self, shared: &mut Shared) -> Checked {
        self.replica.advance_high_watermark(&mut self.log, &self.metadata, shared.network.now_ms);
        let high_watermark = self.log.files.high_watermark();
        if self.replica.led_epoch().is_some() {
            ensure!(high_watermark >= self.consumed, "a leader's high watermark fell to {high_watermark}");
            self.consume(shared)?;
        }
        while let Some(header) = self.waiting.first() {
            let end = LogEnd { offset: header.next_offset(), leader_epoch: header.partition_leader_epoch };
            let answer = match shared.has(Bug::AcknowledgeAsFollower) {
                true => (high_watermark >= end.offset).then_some(Ok(())),
                false => self.replica.acknowledgement(end, high_watermark),
            };
            match answer {
                None => break,
                Some(Ok(())) => shared.history.acknowledge(&self.metadata, header)?,
                Some(Err(_)) => {}
            }
            self.waiting.remove(0);
        }
        Ok(())
    }

    fn consume(&mut self, shared: &mut Shared) -> Checked {
        let from = std::mem::replace(&mut self.consumed, self.log.files.high_watermark());
        if from < self.consumed { shared.history.consume(&self.metadata, &self.log, from) } else { Ok(()) }
    }

    fn send<T>(&self, to: i32, body: Body, sent: T, network: &mut Network) -> InFlight<T> {
        let number = network.request(self.replica.id(), to, body);
        InFlight { number, deadline_ms: network.now_ms + REQUEST_TIMEOUT_MS, sent }
    }

    fn send_fetch(&mut self, position: FetchPosition, shared: &mut Shared) {
        let mut fetch =
            FollowerFetch { replica: self.replica.id(), broker_epoch: self.broker_epoch(), position };
        if shared.has(Bug::IgnoreDivergence) {
            fetch.position.last_epoch = -1;
        }
        self.fetch = Some(self.send(
            self.replica.assignment().leader,
            Body::Fetch(fetch),
            position,
            &mut shared.network,
        ));
    }

    fn send_proposal(&mut self, proposal: IsrProposal, shared: &mut Shared) {
        let IsrProposal { leader_epoch, partition_epoch, .. } = proposal;
        let isr: Vec<i32> = proposal.members.iter().map(|(id, _)| *id).collect();
        let is_larger = isr.len() > self.replica.assignment().isr.len();
        if shared.has(Bug::ShrinkEarly) && !is_larger {
            self.replica.isr_answered(&proposal, Ok(CommittedIsr { leader_epoch, partition_epoch, isr }));
        } else if shared.has(Bug::ExpandLate) && is_larger {
            self.replica.isr_answered(&proposal, Err(ErrorCode::OPERATION_NOT_ATTEMPTED));
        }
        let (broker_epoch, fetched_in) = (self.broker_epoch(), self.fetched_in.clone());
        let body = Body::AlterPartition { broker_epoch, proposal: proposal.clone(), fetched_in };
        self.proposal = Some(self.send(CONTROLLER, body, proposal, &mut shared.network));
    }

    pub(crate) fn receive(&mut self, message: &Message, shared: &mut Shared) -> Checked {
        match &message.body {
            Body::Fetch(fetch) => {
                let response = match self.note_fetch(*fetch, shared) {
                    Ok(()) => Ok(self.read(fetch.position, &mut shared.network)?),
                    Err(error) => Err(error),
                };
                shared.network.respond(message, Body::Fetched(response));
            }
            Body::Fetched(response) => {
                let takes_any = shared.has(Bug::AcceptOutdatedResponse);
                let fetch = self.fetch.take_if(|fetch| fetch.number == message.number || takes_any);
                if let (Some(fetch), Ok(response)) = (fetch, response) {
                    self.follow(fetch.sent, response, shared)?;
                }
            }
            Body::Altered(answer) => {
                if let Some(proposal) = self.proposal.take_if(|proposal| proposal.number == message.number) {
                    self.replica.isr_answered(&proposal.sent, answer.clone());
                }
            }
            Body::AlterPartition { .. } => unreachable!("for the controller"),
        }
        self.answer_clients(shared)
    }

    fn note_fetch(&mut self, mut fetch: FollowerFetch, shared: &Shared) -> Result<(), ErrorCode> {
        if self.replica.isr_proposal().is_none() {
            self.fetched_in.insert(fetch.replica, fetch.broker_epoch);
        }
        if shared.has(Bug::KeepProgressOverRestart) {
            fetch.broker_epoch = -1;
        }
        self.replica.follower_fetched(&fetch, &mut self.log, &self.metadata, shared.network.now_ms)
    }

    fn read(&self, position: FetchPosition, network: &mut Network) -> Checked<LeaderResponse> {
        let LogOffsets { start, high_watermark, end, .. } = self.log.offsets();
        let FetchPosition { offset, last_epoch, .. } = position;
        Ok(match diverging_epoch(last_epoch, offset, self.log.epoch_end(last_epoch)) {
            Ok(Some(diverging)) if offset >= start => LeaderResponse::Diverging(diverging),
            Ok(None) if (start..=end).contains(&offset) => {
                let batches = self.log.read(offset, network.random.below(1_000) as usize)?;
                LeaderResponse::Records { batches, high_watermark, log_start: start }
            }
            _ => LeaderResponse::OutOfRange { start, end },
        })
    }

    fn follow(&mut self, sent: FetchPosition, response: &LeaderResponse, shared: &mut Shared) -> Checked {
        if let LeaderResponse::Records { batches, .. } = response
            && let Some(last) = batches.last().map(|last| last.header())
            && shared.has(Bug::FetchBeforeWrite)
            && shared.network.fails(10)
        {
            // The write is still under way when the leader gets the fetch.
            let (offset, last_epoch) = (last.next_offset(), last.partition_leader_epoch);
            self.send_fetch(FetchPosition { offset, last_epoch, ..sent }, shared);
            return Ok(());
        }
        let before = self.log.offsets();
        let is_applied = self.replica.leader_responded(sent, response, &mut self.log)?;
        let is_current = sent.leader_epoch == self.metadata.assignment().leader_epoch;
        ensure!(is_current || self.log.offsets() == before, "a response of an earlier epoch changed the log");
        match response {
            LeaderResponse::Records { .. } if is_applied => self.consume(shared),
            _ => check_log(&self.log),
        }
    }
}

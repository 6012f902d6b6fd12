//! Messages on their way, and the time and chance that all parts share.

use std::collections::BTreeMap;

use strait_broker_core::replica::{CommittedIsr, FollowerFetch, IsrProposal, LeaderResponse};
use strait_broker_log::store::faulty::Random;
use strait_wire::error_code::ErrorCode;

pub(crate) const CONTROLLER: i32 = -1;

#[derive(Clone, Debug)]
pub(crate) enum Body {
    Fetch(FollowerFetch),
    Fetched(Result<LeaderResponse, ErrorCode>),
    /// `fetched_in` has the broker epochs of the fetches that led to the proposal.
    AlterPartition {
        broker_epoch: i64,
        proposal: IsrProposal,
        fetched_in: BTreeMap<i32, i64>,
    },
    Altered(Result<CommittedIsr, ErrorCode>),
}

#[derive(Clone, Debug)]
pub(crate) struct Message {
    pub(crate) from: i32,
    pub(crate) to: i32,
    /// A response has that of its request.
    pub(crate) number: u64,
    pub(crate) body: Body,
}

pub(crate) struct Network {
    pub(crate) random: Random,
    pub(crate) now_ms: i64,
    pub(crate) is_faulty: bool,
    numbers: u64,
    /// By the time of arrival.
    messages: BTreeMap<(i64, u64), Message>,
}

impl Network {
    pub(crate) fn new(random: Random) -> Self {
        Self { random, now_ms: 0, is_faulty: true, numbers: 0, messages: BTreeMap::new() }
    }

    /// A number that was not used before.
    pub(crate) fn number(&mut self) -> u64 {
        self.numbers += 1;
        self.numbers
    }

    /// A time within so many milliseconds from now.
    pub(crate) fn within(&mut self, longest_ms: u64) -> i64 {
        self.now_ms + 1 + self.random.below(longest_ms) as i64
    }

    /// True once in so many times, until the faults end.
    pub(crate) fn fails(&mut self, one_in: u64) -> bool {
        self.is_faulty && self.random.one_in(one_in)
    }

    pub(crate) fn request(&mut self, from: i32, to: i32, body: Body) -> u64 {
        let number = self.number();
        self.send(Message { from, to, number, body });
        number
    }

    pub(crate) fn respond(&mut self, request: &Message, body: Body) {
        self.send(Message { from: request.to, to: request.from, number: request.number, body });
    }

    fn send(&mut self, message: Message) {
        if self.fails(15) {
            let late_ms = self.within(600);
            self.deliver_at(late_ms, message.clone());
        }
        if !self.fails(30) {
            let longest_ms = if self.fails(15) { 150 } else { 12 };
            let arrival_ms = self.within(longest_ms);
            self.deliver_at(arrival_ms, message);
        }
    }

    pub(crate) fn deliver_at(&mut self, time_ms: i64, message: Message) {
        let number = self.number();
        self.messages.insert((time_ms, number), message);
    }

    pub(crate) fn arrived(&mut self) -> Option<Message> {
        self.messages.first_entry().filter(|first| first.key().0 <= self.now_ms).map(|first| first.remove())
    }
}

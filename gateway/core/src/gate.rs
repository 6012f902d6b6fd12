//! What may pass an instance at one moment. Each connection asks before it forwards a write, and again before it acknowledges one
//! or passes on what it has read from a log.

use std::time::Duration;

use strait_failover::gateways::{Order, Phase, Term};
use strait_replicator_core::lease::{Lease, Moment};

/// A reading of both clocks. The monotonic one stands still while a machine is suspended, and the other one can be set back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Now {
    pub monotonic_ms: u64,
    pub unix_ms: i64,
}

/// The state of an instance, as far as its connections need it.
#[derive(Clone, Copy, Debug)]
pub struct Gate {
    pub(crate) term: Term,
    /// It is `Holding` too while the instance cannot tell where clients work.
    pub(crate) phase: Phase,
    /// That of the newest directive.
    pub(crate) order: Order,
    pub(crate) lease: Option<Lease<Now>>,
    /// How often the lease has expired, or a failover has abandoned the writes in flight.
    pub(crate) lapses: u64,
}

/// The permission with which a write was forwarded.
#[derive(Clone, Copy, Debug)]
pub struct Pass {
    term: Term,
    lapses: u64,
    order: Order,
    is_ending_transactions: bool,
}

/// Whether the response to a write, or to a read of a log, may reach its client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Acknowledgement {
    Now,
    Later,
    /// A move may have gone on without this instance, and not copied those records.
    Never,
}

impl Now {
    pub fn new(monotonic_ms: u64, unix_ms: i64) -> Self {
        Self { monotonic_ms, unix_ms }
    }
}

impl Moment for Now {
    fn since(self, earlier: Self) -> Duration {
        self.monotonic_ms.since(earlier.monotonic_ms).max(self.unix_ms.since(earlier.unix_ms))
    }
}

impl Pass {
    /// Whether the transaction after an EndTxn with this pass must wait for [`Gate::lets_transactions_begin`].
    pub fn is_ending_transactions(self) -> bool {
        self.is_ending_transactions
    }
}

impl Gate {
    pub const CLOSED: Self = Self {
        term: Term::FIRST,
        phase: Phase::Holding,
        order: Order { operation_started_at_ms: 0, sequence: 0 },
        lease: None,
        lapses: 0,
    };

    pub fn term(&self) -> Term {
        self.term
    }

    fn has_lease(&self, now: Now) -> bool {
        self.lease.is_some_and(|lease| lease.is_valid_at(now))
    }

    pub fn is_open(&self, now: Now) -> bool {
        self.phase != Phase::Holding && self.has_lease(now)
    }

    /// The permission to forward a write to the cluster of `term`, unless it must wait.
    pub fn pass(&self, term: Term, now: Now) -> Option<Pass> {
        let is_ending_transactions = self.phase == Phase::EndingTransactions;
        (self.term == term && self.is_open(now)).then_some(Pass {
            term,
            lapses: self.lapses,
            order: self.order,
            is_ending_transactions,
        })
    }

    /// A planned move waits for the writes of an instance that keeps its lease. One that has lost it, as by being suspended, must first
    /// learn that no move has begun meanwhile.
    pub fn acknowledgement(&self, pass: Pass, now: Now) -> Acknowledgement {
        match self.lapses == pass.lapses && self.has_lease(now) || self.is_open(now) {
            _ if self.term != pass.term => Acknowledgement::Never,
            true => Acknowledgement::Now,
            false => Acknowledgement::Later,
        }
    }

    /// Whether a client may see a log of the cluster of `term`. A write that was delayed can still extend that log after a switch, and a
    /// consumer that got its records would skip those with the same offsets at the new cluster.
    pub fn delivery(&self, term: Term, now: Now) -> Acknowledgement {
        match self.has_lease(now) {
            _ if self.term != term => Acknowledgement::Never,
            true => Acknowledgement::Now,
            false => Acknowledgement::Later,
        }
    }

    /// Whether a producer that has ended a transaction with this pass may continue. After a switch, its next one begins at the new cluster.
    pub fn lets_transactions_begin(&self, ended_with: Pass) -> bool {
        match self.phase {
            _ if self.term != ended_with.term => true,
            Phase::Serving | Phase::Preparing => true,
            Phase::EndingTransactions => self.order != ended_with.order,
            Phase::Holding => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use strait_replicator_core::lease::LeaseTerms;

    use super::*;

    #[test]
    fn a_producer_takes_one_step_with_each_directive_until_writes_are_held() {
        let now = Now::new(0, 0);
        let gate = |phase, sequence| Gate {
            phase,
            order: Order { sequence, ..Order::default() },
            lease: Some(Lease::new(LeaseTerms::GATEWAY, now)),
            ..Gate::CLOSED
        };
        let pass = gate(Phase::EndingTransactions, 1).pass(Term::FIRST, now).expect("EndTxn is forwarded");
        let later = [
            (Phase::EndingTransactions, 1),
            (Phase::EndingTransactions, 2),
            (Phase::Holding, 2),
            (Phase::Serving, 3),
        ];
        assert_eq!(
            later.map(|(phase, sequence)| gate(phase, sequence).lets_transactions_begin(pass)),
            [false, true, false, true]
        );
    }
}

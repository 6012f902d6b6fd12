//! Leases: one daemon does a piece of work, and another one takes it over when the first stops renewing its record.

use std::time::{Duration, Instant};

/// A reading of a clock.
pub trait Moment: Copy {
    /// The time from `earlier` to this moment, or zero if `earlier` is later.
    fn since(self, earlier: Self) -> Duration;
}

impl Moment for Instant {
    fn since(self, earlier: Self) -> Duration {
        self.saturating_duration_since(earlier)
    }
}

/// Milliseconds since 1970.
impl Moment for i64 {
    fn since(self, earlier: Self) -> Duration {
        Duration::from_millis(self.saturating_sub(earlier).max(0).unsigned_abs())
    }
}

/// Milliseconds of a monotonic clock.
impl Moment for u64 {
    fn since(self, earlier: Self) -> Duration {
        Duration::from_millis(self.saturating_sub(earlier))
    }
}

/// The timeouts of one kind of lease. Terms that contradict each other do not compile.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeaseTerms {
    /// The time between two renewals.
    pub renewal_interval: Duration,
    /// How long after a renewal the holder may act.
    pub valid_for: Duration,
    /// How long after a renewal another daemon takes over.
    pub taken_over_after: Duration,
}

impl LeaseTerms {
    /// The lease on a flow or on one of its shards. The 3 s between its expiry and the take-over are for requests that the old owner
    /// has already sent.
    pub const FLOW: Self = Self::new(Duration::from_secs(1), Duration::from_secs(5), Duration::from_secs(8));
    /// The lease with which an instance of a gateway forwards writes. Nobody takes over, but a move stops waiting for the instance.
    pub const GATEWAY: Self = Self::FLOW;
    /// The lease on a failover operation. Each step can be repeated, and clients are waiting, so the take-over is quick.
    pub const OPERATION: Self = Self::for_repeatable_work(Duration::from_secs(2), Duration::from_secs(10));
    /// The lease on a verification, which its saved progress renews. Nobody is waiting, and a slow cluster can delay progress.
    pub const VERIFICATION: Self = Self::for_repeatable_work(Duration::from_secs(5), Duration::from_secs(60));
    /// The lease on the drill `isolate`. It is never renewed: it counts from the planned end of the isolation, and the timeout covers
    /// the difference between the clocks of two machines.
    pub const ISOLATION: Self = Self::for_repeatable_work(Duration::ZERO, Duration::from_secs(15));

    /// Terms for work that does no harm if two daemons do it for a moment, so that the holder need not stop before the take-over.
    const fn for_repeatable_work(renewal_interval: Duration, taken_over_after: Duration) -> Self {
        Self::new(renewal_interval, taken_over_after, taken_over_after)
    }

    const fn new(renewal_interval: Duration, valid_for: Duration, taken_over_after: Duration) -> Self {
        assert!(
            3 * renewal_interval.as_millis() < valid_for.as_millis(),
            "a lease must survive two failed renewals"
        );
        assert!(
            valid_for.as_millis() <= taken_over_after.as_millis(),
            "a lease must have expired before another daemon takes over"
        );
        Self { renewal_interval, valid_for, taken_over_after }
    }
}

const _: () = assert!(
    LeaseTerms::FLOW.valid_for.as_millis() + LeaseTerms::FLOW.renewal_interval.as_millis()
        < LeaseTerms::FLOW.taken_over_after.as_millis(),
    "the owner of a flow must have stopped writing well before another instance takes over"
);

/// The right of one daemon to do a piece of work, for a limited time after each renewal.
///
/// The holder and the daemons that stand by each keep a `Lease` on their own clock, so their clocks need not agree. The holder counts
/// from the moment at which it *began* to confirm that the work is still its own. The others count from the moment at which they had
/// *finished* reading the renewal ([`LeaseWatch`]), which is later. So the holder's lease has expired before anybody takes over.
///
/// A lease can't stop a request that was sent while it was valid, or by a process that was suspended right after it had checked. Work
/// that must not overlap also needs fencing at the receiver: generations, sequences or producer epochs.
#[derive(Clone, Copy, Debug)]
pub struct Lease<T> {
    terms: LeaseTerms,
    renewed_at: T,
    is_fenced: bool,
}

impl<T: Moment> Lease<T> {
    pub fn new(terms: LeaseTerms, renewed_at: T) -> Self {
        Self { terms, renewed_at, is_fenced: false }
    }

    /// Extends the lease. It has no effect on the validity of a fenced one.
    pub fn renew(&mut self, at: T) {
        self.renewed_at = at;
    }

    /// Whether the holder must read its record once more before a renewal counts that was acknowledged at this moment. If the lease had
    /// expired by then, another daemon's claim may have been written just ahead of the renewal.
    pub fn must_confirm_renewal(&self, acknowledged_at: T) -> bool {
        !self.is_valid_at(acknowledged_at)
    }

    pub fn renewed_at(&self) -> T {
        self.renewed_at
    }

    /// Ends the lease for good, because another daemon has taken over.
    pub fn fence(&mut self) {
        self.is_fenced = true;
    }

    pub fn is_fenced(&self) -> bool {
        self.is_fenced
    }

    /// Whether the holder may act now.
    pub fn is_valid_at(&self, now: T) -> bool {
        !self.is_fenced && now.since(self.renewed_at) < self.terms.valid_for
    }

    /// Whether another daemon may take over now.
    pub fn is_abandoned_at(&self, now: T) -> bool {
        now.since(self.renewed_at) >= self.terms.taken_over_after
    }
}

/// When a read of a holder's record began and ended. The record shows the state at some moment in between.
#[derive(Clone, Copy, Debug)]
pub struct ReadTime<T> {
    pub began: T,
    pub ended: T,
}

impl<T: Moment> ReadTime<T> {
    /// A read from memory, which takes no time.
    pub fn at(now: T) -> Self {
        Self { began: now, ended: now }
    }
}

/// The lease of another daemon, as seen by reading its record again and again. Any change of the record counts as a renewal. Only
/// successful reads let time pass, so a reader that can't reach the cluster never concludes that the holder is gone.
#[derive(Clone, Debug)]
pub struct LeaseWatch<R, T> {
    record: R,
    lease: Lease<T>,
    last_read_began: T,
}

impl<R: PartialEq, T: Moment> LeaseWatch<R, T> {
    pub fn new(terms: LeaseTerms, record: R, read: ReadTime<T>) -> Self {
        Self { record, lease: Lease::new(terms, read.ended), last_read_began: read.began }
    }

    /// Takes in the result of another read.
    pub fn observe(&mut self, record: R, read: ReadTime<T>) {
        if record != self.record {
            self.record = record;
            self.lease.renew(read.ended);
        }
        self.last_read_began = read.began;
    }

    pub fn record(&self) -> &R {
        &self.record
    }

    /// For how long the record is known not to have changed.
    pub fn unchanged_for(&self) -> Duration {
        self.last_read_began.since(self.lease.renewed_at())
    }

    /// Whether the reader may take over.
    pub fn is_abandoned(&self) -> bool {
        self.lease.is_abandoned_at(self.last_read_began)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_lease_expires_before_it_is_abandoned() {
        let lease = Lease::new(LeaseTerms::FLOW, 1_000_u64);
        let at = |now| (lease.is_valid_at(now), lease.is_abandoned_at(now));
        assert_eq!([at(0), at(5_999), at(6_000)], [(true, false), (true, false), (false, false)]);
        assert_eq!([at(8_999), at(9_000)], [(false, false), (false, true)]);
    }

    #[test]
    fn a_renewal_does_not_revive_a_fenced_lease() {
        let mut lease = Lease::new(LeaseTerms::FLOW, 0_u64);
        lease.fence();
        lease.renew(10);
        assert!(!lease.is_valid_at(10));
    }

    #[test]
    fn a_changed_record_restarts_the_wait() {
        let mut watch = LeaseWatch::new(LeaseTerms::OPERATION, "first", ReadTime::at(0_u64));
        watch.observe("second", ReadTime::at(9_000));
        watch.observe("second", ReadTime::at(18_999));
        assert!(!watch.is_abandoned());
        watch.observe("second", ReadTime::at(19_000));
        assert!(watch.is_abandoned());
    }

    proptest! {
        /// The holder renews at any moment of a read that may take very long.
        #[test]
        fn nobody_takes_over_a_valid_lease(renewed_at in 0..20_000_u64, rest in 0..20_000_u64, pause in 0..20_000_u64) {
            let holder = Lease::new(LeaseTerms::FLOW, renewed_at);
            let ended = renewed_at + rest;
            let mut watch = LeaseWatch::new(LeaseTerms::FLOW, 1, ReadTime { began: 0, ended });
            watch.observe(1, ReadTime::at(ended + pause));
            prop_assert!(!(watch.is_abandoned() && holder.is_valid_at(ended + pause)));
        }
    }
}

//! What operations tell the instances of a gateway: where clients work, and whether their writes must wait.

use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;
use utoipa::ToSchema;

use crate::placement::Placement;

/// A term has 11 bits in the leader epochs and producer ids that clients see.
pub const LAST_TERM: u64 = 2_047;

const ID_BITS: u32 = 40;
const ISSUED_AT: u32 = ID_BITS;
const CURRENT_AT: u32 = 51;
/// Neither clusters nor flows have producer ids with this bit.
const MARK: i64 = 1 << 62;
const EPOCH_BITS: u32 = 20;

/// The place of a directive among all others. The later one counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Order {
    /// The start of the operation that has given it, or 0 for the first directive, which an instance writes.
    pub operation_started_at_ms: i64,
    pub sequence: u32,
}

/// What the instances do with the requests of their clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, IntoStaticStr, ToSchema)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
#[schema(as = GatewayPhase)]
pub enum Phase {
    /// They forward everything.
    Serving,
    /// The same, but a switch is about to begin, so they look for the next directive more often.
    Preparing,
    /// A producer that ends a transaction cannot begin another one, until the next directive of this phase or the end of the hold.
    EndingTransactions,
    /// They also hold all requests that change anything.
    Holding,
}

/// The term of the move in which the gateway last changed clusters, and the marks that it puts on what clients see.
///
/// Clients ignore a leader epoch that is lower than the last one, and two clusters hand out the same producer ids. With the term in
/// their high bits, epochs only grow and producer ids stay unique. Term 0 changes nothing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Term(u64);

/// The records that hold an [`Arrival`](super::Arrival).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredArrival {
    pub(super) operation: String,
    pub(super) parts: usize,
}

/// One instruction to all instances. It is never changed, but only followed by another one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Directive {
    pub order: Order,
    pub phase: Phase,
    /// It is the hold of a failover, which copies nothing more. The writes in flight are neither awaited nor acknowledged.
    #[serde(default)]
    pub abandons_writes: bool,
    pub term: Term,
    /// The alias of the cluster at which clients work.
    pub cluster: String,
    /// The id that clients see for whichever cluster they use.
    pub shown_cluster_id: Option<String>,
    /// Absent in term 0.
    pub arrival: Option<StoredArrival>,
}

impl Term {
    pub const FIRST: Self = Self(0);

    pub const fn new(number: u64) -> Self {
        Self(number)
    }

    pub fn number(self) -> u64 {
        self.0
    }

    fn bits(self) -> i64 {
        (self.0 & LAST_TERM).cast_signed()
    }

    /// The leader epoch that clients see for one of the cluster's.
    pub fn show_epoch(self, real: i32) -> i32 {
        if real < 0 || self == Self::FIRST {
            real
        } else {
            (self.bits() as i32) << EPOCH_BITS | real.min((1 << EPOCH_BITS) - 1)
        }
    }

    /// The term in which a client has seen a leader epoch, and the cluster's own epoch. `None` stands for no epoch.
    pub fn of_epoch(shown: i32) -> Option<(Self, i32)> {
        let term = u64::try_from(shown >> EPOCH_BITS).ok()?;
        Some((Self(term), shown & ((1 << EPOCH_BITS) - 1)))
    }

    /// The producer id that a client gets for one that the cluster has issued. `None` if that id leaves no room for the marks.
    pub fn show_producer(self, real: i64) -> Option<i64> {
        match real {
            ..0 => Some(real),
            _ if real >> ID_BITS != 0 => None,
            _ if self == Self::FIRST => Some(real),
            _ => Some(MARK | self.bits() << ISSUED_AT | real),
        }
    }

    /// The term in which a client got its producer id. `None` if no gateway has handed out that id, as with those of Strait's flows.
    pub fn of_producer(shown: i64) -> Option<Self> {
        match shown >> ID_BITS {
            0 => Some(Self::FIRST),
            _ if shown >> CURRENT_AT == MARK >> CURRENT_AT => {
                Some(Self((shown >> ISSUED_AT).cast_unsigned() & LAST_TERM))
            }
            _ => None,
        }
    }

    /// The inverse of [`Self::real_producer`]. `None` if no client of the gateway has written with that id in this term.
    pub(super) fn producer_behind(self, real: i64) -> Option<i64> {
        let issued = real & ((1 << CURRENT_AT) - 1);
        let shown = if issued >> ID_BITS == 0 { issued } else { MARK | issued };
        [self.show_producer(real), Some(shown)].into_iter().flatten().find(|shown| {
            Self::of_producer(*shown).is_some_and(|term| term <= self) && self.real_producer(*shown) == real
        })
    }

    /// The producer id that the cluster gets for a client's. One of an earlier term becomes an id that the cluster has never seen, so
    /// that it accepts whichever sequence the producer has reached.
    pub fn real_producer(self, shown: i64) -> i64 {
        match Self::of_producer(shown) {
            None => shown,
            Some(issued) if issued == self => shown & ((1 << ID_BITS) - 1),
            Some(_) => MARK | self.bits() << CURRENT_AT | shown,
        }
    }
}

impl Directive {
    /// The directive of a gateway that has never switched.
    pub fn first(cluster: String, cluster_id: Option<String>) -> Self {
        Self {
            order: Order::default(),
            phase: Phase::Serving,
            abandons_writes: false,
            term: Term::FIRST,
            cluster,
            shown_cluster_id: cluster_id,
            arrival: None,
        }
    }

    /// The directive with which the operation that began at this time follows this one.
    pub fn followed_by(&self, phase: Phase, operation_started_at_ms: i64) -> Self {
        let order = match operation_started_at_ms > self.order.operation_started_at_ms {
            true => Order { operation_started_at_ms, sequence: 0 },
            false => Order { sequence: self.order.sequence.saturating_add(1), ..self.order },
        };
        Self { order, phase, abandons_writes: false, ..self.clone() }
    }

    /// The directive that takes clients to `cluster` in the term of the pair's `placement`.
    pub fn switched_to(&self, cluster: &str, placement: &Placement, arrival: StoredArrival) -> Self {
        Self {
            term: Term(placement.term().max(self.term.0.saturating_add(1))),
            cluster: cluster.to_owned(),
            arrival: Some(arrival),
            ..self.followed_by(Phase::Serving, placement.decided_at_ms())
        }
    }

    /// Whether a move that did not know of the gateway is taking clients away from its cluster, or has done so.
    pub fn is_overtaken_by(&self, placement: &Placement) -> bool {
        placement.decided_at_ms() > self.order.operation_started_at_ms
            && placement.writes_at(None) != Some(&self.cluster)
    }

    /// The cluster at which the instances must be told to serve, if no operation is running and they do not serve there yet. An
    /// operation may have given up a step, been lost, or not have known of the gateway.
    pub fn is_due_at<'a>(&self, placement: &'a Placement) -> Option<&'a str> {
        let is_current = placement.decided_at_ms() >= self.order.operation_started_at_ms;
        placement
            .writes_at(None)
            .filter(|cluster| is_current && (self.phase != Phase::Serving || self.cluster != *cluster))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::operation::OperationKind;
    use crate::placement::tests::Pair;

    proptest! {
        #[test]
        fn leader_epochs_grow_with_the_term_and_can_be_taken_back(term in 0..LAST_TERM, high in 0..1_000_000, low in 0..1_000_000) {
            let (earlier, later) = (Term(term), Term(term + 1));
            prop_assert!(earlier.show_epoch(high) < later.show_epoch(low));
            prop_assert_eq!(Term::of_epoch(later.show_epoch(low)), Some((later, low)));
            prop_assert_eq!((later.show_epoch(-1), Term::of_epoch(-1)), (-1, None));
        }

        #[test]
        fn producers_of_different_terms_never_share_an_id(terms in [0..=LAST_TERM, 0..=LAST_TERM, 0..=LAST_TERM], id in 0..1_i64 << ID_BITS) {
            let mut terms = terms.map(Term);
            terms.sort();
            let [first, second, now] = terms;
            let [one, other] = [first, second].map(|term| term.show_producer(id).expect("it fits"));
            prop_assert_eq!((Term::of_producer(one), first.real_producer(one)), (Some(first), id));
            prop_assert_eq!(now.real_producer(one) == now.real_producer(other), first == second);
            prop_assert_eq!(now.producer_behind(now.real_producer(one)), Some(one));
            // A cluster that clients return to must not continue the sequences of their last stay.
            prop_assert_eq!(now.real_producer(one) == second.real_producer(one), now == second);
        }
    }

    #[test]
    fn ids_that_no_gateway_has_handed_out_stay_as_they_are() {
        for id in [-1, 1 << 50, i64::MAX] {
            assert_eq!((Term::of_producer(id), Term(3).real_producer(id)), (None, id));
        }
        assert_eq!(Term(3).show_producer(1 << ID_BITS), None);
    }

    #[test]
    fn instances_follow_a_move_that_did_not_direct_them() {
        let record = Pair { now_ms: 5_000, ..Pair::new() }.after(OperationKind::Failover, "").placement;
        let first = Directive::first("east".to_owned(), None);
        assert_eq!((first.is_overtaken_by(&record), first.is_due_at(&record)), (true, Some("west")));
        let switched =
            first.switched_to("west", &record, StoredArrival { operation: String::new(), parts: 1 });
        assert_eq!(
            (switched.term, switched.is_overtaken_by(&record), switched.is_due_at(&record)),
            (Term(1), false, None)
        );
        // The operation of a later hold may not have reached this daemon yet.
        assert_eq!(switched.followed_by(Phase::Holding, 6_000).is_due_at(&record), None);
        assert_eq!(switched.followed_by(Phase::Holding, 5_000).is_due_at(&record), Some("west"));
    }
}

//! Which instances of a gateway an operation has to wait for.
//!
//! An instance forwards writes only for 5 s after it has written its presence to a cluster and then read that cluster's directives. An
//! operation writes its directive to both clusters, and then reads the presences. So each instance either obeys the directive, or has a
//! presence that the operation sees. Once that presence has not changed for 8 s, the instance can no longer be writing.

use std::collections::BTreeMap;

use strait_replicator_core::lease::{Lease, LeaseTerms, Moment};

use super::{Order, Presence};

/// The renewals that an operation has seen, by instance.
#[derive(Clone, Debug)]
pub struct Attendance<T>(BTreeMap<String, (u64, Lease<T>)>);

impl<T> Default for Attendance<T> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<T: Moment> Attendance<T> {
    /// The instances that have not confirmed the directive with this order, and may still be writing. `presences` must come from reads of
    /// both clusters between `began` and `ended`.
    pub fn missing(
        &mut self,
        presences: &BTreeMap<String, Presence>,
        order: Order,
        (began, ended): (T, T),
    ) -> Vec<String> {
        let mut missing = Vec::new();
        for (instance, presence) in presences {
            let renewed = (presence.renewal, Lease::new(LeaseTerms::GATEWAY, ended));
            let seen = self.0.entry(instance.clone()).or_insert(renewed);
            if seen.0 != presence.renewal {
                *seen = renewed;
            }
            if !presence.is_stopped && presence.confirmed < Some(order) && !seen.1.is_abandoned_at(began) {
                missing.push(instance.clone());
            }
        }
        missing
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_instance_is_awaited_until_it_confirms_stops_or_has_been_silent_for_its_lease() {
        let (order, mut attendance) =
            (Order { operation_started_at_ms: 7, sequence: 1 }, Attendance::default());
        let mut missing = |presence: &Presence, at_ms: u64| {
            attendance
                .missing(&[("a".to_owned(), presence.clone())].into(), order, (at_ms, at_ms + 100))
                .len()
        };
        let mut presence =
            Presence { confirmed: Some(Order { sequence: 0, ..order }), ..Presence::default() };
        assert_eq!([0, 8_099, 8_100].map(|at_ms| missing(&presence, at_ms)), [1, 1, 0]);
        // It has come back, and holds a lease again.
        presence.renewal += 1;
        assert_eq!(missing(&presence, 9_000), 1);
        assert_eq!(missing(&Presence { is_stopped: true, ..presence.clone() }, 9_000), 0);
        assert_eq!(missing(&Presence { confirmed: Some(order), ..presence }, 9_000), 0);
    }
}
